//! Defines the integer type that holds an id, so that the same code serves 64 and 128 bits.

use core::fmt::{Binary, Debug, Display, LowerHex};
use core::hash::Hash;
use core::ops::{Add, BitAnd, BitOr, Shl, Shr};

/// An unsigned integer that holds one id. Only [`u64`] and [`u128`] implement it.
///
/// # Example
/// ```
/// use idgen_core::Word;
///
/// assert_eq!(u64::from_u128(7), Some(7));
/// assert_eq!(u64::from_u128(1 << 64), None); // too large: never cut off
/// assert_eq!(<u128 as Word>::BITS, 128);
/// ```
pub trait Word:
    sealed::Sealed
    + Copy
    + Debug
    + Default
    + Display
    + Binary
    + LowerHex
    + Eq
    + Ord
    + Hash
    + Send
    + Sync
    + Unpin
    + From<u64>
    + Into<u128>
    + Add<Output = Self>
    + BitAnd<Output = Self>
    + BitOr<Output = Self>
    + Shl<u32, Output = Self>
    + Shr<u32, Output = Self>
    + 'static
{
    /// The width of the integer in bits: 64 or 128.
    const BITS: u32;

    /// The byte array that represents the integer: `[u8; 8]` or `[u8; 16]`.
    type Bytes: Copy + Debug + Default + Ord + AsRef<[u8]> + AsMut<[u8]> + Send + Sync + 'static;

    /// Returns the integer as big-endian bytes.
    #[must_use]
    fn to_big_endian(self) -> Self::Bytes;

    /// Creates an integer from big-endian bytes.
    #[must_use]
    fn from_big_endian(bytes: Self::Bytes) -> Self;

    /// Returns `bits << at` as a word. Bits that do not fit in the word are discarded.
    #[must_use]
    fn place(bits: u64, at: u32) -> Self;

    /// Returns `self + other`, wrapping modulo 2^[`BITS`](Self::BITS).
    #[must_use]
    fn plus(self, other: Self) -> Self;

    /// Returns `self - other`, wrapping modulo 2^[`BITS`](Self::BITS).
    #[must_use]
    fn minus(self, other: Self) -> Self;

    /// Returns the upper and the lower 64 bits. For a 64-bit word the upper half is 0.
    #[must_use]
    fn halves(self) -> [u64; 2];

    /// Creates an integer from its upper and lower 64 bits. A `u64` uses only the lower half.
    #[must_use]
    fn of_halves(halves: [u64; 2]) -> Self;

    /// Converts a `u128`, or returns `None` if it does not fit.
    fn from_u128(value: u128) -> Option<Self>;
}

/// A type that can be copied as raw bytes. Very large batches of ids need this, because they are
/// written straight to memory, bypassing the CPU caches.
#[cfg(feature = "std")]
pub trait Plain: Copy + zerocopy::IntoBytes {}

#[cfg(feature = "std")]
impl<T: Copy + zerocopy::IntoBytes> Plain for T {}

/// The element type of a batch of ids. Without `std`, batches are never copied as raw bytes, so any
/// `Copy` type qualifies.
#[cfg(not(feature = "std"))]
pub trait Plain: Copy {}

#[cfg(not(feature = "std"))]
impl<T: Copy> Plain for T {}

impl Word for u64 {
    const BITS: u32 = u64::BITS;

    type Bytes = [u8; 8];

    #[inline]
    fn to_big_endian(self) -> [u8; 8] {
        self.to_be_bytes()
    }

    #[inline]
    fn from_big_endian(bytes: [u8; 8]) -> Self {
        Self::from_be_bytes(bytes)
    }

    #[inline]
    fn place(bits: u64, at: u32) -> Self {
        bits << at
    }

    #[inline]
    fn plus(self, other: Self) -> Self {
        self.wrapping_add(other)
    }

    #[inline]
    fn minus(self, other: Self) -> Self {
        self.wrapping_sub(other)
    }

    #[inline]
    fn halves(self) -> [u64; 2] {
        [0, self]
    }

    #[inline]
    fn of_halves([_, low]: [u64; 2]) -> Self {
        low
    }

    #[inline]
    fn from_u128(value: u128) -> Option<Self> {
        Self::try_from(value).ok()
    }
}

impl Word for u128 {
    const BITS: u32 = u128::BITS;

    type Bytes = [u8; 16];

    #[inline]
    fn to_big_endian(self) -> [u8; 16] {
        self.to_be_bytes()
    }

    #[inline]
    fn from_big_endian(bytes: [u8; 16]) -> Self {
        Self::from_be_bytes(bytes)
    }

    #[inline]
    fn place(bits: u64, at: u32) -> Self {
        // Shift the two halves separately, because a general 128-bit shift takes as long as all the
        // other work for an id. The branch is cheap: `at` is constant for a layout, so the CPU
        // predicts it.
        if at >= 64 {
            return Self::from(bits << (at - 64)) << 64;
        }

        let low = bits << at;
        let high = (bits >> 1) >> (63 - at);
        Self::from(high) << 64 | Self::from(low)
    }

    #[inline]
    fn plus(self, other: Self) -> Self {
        self.wrapping_add(other)
    }

    #[inline]
    fn minus(self, other: Self) -> Self {
        self.wrapping_sub(other)
    }

    #[inline]
    #[expect(clippy::cast_possible_truncation, reason = "the lower half is meant")]
    fn halves(self) -> [u64; 2] {
        [(self >> 64) as u64, self as u64]
    }

    #[inline]
    fn of_halves([high, low]: [u64; 2]) -> Self {
        Self::from(high) << 64 | Self::from(low)
    }

    #[inline]
    fn from_u128(value: u128) -> Option<Self> {
        Some(value)
    }
}

mod sealed {
    pub trait Sealed: super::Plain {}
    impl Sealed for u64 {}
    impl Sealed for u128 {}
}
