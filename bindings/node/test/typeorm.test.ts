// The example of the guide, on PostgreSQL.

import assert from "node:assert/strict";
import test from "node:test";
import { shared } from "idgen";
import { BeforeInsert, Column, DataSource, Entity, PrimaryColumn } from "typeorm";

@Entity()
class Order {
  @PrimaryColumn("bigint") id!: string;
  @Column("text") item!: string;

  @BeforeInsert()
  async setId() {
    this.id ??= await (await shared("snowflake")).generateAsync();
  }
}

test("TypeORM fills in ids, and keeps one that was set", async (t) => {
  const url = process.env.IDGEN_TEST_POSTGRES;
  const db = new DataSource({ type: "postgres", url, entities: [Order], synchronize: true });
  await db.initialize();
  t.after(() => db.destroy());
  const orders = db.getRepository(Order);
  await orders.clear();
  const added = await orders.save(orders.create([{ id: "1", item: "old" }, { item: "tea" }]));
  assert.deepEqual(await orders.find({ order: { id: "ASC" } }), added);
  assert.match(added.map((order) => order.id).join(), /^1,\d{18,19}$/);
});
