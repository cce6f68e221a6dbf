// Tests counters through node-redis and ioredis. The same test must pass on Redis and on idgen.
//
// Usage: node javascript.mjs URL
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import Redis from "ioredis";
import { createClient } from "redis";

const url = process.argv[2];
const numbersFrom = (first) => Array.from({ length: 1000 }, (_, index) => first + index);

// Exits on a connection error, because both libraries would otherwise reconnect for ever.
function fail(error) {
  console.error(error);
  process.exit(1);
}

async function nodeRedis(options) {
  const client = await createClient({ url, ...options }).on("error", fail).connect();
  const key = `node-redis:${randomUUID()}`;
  assert.equal(await client.get(key), null);
  assert.equal(await client.incrBy(key, 10), 10);
  // Commands from one turn of the event loop go out as a pipeline.
  const expected = numbersFrom(11);
  assert.deepEqual(await Promise.all(expected.map(() => client.incr(key))), expected);
  await assert.rejects(client.incrBy(key, "ten"), /ERR/);
  assert.deepEqual(await client.multi().incr(key).get(key).exec(), [1011, "1011"]);
  await client.close();
}

async function ioredis(options) {
  const client = new Redis(url, options).on("error", fail);
  const key = `ioredis:${randomUUID()}`;
  const results = async (queue) => (await queue.exec()).map(([error, value]) => error ?? value);
  assert.equal(await client.get(key), null);
  assert.equal(await client.incrby(key, 10), 10);
  const expected = numbersFrom(11);
  assert.deepEqual(await results(client.pipeline(expected.map(() => ["incr", key]))), expected);
  await assert.rejects(client.incrby(key, "ten"), /ERR/);
  assert.deepEqual(await results(client.multi().incr(key).get(key)), [1011, "1011"]);
  assert.equal(await client.quit(), "OK");
}

for (const options of [{}, { RESP: 2 }, { RESP: 3, name: "shop" }]) await nodeRedis(options);
for (const options of [{}, { connectionName: "shop" }]) await ioredis(options);
console.log("node-redis and ioredis: ok");
