// Makes UUIDs and ULIDs from 48 bits of time, a counter of 20 bits, and random bits. This is method 1 of
// RFC 9562, section 6.2.

import { invalid } from "../arguments.js";
import { givenTime, NANOS_PER_MILLI, nanoseconds, refuseBytes, type Time } from "../time.js";
import { CROCKFORD } from "./forms.js";

declare const crypto: { getRandomValues(words: Uint32Array): Uint32Array } | undefined;

const COUNTER_BITS = 20;
const LAST_MILLI = 2 ** 48 - 1;

const HEX_OF_BYTE = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

/** The time of an id, and the 20 bits that follow it. */
interface Position {
  millis: number;
  counter: number;
}

/** Makes strictly increasing positions, also while the clock stands still or steps back. */
class Counter {
  #last: Position = { millis: -1, counter: 0 };

  /** Returns the next position, or a random one if the caller's arguments name a time. */
  next(given: unknown[], random: number): Position {
    const time = given.length > 0 ? givenTime(given[0], given[1]) : undefined;
    if (time !== undefined) {
      return { millis: millisOf(time), counter: random >>> (32 - COUNTER_BITS) };
    }

    const { millis, counter } = this.#last;
    const now = checked(Date.now());
    if (now > millis) {
      // Each millisecond starts in the lower half of the counter.
      this.#last = { millis: now, counter: random >>> (32 - COUNTER_BITS + 1) };
    } else if (counter + 1 < 1 << COUNTER_BITS) {
      this.#last = { millis, counter: counter + 1 };
    } else {
      this.#last = { millis: millis + 1, counter: 0 };
    }
    return this.#last;
  }
}

const uuids = new Counter();
const ulids = new Counter();

/** Returns a UUIDv7 with the given time and 74 random bits. Ids within one millisecond are unordered. */
export function uuid7(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a UUIDv7. Ids from one page or worker are strictly increasing. */
export function uuid7(): string;
export function uuid7(...given: unknown[]): string {
  const [start, high, low] = randomWords();
  const { millis, counter } = uuids.next(given, start);

  // The variant splits the counter into 12 and 8 bits.
  const second = (millis << 16) | (counter >>> 8);
  const third = ((counter & 0xff) << 22) | (high & 0x3fffff);
  return uuidOf(7, [millis / 2 ** 16, second, third, low]);
}

/** Returns a random UUIDv4. */
export function uuid4(): string;
export function uuid4(options?: unknown, buffer?: unknown): string {
  refuseBytes(options, buffer);
  return uuidOf(4, randomWords());
}

/** Returns a ULID with the given time and 80 random bits. Ids within one millisecond are unordered. */
export function ulid(time: Time | { msecs?: Time | undefined } | undefined): string;
/** Returns a ULID. Ids from one page or worker are strictly increasing. */
export function ulid(): string;
export function ulid(...given: unknown[]): string {
  const [start, first, second, third] = randomWords();
  const { millis, counter } = ulids.next(given, start);

  const time = base32(millis / 2 ** 25, 5) + base32(millis % 2 ** 25, 5);
  return time + base32(counter, 4) + base32(first, 4) + base32(second, 4) + base32(third, 4);
}

/** 128 bits, the highest first. JavaScript's bit operators read only the lowest 32 bits of each number. */
type Words = [number, number, number, number];

/** Formats 128 bits, and replaces six of them with the version and the variant. */
function uuidOf(version: number, [first, second, third, fourth]: Words): string {
  const withVersion = (version << 12) | (second & 0xfff);
  const withVariant = 0x8000 | ((third >>> 16) & 0x3fff);
  const front = `${hex(first >>> 16)}${hex(first)}-${hex(second >>> 16)}-${hex(withVersion)}`;
  const text = `${front}-${hex(withVariant)}-${hex(third)}${hex(fourth >>> 16)}${hex(fourth)}`;

  // The call changes no letter. It joins the pieces, which would otherwise all stay in memory.
  return text.toLowerCase();
}

/** Formats the lowest 16 bits. */
function hex(bits: number): string {
  return `${HEX_OF_BYTE[(bits >>> 8) & 0xff]}${HEX_OF_BYTE[bits & 0xff]}`;
}

/** Formats the lowest bits as this many digits. */
function base32(bits: number, digits: number): string {
  let text = "";
  for (let shift = 5 * (digits - 1); shift >= 0; shift -= 5) {
    text += CROCKFORD.charAt((bits >>> shift) & 31);
  }
  return text;
}

function millisOf(time: Time): number {
  const nanos = nanoseconds(time);
  // The division rounds towards 0, so the last millisecond of 1969 would pass.
  return checked(Number((nanos < 0n ? nanos - NANOS_PER_MILLI + 1n : nanos) / NANOS_PER_MILLI));
}

function checked(millis: number): number {
  if (!(millis >= 0 && millis <= LAST_MILLI)) {
    throw invalid(`the time must be between the years 1970 and 10889, but is ${millis} ms`);
  }
  return millis;
}

/** Allocating an array for each id would take as long as filling it. */
const random = new Uint32Array(4);

/** Draws new bits for each id, because edge platforms start many instances from one snapshot. */
function randomWords(): Words {
  if (typeof crypto === "undefined") {
    throw invalid("this runtime lacks crypto.getRandomValues; load a polyfill before the first id");
  }
  crypto.getRandomValues(random);
  return [random[0], random[1], random[2], random[3]] as Words;
}
