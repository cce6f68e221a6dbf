// The entry for browsers and edge runtimes. It has no native library, and so no leases. Each function
// behaves as the one of the same name in the main entry; `test/web.test.js` compares them.

export { type ErrorCode, type IdgenError, isIdgenError } from "../arguments.js";
export { uuidVersion } from "../shapes.js";
export { ulid, uuid4, uuid7 } from "./random.js";
export { fromBytes, isValid, parseTypeid, timeOf, toBytes, typeid } from "./values.js";
