// What belongs to the whole process.

import { checkIdsOptions, Ids, type IdsOptions } from "./ids.js";
import { native } from "./native.js";

const handles = new Map<string, Promise<Ids<string | bigint>>>();

/**
 * Returns the process-wide handle for this scheme and these options, opening it on the first call. Reloaded
 * modules, test files and worker threads all share its node id, so `close` affects all of them.
 * `await using` leaves it open.
 */
export function shared(
  scheme: string,
  options?: IdsOptions & { bigint?: false },
): Promise<Ids<string>>;
export function shared(
  scheme: string,
  options: IdsOptions & { bigint: true },
): Promise<Ids<bigint>>;
export function shared(scheme: string, options?: IdsOptions): Promise<Ids<string | bigint>>;
export async function shared(
  scheme: string,
  options: IdsOptions = {},
): Promise<Ids<string | bigint>> {
  const isBigint = checkIdsOptions(options);
  const { IDGEN_STORE, IDGEN_STATE, IDGEN_NODE } = process.env;
  const { store = IDGEN_STORE, node = IDGEN_NODE, maxWait, spread } = options;
  const flags = [Boolean(spread), Boolean(options.reserve ?? true)];
  const lease = JSON.stringify([scheme, store, IDGEN_STATE, String(node), maxWait, ...flags]);
  const key = `${isBigint} ${lease}`;
  const known = handles.has(key) && (await handles.get(key));
  if (known && !known.closed) {
    return known;
  }
  const opening = Ids.openWithKey(scheme, options, lease);
  handles.set(key, opening);
  opening.catch(() => handles.delete(key));
  return opening;
}

/** Tells idgen that the process was restored from a snapshot. Call it from the platform's restore hook. */
export function afterRestore(): void {
  native().afterRestore();
}

/**
 * Returns the metrics of all handles and sequences in this process, in the OpenMetrics text format. Set
 * `IDGEN_METRICS=1` to include per-call metrics. The call never waits for a store.
 */
export function metrics(): string {
  return native().metrics();
}

/** Returns the same metrics as `metrics`, in Prometheus' own text format (`text/plain; version=0.0.4`). */
export function prometheusMetrics(): string {
  return native().prometheusMetrics();
}
