// What a handle does with the state of its store.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import test from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Sequence, shared } from "idgen";
import { code, newFleet, until } from "./support.js";

test("a batch job declines the reserve", async () => {
  const setup = ["store", "setup", `${newFleet("reserve")}&outage=1h`];
  const printed = execFileSync(process.env.IDGEN_TEST_COMMAND, setup, { encoding: "utf8" });
  const [, store] = /IDGEN_STORE='(.*)'/.exec(printed);
  const job = await shared("snowflake", { store, reserve: false });
  const service = await shared("snowflake", { store });

  await until(() => service.health().reserve !== null);
  // The job began first, and has now had one more renewal in which to take a reserve.
  await sleep(2_000);
  assert.equal(job.health().reserve, null);
  assert.notEqual(job.generate(), service.generate());
  assert.equal(await shared("snowflake", { store, reserve: true }), service);
});

test("an emptied store needs an operator", async () => {
  const store = `${newFleet("emptied")}&fleet=5f0c9a1b7e3d2c48`;
  await assert.rejects(Sequence.open("invoices", { store }), code("REFUSED"));
});
