//! Implements 16-byte vectors on x86-64. A *lane* is a little-endian number of two bytes.

#![expect(unsafe_code, reason = "instructions of the processor")]

use core::arch::x86_64::*;

use zerocopy::transmute;

use crate::cpu::Feature;

/// A token that proves that the processor has SSSE3. Its methods format and parse ids.
///
/// # Example
/// ```
/// if let Some(vectors) = idgen_stream::text::Vectors::detect() {
///     assert_eq!(&vectors.write_uuid(42), b"00000000-0000-0000-0000-00000000002a");
/// }
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Vectors(());

/// Defines a method of `Vectors` that is one instruction of SSSE3.
///
/// The method uses inline assembly instead of the intrinsic, for speed. Its callers are compiled
/// for any x86-64 processor, and the compiler does not inline an SSSE3 intrinsic into such code.
/// The resulting function call would be a large part of the time to convert an id. Assembly can be
/// inlined anywhere.
macro_rules! ssse3 {
    ($(#[$doc:meta])* $name:ident, $instruction:literal, $intrinsic:ident) => {
        $(#[$doc])*
        #[inline(always)]
        pub(super) fn $name(self, Vector(mut left): Vector, Vector(right): Vector) -> Vector {
            // SAFETY: `self` exists only if the processor has SSSE3. The instruction touches only
            // its two registers. The assembly is not marked `pure`, so the compiler cannot move it
            // ahead of the check for SSSE3.
            unsafe {
                if cfg!(target_feature = "ssse3") {
                    left = $intrinsic(left, right);
                } else {
                    core::arch::asm!(
                        concat!($instruction, " {}, {}"),
                        inout(xmm_reg) left,
                        in(xmm_reg) right,
                        options(nomem, nostack, preserves_flags),
                    );
                }
            }
            Vector(left)
        }
    };
}

impl Vectors {
    /// Returns `Some` if the processor has SSSE3 and [`IDGEN_CPU_MASK`](crate::cpu) does not
    /// disable it.
    #[must_use]
    #[inline(always)]
    pub fn detect() -> Option<Self> {
        Feature::Ssse3.is_used().then_some(Self(()))
    }

    ssse3! {
        /// Picks bytes from the left vector, using the bytes of the right vector as indices. An
        /// index of 128 or more gives 0. Avoid indices from 16 to 127, because x86-64 and aarch64
        /// give different results for them.
        shuffle, "pshufb", _mm_shuffle_epi8
    }

    ssse3! {
        /// Multiplies each byte of the left vector by the matching byte of the right vector (its
        /// weight). Then adds each pair of neighbouring products into a 16-bit lane. The weights
        /// must be below 64.
        weighted_pairs, "pmaddubsw", _mm_maddubs_epi16
    }

    /// As `shuffle`, but every index of 16 or more gives 0.
    #[inline(always)]
    pub(super) fn look_up(self, table: Vector, indices: Vector) -> Vector {
        self.shuffle(table, indices.saturating_add(Vector::splat(0x70)))
    }
}

#[derive(Clone, Copy)]
pub(super) struct Vector(__m128i);

/// Defines methods of `Vector` that combine two vectors by one instruction of SSE2.
macro_rules! sse2 {
    ($($(#[$doc:meta])* $name:ident = $intrinsic:ident;)*) => {$(
        $(#[$doc])*
        #[inline(always)]
        pub(super) fn $name(self, other: Self) -> Self {
            // SAFETY: every x86-64 processor has SSE2.
            Self(unsafe { $intrinsic(self.0, other.0) })
        }
    )*};
}

impl Vector {
    #[inline(always)]
    pub(super) fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(transmute!(bytes))
    }

    #[inline(always)]
    pub(super) fn from_lanes(lanes: [u16; 8]) -> Self {
        Self(transmute!(lanes))
    }

    #[inline(always)]
    pub(super) fn splat(byte: u8) -> Self {
        Self::from_bytes([byte; 16])
    }

    #[inline(always)]
    pub(super) fn bytes(self) -> [u8; 16] {
        transmute!(self.0)
    }

    sse2! {
        and = _mm_and_si128;
        or = _mm_or_si128;
        sub = _mm_sub_epi8;
        saturating_add = _mm_adds_epu8;
        min = _mm_min_epu8;
        /// 255 where the bytes are equal, and 0 elsewhere.
        equals = _mm_cmpeq_epi8;
        /// The first eight bytes of both vectors, interleaved.
        zip_low = _mm_unpacklo_epi8;
        /// The last eight bytes of both vectors, interleaved.
        zip_high = _mm_unpackhi_epi8;
        /// Packs the 16-bit lanes of both vectors into one byte each. Each lane must be below 256.
        narrow = _mm_packus_epi16;
        sub_lanes = _mm_sub_epi16;
        /// The lower 16 bits of each product.
        mul_lanes = _mm_mullo_epi16;
        /// The upper 16 bits of each product.
        mul_lanes_high = _mm_mulhi_epu16;
    }

    #[inline(always)]
    pub(super) fn shift_lanes_right<const BITS: i32>(self) -> Self {
        // SAFETY: every x86-64 processor has SSE2.
        Self(unsafe { _mm_srli_epi16::<BITS>(self.0) })
    }

    /// Whether every byte is 128 or more.
    #[inline(always)]
    pub(super) fn all_high(self) -> bool {
        // SAFETY: every x86-64 processor has SSE2.
        unsafe { _mm_movemask_epi8(self.0) == 0xFFFF }
    }
}
