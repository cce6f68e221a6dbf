//! Passes idgen's events to JavaScript.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::{self, ThreadId};

use idgen_binding::log::{self, Level};
use napi::Status;
use napi::bindgen_prelude::FnArgs;
use napi::threadsafe_function::{ThreadsafeFunction, ThreadsafeFunctionCallMode::NonBlocking};
use napi_derive::napi;

/// A level and a message.
type Event = FnArgs<(&'static str, String)>;

/// A function that gets no error as its first argument, and does not keep its event loop alive.
type Listener = ThreadsafeFunction<Event, (), Event, Status, false, true>;

/// One listener for each thread that uses the package, the oldest first.
static LISTENERS: Mutex<Vec<(ThreadId, Listener)>> = Mutex::new(Vec::new());

#[napi(catch_unwind)]
pub fn listen(listener: Listener) {
    let mut listeners = listeners();
    listeners.retain(|(_, listener)| !listener.aborted());

    // After a reload, the old listener would keep all old modules in memory.
    let here = thread::current().id();
    match listeners.iter_mut().find(|(thread, _)| *thread == here) {
        Some((_, old)) => *old = listener,
        None => listeners.push((here, listener)),
    }
    log::connect(Level::Info, deliver);
}

/// Events belong to the process, so only the oldest thread that still runs gets them.
fn deliver(level: Level, message: &str) {
    let level = match level {
        Level::Debug | Level::Info => "info",
        Level::Warning => "warn",
        Level::Error => "error",
    };
    for (_, listener) in &*listeners() {
        if listener.call((level, message.to_owned()).into(), NonBlocking) == Status::Ok {
            break;
        }
    }
}

fn listeners() -> MutexGuard<'static, Vec<(ThreadId, Listener)>> {
    LISTENERS.lock().unwrap_or_else(PoisonError::into_inner)
}
