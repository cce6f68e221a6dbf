// Ids that need no node id, and so no handle.

import { isDate, isUint8Array } from "node:util/types";
import { count, invalid, text } from "./arguments.js";
import { native } from "./native.js";
import { named } from "./scheme.js";

/** A time, or its milliseconds since 1970. */
type Time = Date | number;

type Generate = () => string;

/** Milliseconds from 2001 on. Smaller numbers in a list are more likely counts than times. */
const RECENT = 1e12;

let v7: Generate | undefined;
let v4: Generate | undefined;
let ulids: Generate | undefined;

/** A UUID of version 7 with this time and 74 random bits. Those of one millisecond have no order. */
export function uuid7(time: Time | { msecs?: Time | undefined } | undefined): string;
/** A UUID of version 7. Those of one thread are in strict order. */
export function uuid7(): string;
export function uuid7(...given: unknown[]): string {
  v7 ??= generator("uuid-v7");
  return (given.length > 0 && atTime("uuid-v7", given[0], given[1])) || v7();
}

/** A random UUID, of version 4. */
export function uuid4(): string;
export function uuid4(options?: unknown, buffer?: unknown): string {
  if (options !== undefined || buffer !== undefined) {
    refuseBytes(options, buffer);
  }
  v4 ??= generator("uuid-v4");
  return v4();
}

/** A ULID with this time and 80 random bits. Those of one millisecond have no order. */
export function ulid(time: Time | { msecs?: Time | undefined } | undefined): string;
/** A ULID. Those of one thread are in strict order. */
export function ulid(): string;
export function ulid(...given: unknown[]): string {
  ulids ??= generator("ulid");
  return (given.length > 0 && atTime("ulid", given[0], given[1])) || ulids();
}

/**
 * The UUID of a name, which is the same every time.
 *
 * @param namespace `dns`, `url`, `oid`, `x500`, or a UUID
 * @param version 3 for MD5, 5 for SHA-1, or 8 for SHA-256
 */
export function uuidOfName(
  namespace: string,
  name: string | Uint8Array,
  version: 3 | 5 | 8 = 5,
): string {
  const bytes = isUint8Array(name) ? name : Buffer.from(text("the name", name));
  return native().uuidOfName(
    count("the version", version),
    text("the namespace", namespace),
    bytes,
  );
}

function generator(scheme: string): Generate {
  return native().randomIds(scheme).generateFunction() as Generate;
}

/** Returns no id if the arguments name no time, as when `map` or a model calls us back. */
function atTime(scheme: string, first: unknown, second: unknown): string | undefined {
  if (typeof second === "number") {
    if (isDate(first) || (typeof first === "number" && first >= RECENT)) {
      warnOfTime();
    }
    return undefined;
  }
  refuseBytes(first, second);
  const time = typeof first === "number" || isDate(first) ? first : Object(first).msecs;
  if (time === undefined && looksLikeTime(first)) {
    warnOfTime();
  }
  return time === undefined ? undefined : named(scheme).at(time);
}

/** The package `uuid` takes random bytes and a buffer to fill. Ignoring either gives a wrong id. */
function refuseBytes(options: unknown, buffer: unknown): void {
  const { msecs, random, rng, seq } = Object(options);
  const hasOwnBits =
    isUint8Array(random) || typeof rng === "function" || (msecs && seq !== undefined);
  if (isUint8Array(buffer) || (hasOwnBits && typeof buffer !== "number")) {
    throw invalid("idgen takes no random bits and no buffer; for bytes, pass the id to toBytes");
  }
}

function looksLikeTime(value: unknown): boolean {
  return typeof value === "bigint" || typeof value === "string" || "timestamp" in Object(value);
}

let hasWarned = false;

/** This is no error, because the caller may be a framework that passes its own arguments. */
function warnOfTime(): void {
  if (!hasWarned) {
    hasWarned = true;
    process.emitWarning(
      "idgen ignores this argument; for an id with a given time, call it with one Date or number",
      "IdgenWarning",
    );
  }
}
