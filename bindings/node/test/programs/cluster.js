// A primary with two workers, each with a thread. Prints the node id and the ids of all five.

import cluster from "node:cluster";
import { once } from "node:events";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { Ids, uuid7 } from "idgen";

const ids = await Ids.open("snowflake");
const own = {
  node: ids.health().node,
  ids: [ids.generate, uuid7].flatMap((next) => Array.from({ length: 20_000 }, next)),
};

if (!isMainThread) {
  // The listener keeps the thread alive, so that it holds its node id until the end.
  parentPort.on("message", () => {}).postMessage(own);
} else if (cluster.isWorker) {
  const [ofThread] = await once(new Worker(new URL(import.meta.url)), "message");
  process.on("message", () => process.exit()).send([own, ofThread]);
} else {
  const workers = [cluster.fork(), cluster.fork()];
  const reports = await Promise.all(workers.map((worker) => once(worker, "message")));
  console.log(JSON.stringify([own, ...reports.flatMap(([message]) => message)]));
  for (const worker of workers) {
    worker.send("end");
  }
}
