// Loads the native library, and declares what `bindings/node/native` exports.

import { channel } from "node:diagnostics_channel";
import { isMainThread } from "node:worker_threads";
import { load } from "./library.js";

export interface NativeIds {
  generateFunction(): () => string | bigint;
  generateBatch(count: number): (string | bigint)[];
  tryGenerate(): string | bigint | null;
  generateBatchAsync(count: number): Promise<(string | bigint)[]>;
  generateFor(shard: bigint): string | bigint;
  tryGenerateFor(shard: bigint): string | bigint | null;
  withField(name: string, value: bigint): NativeIds;
  tryObserve(id: bigint): boolean;
  observe(id: bigint): void;
  observeAsync(id: bigint): Promise<void>;
  scheme(): NativeScheme;
  health(): {
    state: "good" | "degraded" | "homeless";
    message: string;
    node?: bigint;
    reserve?: number;
  };
  canGenerate(): boolean;
  isOpen(): boolean;
  clockGap(): number;
  close(): Promise<void>;
}

export interface NativeScheme {
  name(): string;
  bits(): 64 | 128;
  parse(text: string, form?: string): bigint;
  format(id: bigint, form?: string): string;
  formatPrefixed(prefix: string, id: bigint): string;
  parsePrefixed(text: string, prefix: string): bigint;
  isValid(id: string | bigint): boolean;
  time(id: bigint): number;
  inspect(id: bigint): {
    scheme: string;
    text: string;
    time?: number;
    node?: bigint;
    sequence?: bigint;
    fields: [string, bigint][];
  };
  toBytes(id: bigint): number[];
  readBytes(bytes: Uint8Array): bigint;
  at(nanos: bigint): bigint;
  shardOfKey(key: Uint8Array): bigint;
  between(fromNanos: bigint, toNanos: bigint): [bigint, bigint] | null;
}

export interface NativeSequence {
  tryTake(count: number): bigint[] | null;
  tryTakeTexts(count: number): string[] | null;
  take(count: number): Promise<bigint[]>;
  takeTexts(count: number): Promise<string[]>;
  close(): Promise<void>;
}

export interface NativePublicIds {
  encode(id: string | bigint): string;
  decode(text: string, isBigint: boolean): string | bigint;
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
  findScheme(scheme: string): NativeScheme;
  publicIds(
    prefix: string,
    scheme: string,
    keys: string | undefined,
    variables: Variables,
  ): NativePublicIds;
  schemeNames(): string[];
  uuidOfName(version: number, namespace: string, name: Uint8Array): string;
  timeOfText(text: string): number;
  typeid(prefix: string, uuid: string): string;
  parseTypeid(text: string, prefix?: string): [string, string];
  openSequence(
    name: string,
    store: string | undefined,
    createAt: bigint | undefined,
    variables: Variables,
  ): Promise<NativeSequence>;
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
