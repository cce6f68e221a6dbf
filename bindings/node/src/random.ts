// Ids that need no node id, and so no handle.

import { count, text } from "./arguments.js";
import { native } from "./native.js";
import { bytesToHash, named } from "./scheme.js";
import { givenTime, refuseBytes, type Time } from "./time.js";

type Generate = () => string;

let v7: Generate | undefined;
let v4: Generate | undefined;
let ulids: Generate | undefined;

/** Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are unordered. */
export function uuid7(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a UUIDv7. Ids from one thread are strictly increasing. */
export function uuid7(): string;
export function uuid7(...given: unknown[]): string {
  v7 ??= generator("uuid-v7");
  return (given.length > 0 && atTime("uuid-v7", given[0], given[1])) || v7();
}

/** Returns a random UUIDv4. */
export function uuid4(): string;
export function uuid4(options?: unknown, buffer?: unknown): string {
  if (options !== undefined || buffer !== undefined) {
    refuseBytes(options, buffer);
  }
  v4 ??= generator("uuid-v4");
  return v4();
}

/** Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered. */
export function ulid(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a ULID. Ids from one thread are strictly increasing. */
export function ulid(): string;
export function ulid(...given: unknown[]): string {
  ulids ??= generator("ulid");
  return (given.length > 0 && atTime("ulid", given[0], given[1])) || ulids();
}

/**
 * Returns a name-based UUID. The same arguments always give the same result.
 *
 * @param namespace `dns`, `url`, `oid`, `x500`, or a UUID
 * @param version 3 for MD5, 5 for SHA-1, or 8 for SHA-256
 */
export function uuidOfName(
  namespace: string,
  name: string | Uint8Array,
  version: 3 | 5 | 8 = 5,
): string {
  return native().uuidOfName(
    count("the version", version),
    text("the namespace", namespace),
    bytesToHash("name", name),
  );
}

function generator(scheme: string): Generate {
  return native().generateFunction(native().randomIds(scheme)) as Generate;
}

/** Returns no id if the arguments name no time. */
function atTime(scheme: string, first: unknown, second: unknown): string | undefined {
  const time = givenTime(first, second);
  return time === undefined ? undefined : named(scheme).at(time);
}
