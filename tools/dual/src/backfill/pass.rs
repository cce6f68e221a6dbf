//! Passes over all pages of a store, and what they prove.

use std::fmt;
use std::ops::ControlFlow;
use std::pin::pin;
use std::task::{Context, Poll, Waker};

use super::error::BackfillError;
use super::progress::{Progress, Tally};
use super::repair::{Repair, Waiting};
use super::store::{AsyncBackfillStore, BackfillStore, Blocking};
use crate::dual::VersionedPhase;
use crate::{Dual, Phase, PhaseError};

const MAX_PASSES: u32 = 10;

/// One pass of the backfill, for a store without triggers. It adds the missing ids to records and
/// references, and corrects stale ids in references, while the app keeps writing.
///
/// A pass is *clean* if it read every page within one phase and found nothing to repair. Start a
/// pass only after every instance of the app has reached the phase and finished its earlier
/// requests. The pass cannot check this for you.
///
/// All instances must write references with [`set_reference`](crate::Moment::set_reference). Before
/// `verified`, a reference without an old id counts as cleared, so the pass erases its new id. A
/// job with a stale phase can therefore lose data. To prevent that, implement
/// [`recorded_phase`](BackfillStore::recorded_phase).
///
/// Displaying a pass prints its [`Progress`], followed by its first five dangling references.
///
/// # Example
/// ```
/// use std::ops::ControlFlow;
///
/// use idgen_dual::{Backfill, BackfillError, BackfillStore, Dual, Phase};
///
/// fn prepare<S: BackfillStore<u32, u64>>(
///     ids: &Dual<u32, u64>,
///     store: &mut S,
///     next: Phase,
/// ) -> Result<(), BackfillError<S::Error>> {
///     if ids.moment().phase().needs_clean_pass(next) {
///         let mut pass = Backfill::new(ids);
///         pass.run(store, |_progress, _cursor| ControlFlow::Continue(()))?;
///         println!("{pass}");
///     }
///     Ok(())
/// }
/// ```
#[derive(Debug)]
#[must_use = "a pass does nothing until you call `run` or `next_page`"]
pub struct Backfill<'d, O, N> {
    dual: &'d Dual<O, N>,
    /// The phase in which the pass began.
    versioned_phase: VersionedPhase,
    /// The cursor of the next page; `None` before the first page and after the last.
    cursor: Option<String>,
    is_resumed: bool,
    is_finished: bool,
    tally: Tally,
    /// The passes of `run` that found something to repair.
    unclean_passes: u32,
    max_passes: u32,
}

impl<'d, O: Clone + PartialEq, N: Clone + PartialEq> Backfill<'d, O, N> {
    /// Starts a pass at the first page, in the current phase of `dual`.
    pub fn new(dual: &'d Dual<O, N>) -> Self {
        Self {
            dual,
            versioned_phase: dual.versioned_phase(),
            cursor: None,
            is_resumed: false,
            is_finished: false,
            tally: Tally::default(),
            unclean_passes: 0,
            max_passes: MAX_PASSES,
        }
    }

    /// Resumes from the [`cursor`](Self::cursor) of an earlier pass, for example after a restart.
    ///
    /// A resumed pass never counts as clean, because the phase may have changed since the earlier
    /// pages were read. An outdated cursor is therefore harmless.
    pub fn resume(dual: &'d Dual<O, N>, cursor: impl Into<String>) -> Self {
        Self { cursor: Some(cursor.into()), is_resumed: true, ..Self::new(dual) }
    }

    /// Sets the number of unclean passes after which [`run`](Self::run) gives up. The default is
    /// 10. The first pass always runs.
    pub fn max_passes(self, passes: u32) -> Self {
        Self { max_passes: passes, ..self }
    }

    /// Finishes this pass, and runs more until one is clean. Afterwards, `self` is that clean pass.
    ///
    /// After each page, `after_page` is called with the pass's [`progress`](Self::progress) and
    /// [`cursor`](Self::cursor). It can sleep to throttle the backfill, or return `Break` to stop
    /// it.
    ///
    /// # Errors
    /// Returns the same errors as [`next_page`](Self::next_page). Also fails after [too
    /// many](Self::max_passes) unclean passes, or if `after_page` stops it before a pass is clean.
    /// The next call continues where this one stopped, unless the phase has changed.
    pub fn run<S: BackfillStore<O, N>>(
        &mut self,
        store: &mut S,
        mut after_page: impl FnMut(Progress, Option<&str>) -> ControlFlow<()>,
    ) -> Result<(), BackfillError<S::Error>> {
        let mut flow = ControlFlow::Continue(());
        while self.prepare_page(flow)? {
            self.next_page(store)?;
            flow = after_page(self.progress(), self.cursor());
        }
        Ok(())
    }

    /// Runs passes like [`run`](Self::run), but on an async store. It works with any runtime.
    ///
    /// # Errors
    /// Returns the same errors as `run`.
    // With an `AsyncFnMut` that borrows, the compiler could not prove that the future is `Send`.
    pub async fn run_async<S: AsyncBackfillStore<O, N>, F: Future<Output = ControlFlow<()>>>(
        &mut self,
        store: &mut S,
        mut after_page: impl FnMut(Progress, Option<String>) -> F,
    ) -> Result<(), BackfillError<S::Error>> {
        let mut flow = ControlFlow::Continue(());
        while self.prepare_page(flow)? {
            self.next_page_async(store).await?;
            flow = after_page(self.progress(), self.cursor.clone()).await;
        }
        Ok(())
    }

    /// Reads and repairs one page. Returns `true` if there are more pages.
    ///
    /// # Errors
    /// Returns an error if the store or a generator fails, or a reference cannot be repaired. The
    /// next call then retries the page.
    ///
    /// Also fails if the phase is outside `backfilling` through `swapped`, if it has changed since
    /// the pass started, or if the store shows that the app is in a different phase.
    pub fn next_page<S: BackfillStore<O, N>>(
        &mut self,
        store: &mut S,
    ) -> Result<bool, BackfillError<S::Error>> {
        let mut store = Blocking(store);
        let page = pin!(self.repair_page(&mut store, Waiting::Blocks));
        match page.poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(has_more) => has_more,
            Poll::Pending => unreachable!("a blocking store and blocking generators never yield"),
        }
    }

    /// Reads and repairs one page like [`next_page`](Self::next_page), but on an async store. If
    /// the future is dropped, the next call retries the page.
    ///
    /// # Errors
    /// Returns the same errors as `next_page`.
    pub async fn next_page_async<S: AsyncBackfillStore<O, N>>(
        &mut self,
        store: &mut S,
    ) -> Result<bool, BackfillError<S::Error>> {
        self.repair_page(store, Waiting::Yields).await
    }

    /// Returns the cursor to save for [`resume`](Self::resume), or `None` before the first page and
    /// after the last.
    #[must_use]
    pub fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    /// Returns the progress of this pass so far. A retried page is counted again.
    #[must_use]
    pub fn progress(&self) -> Progress {
        self.tally.progress
    }

    /// Checks that the app's instances can now advance or roll back to the phase `to`.
    ///
    /// # Errors
    /// Returns an error if `to` is more than one step away, if the phase has changed since the pass
    /// started, or if the step [needs a clean pass](Phase::needs_clean_pass) and this one is not
    /// clean.
    pub fn check(&self, to: Phase) -> Result<(), PhaseError> {
        let phase = self.phase()?;
        phase.check_step(to)?;

        if !phase.needs_clean_pass(to) {
            Ok(())
        } else if self.progress().found > 0 {
            Err(PhaseError::UncleanPass)
        } else if self.is_resumed || !self.is_finished {
            Err(PhaseError::PartialPass)
        } else {
            Ok(())
        }
    }

    fn phase(&self) -> Result<Phase, PhaseError> {
        if self.dual.versioned_phase() == self.versioned_phase {
            Ok(self.versioned_phase.phase())
        } else {
            Err(PhaseError::Changed)
        }
    }

    /// Returns whether `run` needs another page. If a pass has finished but is not clean, starts
    /// the next one.
    fn prepare_page<E>(&mut self, flow: ControlFlow<()>) -> Result<bool, BackfillError<E>> {
        self.phase()?;

        let is_clean = self.is_finished && !self.is_resumed && self.progress().found == 0;
        if is_clean {
            return Ok(false);
        }
        if flow.is_break() {
            return Err(BackfillError::Stopped);
        }

        if self.is_finished {
            // Take the entry, so that calling `run` again after the error starts a fresh pass.
            if let Some(entry) = self.tally.last_found.take() {
                self.unclean_passes += 1;
                if self.unclean_passes >= self.max_passes {
                    let passes = std::mem::take(&mut self.unclean_passes);
                    return Err(BackfillError::NoCleanPass { passes, entry });
                }
            }

            self.tally = Tally::default();
            self.is_resumed = false;
            self.is_finished = false;
        }
        Ok(true)
    }

    async fn repair_page<S: AsyncBackfillStore<O, N>>(
        &mut self,
        store: &mut S,
        waiting: Waiting,
    ) -> Result<bool, BackfillError<S::Error>> {
        let phase = self.phase()?;
        if !(Phase::Backfilling..=Phase::Swapped).contains(&phase) {
            return Err(PhaseError::NoBackfill { phase }.into());
        }
        if self.is_finished {
            return Ok(false);
        }

        let page = store.page(self.cursor.as_deref()).await.map_err(BackfillError::Store)?;
        let tally = &mut self.tally;
        Repair { dual: self.dual, versioned_phase: self.versioned_phase, store, tally, waiting }
            .page(&page)
            .await?;

        self.is_finished = page.next.is_none();
        self.cursor = page.next;
        Ok(!self.is_finished)
    }
}

impl<O, N> fmt::Display for Backfill<'_, O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.tally.fmt(f)
    }
}
