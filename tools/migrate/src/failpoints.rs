//! Places where a test can stop a migration.

use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, Mutex};

use idgen_fork::IgnorePoison;

use crate::Error;

/// Places where a test can stop a migration as a crash would, without cleaning up.
///
/// The migration records each place that it passes. A test can therefore count the places in one
/// run, and then stop at each place in turn.
#[derive(Clone, Debug, Default)]
pub struct Failpoints {
    state: Arc<Mutex<Passed>>,
    visitor: Option<Visitor>,
}

/// A test's function, for which the migration pauses.
#[derive(Clone)]
struct Visitor(Arc<dyn Fn(&str) + Send + Sync + RefUnwindSafe>);

impl fmt::Debug for Visitor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Visitor")
    }
}

#[derive(Debug, Default)]
struct Passed {
    /// The distinct names of the places. Each name is stored only once, because a backfill passes
    /// the same few places for every chunk.
    places: Vec<String>,
    /// The places that were passed, in order, as indexes into `places`.
    order: Vec<usize>,
    stop_at: Option<usize>,
}

impl Failpoints {
    /// Lets the migration pass `number` places, and stops it at the next place.
    #[must_use]
    pub fn stop_at(number: usize) -> Self {
        let passed = Passed { stop_at: Some(number), ..Passed::default() };
        Self { state: Arc::new(Mutex::new(passed)), visitor: None }
    }

    /// Lets the migration pause for a call of `visitor` at each place, and also between the
    /// statements of a step's transaction. The argument is the name of the place.
    #[must_use]
    pub fn visited_by(
        self,
        visitor: impl Fn(&str) + Send + Sync + RefUnwindSafe + 'static,
    ) -> Self {
        Self { visitor: Some(Visitor(Arc::new(visitor))), ..self }
    }

    pub(crate) fn visit(&self, place: &str) {
        if let Some(Visitor(visitor)) = &self.visitor {
            visitor(place);
        }
    }

    /// The names of the places that were passed, in order.
    #[must_use]
    pub fn passed(&self) -> Vec<String> {
        let state = self.state.lock().ignore_poison();
        state.order.iter().map(|place| state.places[*place].clone()).collect()
    }

    pub(crate) fn pass(&self, place: String) -> Result<(), Error> {
        self.visit(&place);
        let mut state = self.state.lock().ignore_poison();
        if state.stop_at.is_some_and(|number| state.order.len() >= number) {
            return Err(Error::Failpoint(place));
        }

        let known = state.places.iter().position(|known| *known == place);
        let number = known.unwrap_or(state.places.len());
        if known.is_none() {
            state.places.push(place);
        }
        state.order.push(number);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failpoint_stops_at_its_number_and_later() {
        let points = Failpoints::stop_at(2);
        assert!(points.pass("a".into()).is_ok() && points.pass("a".into()).is_ok());
        assert!(points.pass("b".into()).is_err() && points.pass("a".into()).is_err());
        assert_eq!(points.passed(), ["a", "a"]);
    }
}
