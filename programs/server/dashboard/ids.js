// Shows the fields of recent ids, and how often each bit is 1.

import { curl } from "./api.js";
import { code, element, note, offer, picture, shape, show, table } from "./dom.js";

export function showIds({ generators }) {
  const [busiest] = [...generators].sort((a, b) => b.activity.total - a.activity.total);
  const options = generators.map(({ namespace }) => [namespace, namespace]);
  const chosen = offer("generator", options, busiest?.namespace);
  const sample = generators.find(({ namespace }) => namespace === chosen)?.sample;
  if (!sample?.size) {
    show("bits");
    show("recent", note("No ids yet. Try ", code(curl(chosen ? `v1/ids/${chosen}` : "v1/ids"))));
    return;
  }
  show(
    "bits",
    note(`How often each bit is 1 in recent ids, highest bit first (sample of ${sample.size})`),
    bars(sample),
    element("div", "legend", ...sample.fields.map((field) => legend(field, sample.size))),
  );
  show("recent", recent(sample));
}

function bars({ fields, size }) {
  const bits = fields.flatMap(({ kind, ones }) => ones.map((count) => ({ kind, count })));
  const bar = ({ kind, count }, x) => shape(
    "g", { class: kind },
    shape("rect", { class: "track", x, width: 0.8, height: size }),
    shape("rect", { x, y: size - count, width: 0.8, height: count }),
  );
  return picture("bits", bits.length, size, ...bits.map(bar));
}

function legend({ name, kind, ones }, size) {
  const varying = ones.filter((count) => count > 0 && count < size).length;
  const use = element("span", "note", ` ${varying} of ${ones.length} bits vary`);
  return element("span", "", element("strong", kind, `■ ${name}`), use);
}

function recent({ fields, latest }) {
  const columns = [["Id", (row) => code(row.id)]];
  if (latest[0].time) columns.push(["Time", (row) => code(row.time)]);
  fields.forEach(({ name, kind }, index) => {
    if (kind !== "unused") columns.push([name, (row) => code(row.values[index], kind)]);
  });
  return table(latest, columns);
}
