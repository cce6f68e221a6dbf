import assert from "node:assert/strict";
import { test } from "node:test";
import { Ids, metrics } from "idgen";
import { newFolder } from "./support.js";

test("calls that wait for the clock are counted too", async () => {
  process.env.IDGEN_METRICS = "1";
  const ids = await Ids.open("sonyflake", { store: newFolder(), maxWait: 60_000 });
  // A tick has room for 256 ids. On a busy machine, a synchronous call can time out.
  let failures = 0;
  for (let made = 0; made < 30_000; ) {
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
