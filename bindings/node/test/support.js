import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

export const redis = new URL(process.env.IDGEN_TEST_REDIS);

export const newFolder = () => mkdtempSync(join(tmpdir(), "idgen-"));
export const code = (kind) => ({ code: `ERR_IDGEN_${kind}` });
export const threads = () => readdirSync("/proc/self/task").length;
export const descriptors = () => readdirSync("/proc/self/fd").length;

/** The address of a new fleet on the Redis, with short windows. */
export const newFleet = (name, port = redis.port) =>
  `redis://127.0.0.1:${port}?idgen=node_${name}_${process.pid}&window=2s`;

/** Runs a program of the folder `programs`. */
export function run(name, args = [], env = {}) {
  const path = fileURLToPath(new URL(`programs/${name}`, import.meta.url));
  const options = { env: { ...process.env, ...env }, timeout: 500_000, maxBuffer: 2 ** 26 };
  return promisify(execFile)(process.execPath, ["--expose-gc", path, ...args], options);
}

export async function until(condition) {
  for (const begun = Date.now(); !(await condition()); await sleep(10)) {
    if (Date.now() - begun > 60_000) {
      throw new Error(`still false after a minute: ${condition}`);
    }
  }
}

/**
 * A link to the Redis that can be frozen. It runs on this event loop, so a call that blocked the loop
 * would never get its answer.
 */
export async function freezableLink() {
  const held = [];
  let isFrozen = false;
  const server = createServer((client) => {
    const upstream = connect(redis.port, redis.hostname);
    const send = (data) => upstream.write(data);
    client.on("data", (data) => (isFrozen ? held.push(() => send(data)) : send(data)));
    upstream.pipe(client);
    for (const socket of [client, upstream]) {
      socket.on("error", () => socket.destroy()).unref();
    }
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return {
    port: server.address().port,
    freeze() {
      isFrozen = true;
    },
    thaw() {
      isFrozen = false;
      for (const send of held.splice(0)) {
        send();
      }
    },
  };
}
