// Checks arguments, so that no number is rounded and no option is lost on its way to Rust.

/** The `code` of an error from idgen. */
export type ErrorCode =
  /** An argument, configuration file or environment variable is invalid. */
  | "ERR_IDGEN_INVALID"
  /** No id is available at the moment. A retry may help. */
  | "ERR_IDGEN_UNAVAILABLE"
  /** An operator must act, for example because a sequence is stopped. */
  | "ERR_IDGEN_REFUSED"
  /** The handle was closed. */
  | "ERR_IDGEN_CLOSED"
  /** idgen has a bug. */
  | "ERR_IDGEN_INTERNAL";

/** The result of {@link errorKind}. */
export type ErrorKind = "invalid" | "unavailable" | "refused" | "closed" | "internal";

/** An error from idgen. */
export interface IdgenError extends Error {
  code: ErrorCode;
}

/** Returns whether a caught value is an error from idgen. */
export function isIdgenError(error: unknown): error is IdgenError {
  // `instanceof` would fail in a test runner that gives each file its own `Error`.
  return String((error as IdgenError | undefined)?.code).startsWith("ERR_IDGEN_");
}

/**
 * Returns how to react to an error: its `code` in lower case, without `ERR_IDGEN_`. For an error from
 * another library that has no `code`, it returns `undefined`.
 *
 * A `catch` callback can receive any error, so the result's type is then not `ErrorKind`. Check the error
 * with {@link isIdgenError} first, or write `errorKind(error as IdgenError)`.
 */
export function errorKind(error: IdgenError): ErrorKind;
export function errorKind(error: unknown): string | undefined;
// For a callback, as in `errors.map(errorKind)`, TypeScript looks only at the last signature.
export function errorKind(error: IdgenError): ErrorKind;
export function errorKind(error: unknown): string | undefined {
  const { code } = (error ?? {}) as { code?: unknown };
  if (typeof code !== "string") {
    return undefined;
  }
  return code.replace("ERR_IDGEN_", "").toLowerCase();
}

/** An integer. A `number` must be a safe integer, and a string must contain only digits. */
export type Integer = number | bigint | string;

/** Chooses the type of ids, and of all other numbers that can have more than 53 bits. */
export interface BigIntOption {
  /** Return `bigint`s instead of strings. */
  bigint?: boolean | undefined;
}

const UNPAIRED_SURROGATE = /\p{Surrogate}/u;

export function invalid(message: string): IdgenError {
  return Object.assign(new TypeError(message), { code: "ERR_IDGEN_INVALID" as const });
}

/** `instanceof` alone would fail on a value from another frame, or from a test runner's context. */
export function isDate(value: unknown): value is Date {
  return value instanceof Date || Object.prototype.toString.call(value) === "[object Date]";
}

export function isUint8Array(value: unknown): value is Uint8Array {
  return (
    value instanceof Uint8Array ||
    (ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === "[object Uint8Array]")
  );
}

export function integer(name: string, value: Integer): bigint {
  const isDigits = typeof value === "string" && /^\d{1,39}$/.test(value);
  if (typeof value === "bigint" || isDigits || Number.isSafeInteger(value)) {
    return BigInt(value);
  }
  throw invalid(`${name} must be a safe integer, a bigint or a string of digits`);
}

export function count(name: string, value: number): number {
  if (Number.isInteger(value) && value >= 0 && value < 2 ** 32) {
    return value;
  }
  throw invalid(`${name} must be an integer from 0 to 2^32 - 1`);
}

export function string(name: string, value: string): string {
  if (typeof value !== "string") {
    throw invalid(`${name} must be a string, not ${value === null ? "null" : typeof value}`);
  }
  return value;
}

/** Node's conversion to UTF-8 replaces each unpaired surrogate, which would make different strings equal. */
export function text(name: string, value: string): string {
  if (UNPAIRED_SURROGATE.test(string(name, value))) {
    throw invalid(`${name} contains an unpaired surrogate, so it cannot be encoded as UTF-8`);
  }
  return value;
}

export function optional<T, R>(
  check: (name: string, value: T) => R,
  name: string,
  value: T | undefined,
): R | undefined {
  return value === undefined ? undefined : check(name, value);
}

/**
 * Refuses an unknown option, and returns the option `bigint`. A misspelt `store` would otherwise put
 * each replica on its own folder.
 */
export function checkOptions(options: BigIntOption, ...others: string[]): boolean {
  const known = [...others, "bigint"];
  if (typeof options !== "object" || options === null) {
    throw invalid(`the options must be an object; its keys can be ${known.join(", ")}`);
  }
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined) {
    throw invalid(`${JSON.stringify(unknown)} is not an option; use ${known.join(", ")}`);
  }
  return Boolean(options.bigint);
}

/** A number as the caller has asked for it: as a `bigint`, or in decimal digits. */
export function shown<T>(value: bigint | undefined, isBigint: boolean): T | null {
  return value === undefined ? null : ((isBigint ? value : String(value)) as T);
}
