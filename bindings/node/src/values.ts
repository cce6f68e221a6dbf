// Calls on single ids that need no handle.

import { invalid, optional, text } from "./arguments.js";
import { direct, native, scratch } from "./native.js";
import { uuid7 } from "./random.js";
import { copyOfScratch, named, Scheme } from "./scheme.js";
import { schemeOf, withoutIndex } from "./shapes.js";

const UUID_BYTES = 16;

let anyUuid: Scheme | undefined;

/** Returns whether the value is an id of this scheme. The default, `uuid`, accepts every UUID version. */
export function isValid(id: unknown, scheme?: string): boolean;
export function isValid(id: unknown): boolean;
export function isValid(id: unknown, scheme?: unknown): boolean {
  // `filter` passes an index.
  const isNamed = typeof scheme === "string" && scheme !== "uuid";
  return isNamed ? named(scheme).isValid(id) : typeof id === "string" && direct().isUuid(id);
}

/** Returns an id's timestamp. You can omit `scheme` for UUIDs, ULIDs and TypeIDs. */
export function timeOf(id: string | bigint, scheme?: string): Date {
  const name = withoutIndex(scheme);
  if (name === undefined) {
    if (typeof id !== "string") {
      throw invalid('only a string shows its scheme; pass the scheme too, such as "snowflake"');
    }
    return new Date(direct().timeOfText(id));
  }
  const plain = typeof id === "string" && id.includes("_") ? parseTypeid(id).uuid : id;
  return named(name).timeOf(plain);
}

/** Returns an id as big-endian bytes. You can omit `scheme` for UUIDs and ULIDs. */
export function toBytes(id: string | bigint, scheme?: string): Uint8Array {
  const name = withoutIndex(scheme);
  if (name === undefined && typeof id === "string" && direct().uuidToBytes(id, scratch)) {
    return copyOfScratch(UUID_BYTES);
  }
  return named(name ?? schemeOf(id)).toBytes(id);
}

/** Converts the result of `toBytes` back to an id. The default scheme, `uuid`, accepts every UUID version. */
export function fromBytes(bytes: Uint8Array, scheme?: string): string {
  const name = withoutIndex(scheme) ?? "uuid";
  if (name !== "uuid") {
    return named(name).fromBytes(bytes);
  }

  anyUuid ??= new Scheme(native().anyUuidScheme(), false);
  return anyUuid.fromBytes(bytes);
}

/** Returns the TypeID of this UUID, or of a new UUIDv7, such as `order_01h455vb4pex5vsknk084sn02q`. */
export function typeid(prefix: string, uuid: string = uuid7()): string {
  return native().typeid(text("the prefix", prefix), text("the UUID", uuid));
}

/** Splits a TypeID into its prefix and UUID. If you pass `prefix`, any other prefix throws. */
export function parseTypeid(id: string, prefix?: string): { prefix: string; uuid: string } {
  const parts = native().parseTypeid(text("the id", id), optional(text, "the prefix", prefix));
  return { prefix: parts[0], uuid: parts[1] };
}
