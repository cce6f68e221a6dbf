import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import idgen, { errorKind, Ids, isIdgenError, Scheme, Sequence, ulid, uuid4, uuid7 } from "idgen";
import { code, newFolder } from "./support.js";

const store = newFolder();

function assertIncreasing(ids) {
  assert.ok(ids.length > 1);
  assert.ok(ids.every((id, at) => at === 0 || ids[at - 1] < id));
}

test("import and require give the same package", () => {
  assert.equal(createRequire(import.meta.url)("idgen").Ids, Ids);
  assert.equal(idgen.uuid7, uuid7);
});

test("ids are strings, with the present time and the handle's node id", async () => {
  const ids = await Ids.open("snowflake", { store, node: 5 });
  const id = ids.generate();
  assert.match(id, /^\d+$/);
  const { time, node } = ids.inspect(id);
  assert.ok(Math.abs(time - Date.now()) < 10_000);
  assert.equal(node, "5");
  assert.deepEqual(
    { ...ids.health(), message: "" },
    { state: "good", message: "", node: "5", reserve: null },
  );
  const { first, last } = ids.between(time, new Date(time.getTime() + 1));
  assert.ok(BigInt(first) <= BigInt(id) && BigInt(id) <= BigInt(last));
  await ids.close();
});

test("all calls share one order, also beyond the layout's rate", async () => {
  const ids = await Ids.open("snowflake", { store, bigint: true });
  assertIncreasing([
    ...Array.from({ length: 100_000 }, ids.generate),
    ...ids.generateBatch(100_000),
    await ids.generateAsync(),
    ...(await ids.generateBatchAsync(100_000)),
  ]);
  assert.deepEqual(ids.generateBatch(0), []);
  await ids.close();
});

test("a configuration file is a scheme", async () => {
  const file = join(newFolder(), "orders.toml");
  writeFileSync(file, '[scheme]\nname = "orders"\nlike = "snowflake"\n');
  const ids = await Ids.open(file, { store });
  assert.equal(Scheme.of(file).inspect(ids.generate()).scheme, "orders");
  await ids.close();
});

test("UUIDs and ULIDs need no handle", () => {
  assert.match(uuid7(), /^[\da-f]{8}-[\da-f]{4}-7/);
  assert.match(uuid4(), /^[\da-f]{8}-[\da-f]{4}-4/);
  assert.match(ulid(), /^[\dA-Z]{26}$/);
  assertIncreasing(Array.from({ length: 10_000 }, uuid7));
  assertIncreasing(Array.from({ length: 10_000 }, ulid));
});

test("an error's kind and code say whether a retry helps", async () => {
  const told = (opening) => opening.then(assert.fail, (error) => [error.code, errorKind(error)]);
  const noFolder = Ids.open("snowflake", { store: "/dev/null/state" });
  assert.deepEqual(await told(noFolder), ["ERR_IDGEN_REFUSED", "refused"]);
  assert.deepEqual(await told(Ids.open("snowflak")), ["ERR_IDGEN_INVALID", "invalid"]);
});

test("without a store, only ids without a node id work", async () => {
  const { IDGEN_STORE } = process.env;
  delete process.env.IDGEN_STORE;
  try {
    await assert.rejects(Ids.open("snowflake"), /IDGEN_STORE is not set/);
    await assert.rejects(Sequence.open("orders", { createAt: 1 }), code("INVALID"));
    assert.equal((await Ids.open("uuid-v7")).generate().length, 36);
    (await Ids.open("snowflake", { store: "this-machine" })).close();
  } finally {
    process.env.IDGEN_STORE = IDGEN_STORE;
  }
});

test("the kind of a foreign error is its code, if it has one", () => {
  assert.equal(errorKind(Object.assign(new Error("no such file"), { code: "ENOENT" })), "enoent");
  for (const error of [new Error("no code"), { code: 5 }, "text", null, undefined]) {
    assert.equal(errorKind(error), undefined);
  }
});

for (const scheme of ["snowflake", "sharded"]) {
  test(`a closed handle of ${scheme} is an error, and its node id is free`, async () => {
    const opened = await Ids.open(scheme, { store, node: 9 });
    const ids = scheme === "sharded" ? opened.forShard(1).forShard(2) : opened;
    const { generate } = ids;
    await assert.rejects(Ids.open(scheme, { store, node: 9 }), code("UNAVAILABLE"));
    await Promise.all([opened.close(), opened[Symbol.asyncDispose]()]);
    for (const call of [generate, () => ids.generateBatch(1), () => ids.health()]) {
      assert.throws(call, code("CLOSED"));
    }
    await assert.rejects(ids.generateAsync(), code("CLOSED"));
    assert.ok(ids.closed);
    await ids.close();
    await (await Ids.open(scheme, { store, node: 9 })).close();
  });
}

test("wrong arguments are refused, and no number is rounded", async () => {
  const ids = Ids.forTest("snowflake", 1);
  for (const call of [
    () => ids.inspect(2 ** 60),
    () => ids.inspect(-1n),
    () => ids.inspect(1n << 64n),
    () => ids.inspect(1n << 128n),
    () => ids.inspect(null),
    () => ids.scheme.format(1n, "roman"),
    () => ids.between(new Date(Number.NaN), new Date()),
    () => Ids.forTest("snowflake", 2 ** 53),
    ...[-1, 1.5, "1", 10_000_001, 2 ** 64].map((size) => () => ids.generateBatch(size)),
    () => new Ids("snowflake"),
  ]) {
    assert.throws(call, code("INVALID"), String(call));
  }
  for (const options of [
    { stor: store },
    { store, node: 1024 },
    { node: -1 },
    { store: "" },
    store,
  ]) {
    await assert.rejects(Ids.open("snowflake", options), code("INVALID"));
  }
  await assert.rejects(ids.generateBatchAsync(10_000_001), code("INVALID"));
  await assert.rejects(Ids.open("snowflak"), isIdgenError);
  assert.equal(isIdgenError(new Error("other")), false);
});

test("a sequence counts in the order of the calls, and goes on after close", async () => {
  await assert.rejects(Sequence.open("orders", { store }), code("INVALID"));
  const orders = await Sequence.open("orders", { store, createAt: 2n ** 60n, bigint: true });
  const numbers = await Promise.all(Array.from({ length: 5_000 }, () => orders.next()));
  assert.deepEqual(
    numbers,
    numbers.map((_, at) => 2n ** 60n + BigInt(at)),
  );
  await orders.close();
  await assert.rejects(orders.next(), code("CLOSED"));

  const again = await Sequence.open("orders", { store });
  const [refused, next] = [again.nextBatch(0), again.nextBatch(2)];
  await assert.rejects(refused, code("INVALID"));
  assert.deepEqual(await next, ["1152921504606851976", "1152921504606851977"]);
  await again.close();
});

test("generate works at once after a long pause", async () => {
  const ids = await Ids.open("snowflake", { store });
  ids.generate();
  // A lease in a folder would rest after 5 s, and its window would then end.
  await sleep(9_000);
  assert.match(ids.generate(), /^\d+$/);
  await ids.close();
});

test("rare ids are spread, and the handle knows whether it can make them", async () => {
  const ids = await Ids.open("snowflake", { store, spread: true, bigint: true });
  const shards = new Set();
  for (let made = 0; made < 100; made++) {
    shards.add((await ids.generateAsync()) % 64n);
    await sleep(2);
  }
  assert.ok(shards.size > 32 && ids.canGenerate() && Math.abs(ids.clockGap()) < 1000);
  await ids.close();
  assert.equal(ids.canGenerate(), false);
});
