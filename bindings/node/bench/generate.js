// usage: generate.js CONFIGURATION_FILE
// Measures idgen beside other libraries, in turns, and prints a table of medians.

import assert from "node:assert/strict";
import { randomUUID, randomUUIDv7 } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Snowflake as Sapphire } from "@sapphire/snowflake";
import { Ids, ulid, uuid7 } from "idgen";
import wasm from "nodejs-snowflake";
import { monotonicFactory } from "ulid";
import { monotonicFactory as ulidxFactory } from "ulidx";
import { v7 } from "uuid";
import { uuidv7 } from "uuidv7";

/** @typedef {() => unknown} Next */

const ROUNDS = 21;
// A turn counts with the median of its bursts, so a burst that the system interrupts does no harm.
const BURSTS = 31;
const BURST_CALLS = 1_000;
const PACED_CALLS = 15;
const pause = new Int32Array(new SharedArrayBuffer(4));

/** @type {(values: number[]) => number} */
const median = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];

/**
 * Compiles the loops again for each case, so that each has one call target, as in a program.
 * @param {string} name
 * @param {Next} next
 * @returns {{ tight: () => number, paced: () => number }} nanoseconds for each call
 */
function loops(name, next) {
  const source = `// ${name}
    let kept;
    const once = () => {
      const begun = performance.now();
      kept = next();
      return (performance.now() - begun) * 1e6;
    };
    for (let call = 0; call < 20000; call++) once();
    const burst = () => {
      const begun = performance.now();
      for (let call = 0; call < ${BURST_CALLS}; call++) kept = next();
      return ((performance.now() - begun) * 1e6) / ${BURST_CALLS};
    };
    return {
      kept: () => kept,
      tight: () => median(Array.from({ length: ${BURSTS} }, burst)),
      paced: () => median(Array.from({ length: ${PACED_CALLS} }, () => (sleep(), once()))),
    };`;
  const sleep = () => Atomics.wait(pause, 0, 0, 1);
  return new Function("next", "sleep", "median", source)(next, sleep, median);
}

/**
 * @param {string} task
 * @param {Record<string, Next>} cases idgen's comes first
 */
function compare(task, cases) {
  const clock = loops("nothing", () => 0);
  const all = Object.entries(cases).map(([name, next]) => {
    const repeats = 200_000 - new Set(Array.from({ length: 200_000 }, () => next())).size;
    return { name, repeats, run: loops(`${task} ${name}`, next), tight: [], paced: [] };
  });
  assert.equal(all[0].repeats, 0);
  for (let round = 0; round < ROUNDS; round++) {
    for (const { run, tight } of all) {
      tight.push(run.tight());
    }
  }
  // The thread that caches the time for a tight loop ends.
  Atomics.wait(pause, 0, 0, 2_000);
  for (let round = 0; round < ROUNDS; round++) {
    const overhead = clock.paced();
    for (const { run, paced } of all) {
      paced.push(run.paced() - overhead);
    }
  }
  for (const each of all) {
    const cells = ["tight", "paced"].flatMap((pace) => [
      median(each[pace]).toFixed(0),
      median(each[pace].map((time, round) => time / all[0][pace][round])).toFixed(1),
    ]);
    console.log(`| ${[task, each.name, ...cells, each.repeats].join(" | ")} |`);
  }
}

const scheme = process.argv[2];
const store = mkdtempSync(join(tmpdir(), "idgen-"));
const numbers = await Ids.open(scheme, { store, bigint: true });
const texts = await Ids.open(scheme, { store });
const sapphire = new Sapphire(new Date("2024-01-01"));
const inWasm = new wasm.Snowflake();

console.log("| id | library | ns, tight loop | ratio | ns, 1,000 a second | ratio | repeats |");
compare("bigint", {
  idgen: () => numbers.generate(),
  "@sapphire/snowflake": () => sapphire.generate(),
  "nodejs-snowflake": () => inWasm.getUniqueID(),
});
compare("decimal", {
  idgen: () => texts.generate(),
  "@sapphire/snowflake": () => sapphire.generate().toString(),
});
compare("UUID", {
  idgen: uuid7,
  "crypto.randomUUID": randomUUID,
  "crypto.randomUUIDv7": randomUUIDv7,
  uuid: v7,
  uuidv7,
});
compare("ULID", { idgen: ulid, ulid: monotonicFactory(), ulidx: ulidxFactory() });

await Promise.all([numbers.close(), texts.close()]);
rmSync(store, { recursive: true });
