// Shards and logical clocks.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import { Ids, Scheme, Sequence } from "idgen";
import { code, freezableLink, newFleet, newFolder, until } from "./support.js";

const FAR_AHEAD = 2n ** 63n - 1n;
const folder = newFolder();
const open = (scheme, store = folder) =>
  Ids.open(scheme, { store, maxWait: 120_000, bigint: true });

test("every call puts the shard into its ids", async () => {
  const ids = await open("sharded");
  const one = ids.forShard(42);
  await ids.forShard(1).close();
  const made = [await ids.generateForAsync(42n), ids.generateFor(42), one.generate()];
  made.push(...(await one.generateBatchAsync(2_000)));
  assert.equal(new Set(made).size, 2_003);
  assert.ok(made.every((id) => id % 1024n === 42n));
  await ids.close();
  assert.throws(one.generate, code("CLOSED"));
});

test("a wrong or missing shard is invalid", async () => {
  const ids = await open("sharded");
  assert.throws(ids.generate, { ...code("INVALID"), message: /withField/ });
  for (const shard of [1024, -1, 0.5, "user-42", undefined]) {
    assert.throws(() => ids.generateFor(shard), code("INVALID"));
    await assert.rejects(ids.generateForAsync(shard), code("INVALID"));
  }
  await ids.close();
});

test("advice names the calls of Node", async () => {
  assert.throws(Ids.forTest("sharded", 1).generate, {
    message: /; call generateFor\(shard\), or use the handle from withField\("shard", value\)$/,
  });
  assert.throws(() => Ids.forTest("instagram", 1).generateFor(5), {
    message: /; open a handle with \{ node: 5 \} for this shard, or use the scheme sharded$/,
  });
  const clock = Ids.forTest("hlc", 1);
  const text = clock.scheme.format(clock.generate(), "uuid");
  assert.throws(() => clock.observe(text), { message: /the scheme's parse\(text, "uuid"\)$/ });
  clock.observe(clock.scheme.parse(text, "uuid"));

  const create = ["sequence", "create", "bills", "--format", "B-{date}-{n}", "--zone", "UTC"];
  execFileSync(process.env.IDGEN_TEST_COMMAND, [...create, "--state", folder]);
  const bills = await Sequence.open("bills", { store: folder, bigint: true });
  await assert.rejects(bills.next(), { ...code("INVALID"), message: /without the option bigint$/ });
  await bills.close();
});

test("reference: shards of keys", () => {
  const scheme = Scheme.of("sharded");
  assert.equal(scheme.shardOfKey(Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 42)), 939);
  assert.equal(scheme.shardOfKey(""), scheme.shardOfKey(new Uint8Array()));
  for (const key of [42, "\ud83e"]) {
    assert.throws(() => scheme.shardOfKey(key), code("INVALID"));
  }
});

test("a batch of a counter may be larger than its window", async () => {
  const clock = await open("lamport");
  assert.equal(new Set(clock.generateBatch(20_000)).size, 20_000);
  assert.throws(() => clock.observe(FAR_AHEAD), code("REFUSED"));
  assert.throws(() => clock.observe("no id"), code("INVALID"));
  assert.throws(() => clock.observe(5), code("INVALID"));
  await clock.close();
});

test("a clock leaves the event loop free while its store answers or fails", async () => {
  const link = await freezableLink();
  const clock = await open("lamport", newFleet("clock", link.port));
  const message = clock.generate() + (20_000n << 10n);
  await clock.observeAsync(message);
  assert.ok((await clock.generateAsync()) > message);
  await assert.rejects(clock.observeAsync(FAR_AHEAD), code("REFUSED"));

  link.freeze();
  assert.throws(() => clock.generateBatch(2_000_000), code("UNAVAILABLE"));
  assert.notEqual(clock.health().state, "good");
  link.thaw();
  await until(() => clock.canGenerate());
  await clock.close();
});
