//! Creates the sequences that requests ask for, and logs them. If a counter was taken over into the
//! wrong store, this log line is the only sign that it has restarted at 1.

use std::sync::Mutex;
use std::time::Duration;

use idgen_fork::IgnorePoison;
use idgen_range::{Error, OpenSequence, Sequences};
use tokio::time::Instant;
use tracing::info;

/// Clients choose the names, so the log shows at most this many new sequences per minute.
const MAX_LOGGED: u32 = 20;
const MINUTE: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Creations {
    /// When the current minute began, and how many sequences were created since.
    minute: Mutex<Option<(Instant, u32)>>,
}

impl Creations {
    /// Like [`Sequences::open_or_create`], and logs a new sequence.
    pub(super) fn open_or_create(
        &self,
        all: &Sequences,
        name: &str,
    ) -> Result<OpenSequence, Error> {
        match all.open(name) {
            Err(Error::Unknown { .. }) => self.create_if_new(all, name, 1)?,
            opened => return opened,
        };
        all.open(name)
    }

    /// Like [`Sequences::create_if_new`], and logs a new sequence.
    pub(super) fn create_if_new(
        &self,
        all: &Sequences,
        name: &str,
        first: u64,
    ) -> Result<bool, Error> {
        let is_new = all.create_if_new(name, first)?;
        if is_new {
            self.log(name, first);
        }
        Ok(is_new)
    }

    fn log(&self, name: &str, first: u64) {
        let mut minute = self.minute.lock().ignore_poison();
        minute.take_if(|(began, _)| began.elapsed() >= MINUTE);
        let (_, count) = minute.get_or_insert_with(|| (Instant::now(), 0));
        *count += 1;

        if *count <= MAX_LOGGED {
            info!("a request created the sequence '{name}', starting from {first}");
        } else if *count == MAX_LOGGED + 1 {
            info!("requests created more sequences; only {MAX_LOGGED} per minute are logged");
        }
    }
}
