//! Implements `Store` for `Lender`, so that a lease can acquire its node id from a lender.

use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use idgen_core::restore;
use idgen_lease::{Event, Hold, NodeState, Realm, Store, StoreError, Wanted};

use super::Lender;
use super::answer::LentWindow;
use super::borrower::RoundFailure;
use super::hold::LentHold;
use super::loan::Loan;

/// A new store, or one that may have lost writes, grants nothing for the length of a window plus 2
/// s. A starting borrower therefore waits for one window plus this margin before it gives up.
const START_MARGIN: Duration = Duration::from_secs(5);

/// How long a starting borrower keeps trying if the lender is busy with other starting borrowers.
const BUSY_START: Duration = Duration::from_secs(60);

impl Store for Lender {
    fn acquire(
        &self,
        realm: &Realm,
        wanted: Wanted,
        events: &dyn Fn(Event),
    ) -> Result<Box<dyn Hold>, StoreError> {
        let refuse = |what| Err(StoreError::Unsupported { why: format!("{self} lends {what}") });
        let timebase = match (wanted, realm.scheme().timebase) {
            (Wanted::Any { bits: 0 }, Some(timebase)) => timebase,
            (Wanted::This(block), _) if block.bits() == 0 => {
                return refuse(
                    "no fixed node id; leave it unset (IDGEN_NODE, --node), or use the real store",
                );
            }
            (_, Some(_)) => {
                return refuse("no blocks of node ids; take a single one, or use the real store");
            }
            (_, None) => {
                return refuse("node ids only for schemes with a timestamp; use the real store");
            }
        };

        let new = || Loan::new(Arc::clone(&self.replicas), *realm, timebase);
        let mut loan = self.spare.take(realm).unwrap_or_else(new);
        let started = self.first_window(&mut loan, events).and_then(|(window, era)| {
            let block =
                realm.block(window.node, 0).map_err(|error| loan.unavailable(error.to_string()))?;
            Ok((block, window.from, era))
        });
        let (block, first, era) = match started {
            Ok(started) => started,
            Err(error) => {
                self.spare.put(loan);
                return Err(error);
            }
        };

        if let Some(window) = loan.borrower.longest_window() {
            let millis = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
            self.window_millis.store(millis, Ordering::Relaxed);
        }

        let hold = LentHold::new(loan, Arc::clone(&self.spare), block, first, era);
        events(Event::Acquired { block, term: hold.term() });
        Ok(Box::new(hold))
    }

    fn nodes(&self, _: &Realm) -> Result<Vec<NodeState>, StoreError> {
        Err(StoreError::needs_real_store(&self.to_string()))
    }

    fn longest_window(&self) -> Duration {
        Duration::from_millis(self.window_millis.load(Ordering::Relaxed))
    }

    fn longest_start(&self) -> Duration {
        self.longest_window() + START_MARGIN
    }
}

impl Lender {
    /// Sends requests until the loan has a window that has not ended. Returns that window, and the
    /// era that was read just before it, so that the hold can detect a later fork or restore.
    fn first_window(
        &self,
        loan: &mut Loan,
        events: &dyn Fn(Event),
    ) -> Result<(LentWindow, u64), StoreError> {
        let clock = self.replicas.clock();
        let began = clock.monotonic();

        // A spare loan may carry an old failure, so always send one round before giving up.
        let mut has_asked = false;
        let mut least_patience = Duration::ZERO;
        let mut knows_wait = false;

        loop {
            let era = restore::era();
            let now = loan.store_tick().unwrap_or(0);
            if let Some(window) = loan.next_window(now) {
                return Ok((window, era));
            }

            let longest = loan.borrower.longest_window().unwrap_or_else(|| self.longest_window());
            if loan.borrower.is_lender_busy() {
                least_patience = least_patience.max(BUSY_START);
            }
            // A replica says that the store grants nothing for about a window. That wait may have
            // begun after ours, such as at the end of an outage. So extend the deadline from now,
            // but only once.
            if !knows_wait && let Some(window) = loan.borrower.awaited_window() {
                least_patience =
                    least_patience.max(clock.monotonic() - began + window + START_MARGIN);
                knows_wait = true;
            }
            let patience = least_patience.max(longest + START_MARGIN);
            let left = (began + patience).saturating_sub(clock.monotonic());

            let is_temporary =
                matches!(loan.borrower.failure(), None | Some(RoundFailure::Unavailable(_)));
            if has_asked && (!is_temporary || left.is_zero()) {
                loan.check()?;
                return Err(loan.unavailable("it has no window for this process yet".into()));
            }
            if has_asked && let Err(error) = loan.check() {
                events(Event::Failed { error: Arc::new(error) });
            }

            let until = clock.monotonic() + loan.borrower.pause(loan.moment()).min(left);
            while let Some(pause) = until.checked_sub(clock.monotonic()) {
                clock.wait(pause);
            }
            loan.ask(Duration::MAX);
            has_asked = true;
        }
    }
}
