// A chart with one value for each second. The pointer and the arrow keys select a second.

import { element, picture, shape } from "./dom.js";
import { clockTime } from "./format.js";

const HEIGHT = 100;
const KEY_STEPS = {
  ArrowLeft: -1, ArrowRight: 1, PageDown: -30, PageUp: 30, Home: -Infinity, End: Infinity,
};

/** The most steps of a logarithmic scale. Beyond that, a step is several powers of ten. */
const MAX_STEPS = 4;

// A scale has labelled marks at equal distances, lowest first, and maps a value to 0..1.

/** A scale from 0 to a round number. Its marks are whole numbers. */
export function linear(values) {
  const most = Math.max(2, ...values);
  const power = 10 ** Math.floor(Math.log10(most));
  const top = power * [1, 2, 4, 6, 8, 10].find((factor) => factor * power >= most);
  return { marks: [0, top / 2, top], share: (value) => value / top };
}

/** A scale in powers of ten, so that one slow second does not flatten all others. */
export function logarithmic(values) {
  const exponents = values.filter((value) => value > 0).map(Math.log10);
  if (!exponents.length) exponents.push(-5, -3);
  const high = Math.ceil(Math.max(...exponents));
  const span = Math.max(2, high - Math.floor(Math.min(...exponents)));
  const step = Math.ceil(span / MAX_STEPS);
  const steps = Math.ceil(span / step);
  const low = high - steps * step;
  return {
    marks: Array.from({ length: steps + 1 }, (_, index) => 10 ** (low + index * step)),
    share: (value) => Math.max(0, (Math.log10(value) - low) / (steps * step)),
  };
}

export class Chart {
  #title = "";
  #values = [];
  /** The Unix time of the last value, in seconds. */
  #end = 0;
  #format;
  #scale;
  /** The Unix time of the selected second, or null to follow the latest second. */
  #selected = null;

  constructor(parent, className, format, scale) {
    this.#format = format;
    this.#scale = scale;
    this.figure = element("figure", className);
    this.figure.tabIndex = 0;
    this.figure.addEventListener("pointermove", ({ clientX }) => {
      const { left, width } = this.figure.querySelector(".plot").getBoundingClientRect();
      this.#select(Math.round(((clientX - left) / width) * this.#last));
    });
    this.figure.addEventListener("keydown", (event) => {
      if (!(event.key in KEY_STEPS) || event.altKey || event.metaKey || event.ctrlKey) return;
      event.preventDefault();
      this.#select(this.#index + KEY_STEPS[event.key]);
    });
    for (const name of ["pointerleave", "blur"]) {
      this.figure.addEventListener(name, () => this.#select(null));
    }
    parent.append(this.figure);
  }

  /** Shows the values, oldest first. A null value is a gap in the curve. */
  update(title, values, end) {
    this.#end = end;
    this.#title = title;
    this.#values = values;
    this.#draw();
  }

  get #last() {
    return this.#values.length - 1;
  }

  /** The index of the selected second. If that second has left the chart, the oldest one. */
  get #index() {
    return this.#clamp(this.#last - this.#end + (this.#selected ?? this.#end));
  }

  #clamp(index) {
    return Math.max(0, Math.min(this.#last, index));
  }

  #select(index) {
    this.#selected = index == null ? null : this.#end - this.#last + this.#clamp(index);
    this.#draw();
  }

  #draw() {
    const last = this.#last;
    const index = this.#index;
    const { marks, share } = this.#scale(this.#values);
    const runs = unbrokenRuns(this.#values, share);
    const time = (second) => clockTime(this.#end - last + second);
    const path = (name, parts) => shape("path", { class: name, d: parts.join("") });
    const text = (content) => element("span", "", content);
    const when = index < last ? ` at ${time(index)}` : "";
    const reading = element("strong", "", this.#format(this.#values[index]) + when);
    this.figure.replaceChildren(
      element("figcaption", "", text(this.#title), reading),
      element("div", "scale", ...marks.map((mark) => text(this.#format(mark)))),
      picture(
        "plot", last, HEIGHT,
        path("grid", marks.map((mark) => `M0,${height(share(mark))}H${last}`)),
        path("area", runs.map((run) => `M${run[0][0]},${HEIGHT}L${run.join(" ")}V${HEIGHT}Z`)),
        // `h0` adds a zero-length segment, so that a lone point is drawn as a dot by the round line
        // cap.
        path("curve", runs.map((run) => `M${run.join(" ")}h0`)),
        path("cursor", this.#selected == null ? [] : [`M${index},0V${HEIGHT}`]),
      ),
      element("div", "times", ...[0, last / 2, last].map((second) => text(time(second)))),
    );
  }
}

const height = (share) => (HEIGHT * (1 - share)).toFixed(1);

/** The points of the curve, split wherever a value is missing. */
function unbrokenRuns(values, share) {
  const runs = [];
  values.forEach((value, x) => {
    if (value == null) return;
    if (values[x - 1] == null) runs.push([]);
    runs.at(-1).push([x, height(share(value))]);
  });
  return runs;
}
