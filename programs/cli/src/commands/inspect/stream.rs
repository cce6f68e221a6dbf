//! Carries what `idgen inspect` has learnt about its input from one batch of ids to the next.

use std::io::{self, IsTerminal};

use idgen::UnixTime;
use idgen_guess::Text;
use idgen_loops::column::certain_times_in;

use super::{Arguments, Inspector};
use crate::input::Id;
use crate::input::rounding::Watch;

/// When ids are piped in, this many previous ids are kept to improve the guess for the next ones.
const REMEMBERED: usize = 32;

/// Answers the batches of one run, in their order.
pub(super) struct Stream<'a> {
    arguments: &'a Arguments,
    inspector: Inspector<'a>,
    /// The last ids that were answered, at most `remembered` of them.
    earlier: Vec<Id>,
    remembered: usize,
    rounding: Watch,
}

impl<'a> Stream<'a> {
    pub(super) fn new(arguments: &'a Arguments, inspector: Inspector<'a>) -> Self {
        // Ids that are typed at a terminal are unrelated to each other, so do not remember those.
        let has_use = inspector.guesser.is_some() && !io::stdin().is_terminal();
        let remembered = if has_use { REMEMBERED } else { 0 };
        Self { arguments, inspector, earlier: Vec::new(), remembered, rounding: Watch::default() }
    }

    /// Returns the output or the error for each id of the next batch.
    pub(super) fn answer(&mut self, ids: &[&Id]) -> Vec<Result<String, String>> {
        self.rounding.see(ids);
        // Ids from a pipe may have been generated after this process started.
        self.inspector.set_now(self.arguments);

        let set: Vec<&Id> = self.earlier.iter().chain(ids.iter().copied()).collect();
        let answers = self.inspector.inspect(&set, self.earlier.len());

        let last = &ids[ids.len().saturating_sub(self.remembered)..];
        self.remember(last.iter().copied().cloned());
        answers
    }

    /// The fast path of [`answer`](Self::answer) for a new column. Returns `None`, and leaves the batch
    /// unanswered, if any id needs a ranking of its formats, or has a format that is new to the column.
    pub(super) fn certain_times(&mut self, ids: &[&str]) -> Option<Vec<UnixTime>> {
        // A failed attempt wastes time, and is likely after a batch that was not certain.
        if !self.inspector.was_certain.get() || !self.may_skip_ids() {
            return None;
        }
        self.inspector.set_now(self.arguments);

        let Inspector { guesser, form, column, .. } = &self.inspector;
        let earlier: Vec<_> =
            self.earlier.iter().map(|id| Text { id: &id.text, form: id.form.or(*form) }).collect();
        let times = certain_times_in(&column.formats(), guesser.as_ref()?, &earlier, ids, *form)?;

        let last = &ids[ids.len().saturating_sub(self.remembered)..];
        self.remember(last.iter().filter_map(|id| Id::id(id).ok()));
        Some(times)
    }

    /// Returns whether the note about rounded ids is decided, so that a fast path may take the next ids.
    pub(super) fn may_skip_ids(&self) -> bool {
        match self.inspector.first_scheme.get() {
            Some(Some(scheme)) => !self.rounding.needs_more(scheme),
            Some(None) => true,
            None => false,
        }
    }

    /// Prints a note if the ids were rounded.
    pub(super) fn note(self) {
        if let Some(Some(scheme)) = self.inspector.first_scheme.get() {
            self.rounding.note(scheme);
        }
    }

    fn remember(&mut self, ids: impl Iterator<Item = Id>) {
        self.earlier.extend(ids);
        self.earlier.drain(..self.earlier.len().saturating_sub(self.remembered));
    }
}
