// Ids that need no node id, and so no handle.

import { isUint8Array } from "node:util/types";
import { count, text } from "./arguments.js";
import { native } from "./native.js";

type Generate = () => string;

let v7: Generate | undefined;
let v4: Generate | undefined;
let ulids: Generate | undefined;

/** A UUID of version 7. Those of one thread are in strict order. */
export function uuid7(): string {
  v7 ??= generator("uuid-v7");
  return v7();
}

/** A random UUID, of version 4. */
export function uuid4(): string {
  v4 ??= generator("uuid-v4");
  return v4();
}

/** A ULID. Those of one thread are in strict order. */
export function ulid(): string {
  ulids ??= generator("ulid");
  return ulids();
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
