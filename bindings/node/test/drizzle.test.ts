// The example of the guide, on PostgreSQL in WebAssembly.

import assert from "node:assert/strict";
import test from "node:test";
import { PGlite } from "@electric-sql/pglite";
import { between } from "drizzle-orm";
import { bigint, pgTable, text, uuid } from "drizzle-orm/pg-core";
import { drizzle } from "drizzle-orm/pglite";
import { shared, uuid7 } from "idgen";

const ids = await shared("snowflake", { bigint: true });

const orders = pgTable("orders", {
  id: bigint({ mode: "bigint" }).primaryKey().$defaultFn(ids.generate),
  token: uuid().notNull().$defaultFn(uuid7),
  item: text().notNull(),
});

test("Drizzle fills in ids, and finds rows by their time", async () => {
  const client = new PGlite();
  await client.exec("CREATE TABLE orders (id bigint PRIMARY KEY, token uuid UNIQUE, item text)");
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
