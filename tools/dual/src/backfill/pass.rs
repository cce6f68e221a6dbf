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

/// One pass of the backfill, for a store without triggers. It gives records and references their
/// missing ids, and corrects stale ids in references, while the app keeps writing.
///
/// A pass is *clean* if it has read every page within one phase, and found nothing to repair. Begin
/// a pass only after every instance of the app has reached the phase and finished its earlier
/// requests. A pass cannot check that.
///
/// All instances must write references with [`set_reference`](crate::Moment::set_reference). Before
/// `verified`, a reference without an old id counts as cleared, and loses its new id. So a job with
/// a stale phase is dangerous: let the store [record the phase](BackfillStore::recorded_phase).
///
/// A pass prints as its [`Progress`], and a line for each of its first five dangling references.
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
    /// Begins a pass at the first page, in the present phase of `dual`.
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

    /// Continues at the [`cursor`](Self::cursor) of an earlier pass, for example after a restart.
    ///
    /// This pass is never clean, because it cannot know whether the phase has changed since the
    /// earlier pages were read. So an outdated cursor does no harm.
    pub fn resume(dual: &'d Dual<O, N>, cursor: impl Into<String>) -> Self {
        Self { cursor: Some(cursor.into()), is_resumed: true, ..Self::new(dual) }
    }

    /// Sets after how many unclean passes [`run`](Self::run) fails. The default is 10. The first
    /// pass always runs.
    pub fn max_passes(self, passes: u32) -> Self {
        Self { max_passes: passes, ..self }
    }

    /// Finishes this pass, and runs more until one is clean. `self` is then that clean pass.
    ///
    /// After each page, `after_page` gets the pass's [`progress`](Self::progress) and
    /// [`cursor`](Self::cursor). It can wait to slow the backfill down, or return `Break` to stop it.
    ///
    /// # Errors
    /// As [`next_page`](Self::next_page). Also after [too many](Self::max_passes) unclean passes, or
    /// if `after_page` stops the call before a pass is clean. The next call continues where this
    /// one ended, unless the phase has changed.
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

    /// Like [`run`](Self::run), for an asynchronous store on any runtime.
    ///
    /// # Errors
    /// As `run`.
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

    /// Reads and repairs one page. Returns whether there are more.
    ///
    /// # Errors
    /// If the store or a generator fails, or a reference cannot be repaired; the next call then
    /// repeats the page. Also if the phase is not one from `backfilling` through `swapped`, or has
    /// changed since the pass began, or if the store shows that the app is in another phase.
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

    /// Like [`next_page`](Self::next_page), for an asynchronous store on any runtime. If the future
    /// is dropped, the next call repeats the page.
    ///
    /// # Errors
    /// As `next_page`.
    pub async fn next_page_async<S: AsyncBackfillStore<O, N>>(
        &mut self,
        store: &mut S,
    ) -> Result<bool, BackfillError<S::Error>> {
        self.repair_page(store, Waiting::Yields).await
    }

    /// The cursor to save for [`resume`](Self::resume). It is `None` before the first page and
    /// after the last.
    #[must_use]
    pub fn cursor(&self) -> Option<&str> {
        self.cursor.as_deref()
    }

    /// What this pass has done so far. A page that is repeated counts again.
    #[must_use]
    pub fn progress(&self) -> Progress {
        self.tally.progress
    }

    /// Says whether the instances may now change to the phase `to`, forwards or backwards.
    ///
    /// # Errors
    /// If `to` is more than one step away, if the phase has changed since the pass began, or if the
    /// step [needs a clean pass](Phase::needs_clean_pass) and this one is not clean.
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

    /// Returns whether `run` needs another page. If a pass has ended and is not clean, begins the
    /// next.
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
            // Taking the entry lets a call after the error begin another pass.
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
