// A member of the mixed fleet: see fleet.py. The primary of a cluster starts one worker.

import cluster from "node:cluster";
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Ids } from "idgen";

if (cluster.isPrimary) {
  cluster.fork();
}
const ids = await Ids.open("snowflake");
for (;;) {
  try {
    writeSync(1, `${process.pid} ${ids.generate()}\n`);
  } catch (error) {
    if (error.code !== "ERR_IDGEN_UNAVAILABLE") {
      throw error;
    }
  }
  await sleep(1);
}
