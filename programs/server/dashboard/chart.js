// A chart with one value for each second. The pointer and the arrow keys select a second.

import { element, picture, shape } from "./dom.js";

const HEIGHT = 100;
const KEY_STEPS = {
  ArrowLeft: -1, ArrowRight: 1, PageDown: -30, PageUp: 30, Home: -Infinity, End: Infinity,
};

export class Chart {
  #title = "";
  #values = [];
  #format;
  /** The index of the selected second, or null to follow the latest second. */
  #cursor = null;

  constructor(parent, className, format) {
    this.#format = format;
    this.figure = element("figure", className);
    this.figure.tabIndex = 0;
    this.figure.addEventListener("pointermove", ({ clientX }) => {
      const { left, width } = this.figure.getBoundingClientRect();
      this.#select(Math.round(((clientX - left) / width) * this.#last));
    });
    this.figure.addEventListener("keydown", (event) => {
      if (!(event.key in KEY_STEPS) || event.altKey || event.metaKey || event.ctrlKey) return;
      event.preventDefault();
      this.#select((this.#cursor ?? this.#last) + KEY_STEPS[event.key]);
    });
    for (const name of ["pointerleave", "blur"]) {
      this.figure.addEventListener(name, () => this.#select(null));
    }
    parent.append(this.figure);
  }

  /** Shows the values, oldest first. A null value is a gap in the curve. */
  update(title, values) {
    this.#title = title;
    this.#values = values;
    this.#draw();
  }

  get #last() {
    return this.#values.length - 1;
  }

  #select(index) {
    this.#cursor = index == null ? null : Math.max(0, Math.min(this.#last, index));
    this.#draw();
  }

  #draw() {
    const last = this.#last;
    const index = this.#cursor ?? last;
    const top = roundUp(Math.max(...this.#values));
    const runs = unbrokenRuns(this.#values, top);
    const path = (name, parts) => shape("path", { class: name, d: parts.join("") });
    const text = (content) => element("span", "", content);
    const age = index < last ? `, ${last - index} s ago` : "";
    const reading = element("strong", "", this.#format(this.#values[index]) + age);
    this.figure.replaceChildren(
      element("figcaption", "", text(this.#title), reading),
      element("div", "axis", this.#format(top)),
      picture(
        "plot", last, HEIGHT,
        path("grid", [0, HEIGHT / 2, HEIGHT].map((y) => `M0,${y}H${last}`)),
        path("area", runs.map((run) => `M${run[0][0]},${HEIGHT}L${run.join(" ")}V${HEIGHT}Z`)),
        // `h0` adds a zero-length segment, so that a lone point is drawn as a dot by the round line
        // cap.
        path("curve", runs.map((run) => `M${run.join(" ")}h0`)),
        path("cursor", this.#cursor == null ? [] : [`M${index},0V${HEIGHT}`]),
      ),
      element("div", "axis", text(`${this.#values.length / 60} min ago`), text("now")),
    );
  }
}

/** The next round number at or above `value`, for the top of an axis. */
function roundUp(value) {
  if (value <= 0) return 1;
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 3, 5].find((factor) => factor * power >= value) ?? 10);
}

/** The points of the curve, split wherever a value is missing. */
function unbrokenRuns(values, top) {
  const runs = [];
  values.forEach((value, x) => {
    if (value == null) return;
    if (values[x - 1] == null) runs.push([]);
    runs.at(-1).push([x, (HEIGHT * (1 - value / top)).toFixed(1)]);
  });
  return runs;
}
