// The schema of the guide, on PostgreSQL in WebAssembly. `scripts/test node` copies it to schema.ts.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import test, { after } from "node:test";
import { PGlite } from "@electric-sql/pglite";
import { between, eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/pglite";
import * as schema from "./schema.js";

const { exact, openIds, orders, users } = schema;

/** Returns the SQL that drizzle-kit writes for the schema. */
function generateMigration(): string {
  const store = resolve("unused-store");
  const flags = ["--dialect=postgresql", "--schema=schema.ts", "--out=migrations", "--name=orders"];
  const env = { ...process.env, IDGEN_STORE: store };
  execFileSync("node_modules/.bin/drizzle-kit", ["generate", ...flags], { env });
  assert.ok(!existsSync(store), "loading the schema has opened the store");
  return readFileSync("migrations/0000_orders.sql", "utf8");
}

const client = new PGlite();
await client.exec(generateMigration());
const ids = await openIds();
const db = drizzle(client, { schema });
after(() => client.close());

test("Drizzle fills in ids, and finds rows by their time", async () => {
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
});

test("the ids of related rows are exact, or the query fails", async () => {
  const [{ id: userId }] = await db.insert(users).values({}).returning();
  const rows = Array.from({ length: 20 }, () => ({ userId, item: "tea" }));
  const added = await db.insert(orders).values(rows).returning();

  const user = await db.query.users.findFirst({
    with: {
      orders: {
        columns: { id: false, userId: false },
        extras: (order) => ({ id: exact(order.id), userId: exact(order.userId) }),
      },
    },
  });
  const joined = await db.select().from(users).innerJoin(orders, eq(orders.userId, users.id));

  const texts = added.map((order) => ({ ...order, id: `${order.id}`, userId: `${userId}` }));
  assert.deepEqual(new Set(user?.orders), new Set(texts));
  assert.deepEqual(new Set(joined.map((row) => row.orders)), new Set(added));
  await assert.rejects(db.query.users.findFirst({ with: { orders: true } }), /may be rounded/);
});
