// Prints how many threads and descriptors `require` adds.

const { readdirSync } = require("node:fs");

const count = (folder) => readdirSync(`/proc/self/${folder}`).length;
const [threads, descriptors] = [count("task"), count("fd")];
require("idgen");
console.log(
  JSON.stringify({ threads: count("task") - threads, descriptors: count("fd") - descriptors }),
);
