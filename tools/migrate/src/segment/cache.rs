//! Switches the cache of a database sequence off, and restores it.
//!
//! Before a table enters the stage `guarded`, all clients must have stopped taking single numbers
//! from its sequence. A check verifies this by watching whether the sequence moves. But a database
//! session can cache numbers in advance, and using a cached number does not move the sequence. The
//! check would miss that client, so the cache is switched off while the check runs.
//!
//! **Invariant:** the cache's original size is written to the audit trail before the cache is
//! switched off. If the operator's process crashes during the check, the next advance, rollback or
//! `forget` restores that size.

use super::CountedKey;
use crate::engine::{Step, dialect};
use crate::options::Options;
use crate::session::Session;
use crate::store::{self, Note};
use crate::{Error, runner};

/// The events in the audit trail.
// Stored text: `restore` searches the audit trail for them.
const SUSPENDED: &str = "segments: cache suspended";
const RESTORED: &str = "segments: cache restored";

/// Switches the cache off, if there is one.
pub(super) async fn suspend(
    session: &mut Session,
    name: &str,
    source: &CountedKey,
    options: &Options,
) -> Result<(), Error> {
    let Some(cache) = dialect(source.engine).cache(source) else { return Ok(()) };
    let size = session.number(&cache.size, &[]).await?;
    if size <= 1 {
        return Ok(());
    }

    store::note(session, name, &Note::new(options, SUSPENDED, size.to_string())).await?;
    let step =
        Step::exclusive("switch the sequence's cache off", vec![format!("{} 1", cache.resize)]);
    runner::carry_out(session, &[step], options).await.map(drop)
}

/// Restores the cache's size, if the cache was switched off.
pub(super) async fn restore(
    session: &mut Session,
    name: &str,
    source: &CountedKey,
    options: &Options,
) -> Result<(), Error> {
    let Some(cache) = dialect(source.engine).cache(source) else { return Ok(()) };
    let trail = store::trail(session, name).await?;
    let last = trail.iter().rfind(|entry| [SUSPENDED, RESTORED].contains(&entry.event.as_str()));
    let Some(entry) = last.filter(|entry| entry.event == SUSPENDED) else { return Ok(()) };

    // Any other size means that the cache was never switched off, or has been set again since.
    if session.number(&cache.size, &[]).await? == 1 {
        let size: i64 = store::parsed(&entry.detail)?;
        let step = Step::exclusive(
            "restore the sequence's cache",
            vec![format!("{} {size}", cache.resize)],
        );
        runner::carry_out(session, &[step], options).await?;
    }
    store::note(session, name, &Note::new(options, RESTORED, "{}")).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_events_are_those_that_a_release_stored() {
        let stored = include_str!("../../tests/fixtures/db01e95a/events.txt");
        for ours in [SUSPENDED, RESTORED] {
            assert!(stored.lines().any(|event| event == ours), "{ours}: {stored}");
        }
    }
}
