//! Decides whether the call for the clock's state is safe.
//!
//! A process cannot read its own filter of system calls. So it cannot tell whether the filter allows
//! a call, refuses it, or kills the process for it.

use std::sync::atomic::{AtomicU8, Ordering};

/// The variable with which an operator says that the filter does not kill for `adjtimex`.
const VARIABLE: &str = "IDGEN_ASK_TIME_SERVICE";

const UNREAD: u8 = 0;
const TOLD: u8 = 1;
const NOT_TOLD: u8 = 2;

/// What the variable said when it was first needed. A background thread asks again and again, and
/// reading the environment there could race with a `setenv` of the program. The value guards no other
/// memory, so `Relaxed` is enough.
static SETTING: AtomicU8 = AtomicU8::new(UNREAD);

pub(crate) fn may_ask() -> bool {
    !is_filtered() || is_told_to()
}

/// A program can install a filter at any time, so the answer is not kept.
fn is_filtered() -> bool {
    #[expect(unsafe_code, reason = "a C function")]
    // SAFETY: this request takes no pointer, and changes nothing.
    let mode = unsafe { libc::prctl(libc::PR_GET_SECCOMP) };
    // EINVAL means that the kernel has no filters. Any other error comes from a filter.
    mode > 0 || mode < 0 && std::io::Error::last_os_error().raw_os_error() != Some(libc::EINVAL)
}

fn is_told_to() -> bool {
    if SETTING.load(Ordering::Relaxed) == UNREAD {
        let is_set = std::env::var_os(VARIABLE).is_some_and(|value| value == "1");
        SETTING.store(if is_set { TOLD } else { NOT_TOLD }, Ordering::Relaxed);
    }
    SETTING.load(Ordering::Relaxed) == TOLD
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::Command;

    use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter, sock_fprog};

    use super::VARIABLE;

    /// Makes the kernel kill this process if the calling thread asks for the clock's state.
    fn install_filter() {
        let step = |code: u32, k: u32, jt: u8| sock_filter { code: code as u16, jt, jf: 0, k };
        let mut steps = [
            step(BPF_LD | BPF_W | BPF_ABS, 0, 0), // the number of the call
            step(BPF_JMP | BPF_JEQ | BPF_K, libc::SYS_adjtimex as u32, 2),
            step(BPF_JMP | BPF_JEQ | BPF_K, libc::SYS_clock_adjtime as u32, 1),
            step(BPF_RET | BPF_K, libc::SECCOMP_RET_ALLOW, 0),
            step(BPF_RET | BPF_K, libc::SECCOMP_RET_KILL_PROCESS, 0),
        ];
        let program = sock_fprog { len: steps.len() as u16, filter: steps.as_mut_ptr() };
        let (off, on): (libc::c_ulong, libc::c_ulong) = (0, 1);
        let mode = libc::c_ulong::from(libc::SECCOMP_MODE_FILTER);
        #[expect(unsafe_code, reason = "a C function")]
        // SAFETY: the only pointers are to the program and its steps, which the kernel copies.
        unsafe {
            assert_eq!(libc::prctl(libc::PR_SET_DUMPABLE, off), 0); // so that no core file is left
            assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, on, off, off, off), 0);
            assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, mode, &raw const program), 0);
        }
    }

    /// The test runs itself again in two processes, which install the filter.
    #[test]
    fn under_a_filter_the_kernel_is_asked_only_if_the_operator_says_so() {
        const IS_CHILD: &str = "IDGEN_TEST_FILTERED";
        if std::env::var_os(IS_CHILD).is_some() {
            install_filter();
            assert_eq!(crate::kernel_state(), None);
            return;
        }
        for (setting, signal) in [("", None), ("1", Some(libc::SIGSYS))] {
            let mut child = Command::new(std::env::current_exe().unwrap());
            child.arg("under_a_filter").env(IS_CHILD, "1").env(VARIABLE, setting);
            let status = child.output().unwrap().status;
            assert_eq!((status.signal(), status.success()), (signal, signal.is_none()));
        }
    }
}
