//! A vector of 16 bytes on aarch64. `x86.rs` describes each operation.

#![expect(unsafe_code, reason = "instructions of the processor")]

use core::arch::aarch64::*;

use zerocopy::transmute;

use crate::cpu::Feature;

/// A token that proves that the processor has NEON. Its methods format and parse ids.
#[derive(Clone, Copy, Debug)]
pub struct Vectors(());

/// Calls intrinsics of NEON that take no pointer.
macro_rules! neon {
    ($call:expr) => {
        // SAFETY: only methods of `Vectors` compute with vectors, and `Vectors` exists only if the
        // processor has NEON.
        unsafe { $call }
    };
}

impl Vectors {
    /// `None` if the processor has no NEON, or if NEON is [masked](crate::cpu).
    #[must_use]
    #[inline(always)]
    pub fn detect() -> Option<Self> {
        Feature::Neon.is_used().then_some(Self(()))
    }

    #[inline(always)]
    pub(super) fn shuffle(self, bytes: Vector, indices: Vector) -> Vector {
        Vector(neon!(vqtbl1q_u8(bytes.0, indices.0)))
    }

    #[inline(always)]
    pub(super) fn weighted_pairs(self, Vector(bytes): Vector, Vector(weights): Vector) -> Vector {
        let low = neon!(vmull_u8(vget_low_u8(bytes), vget_low_u8(weights)));
        Vector(transmute!(neon!(vpaddq_u16(low, vmull_high_u8(bytes, weights)))))
    }

    #[inline(always)]
    pub(super) fn look_up(self, table: Vector, indices: Vector) -> Vector {
        self.shuffle(table, indices)
    }
}

#[derive(Clone, Copy)]
pub(super) struct Vector(uint8x16_t);

/// Defines methods of `Vector` that combine two vectors by one instruction.
macro_rules! binary {
    ($($name:ident = $intrinsic:ident;)*) => {$(
        #[inline(always)]
        pub(super) fn $name(self, other: Self) -> Self {
            let (left, right) = (transmute!(self.0), transmute!(other.0));
            Self(transmute!(neon!($intrinsic(left, right))))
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

    binary! {
        and = vandq_u8;
        or = vorrq_u8;
        sub = vsubq_u8;
        min = vminq_u8;
        equals = vceqq_u8;
        zip_low = vzip1q_u8;
        zip_high = vzip2q_u8;
        narrow = vuzp1q_u8;
        sub_lanes = vsubq_u16;
        mul_lanes = vmulq_u16;
    }

    #[inline(always)]
    pub(super) fn mul_lanes_high(self, other: Self) -> Self {
        let (left, right) = (transmute!(self.0), transmute!(other.0));
        let low = transmute!(neon!(vmull_u16(vget_low_u16(left), vget_low_u16(right))));
        let high = transmute!(neon!(vmull_high_u16(left, right)));
        Self(transmute!(neon!(vuzp2q_u16(low, high))))
    }

    #[inline(always)]
    pub(super) fn shift_lanes_right<const BITS: i32>(self) -> Self {
        Self(neon!(vreinterpretq_u8_u16(vshrq_n_u16::<BITS>(vreinterpretq_u16_u8(self.0)))))
    }

    #[inline(always)]
    pub(super) fn all_high(self) -> bool {
        neon!(vminvq_u8(self.0)) >= 0x80
    }
}
