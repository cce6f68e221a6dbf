// usage: exit.js STORE ENDING
// Takes the node id 3, and ends without `close`. With an empty STORE, the environment decides.

import { setTimeout as sleep } from "node:timers/promises";
import { parentPort } from "node:worker_threads";
import { Ids } from "idgen";

const [store, ending] = process.argv.slice(2);
const open = () => Ids.open("snowflake", store ? { store, node: 3 } : {});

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
console.log(globalThis.ids.generate());
if (ending === "exit") {
  process.exit();
}
if (ending === "throw") {
  throw new Error("on purpose");
}
