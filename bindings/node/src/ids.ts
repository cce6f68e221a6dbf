/// <reference lib="esnext.disposable" preserve="true" />

import {
  type BigIntOption,
  checkOptions,
  count,
  type Integer,
  integer,
  invalid,
  optional,
  shown,
  text,
} from "./arguments.js";
import { direct, type NativeIds, native, variables } from "./native.js";
import { checkId, type Inspection, type Range, Scheme } from "./scheme.js";
import type { Time } from "./time.js";

export interface IdsOptions extends BigIntOption {
  /**
   * The store to lease a node id from: a server address, or a folder whose path is absolute or starts with a
   * dot. `this-machine` is the local state folder. The default is `IDGEN_STORE`.
   * Several machines or containers must
   * share a store.
   */
  store?: string | undefined;
  /** The node id to lease. The default is any free one, or `IDGEN_NODE` if `store` is not given. */
  node?: Integer | undefined;
  /** How many milliseconds an asynchronous call may wait for an id. The default is 1,000. */
  maxWait?: number | undefined;
  /** Distributes `id % n` evenly even at low rates, for sharding. */
  spread?: boolean | undefined;
  /**
   * Set this to `false` to take no node id from the store's outage reserve. Do so in batch jobs, because a
   * killed process blocks that node id for as long as the reserve lasts.
   */
  reserve?: boolean | undefined;
}

/** The state of a handle's lease. */
export interface Health<T = string> {
  /**
   * `degraded` means that the last renewal failed, or the timestamps in ids are wrong. `homeless` means that
   * the handle has no node id, and keeps trying to get one.
   */
  state: "good" | "degraded" | "homeless";
  /** A description of the state, including the store's error if there is one. */
  message: string;
  /** The node id; `null` if the scheme needs none, or the handle has none at the moment. */
  node: T | null;
  /** How many milliseconds generation can continue during a store outage; `null` without a reserve. */
  reserve: number | null;
}

/**
 * An id generator for one scheme. Open one handle in each process or worker, and keep it.
 *
 * ```js
 * const ids = await Ids.open("snowflake");
 * ids.generate(); // "924381276358754304"
 * ```
 */
export class Ids<T extends string | bigint = string> implements AsyncDisposable {
  /**
   * Returns the next id. It needs no `this`, so you can pass it as a callback.
   *
   * It never waits for the store. If the lease has run out, or the clock has just stepped forward, it throws
   * `ERR_IDGEN_UNAVAILABLE`; use `generateAsync` to wait instead. The exception is a counter such as
   * `lamport`, which waits for its next window while `health` is good.
   */
  readonly generate: () => T;
  /** Parses and formats this handle's ids, until the handle is closed. */
  readonly scheme: Scheme<T>;
  /** The same function, which a test's mock does not replace. */
  readonly #generate: () => T;
  readonly #native: NativeIds;
  readonly #isBigint: boolean;
  /** Whether `shared` has opened this handle for the whole process. */
  #isShared = false;
  #closing: Promise<void> | undefined;

  private constructor(ids: NativeIds, isBigint: boolean) {
    // Plain JavaScript does not know that the constructor is private.
    if (typeof ids !== "object" || typeof isBigint !== "boolean") {
      throw invalid("Ids has no public constructor; use `await Ids.open(scheme)`");
    }
    this.#generate = native().generateFunction(ids) as () => T;
    this.generate = this.#generate;
    this.scheme = new Scheme(native().schemeOf(ids), isBigint);
    this.#native = ids;
    this.#isBigint = isBigint;
  }

  /**
   * Opens a handle. `scheme` is a name such as `snowflake`, or the path of a configuration file. The promise
   * resolves when the first id can be generated.
   */
  static open(scheme: string, options?: IdsOptions & { bigint?: false }): Promise<Ids<string>>;
  static open(scheme: string, options: IdsOptions & { bigint: true }): Promise<Ids<bigint>>;
  static open(scheme: string, options?: IdsOptions): Promise<Ids<string | bigint>>;
  static open(scheme: string, options: IdsOptions = {}): Promise<Ids<string | bigint>> {
    return Ids.openWithKey(scheme, options);
  }

  /** @internal Handles with the same key share one lease. */
  static async openWithKey(
    scheme: string,
    options: IdsOptions,
    key?: string,
  ): Promise<Ids<string | bigint>> {
    const settings = {
      isBigint: checkIdsOptions(options),
      store: optional(text, "store", options.store),
      node: optional(integer, "node", options.node),
      maxWait: optional(count, "maxWait", options.maxWait),
      spread: Boolean(options.spread),
      declinesReserve: !(options.reserve ?? true),
      key,
    };
    const opened = await native().openIds(text("the scheme", scheme), settings, variables());

    const ids = new Ids(opened, settings.isBigint);
    ids.#isShared = key !== undefined;
    return ids;
  }

  /** Returns a deterministic handle for tests, which generates the same ids in every run. */
  static forTest(scheme: string, seed: Integer, options?: { bigint?: false }): Ids<string>;
  static forTest(scheme: string, seed: Integer, options: { bigint: true }): Ids<bigint>;
  static forTest(scheme: string, seed: Integer, options?: BigIntOption): Ids<string | bigint>;
  static forTest(scheme: string, seed: Integer, options: BigIntOption = {}): Ids<string | bigint> {
    const isBigint = checkOptions(options);
    const ids = native().idsForTest(text("the scheme", scheme), integer("seed", seed), isBigint);
    return new Ids(ids, isBigint);
  }

  /** Returns `size` ids, up to 10,000,000. Like `generate`, it never waits for the store. */
  generateBatch(size: number): T[] {
    native().checkBatch(this.#native, count("the batch size", size));

    // Native code takes longer to store an id in an array than JavaScript takes to ask for it.
    const ids = new Array<T>(size);
    for (let at = 0; at < size; at++) {
      ids[at] = this.#generate();
    }
    return ids;
  }

  /** Returns the next id. If none is available, waits for up to `maxWait` without blocking. */
  async generateAsync(): Promise<T> {
    return (direct().tryGenerate(this.#native) ??
      (await native().generateBatchAsync(this.#native, 1))[0]) as T;
  }

  /** Returns `size` ids, up to 10,000,000. It waits like `generateAsync`. */
  async generateBatchAsync(size: number): Promise<T[]> {
    return (await native().generateBatchAsync(this.#native, count("the batch size", size))) as T[];
  }

  /** Returns the next id for this shard. Like `generate`, it never waits for the store. */
  generateFor(shard: Integer): T {
    return direct().generateFor(this.#native, integer("shard", shard)) as T;
  }

  /** Returns the next id for this shard. It waits like `generateAsync`. */
  async generateForAsync(shard: Integer): Promise<T> {
    const id = direct().tryGenerateFor(this.#native, integer("shard", shard)) as T | null;
    if (id !== null) {
      return id;
    }
    let ofShard: Ids<T>;
    try {
      ofShard = this.forShard(shard);
    } catch {
      // This call fails at once for the same reason, and counts in the metrics.
      return this.generateFor(shard);
    }
    return await ofShard.generateAsync();
  }

  /**
   * Returns a handle that shares this one's lease, and puts `value` into the data field `name` of every id.
   * You do not need to close it: it is closed together with the original handle.
   */
  withField(name: string, value: Integer): Ids<T> {
    const ids = native().withField(
      this.#native,
      text("the field's name", name),
      integer(name, value),
    );
    return new Ids(ids, this.#isBigint);
  }

  /** Returns a handle for the given shard. It is short for `withField("shard", shard)`. */
  forShard(shard: Integer): Ids<T> {
    return this.withField("shard", shard);
  }

  /** Hashes a key to a shard. The result is the same in every language. A string is encoded as UTF-8. */
  shardOfKey(key: string | Uint8Array): number {
    return this.scheme.shardOfKey(key);
  }

  /**
   * Advances a `lamport` or `hlc` clock past an id from another process, so that all later ids are greater.
   * If a Lamport counter is ahead of the store's clock, the call blocks while the store checks it.
   */
  observe(id: string | bigint): void {
    if (!direct().tryObserve(this.#native, checkId(id))) {
      native().observe(this.#native, this.scheme.numberOf(id));
    }
  }

  /** Observes an id without blocking. Await it before you generate the next id. */
  async observeAsync(id: string | bigint): Promise<void> {
    if (!direct().tryObserve(this.#native, checkId(id))) {
      await native().observeAsync(this.#native, this.scheme.numberOf(id));
    }
  }

  /** Decodes an id into its timestamp, node id, sequence number and other fields. */
  inspect(id: string | bigint): Inspection<T> {
    return this.scheme.inspect(id);
  }

  /** Returns the range of ids with `from <= time < to`, or `null` if there are none. */
  between(from: Time, to: Time): Range<T> | null {
    return this.scheme.between(from, to);
  }

  /** Returns the state of the lease, without waiting. It reports a failing store before generation stops. */
  health(): Health<T> {
    const { state, message, node, reserve } = native().health(this.#native);
    return { state, message, node: shown(node, this.#isBigint), reserve: reserve ?? null };
  }

  /** Returns whether a call would get an id now. This can be true even if `health` is not good. */
  canGenerate(): boolean {
    return native().canGenerate(this.#native);
  }

  /** Returns wall time minus the timestamp in new ids, in milliseconds. */
  clockGap(): number {
    return native().clockGap(this.#native);
  }

  /** Whether the handle was closed. */
  get closed(): boolean {
    return !native().isOpen(this.#native);
  }

  /** Releases the node id. This also happens when the process or worker exits. */
  close(): Promise<void> {
    this.#closing ??= native().closeIds(this.#native);
    return this.#closing;
  }

  /** Closes the handle, unless it is from `shared`, whose other callers still need it. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#isShared ? Promise.resolve() : this.close();
  }
}

/** @internal Returns the option `bigint`. */
export function checkIdsOptions(options: IdsOptions): boolean {
  return checkOptions(options, "store", "node", "maxWait", "spread", "reserve");
}
