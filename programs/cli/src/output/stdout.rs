//! Standard output, which other processes may share, and whose reader may leave early.
//!
//! | a command prints | with | if the reader has left, as `head` does |
//! |---|---|---|
//! | any number of ids or rows | [`Lines::new`] | the write fails, so the command stops |
//! | a report | [`print()`], [`print_styled`] or [`Lines::report`] | the command continues to its
//! verdict |

use std::io::{self, ErrorKind, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};

use anstream::AutoStream;

use crate::exit::Failure;

/// The operating system never interleaves a write of up to this size with other writes to the same
/// pipe.
const PIPE_BUF: usize = if cfg!(target_os = "linux") { 4_096 } else { 512 };

/// Whether standard output was closed at startup. Relaxed ordering is enough, because the flag is
/// written only before `main`, when there is one thread.
static WAS_CLOSED: AtomicBool = AtomicBool::new(false);

/// Writes only whole lines, so that parallel runs cannot splice their ids. The beginning of a line
/// waits for its end, or for a flush.
pub(crate) struct Lines {
    unfinished: Vec<u8>,
    /// The maximum size of one write in bytes, unless a single line is longer.
    limit: usize,
    ignores_closed_pipe: bool,
}

impl Lines {
    pub(crate) fn new() -> Self {
        let limit = if is_pipe() { PIPE_BUF } else { usize::MAX };
        Self { unfinished: Vec::new(), limit, ignores_closed_pipe: false }
    }

    /// Like `new`, but discards the text if the reader has closed the pipe.
    pub(crate) fn report() -> Self {
        let mut lines = Self::new();
        lines.ignores_closed_pipe = true;
        lines
    }

    /// Removes styles from the text, unless the user wants colours.
    pub(crate) fn styled(self) -> Box<dyn Write> {
        if io::stdout().is_terminal() {
            return Box::new(anstream::stdout());
        }
        let lines: Box<dyn Write> = Box::new(self);
        Box::new(AutoStream::new(lines, AutoStream::choice(&io::stdout())))
    }

    fn send(&self, text: &[u8]) -> io::Result<()> {
        // The standard library passes whole lines on in one write.
        let mut out = io::stdout().lock();
        let sent = pieces(text, self.limit).try_for_each(|piece| out.write_all(piece));
        match sent.and_then(|()| out.flush()) {
            Err(error) if error.kind() == ErrorKind::BrokenPipe && self.ignores_closed_pipe => {
                Ok(())
            }
            sent => sent,
        }
    }
}

impl Write for Lines {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        let (whole, rest) = text.split_at(last_line_end(text).unwrap_or(0));
        if self.unfinished.is_empty() {
            self.send(whole)?;
        } else if !whole.is_empty() {
            self.unfinished.extend_from_slice(whole);
            self.flush()?;
        }

        self.unfinished.extend_from_slice(rest);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let sent = self.send(&self.unfinished);
        self.unfinished.clear();
        sent
    }
}

impl Drop for Lines {
    fn drop(&mut self) {
        _ = self.flush();
    }
}

/// Prints a report byte for byte.
pub(crate) fn print(text: impl AsRef<[u8]>) -> Result<(), Failure> {
    Ok(Lines::report().send(text.as_ref())?)
}

/// Prints a report that has styles.
pub(crate) fn print_styled(text: &str) -> Result<(), Failure> {
    let mut out = Lines::report().styled();
    out.write_all(text.as_bytes())?;
    Ok(out.flush()?)
}

/// Fails if the process started with standard output closed, as in `idgen generate >&-`. A command
/// calls this if its output must not be lost.
///
/// Before `main`, Rust's runtime opens `/dev/null` in the place of a closed standard stream. Ids
/// that are written there are lost without an error. So we check the stream before the runtime does.
pub(crate) fn check() -> Result<(), Failure> {
    if WAS_CLOSED.load(Ordering::Relaxed) {
        return Err(Failure::Data("cannot write: standard output is closed".into()));
    }
    Ok(())
}

/// Splits text at line ends, into pieces of at most `limit` bytes. A longer line is a piece of its
/// own.
fn pieces(mut text: &[u8], limit: usize) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let first_line_end = || text.iter().position(|&byte| byte == b'\n').map(|at| at + 1);
        let end = text.get(..limit).and_then(|head| last_line_end(head).or_else(first_line_end));
        text.split_off(..end.unwrap_or(text.len())).filter(|piece| !piece.is_empty())
    })
}

fn last_line_end(text: &[u8]) -> Option<usize> {
    text.iter().rposition(|&byte| byte == b'\n').map(|at| at + 1)
}

/// Returns whether standard output is a pipe. Some shells, and Node, use sockets as pipes.
#[cfg(unix)]
fn is_pipe() -> bool {
    use rustix::fs::{FileType, fstat};

    let kind = fstat(io::stdout()).map(|status| FileType::from_raw_mode(status.st_mode));
    matches!(kind, Ok(FileType::Fifo | FileType::Socket))
}

/// Other systems do not document a size up to which a write is atomic.
#[cfg(not(unix))]
const fn is_pipe() -> bool {
    false
}

/// Makes `record_stdout_state` run before `main`. The loader calls every function that is listed in
/// the executable's `.init_array` section.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "the only way to run before Rust's runtime")]
// SAFETY: the section holds pointers to C functions, and `record_stdout_state` is one. It makes
// one system call, stores to an atomic, and uses nothing of Rust's runtime.
#[unsafe(link_section = ".init_array")]
#[used]
static BEFORE_MAIN: extern "C" fn() = record_stdout_state;

#[cfg(target_os = "linux")]
extern "C" fn record_stdout_state() {
    let is_open = rustix::io::fcntl_getfd(rustix::stdio::stdout()).is_ok();
    WAS_CLOSED.store(!is_open, Ordering::Relaxed);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn prop_pieces_are_whole_lines_within_the_limit(text in "(a{0,12}\n){0,9}b?", limit in 1..30_usize) {
            let pieces: Vec<_> = pieces(text.as_bytes(), limit).collect();
            prop_assert_eq!(pieces.concat(), text.as_bytes());
            for piece in pieces {
                let (last, rest) = piece.split_last().unwrap();
                prop_assert_ne!(*last, b'a');
                prop_assert!(piece.len() <= limit || !rest.contains(&b'\n'));
            }
        }
    }
}
