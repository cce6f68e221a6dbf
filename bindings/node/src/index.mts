// `import` and `require` share one copy of the package, and so one generator behind `uuid7`.

export * from "./index.js";
export * as default from "./index.js";
