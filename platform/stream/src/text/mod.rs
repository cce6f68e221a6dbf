//! Formats and parses ids with SIMD instructions, sixteen characters at a time.
//!
//! Each text form has one implementation, built from operations on a vector of 16 bytes. `x86.rs`
//! and `aarch64.rs` provide those operations. `idgen-core` has a portable version of each function,
//! and tests the two versions against each other.

mod base32;
mod decimal;
mod hex;
#[cfg_attr(target_arch = "x86_64", path = "x86.rs")]
#[cfg_attr(target_arch = "aarch64", path = "aarch64.rs")]
mod vector;

pub use vector::Vectors;
