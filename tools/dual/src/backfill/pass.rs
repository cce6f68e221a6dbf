//! Passes over all pages of a store, and what they prove.

use std::fmt;
use std::ops::ControlFlow;

use super::error::BackfillError;
use super::progress::{Progress, Tally};
use super::repair::{Repair, Waiting};
use super::store::{AsyncBackfillStore, BackfillStore};
use crate::blocking::{Blocking, finish};
use crate::{AsyncPhaseStore, Dual, Phase, PhaseError, PhaseRecord, phase_store};

const MAX_PASSES: u32 = 10;

/// One pass of the backfill, for a store without triggers. It adds the missing ids to records and
/// references, and corrects stale ids in references, while the app keeps writing.
///
/// A pass takes its phase from the [`PhaseRecord`], and runs only in a settled phase. It stops if
/// the record moves. A pass is *clean* if it read every page and found nothing to repair. It then
/// marks the record, which lets the [`Operator`](crate::Operator) take the next step.
///
/// All instances must write references with [`set_reference`](crate::Moment::set_reference). Through
/// `verified`, the pass [stops](BackfillError::LoneNewId) at a reference that has only a new id. In
/// `old-writes-stopped`, it only reads, and [stops](BackfillError::Incomplete) where a repair is needed.
///
/// [`Operator::advance`](crate::Operator::advance) runs the passes for you.
///
/// Displaying a pass prints its [`totals`](Self::totals), followed by its first five dangling
/// references.
///
/// # Example
/// ```
/// use std::ops::ControlFlow;
///
/// use idgen_dual::{Backfill, BackfillError, BackfillStore, Dual};
///
/// fn job<S: BackfillStore<u32, u64>>(
///     ids: &Dual<u32, u64>,
///     store: &mut S,
/// ) -> Result<(), BackfillError<S::Error>> {
///     let mut pass = Backfill::new(ids);
///     pass.run(store, |_progress, _cursor| ControlFlow::Continue(()))?;
///     println!("{pass}");
///     Ok(())
/// }
/// ```
#[derive(Debug)]
#[must_use = "a pass does nothing until you call `run` or `next_page`"]
pub struct Backfill<'d, O, N> {
    dual: &'d Dual<O, N>,
    /// The phase record in which the pass began; `None` before the first page.
    began: Option<PhaseRecord>,
    /// The cursor of the next page; `None` before the first page and after the last.
    cursor: Option<String>,
    is_resumed: bool,
    is_finished: bool,
    tally: Tally,
    /// The passes of `run` that found something to repair.
    unclean_passes: u32,
    max_passes: u32,
    max_dangling: u64,
    /// The pass precedes the step from `swapped` to `old-writes-stopped`.
    leaves_old_ids: bool,
}

impl<'d, O: Clone + PartialEq, N: Clone + PartialEq> Backfill<'d, O, N> {
    /// Starts a pass at the first page. It takes the missing ids from the generators of `dual`.
    pub fn new(dual: &'d Dual<O, N>) -> Self {
        Self {
            dual,
            began: None,
            cursor: None,
            is_resumed: false,
            is_finished: false,
            tally: Tally::default(),
            unclean_passes: 0,
            max_passes: MAX_PASSES,
            max_dangling: 0,
            leaves_old_ids: false,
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

    /// Sets how many references may have neither a target nor a new id. The default is 0.
    ///
    /// Such a reference reads as cleared in `contracted`, so the pass in `old-writes-stopped`
    /// [fails](BackfillError::Dangling) if it finds more. Either their targets were deleted before
    /// the backfill, or the store looks for them among the wrong records.
    pub fn max_dangling(self, references: u64) -> Self {
        Self { max_dangling: references, ..self }
    }

    /// Names the phase that follows this pass.
    pub(crate) fn before_step_to(self, to: Phase) -> Self {
        Self { leaves_old_ids: to == Phase::OldWritesStopped, ..self }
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
    /// Also fails if the phase is outside `backfilling` through `old-writes-stopped`, is not
    /// settled, or has changed since the pass started.
    pub fn next_page<S: BackfillStore<O, N>>(
        &mut self,
        store: &mut S,
    ) -> Result<bool, BackfillError<S::Error>> {
        finish(self.repair_page(&mut Blocking(store), Waiting::Blocks))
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

    /// Returns the progress like [`progress`](Self::progress), but `found`, `repaired` and `erased`
    /// include the earlier passes of [`run`](Self::run).
    #[must_use]
    pub fn totals(&self) -> Progress {
        self.tally.totals()
    }

    /// Checks that this pass has done what the step from its phase to `to` needs. It makes no
    /// request: [`Operator::set_phase`](crate::Operator::set_phase) checks the record itself.
    ///
    /// # Errors
    /// Returns an error if the pass has not begun, if `to` is more than one step away, or if the step
    /// [needs a clean pass](PhaseRecord::needs_clean_pass) and this one is not clean.
    pub fn check(&self, to: Phase) -> Result<(), PhaseError> {
        let record = self.began.ok_or(PhaseError::PartialPass)?;
        record.check_step(to)?;

        if self.is_clean() || !record.needs_clean_pass(to) {
            Ok(())
        } else if self.progress().found > 0 {
            Err(PhaseError::UncleanPass)
        } else {
            Err(PhaseError::PartialPass)
        }
    }

    fn is_clean(&self) -> bool {
        self.is_finished && self.is_clean_so_far()
    }

    fn is_clean_so_far(&self) -> bool {
        !self.is_resumed && self.progress().found == 0
    }

    /// Returns whether `run` needs another page. If a pass has finished but is not clean, starts
    /// the next one.
    pub(crate) fn prepare_page<E>(
        &mut self,
        flow: ControlFlow<()>,
    ) -> Result<bool, BackfillError<E>> {
        if self.is_clean() {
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

            self.tally.start_next_pass();
            self.is_resumed = false;
            self.is_finished = false;
        }
        Ok(true)
    }

    pub(crate) async fn repair_page<S: AsyncBackfillStore<O, N>>(
        &mut self,
        store: &mut S,
        waiting: Waiting,
    ) -> Result<bool, BackfillError<S::Error>> {
        if self.is_finished {
            return Ok(false);
        }

        let record = self.read_record(store).await?;
        let page = store.page(self.cursor.as_deref()).await.map_err(BackfillError::Store)?;
        let tally = &mut self.tally;
        let mut stranded = tally.stranded.clone();
        Repair { dual: self.dual, record, store, tally, stranded: &mut stranded, waiting }
            .page(&page)
            .await?;

        let is_last = page.next.is_none();
        if is_last && self.is_clean_so_far() {
            // A job with a mistyped prefix or table finds nothing to repair either.
            if self.progress().checked == 0 && !record.may_be_empty() {
                return Err(BackfillError::NothingRead);
            }

            // A `find` that looks among the wrong records finds nothing to repair either.
            let needs_new_ids = self.leaves_old_ids || record.phase() == Phase::OldWritesStopped;
            if needs_new_ids && stranded.count > self.max_dangling {
                let reference = stranded.first.unwrap_or_default();
                return Err(BackfillError::Dangling { count: stranded.count, reference });
            }

            let mark = |stored: PhaseRecord| {
                stored.check_pass(record)?;
                Ok(stored.marked_clean())
            };
            phase_store::update(store, mark).await?;
        }

        self.tally.stranded = stranded;
        self.is_finished = is_last;
        self.cursor = page.next;
        Ok(!is_last)
    }

    /// Reads the phase record, and fails unless it allows the pass to begin or to continue.
    async fn read_record(
        &mut self,
        store: &mut impl AsyncPhaseStore,
    ) -> Result<PhaseRecord, PhaseError> {
        let record = self.dual.refresh_async(store).await?;
        record.check_pass(self.began.unwrap_or(record))?;
        self.began.get_or_insert(record);
        Ok(record)
    }
}

impl<O, N> fmt::Display for Backfill<'_, O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.tally.fmt(f)
    }
}
