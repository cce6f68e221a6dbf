//! Detects repeated and out-of-order ids, by remembering every id and its generator.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use crate::Violation;

/// A checker that records ids, and reports duplicates and ordering violations.
///
/// It takes ids as plain integers, so one oracle can watch all generators in a simulation, whatever
/// their scheme.
///
/// # Example
/// ```
/// use idgen_testkit::Oracle;
///
/// let mut oracle = Oracle::new();
/// oracle.see(0, 100);
/// oracle.see(1, 7); // another generator has its own order
/// oracle.see(0, 101);
/// assert_eq!(oracle.len(), 3);
/// assert!(oracle.try_see(1, 101).unwrap_err().to_string().contains("was issued twice"));
/// ```
#[derive(Clone, Debug, Default)]
pub struct Oracle {
    /// The generator of each id.
    makers: HashMap<u128, u64>,
    /// The last id of each generator.
    last: HashMap<u64, u128>,
    /// Whether ids may come in any order.
    unordered: bool,
}

impl Oracle {
    /// Creates an oracle that requires distinct ids, and increasing ids from each generator.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates an oracle that requires distinct ids, in any order. Use it for random ids, and for
    /// layouts that do not sort by time.
    #[must_use]
    pub fn unordered() -> Self {
        Self { unordered: true, ..Self::default() }
    }

    /// Records that `generator` issued the id `word`.
    ///
    /// # Panics
    /// Panics if the id was recorded before. Unless the oracle is unordered, also panics if the id
    /// is not greater than the generator's previous id.
    pub fn see(&mut self, generator: u64, word: u128) {
        if let Err(violation) = self.try_see(generator, word) {
            panic!("{violation}");
        }
    }

    /// Records that `generator` issued the id `word`.
    ///
    /// # Errors
    /// Returns an error if the id was recorded before. Unless the oracle is unordered, it is also
    /// an error if the id is not greater than the generator's previous id.
    pub fn try_see(&mut self, generator: u64, word: u128) -> Result<(), Violation> {
        match self.makers.entry(word) {
            Entry::Occupied(first) => {
                let first = first.get();
                return Err(Violation::new(format!(
                    "id {word} was issued twice: by generator {first}, and again by generator \
                     {generator}"
                )));
            }
            Entry::Vacant(vacant) => vacant.insert(generator),
        };

        let before = self.last.insert(generator, word);
        match before {
            Some(before) if before > word && !self.unordered => Err(Violation::new(format!(
                "id {word} of generator {generator} is out of order: it came after {before}"
            ))),
            _ => Ok(()),
        }
    }

    /// Returns the number of ids recorded.
    #[must_use]
    pub fn len(&self) -> usize {
        self.makers.len()
    }

    /// Returns `true` if no id was recorded.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.makers.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_id_names_both_generators() {
        let mut oracle = Oracle::unordered();
        oracle.see(3, 10);
        oracle.see(3, 9);
        let violation = oracle.try_see(4, 10).unwrap_err();
        assert_eq!(
            violation.to_string(),
            "id 10 was issued twice: by generator 3, and again by generator 4"
        );
    }

    #[test]
    #[should_panic(expected = "id 9 of generator 3 is out of order: it came after 10")]
    fn each_generator_has_its_own_order() {
        let mut oracle = Oracle::new();
        oracle.see(3, 10);
        oracle.see(4, 8);
        assert!(!oracle.is_empty());
        oracle.see(3, 9);
    }
}
