//! Prints notes about a node id's lease to standard error, such as waits and renewal problems.
//!
//! Most events are reported at once. The exception is the first start on a store that has no
//! records: it is new, or it has lost them. An earlier process may have issued ids that the store
//! does not know about, so the lease waits or skips ahead. The user should read the reason for a
//! wait first, so the other notes about that start are deferred. In a new state folder, for
//! example, the events are:
//!
//! `NewStore` begins the deferral. `Acquired` defers "node id 731 is unique only within …".
//! `Waiting` prints "the first run in a new state folder waits 2 s", and then the deferred note.
//! `Granted` prints any note that is still deferred, as when there was no wait, and ends the
//! deferral.

use std::sync::Mutex;

use idgen::Place;
use idgen::lease::{Block, Event, Realm};
use idgen_fork::IgnorePoison;

use crate::exit::note;

/// Waits that are shorter than this many seconds are not reported.
const MIN_WAIT: f64 = 0.2;

/// Prints notes about the events of a lease.
pub(crate) struct Notes {
    realm: Realm,
    /// The path of the state folder or the address of the server, as shown in messages.
    place: String,
    is_folder: bool,
    /// Whether the operator chose the node id. If the lease is lost, it then waits for that node id
    /// instead of taking another one.
    is_chosen: bool,
    /// Whether the first start explains that the node id is unique only within this state folder.
    tells_scope: bool,
    /// The deferred notes of a first start; see the module documentation. This is `Some`, even if
    /// the list is empty, from `NewStore` until the next `Granted`.
    first_start: Mutex<Option<Vec<String>>>,
}

impl Notes {
    pub(crate) fn new(realm: Realm, place: &Place, is_chosen: bool, tells_scope: bool) -> Self {
        let is_folder = place.folder().is_some();
        let place = place.to_string();
        Self { realm, place, is_folder, is_chosen, tells_scope, first_start: Mutex::default() }
    }

    pub(crate) fn print(&self, event: &Event) {
        self.lines(event).iter().for_each(|line| note(line));
    }

    /// Returns the notes about an event.
    fn lines(&self, event: &Event) -> Vec<String> {
        let mut first_start = self.first_start.lock().ignore_poison();
        match event {
            Event::NewStore { begins } => {
                let past = match self.is_folder {
                    true => {
                        "this state folder is new, so ids skip ahead of any that a deleted folder \
                         is likely to have issued"
                    }
                    false => {
                        "ids skip ahead, because the store is new, has moved or may have lost writes"
                    }
                };

                // If `begins` has a time, the lease waits until then, and the note about the wait
                // gives the reason. Otherwise the ids skip ahead, which needs its own note.
                *first_start = Some(begins.map_or(vec![past.into()], |_| Vec::new()));
                Vec::new()
            }
            Event::Acquired { block, .. } if self.tells_scope => {
                // Outside a first start, `first_start` is `None`, and this adds nothing.
                first_start.iter_mut().for_each(|parts| parts.push(self.scope(*block)));
                Vec::new()
            }
            Event::Waiting { seconds } if *seconds >= MIN_WAIT => {
                let seconds = short(*seconds);
                let wait = match (first_start.is_some(), self.is_folder) {
                    (true, true) => format!(
                        "the first run in a new state folder waits {seconds} s, to avoid duplicate ids"
                    ),
                    // A server that has lost its data looks the same as a new one. Skipping the
                    // wait there could repeat ids, so the note does not say how to skip it.
                    (true, false) => format!(
                        "waiting {seconds} s: the store is new, has moved or may have lost writes"
                    ),
                    (false, _) => format!(
                        "waiting {seconds} s, to avoid repeating the ids of an earlier process"
                    ),
                };

                // Print the deferred notes after the wait. The list becomes empty but stays `Some`,
                // because the first start lasts until a window is granted.
                let mut notes = vec![wait];
                notes.extend(first_start.iter_mut().flat_map(std::mem::take));
                notes
            }
            Event::Granted { .. } => first_start.take().unwrap_or_default(),
            Event::ClockBehind { seconds } => vec![format!(
                "the clock was set back by {seconds:.0} s; ids still increase (check date -u)"
            )],
            Event::Failed { error } => vec![format!("cannot renew the lease: {error}")],
            Event::Recovered => vec!["the lease is being renewed again".into()],
            Event::Lost { error } if self.is_chosen => {
                vec![error.to_string(), "waiting until the node id is free again".into()]
            }
            Event::Lost { error } => vec![format!("{error}"), "taking another node id".into()],
            Event::Restored => {
                vec![
                    "the clock jumped ahead, as after restoring a snapshot; reserving a new window"
                        .into(),
                ]
            }
            Event::OnReserve { block } => {
                vec![format!("the lease's window has ended; using the reserve, {block}")]
            }
            Event::Voted { number, is_yes, reason } => {
                let vote = if *is_yes { "for" } else { "against" };
                vec![format!("voted {vote} configuration {number}: {reason}")]
            }
            Event::Configured { number, unsettled: Some(why), .. } => {
                vec![format!("following configuration {number}; {why}")]
            }
            Event::Damaged { error } => vec![error.to_string()],
            Event::OldRecord { block, written } => {
                let written = written.to_string();
                let node = block.first();
                let day = written.split('T').next().unwrap_or(&written);
                vec![format!("node id {node} was last used on {day}; if not, check the clock")]
            }
            _ => Vec::new(),
        }
    }

    /// Says that the ids are unique only within this folder, and what several machines need
    /// instead.
    fn scope(&self, block: Block) -> String {
        let nodes = match block.bits() {
            0 => format!("node id {} is", block.first()),
            _ => format!("node ids {} to {} are", block.first(), block.last()),
        };
        let shared = match cfg!(feature = "stores") {
            true => "set up a shared store with `idgen store setup`",
            false => "share one state folder",
        };
        let advice = if self.realm.last_node() == 0 {
            let name = self.realm.scheme().name;
            format!("{name} has only one node id, so for several machines, {shared}")
        } else {
            format!(
                "for several machines or containers, {shared}, or pass a different --node to each"
            )
        };
        format!("{nodes} unique only within {}; {advice}", self.place)
    }
}

/// Formats seconds with at most one decimal, such as `2` or `1.5`.
fn short(seconds: f64) -> String {
    let text = format!("{seconds:.1}");
    text.strip_suffix(".0").map_or(text.clone(), Into::into)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test ends where it fails")]

    use idgen::UnixTime;

    use super::*;

    const FOLDER: &str = if cfg!(windows) { r"C:\idgen" } else { "/home/alice/.local/state/idgen" };

    /// Returns the notes about these events, in a folder that has no other namespace.
    fn notes(scheme: &str, is_chosen: bool, events: &[Event]) -> Vec<String> {
        let realm = Realm::of(idgen::find(scheme).unwrap().scheme);
        let folder = Place::in_folder(FOLDER);
        let printer = Notes::new(realm, &folder, is_chosen, !is_chosen);
        events.iter().flat_map(|event| printer.lines(event)).collect()
    }

    fn acquired(scheme: &str, node: u64, bits: u32) -> Event {
        let realm = Realm::of(idgen::find(scheme).unwrap().scheme);
        Event::Acquired { block: realm.block(node, bits).unwrap(), term: 1 }
    }

    const NEW: Event = Event::NewStore { begins: Some(UnixTime::EPOCH) };
    const GRANTED: Event = Event::Granted { start: 1, end: 2 };
    const WAITING: Event = Event::Waiting { seconds: 1.96 };

    #[test]
    fn the_first_start_explains_node_id_and_wait() {
        let shared = match cfg!(feature = "stores") {
            true => "set up a shared store with `idgen store setup`",
            false => "share one state folder",
        };
        let wait = "the first run in a new state folder waits 2 s, to avoid duplicate ids";
        let scope = format!(
            "node id 731 is unique only within {FOLDER}; for several machines or containers, \
             {shared}, or pass a different --node to each"
        );
        let events = [NEW, acquired("snowflake", 731, 0), WAITING, GRANTED];
        assert_eq!(notes("snowflake", false, &events), [wait, &scope]);
        assert_eq!(notes("snowflake", true, &events), [wait]);

        let events = [NEW, acquired("mastodon", 0, 0), GRANTED];
        let end = format!("mastodon has only one node id, so for several machines, {shared}");
        assert!(notes("mastodon", false, &events)[0].ends_with(&end));

        let events = [Event::NewStore { begins: None }, acquired("lamport", 7, 0), GRANTED];
        assert!(
            notes("lamport", false, &events)[0]
                .starts_with("this state folder is new, so ids skip")
        );
    }

    #[test]
    #[cfg(feature = "stores")]
    fn a_server_explains_the_wait_and_advises_nothing() {
        let realm = Realm::of(idgen::find("snowflake").unwrap().scheme);
        let server = Place::server("redis://cache.example.org").unwrap();
        let printer = Notes::new(realm, &server, false, false);
        let events =
            [NEW, acquired("snowflake", 731, 0), Event::Waiting { seconds: 12.0 }, GRANTED];
        let lines: Vec<_> = events.iter().flat_map(|event| printer.lines(event)).collect();
        assert_eq!(lines, ["waiting 12 s: the store is new, has moved or may have lost writes"]);
    }

    #[test]
    fn later_starts_print_notes_only_if_they_wait() {
        let acquired = || acquired("snowflake", 768, 8);
        assert!(notes("snowflake", false, &[acquired(), GRANTED]).is_empty());
        let seconds = |seconds| Event::Waiting { seconds };
        assert_eq!(
            notes("snowflake", false, &[acquired(), seconds(0.1), seconds(1.26), GRANTED]),
            ["waiting 1.3 s, to avoid repeating the ids of an earlier process"]
        );
        // Taking a node id prints notes only while the folder is new. The first `acquired()` prints
        // none, because `GRANTED` has ended that state. The second prints one, because another
        // `NEW` comes before it, as if the folder had been deleted.
        let lines =
            notes("snowflake", false, &[NEW, GRANTED, acquired(), NEW, acquired(), GRANTED]);
        assert_eq!(lines.len(), 1, "{lines:?}");
    }

    #[test]
    fn notes_about_problems_fit_a_terminal() {
        let old = Event::OldRecord {
            block: Realm::of(idgen::find("snowflake").unwrap().scheme).block(768, 8).unwrap(),
            written: UnixTime::EPOCH,
        };
        let events = [old, Event::ClockBehind { seconds: 86_400.0 }, Event::Recovered];
        let lines = notes("snowflake", false, &events);
        assert_eq!(lines.len(), 3);
        assert!(lines.iter().all(|line| "note: ".len() + line.len() <= 80), "{lines:?}");
    }
}
