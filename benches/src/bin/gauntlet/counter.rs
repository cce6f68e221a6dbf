//! Gives this thread a faulty time-stamp counter.
//!
//! Linux can turn each `rdtsc` into a signal, whose handler then supplies the count. The kernel's own
//! code for the clocks still gets the real one.

use std::ffi::{c_int, c_void};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// Each turns the real count and the number of the reading into the count to show.
pub const FAULTS: [fn(u64, u64) -> u64; 3] = [
    |real, reading| real ^ (reading / 7 % 4) << 40,
    |_, reading| reading.min(3),
    |real, reading| real + reading / 3 % 2 * 500_000,
];

static FAULT: AtomicU64 = AtomicU64::new(0);
static READINGS: AtomicU64 = AtomicU64::new(0);

/// Runs `work` with the fault of this index. Returns how often the counter was read.
pub fn with_fault(index: usize, work: impl FnOnce()) -> u64 {
    FAULT.store(index as u64, Relaxed);
    // SAFETY: all zeros is a valid action, and the handler has the type that the flag asks for.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        (action.sa_sigaction, action.sa_flags) = (emulate as *const () as usize, libc::SA_SIGINFO);
        libc::sigaction(libc::SIGSEGV, &raw const action, std::ptr::null_mut());
    }
    set_mode(libc::PR_TSC_SIGSEGV);
    work();
    set_mode(libc::PR_TSC_ENABLE);
    READINGS.swap(0, Relaxed)
}

fn set_mode(mode: c_int) {
    // SAFETY: this option takes one integer.
    unsafe { libc::prctl(libc::PR_SET_TSC, i64::from(mode)) };
}

unsafe extern "C" fn emulate(_: c_int, _: *mut libc::siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the thread's registers, and the code at their address is readable.
    unsafe {
        let registers = &mut (*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs;
        let at = registers[libc::REG_RIP as usize].cast_unsigned();
        registers[libc::REG_RIP as usize] += match *(at as *const [u8; 3]) {
            [0x0f, 0x31, _] => 2,    // rdtsc
            [0x0f, 0x01, 0xf9] => 3, // rdtscp
            _ => libc::abort(),
        };
        set_mode(libc::PR_TSC_ENABLE);
        let mut count = std::arch::x86_64::_rdtsc();
        set_mode(libc::PR_TSC_SIGSEGV);
        if at.wrapping_sub(libc::getauxval(libc::AT_SYSINFO_EHDR)) > 1 << 16 {
            count = FAULTS[FAULT.load(Relaxed) as usize](count, READINGS.fetch_add(1, Relaxed));
        }
        registers[libc::REG_RAX as usize] = (count & 0xffff_ffff).cast_signed();
        registers[libc::REG_RDX as usize] = (count >> 32).cast_signed();
    }
}
