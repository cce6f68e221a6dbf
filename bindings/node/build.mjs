// Builds the package into the folder dist. The script `package` runs this, and so does npm when it
// installs the package from git. It needs Cargo and a C compiler.
//
// With a folder as its argument, it only compiles the TypeScript into that folder.
// On Linux, IDGEN_BUILT can name a folder with a library that is built already.

import { execFileSync } from "node:child_process";
import { copyFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const here = dirname(fileURLToPath(import.meta.url));

/** @returns {string} the path of the native library */
function compileRust() {
  const profile = process.env.IDGEN_PROFILE ?? "release";
  const build = ["build", "--profile", profile, "--locked"];
  const manifest = ["--manifest-path", join(here, "native", "Cargo.toml")];
  const messages = execFileSync(
    "cargo",
    [...build, ...manifest, "--message-format", "json-render-diagnostics"],
    { encoding: "utf8", stdio: ["ignore", "pipe", "inherit"], maxBuffer: 2 ** 28 },
  );
  return messages
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line))
    .find(({ reason, target }) => reason === "compiler-artifact" && target.name === "idgen_node")
    .filenames[0];
}

/**
 * @param {string} folder
 * @returns {void}
 */
function compileTypeScript(folder) {
  const typescript = dirname(createRequire(import.meta.url).resolve("typescript/package.json"));
  const modules = join(folder, "esm");
  // Browsers cannot load CommonJS, so their entry is compiled once more.
  const projects = { "tsconfig.json": folder, "tsconfig.web.json": modules };
  for (const [project, output] of Object.entries(projects)) {
    const flags = ["--project", join(here, project), "--outDir", output];
    execFileSync(process.execPath, [join(typescript, "bin", "tsc"), ...flags], {
      stdio: "inherit",
    });
  }
  writeFileSync(join(modules, "package.json"), '{ "type": "module", "sideEffects": false }\n');
}

if (process.argv[2]) {
  compileTypeScript(process.argv[2]);
  process.exit();
}
try {
  execFileSync("cargo", ["--version"], { stdio: "ignore" });
} catch {
  console.error("idgen: building the package needs Rust; install it with rustup, or use the .tgz");
  process.exit(1);
}
const built = process.env.IDGEN_BUILT;
const library = built ? join(built, "libidgen_node.so") : compileRust();
rmSync(join(here, "dist"), { recursive: true, force: true });
compileTypeScript(join(here, "dist"));
copyFileSync(library, join(here, "dist", `idgen.${process.platform}-${process.arch}.node`));
