// usage: exit.js STORE ENDING [SCHEME]
// Takes the node id 3, and ends without `close`. With an empty STORE, the environment decides.
// With the scheme sharded, it keeps only a derived handle.

import { setTimeout as sleep } from "node:timers/promises";
import { parentPort } from "node:worker_threads";
import { Ids } from "idgen";

const [store, ending, scheme = "snowflake"] = process.argv.slice(2);
const derive = (ids) => (scheme === "sharded" ? ids.forShard(1).forShard(2) : ids);
const open = () => Ids.open(scheme, store ? { store, node: 3 } : {}).then(derive);

if (ending === "open") {
  const opening = open();
  parentPort.postMessage("opening");
  await opening;
}
if (ending === "collect") {
  await open().then(() => {});
  do {
    await sleep(20);
    globalThis.gc();
    globalThis.ids = await open().catch(() => undefined);
  } while (globalThis.ids === undefined);
}
globalThis.ids ??= await open();
if (ending === "spin") {
  parentPort.postMessage("spinning");
  for (;;) {
    globalThis.ids.generate();
  }
}
if (ending === "collect") {
  // That frees all handles but the last one, which must keep the lease.
  globalThis.gc();
  await sleep(20);
}
console.log(globalThis.ids.generate());
if (ending === "exit") {
  process.exit();
}
if (ending === "throw") {
  throw new Error("on purpose");
}
