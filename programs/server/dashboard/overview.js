// Draws the top of the page: alerts, key figures and charts.

import { showAlerts } from "./alerts.js";
import { Chart, linear, logarithmic } from "./chart.js";
import { byId, element, note, offer, show } from "./dom.js";
import { NONE, amount, duration, percent } from "./format.js";

const rate = new Chart(byId("charts"), "info", amount, linear);
const latency = new Chart(byId("charts"), "latency", duration, logarithmic);
const errors = new Chart(byId("charts"), "critical", amount, linear);

export function showOverview(status) {
  showAlerts(status);
  show("tiles", ...tiles(status));
  showCharts(status);
}

function tiles({ ids, numbers, requests, clock, generators }) {
  const tile = (title, value, remark, severity) =>
    element("div", "tile", note(title), element("strong", severity, value), note(remark));
  const { count, errors, refused } = requests.last_minute;
  const [fullest] = generators.toSorted((a, b) => b.space_used - a.space_used);
  return [
    tile("Ids per second", amount(ids.rate), `${amount(ids.total)} since startup`),
    tile("Numbers per second", amount(numbers.rate), `${amount(numbers.total)} since startup`),
    tile("Requests per second", amount(requests.rate), `${amount(requests.total)} since startup`),
    tile(
      "Request latency, p99", duration(requests.last_minute.p99_seconds),
      `median ${duration(requests.last_minute.p50_seconds)}`,
    ),
    tile(
      "Failed requests", count ? percent(errors / count) : NONE,
      `${amount(errors)} in the last minute`, errors ? "critical" : "",
    ),
    tile(
      "Refused requests", count ? percent(refused / count) : NONE,
      `${amount(refused)} in the last minute`, refused ? "warning" : "",
    ),
    tile(
      "Clock skew", clock.skew_seconds < 1e-3 ? "< 1 ms" : duration(clock.skew_seconds),
      `NTP: ${clock.time_service}`, clock.skew_seconds > 1 ? "critical" : "",
    ),
    tile("Id space used", percent(fullest?.space_used), fullest?.namespace),
  ];
}

function showCharts({ ids, requests, generators, clock, uptime_seconds }) {
  const sources = new Map([
    ["All requests", requests],
    ["All ids", ids],
    ...generators.map(({ namespace, activity }) => [`Ids from ${namespace}`, activity]),
  ]);
  const source = sources.get(offer("source", [...sources.keys()].map((name) => [name, name])));
  const [plural, singular] = source === requests ? ["Requests", "Request"] : ["Ids", "Id"];
  // The series end with the last finished second. The seconds before the start have no value.
  const end = Math.floor(Date.parse(clock.second_began) / 1_000) - 1;
  const series = (name) => {
    const all = source.series[name];
    const shown = all.slice(-60 * Math.max(1, Math.ceil(uptime_seconds / 60)));
    return shown.map((value, index) => (shown.length - index > uptime_seconds ? null : value));
  };
  rate.update(`${plural} per second`, series("count"), end);
  latency.update(`${singular} latency, p99`, series("p99_seconds"), end);
  errors.update("Errors per second", series("errors"), end);
}
