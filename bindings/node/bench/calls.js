// usage: calls.js CONFIGURATION_FILE [PATTERN]
// Measures every call in bindings/calls.json, beside the libraries that have it too.
//
// All cases take turns in each round. The figures are medians of the CPU time, in nanoseconds per call. A
// call's limit is the time of its best peer or of two empty calls into the native library, whichever is more.

import { randomUUID, randomUUIDv7 } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Snowflake as Sapphire } from "@sapphire/snowflake";
import * as idgen from "idgen";
import * as web from "idgen/web";
import * as ulid from "ulid";
import * as ulidx from "ulidx";
import * as uuid from "uuid";

/** @typedef {(sample: number) => unknown} Call */
/** @typedef {[call: string, input: string, ours: Call, peers?: Record<string, Call>]} Case */

const ROUNDS = 11;
const TURN_MICROS = 10_000;
/** The calls take turns with this many ids, so that neither V8 nor the CPU can learn one result. */
const SAMPLES = 256;
const KEYS = "000102030405060708090a0b0c0d0e0f";

const { Ids, PublicIds, Scheme, Sequence } = idgen;
const [configuration, pattern = ""] = process.argv.slice(2);
const store = mkdtempSync(join(tmpdir(), "idgen-"));

const ids = await Ids.open(configuration, { store });
const sharded = Ids.forTest("sharded", 0);
const clock = Ids.forTest("lamport", 0);
const numbers = await Sequence.open("numbers", { store, createAt: 1 });
const twitter = Scheme.of("twitter", { bigint: true });
const publicIds = new PublicIds("order", { keys: KEYS });
const sapphire = new Sapphire(1288834974657n);
const nextUlid = ulid.monotonicFactory();

/** @type {<T>(make: (sample: number) => T) => T[]} */
const samples = (make) => Array.from({ length: SAMPLES }, (_, sample) => make(sample));
/** @type {(text: string) => string} */
const spoiled = (text) => Buffer.from(`${text.slice(0, -1)}!`).toString();

const dates = samples((i) => new Date(1_700_000_000_000 + i * 987_654_321));
const tweets = samples((i) => 1541815603606036480n + BigInt(i) * 987_654_321_987n);
const tweetTexts = tweets.map(String);
const uuids = dates.map((date) => idgen.uuid7(date));
const ulids = dates.map((date) => idgen.ulid(date));
const badUuids = uuids.map(spoiled);
const badUlids = ulids.map(spoiled);
const badTweets = tweetTexts.map(spoiled);
const bytes = uuids.map((id) => uuid.parse(id));
const prefixed = tweets.map((id) => twitter.formatPrefixed("order", id));
const typeids = uuids.map((id) => idgen.typeid("user", id));
const shown = tweets.map((id) => publicIds.encode(id));
const seen = clock.generate();

/** @type {(call: Call) => Call} */
const caught = (call) => (sample) => {
  try {
    return call(sample);
  } catch (error) {
    return error;
  }
};

/** @type {(parts: { timestamp: bigint }) => unknown} */
const withDate = (parts) => [parts, new Date(Number(parts.timestamp))];

/** @type {Case[]} */
const CASES = [
  ["open", "uuid-v7", async () => await Ids.open("uuid-v7")],
  ["close", "with open", async () => await (await Ids.open("uuid-v7")).close()],
  ["shared", "", async () => await idgen.shared("uuid-v7")],
  ["for_test", "", () => Ids.forTest("snowflake", 0)],
  ["generate", "snowflake", ids.generate, { sapphire: () => sapphire.generate().toString() }],
  [
    "generate_batch",
    "1,000 ids",
    () => ids.generateBatch(1000),
    { "a loop": () => Array.from({ length: 1000 }, ids.generate) },
  ],
  ["generate_for", "", () => sharded.generateFor(3)],
  ["with_field", "", () => sharded.withField("shard", 3)],
  ["shard_of_key", "", (i) => sharded.shardOfKey(uuids[i])],
  ["observe", "", () => clock.observe(seen)],
  ["health", "", () => ids.health()],
  ["can_generate", "", () => ids.canGenerate()],
  ["clock_gap", "", () => ids.clockGap()],
  ["uuid4", "", () => idgen.uuid4(), { crypto: () => randomUUID(), uuid: () => uuid.v4() }],
  ["uuid7", "", () => idgen.uuid7(), { crypto: () => randomUUIDv7(), uuid: () => uuid.v7() }],
  ["uuid7", "for browsers", () => web.uuid7(), { uuid: () => uuid.v7() }],
  ["ulid", "", () => idgen.ulid(), { ulid: () => nextUlid() }],
  [
    "uuid_of_name",
    "",
    (i) => idgen.uuidOfName("dns", ulids[i]),
    { uuid: (i) => uuid.v5(ulids[i], uuid.v5.DNS) },
  ],
  ["at", "UUIDv7", (i) => idgen.uuid7(dates[i]), { uuid: (i) => uuid.v7({ msecs: +dates[i] }) }],
  ["at", "ULID", (i) => idgen.ulid(dates[i]), { ulid: (i) => ulid.ulid(+dates[i]) }],
  ["scheme", "", () => Scheme.of("twitter")],
  ["scheme_names", "", () => Scheme.names()],
  [
    "parse",
    "snowflake",
    (i) => twitter.parse(tweetTexts[i]),
    { BigInt: (i) => BigInt(tweetTexts[i]) },
  ],
  [
    "parse",
    "bad snowflake",
    caught((i) => twitter.parse(badTweets[i])),
    { BigInt: caught((i) => BigInt(badTweets[i])) },
  ],
  ["format", "snowflake", (i) => twitter.format(tweets[i]), { String: (i) => String(tweets[i]) }],
  ["is_valid", "UUID", (i) => idgen.isValid(uuids[i]), { uuid: (i) => uuid.validate(uuids[i]) }],
  [
    "is_valid",
    "bad UUID",
    (i) => idgen.isValid(badUuids[i]),
    { uuid: (i) => uuid.validate(badUuids[i]) },
  ],
  [
    "is_valid",
    "ULID",
    (i) => idgen.isValid(ulids[i], "ulid"),
    { ulid: (i) => ulid.isValid(ulids[i]), ulidx: (i) => ulidx.isValid(ulids[i]) },
  ],
  [
    "is_valid",
    "bad ULID",
    (i) => idgen.isValid(badUlids[i], "ulid"),
    { ulid: (i) => ulid.isValid(badUlids[i]), ulidx: (i) => ulidx.isValid(badUlids[i]) },
  ],
  [
    "inspect",
    "snowflake",
    (i) => twitter.inspect(tweets[i]),
    { sapphire: (i) => withDate(sapphire.deconstruct(tweets[i])) },
  ],
  [
    "time_of",
    "ULID",
    (i) => idgen.timeOf(ulids[i]),
    {
      ulid: (i) => new Date(ulid.decodeTime(ulids[i])),
      ulidx: (i) => new Date(ulidx.decodeTime(ulids[i])),
    },
  ],
  [
    "time_of",
    "snowflake",
    (i) => twitter.timeOf(tweets[i]),
    { sapphire: (i) => new Date(sapphire.timestampFrom(tweets[i])) },
  ],
  [
    "time_of",
    "snowflake string",
    (i) => idgen.timeOf(tweetTexts[i], "twitter"),
    { sapphire: (i) => new Date(sapphire.timestampFrom(tweetTexts[i])) },
  ],
  ["between", "snowflake", (i) => twitter.between(dates[0], dates[i])],
  ["to_bytes", "UUID", (i) => idgen.toBytes(uuids[i]), { uuid: (i) => uuid.parse(uuids[i]) }],
  [
    "from_bytes",
    "UUID",
    (i) => idgen.fromBytes(bytes[i]),
    { uuid: (i) => uuid.stringify(bytes[i]) },
  ],
  ["format_prefixed", "", (i) => twitter.formatPrefixed("order", tweets[i])],
  ["parse_prefixed", "", (i) => twitter.parsePrefixed(prefixed[i], "order")],
  ["parse_prefixed", "bad", caught((i) => twitter.parsePrefixed(prefixed[i], "user"))],
  ["typeid", "", (i) => idgen.typeid("user", uuids[i])],
  ["parse_typeid", "", (i) => idgen.parseTypeid(typeids[i])],
  ["public_open", "", () => new PublicIds("order", { keys: KEYS })],
  ["public_encode", "", (i) => publicIds.encode(tweets[i])],
  ["public_decode", "", (i) => publicIds.decode(shown[i])],
  ["public_decode", "bad", caught((i) => publicIds.decode(prefixed[i]))],
  ["sequence_open", "a folder", async () => await Sequence.open("numbers", { store })],
  [
    "sequence_close",
    "with open",
    async () => await (await Sequence.open("numbers", { store })).close(),
  ],
  ["sequence_next", "", async () => await numbers.next()],
  ["sequence_take", "1,000 numbers", async () => await numbers.nextBatch(1000)],
  ["sequence_take_text", "", async () => await numbers.nextBatch(1)],
  ["metrics", "", () => idgen.metrics()],
  ["prometheus_metrics", "", () => idgen.prometheusMetrics()],
];

/**
 * This call ends every lease, so it cannot take turns with the others.
 * @type {Case[]}
 */
const LAST_CASES = [["after_restore", "", () => idgen.afterRestore()]];

/** @type {Call} */
const emptyCall = () => twitter.bits;
const AsyncFunction = (async () => {}).constructor;
let compiledLoops = 0;

/**
 * Compiles the loop again for each call, so that it has one call target, as in a program.
 * @param {Call} call
 * @returns {Promise<() => Promise<number>>} a function that runs one turn, and returns nanoseconds per call
 */
async function turnOf(call) {
  const source = `// ${compiledLoops++}
    const kept = new Array(${SAMPLES});
    for (let at = 0; at < count; at++) {
      kept[at % ${SAMPLES}] = ${call instanceof AsyncFunction ? "await" : ""} call(at % ${SAMPLES});
    }
    return kept;`;
  const loop = AsyncFunction("call", "count", source);

  /** @type {(count: number) => Promise<number>} */
  const micros = async (count) => {
    const before = process.threadCpuUsage();
    await loop(call, count);
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };

  let count = 1;
  while ((await micros(count)) < TURN_MICROS || (await micros(count)) < TURN_MICROS) {
    count *= 2;
  }
  return async () => ((await micros(count)) * 1000) / count;
}

/**
 * @param {Call[]} calls
 * @returns {Promise<(call: Call) => number>} a function that returns the median of a call
 */
async function medians(calls) {
  const measured = new Map();
  for (const call of calls) {
    measured.set(call, { turn: await turnOf(call), times: [] });
  }

  for (let round = 0; round < ROUNDS; round++) {
    for (const { turn, times } of measured.values()) {
      times.push(await turn());
    }
  }
  return (call) => measured.get(call).times.toSorted((a, b) => a - b)[ROUNDS >> 1];
}

/**
 * Prints a row for each chosen case.
 * @param {Case[]} all
 * @returns {Promise<number>} the time of an empty call
 */
async function compare(all) {
  const cases = all.filter(([call]) => call.match(pattern));
  const calls = cases.flatMap(([, , ours, peers = {}]) => [ours, ...Object.values(peers)]);
  const timeOf = await medians([emptyCall, ...calls]);
  /** @type {(call: Call) => string} */
  const cell = (call) => Math.round(timeOf(call)).toLocaleString("en");

  for (const [name, input, ours, peers = {}] of cases) {
    const [best] = Object.entries(peers).toSorted(([, a], [, b]) => timeOf(a) - timeOf(b));
    const share = best && timeOf(ours) / Math.max(timeOf(best[1]), 2 * timeOf(emptyCall));
    const beside = best ? `${best[0]} | ${cell(best[1])} | ${share.toFixed(2)}` : " | |";
    console.log(`| \`${name}\` | ${input} | ${cell(ours)} | ${beside} |`);
  }
  return timeOf(emptyCall);
}

console.log("| call | input | idgen | best peer | its time | share of the limit |");
console.log("|---|---|--:|---|--:|--:|");
const empty = await compare(CASES);
await Promise.all([ids.close(), numbers.close()]);
await compare(LAST_CASES);
console.log(`\nAn empty call takes ${empty.toFixed(0)} ns.`);

rmSync(store, { recursive: true });
