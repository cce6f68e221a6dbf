//! SIMD routines for generating and formatting ids, behind a safe interface.
//! Users do not need this crate: it is internal to `idgen-core`.
//!
//! | item | purpose | x86-64 | aarch64 |
//! |---|---|---|---|
//! | [`write`](write()) | fills slices, bypassing the caches | AVX2 or SSE2 | ordinary stores |
//! | `keystream` | random words from AES, whose key is erased after each use | VAES or AES | AES |
//! | `text` | UUIDs, hex, base 32, decimal digits | SSSE3 | NEON |
//! | [`ascii`] | a `str` from a short buffer | any | any |
//!
//! [`cpu`] chooses the instructions at run time, so programs need no compiler flags.
//!
//! ```
//! let mut words = vec![0_u64; 1_000];
//! idgen_stream::write(&mut words, |i| 7 + i as u64);
//! assert!(words.iter().copied().eq(7..1_007));
//! ```

mod ascii;
pub mod cpu;
mod fill;
#[cfg(feature = "keystream")]
pub mod keystream;
#[cfg(any(target_arch = "x86_64", all(target_arch = "aarch64", target_endian = "little")))]
pub mod text;

pub use ascii::ascii;
pub use fill::{streams, write};

/// Runs the example in the crate's README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;
