//! A service with systemd's `RestrictSUIDSGID=` can start in a shared state folder.

use std::fs::{self, File, Permissions};
use std::mem::offset_of;
use std::os::fd::AsRawFd;
use std::os::unix::fs::PermissionsExt;

use idgen::Ids;
use idgen::snowflake::Snowflake;
use idgen_testkit::in_child;
use libc::{BPF_ABS, BPF_JEQ, BPF_JMP, BPF_JSET, BPF_LD, BPF_RET, seccomp_data, sock_filter};

/// System calls that take a mode, with the index of that argument.
const CALLS: &[(libc::c_long, usize)] = &[
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_chmod, 1),
    #[cfg(target_arch = "x86_64")]
    (libc::SYS_mkdir, 1),
    (libc::SYS_fchmod, 1),
    (libc::SYS_fchmodat, 2),
    (libc::SYS_mkdirat, 2),
];

#[test]
fn with_umask_002_the_new_subfolder_is_shared() {
    assert_eq!(start_service(0o002), (0o2770, String::new()));
}

#[test]
fn another_umask_gets_a_warning() {
    let (mode, warnings) = start_service(0o022);
    assert_eq!(mode, 0o2750);
    assert!(warnings.contains("umask 002"), "{warnings}");
}

/// Makes an id in a sandboxed process. Returns the mode of its subfolder, and its standard error.
fn start_service(umask: libc::mode_t) -> (u32, String) {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let share = || fs::set_permissions(folder, Permissions::from_mode(0o2770));
    share().unwrap();
    let log = File::create(folder.join("stderr.log")).unwrap();

    let made = in_child(|| {
        // SAFETY: these calls take no pointer.
        unsafe {
            libc::umask(umask);
            libc::dup2(log.as_raw_fd(), libc::STDERR_FILENO);
        }
        deny_setgid();
        share().unwrap_err();

        let ids = Ids::<Snowflake>::open(folder.to_str().unwrap()).unwrap();
        vec![ids.generate().unwrap().word().into()]
    });
    assert_eq!(made.len(), 1);

    let mode = fs::metadata(folder.join("snowflake")).unwrap().permissions().mode();
    (mode & 0o7777, fs::read_to_string(folder.join("stderr.log")).unwrap())
}

/// Makes each of [`CALLS`] fail with `EPERM` if its mode has the setgid bit.
fn deny_setgid() {
    let instruction = |code: u32, k, jf| sock_filter { code: code as u16, jt: 0, jf, k };
    let load = |offset: usize| instruction(BPF_LD | BPF_ABS, offset as u32, 0);

    // A failed comparison skips to the instructions for the next call.
    let mut filter = Vec::new();
    for &(call, mode_index) in CALLS {
        filter.extend([
            load(offset_of!(seccomp_data, nr)),
            instruction(BPF_JMP | BPF_JEQ, call as u32, 3),
            load(offset_of!(seccomp_data, args) + 8 * mode_index),
            instruction(BPF_JMP | BPF_JSET, libc::S_ISGID, 1),
            instruction(BPF_RET, libc::SECCOMP_RET_ERRNO | libc::EPERM as u32, 0),
        ]);
    }
    filter.push(instruction(BPF_RET, libc::SECCOMP_RET_ALLOW, 0));

    let program = libc::sock_fprog { len: filter.len() as u16, filter: filter.as_mut_ptr() };
    // SAFETY: the kernel copies the program during the call.
    unsafe {
        assert_eq!(libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
        assert_eq!(libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER, &program), 0);
    }
}
