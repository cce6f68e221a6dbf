export {
  type ErrorCode,
  type ErrorKind,
  errorKind,
  type IdgenError,
  type Integer,
  isIdgenError,
} from "./arguments.js";
export { type Health, Ids, type IdsOptions } from "./ids.js";
export { afterRestore, metrics, prometheusMetrics, shared } from "./process.js";
export { PublicIds, type PublicIdsOptions } from "./public.js";
export { ulid, uuid4, uuid7, uuidOfName } from "./random.js";
export { type Form, type Inspection, type Range, Scheme } from "./scheme.js";
export { Sequence, type SequenceOptions } from "./sequence.js";
export { uuidVersion } from "./shapes.js";
export type { Time } from "./time.js";
export { fromBytes, isValid, parseTypeid, timeOf, toBytes, typeid } from "./values.js";
