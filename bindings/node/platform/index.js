// The main file of each platform's package. Tracers copy the library that this path names. A bundler
// leaves it alone, while it would fail on a `require` of the file.

const { createRequire } = require("node:module");
const { join } = require("node:path");

module.exports = createRequire(__filename)(join(__dirname, "idgen.node"));
