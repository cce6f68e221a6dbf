// The layout of `scripts/package --all`, in which the library is in a package for each platform.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import test from "node:test";
import { nodeFileTrace } from "@vercel/nft";
import { buildSync } from "esbuild";
import { newFolder } from "./support.js";

const base = process.env.IDGEN_TEST_PLATFORM_PROJECT;
const app = join(base, "app.mjs");
writeFileSync(app, 'import { uuid7 } from "idgen"; console.log(uuid7());');

const printed = (...words) => execFileSync("node", words, { encoding: "utf8", stdio: "pipe" });

test("the files that a tracer finds are enough", async () => {
  const copy = newFolder();
  for (const file of (await nodeFileTrace([app], { base })).fileList) {
    cpSync(join(base, file), join(copy, file));
  }
  assert.equal(printed(join(copy, "app.mjs")).length, 37);
});

test("a bundle names the remedy, and works with the library beside it", () => {
  const folder = newFolder();
  const outfile = join(folder, "app.cjs");
  assert.deepEqual(
    buildSync({ entryPoints: [app], outfile, bundle: true, platform: "node" }).warnings,
    [],
  );
  assert.throws(() => printed(outfile), /Error: a bundler .* --external:idgen/);
  const machine = `${process.platform}-${process.arch}`;
  const library = join(base, "node_modules", `idgen-rs-${machine}`, "idgen.node");
  cpSync(library, join(folder, `idgen.${machine}.node`));
  assert.equal(printed(outfile).length, 37);
});

test("under the permission model, the error names the flag that helps", () => {
  const flags = ["--permission", `--allow-fs-read=${base}`];
  assert.throws(() => printed(...flags, app), /Error: this process may not .* --allow-addons/);
  assert.equal(printed(...flags, "--allow-addons", app).length, 37);
});
