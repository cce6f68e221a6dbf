import assert from "node:assert/strict";
import { test } from "node:test";
import { Ids, metrics, prometheusMetrics } from "idgen";
import { newFolder } from "./support.js";

test("calls that wait for the clock are counted too", async () => {
  process.env.IDGEN_METRICS = "1";
  const ids = await Ids.open("sonyflake", { store: newFolder(), maxWait: 60_000 });
  // A tick has room for 256 ids. On a busy machine, a synchronous call can time out.
  let failures = 0;
  for (let made = 0; made < 30_000;) {
    try {
      ids.generate();
      made++;
    } catch (error) {
      assert.equal(error.code, "ERR_IDGEN_UNAVAILABLE");
      failures++;
    }
  }
  await ids.generateAsync();
  assert.match(metrics(), /^idgen_ids_total{generator="sonyflake"} 30001$/m);
  assert.match(metrics(), new RegExp(`^idgen_generation_errors_total\\S+ ${failures}$`, "m"));

  await ids.close();
  assert.doesNotMatch(metrics(), /sonyflake/);
});

test("each id and each failure counts once", async () => {
  process.env.IDGEN_METRICS = "1";
  const ids = await Ids.open("sharded", { store: newFolder(), maxWait: 60_000 });
  const shard = ids.forShard(3);
  ids.generateFor(3);
  await ids.generateForAsync(3);
  shard.generate();
  await shard.generateAsync();
  await shard.generateBatchAsync(2_000);
  ids.withField("shard", 4).generateBatch(10);

  assert.throws(() => ids.generate());
  assert.throws(() => ids.generateFor(1024));
  await assert.rejects(ids.generateAsync());
  await assert.rejects(ids.generateForAsync(1024));
  await assert.rejects(ids.generateBatchAsync(2));

  assert.match(metrics(), /^idgen_ids_total{generator="sharded"} 2014$/m);
  assert.match(metrics(), /^idgen_generation_errors_total{generator="sharded"} 5$/m);
  assert.match(metrics(), /^idgen_collisions_detected_total{generator="sharded"} 0$/m);
  await ids.close();
});

test("Prometheus' format names counters with their suffix", () => {
  assert.match(prometheusMetrics(), /^# TYPE idgen_ids_total counter$/m);
  assert.doesNotMatch(prometheusMetrics(), /# EOF/);
});
