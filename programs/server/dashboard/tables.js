// Shows three tables: the fleet, the generators and the sequences.

import { curl } from "./api.js";
import { badge, code, element, name, note, picture, shape, show, table } from "./dom.js";
import { NONE, ago, amount, day, duration, percent } from "./format.js";

/** The severity of each state. A state that is missing here is critical. */
const SEVERITIES = {
  ready: "good", active: "good",
  idle: "quiet", held: "quiet", free: "quiet", unknown: "quiet", starting: "info",
  degraded: "warning", draining: "warning", "not started": "warning",
};

export const stateBadge = (state) => badge(state, SEVERITIES[state] ?? "critical");

export function showTables(status) {
  showFleet(status.fleet);
  showGenerators(status.generators);
  showSequences(status.sequences, status.sequences_omitted);
}

function showFleet({ store, error, age_seconds, namespaces }) {
  show("store", code(store), namespaces.length ? `, read ${ago(age_seconds)}` : null);
  const rows = namespaces.flatMap((space) => space.nodes.map((node) => ({ ...node, space })));
  if (!rows.length) return show("fleet", note("No leased node id is known."));
  const recordAge = ({ record_age_seconds: age }) => (age == null ? null : age + age_seconds);
  const columns = [
    ["Generator", (row) => name(row.space.namespace)],
    ["Node id", ({ first, last }) => code(first === last ? first : `${first}–${last}`, "node")],
    ["State", (row) => stateBadge(error ? "unknown" : row.state)],
    ["Holder", holder],
    ["Window left", (row) => duration(error ? null : row.window_left_seconds || null)],
    ["Last record", (row) => ago(recordAge(row))],
    ["Node ids in use", ({ space }) => `${space.held} of ${space.capacity.toLocaleString("en")}`],
  ];
  const omitted = namespaces.reduce((sum, space) => sum + space.omitted, 0);
  show("fleet", table(rows, columns), omission(omitted, "idgen node list"));
}

function holder({ host, process, is_here }) {
  const text = [host, process && `process ${process}`].filter(Boolean).join(", ") || NONE;
  return element("span", "", name(text), " ", is_here ? badge("this replica", "info") : null);
}

function showGenerators(generators) {
  if (!generators.length) return show("generators", note("No generator has started yet."));
  const count = (value, severity) => element("span", value ? severity : "quiet", amount(value));
  show("generators", table(generators, [
    ["Generator", (row) => name(row.namespace)],
    ["State", (row) => stateBadge(row.state)],
    ["Ids/s", (row) => amount(row.activity.rate)],
    ["Time/id, p99", (row) => duration(row.activity.last_minute.p99_seconds)],
    ["Errors/min", (row) => count(row.activity.last_minute.errors, "critical")],
    ["Overflows/min", (row) => count(row.overflows_last_minute, "warning")],
    ["Collisions", (row) => count(row.collisions, "critical")],
    ["Lease left", (row) => duration(row.state === "idle" ? null : row.lease_left_seconds)],
    ...(generators.some((row) => row.reserve) ? [["Reserve", (row) => reserve(row.reserve)]] : []),
    ["Id space used", (row) => gauge(row.space_used)],
    ["Layout ends", (row) => day(row.layout_end)],
  ]));
}

function reserve(state) {
  if (!state) return NONE;
  const left = state.left_seconds ? duration(state.left_seconds) : "none";
  const needsAttention = state.is_in_use || !state.left_seconds;
  return element("span", needsAttention ? "warning" : "", state.is_in_use ? `in use, ${left}` : left);
}

function gauge(share) {
  if (share == null) return NONE;
  const bar = shape("rect", { width: share, height: 1, class: share > 0.8 ? "warning" : "info" });
  return element("span", "", picture("gauge", 1, 1, bar), percent(Number(share.toFixed(3))));
}

function showSequences(sequences, omitted) {
  if (!sequences.length) {
    const command = curl("v1/sequences/orders/numbers");
    return show("sequences", note("No sequence is in use. Try ", code(command)));
  }
  const columns = [
    ["Sequence", (row) => name(row.name)],
    ["State", (row) => stateBadge(row.state)],
    ["Kind", (row) => name(row.kind)],
    ["Numbers/s, smoothed", (row) => amount(row.rate)],
    ["Issued", (row) => amount(row.issued)],
    ["Buffered", (row) => amount(row.buffered)],
    ["Buffer lasts", (row) => duration(row.buffer_seconds)],
    ["Runway", (row) => duration(row.runway_seconds)],
  ];
  show("sequences", table(sequences, columns), omission(omitted, "idgen sequence list"));
}

function omission(count, command) {
  return count ? note(`${count} more not shown. To see all, use `, code(command)) : null;
}
