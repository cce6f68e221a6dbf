//! Buffers the calls that returned one id, until the meter records them together.
//!
//! If each call updated the meter's state, that state would move between the cores of busy threads on
//! every call. Moving it takes several times as long as generating an id.
//!
//! **Invariant:** the meter drains these buffers whenever it locks its state, so a reader sees every
//! call that has returned. No thread locks the state while it holds a buffer's lock.

use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::Mutex;

use crate::clock::CallTime;
use crate::lock::lock;

/// The number of buffers. Further threads share them.
const BUFFERS: usize = 8;

/// The number of calls at which a buffer is full.
const CAPACITY: usize = 64;

/// A call that returned one id.
pub(super) type PendingCall = (u128, CallTime);

#[derive(Default)]
pub(super) struct PendingCalls([Buffer; BUFFERS]);

/// The alignment keeps two buffers out of one cache line.
#[derive(Default)]
#[repr(align(128))]
struct Buffer {
    calls: Mutex<Vec<PendingCall>>,
    /// Lets `drain_into` skip an empty buffer without locking it. It is written under the lock, and
    /// guards no other memory.
    has_calls: AtomicBool,
}

impl PendingCalls {
    /// Adds a call to this thread's buffer. Returns `true` if the buffer is now full.
    #[inline]
    pub(super) fn push(&self, call: PendingCall) -> bool {
        static THREADS: AtomicUsize = AtomicUsize::new(0);
        thread_local! {
            static INDEX: usize = THREADS.fetch_add(1, Relaxed);
        }

        let buffer = &self.0[INDEX.with(|index| index % BUFFERS)];
        let mut calls = lock(&buffer.calls);
        calls.push(call);
        buffer.has_calls.store(true, Relaxed);
        calls.len() >= CAPACITY
    }

    /// Moves the calls of all threads to `out`, in the order in which they ended.
    pub(super) fn drain_into(&self, out: &mut Vec<PendingCall>) {
        for buffer in self.0.iter().filter(|buffer| buffer.has_calls.load(Relaxed)) {
            let mut calls = lock(&buffer.calls);
            out.append(&mut calls);
            buffer.has_calls.store(false, Relaxed);
        }
        out.sort_by_key(|(_, time)| time.order);
    }
}
