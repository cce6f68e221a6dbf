// The real Bun, Jest and esbuild, and reloads.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import test from "node:test";
import { promisify } from "node:util";
import { buildSync } from "esbuild";
import { exports as resolveExports } from "resolve.exports";
import { newFolder } from "./support.js";

const require = createRequire(import.meta.url);

/** Writes a project below this one, where it finds the packages, and runs a command in it. */
async function inProject(files, program, ...args) {
  const cwd = mkdtempSync(resolve("project-"));
  for (const [name, text] of Object.entries({ "package.json": "{}", ...files })) {
    writeFileSync(join(cwd, name), text);
  }
  return (await promisify(execFile)(program, args, { cwd, timeout: 300_000 })).stdout;
}

const jest = (files) =>
  inProject(files, "node", "--expose-gc", require.resolve("jest/bin/jest"), "--runInBand");

test("Bun's .env names the store, and its login", async () => {
  const { username, port, pathname, hostname, password } = new URL(process.env.IDGEN_TEST_POSTGRES);
  const store = `${process.env.IDGEN_TEST_POSTGRES}?idgen=bun_${process.pid}`;
  const create = ["sequence", "create", "invoices", "--first", "500", "--store", store];
  await promisify(execFile)(process.env.IDGEN_TEST_COMMAND, create);
  const files = {
    ".env": `IDGEN_STORE=postgres://${hostname}${pathname}?idgen=bun_${process.pid}
      PGUSER=${username}\nPGPORT=${port}\nPGPASSWORD=${password}`,
    "main.js": `import { Sequence } from "idgen";
      console.log(await (await Sequence.open("invoices")).next());`,
  };
  // Bun prefers a variable that the process already has.
  const bun = resolve("node_modules/.bin/bun");
  const printed = await inProject(files, "env", "-u", "IDGEN_STORE", bun, "main.js");
  assert.ok(Number(printed) >= 500, printed);
});

test("Jest's process.env names the folder", async () => {
  const folder = newFolder();
  await jest({
    "one.test.js": `process.env.IDGEN_STATE = ${JSON.stringify(folder)};
      test("opens", () => require("idgen").Ids.open("snowflake"), 60000);`,
  });
  assert.notDeepEqual(readdirSync(folder), []);
});

test("Jest's imitations of a browser get the native library", () =>
  jest({
    "jest.config.json": '{ "testEnvironmentOptions": { "customExportConditions": ["browser"] } }',
    "one.test.js": 'test("opens", () => require("idgen").Ids.open("ulid"));',
  }));

// Unlike Node, this resolver does not try the next condition if nothing inside `browser` matches.
test("the resolver of Jest 29 finds the native entries under jsdom", () => {
  const manifest = require("idgen/package.json");
  for (const kind of ["import", "require"]) {
    const found = resolveExports(manifest, ".", { conditions: [kind, "browser"], unsafe: true });
    assert.deepEqual(found, [manifest.exports["."].node[kind]]);
  }
});

test("Jest's heap does not grow with each file", async () => {
  const file = `Object.ballast = ((held) => () => held)(Array(1e6).fill(0.5));
    test("heap", () => {
      require("idgen").uuid7(), gc();
      process.stdout.write(process.memoryUsage().heapUsed + " ");
    });`;
  const files = Array.from({ length: 16 }, (_, index) => [`${index}.test.js`, file]);
  const heaps = (await jest(Object.fromEntries(files))).trim().split(" ");
  // Ten files have 80 MB of ballast.
  assert.ok(heaps[15] - heaps[5] < 40e6, heaps.join());
});

test("reloads share one node id, and a closed handle is opened again", async () => {
  const reload = () => {
    for (const path of Object.keys(require.cache).filter((path) => path.includes("/idgen/"))) {
      delete require.cache[path];
    }
    return require("idgen").shared("snowflake");
  };
  const handles = await Promise.all(Array.from({ length: 20 }, reload));
  assert.equal(new Set(handles.map((ids) => ids.health().node)).size, 1);
  assert.equal(new Set(handles.map((ids) => ids.generate())).size, 20);
  await handles[0].close();
  assert.ok((await require("idgen").shared("snowflake")).generate());
});

test("a bundle names the remedy, which works", async () => {
  const run = (external) => {
    const stdin = { contents: 'console.log(require("idgen").ulid())', resolveDir: "." };
    const built = buildSync({ stdin, bundle: true, platform: "node", write: false, external });
    return inProject({ "app.js": built.outputFiles[0].text }, "node", "app.js");
  };
  await assert.rejects(run([]), /Error: a bundler .* --external:idgen/);
  assert.equal((await run(["idgen"])).length, 27);
});
