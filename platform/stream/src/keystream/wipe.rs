//! Erases the copies of a key that a cipher leaves behind.
//!
//! The compiler copies a cipher's round keys into registers and into unnamed places on the stack.
//! From any round key, an attacker could recover the key and all random numbers made with it. So
//! this module overwrites the registers and the whole stack area that the cipher used.
//!
//! This is a best effort, because Rust does not guarantee the size of a stack frame. A test checks
//! that enough stack is overwritten, but only for the build profile that the test is compiled with.

use core::hint::black_box;

/// Bytes of stack to overwrite after this crate's own ciphers. A debug build needs more, because
/// unoptimised code has much larger frames.
#[allow(dead_code, reason = "some targets have only the portable cipher")]
pub(super) const SHALLOW: usize = if cfg!(debug_assertions) { 16 << 10 } else { 1_536 };

/// Bytes of stack to overwrite after the portable cipher.
pub(super) const DEEP: usize = if cfg!(debug_assertions) { 32 << 10 } else { 6 << 10 };

/// Runs `work`, and then overwrites the vector registers and `DEPTH` bytes of stack.
#[inline]
pub(super) fn after<const DEPTH: usize>(work: impl FnOnce()) {
    in_own_frame(work);
    registers();
    stack::<DEPTH>();
}

/// Runs `work` in a separate stack frame. Only the stack below the caller's frame is wiped, so if
/// `work` were inlined into the caller, its variables would survive.
#[inline(never)]
fn in_own_frame(work: impl FnOnce()) {
    work();
}

#[inline(never)]
fn stack<const DEPTH: usize>() {
    black_box(&mut [0_u8; DEPTH]);
}

#[inline(never)]
#[allow(unsafe_code, reason = "only assembly can name a register")]
fn registers() {
    // Clearing the lower 128 bits is enough: a function that uses AVX clears the upper halves of
    // the registers before it returns.
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    // SAFETY: every x86-64 processor has `xorps`. The instructions write only vector registers, and
    // `clobber_abi` declares all of those as overwritten.
    unsafe {
        core::arch::asm!(
            ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15",
            r"xorps xmm\n, xmm\n",
            ".endr",
            clobber_abi("sysv64"),
            options(nomem, nostack, preserves_flags),
        );
    }
    #[cfg(all(target_arch = "x86_64", not(miri)))]
    if is_x86_feature_detected!("avx512vl") {
        // SAFETY: the processor has AVX-512 with its 16 further registers, as checked above.
        // `clobber_abi` declares those as overwritten too.
        unsafe {
            core::arch::asm!(
                ".irp n, 16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31",
                r"vpxord xmm\n, xmm\n, xmm\n",
                ".endr",
                clobber_abi("sysv64"),
                options(nomem, nostack, preserves_flags),
            );
        }
    }
    #[cfg(all(target_arch = "aarch64", target_feature = "neon", not(miri)))]
    // SAFETY: the target has NEON. The instructions write only vector registers, and `clobber_abi`
    // declares all of those as overwritten.
    unsafe {
        core::arch::asm!(
            ".irp n, 0,1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,\
             16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31",
            r"movi d\n, #0",
            ".endr",
            clobber_abi("C"),
            options(nomem, nostack, preserves_flags),
        );
    }
}
