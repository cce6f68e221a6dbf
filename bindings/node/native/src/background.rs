//! Runs the calls that wait for a store, away from the event loop.
//!
//! libuv's pool has only four threads, which file and DNS operations need too. So all calls share
//! one dedicated thread, which starts with the first call.

use std::cell::Cell;
use std::sync::{Mutex, PoisonError};

use futures::StreamExt as _;
use futures::channel::mpsc::{self, UnboundedSender};
use futures::future::BoxFuture;
use idgen_binding::{Error, Kind, Pending};
use napi::Env;
use napi::bindgen_prelude::{Object, ToNapiValue};
use napi_derive::napi;

use crate::value::rejection;

static CALLS: Mutex<Option<UnboundedSender<BoxFuture<'static, ()>>>> = Mutex::new(None);

thread_local! {
    /// Whether the event loop of this thread has ended.
    static IS_ENDING: Cell<bool> = const { Cell::new(false) };
}

/// Each thread that uses the package calls this once.
#[napi(catch_unwind)]
pub fn watch_end_of_thread(env: &Env) -> napi::Result<()> {
    // Node runs this hook before the finalizers of the thread's objects.
    env.add_env_cleanup_hook((), |()| IS_ENDING.set(true)).map(drop)
}

/// Starts the call. When it ends, `convert` makes the promise's value on the thread of `env`.
pub(crate) fn promise<T: Send + 'static, V: ToNapiValue + 'static>(
    env: &Env,
    call: Pending<T>,
    convert: impl FnOnce(T) -> V + Send + 'static,
) -> napi::Result<Object<'_>> {
    let (deferred, promise) = env.create_deferred()?;
    spawn(async move {
        let result = call.await;
        deferred.resolve(move |env| result.map(convert).map_err(|error| rejection(env, error)));
    })
    .map_err(|error| rejection(*env, error))?;
    Ok(promise)
}

/// Drops a handle that was not closed. That can wait for the store, so it normally happens in the
/// background.
pub(crate) fn discard(handle: impl Send + 'static) {
    if IS_ENDING.get() {
        // The process might exit before another thread has finished.
        return drop(handle);
    }
    let call = Pending::blocking(move || {
        drop(handle);
        Ok(())
    });
    // If no thread starts, the handle is dropped here.
    let _ = spawn(async move { drop(call.await) });
}

fn spawn(call: impl Future<Output = ()> + Send + 'static) -> Result<(), Error> {
    let mut calls = CALLS.lock().unwrap_or_else(PoisonError::into_inner);
    let sender = match &mut *calls {
        Some(sender) => sender,
        none => none.insert(start_thread()?),
    };
    sender.unbounded_send(Box::pin(call)).map_err(|error| Error::new(Kind::Internal, error))
}

fn start_thread() -> Result<UnboundedSender<BoxFuture<'static, ()>>, Error> {
    let (sender, receiver) = mpsc::unbounded();
    let run = || futures::executor::block_on(receiver.for_each_concurrent(None, |call| call));
    let thread = std::thread::Builder::new().name("idgen-node".into());
    idgen_binding::without_signals(|| thread.spawn(run)).map_err(|error| {
        Error::new(Kind::Unavailable, format_args!("cannot start a thread: {error}"))
    })?;
    Ok(sender)
}
