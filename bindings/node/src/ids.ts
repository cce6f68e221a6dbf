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
import { type NativeIds, native, variables } from "./native.js";
import { type Inspection, type Range, Scheme } from "./scheme.js";

export interface IdsOptions extends BigIntOption {
  /**
   * The address of a server, or a folder whose path is absolute or begins with a dot. The default is
   * `IDGEN_STORE`, or else the state folder.
   */
  store?: string | undefined;
  /** The node id to lease. The default is any free one, or `IDGEN_NODE` if `store` is not given. */
  node?: Integer | undefined;
  /** How many milliseconds an asynchronous call may wait for an id. The default is 1,000. */
  maxWait?: number | undefined;
  /** Makes `id % n` even at low rates too, for sharding. */
  spread?: boolean | undefined;
  /**
   * With `false`, the handle takes no node id of the store's reserve for outages. Use it in batch
   * jobs, because a killed process blocks that node id for as long as the reserve lasts.
   */
  reserve?: boolean | undefined;
}

/** The state of a handle's lease. */
export interface Health<T = string> {
  /**
   * `degraded` means that the last renewal failed, or the time in ids is wrong. `homeless` means
   * that the handle has no node id, and keeps trying to get one.
   */
  state: "good" | "degraded" | "homeless";
  /** The same in words, with the store's error if there is one. */
  message: string;
  /** The node id; `null` if the scheme needs none, or the handle has none at the moment. */
  node: T | null;
  /** For how many milliseconds ids can go on without the store; `null` without a reserve. */
  reserve: number | null;
}

/**
 * Makes ids of one scheme. Open one handle in each process or worker, and keep it.
 *
 * ```js
 * const ids = await Ids.open("snowflake");
 * ids.generate(); // "924381276358754304"
 * ```
 */
export class Ids<T extends string | bigint = string> implements AsyncDisposable {
  /**
   * Returns the next id. It never waits for the store: if the lease has run out, it throws
   * `ERR_IDGEN_UNAVAILABLE`. It needs no `this`, so it can be passed as a callback.
   *
   * Only a counter such as `lamport` waits for its next window, and only while `health` is good.
   */
  readonly generate: () => T;
  /** Reads and writes this handle's ids, until the handle is closed. */
  readonly scheme: Scheme<T>;
  readonly #native: NativeIds;
  readonly #isBigint: boolean;
  #closing: Promise<void> | undefined;

  private constructor(ids: NativeIds, isBigint: boolean) {
    // Plain JavaScript does not know that the constructor is private.
    if (typeof ids?.generateFunction !== "function") {
      throw invalid("Ids has no public constructor; use `await Ids.open(scheme)`");
    }
    this.generate = ids.generateFunction() as () => T;
    this.scheme = new Scheme(ids.scheme(), isBigint);
    this.#native = ids;
    this.#isBigint = isBigint;
  }

  /**
   * Opens a handle for the scheme with this name, or for the configuration file with this path. The
   * promise resolves when the first id can be made.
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
    const ids = await native().openIds(text("the scheme", scheme), settings, variables());
    return new Ids(ids, settings.isBigint);
  }

  /** A handle that makes the same ids in every run and every language. Use it only in tests. */
  static forTest(scheme: string, seed: Integer, options?: { bigint?: false }): Ids<string>;
  static forTest(scheme: string, seed: Integer, options: { bigint: true }): Ids<bigint>;
  static forTest(scheme: string, seed: Integer, options?: BigIntOption): Ids<string | bigint>;
  static forTest(scheme: string, seed: Integer, options: BigIntOption = {}): Ids<string | bigint> {
    const isBigint = checkOptions(options);
    const ids = native().idsForTest(text("the scheme", scheme), integer("seed", seed), isBigint);
    return new Ids(ids, isBigint);
  }

  /** Returns up to 10,000,000 ids. It treats the store as `generate` does. */
  generateBatch(size: number): T[] {
    return this.#native.generateBatch(count("the batch size", size)) as T[];
  }

  /** Returns the next id. If there is none, waits for up to `maxWait` without blocking. */
  async generateAsync(): Promise<T> {
    return (this.#native.tryGenerate() ?? (await this.#native.generateBatchAsync(1))[0]) as T;
  }

  /** Returns up to 10,000,000 ids. It waits as `generateAsync` does. */
  async generateBatchAsync(size: number): Promise<T[]> {
    return (await this.#native.generateBatchAsync(count("the batch size", size))) as T[];
  }

  /** Returns the next id for this shard. Like `generate`, it never waits for the store. */
  generateFor(shard: Integer): T {
    return this.#native.generateFor(integer("shard", shard)) as T;
  }

  /** Returns the next id for this shard. It waits as `generateAsync` does. */
  async generateForAsync(shard: Integer): Promise<T> {
    const id = this.#native.tryGenerateFor(integer("shard", shard)) as T | null;
    return id ?? (await this.forShard(shard).generateAsync());
  }

  /**
   * A handle on the same lease, whose ids all have this value in a data field. It needs no `close`,
   * and is closed together with the handle that was opened.
   */
  withField(name: string, value: Integer): Ids<T> {
    const ids = this.#native.withField(text("the field's name", name), integer(name, value));
    return new Ids(ids, this.#isBigint);
  }

  /** The same as `withField("shard", shard)`. */
  forShard(shard: Integer): Ids<T> {
    return this.withField("shard", shard);
  }

  /** The shard of a key, which is the same in every language. A string means its UTF-8 bytes. */
  shardOfKey(key: string | Uint8Array): number {
    return this.scheme.shardOfKey(key);
  }

  /**
   * Makes all later ids of a `lamport` or `hlc` handle greater than this id of another process. If
   * a Lamport counter is ahead of the store's clock, the call blocks while the store checks it.
   */
  observe(id: string | bigint): void {
    const number = this.scheme.numberOf(id);
    if (!this.#native.tryObserve(number)) {
      this.#native.observe(number);
    }
  }

  /** Observes an id without blocking. Await it before you make the next id. */
  async observeAsync(id: string | bigint): Promise<void> {
    const number = this.scheme.numberOf(id);
    if (!this.#native.tryObserve(number)) {
      await this.#native.observeAsync(number);
    }
  }

  /** Takes an id apart. */
  inspect(id: string | bigint): Inspection<T> {
    return this.scheme.inspect(id);
  }

  /** The ids whose time is at or after `from`, and before `to`; `null` if there are none. */
  between(from: Date, to: Date): Range<T> | null {
    return this.scheme.between(from, to);
  }

  /** Tells of a failing store before ids stop. It does not wait. */
  health(): Health<T> {
    const { state, message, node, reserve } = this.#native.health();
    return { state, message, node: shown(node, this.#isBigint), reserve: reserve ?? null };
  }

  /** Whether a call would get an id now. That can be so in any state of `health`. */
  canGenerate(): boolean {
    return this.#native.canGenerate();
  }

  /** Wall time minus the time in new ids, in milliseconds. */
  clockGap(): number {
    return this.#native.clockGap();
  }

  /** Whether the handle was closed. */
  get closed(): boolean {
    return !this.#native.isOpen();
  }

  /** Gives back the node id. The end of the process or worker does that too. */
  close(): Promise<void> {
    this.#closing ??= this.#native.close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** @internal Returns the option `bigint`. */
export function checkIdsOptions(options: IdsOptions): boolean {
  return checkOptions(options, "store", "node", "maxWait", "spread", "reserve");
}
