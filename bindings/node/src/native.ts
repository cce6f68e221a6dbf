// Loads the native library, and declares what `bindings/node/native` exports.

import { channel } from "node:diagnostics_channel";
import { isMainThread } from "node:worker_threads";
import { load } from "./library.js";

/** A Rust value. It also knows whether its ids are strings or `bigint`s. */
interface Opaque<Kind> {
  readonly kind: Kind;
}

export type NativeIds = Opaque<"ids">;
export type NativeScheme = Opaque<"scheme">;
export type NativeSequence = Opaque<"sequence">;
export type NativePublicIds = Opaque<"public ids">;

type Id = string | bigint;

/** What all ids of one scheme have in common, when they are inspected. */
export interface Shape {
  scheme: string;
  hasTime: boolean;
  hasNode: boolean;
  hasSequence: boolean;
  /** The names of the fields. */
  names: string[];
}

/** The calls for single ids. They take times in nanoseconds since 1970, and return them in milliseconds. */
interface Direct {
  tryGenerate(ids: NativeIds): Id | null;
  generateFor(ids: NativeIds, shard: bigint): Id;
  tryGenerateFor(ids: NativeIds, shard: bigint): Id | null;
  tryObserve(ids: NativeIds, id: Id): boolean;

  tryTake(sequence: NativeSequence, count: number): bigint[] | null;
  tryTakeTexts(sequence: NativeSequence, count: number): string[] | null;

  encode(ids: NativePublicIds, id: Id): string;
  decode(ids: NativePublicIds, text: string): Id;

  name(scheme: NativeScheme): string;
  bits(scheme: NativeScheme): 64 | 128;
  number(scheme: NativeScheme, id: Id): bigint;
  parse(scheme: NativeScheme, text: string, form?: string): Id;
  format(scheme: NativeScheme, id: Id, form?: string): string;
  formatPrefixed(scheme: NativeScheme, prefix: string, id: Id): string;
  parsePrefixed(scheme: NativeScheme, text: string, prefix: string): Id;
  isValid(scheme: NativeScheme, id: Id): boolean;
  time(scheme: NativeScheme, id: Id): number;
  timeOfText(text: string): number;
  /** Writes the id's numbers, and returns its text. */
  inspect(scheme: NativeScheme, id: Id, scratch: ArrayBuffer): string;
  inspectWithShape(scheme: NativeScheme, id: Id, scratch: ArrayBuffer): [string, Shape];
  /** Writes the bytes, and returns how many there are. */
  toBytes(scheme: NativeScheme, id: Id, scratch: ArrayBuffer): number;
  isUuid(text: string): boolean;
  /** Writes 16 bytes, if the string is a UUID. */
  uuidToBytes(text: string, scratch: ArrayBuffer): boolean;
  fromBytes(scheme: NativeScheme, scratch: ArrayBuffer, count: number): Id;
  at(scheme: NativeScheme, time: bigint): Id;
  between(scheme: NativeScheme, from: bigint, to: bigint): [Id, Id] | null;
  shardOfKey(scheme: NativeScheme, key: Uint8Array): bigint;
}

interface Settings {
  store: string | undefined;
  node: bigint | undefined;
  maxWait: number | undefined;
  spread: boolean;
  declinesReserve: boolean;
  isBigint: boolean;
  key: string | undefined;
}

interface Variables {
  all: [string, string][];
  isComplete: boolean;
}

interface Native {
  watchEndOfThread(): void;
  listen(listener: (level: string, message: string) => void): void;
  afterRestore(): void;
  closeAll(): void;
  metrics(): string;
  prometheusMetrics(): string;
  openIds(scheme: string, settings: Settings, variables: Variables): Promise<NativeIds>;
  randomIds(scheme: string): NativeIds;
  idsForTest(scheme: string, seed: bigint, isBigint: boolean): NativeIds;
  findScheme(scheme: string, isBigint: boolean): NativeScheme;
  anyUuidScheme(): NativeScheme;
  publicIds(
    prefix: string,
    scheme: string,
    keys: string | undefined,
    isBigint: boolean,
    variables: Variables,
  ): NativePublicIds;
  schemeNames(): string[];
  uuidOfName(version: number, namespace: string, name: Uint8Array): string;
  typeid(prefix: string, uuid: string): string;
  parseTypeid(text: string, prefix?: string): [string, string];
  openSequence(
    name: string,
    store: string | undefined,
    createAt: bigint | undefined,
    variables: Variables,
  ): Promise<NativeSequence>;
  directFunctions(): Direct;

  generateFunction(ids: NativeIds): () => Id;
  checkBatch(ids: NativeIds, count: number): void;
  generateBatchAsync(ids: NativeIds, count: number): Promise<Id[]>;
  withField(ids: NativeIds, name: string, value: bigint): NativeIds;
  observe(ids: NativeIds, id: bigint): void;
  observeAsync(ids: NativeIds, id: bigint): Promise<void>;
  schemeOf(ids: NativeIds): NativeScheme;
  health(ids: NativeIds): {
    state: "good" | "degraded" | "homeless";
    message: string;
    node?: bigint;
    reserve?: number;
  };
  canGenerate(ids: NativeIds): boolean;
  isOpen(ids: NativeIds): boolean;
  clockGap(ids: NativeIds): number;
  closeIds(ids: NativeIds): Promise<void>;

  take(sequence: NativeSequence, count: number): Promise<bigint[]>;
  takeTexts(sequence: NativeSequence, count: number): Promise<string[]>;
  closeSequence(sequence: NativeSequence): Promise<void>;
}

let loaded: Native | undefined;

/** The native library. The first call loads it, so importing the package does nothing. */
export function native(): Native {
  if (loaded === undefined) {
    loaded = load() as Native;
    loaded.watchEndOfThread();
    loaded.listen(report);
    if (process.platform === "win32" && isMainThread) {
      // A library on Windows can have no exit handler of its own.
      process.off("exit", loaded.closeAll).once("exit", loaded.closeAll);
    }
  }
  return loaded;
}

let functions: Direct | undefined;

/** The native functions that `direct.rs` calls with the least overhead. */
export function direct(): Direct {
  functions ??= native().directFunctions();
  return functions;
}

/**
 * Carries numbers and bytes to and from those functions, and holds nothing between two calls. If native code
 * touched a small array of the caller's, V8 would first move it out of the heap, which takes longer than the call.
 */
export const scratch = new ArrayBuffer(128);

/** `process.env`. In Bun, Jest and workers, it differs from the variables of the process. */
export function variables(): Variables {
  const all = Object.entries(process.env).flatMap(([name, value]): [string, string][] =>
    value === undefined ? [] : [[name, String(value)]],
  );
  // A worker with few variables must not leave the fleet's store. On Windows, names have no case.
  return { all, isComplete: isMainThread && process.platform !== "win32" };
}

const events = channel("idgen");

function report(level: string, message: string): void {
  if (events.hasSubscribers) {
    events.publish({ level, message });
  } else if (level !== "info") {
    process.emitWarning(message, "IdgenWarning");
  }
}
