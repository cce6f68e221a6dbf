//! Creates and sets sequences of any kind, and takes numbers without a buffer.

use std::sync::Arc;

use idgen_core::clock::Clock;

use super::Sequences;
use crate::error::Error;
use crate::grant::Grant;
use crate::kind::Kind;
use crate::ledger::{Creator, Ledger, Request, Reservation, Setting};
use crate::memory::Remembered;
use crate::name::check_name;
use crate::options::Options;
use crate::run::Run;
use crate::sequence::{Sequence, check_count};
use crate::store::SequenceStore;
use crate::texts::Texts;

impl Sequences {
    /// Like [`new`](Self::new), for tests: buffers expire by the monotonic time of `clock`.
    #[must_use]
    pub fn with_clock(
        store: Arc<dyn SequenceStore>,
        options: Options,
        clock: Arc<dyn Clock>,
    ) -> Self {
        let mut ledger = Ledger::new(store, options, None);
        ledger.clock = clock;
        Self::with_ledger(ledger)
    }

    /// Creates a sequence of any [`Kind`]. It begins at `first`, or else at 1 or at the smallest
    /// number of its cycle. The later periods of a dated sequence always begin at 1.
    ///
    /// If nothing shows whether the store is new or was emptied, `first` is required, and a cycle
    /// issues nothing until its wait is over.
    ///
    /// # Errors
    /// As for [`create`](Self::create), and without `first` as for
    /// [`open_or_create`](Self::open_or_create). Also if the kind's settings are invalid, or do not
    /// go with [`Options::stride`] or [`Options::limit`].
    pub fn create_with(
        &self,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
    ) -> Result<Sequence, Error> {
        let creator = if first.is_some() { Creator::Operator } else { Creator::FirstUse };
        self.create_as(creator, name, kind, first)
    }

    /// Like [`set_next`](Self::set_next), and names the kind for a missing or damaged record.
    ///
    /// # Errors
    /// As for `set_next`, and if the sequence has another kind.
    pub fn set_next_with(&self, name: &str, kind: &Kind, next: u64) -> Result<(), Error> {
        self.set(name, Setting::new(next, Some(kind)))
    }

    /// Takes exactly `count` numbers from the store, bypassing the buffer. Each call writes to the
    /// store, but leaves no gap. Use this in a process that makes only one request for numbers.
    ///
    /// # Errors
    /// As for [`open`](Self::open) and [`Sequence::take`].
    pub fn take_unbuffered(&self, name: &str, count: u64) -> Result<Run, Error> {
        let request = self.exact_request(name, count)?;
        request.last_seen.kind.check_has_numbers(name)?;
        self.reserve_exactly(&request).map(|grant| grant.run)
    }

    /// Like [`take_unbuffered`](Self::take_unbuffered), for [`Sequence::take_texts`].
    ///
    /// # Errors
    /// As for `take_unbuffered`.
    pub fn take_texts_unbuffered(&self, name: &str, count: u64) -> Result<Texts, Error> {
        let request = self.exact_request(name, count)?;
        self.reserve_exactly(&request)?.texts(&request.last_seen.kind)
    }

    fn exact_request(&self, name: &str, count: u64) -> Result<Request, Error> {
        check_name(name)?;
        check_count(count)?;

        let remembered = self.memory().loss_check(name);
        let loss_check = match remembered {
            Some(loss_check) => loss_check,
            None => match self.ledger.read(name) {
                Ok(examined) => Request::loss_check(examined.record, 0),
                Err(unknown @ Error::Unknown { .. }) => {
                    // That error advises creating the sequence, which is wrong if it was lost.
                    self.check_new(name)?;
                    return Err(unknown);
                }
                Err(error) => return Err(error),
            },
        };
        Ok(Request { needed: count, size: count, ..loss_check })
    }

    fn reserve_exactly(&self, request: &Request) -> Result<Grant, Error> {
        let Reservation { record, grant } = self.ledger.reserve(request)?;
        let grant = grant?;

        // Remember the numbers, so that a later request notices if the store forgets them.
        let floor = if record.kind.is_plain() { grant.run.last() + 1 } else { record.next };
        self.memory().note(Remembered { record, floor });

        grant.check_fresh(&request.last_seen.kind, self.ledger.clock.monotonic())
    }
}
