//! Passes idgen's events to JavaScript.

use std::sync::{Mutex, MutexGuard, PoisonError};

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
static LISTENERS: Mutex<Vec<Listener>> = Mutex::new(Vec::new());

#[napi(catch_unwind)]
pub fn listen(listener: Listener) {
    let mut listeners = listeners();
    listeners.retain(|listener| !listener.aborted());
    listeners.push(listener);
    log::connect(Level::Info, deliver);
}

/// Events belong to the process, so only the oldest thread that still runs gets them.
fn deliver(level: Level, message: &str) {
    let level = match level {
        Level::Debug | Level::Info => "info",
        Level::Warning => "warn",
        Level::Error => "error",
    };
    for listener in &*listeners() {
        if listener.call((level, message.to_owned()).into(), NonBlocking) == Status::Ok {
            break;
        }
    }
}

fn listeners() -> MutexGuard<'static, Vec<Listener>> {
    LISTENERS.lock().unwrap_or_else(PoisonError::into_inner)
}
