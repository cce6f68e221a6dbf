// The shop for Node's cluster. It uses idgen if the manual's ids.mjs is beside it.

import { execFile } from "node:child_process";
import cluster from "node:cluster";
import { appendFileSync, existsSync } from "node:fs";
import { createServer } from "node:http";
import { setImmediate as later } from "node:timers/promises";
import { promisify } from "node:util";

const note = (file, line) => appendFileSync(file, `${line}\n`);

function runPrimary() {
  // With round robin, the primary can lose a connection while its last worker closes.
  cluster.schedulingPolicy = cluster.SCHED_NONE;

  let isEnding = false;
  const fork = (number) =>
    cluster.fork({ NODE_APP_INSTANCE: number }).on("exit", () => isEnding || fork(number));
  const stopWorkers = () => {
    for (const worker of Object.values(cluster.workers)) worker.process.kill("SIGTERM");
  };

  process.on("SIGHUP", stopWorkers);
  process.on("SIGTERM", () => {
    isEnding = true;
    stopWorkers();
  });
  fork(0);
  fork(1);
}

async function runWorker() {
  const usesIdgen = existsSync("ids.mjs");
  if (usesIdgen) await import("idgen");
  if (process.env.SHOP_USER) process.setuid(process.env.SHOP_USER);

  const { newId } = usesIdgen ? await import("./ids.mjs") : { newId: () => 0 };
  // ids.mjs discards one id.
  note("issued", `${process.pid} -`);

  async function order(number) {
    note("issued", `${process.pid} ${await newId()}`);
    const booking = later().then(() => note("effects", `booked ${number}`));
    const { stdout } = await promisify(execFile)("echo", [number]);
    note("effects", `printed ${stdout.trim()}`);
    note("effects", `logged ${number}`);
    await booking;
  }

  let requestsLeft = Number(process.env.MAX_REQUESTS ?? Infinity);
  const server = createServer(async (request, response) => {
    response.statusCode = await order(request.url.split("/").pop()).then(() => 200, () => 503);
    response.end();
    requestsLeft -= 1;
    if (requestsLeft === 0) stop();
  });
  const stop = () => server.close(() => process.exit(0));

  process.on("SIGTERM", stop);
  server.listen(Number(process.env.PORT), "127.0.0.1");
}

if (cluster.isPrimary) runPrimary();
else await runWorker();
