// Ids that need no node id, and so no handle.

import { count, isUint8Array, text } from "./arguments.js";
import { native } from "./native.js";
import { named } from "./scheme.js";
import { givenTime, refuseBytes, type Time } from "./time.js";

type Generate = () => string;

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

/** Returns no id if the arguments name no time. */
function atTime(scheme: string, first: unknown, second: unknown): string | undefined {
  const time = givenTime(first, second, warn);
  return time === undefined ? undefined : named(scheme).at(time);
}

function warn(message: string): void {
  process.emitWarning(message, "IdgenWarning");
}
