//! Decides which new id each old row gets. A *position* is an id's tick and sequence as one
//! integer, and a row's *slot* is the position assigned to that row.
//!
//! The rows are in order of creation. Let `b_i` be the first position of the tick in which row i
//! was created, so `b_i` never decreases. The slot of row i is
//!
//! ```text
//! S_i = i + max over j <= i of (b_j - j)
//! ```
//!
//! In words: a row gets the first position of its tick. If that position is taken, the row gets the
//! position after the previous row's slot. For example, rows whose ticks begin at 100, 100, 100 and
//! 104 get the slots 100, 101, 102 and 104.
//!
//! Each row thus gets the earliest slot that is after the previous row's and not below its `b_i`.
//! So the new ids always keep the order of the rows. They also keep the times of creation, unless a
//! tick has more rows than positions: its extra rows spill over into later ticks.
//!
//! **Invariant:** the slots in a chunk depend only on its [`Start`] and its rows. So chunks can run
//! in any order and more than once, with the same slots.

use serde::{Deserialize, Serialize};

/// The state of the slot computation at a chunk's first row. With this state, a worker can compute
/// the chunk's new ids without reading earlier rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The number of rows before the chunk.
    pub index: i64,
    /// The running maximum in the [module's formula](crate::slot): the largest `b_j - j` over all
    /// rows before the chunk. It is `i64::MIN` for the first chunk.
    pub carry: i64,
}

impl Start {
    /// The start of the first chunk.
    pub const FIRST: Self = Self { index: 0, carry: i64::MIN };
}

/// Assigns each row, in order of creation, its slot: the tick and sequence of its new id as one
/// integer.
///
/// # Example
/// ```
/// use idgen_migrate::slot::{Slots, Start};
///
/// let mut slots = Slots::from(Start::FIRST);
/// let given: Vec<_> = [100, 100, 100, 104].map(|begin| slots.next(begin)).into();
/// assert_eq!(given, [100, 101, 102, 104]);
/// // A new chunk continues from where this one ends.
/// assert_eq!(Slots::from(slots.start()).next(104), 105);
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Slots {
    start: Start,
}

impl From<Start> for Slots {
    fn from(start: Start) -> Self {
        Self { start }
    }
}

impl Slots {
    /// The slot of the next row. `begin` is the first position of the tick in which the row was
    /// created.
    pub fn next(&mut self, begin: i64) -> i64 {
        let Start { index, carry } = self.start;
        let carry = carry.max(begin - index);
        self.start = Start { index: index + 1, carry };
        index + carry
    }

    /// Returns the state from which a new chunk continues at the next row.
    #[must_use]
    pub fn start(&self) -> Start {
        self.start
    }
}

/// Returns the highest slot that any of `rows` rows can get.
///
/// In the worst case, all rows were created in the latest possible tick, and get consecutive slots.
/// `latest` is the first position of that tick.
#[must_use]
pub fn bound(rows: i64, latest: i64) -> i64 {
    latest.saturating_add(rows.max(1) - 1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Computes the slots directly from the formula in the module's documentation.
    fn by_the_rule(begins: &[i64]) -> Vec<i64> {
        let numbered = || (0..).zip(begins);
        let largest = |i: i64| numbered().take_while(|(j, _)| *j <= i).map(|(j, b)| b - j).max();
        numbered().filter_map(|(i, _)| Some(i + largest(i)?)).collect()
    }

    fn run(start: Start, begins: &[i64]) -> (Vec<i64>, Start) {
        let mut slots = Slots::from(start);
        (begins.iter().map(|begin| slots.next(*begin)).collect(), slots.start())
    }

    prop_compose! {
        fn rows()(mut begins in prop::collection::vec(-40_i64..400, 0..120)) -> Vec<i64> {
            begins.sort_unstable();
            begins
        }
    }

    proptest! {
        #[test]
        fn prop_slots_are_the_least_that_grow_and_are_late_enough(begins in rows()) {
            let (slots, _) = run(Start::FIRST, &begins);
            prop_assert_eq!(&slots, &by_the_rule(&begins));
            for (i, (slot, begin)) in slots.iter().zip(&begins).enumerate() {
                prop_assert!(slot >= begin);
                let before = i.checked_sub(1).map(|i| slots[i]);
                prop_assert!(before.is_none_or(|before| before < *slot));
                prop_assert!(slot == begin || before == Some(slot - 1), "as early as can be");
            }
            if let (Some(last), Some(latest)) = (slots.last(), begins.last()) {
                let count = i64::try_from(begins.len()).unwrap();
                prop_assert!(*last <= bound(count, *latest));
            }
        }

        #[test]
        fn prop_chunks_run_in_any_order_and_again(begins in rows(), size in 1_usize..20, seed: u64) {
            let (whole, _) = run(Start::FIRST, &begins);
            let mut starts = Vec::new();
            let mut start = Start::FIRST;
            for chunk in begins.chunks(size) {
                starts.push((start, chunk));
                start = run(start, chunk).1;
            }
            // The seed chooses a permutation, and one chunk runs twice.
            let mut order: Vec<_> = (0..starts.len()).collect();
            order.sort_by_key(|i| (*i as u64).wrapping_mul(seed | 1).rotate_left(17));
            order.extend(order.first().copied());
            let mut found = vec![Vec::new(); starts.len()];
            for i in order {
                found[i] = run(starts[i].0, starts[i].1).0;
            }
            prop_assert_eq!(found.concat(), whole);
        }

        /// Rows may be deleted after their chunk was planned. The remaining rows must still fit
        /// into the planned slots, or they would take ids that belong to the next chunk.
        #[test]
        fn prop_missing_rows_never_make_a_chunk_reach_past_its_last_slot(
            begins in rows(), gone in prop::collection::vec(any::<bool>(), 120)
        ) {
            let (whole, _) = run(Start::FIRST, &begins);
            let left: Vec<_> =
                begins.iter().zip(&gone).filter(|(_, gone)| !**gone).map(|(b, _)| *b).collect();
            let (slots, _) = run(Start::FIRST, &left);
            prop_assert!(slots.last() <= whole.last());
            prop_assert!(slots.iter().zip(&left).all(|(slot, begin)| slot >= begin));
        }
    }
}
