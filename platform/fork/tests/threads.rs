//! Our threads start in every forked child. This is a program of its own, because it replaces
//! the allocator.
#![cfg(target_os = "linux")]
#![allow(unsafe_code, clippy::unwrap_used, reason = "a test with an allocator")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use idgen::Ids;
use idgen::snowflake::Snowflake;
use idgen_testkit::{eventually, in_child};

/// Stops a thread whenever it frees memory after its function has returned. The standard library
/// frees the thread's name under its lock.
struct Stopping;

#[global_allocator]
static ALLOCATOR: Stopping = Stopping;
static IS_STOPPED: AtomicBool = AtomicBool::new(false);

thread_local!(static IS_ENDING: Cell<bool> = const { Cell::new(false) });

// SAFETY: both functions pass their arguments on to the system's allocator.
unsafe impl GlobalAlloc for Stopping {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        if IS_ENDING.get() {
            IS_STOPPED.store(true, Ordering::SeqCst);
            while IS_STOPPED.load(Ordering::SeqCst) {
                thread::yield_now();
            }
        }
        // SAFETY: the caller keeps the same contract.
        unsafe { System.dealloc(pointer, layout) }
    }
}

#[test]
fn a_child_gets_ids_if_a_thread_of_its_parent_was_ending() {
    let folder = tempfile::tempdir().unwrap();
    let ids = Ids::<Snowflake>::open(folder.path().to_str().unwrap()).unwrap();
    let ending = thread::Builder::new().name("ending".into());
    let joining = thread::spawn(|| ending.spawn(|| IS_ENDING.set(true)).unwrap().join());
    let make =
        || Vec::from_iter((0..10).find_map(|_| ids.generate().ok()).map(|id| id.word().into()));
    let mut children = Vec::new();
    eventually(|| {
        if IS_STOPPED.load(Ordering::SeqCst) {
            children.push(in_child(make));
            IS_STOPPED.store(false, Ordering::SeqCst);
        }
        joining.is_finished()
    });
    assert!(!children.is_empty() && children.iter().all(|ids| ids.len() == 1), "{children:?}");
}
