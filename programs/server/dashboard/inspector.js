// The form that decodes a pasted id. The server does the decoding, because JavaScript numbers would
// round a 64-bit id.

import { get } from "./api.js";
import { badge, byId, code, element, note, offer, show } from "./dom.js";
import { percent } from "./format.js";

/** Counts the requests, so that a slow answer cannot replace the answer to a later request. */
let requests = 0;

export function startInspector() {
  byId("inspector").addEventListener("submit", (event) => {
    event.preventDefault();
    inspect();
  });
  byId("read-as").addEventListener("change", () => byId("id").value && inspect());
  document.addEventListener("keydown", (event) => {
    const isShortcut = event.key === "/" && !event.ctrlKey && !event.metaKey;
    if (!isShortcut || event.target.matches("input")) return;
    event.preventDefault();
    byId("id").focus();
    byId("id").select();
  });
}

export function offerFormats({ generators }) {
  const own = generators.map(({ namespace }) => [namespace, `Read as ${namespace}`]);
  offer("read-as", [["", "Guess the format"], ...own]);
}

async function inspect() {
  const request = ++requests;
  const query = new URLSearchParams({ id: byId("id").value });
  if (byId("read-as").value) query.set("namespace", byId("read-as").value);
  const content = await get(`v1/inspect?${query}`).then(
    (first) => (first.others ? [first, ...first.others].flatMap(titled) : inspection(first)),
    (error) => [element("p", "critical", error.message)],
  );
  if (request === requests) show("readings", ...content);
}

function inspection({ readings, certainty }) {
  return readings.map((each) => reading(each, certainty != null));
}

/** One of several ids needs a heading, which says whose readings follow. */
function titled(inspected) {
  return [element("h3", "inspected", code(inspected.id)), ...inspection(inspected)];
}

function reading({ scheme, time, node, fields, probability, why, note: remark }, isGuess) {
  const entry = ({ name, value }) =>
    element("div", "", element("dt", "", name), element("dd", "", value));
  const derived = [{ name: "time", value: time }, { name: "node id", value: node }];
  const entries = [...derived.filter(({ value }) => value != null), ...fields];
  const chance = probability < 0.01 ? "under 1%" : percent(probability);
  return element(
    "div", "reading",
    element("h3", "", scheme, " ", isGuess ? badge(`${chance} likely`, "info") : null),
    element("dl", "", ...entries.map(entry)),
    note([isGuess && why, remark].filter(Boolean).join("; ")),
  );
}
