// The schema of the guide, on PostgreSQL in WebAssembly. `scripts/test node` copies it to schema.ts.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import test from "node:test";
import { PGlite } from "@electric-sql/pglite";
import { between } from "drizzle-orm";
import { drizzle } from "drizzle-orm/pglite";
import { openIds, orders } from "./schema.js";

/** Returns the SQL that drizzle-kit writes for the schema. */
function generateMigration(): string {
  const store = resolve("unused-store");
  const flags = ["--dialect=postgresql", "--schema=schema.ts", "--out=migrations", "--name=orders"];
  const env = { ...process.env, IDGEN_STORE: store };
  execFileSync("node_modules/.bin/drizzle-kit", ["generate", ...flags], { env });
  assert.ok(!existsSync(store), "loading the schema has opened the store");
  return readFileSync("migrations/0000_orders.sql", "utf8");
}

test("drizzle-kit loads the schema; Drizzle fills in ids, and finds rows by their time", async () => {
  const client = new PGlite();
  await client.exec(generateMigration());
  const ids = await openIds();
  const db = drizzle(client);
  await db.insert(orders).values({ id: 1n, item: "old" });

  const added = await db
    .insert(orders)
    .values([{ item: "tea" }, { item: "milk" }])
    .returning();
  const range = ids.between(new Date(Date.now() - 3_600_000), new Date(Date.now() + 60_000));
  assert.ok(range);
  const recent = await db
    .select()
    .from(orders)
    .where(between(orders.id, range.first, range.last));

  assert.equal(added.length, 2);
  assert.deepEqual(recent, added);
  assert.equal(ids.inspect(added[0].id).node, ids.health().node);
  await client.close();
});
