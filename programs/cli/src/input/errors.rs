//! Prints the errors of input rows, and summarises those that repeat.

use std::mem::{Discriminant, discriminant};

use idgen::input::Fault;
use idgen_loops::time::Refusal;

use crate::exit::complain;
use crate::input::times::in_full;
use crate::text::count::counted;

/// This many errors of each kind are printed.
const SHOWN: u64 = 5;

/// The errors of one run.
#[derive(Default)]
pub(crate) struct RowErrors {
    /// Whether to print every error, so that each row that is typed at a terminal gets an answer.
    pub(crate) shows_all: bool,
    kinds: Vec<Kind>,
}

/// A group of similar errors. Errors are similar if they have the same advice, and the same kind of
/// reader fault (or none).
struct Kind {
    fault: Option<Discriminant<Fault>>,
    advice: &'static str,
    count: u64,
    /// Where the first of them is, such as `line 2`.
    first: Option<String>,
}

impl RowErrors {
    /// Returns whether [`report`](Self::report) would print this error.
    pub(crate) fn would_show(&self, why: &Refusal, fault: Option<&Fault>) -> bool {
        self.shows_all || self.kind_of(why, fault).is_none_or(|at| self.kinds[at].count < SHOWN)
    }

    fn kind_of(&self, why: &Refusal, fault: Option<&Fault>) -> Option<usize> {
        // Parsed text: errors with equal advice are folded, so different causes need different advice.
        let fault = fault.map(discriminant);
        self.kinds.iter().position(|kind| kind.fault == fault && kind.advice == why.advice)
    }

    pub(crate) fn report(
        &mut self,
        why: &Refusal,
        fault: Option<&Fault>,
        place: impl Fn() -> Option<String>,
    ) {
        let at = self.kind_of(why, fault).unwrap_or_else(|| {
            let fault = fault.map(discriminant);
            self.kinds.push(Kind { fault, advice: why.advice, count: 0, first: place() });
            self.kinds.len() - 1
        });

        self.kinds[at].count += 1;
        if self.shows_all || self.kinds[at].count <= SHOWN {
            let place = place().map(|place| place + ": ").unwrap_or_default();
            complain(&format!("{place}{}", in_full(why)));
        }
    }

    pub(crate) fn count(&self) -> u64 {
        self.kinds.iter().map(|kind| kind.count).sum()
    }

    /// Prints how many errors of each kind were not shown. `otherwise` is the advice for rejected
    /// values that have no advice of their own.
    pub(crate) fn summarise(&self, otherwise: &'static str) {
        for kind in self.kinds.iter().filter(|kind| kind.count > SHOWN && !self.shows_all) {
            let first = kind.first.as_deref().unwrap_or("the first");
            let message = format!("{} like {first}", counted(kind.count - SHOWN, "more error"));
            let lacks_advice = kind.advice.is_empty() && kind.fault.is_none();
            let advice = if lacks_advice { otherwise } else { kind.advice };
            complain(&in_full(&Refusal { message, advice }));
        }
    }
}
