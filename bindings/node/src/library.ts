// Finds the native library: beside this file if it was built here, or else in an optional package.

import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";

export function load(): unknown {
  if (isBundled()) {
    throw new Error(
      "a bundler has copied idgen without its native library; mark idgen as external, for example " +
        "with esbuild's --external:idgen, webpack's externals or Next.js' serverExternalPackages. " +
        "With pnpm, also list idgen-rs",
    );
  }
  const machine = `${process.platform}-${process.arch}`;
  const own = join(__dirname, `idgen.${machine}.node`);
  const optional = `idgen-rs-${machine}${hasMusl() ? "-musl" : ""}`;
  const failures: unknown[] = [];
  if (existsSync(own)) {
    try {
      return createRequire(__filename)(own);
    } catch (cause) {
      failures.push(cause);
    }
  }
  // Tracers, such as that of Next.js, follow only a literal name. Inside `try`, a bundler accepts
  // that the packages of the other platforms are missing.
  try {
    switch (optional) {
      case "idgen-rs-linux-x64":
        return require("idgen-rs-linux-x64");
      case "idgen-rs-linux-arm64":
        return require("idgen-rs-linux-arm64");
      case "idgen-rs-linux-x64-musl":
        return require("idgen-rs-linux-x64-musl");
      case "idgen-rs-linux-arm64-musl":
        return require("idgen-rs-linux-arm64-musl");
      case "idgen-rs-win32-x64":
        return require("idgen-rs-win32-x64");
      case "idgen-rs-darwin-arm64":
        return require("idgen-rs-darwin-arm64");
      case "idgen-rs-darwin-x64":
        return require("idgen-rs-darwin-x64");
    }
  } catch (cause) {
    failures.push(cause);
  }
  const forbidden = failures.find((cause) => Object(cause).code === "ERR_DLOPEN_DISABLED");
  if (forbidden !== undefined) {
    throw new Error(
      "this process may not load idgen's native library; with --permission, also pass " +
        "--allow-addons, and do not pass --no-addons",
      { cause: forbidden },
    );
  }
  throw new Error(
    `idgen has no native library that loads on this machine; install the same version of ${optional}, ` +
      "or install idgen from git, which compiles the library. That package is missing after " +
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
