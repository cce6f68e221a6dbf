// Makes UUIDs and ULIDs from 48 bits of time, a counter of 20 bits, and random bits. This is method 1 of
// RFC 9562, section 6.2.

import { invalid } from "../arguments.js";
import { givenTime, NANOS_PER_MILLI, nanoseconds, refuseBytes, type Time } from "../time.js";
import { base32, numberOf, uuid } from "./forms.js";

declare const crypto: { getRandomValues(bytes: Uint8Array): Uint8Array } | undefined;

const COUNTER_BITS = 20;

/** Makes strictly increasing numbers, also while the clock stands still or steps back. */
class Counter {
  /** The time and the counter of the last id. An overflow of the counter carries into the time. */
  #last = -1n;

  /** Returns the time, followed by `bits` other bits. */
  next(bits: number, given: unknown[]): bigint {
    const time = given.length > 0 ? givenTime(given[0], given[1]) : undefined;
    const random = randomBits();
    if (time !== undefined) {
      return join(checked(time), random, bits);
    }
    const now = checked(Date.now());
    if (now > this.#last >> BigInt(COUNTER_BITS)) {
      // Each millisecond starts in the lower half of the counter, from bits that the id's tail lacks.
      this.#last = join(now, random >> BigInt(128 - COUNTER_BITS + 1), COUNTER_BITS);
    } else {
      this.#last += 1n;
    }
    return join(this.#last, random, bits - COUNTER_BITS);
  }
}

const uuids = new Counter();
const ulids = new Counter();

/** Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are unordered. */
export function uuid7(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a UUIDv7. Ids from one page or worker are strictly increasing. */
export function uuid7(): string;
export function uuid7(...given: unknown[]): string {
  return uuidOf(7n, uuids.next(74, given));
}

/** Returns a random UUIDv4. */
export function uuid4(): string;
export function uuid4(options?: unknown, buffer?: unknown): string {
  refuseBytes(options, buffer);
  return uuidOf(4n, BigInt.asUintN(122, randomBits()));
}

/** Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered. */
export function ulid(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a ULID. Ids from one page or worker are strictly increasing. */
export function ulid(): string;
export function ulid(...given: unknown[]): string {
  return base32.write(ulids.next(80, given));
}

/** Puts the version and the variant between 122 bits. */
function uuidOf(version: bigint, bits: bigint): string {
  const high = join(join(bits >> 74n, version, 4), bits >> 62n, 12);
  return uuid.write(join(join(high, 2n, 2), bits, 62));
}

/** Appends the lowest `bits` bits of `low` to `high`. */
function join(high: bigint, low: bigint, bits: number): bigint {
  return (high << BigInt(bits)) | BigInt.asUintN(bits, low);
}

function checked(time: Time): bigint {
  const nanos = nanoseconds(time);
  const millis = nanos / NANOS_PER_MILLI;
  if (nanos < 0n || millis >= 1n << 48n) {
    throw invalid(`the time must be between the years 1970 and 10889, but is ${millis} ms`);
  }
  return millis;
}

/** 128 bits. None are kept for later, because edge platforms start many instances from one snapshot. */
function randomBits(): bigint {
  if (typeof crypto === "undefined") {
    throw invalid("this runtime lacks crypto.getRandomValues; load a polyfill before the first id");
  }
  return numberOf(crypto.getRandomValues(new Uint8Array(16)));
}
