//! Detects that the process is a forked child, without a system call for each check.
//! Users do not need this crate: it is internal to idgen's other crates.
//!
//! A forked child starts with a copy of its parent's memory, so it would issue the same ids as
//! the parent. This crate prevents that with two values:
//!
//! - A [`ForkCell`] is an atomic integer that reads 0 in every child. If the parent stores its
//!   permission to issue ids in a cell, the child does not inherit that permission.
//! - [`generation`] counts the forks since the first process. A random generator can remember the
//!   count, and compare it later to find out whether its state was copied into a child.
//!
//! On Linux, the kernel clears the cells when it creates the child. Elsewhere, a fork handler
//! clears them before `fork` returns. Checking either value therefore costs one memory read and no
//! system call.
//!
//! ```
//! use idgen_fork::{ForkCell, generation};
//! use std::sync::atomic::Ordering;
//!
//! let permit = ForkCell::new(1);
//! let before = generation();
//! // In a child that is forked here, both values differ.
//! assert_eq!(permit.load(Ordering::Relaxed), 1);
//! assert_eq!(generation(), before);
//! ```
//!
//! # What is not detected
//!
//! A restored snapshot of a process or machine is not detected. Code that learns of one calls
//! [`restored`], which changes the [`era`] and resets the cells that opted in.
//!
//! A child of `vfork` or `posix_spawn` is not detected either, but it has no copy of the parent's
//! memory: it shares that memory, and may only call exec. On systems without fork, such as Windows,
//! the cells are plain atomic integers.
//!
//! On Linux before 4.14, and on all other systems, detection depends on this crate's fork handler.
//! There, the parent's values are still visible in two cases:
//!
//! - In a child of `_Fork` or of a raw `clone`. Unlike `fork` and `forkpty`, these calls run no
//!   fork handlers.
//! - Inside another fork handler that was registered before ours, and therefore runs first.
//!
//! Architecture invariant: the handler takes no lock, allocates nothing, and only stores to memory
//! that is never freed. It is therefore safe whatever the parent's other threads were doing.
//!
//! # Source
//! POSIX.1-2024: see `pthread_atfork` for fork handlers. Section 2.4.3 lists the functions that a
//! handler may call in the child.

/// The crate's README, with its example as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
pub struct Readme;

mod cell;
mod cursor;
mod exit;
mod handler;
mod list;
mod page;
mod poison;
mod process;
mod restore;
mod signal;
mod slot;
mod thread;
mod wakeup;

pub use cell::ForkCell;
pub use cursor::Cursor;
pub use exit::at_exit;
pub use handler::{era, generation};
pub use list::List;
pub use poison::IgnorePoison;
pub use process::PerProcess;
pub use restore::restored;
pub use signal::{SignalMask, block_sigpipe, without_signals};
pub use slot::Restore;
pub use thread::{Thread, spawn};
pub use wakeup::Wakeup;
