// The text forms of the built-in schemes, as `idgen-core/src/text` defines them.

/** Converts between an id's number and its text. */
export interface Form {
  /** Matches the texts that `read` accepts. The number can still be too large for a scheme. */
  pattern: RegExp;
  read(text: string): bigint;
  write(id: bigint): string;
}

export const CROCKFORD = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";

export const decimal: Form = { pattern: /^(0|[1-9]\d{0,19})$/, read: BigInt, write: String };

export const hex: Form = {
  pattern: /^[\da-f]{32}$/i,
  read: (text) => BigInt(`0x${text}`),
  write: (id) => id.toString(16).padStart(32, "0"),
};

export const uuid: Form = {
  pattern: /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i,
  read: (text) => hex.read(text.replace(/-/g, "")),
  write: (id) => hex.write(id).replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-"),
};

/** Crockford's base 32 of 128 bits. It reads I and L as 1, and O as 0. */
export const base32: Form = {
  pattern: /^[0-7ilo][\da-tv-z]{25}$/i,
  read(text) {
    const digits = [...text.toUpperCase().replace(/[IL]/g, "1").replace(/O/g, "0")];
    return digits.reduce((id, digit) => (id << 5n) | BigInt(CROCKFORD.indexOf(digit)), 0n);
  },
  write(id) {
    const digits = id.toString(32).padStart(26, "0");
    return digits.replace(/[a-v]/g, (digit) => CROCKFORD.charAt(Number.parseInt(digit, 32)));
  },
};

/** The number of these bytes, the highest first. */
export function numberOf(bytes: Uint8Array): bigint {
  return bytes.reduce((id, byte) => (id << 8n) | BigInt(byte), 0n);
}
