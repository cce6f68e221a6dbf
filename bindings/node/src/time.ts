// Reads times, and finds the time among the arguments of `uuid7` and `ulid`. Both entries use this file,
// so it imports nothing from Node.

import { invalid, isDate, isUint8Array } from "./arguments.js";

/** A `Temporal.Instant` or a `Temporal.ZonedDateTime`. A program may lack Temporal's own types. */
interface ExactTime {
  readonly epochNanoseconds: bigint;
}

/** A `Date`, a `Temporal.Instant`, a `Temporal.ZonedDateTime`, or milliseconds since 1970. */
export type Time = Date | ExactTime | number;

/** @internal */
export const NANOS_PER_MILLI = 1_000_000n;

const KINDS_OF_TIME =
  "a valid Date, a Temporal.Instant, a Temporal.ZonedDateTime or a number of milliseconds";

/** A smaller number is an index, as from lodash's `times`, and no time on the first day of 1970. */
const INDEXES = 86_400_000;

/**
 * @internal Returns nothing if the arguments name no time, as when a model calls us back with its row.
 * Throws if they name a time in a form that we do not read.
 */
export function givenTime(first: unknown, second: unknown): Time | undefined {
  refuseBytes(first, second);
  if (isIndex(first)) {
    return undefined;
  }
  if (typeof first === "number" || isDate(first) || isTemporal(first)) {
    return first;
  }

  if (looksLikeTime(first)) {
    throw invalid(
      `pass the time itself, as ${KINDS_OF_TIME}; for the present time, pass no argument`,
    );
  }
  return Object(first).msecs;
}

/** @internal The package `uuid` takes random bytes and a buffer to fill. Ignoring either gives a wrong id. */
export function refuseBytes(options: unknown, buffer: unknown): void {
  const { msecs, random, rng, seq } = Object(options);
  const hasOwnBits =
    isUint8Array(random) || typeof rng === "function" || (msecs && seq !== undefined);
  if (isUint8Array(buffer) || (hasOwnBits && typeof buffer !== "number")) {
    throw invalid(
      "random bits and buffers are not supported; to get bytes, pass the id to toBytes",
    );
  }
}

/** @internal Returns nanoseconds since 1970. Every call that takes a time reads it here. */
export function nanoseconds(time: Time): bigint {
  // Temporal's other types have no time zone, and so no such property.
  if (isTemporal(time) && typeof time.epochNanoseconds === "bigint") {
    return time.epochNanoseconds;
  }

  const date = typeof time === "number" ? new Date(time) : time;
  if (!isDate(date) || Number.isNaN(date.getTime())) {
    throw invalid(`the time must be ${KINDS_OF_TIME}`);
  }
  return BigInt(date.getTime()) * NANOS_PER_MILLI;
}

/** Recognises the values of a polyfill too. */
function isTemporal(value: unknown): value is ExactTime {
  const tag = (value as { [Symbol.toStringTag]?: unknown } | null | undefined)?.[
    Symbol.toStringTag
  ];
  return typeof tag === "string" && tag.startsWith("Temporal.");
}

function isIndex(value: unknown): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < INDEXES;
}

function looksLikeTime(value: unknown): boolean {
  if (typeof value === "bigint" || typeof value === "string") {
    return true;
  }

  const object = Object(value);
  // A row may have a time too, but then has other keys.
  const isOption = ["time", "timestamp"].some(
    (key) => key in object && Object.keys(object).join() === key,
  );
  // The value of a date from Day.js, Luxon or Moment is a number.
  return isOption || "epochMilliseconds" in object || typeof object.valueOf?.() === "number";
}
