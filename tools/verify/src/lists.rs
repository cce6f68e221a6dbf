//! Keeps the report's lists of examples within the memory limit.

use crate::locate::MAX_PLACES;
use crate::options::Options;
use crate::source::SavedInput;

/// Upper estimates of the bytes that an example needs in the report and in its printed form.
const ENTRY_BYTES: usize = 400;
const PLACE_BYTES: usize = 120;

/// An upper estimate of the bytes that a string quoted from the input needs, with all its copies.
const TEXT_BYTES: usize = 1_500;

/// The limits of the lists.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lists {
    listed: usize,
    bytes: usize,
    /// Whether the ids are quoted from the input, and so may be long.
    has_texts: bool,
}

impl Lists {
    pub(crate) fn new(options: &Options) -> Self {
        // A caller that wants a profile also makes a page, with further copies of the lists.
        let bytes = options.list_bytes / if options.profile { 3 } else { 1 };
        Self { listed: options.listed, bytes, has_texts: options.notation.is_some() }
    }

    /// How many ids a list may collect while the sort still needs its memory.
    pub(crate) fn max_words(&self) -> usize {
        self.listed.min(self.bytes / (ENTRY_BYTES + PLACE_BYTES))
    }

    /// How many invalid records a list may collect.
    pub(crate) fn max_texts(&self) -> usize {
        self.listed.min(self.bytes / (2 * TEXT_BYTES))
    }

    /// Truncates all lists to the greatest common length at which they fit in three quarters of the
    /// memory limit. `duplicates` has each id with its count, `steps` the out-of-order ids, and
    /// `bad` the invalid records.
    pub(crate) fn shorten<W, S, B>(
        &self,
        duplicates: &mut Vec<(W, u64)>,
        steps: &mut Vec<S>,
        bad: &mut Vec<B>,
        sources: &[SavedInput],
    ) {
        let longest_name = sources.iter().map(|source| source.name.len()).max().unwrap_or(0);
        let place = PLACE_BYTES + 3 * longest_name;
        let entry = ENTRY_BYTES + if self.has_texts { TEXT_BYTES } else { 0 };
        let places =
            |times| usize::try_from(times).map_or(MAX_PLACES, |times| times.min(MAX_PLACES));
        let bytes_at = |at: usize| {
            duplicates.get(at).map_or(0, |&(_, times)| entry + places(times) * place)
                + steps.get(at).map_or(0, |_| ENTRY_BYTES + place)
                + bad.get(at).map_or(0, |_| TEXT_BYTES + place)
        };

        let longest = duplicates.len().max(steps.len()).max(bad.len());
        let totals = (0..longest).scan(0, |total, at| {
            *total += bytes_at(at);
            Some(*total)
        });
        let length = totals.take_while(|&total| total <= self.bytes / 4 * 3).count();

        duplicates.truncate(length);
        steps.truncate(length);
        bad.truncate(length);
    }
}
