// What it takes to validate the ids of each built-in scheme, and to read their time. A test compares
// this table with the native library, and fails if a scheme is missing.

import { invalid, text } from "../arguments.js";
import { base32, decimal, type Form, hex, uuid } from "./forms.js";

export interface Scheme {
  form: Form;
  /** The width of the ids in bytes. */
  bytes: 8 | 16;
  /** Whether a number that is not negative is an id. */
  has(id: bigint): boolean;
  /** The id's milliseconds since 1970. It is missing if the scheme keeps no time. */
  time?: ((id: bigint) => number) | undefined;
}

/** RFC 9562, section 5.1: versions 1 and 6 count units of 100 ns from this day. */
const GREGORIAN = Date.parse("1582-10-15T00:00:00Z");

const SCHEMES: Record<string, Scheme> = {
  snowflake: snowflake(63, 22, "2020-01-01T00:00:00Z"),
  twitter: snowflake(63, 22, "2010-11-04T01:42:54.657Z"),
  discord: snowflake(64, 22, "2015-01-01T00:00:00Z"),
  mastodon: snowflake(64, 16, "1970-01-01T00:00:00Z"),
  leaf: snowflake(63, 22, "2010-11-04T01:42:54.657Z"),
  baidu: snowflake(63, 35, "2016-05-19T16:00:00Z", 1000),
  js53: snowflake(53, 12, "2020-01-01T00:00:00Z"),
  sonyflake: snowflake(63, 24, "2014-09-01T00:00:00Z", 10),
  "sonyflake-v2": snowflake(63, 24, "2025-01-01T00:00:00Z", 10),
  instagram: snowflake(64, 23, "2011-08-24T21:07:01.721Z"),
  sharded: snowflake(63, 22, "2020-01-01T00:00:00Z"),
  "unix-snowflake": snowflake(64, 22, "1970-01-01T00:00:00Z"),
  yitter: snowflake(63, 12, "2020-02-19T18:20:02Z"),
  "yitter-dotnet": snowflake(63, 12, "2020-02-20T02:20:02.020Z"),
  pgedge: snowflake(63, 22, "2023-01-01T00:00:00Z"),
  "pgedge-node-last": snowflake(63, 22, "2023-01-01T00:00:00Z"),
  edb: snowflake(64, 22, "2016-10-07T00:00:00Z"),
  "edb-timeshard": snowflake(64, 24, "2016-10-06T23:22:19.634Z"),
  lamport: { form: decimal, bytes: 8, has: fitsInto(63) },
  "uuid-v1": uuidOfVersion(1n, (id) =>
    gregorian((field(id, 64n, 12) << 48n) | (field(id, 80n, 16) << 32n) | (id >> 96n)),
  ),
  "uuid-v3": uuidOfVersion(3n),
  "uuid-v4": uuidOfVersion(4n),
  "uuid-v5": uuidOfVersion(5n),
  "uuid-v6": uuidOfVersion(6n, (id) => gregorian(((id >> 80n) << 12n) | field(id, 64n, 12))),
  "uuid-v7": uuidOfVersion(7n, unixMillis),
  "uuid-v8": uuidOfVersion(8n),
  ulid: { form: base32, bytes: 16, has: fitsInto(128), time: unixMillis },
  hlc: { form: hex, bytes: 16, has: fitsInto(128), time: unixMillis },
  nano128: {
    form: hex,
    bytes: 16,
    has: fitsInto(128),
    time: (id) => Number((id >> 64n) / 1_000_000n),
  },
};

export function named(name: string): Scheme {
  const names = Object.keys(SCHEMES);
  if (!names.includes(text("the scheme", name))) {
    throw invalid(`${JSON.stringify(name)} is not a built-in scheme; use ${names.join(", ")}`);
  }
  return SCHEMES[name] as Scheme;
}

/** The number of an id, or nothing if the value is no id of the scheme. */
export function read({ form, has }: Scheme, id: unknown): bigint | undefined {
  const number = typeof id === "string" && form.pattern.test(id) ? form.read(id) : id;
  return typeof number === "bigint" && number >= 0n && has(number) ? number : undefined;
}

/** An id of `bits` bits, whose ticks of `millis` begin at the bit `shift`. */
function snowflake(bits: number, shift: number, epoch: string, millis = 1): Scheme {
  const time = (id: bigint): number => Date.parse(epoch) + Number(id >> BigInt(shift)) * millis;
  return { form: decimal, bytes: 8, has: fitsInto(bits), time };
}

function uuidOfVersion(version: bigint, time?: Scheme["time"]): Scheme {
  const has = (id: bigint): boolean =>
    id >> 128n === 0n && field(id, 76n, 4) === version && field(id, 62n, 2) === 2n;
  return { form: uuid, bytes: 16, has, time };
}

function fitsInto(bits: number): Scheme["has"] {
  return (id) => id >> BigInt(bits) === 0n;
}

function field(id: bigint, shift: bigint, bits: number): bigint {
  return BigInt.asUintN(bits, id >> shift);
}

function unixMillis(id: bigint): number {
  return Number(id >> 80n);
}

function gregorian(ticks: bigint): number {
  return GREGORIAN + Number(ticks / 10_000n);
}
