//! Finds sequences that this machine's state folder has and the server's store lacks, for example
//! because an operator has added `--store` without running `idgen store move`.

use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use idgen::Place;
use idgen_range::{Error, FileSequences, Options, Sequences, Status};
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::advice::Advice;
use crate::numbers::Numbers;

/// The shortest pause between two comparisons of the folder with the store.
const PAUSE: Duration = Duration::from_secs(1);

/// How long one comparison may take.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The log and the health report name at most this many of the sequences.
const MAX_NAMED: usize = 20;

pub(crate) struct Leftovers {
    /// The folder's sequences at the server's start, except those that cannot clash.
    in_folder: Vec<Status>,
    /// An error for each sequence that the store lacks; `None` before the first comparison.
    missing: ArcSwapOption<Vec<Error>>,
}

/// The state folder that may have held the sequences before the store did.
pub(crate) fn earlier_folder(place: &Place) -> Option<PathBuf> {
    if place.folder().is_none() { idgen::state_folder() } else { None }
}

/// Lists a folder's sequences. A failure does not prevent the start, because each creation checks again.
fn sequences_in(folder: PathBuf) -> Vec<Status> {
    let store = Arc::new(FileSequences::new(folder));
    Sequences::new(store.clone(), Options::new()).list().unwrap_or_else(|error| {
        if let Err(error) = store.tolerate(error) {
            warn!("{error}");
        }
        Vec::new()
    })
}

impl Leftovers {
    /// Reads the folder, but not the store.
    pub(crate) fn new(place: &Place, sequences: &Sequences) -> Self {
        let mut in_folder = earlier_folder(place).map(sequences_in).unwrap_or_default();
        in_folder.retain(|status| sequences.check_folder(&status.name, None).is_err());
        let missing = ArcSwapOption::from_pointee(in_folder.is_empty().then(Vec::new));
        Self { in_folder, missing }
    }

    /// The lines for the health report.
    pub(crate) fn problems(&self, advice: &Advice) -> Vec<String> {
        match self.missing.load().as_deref() {
            Some(missing) => missing.iter().map(|error| advice.message(error)).collect(),
            None => vec!["the state folder has sequences that the store may lack".into()],
        }
    }

    /// Compares the folder with the store until the store lacks nothing. Logs the first result.
    pub(crate) async fn watch(&self, numbers: &Numbers, advice: &Advice) {
        while self.missing.load().as_ref().is_none_or(|missing| !missing.is_empty()) {
            let began = Instant::now();
            if let Ok(stored) = numbers.list(MAX_WAIT, usize::MAX, |_| true).await {
                self.compare(&stored, numbers.sequences(), advice);
            }
            // Pause ten times as long as the listing took, so that a slow listing does not keep the
            // store busy.
            sleep(PAUSE.max(10 * began.elapsed()).min(MAX_WAIT)).await;
        }
    }

    fn compare(&self, stored: &[Status], sequences: &Sequences, advice: &Advice) {
        let stored: HashMap<_, _> =
            stored.iter().map(|status| (&status.name, status.next)).collect();
        let missing = self.in_folder.iter().filter(|old| !stored.contains_key(&old.name));
        let missing = missing.filter_map(|old| sequences.check_folder(&old.name, None).err());
        let missing: Vec<_> = missing.take(MAX_NAMED).collect();

        let is_first_comparison = self.missing.load().is_none();
        if is_first_comparison {
            missing.iter().for_each(|error| warn!("{}", advice.message(error)));

            // The store may also have the sequence, but at a lower number than the folder. Another
            // machine may have created it there, or the two may be unrelated. So this is only
            // logged, and is neither refused nor reported as a health problem.
            let is_behind = |old: &&Status| {
                !old.kind.reuses_numbers()
                    && stored.get(&old.name).is_some_and(|&next| next < old.next)
            };
            for Status { name, .. } in self.in_folder.iter().filter(is_behind).take(MAX_NAMED) {
                warn!(
                    "the sequence '{name}' is further ahead in this machine's state folder than \
                     in the store; unless the two are unrelated, numbers repeat until you run \
                     `idgen store move FOLDER {}`",
                    advice.argument()
                );
            }
        }

        self.missing.store(Some(Arc::new(missing)));
    }
}
