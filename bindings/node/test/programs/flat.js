// usage: flat.js STORE
// Prints what a million calls, and a thousand handles, add to the process after a first round.

import { setTimeout as sleep } from "node:timers/promises";
import { getHeapStatistics } from "node:v8";
import { Ids, Sequence, uuid7 } from "idgen";
import { descriptors, newFolder, threads } from "../support.js";

const [store, folder] = [process.argv[2], newFolder()];
const ids = await Ids.open("snowflake", { store });

async function usage() {
  // Descriptors are counted before a collection, because `close` must not need one.
  await sleep(200);
  const counts = { threads: threads(), descriptors: descriptors() };
  for (let round = 0; round < 3; round++) {
    globalThis.gc();
    await sleep(20);
  }
  const heap = getHeapStatistics();
  const bytes = process.memoryUsage.rss() - heap.total_physical_size + heap.used_heap_size;
  return { kibibytes: Math.round(bytes / 1024), ...counts };
}

async function growth(times, step) {
  const repeat = async (count) => {
    // Opening mostly waits, so five steps run at once.
    for (let done = 0; done < count; done += 5) {
      await Promise.all(Array.from({ length: 5 }, step));
    }
    return usage();
  };
  const [before, after] = [await repeat(times / 4), await repeat(times)];
  return Object.fromEntries(Object.keys(after).map((key) => [key, after[key] - before[key]]));
}

const calls = await growth(10_000, () => {
  for (let call = 0; call < 50; call++) {
    ids.generate();
    uuid7();
  }
  ids.inspect(ids.generateBatch(10)[0]);
});
const handles = await growth(1_000, async () => {
  const other = await Ids.open("snowflake", { store });
  await other.generateBatchAsync(1);
  await other.close();
});
const sequences = await growth(1_000, async () => {
  const sequence = await Sequence.open("flat", { store: folder, createAt: 1 });
  await sequence.next();
  await sequence.close();
});
console.log(JSON.stringify({ calls, handles, sequences }));
