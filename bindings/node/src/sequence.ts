/// <reference lib="esnext.disposable" preserve="true" />

import {
  type BigIntOption,
  checkOptions,
  count,
  type Integer,
  integer,
  isIdgenError,
  optional,
  text,
} from "./arguments.js";
import { direct, type NativeSequence, native, variables } from "./native.js";

export interface SequenceOptions extends BigIntOption {
  /** The address of a server, a folder, or `this-machine`. The default is `IDGEN_STORE`. */
  store?: string | undefined;
  /**
   * Creates the sequence with this first number if it does not exist. A blank store refuses that until
   * `idgen store setup` has prepared it, unless `store` is a folder's path.
   */
  createAt?: Integer | undefined;
}

/** A named sequence of plain numbers: 1, 2, 3. Numbers never repeat, but there can be gaps. */
export class Sequence<T extends string | bigint = string> implements AsyncDisposable {
  readonly name: string;
  readonly #native: NativeSequence;
  readonly #isBigint: boolean;
  /** The last call in the queue for the store. */
  #last: Promise<unknown> | undefined;
  #closing: Promise<void> | undefined;

  private constructor(name: string, sequence: NativeSequence, isBigint: boolean) {
    this.name = name;
    this.#native = sequence;
    this.#isBigint = isBigint;
  }

  /** Opens a sequence. It must already exist, unless you pass `createAt`. */
  static open(name: string, options?: SequenceOptions & { bigint?: false }): Promise<Sequence>;
  static open(name: string, options: SequenceOptions & { bigint: true }): Promise<Sequence<bigint>>;
  static open(name: string, options?: SequenceOptions): Promise<Sequence<string | bigint>>;
  static async open(
    name: string,
    options: SequenceOptions = {},
  ): Promise<Sequence<string | bigint>> {
    const isBigint = checkOptions(options, "store", "createAt");
    const sequence = await native().openSequence(
      text("the name", name),
      optional(text, "store", options.store),
      optional(integer, "createAt", options.createAt),
      variables(),
    );
    return new Sequence(name, sequence, isBigint);
  }

  /** Returns the next number. A dated sequence has only strings, such as `INV-2026-00001`. */
  async next(): Promise<T> {
    return (await this.nextBatch(1))[0] as T;
  }

  /** Returns `size` consecutive numbers, from 1 to 10,000,000. */
  async nextBatch(size: number): Promise<T[]> {
    count("the batch size", size);
    return ((this.#last ? null : this.#fromMemory(size)) ?? (await this.#enqueue(size))) as T[];
  }

  /** Returns unused numbers to the store if possible. This also happens when the process or worker exits. */
  close(): Promise<void> {
    this.#closing ??= native().closeSequence(this.#native);
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #fromMemory(size: number): (string | bigint)[] | null {
    return this.#isBigint
      ? direct().tryTake(this.#native, size)
      : direct().tryTakeTexts(this.#native, size);
  }

  /**
   * A call that waits for the store takes a thread, so such calls run one at a time. If the store is
   * away, the calls behind share that error, instead of each waiting for its own.
   */
  async #enqueue(size: number): Promise<(string | bigint)[]> {
    const take = async (): Promise<(string | bigint)[]> =>
      this.#fromMemory(size) ??
      (this.#isBigint ? native().take(this.#native, size) : native().takeTexts(this.#native, size));
    const turn = (this.#last ?? Promise.resolve()).then(take, (error: unknown) =>
      isIdgenError(error) && error.code === "ERR_IDGEN_UNAVAILABLE"
        ? Promise.reject(error)
        : take(),
    );
    this.#last = turn;
    try {
      return await turn;
    } finally {
      if (this.#last === turn) {
        this.#last = undefined;
      }
    }
  }
}
