//! Provides `Vectors`, the SIMD routines for encoding and decoding.
//!
//! They exist for x86-64 and little-endian aarch64, and they need `std` to detect the CPU's
//! features. All other builds get a stub.

#[cfg(all(
    feature = "std",
    any(target_arch = "x86_64", all(target_arch = "aarch64", target_endian = "little"))
))]
pub(super) use idgen_stream::text::Vectors;

// The import above takes precedence over this glob import.
#[allow(unused_imports, reason = "used only by builds without vector instructions")]
pub(super) use absent::*;

#[allow(dead_code, reason = "used only by builds without vector instructions")]
mod absent {
    /// A type without values, so that the compiler removes the vector paths.
    #[derive(Clone, Copy)]
    pub(in crate::text) enum Vectors {}

    impl Vectors {
        #[inline(always)]
        pub(crate) fn detect() -> Option<Self> {
            None
        }

        pub(crate) fn write_hex(self, _: u128) -> [u8; 32] {
            match self {}
        }

        pub(crate) fn read_hex(self, _: &[u8; 32]) -> Option<u128> {
            match self {}
        }

        pub(crate) fn write_uuid(self, _: u128) -> [u8; 36] {
            match self {}
        }

        pub(crate) fn read_uuid(self, _: &[u8; 36]) -> Option<u128> {
            match self {}
        }

        pub(crate) fn write_base32(self, _: u128) -> [u8; 32] {
            match self {}
        }

        pub(crate) fn read_base32(self, _: &[u8; 26]) -> Option<u128> {
            match self {}
        }

        pub(crate) fn write_decimal(self, _: u64) -> ([u8; 32], u8) {
            match self {}
        }
    }
}
