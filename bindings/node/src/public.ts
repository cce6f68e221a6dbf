import { checkOptions, type Integer, integer, optional, text } from "./arguments.js";
import { direct, type NativePublicIds, native, variables } from "./native.js";

export interface PublicIdsOptions<IsBigint> {
  /** The scheme of the ids, or `uuid` for any version. The default is `number`: up to 64 bits. */
  scheme?: string | undefined;
  /** The keys: hexadecimal, comma-separated, newest first. The default is `IDGEN_PUBLIC_KEYS`. */
  keys?: string | undefined;
  /** Makes `decode` return `bigint`s instead of strings. */
  bigint?: IsBigint;
}

/** Encrypts the ids of one kind of entity, for use in URLs. */
export class PublicIds<IsBigint extends boolean = false> {
  readonly #native: NativePublicIds;

  constructor(prefix: string, options: PublicIdsOptions<IsBigint> = {}) {
    const isBigint = checkOptions(options, "scheme", "keys");
    const scheme = text("the scheme", options.scheme ?? "number");
    const keys = optional(text, "keys", options.keys);
    this.#native = native().publicIds(
      text("the prefix", prefix),
      scheme,
      keys,
      isBigint,
      variables(),
    );
    // Both can be passed as callbacks.
    this.encode = this.encode.bind(this);
    this.decode = this.decode.bind(this);
  }

  /** Encrypts an id, and returns its public string. */
  encode(id: Integer): string {
    return direct().encode(this.#native, typeof id === "string" ? id : integer("the id", id));
  }

  /** Decrypts a public string, and returns the id. Any invalid string throws the same `ERR_IDGEN_INVALID`. */
  decode(shown: string): IsBigint extends true ? bigint : string;
  decode(shown: string): bigint | string {
    return direct().decode(this.#native, text("the public id", shown));
  }
}
