//! Runs code in the child of a real fork.

use std::io::{Read, Write, pipe};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::{env, thread};

use fork::{Fork, fork, waitpid};

/// Runs `child` in a forked process, and returns the numbers (usually ids) that it produces.
///
/// The child sends its numbers through a pipe and then exits, so it never returns into the calling
/// test. It runs no exit handlers. As after any fork, only the calling thread exists in the child.
///
/// # Panics
/// Panics if `child` panics in the forked process, or the operating system cannot fork.
///
/// # Example
/// ```
/// let parent = std::process::id();
/// let child = idgen_testkit::in_child(|| vec![std::process::id().into()]);
/// assert_ne!(child, [parent.into()]);
/// ```
#[track_caller]
pub fn in_child(child: impl FnOnce() -> Vec<u128>) -> Vec<u128> {
    let (mut reader, mut writer) = match pipe() {
        Ok(ends) => ends,
        Err(error) => panic!("cannot create a pipe for the child: {error}"),
    };

    match fork() {
        Ok(Fork::Child) => {
            let words = catch_unwind(AssertUnwindSafe(child));
            let reported = words.is_ok_and(|words| {
                let bytes: Vec<u8> = words.into_iter().flat_map(u128::to_ne_bytes).collect();
                writer.write_all(&bytes).is_ok()
            });
            end_child(reported)
        }
        Ok(Fork::Parent(pid)) => {
            drop(writer);
            let mut bytes = Vec::new();
            let read = reader.read_to_end(&mut bytes);
            let ended = waitpid(pid);
            assert!(matches!(ended, Ok(0)), "the child failed: {ended:?}");

            let (words, rest) = bytes.as_chunks();
            assert!(read.is_ok() && rest.is_empty(), "the child sent half a word: {read:?}");
            words.iter().map(|&word| u128::from_ne_bytes(word)).collect()
        }
        Err(error) => panic!("cannot fork: {error}"),
    }
}

/// Exits a forked child immediately, with status 0 if `has_passed` is set and 1 otherwise.
/// [`std::process::exit`] would hang if another test's thread was starting or exiting during the
/// fork.
pub fn end_child(has_passed: bool) -> ! {
    signal_hook::low_level::exit((!has_passed).into())
}

/// Runs the calling test again in a process without other tests, and calls `test` only there. A
/// forked child would otherwise inherit the locks that those tests hold.
///
/// # Panics
/// Panics if the test fails in that process.
#[track_caller]
pub fn alone(test: impl FnOnce()) {
    const VARIABLE: &str = "IDGEN_TEST_ALONE";
    if env::var_os(VARIABLE).is_some() {
        return test();
    }

    let thread = thread::current();
    let arguments = ["--include-ignored", "--nocapture", "--exact", thread.name().unwrap_or("?")];
    let run = |program| Command::new(program).args(arguments).env(VARIABLE, "1").output();
    let text = match env::current_exe().and_then(run) {
        Ok(output) => {
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
        }
        Err(error) => error.to_string(),
    };
    assert!(text.contains("ok. 1 passed"), "{text}");
}
