// Formats numbers and times for display. A value that was not measured appears as a dash.

export const NONE = "–";

const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const share = new Intl.NumberFormat("en", { style: "percent", maximumSignificantDigits: 3 });

const YEAR_SECONDS = 31_557_600;
const UNITS = [
  [YEAR_SECONDS, "years"], [86_400, "days"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"], [1e-9, "ns"],
];

export const amount = (value) => (value == null ? NONE : compact.format(value));
export const percent = (value) => (value == null ? NONE : share.format(value));

export function duration(seconds) {
  if (seconds == null) return NONE;
  if (seconds === 0) return "0 s";
  if (seconds > 1_000 * YEAR_SECONDS) return "over 1,000 years";
  const whole = Math.round(seconds);
  if (whole >= 60 && whole < 3_600) return inTwoUnits(whole, "min", "s");
  if (whole >= 3_600 && whole < 2 * 86_400) return inTwoUnits(Math.round(whole / 60), "h", "min");
  const rounded = Number(seconds.toPrecision(3));
  const [size, unit] = UNITS.find(([size]) => rounded >= size) ?? UNITS.at(-1);
  return `${amount(seconds / size)} ${unit}`;
}

function inTwoUnits(count, large, small) {
  const rest = count % 60;
  return `${(count - rest) / 60} ${large}${rest ? ` ${rest} ${small}` : ""}`;
}

/** The time of day in the browser's time zone, for a Unix time in seconds. */
export const clockTime = (seconds) => new Date(seconds * 1_000).toLocaleTimeString("en-GB");
export const ago = (seconds) => (seconds == null ? NONE : `${duration(Math.round(seconds))} ago`);
export const day = (time) => time?.split("T")[0].replace(/^\+0*/, "") ?? NONE;
