// Shows what the replica knows from gossip: all members, and its own duplicate node ids.

import { badge, byId, code, element, show, table } from "./dom.js";
import { NONE, ago, amount, duration } from "./format.js";

export function showMembers({ gossip }) {
  byId("gossip").hidden = !gossip;
  if (!gossip) return;
  const { members, conflicts, rate } = gossip;
  const up = members.filter((member) => member.is_up).length;
  show("gossip-total", `${up} of ${members.length} up, ${amount(rate)} ids/s in total`);
  const here = (row) => (row === members[0] ? badge("this replica", "info") : null);
  show("members", table(members, [
    ["Member", (row) => element("span", "", row.address, " ", here(row))],
    ["State", (row) => (row.is_up ? badge("up", "good") : badge("down", "critical"))],
    ["Node ids", (row) => element("span", "", ...row.holdings.map(holding))],
    ["Ids/s", (row) => amount(row.is_up ? row.rate : null)],
    ["Clock offset from median", clock],
    ["Last report", (row) => ago(row.report_age_seconds)],
  ]));
  byId("conflicts").hidden = !conflicts.length;
  show("conflicts", table(conflicts, [
    ["Duplicate node id", nodes],
    ["With", (row) => row.other],
    ["State", (row) => (row.is_over ? badge("over", "quiet") : badge("open", "critical"))],
    ["Ids that may have repeated", repeated],
  ]));
}

function nodes({ namespace, first, last }) {
  return element("span", "", `${namespace} `, code(first === last ? first : `${first}–${last}`, "node"));
}

function holding(held) {
  const line = element("div", "", nodes(held), held.is_reserve ? " (reserve)" : null);
  line.title = held.layout;
  return line;
}

/** The thresholds are those of the alerts IdgenFleetClockSkew and IdgenFleetClockDrift. */
function clock({ clock_offset_seconds: offset, clock_uncertainty_seconds: uncertainty }) {
  if (offset == null) return NONE;
  const certain = Math.abs(offset) - uncertainty;
  const severity = certain > 1 ? "critical" : certain > 0.1 ? "warning" : "";
  const text = `${offset < 0 ? "−" : "+"}${duration(Math.abs(offset))} ± ${duration(uncertainty)}`;
  return element("span", severity, text);
}

function repeated({ may_have_repeated, from, to, sql }) {
  if (!may_have_repeated) return "none";
  const times = from ? element("div", "", `${from} to ${to}`) : null;
  return element("span", "", times, sql ? code(sql) : null, from || sql ? null : "see the log");
}
