// Builds elements. Strings always become text nodes, so a name or an id cannot become markup.

export const byId = (id) => document.getElementById(id);

export function element(tag, className, ...children) {
  const made = document.createElement(tag);
  if (className) made.className = className;
  made.append(...children.filter((child) => child != null));
  return made;
}

export function shape(tag, attributes, ...children) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
  made.append(...children);
  return made;
}

/** An SVG picture, stretched to the size that its CSS class sets. */
export function picture(className, width, height, ...shapes) {
  const viewBox = `0 0 ${width} ${height}`;
  const attributes = { class: className, viewBox, preserveAspectRatio: "none" };
  return shape("svg", { ...attributes, "aria-hidden": true }, ...shapes);
}

export const note = (...children) => element("p", "note", ...children);
export const code = (text, className) => element("code", className, text);
/** A name that a client or an operator has chosen. If it is long, the tooltip has all of it. */
export const name = (text) => Object.assign(element("span", "name", text), { title: text });
export const badge = (text, severity) => element("span", `badge ${severity}`, text);

/** A table with a row for each item. A column is a heading and a function that fills a cell. */
export function table(items, columns) {
  const row = (cells) => element("tr", "", ...cells);
  const head = row(columns.map(([heading]) => element("th", "", heading)));
  const cell = (item, [heading, fill]) => {
    const made = element("td", "", fill(item));
    made.dataset.heading = heading; // A narrow screen shows it in each cell.
    return made;
  };
  const rows = items.map((item) => row(columns.map((column) => cell(item, column))));
  return element("table", "", element("thead", "", head), element("tbody", "", ...rows));
}

/**
 * Replaces an element's content if the content has changed. Replacing equal content would clear the
 * user's selection, and make screen readers repeat it.
 */
export function show(id, ...children) {
  const target = byId(id);
  const fresh = target.cloneNode(false);
  fresh.append(...children.filter((child) => child != null));
  if (!fresh.isEqualNode(target)) target.replaceChildren(...fresh.childNodes);
}

/** Marks each scrolling table that has more rows below, because a phone shows no scroll bar. */
export function markHiddenRows() {
  for (const box of document.querySelectorAll(".scroll")) {
    box.classList.toggle("has-more", box.scrollHeight - box.scrollTop - box.clientHeight > 1);
  }
}

/**
 * Sets a menu's options, as pairs of value and label, and returns the chosen value. The menu keeps
 * its choice. If it has none yet, it begins with `initial`.
 */
export function offer(id, options, initial) {
  const menu = byId(id);
  const chosen = menu.value || initial;
  show(id, ...options.map(([value, label]) => new Option(label, value)));
  const index = Math.max(0, options.findIndex(([value]) => value === chosen));
  if (menu.selectedIndex !== index) menu.selectedIndex = index;
  return menu.value;
}
