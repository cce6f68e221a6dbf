// Finds the native library: beside this file if it was built here, or else in an optional package.

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";

export function load(): unknown {
  if (isBundled()) {
    throw new Error(
      "a bundler has copied idgen without its native library; mark idgen as external, for example " +
        "with esbuild's --external:idgen, webpack's externals or Next.js' serverExternalPackages",
    );
  }
  const find = createRequire(__filename);
  const machine = `${process.platform}-${process.arch}`;
  const own = join(__dirname, `idgen.${machine}.node`);
  const optional = `idgen-rs-${machine}${hasMusl() ? "-musl" : ""}`;
  const failures: unknown[] = [];
  for (const name of existsSync(own) ? [own, optional] : [optional]) {
    try {
      return find(name);
    } catch (cause) {
      failures.push(cause);
    }
  }
  throw new Error(
    `idgen has no library that loads on this machine; install the package ${optional} in the same ` +
      "version, or install idgen from git, which compiles the library. That package is missing after " +
      "--omit=optional, or if node_modules or the lock file comes from another system",
    { cause: failures[0] },
  );
}

function isBundled(): boolean {
  if (typeof __filename === "undefined") {
    return true;
  }
  // A bundle works if its author has put the library beside it.
  const hasLibrary = existsSync(join(__dirname, `idgen.${process.platform}-${process.arch}.node`));
  return !hasLibrary && !(basename(__filename) === "library.js" && existsSync(__filename));
}

/** Whether this process runs on musl. A machine may have both libraries for C. */
function hasMusl(): boolean {
  try {
    return readFileSync("/proc/self/maps", "latin1").includes("/ld-musl-");
  } catch {
    return false;
  }
}
