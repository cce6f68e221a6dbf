// `idgen serve` as the store.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { errorKind, Ids } from "idgen";
import { newFolder, until } from "./support.js";

test("a handle borrows, and says when its token is revoked", async () => {
  const [command, cwd] = [process.env.IDGEN_TEST_COMMAND, newFolder()];
  const real = "sqlite:ids.db?mode=rwc&window=2s";
  writeFileSync(join(cwd, "key"), "k".repeat(32));
  writeFileSync(join(cwd, "accepted"), "the-first-token");
  writeFileSync(join(cwd, "sent"), "the-first-token");
  execFileSync(command, ["store", "setup", real, "--no-reserve"], { cwd, stdio: "ignore" });
  const flags = ["--store", real, "--lend-key-file", "key", "--token-file", "accepted"];
  const stdio = ["ignore", "pipe", "ignore"];
  const lender = spawn(command, ["serve", "--listen", "0", ...flags], { cwd, stdio });
  try {
    const [address] = /http:\S+/.exec(await once(lender.stdout, "data"));
    const store = `${address}?password-file=${join(cwd, "sent")}`;
    const ids = await Ids.open("snowflake", { store, bigint: true });
    const [first, second] = await ids.generateBatchAsync(2);
    assert.ok(first < second);

    writeFileSync(join(cwd, "accepted"), "the-second-token");
    lender.kill("SIGHUP");
    await until(() => !ids.canGenerate() && ids.health().message.includes("an operator must act"));
    const refusal = (error) => {
      assert.deepEqual([error.code, errorKind(error)], ["ERR_IDGEN_REFUSED", "refused"]);
      return /does not know the token/.test(error.message);
    };
    await assert.rejects(ids.generateAsync(), refusal);
    assert.throws(() => ids.generate(), refusal);
    assert.throws(() => ids.generateBatch(2), refusal);

    writeFileSync(join(cwd, "sent"), "the-second-token");
    await until(() => ids.health().state === "good");
    await ids.close();
  } finally {
    lender.kill("SIGKILL");
  }
});
