// Draws the top of the page: alerts, key figures and charts.

import { Chart } from "./chart.js";
import { byId, element, note, offer, show } from "./dom.js";
import { NONE, amount, duration, percent } from "./format.js";

/** An alert names this many of its subjects. */
const MAX_SUBJECTS = 6;

const rate = new Chart(byId("charts"), "info", amount);
const latency = new Chart(byId("charts"), "latency", duration);
const errors = new Chart(byId("charts"), "critical", amount);

export function showOverview(status) {
  show("alerts", ...status.alerts.map(alert));
  show("tiles", ...tiles(status));
  showCharts(status);
}

function alert({ severity, summary, subjects, detail, advice }) {
  const named = subjects.slice(0, MAX_SUBJECTS);
  if (subjects.length > MAX_SUBJECTS) named.push(`${subjects.length - MAX_SUBJECTS} more`);
  const suffix = named.length ? ` (${named.join(", ")})` : "";
  return element(
    "article", `alert ${severity}`,
    element("h2", "", `${severity.toUpperCase()} · ${summary}${suffix}`),
    element("p", "", advice),
    detail && note(detail),
  );
}

function tiles({ ids, requests, clock, generators }) {
  const tile = (title, value, remark, severity) =>
    element("div", "tile", note(title), element("strong", severity, value), note(remark));
  const { count, errors } = requests.last_minute;
  const [fullest] = generators.toSorted((a, b) => b.space_used - a.space_used);
  return [
    tile("Ids a second", amount(ids.rate), `${amount(ids.total)} since the start`),
    tile("Requests a second", amount(requests.rate), `${amount(requests.total)} since the start`),
    tile(
      "Request time, p99", duration(requests.last_minute.p99_seconds),
      `median ${duration(requests.last_minute.p50_seconds)}`,
    ),
    tile(
      "Failed requests", count ? percent(errors / count) : NONE,
      `${amount(errors)} in the last minute`, errors ? "critical" : "",
    ),
    tile(
      "Clock skew", clock.skew_seconds < 1e-3 ? "< 1 ms" : duration(clock.skew_seconds),
      `NTP: ${clock.time_service}`, clock.skew_seconds > 1 ? "critical" : "",
    ),
    tile("Id space used", percent(fullest?.space_used), fullest?.namespace),
  ];
}

function showCharts({ ids, requests, generators }) {
  const sources = new Map([
    ["All requests", requests],
    ["All ids", ids],
    ...generators.map(({ namespace, activity }) => [`Ids of ${namespace}`, activity]),
  ]);
  const source = sources.get(offer("source", [...sources.keys()].map((name) => [name, name])));
  const [things, thing] = source === requests ? ["Requests", "a request"] : ["Ids", "an id"];
  // Skip the empty minutes before the first request, so that the data fills more of the chart.
  const first = requests.series.count.findIndex((count) => count > 0);
  const series = (name) => source.series[name].slice(first - (first % 60));
  rate.update(`${things} a second`, series("count"));
  latency.update(`Time for ${thing}, p99`, series("p99_seconds"));
  errors.update("Errors a second", series("errors"));
}
