import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { Worker } from "node:worker_threads";
import { Ids } from "idgen";
import { freezableLink, newFleet, run, until } from "./support.js";

describe("processes and threads", { concurrency: true }, () => {
  test("importing starts nothing", async () => {
    const { stdout } = await run("import.cjs");
    assert.deepEqual(JSON.parse(stdout), { threads: 0, descriptors: 0 });
  });

  test("the workers of a cluster, and their threads, repeat no id", async () => {
    const { stdout } = await run("cluster.js", [], { IDGEN_STORE: newFleet("cluster") });
    const reports = JSON.parse(stdout);
    assert.equal(new Set(reports.map(({ node }) => node)).size, 5);
    assert.equal(new Set(reports.flatMap(({ ids }) => ids)).size, 5 * 2 * 20_000);
  });

  for (const scheme of ["snowflake", "sharded"]) {
    test(`each way to end gives back the node id of ${scheme}`, async () => {
      const options = { store: newFleet(`exit_${scheme}`), node: 3 };
      for (const ending of ["return", "exit", "throw", "collect"]) {
        const status = await run("exit.js", [options.store, ending, scheme]).catch((it) => it);
        assert.match(status.stdout, /^\d+\n$/, `${ending}: ${status.stderr}`);
      }
      const argv = [options.store, "spin", scheme];
      const worker = new Worker(new URL("programs/exit.js", import.meta.url), { argv });
      await once(worker, "message");
      await worker.terminate();
      await (await Ids.open(scheme, options)).close();
    });
  }

  test("a worker can be terminated while it opens a handle", async () => {
    const argv = [newFleet("terminated"), "open"];
    const worker = new Worker(new URL("programs/exit.js", import.meta.url), { argv });
    await once(worker, "message");
    await worker.terminate();
    await (await Ids.open("snowflake", { store: argv[0] })).close();
  });

  test("an outage is a process warning", async () => {
    const warnings = [];
    process.on("warning", (warning) => warnings.push(warning.name));
    const link = await freezableLink();
    const ids = await Ids.open("snowflake", { store: newFleet("warning", link.port) });

    link.freeze();
    await until(() => warnings.includes("IdgenWarning"));
    link.thaw();
    await ids.close();
  });

  test("memory, threads and descriptors stay flat", async () => {
    const { stdout } = await run("flat.js", [newFleet("flat")]);
    for (const [name, growth] of Object.entries(JSON.parse(stdout))) {
      const isFlat = growth.kibibytes < 6_000 && growth.threads <= 2 && growth.descriptors <= 2;
      assert.ok(isFlat, `${name}: ${JSON.stringify(growth)}`);
    }
  });
});
