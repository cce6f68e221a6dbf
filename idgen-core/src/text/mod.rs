//! String encodings for ids, called *text forms*.
//!
//! ```
//! use idgen_core::text::Form;
//!
//! let text = Form::Base32.encode(1_541_815_603_606_036_480_u64);
//! assert_eq!(text, "1ASD13XH1F800");
//! assert_eq!(Form::Base32.decode::<u64>(&text), Ok(1_541_815_603_606_036_480));
//! ```
//!
//! A [`Form`] is an alphabet and a rule for the width. [`Form::encode`] writes an integer into a
//! [`TextBuf`] on the stack. [`Form::decode`] reads it back, or returns a [`ParseError`] that names
//! the wrong character.
//!
//! | form | alphabet | 64 bits | 128 bits | sorts |
//! |---|---|---|---|---|
//! | [`Decimal`](Form::Decimal) | 0-9 | 1 to 20 characters | 1 to 39 | no |
//! | [`Hex`](Form::Hex) | 0-9, a-f | 16 | 32 | yes |
//! | [`Base32`](Form::Base32) | 0-9, A-Z except I, L, O, U | 13 | 26 | yes |
//! | [`Base58`](Form::Base58) | letters and digits except 0, I, O, l | 11 | 22 | yes |
//! | [`Base62`](Form::Base62) | 0-9, A-Z, a-z | 11 | 22 | yes |
//! | [`Uuid`](Form::Uuid) | 0-9, a-f, hyphens | 36 | 36 | yes |
//!
//! Each integer has exactly one string in each form, with two exceptions. Hex, UUIDs and base 32
//! are accepted in either case. Base 32 also reads `I` and `L` as 1, and `O` as 0, as Crockford
//! specifies.
//!
//! Parsing is strict: it rejects signs, whitespace, separators other than a UUID's hyphens, and
//! strings of the wrong length. A number that is too large for the integer type is an error, and is
//! never truncated. No input causes a panic.
//!
//! This module never allocates, and does not interpret the bits of an integer.
//!
//! # Source
//! - Hex: RFC 9562, section 4, for the lower case.
//! - Base 32: Douglas Crockford, ["Base 32"]. The fixed width, and the rule that too large a number
//!   is an error, come from the [ULID specification].
//! - Base 58: Bitcoin Core, `src/base58.cpp`.
//! - Base 62: [KSUID], `base62.go`.
//!
//! ["Base 32"]: https://www.crockford.com/base32.html
//! [ULID specification]: https://github.com/ulid/spec
//! [KSUID]: https://github.com/segmentio/ksuid
//!
//! # Code map
//! Base 32, 58 and 62 use one algorithm (`radix.rs`) with three alphabets. The text of a UUID is
//! hex with hyphens.
//!
//! The decoders only detect that a string is invalid. `diagnosis.rs` then finds the reason, off the
//! fast path.
//!
//! Hex, UUIDs, ULIDs and decimal use the vector instructions of `idgen-stream` if the CPU has them.
//! Otherwise they use the portable code in each form's file.

mod base32;
mod base58;
mod base62;
mod buffer;
mod decimal;
mod decode;
mod diagnosis;
mod error;
mod form;
mod hex;
mod radix;
mod uuid;
mod vectors;

pub use buffer::TextBuf;
pub(crate) use buffer::ascii;
pub use error::ParseError;
pub use form::Form;

#[cfg(test)]
mod agreement;
#[cfg(test)]
mod properties;
