// The types, as a CommonJS program sees them. TypeScript checks this file before it runs.

import assert from "node:assert/strict";
import test from "node:test";
import {
  type ErrorKind,
  errorKind,
  type IdgenError,
  Ids,
  isIdgenError,
  Scheme,
  shared,
} from "idgen";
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

test("await using leaves a shared handle open, and close does not", async () => {
  const kept = await shared("ulid");
  {
    await using ids = await shared("ulid");
    assert.equal(ids, kept);
  }
  assert.ok(kept.generate());

  await kept.close();
  assert.throws(kept.generate, { code: "ERR_IDGEN_CLOSED" });
});

test("only a foreign error may lack a kind", () => {
  const ours: IdgenError[] = [Object.assign(new Error(), { code: "ERR_IDGEN_CLOSED" as const })];
  const kinds: ErrorKind[] = ours.map(errorKind);
  // @ts-expect-error: it may be undefined
  const foreign: ErrorKind = errorKind(new Error());
  assert.deepEqual([kinds, foreign], [["closed"], undefined]);
});

test("the kind of a rejection indexes a record after a check or a cast", async () => {
  const status: Record<ErrorKind, number> = {
    invalid: 400,
    unavailable: 503,
    refused: 500,
    closed: 500,
    internal: 500,
  };
  const opening = Ids.open("no-such-scheme");

  assert.equal(await opening.catch((error) => status[errorKind(error as IdgenError)]), 400);
  assert.equal(
    await opening.catch((error) => isIdgenError(error) && status[errorKind(error)]),
    400,
  );
  assert.equal(await opening.catch((error) => errorKind(error) === "enoent"), false);
});

test("the entry for browsers has types", () => {
  const time: Date = timeOf("0", "snowflake");
  assert.equal(time.getUTCFullYear(), 2020);
});
