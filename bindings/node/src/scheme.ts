import {
  type BigIntOption,
  checkOptions,
  invalid,
  isUint8Array,
  optional,
  shown,
  text,
} from "./arguments.js";
import { type NativeScheme, native } from "./native.js";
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
    return new Scheme(native().findScheme(text("the scheme", scheme)), checkOptions(options));
  }

  /** Returns the names of the built-in schemes, except `sharded`, whose ids need a shard. */
  static names(): string[] {
    return native().schemeNames();
  }

  /** The scheme's name. */
  get name(): string {
    return this.#native.name();
  }

  /** The width of the scheme's ids. */
  get bits(): 64 | 128 {
    return this.#native.bits();
  }

  /** Parses an id from a string in the encoding `form`, or in the scheme's default encoding. */
  parse(id: string, form?: Form): T {
    return this.#id(this.#native.parse(text("the id", id), optional(text, "the form", form)));
  }

  /** Formats an id in the encoding `form`, or in the scheme's default encoding. */
  format(id: string | bigint, form?: Form): string {
    return this.#native.format(this.numberOf(id), optional(text, "the form", form));
  }

  /** Formats an id as `idgen generate --prefix` does, such as `order_1asd13xh1f800`. */
  formatPrefixed(prefix: string, id: string | bigint): string {
    return this.#native.formatPrefixed(text("the prefix", prefix), this.numberOf(id));
  }

  /** Parses the result of `formatPrefixed`. Any other prefix throws. */
  parsePrefixed(id: string, prefix: string): T {
    return this.#id(this.#native.parsePrefixed(text("the id", id), text("the prefix", prefix)));
  }

  /** Returns an id's timestamp. */
  timeOf(id: string | bigint): Date {
    return new Date(this.#native.time(this.numberOf(id)));
  }

  /** Decodes an id into its timestamp, node id, sequence number and other fields. */
  inspect(id: string | bigint): Inspection<T> {
    const found = this.#native.inspect(this.numberOf(id));
    const fields = found.fields.map(([name, value]) => [name, shown(value, this.#isBigint)]);
    return {
      scheme: found.scheme,
      text: found.text,
      time: found.time === undefined ? null : new Date(found.time),
      node: shown(found.node, this.#isBigint),
      sequence: shown(found.sequence, this.#isBigint),
      fields: Object.fromEntries(fields),
    };
  }

  /** Returns the range of ids with `from <= time < to`, or `null` if there are none. */
  between(from: Time, to: Time): Range<T> | null {
    const ends = this.#native.between(nanoseconds(from), nanoseconds(to));
    return ends && { first: this.#id(ends[0]), last: this.#id(ends[1]) };
  }

  /** Returns an id with the given time and random bits, for a backfill. Use it with `uuid-v7` or `ulid`. */
  at(time: Time): T {
    return this.#id(this.#native.at(nanoseconds(time)));
  }

  /** Hashes a key to a shard. The result is the same in every language. A string is encoded as UTF-8. */
  shardOfKey(key: string | Uint8Array): number {
    const shard = Number(this.#native.shardOfKey(bytesToHash("key", key)));
    if (!Number.isSafeInteger(shard)) {
      throw invalid(`this shard of ${this.name} needs more than the 53 bits of a number`);
    }
    return shard;
  }

  /** Returns whether the value is an id of this scheme. */
  isValid(id: unknown): boolean {
    return (typeof id === "string" || typeof id === "bigint") && this.#native.isValid(id);
  }

  /** Returns the id as 8 or 16 big-endian bytes. */
  toBytes(id: string | bigint): Uint8Array {
    return Uint8Array.from(this.#native.toBytes(this.numberOf(id)));
  }

  /** Converts the result of `toBytes` back to an id. */
  fromBytes(bytes: Uint8Array): T {
    if (!isUint8Array(bytes)) {
      throw invalid("the bytes must be a Uint8Array or a Buffer");
    }
    return this.#id(this.#native.readBytes(bytes));
  }

  #id(id: bigint): T {
    return (this.#isBigint ? id : this.#native.format(id)) as T;
  }

  /** @internal */
  numberOf(id: string | bigint): bigint {
    if (typeof id === "number") {
      throw invalid("an id must be a string or a bigint, because a number may have been rounded");
    }
    return typeof id === "bigint" ? id : this.#native.parse(text("the id", id));
  }
}

/** @internal Returns the bytes themselves, or a string's UTF-8. */
export function bytesToHash(name: string, value: string | Uint8Array): Uint8Array {
  return isUint8Array(value)
    ? value
    : Buffer.from(text(`a ${name} other than a Uint8Array`, value));
}

const schemes = new Map<string, Scheme>();

/** @internal `Scheme.of`, with a cache. */
export function named(name: string): Scheme {
  const scheme = schemes.get(name) ?? Scheme.of(name);
  schemes.set(name, scheme);
  return scheme;
}
