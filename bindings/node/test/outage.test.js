import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { readFile } from "node:fs/promises";
import test from "node:test";
import { Ids } from "idgen";
import { code, freezableLink, newFleet, threads, until } from "./support.js";

function fails(call) {
  try {
    call();
    return false;
  } catch {
    return true;
  }
}

test("a frozen store blocks neither the event loop nor libuv's pool", async () => {
  const events = [];
  subscribe("idgen", (event) => events.push(event));
  const link = await freezableLink();
  const store = newFleet("outage", link.port);
  const ids = await Ids.open("snowflake", { store, maxWait: 120_000, bigint: true });
  const before = ids.generate();

  link.freeze();
  await until(() => ids.health().state !== "good" && fails(ids.generate));
  // A call that waited for the store would take `maxWait`, and the test would time out.
  assert.throws(ids.generate, code("UNAVAILABLE"));
  assert.throws(() => ids.generateBatch(2), code("UNAVAILABLE"));
  const threadsBefore = threads();
  const waiting = Array.from({ length: 1_000 }, () => ids.generateAsync());
  await readFile(new URL(import.meta.url));
  assert.ok(threads() < threadsBefore + 10);

  link.thaw();
  const after = await Promise.all(waiting);
  assert.equal(new Set(after).size, 1_000);
  assert.ok(after.every((id) => id > before));
  await until(() => events.some(({ level }) => level === "warn"));
  assert.ok(events.some(({ level, message }) => level === "info" && message.includes("node")));
  await ids.close();
});
