//! Runs the thread on which clients wait for their servers. Each process has one such thread.
//!
//! The client libraries are asynchronous, but the `Store` trait is blocking. Each call therefore
//! hands its request to this thread and waits for the result.
//!
//! So a store can be called from any thread, even from inside another async runtime. The calling
//! thread is always blocked until the result arrives.

use core::future::Future;
use core::time::Duration;
use std::io;
use std::sync::mpsc;

use idgen_fork::Wakeup;
use idgen_lease::PerProcess;
use tokio::runtime::{Builder, EnterGuard, Handle};
use tokio::sync::oneshot;

use crate::{Fault, request};

/// The async runtime of this process. A forked child starts its own runtime and thread.
static RUNTIME: PerProcess<Running> = PerProcess::new();

struct Running {
    handle: Handle,
    /// Dropping this sender ends the runtime's thread. If two threads race to start a runtime, this
    /// is how the losing runtime is shut down.
    _end: oneshot::Sender<()>,
}

fn handle() -> io::Result<&'static Handle> {
    let running = RUNTIME.try_here(|| {
        let runtime = Builder::new_current_thread().enable_all().build()?;
        let handle = runtime.handle().clone();
        // Nothing is ever sent. `ended` completes with an error when `end` is dropped.
        let (end, ended) = oneshot::channel();

        // The clients write with `writev`, which raises SIGPIPE. This kind of thread blocks it.
        idgen_fork::spawn("idgen-store", move || _ = runtime.block_on(ended))?;
        Ok::<_, io::Error>(Running { handle, _end: end })
    })?;
    Ok(&running.handle)
}

/// Enters the runtime on this thread until the guard is dropped. Some clients can only be created
/// inside a runtime.
pub(crate) fn enter() -> io::Result<EnterGuard<'static>> {
    handle().map(Handle::enter)
}

/// Runs a request, and waits for its result. Gives up if the server is silent for `limit`.
pub(crate) fn wait_for<T: Send + 'static>(
    limit: Duration,
    answer: impl Future<Output = Result<T, Fault>> + Send + 'static,
) -> Result<T, Fault> {
    let (send, receive) = mpsc::channel();
    let ended = Wakeup::new();
    let running = ended.wake_on_drop();
    handle()?.spawn(async move {
        // Sending fails only if the process is ending.
        let _ = send.send(request::with_timeout(limit, answer).await);
        drop(running);
    });

    ended.wait();
    receive.try_recv().unwrap_or_else(|_| Err("the client library panicked".into()))
}
