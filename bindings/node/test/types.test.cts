// The types, as a CommonJS program sees them. TypeScript checks this file before it runs.

import assert from "node:assert/strict";
import test from "node:test";
import { Ids, Scheme } from "idgen";
import { timeOf } from "idgen/web";

test("the option bigint decides the type, and await using closes", async () => {
  let kept: Ids<bigint>;
  {
    await using ids = await Ids.open("ulid", { bigint: true });
    const number: bigint = ids.generate();
    const text: string = Scheme.of("ulid").format(number);
    // @ts-expect-error: ids are strings by default
    const wrong: bigint = Scheme.of("ulid").parse(text);
    assert.equal(wrong, text);
    kept = ids;
  }
  assert.throws(kept.generate, { code: "ERR_IDGEN_CLOSED" });
});

test("the entry for browsers has types", () => {
  const time: Date = timeOf("0", "snowflake");
  assert.equal(time.getUTCFullYear(), 2020);
});
