//! Tells the operator on standard error about waits and problems with the lease of a node id.

use std::sync::{Mutex, PoisonError};

use idgen::Place;
use idgen::lease::{Block, Event, Realm};

use crate::exit::note;

/// Waits that are shorter than this many seconds are not reported.
const MIN_WAIT: f64 = 0.2;

/// Prints notes about the events of a lease.
pub(crate) struct Notes {
    realm: Realm,
    /// The folder or the server.
    place: String,
    is_folder: bool,
    /// Whether the operator chose the node id.
    is_chosen: bool,
    /// Whether to say where the node id is unique.
    tells_scope: bool,
    /// Present while the store may lack earlier records, and has not granted a window yet. It
    /// collects what this start has to say, so that all of it makes one note.
    first_start: Mutex<Option<Vec<String>>>,
}

impl Notes {
    pub(crate) fn new(realm: Realm, place: &Place, is_chosen: bool, tells_scope: bool) -> Self {
        let (is_folder, place) = (place.folder().is_some(), place.to_string());
        Self { realm, place, is_folder, is_chosen, tells_scope, first_start: Mutex::default() }
    }

    pub(crate) fn print(&self, event: &Event) {
        self.lines(event).iter().for_each(|line| note(line));
    }

    /// The notes about an event. Each fits one line of a terminal, except for that of a first start.
    fn lines(&self, event: &Event) -> Vec<String> {
        let mut first_start = self.first_start.lock().unwrap_or_else(PoisonError::into_inner);
        match event {
            Event::NewStore { begins } => {
                let past = match self.is_folder {
                    true => "new folder: ids start past those that a deleted folder likely issued",
                    false => "ids skip ahead: the store is new, has moved or may have lost writes",
                };
                *first_start = Some(begins.map_or(vec![past.into()], |_| Vec::new()));
                Vec::new()
            }
            Event::Acquired { block, .. } if self.tells_scope => {
                first_start.iter_mut().for_each(|parts| parts.push(self.scope(*block)));
                Vec::new()
            }
            Event::Waiting { seconds } if *seconds >= MIN_WAIT => {
                let seconds = short(*seconds);
                let (place, why) = match (first_start.is_some(), self.is_folder) {
                    (true, true) => {
                        ("new folder: ", ", so no id can repeat one from a deleted folder")
                    }
                    // An emptied server looks new, so the note names no way to skip the wait.
                    (true, false) => ("", ": the store is new, has moved or may have lost writes"),
                    (false, _) => ("", ", so no id can repeat one of an earlier process"),
                };
                let mut parts = vec![format!("{place}waiting {seconds} s{why}")];
                parts.extend(first_start.iter_mut().flat_map(std::mem::take));
                vec![parts.join("; ")]
            }
            Event::Granted { .. } => {
                let parts = first_start.take().filter(|parts| !parts.is_empty());
                parts.map(|parts| parts.join("; ")).into_iter().collect()
            }
            Event::ClockBehind { seconds } => vec![format!(
                "the clock was set back by {seconds:.0} s; ids still increase (check date -u)"
            )],
            Event::Failed { error } => vec![format!("windows cannot be renewed: {error}")],
            Event::Recovered => vec!["windows are renewed again".into()],
            Event::Lost { error } if self.is_chosen => {
                vec![format!("{error}"), "waiting until it is free again".into()]
            }
            Event::Lost { error } => vec![format!("{error}"), "taking another node id".into()],
            Event::Restored => {
                vec![
                    "the clock jumped ahead, as in a restored snapshot: taking a new window".into(),
                ]
            }
            Event::OnReserve { block } => {
                vec![format!("the window has ended; using the reserve, {block}")]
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
                let (node, day) = (block.first(), written.split('T').next().unwrap_or(&written));
                vec![format!(
                    "last use of node id {node}: {day}; if that is wrong, check the clock"
                )]
            }
            _ => Vec::new(),
        }
    }

    /// Says that the node id is unique only within this folder, and what to do if that is not
    /// enough.
    fn scope(&self, block: Block) -> String {
        let nodes = match block.bits() {
            0 => format!("node id {} is", block.first()),
            _ => format!("node ids {} to {} are", block.first(), block.last()),
        };
        let unique = format!("{nodes} unique within {} only", self.place);
        let shared = if cfg!(feature = "stores") { "--store" } else { "folder" };
        let more = if self.realm.last_node() == 0 {
            let name = self.realm.scheme().name;
            format!("{name} has one node id, so several machines need a shared {shared}")
        } else {
            format!("several machines or containers need a --node each, or a shared {shared}")
        };
        format!("{unique}; {more}")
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
        let shared = if cfg!(feature = "stores") { "--store" } else { "folder" };
        let events = [NEW, acquired("snowflake", 731, 0), WAITING, GRANTED];
        assert_eq!(
            notes("snowflake", false, &events),
            [format!(
                "new folder: waiting 2 s, so no id can repeat one from a deleted folder; node id 731 is \
                 unique within {FOLDER} only; several machines or containers \
                 need a --node each, or a shared {shared}"
            )]
        );
        assert!(notes("snowflake", true, &events)[0].ends_with("a deleted folder"));
        let events = [NEW, acquired("mastodon", 0, 0), GRANTED];
        let end = format!("mastodon has one node id, so several machines need a shared {shared}");
        assert!(notes("mastodon", false, &events)[0].ends_with(&end));
        let events = [Event::NewStore { begins: None }, acquired("lamport", 7, 0), GRANTED];
        assert!(notes("lamport", false, &events)[0].starts_with("new folder: ids start past"));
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
            ["waiting 1.3 s, so no id can repeat one of an earlier process"]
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
