//! Fills slices with the processor's streaming stores, which bypass the caches.
//!
//! An ordinary store to memory that is not in a cache first fetches its cache line. So filling a
//! slice that is larger than the caches moves every byte twice. A streaming store writes whole
//! lines without fetching them. That halves the traffic and leaves the contents of the caches
//! alone. Afterwards no part of the slice is in a cache, so use this only for slices that are
//! larger than the caches.
//!
//! Only 8-byte values are streamed, and only on x86-64. Values of other sizes are written by
//! ordinary stores, because assembling them into whole cache lines takes longer than writing them
//! directly.
//!
//! # Source
//! Intel 64 and IA-32 Architectures Software Developer's Manual, volume 1, section 10.4.6.2,
//! "Caching of Temporal vs. Non-Temporal Data".

use zerocopy::IntoBytes;

/// Whether [`write`](write()) uses streaming stores for this type on this processor. If not,
/// `write` is a plain loop, and the caller's own code may be faster.
#[must_use]
#[inline]
pub fn streams<T>() -> bool {
    cfg!(all(target_arch = "x86_64", not(miri))) && size_of::<T>() == 8
}

/// Writes `at(0)`, `at(1)` and so on into a slice, bypassing the caches.
///
/// Use this function only for slices that are larger than the caches, because the values are in no
/// cache afterwards. The caller needs no extra fence to pass the slice to another thread.
#[inline]
pub fn write<T: Copy + IntoBytes>(out: &mut [T], at: impl Fn(usize) -> T) {
    #[cfg(target_arch = "x86_64")]
    if streams::<T>() {
        return x86::write(out, at);
    }
    write_through(out, 0, at);
}

/// Writes `at(first)`, `at(first + 1)` and so on with ordinary stores.
#[inline]
fn write_through<T>(out: &mut [T], first: usize, at: impl Fn(usize) -> T) {
    for (i, slot) in out.iter_mut().enumerate() {
        *slot = at(first + i);
    }
}

#[cfg(target_arch = "x86_64")]
mod x86 {
    use core::arch::x86_64::{__m128i, __m256i, _mm_sfence, _mm_stream_si128, _mm256_stream_si256};
    use core::array;

    use zerocopy::IntoBytes;

    use super::write_through;
    use crate::cpu::Feature;

    /// Bytes of a cache line.
    const LINE: usize = 64;

    /// Number of 8-byte values in a cache line.
    const VALUES: usize = LINE / 8;

    /// Runs a store fence when it is dropped. This orders the streaming stores before later writes,
    /// even if the caller's closure panics.
    struct Fence;

    impl Drop for Fence {
        fn drop(&mut self) {
            #[expect(unsafe_code, reason = "an intrinsic of the processor")]
            // SAFETY: every x86-64 processor has this instruction.
            unsafe {
                _mm_sfence();
            }
        }
    }

    /// A vector type that has a streaming store. Every bit pattern is a valid value of the type.
    #[expect(unsafe_code, reason = "a streaming store goes through a pointer")]
    trait Vector: Copy {
        /// # Safety
        /// `to` must be aligned and valid for writing, the processor must have vectors of this
        /// size, and a fence must follow before the memory is used again.
        unsafe fn stream(self, to: *mut Self);
    }

    #[expect(unsafe_code, reason = "a streaming store goes through a pointer")]
    impl Vector for __m128i {
        #[inline(always)]
        unsafe fn stream(self, to: *mut Self) {
            // SAFETY: the intrinsic has the same conditions as this method.
            unsafe { _mm_stream_si128(to, self) }
        }
    }

    #[expect(unsafe_code, reason = "a streaming store goes through a pointer")]
    impl Vector for __m256i {
        #[inline(always)]
        unsafe fn stream(self, to: *mut Self) {
            // SAFETY: the intrinsic has the same conditions as this method.
            unsafe { _mm256_stream_si256(to, self) }
        }
    }

    /// Writes a slice with the widest vectors in use.
    #[inline]
    #[expect(unsafe_code, reason = "not every processor has these instructions")]
    pub(super) fn write<T: Copy + IntoBytes>(out: &mut [T], at: impl Fn(usize) -> T) {
        #[target_feature(enable = "avx2")]
        fn with_avx2<T: Copy + IntoBytes>(out: &mut [T], at: impl Fn(usize) -> T) {
            // SAFETY: this function runs only with AVX2, whose vectors have 32 bytes.
            unsafe { write_lines::<__m256i, T>(out, at) }
        }

        if Feature::Avx2.is_used() {
            // SAFETY: the processor has AVX2, as checked above.
            unsafe { with_avx2(out, at) }
        } else {
            // SAFETY: every x86-64 processor has vectors of 16 bytes.
            unsafe { write_lines::<__m128i, T>(out, at) }
        }
    }

    /// Streams the whole cache lines of a slice. An incomplete first or last line is written by
    /// ordinary stores.
    ///
    /// # Safety
    /// The processor must have vectors of the type `V`.
    #[inline(always)]
    #[expect(unsafe_code, reason = "a streaming store goes through a pointer")]
    unsafe fn write_lines<V: Vector, T: Copy + IntoBytes>(out: &mut [T], at: impl Fn(usize) -> T) {
        assert!(size_of::<[T; VALUES]>() == LINE, "the values must fill a line exactly");
        let before = out.as_ptr().align_offset(LINE).min(out.len());
        let (head, rest) = out.split_at_mut(before);
        let (lines, tail) = rest.as_chunks_mut::<VALUES>();
        let after = before + lines.len() * VALUES;
        write_through(head, 0, &at);
        let fence = Fence;
        for (i, line) in lines.iter_mut().enumerate() {
            let values: [T; VALUES] = array::from_fn(|k| at(before + i * VALUES + k));
            let (from, to) = (values.as_ptr().cast::<V>(), line.as_mut_ptr().cast::<V>());
            for k in 0..LINE / size_of::<V>() {
                // SAFETY: `values` and `line` both have the size of a line, so vector `k` lies
                // within them. No byte of `values` is uninitialized (`IntoBytes`). `line` is
                // borrowed exclusively, and is aligned because the slice was cut at a cache line.
                // Its old values need no drop (`Copy`). The fence runs before the borrow ends.
                unsafe { from.add(k).read_unaligned().stream(to.add(k)) };
            }
        }
        drop(fence);
        write_through(tail, after, &at);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Fills `from..to` of a slice of `len` values, and checks that nothing else changes. The range
    /// may start and end anywhere in a cache line.
    fn check_fill<T>(len: usize, from: usize, to: usize, at: impl Fn(usize) -> T + Copy)
    where
        T: Copy + IntoBytes + Default + PartialEq + core::fmt::Debug,
    {
        let mut out = vec![T::default(); len];
        write(&mut out[from..to], at);
        for (i, value) in out.iter().enumerate() {
            let expected = if (from..to).contains(&i) { at(i - from) } else { T::default() };
            assert_eq!(*value, expected, "{i} of {from}..{to}");
        }
    }

    proptest! {
        #[test]
        fn writes_the_given_values_and_nothing_else(
            len in 0_usize..200, ends in any::<(prop::sample::Index, prop::sample::Index)>(),
            base: u64,
        ) {
            let (one, other) = (ends.0.index(len + 1), ends.1.index(len + 1));
            let (from, to) = (one.min(other), one.max(other));
            check_fill(len, from, to, |i| base.wrapping_add(i as u64));
            check_fill(len, from, to, |i| (base ^ i as u64).to_be_bytes());
            // These sizes are not streamed.
            check_fill(len, from, to, |i| base as u32 ^ i as u32);
            check_fill(len, from, to, |i| u128::from(base).wrapping_mul(i as u128 + 1));
            check_fill(len, from, to, |i| [base as u8, i as u8, 1]);
        }
    }

    /// A thread that receives the slice through a channel must see the streamed values.
    #[test]
    fn another_thread_sees_the_values() {
        let (give, take) = std::sync::mpsc::channel::<Vec<u64>>();
        let reader = std::thread::spawn(move || {
            for (round, words) in take.iter().enumerate() {
                assert!(words.iter().enumerate().all(|(i, word)| *word == (round + i) as u64));
            }
        });
        for round in 0..100 {
            let mut words = vec![0; 1_000];
            write(&mut words, |i| (round + i) as u64);
            give.send(words).unwrap();
        }
        drop(give);
        reader.join().unwrap();
    }

    #[test]
    fn after_a_panic_the_slice_holds_old_and_new_values() {
        let mut words = vec![1_u64; 100];
        let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            write(&mut words, |i| if i == 50 { panic!("enough") } else { 2 });
        }));
        assert!(ended.is_err());
        assert!(words.iter().all(|word| matches!(word, 1 | 2)));
        assert_eq!(words[99], 1);
    }
}
