//! Releases the node id when a signal ends the command. Otherwise a server would keep it reserved
//! for a minute.

use std::sync::{Arc, Mutex};
use std::thread;

use idgen::AnyIds;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::iterator::Signals;
use signal_hook::low_level::emulate_default_handler;

/// Closes the lease when it is dropped. If a signal is being handled, it waits for that to end the
/// process, so that the exit status is the signal's.
pub(crate) struct Ending(Arc<Mutex<AnyIds>>);

/// Installs a handler that closes the lease before SIGTERM or SIGINT ends the process.
pub(crate) fn close_on_signal(ids: &AnyIds) -> Ending {
    let ending = Ending(Arc::new(Mutex::new(ids.clone())));
    let ids = Arc::clone(&ending.0);

    // If any of this fails, the signals end the process at once, as they do by default.
    if let Ok(mut signals) = Signals::new([SIGTERM, SIGINT]) {
        thread::spawn(move || {
            for signal in &mut signals {
                let ids = ids.lock();
                ids.iter().for_each(|ids| ids.close());
                idgen::store::quit_idle_connections();
                let _ = emulate_default_handler(signal);
            }
        });
    }
    ending
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.0.lock().iter().for_each(|ids| ids.close());
    }
}
