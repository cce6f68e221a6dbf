//! Forked children, and the ids that they make.

use std::io::{PipeReader, PipeWriter, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use crate::clock;

/// Parent and child must start at the same moment. The parent picks a moment this far in the
/// future, so that there is time to tell the child.
const START_DELAY: Duration = Duration::from_micros(100);

/// The ids that a process made, or what went wrong.
pub type Outcome = Result<Vec<u128>, String>;

/// The two sides of a fork.
enum Side {
    Parent(Child),
    Child(PipeWriter),
}

struct Child {
    pid: libc::pid_t,
    from: PipeReader,
}

/// Runs `make` in a forked child, and returns its result.
pub fn in_child(make: impl FnOnce() -> Outcome) -> Outcome {
    match fork()? {
        Side::Parent(child) => child.made(),
        Side::Child(to) => end(to, make),
    }
}

/// Forks, and runs `make` on both sides at the same moment. Its argument is true in the child.
/// Returns the parent's ids and the child's.
pub fn on_both_sides(make: impl FnOnce(bool) -> Outcome) -> Result<(Vec<u128>, Vec<u128>), String> {
    let (mut ready_reader, mut ready_writer) = std::io::pipe().map_err(text)?;
    let (mut start_reader, mut start_writer) = std::io::pipe().map_err(text)?;
    match fork()? {
        Side::Parent(child) => {
            drop(ready_writer); // so that the parent does not wait for a dead child
            ready_reader.read_exact(&mut [0]).map_err(text)?;
            let moment = clock::monotonic() + START_DELAY;
            let nanos = u64::try_from(moment.as_nanos()).map_err(text)?;
            start_writer.write_all(&nanos.to_be_bytes()).map_err(text)?;
            wait_until(moment);
            let own = make(false)?;
            let child_ids = child.made().map_err(|fault| format!("the child {fault}"))?;
            Ok((own, child_ids))
        }
        Side::Child(to) => end(to, || {
            ready_writer.write_all(&[0]).map_err(text)?;
            let mut moment = [0; 8];
            start_reader.read_exact(&mut moment).map_err(text)?;
            wait_until(Duration::from_nanos(u64::from_be_bytes(moment)));
            make(true)
        }),
    }
}

fn wait_until(moment: Duration) {
    while clock::monotonic() < moment {
        std::hint::spin_loop();
    }
}

fn fork() -> Result<Side, String> {
    let (from, to) = std::io::pipe().map_err(text)?;
    // SAFETY: the child uses only what a single thread may use, and ends with `_exit`.
    match unsafe { libc::fork() } {
        0 => Ok(Side::Child(to)),
        pid if pid > 0 => Ok(Side::Parent(Child { pid, from })),
        _ => Err(text(std::io::Error::last_os_error())),
    }
}

/// Runs `make` in the child, and sends the result to the parent. Then exits without running any
/// destructors, as a crash would.
fn end(mut to: PipeWriter, make: impl FnOnce() -> Outcome) -> ! {
    let made = catch_unwind(AssertUnwindSafe(make)).unwrap_or(Err("panics".into()));
    let bytes = match made {
        Ok(words) => {
            let words = words.iter().flat_map(|word| word.to_be_bytes());
            std::iter::once(b'=').chain(words).collect()
        }
        Err(fault) => [b"!", fault.as_bytes()].concat(),
    };
    let done = to.write_all(&bytes).is_ok();
    // SAFETY: `_exit` does not touch anything that belongs to the parent.
    unsafe { libc::_exit(i32::from(!done)) }
}

impl Child {
    fn made(mut self) -> Outcome {
        let mut bytes = Vec::new();
        self.from.read_to_end(&mut bytes).map_err(text)?;
        // SAFETY: this process started the child, and nothing else waits for it.
        unsafe { libc::waitpid(self.pid, std::ptr::null_mut(), 0) };
        match bytes.split_first() {
            Some((b'=', words)) => {
                let (words, _) = words.as_chunks::<16>();
                Ok(words.iter().map(|&word| u128::from_be_bytes(word)).collect())
            }
            Some((_, fault)) => Err(String::from_utf8_lossy(fault).into()),
            None => Err("dies".into()),
        }
    }
}

fn text(error: impl std::fmt::Display) -> String {
    error.to_string()
}
