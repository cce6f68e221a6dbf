// Finds the time among the arguments of `uuid7` and `ulid`. Both entries use this file, so it imports
// nothing from Node.

import { invalid, isDate, isUint8Array } from "./arguments.js";

/** A `Date`, or milliseconds since 1970. */
export type Time = Date | number;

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
  if (typeof first === "number" || isDate(first)) {
    return first;
  }

  if (looksLikeTime(first)) {
    throw invalid(
      "the time must be a Date or a number of milliseconds; for the present time, pass no argument",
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

/** @internal */
export function milliseconds(time: Date): number {
  if (!isDate(time) || Number.isNaN(time.getTime())) {
    throw invalid("the time must be a valid Date");
  }
  return time.getTime();
}

function isIndex(value: unknown): boolean {
  return typeof value === "number" && Number.isInteger(value) && value >= 0 && value < INDEXES;
}

function looksLikeTime(value: unknown): boolean {
  if (typeof value === "bigint" || typeof value === "string") {
    return true;
  }

  const object = Object(value);
  // A row may have a timestamp too, but then has other keys.
  const isOption = "timestamp" in object && Object.keys(object).join() === "timestamp";
  // Temporal has the first. Day.js, Luxon and Moment have the second.
  return isOption || "epochMilliseconds" in object || typeof object.valueOf?.() === "number";
}
