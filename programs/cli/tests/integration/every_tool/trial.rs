//! One scheme on a machine of its own, and what a tool needs to know about its ids.

use std::collections::HashSet;
use std::fs;

use idgen::clock::{Clock, SystemClock};
use idgen::layout::Parts;
use idgen::{Scheme, UnixTime};
use idgen_rig::{Listed, PATIENCE};
use serde_json::Value;

use crate::fleet_changes::machine::Machine;

/// An error is the message with which the product has refused.
pub(super) type Outcome<T = ()> = Result<T, String>;

pub(super) struct Trial {
    pub(super) listed: Listed,
    pub(super) scheme: Scheme,
    pub(super) machine: Machine,
    /// The name of a built-in scheme, or the path of a sample's file.
    pub(super) name_or_file: String,
    /// A node id that fits the layout, and differs from the data.
    pub(super) node: u64,
}

impl Trial {
    pub(super) fn new(listed: Listed) -> Self {
        let machine = Machine::new();
        let name_or_file = listed.name_or_file(&machine.path(""));
        let node = listed.scheme.layout.unpack(u128::MAX).node.min(5);
        Self { listed, scheme: listed.scheme, machine, name_or_file, node }
    }

    /// The flag that selects the scheme.
    pub(super) fn flag(&self) -> String {
        let flag = if self.listed.entry.is_some() { "--scheme" } else { "--config" };
        format!("{flag} {}", argument(&self.name_or_file))
    }

    /// The flags that give the node id, if a lease grants one, and the data.
    pub(super) fn value_flags(&self) -> String {
        let node = self.listed.is_leased().then(|| format!(" --node {}", self.node));
        let data = self.listed.data().into_iter();
        let data = data.map(|(field, value)| format!(" --data {}={value}", field.name()));
        node.into_iter().chain(data).collect()
    }

    /// Runs the command. The message of a refusal is on one line.
    pub(super) fn run(&self, line: &str) -> Outcome<String> {
        self.machine.run(line).map_err(|message| on_one_line(&message))
    }

    pub(super) fn json(&self, line: &str) -> Outcome<Value> {
        Ok(self.run(&format!("{line} --json"))?.parse().unwrap())
    }

    /// The path of a file on the machine, as an argument.
    pub(super) fn path(&self, name: &str) -> String {
        argument(&self.machine.path(name).display().to_string())
    }

    pub(super) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.machine.path(name)).unwrap()
    }

    /// Writes a file, and returns its path as an argument.
    pub(super) fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.machine.path(name), text).unwrap();
        self.path(name)
    }

    /// An id with the trial's node id and data, which no generator has made. It is from mid-2025, or
    /// from the layout's last tick but one.
    pub(super) fn known_id(&self) -> u128 {
        let layout = &self.scheme.layout;
        let last = layout.unpack(u128::MAX);
        let time = UnixTime::from_seconds(1_750_000_000);
        let tick = self.scheme.timebase.map_or(123_456_789, |base| base.nearest_tick(time));
        let parts = Parts {
            tick: tick.min(last.tick.saturating_sub(1)),
            node: self.node,
            sequence: last.sequence.min(1),
            payload: last.payload / 7,
        };
        self.listed.data().iter().fold(layout.pack(parts).unwrap(), |word, (field, value)| {
            let mask = u128::from(field.max()) << field.offset();
            word & !mask | u128::from(*value) << field.offset()
        })
    }

    pub(super) fn known_text(&self) -> String {
        self.scheme.format(self.known_id()).to_string()
    }

    /// Checks ids that one generator has just made in `scheme`, with the trial's node id and data.
    #[track_caller]
    pub(super) fn assert_new(&self, scheme: &Scheme, words: &[u128]) {
        let layout = &scheme.layout;
        assert!(!words.is_empty(), "there are no ids");
        assert_eq!(words.iter().collect::<HashSet<_>>().len(), words.len(), "an id came twice");
        assert!(words.iter().map(|&word| layout.unpack(word).tick).is_sorted(), "ticks go back");
        assert!(words.is_sorted() || !layout.is_time_ordered(), "the ids are out of order");
        for word in [words[0], words[words.len() - 1]] {
            assert_eq!(layout.check(word), Ok(()));
            if self.listed.is_leased() {
                assert_eq!(layout.unpack(word).node, self.node, "the node id of {word}");
            }
            for (field, value) in self.listed.data() {
                let found = layout.field(field.name().as_str()).map(|it| it.of(word));
                assert_eq!(found, Some(value), "{field} of {word}");
            }
            if let Some(time) = scheme.time(word) {
                let apart = time.as_nanos().abs_diff(SystemClock.wall().as_nanos());
                assert!(apart < PATIENCE.as_nanos(), "{word} is from {time}");
            }
        }
    }
}

/// The ids on the lines of a text.
#[track_caller]
pub(super) fn parsed(scheme: &Scheme, text: &str) -> Vec<u128> {
    text.lines().map(|line| scheme.parse(line).unwrap()).collect()
}

/// The time of an id, as our JSON has it.
pub(super) fn time_of(scheme: &Scheme, word: u128) -> Value {
    scheme.time(word).map(|time| time.to_string()).into()
}

pub(super) fn on_one_line(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A text as one argument of [`Machine::command`].
pub(super) fn argument(text: &str) -> String {
    text.replace(' ', "·")
}
