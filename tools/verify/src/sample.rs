//! A sample of all records, drawn while they are read.

use idgen_core::text::Form;

/// When a sample reaches this size, about half of it is dropped.
const MAX_KEPT: usize = 2_048;

/// A sample of records from all parts of the input. [`Checker::sample`](crate::Checker::sample)
/// returns it.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Sample {
    /// Up to 2,048 ids of the scheme, as text. Each comes with the text form that its file uses,
    /// such as decimal or hex.
    pub ids: Vec<(String, Option<Form>)>,
    /// Number of all ids.
    pub all_ids: u64,
    /// Up to 2,048 ids as the input writes them, if they have a [`Notation`](crate::Notation).
    pub written: Vec<String>,
    /// Up to 2,048 strings that are not ids of the scheme. Each comes with its text form, if that
    /// is known. For example, a type prefix such as `user_` shows that the rest is in base32.
    pub others: Vec<(String, Option<Form>)>,
    /// Number of all such strings.
    pub all_others: u64,
}

/// Samples a stream by keeping items at pseudo-random distances. The same input always gives the
/// same sample.
///
/// A fixed distance could bias the sample. For example, if the ids of four nodes take turns, every
/// fourth id comes from the same node.
#[derive(Debug)]
pub(crate) struct Sampler<T> {
    pub(crate) kept: Vec<T>,
    pub(crate) seen: u64,
    /// `distance` is the mean distance between kept items. `skip` is the number of items to pass
    /// over before the next one is kept.
    distance: usize,
    skip: usize,
    random: u64,
}

impl<T> Sampler<T> {
    pub(crate) fn new() -> Self {
        Self { kept: Vec::new(), seen: 0, distance: 1, skip: 0, random: 1 }
    }

    /// Samples from the next `count` items. Calls `item` with the index of each item that is kept.
    pub(crate) fn see(&mut self, count: usize, item: impl Fn(usize) -> T) {
        self.seen += count as u64;
        while self.skip < count {
            if self.kept.len() == MAX_KEPT {
                self.kept.retain(|_| below(2, &mut self.random) == 0);
                self.distance *= 2;
            }
            self.kept.push(item(self.skip));
            self.skip += 1 + below(2 * self.distance - 1, &mut self.random);
        }
        self.skip -= count;
    }
}

/// A number below the limit, from the high bits of a linear congruential generator.
fn below(limit: usize, state: &mut u64) -> usize {
    *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
    (*state >> 33) as usize % limit
}
