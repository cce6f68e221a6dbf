// Tells UUIDs and ULIDs by their text. Both entries use this file, so it imports nothing from Node.

import { invalid } from "./arguments.js";

/** RFC 9562: the versions 1 to 8, and the least and the greatest UUID. */
const ANY_UUID =
  /^([\da-f]{8}-[\da-f]{4}-[1-8][\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}|0{8}(-0{4}){4}0{8}|f{8}(-f{4}){4}f{8})$/i;
const ULID_LENGTH = 26;

/** Returns the version of a UUID. */
export function uuidVersion(id: string): number {
  if (!isUuid(id)) {
    throw invalid("the value is not a UUID");
  }
  return Number.parseInt(id.charAt(14), 16);
}

/** @internal */
export function isUuid(id: unknown): boolean {
  return typeof id === "string" && ANY_UUID.test(id);
}

/** @internal */
export function schemeOf(id: string | bigint): string {
  if (isUuid(id)) {
    return `uuid-v${uuidVersion(String(id))}`;
  }
  if (typeof id === "string" && id.length === ULID_LENGTH) {
    return "ulid";
  }
  throw invalid('the id is not a UUID or ULID; pass its scheme too, such as "snowflake"');
}

/** @internal `map` passes an index in the place of the scheme. */
export function withoutIndex(scheme: string | number | undefined): string | undefined {
  return typeof scheme === "number" ? undefined : scheme;
}
