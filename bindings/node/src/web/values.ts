// Reads and validates single ids.

import { invalid, isUint8Array, optional, text } from "../arguments.js";
import { isUuid, schemeOf, uuidVersion, withoutIndex } from "../shapes.js";
import * as forms from "./forms.js";
import { uuid7 } from "./random.js";
import { named, read } from "./schemes.js";

/** The TypeID specification, version 0.3.0. */
const TYPEID = /^(?:([a-z](?:[a-z_]{0,61}[a-z])?)_)?([0-7][\da-hjkmnp-tv-z]{25})$/;

/**
 * Returns whether the value is an id of this built-in scheme. The default, `uuid`, accepts every UUID
 * version.
 */
export function isValid(id: unknown, scheme?: string): boolean;
export function isValid(id: unknown): boolean;
export function isValid(id: unknown, scheme?: unknown): boolean {
  // `filter` passes an index.
  const isNamed = typeof scheme === "string" && scheme !== "uuid";
  return isNamed ? read(named(scheme), id) !== undefined : isUuid(id);
}

/** Returns an id's timestamp. You can omit `scheme` for UUIDs, ULIDs and TypeIDs. */
export function timeOf(id: string | bigint, scheme?: string): Date {
  const plain = typeof id === "string" && id.includes("_") ? parseTypeid(id).uuid : id;
  const given = withoutIndex(scheme);
  if (given === undefined && isUuid(plain) && ![1, 6, 7].includes(uuidVersion(String(plain)))) {
    throw invalid(`the UUID ${plain} has no time; only versions 1, 6 and 7 have one`);
  }

  const name = given ?? schemeOf(plain);
  const { time } = named(name);
  if (time === undefined) {
    throw invalid(`an id of ${name} has no time`);
  }
  return new Date(time(parse(plain, name)));
}

/** Returns an id as big-endian bytes. You can omit `scheme` for UUIDs and ULIDs. */
export function toBytes(id: string | bigint, scheme?: string): Uint8Array {
  const given = withoutIndex(scheme);
  if (given === undefined && isUuid(id)) {
    return bytesOf(forms.uuid.read(String(id)), 16);
  }
  const name = given ?? schemeOf(id);
  return bytesOf(parse(id, name), named(name).bytes);
}

/** Converts the result of `toBytes` back to an id. The default scheme, `uuid`, accepts every UUID version. */
export function fromBytes(bytes: Uint8Array, scheme?: string): string {
  const name = withoutIndex(scheme) ?? "uuid";
  const { form, bytes: width } = name === "uuid" ? { form: forms.uuid, bytes: 16 } : named(name);
  if (!isUint8Array(bytes) || bytes.length !== width) {
    throw invalid(`an id of ${name} needs a Uint8Array of ${width} bytes`);
  }
  const id = forms.numberOf(bytes);
  return form.write(name === "uuid" ? id : parse(id, name));
}

/** Returns the TypeID of this UUID, or of a new UUIDv7, such as `order_01h455vb4pex5vsknk084sn02q`. */
export function typeid(prefix: string, uuid: string = uuid7()): string {
  if (!forms.uuid.pattern.test(text("the UUID", uuid))) {
    throw invalid("the value is not a UUID");
  }
  const digits = forms.base32.write(forms.uuid.read(uuid)).toLowerCase();
  const id = text("the prefix", prefix) === "" ? digits : `${prefix}_${digits}`;
  if (!TYPEID.test(id)) {
    throw invalid(
      "invalid prefix; use up to 63 characters of a-z and '_', with a letter at both ends",
    );
  }
  return id;
}

/** Splits a TypeID into its prefix and UUID. If you pass `prefix`, any other prefix throws. */
export function parseTypeid(id: string, prefix?: string): { prefix: string; uuid: string } {
  const [, found = "", digits] = TYPEID.exec(text("the id", id)) ?? [];
  if (digits === undefined) {
    throw invalid("the value is not a TypeID");
  }
  if (found !== (optional(text, "the prefix", prefix) ?? found)) {
    throw invalid(`${id} does not have the prefix ${JSON.stringify(prefix)}`);
  }
  return { prefix: found, uuid: forms.uuid.write(forms.base32.read(digits)) };
}

function parse(id: string | bigint, name: string): bigint {
  if (typeof id === "number") {
    throw invalid("an id must be a string or a bigint, because a number may have been rounded");
  }
  const number = read(named(name), id);
  if (number === undefined) {
    throw invalid(`the value is not a valid ${name} id`);
  }
  return number;
}

function bytesOf(id: bigint, length: number): Uint8Array {
  return Uint8Array.from({ length }, (_, at) =>
    Number((id >> BigInt(8 * (length - 1 - at))) & 255n),
  );
}
