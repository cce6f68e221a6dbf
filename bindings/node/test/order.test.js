import assert from "node:assert/strict";
import test from "node:test";
import { Ids, Scheme } from "idgen";
import { newFolder } from "./support.js";

// These ids are random, or begin with the lowest bits of the time. Baidu's layout has ended.
const UNORDERED = ["baidu", "uuid-v1", "uuid-v3", "uuid-v4", "uuid-v5", "uuid-v8"];

const isRising = (ids) => ids.every((id, at) => at === 0 || ids[at - 1] < id);

async function checkOrder(name, bigint, store) {
  await using ids = await Ids.open(name, { bigint, store, maxWait: 20_000 });
  const made = await ids.generateBatchAsync(200);
  for (let count = 0; count < 50; count++) {
    made.push(await ids.generateAsync());
  }

  const isDecimal = !bigint && ids.scheme.bits === 64;
  assert.ok(isDecimal || isRising(made), name);
  assert.ok(isRising(made.map((id) => ids.scheme.formatPrefixed("order", id))), name);
  assert.ok(isRising(made.map((id) => ids.scheme.toBytes(id).toHex())), name);
}

test("ids sort in their order of generation", async () => {
  const names = Scheme.names().filter((name) => !UNORDERED.includes(name));
  for (const bigint of [false, true]) {
    await Promise.all(names.map((name) => checkOrder(name, bigint, newFolder())));
  }
});
