// Finds the time among the arguments of `uuid7` and `ulid`. Both entries use this file, so it imports
// nothing from Node.

import { invalid, isDate, isUint8Array } from "./arguments.js";

/** A `Date`, or milliseconds since 1970. */
export type Time = Date | number;

/** Milliseconds from 2001 on. Smaller numbers in a list are more likely counts than times. */
const RECENT = 1e12;

/** A smaller number is an index, as from lodash's `times`, and no time on the first day of 1970. */
const INDEXES = 86_400_000;

/** @internal Returns nothing if the arguments name no time, as when `map` or a model calls us back. */
export function givenTime(
  first: unknown,
  second: unknown,
  warn: (message: string) => void,
): Time | undefined {
  if (typeof second === "number") {
    if (isDate(first) || (typeof first === "number" && first >= RECENT)) {
      warnOfTime(warn);
    }
    return undefined;
  }
  refuseBytes(first, second);
  if (isIndex(first)) {
    return undefined;
  }
  const time = typeof first === "number" || isDate(first) ? first : Object(first).msecs;
  if (time === undefined && looksLikeTime(first)) {
    warnOfTime(warn);
  }
  return time;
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
  return typeof value === "bigint" || typeof value === "string" || "timestamp" in Object(value);
}

let hasWarned = false;

/** This is no error, because the caller may be a framework that passes its own arguments. */
function warnOfTime(warn: (message: string) => void): void {
  if (!hasWarned) {
    hasWarned = true;
    warn(
      "idgen ignores this argument; to generate an id for a given time, pass only a Date or a number",
    );
  }
}
