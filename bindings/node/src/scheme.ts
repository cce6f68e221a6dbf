import {
  type BigIntOption,
  checkOptions,
  invalid,
  isUint8Array,
  optional,
  shown,
  string,
  text,
} from "./arguments.js";
import { direct, type NativeScheme, native, type Shape, scratch } from "./native.js";
import { nanoseconds, type Time } from "./time.js";

/** A string encoding for ids. */
export type Form = "decimal" | "hex" | "base32" | "base58" | "base62" | "uuid";

/** The decoded parts of an id. */
export interface Inspection<T = string> {
  /** The name of the id's scheme. */
  scheme: string;
  /** The id in the scheme's default encoding. */
  text: string;
  /** The id's timestamp, which is the start of its tick; `null` if the scheme has none. */
  time: Date | null;
  /** The node id; `null` if the layout has none. */
  node: T | null;
  /** The sequence number within the tick; `null` if the layout has none. */
  sequence: T | null;
  /** The fields of the layout, from the highest bits to the lowest. */
  fields: Record<string, T>;
}

/** The smallest and the largest id in a time range. Both are inclusive. */
export interface Range<T = string> {
  first: T;
  last: T;
}

const scratchBytes = new Uint8Array(scratch);
const floats = new Float64Array(scratch);
const words = new BigUint64Array(scratch);

// Where `inspect` finds each number: the first two in `floats`, and the others in `words`.
const KEY = 0;
const TIME = 1;
const NODE = 2;
const SEQUENCE = 3;
const FIRST_FIELD = 4;

/** The shape of each scheme that was inspected, by its key. */
const shapes = new Map<number, Shape>();

/** Parses, formats and inspects the ids of one scheme. It needs no store, and never waits. */
export class Scheme<T extends string | bigint = string> {
  readonly #native: NativeScheme;
  readonly #isBigint: boolean;

  /** @internal */
  constructor(scheme: NativeScheme, isBigint: boolean) {
    this.#native = scheme;
    this.#isBigint = isBigint;
  }

  /** Looks up a scheme by name, or reads it from the configuration file at this path. */
  static of(scheme: string, options?: { bigint?: false }): Scheme<string>;
  static of(scheme: string, options: { bigint: true }): Scheme<bigint>;
  static of(scheme: string, options?: BigIntOption): Scheme<string | bigint>;
  static of(scheme: string, options: BigIntOption = {}): Scheme<string | bigint> {
    const isBigint = checkOptions(options);
    return new Scheme(native().findScheme(text("the scheme", scheme), isBigint), isBigint);
  }

  /** Returns the names of the built-in schemes, except `sharded`, whose ids need a shard. */
  static names(): string[] {
    return native().schemeNames();
  }

  /** The scheme's name. */
  get name(): string {
    return direct().name(this.#native);
  }

  /** The width of the scheme's ids. */
  get bits(): 64 | 128 {
    return direct().bits(this.#native);
  }

  /** Parses an id from a string in the encoding `form`, or in the scheme's default encoding. */
  parse(id: string, form?: Form): T {
    return direct().parse(
      this.#native,
      string("the id", id),
      optional(text, "the form", form),
    ) as T;
  }

  /** Formats an id in the encoding `form`, or in the scheme's default encoding. */
  format(id: string | bigint, form?: Form): string {
    return direct().format(this.#native, checkId(id), optional(text, "the form", form));
  }

  /** Formats an id as `idgen generate --prefix` does, such as `order_1asd13xh1f800`. */
  formatPrefixed(prefix: string, id: string | bigint): string {
    return direct().formatPrefixed(this.#native, text("the prefix", prefix), checkId(id));
  }

  /** Parses the result of `formatPrefixed`. Any other prefix throws. */
  parsePrefixed(id: string, prefix: string): T {
    return direct().parsePrefixed(
      this.#native,
      text("the id", id),
      text("the prefix", prefix),
    ) as T;
  }

  /** Returns an id's timestamp. */
  timeOf(id: string | bigint): Date {
    return new Date(direct().time(this.#native, checkId(id)));
  }

  /** Decodes an id into its timestamp, node id, sequence number and other fields. */
  inspect(id: string | bigint): Inspection<T> {
    let idText = direct().inspect(this.#native, checkId(id), scratch);
    let shape = shapes.get(floats[KEY] as number);
    if (shape === undefined) {
      [idText, shape] = direct().inspectWithShape(this.#native, id, scratch);
      shapes.set(floats[KEY] as number, shape);
    }

    const fields: Record<string, T> = {};
    let at = FIRST_FIELD;
    for (const name of shape.names) {
      fields[name] = this.#word(at++);
    }
    return {
      scheme: shape.scheme,
      text: idText,
      time: shape.hasTime ? new Date(floats[TIME] as number) : null,
      node: shape.hasNode ? this.#word(NODE) : null,
      sequence: shape.hasSequence ? this.#word(SEQUENCE) : null,
      fields,
    };
  }

  /** Returns the range of ids with `from <= time < to`, or `null` if there are none. */
  between(from: Time, to: Time): Range<T> | null {
    const ends = direct().between(this.#native, nanoseconds(from), nanoseconds(to));
    return ends && { first: ends[0] as T, last: ends[1] as T };
  }

  /** Returns an id with the given time and random bits, for a backfill. Use it with `uuid-v7` or `ulid`. */
  at(time: Time): T {
    return direct().at(this.#native, nanoseconds(time)) as T;
  }

  /** Hashes a key to a shard. The result is the same in every language. A string is encoded as UTF-8. */
  shardOfKey(key: string | Uint8Array): number {
    const shard = Number(direct().shardOfKey(this.#native, bytesToHash("key", key)));
    if (!Number.isSafeInteger(shard)) {
      throw invalid(`this shard of ${this.name} needs more than the 53 bits of a number`);
    }
    return shard;
  }

  /** Returns whether the value is an id of this scheme. */
  isValid(id: unknown): boolean {
    return (typeof id === "string" || typeof id === "bigint") && direct().isValid(this.#native, id);
  }

  /** Returns the id as 8 or 16 big-endian bytes. */
  toBytes(id: string | bigint): Uint8Array {
    return copyOfScratch(direct().toBytes(this.#native, checkId(id), scratch));
  }

  /** Converts the result of `toBytes` back to an id. */
  fromBytes(bytes: Uint8Array): T {
    if (!isUint8Array(bytes)) {
      throw invalid("the bytes must be a Uint8Array or a Buffer");
    }

    // The native function refuses a wrong length before it reads the bytes.
    if (bytes.length <= scratchBytes.length) {
      scratchBytes.set(bytes);
    }
    return direct().fromBytes(this.#native, scratch, bytes.length) as T;
  }

  /** @internal */
  numberOf(id: string | bigint): bigint {
    return direct().number(this.#native, checkId(id));
  }

  /** Returns a number that `inspect` has written. */
  #word(index: number): T {
    return shown(words[index], this.#isBigint) as T;
  }
}

/** @internal An unpaired surrogate needs no check here, because its replacement is in no id's alphabet. */
export function checkId(id: string | bigint): string | bigint {
  if (typeof id === "number") {
    throw invalid("an id must be a string or a bigint, because a number may have been rounded");
  }
  return typeof id === "bigint" ? id : string("the id", id);
}

/** @internal Returns the first bytes that a native function has written. */
export function copyOfScratch(count: number): Uint8Array {
  // `slice` takes twice as long for so few bytes.
  const bytes = new Uint8Array(count);
  for (let at = 0; at < count; at++) {
    bytes[at] = scratchBytes[at] as number;
  }
  return bytes;
}

/** @internal Returns the bytes themselves, or a string's UTF-8. */
export function bytesToHash(name: string, value: string | Uint8Array): Uint8Array {
  return isUint8Array(value)
    ? value
    : Buffer.from(text(`a ${name} other than a Uint8Array`, value));
}

const byName = new Map<string, Scheme>();

/** @internal `Scheme.of`, with a cache. */
export function named(name: string): Scheme {
  let scheme = byName.get(name);
  if (scheme === undefined) {
    scheme = Scheme.of(name);
    byName.set(name, scheme);
  }
  return scheme;
}
