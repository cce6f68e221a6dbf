//! One pass over all pages of a store, and what it proves.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

use super::error::BackfillError;
use super::repair::{Progress, Repair};
use super::store::{AsyncBackfillStore, BackfillStore, Blocking};
use crate::dual::Stay;
use crate::{Dual, Phase, PhaseError};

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
/// # Example
/// ```
/// use idgen_dual::{Backfill, BackfillError, BackfillStore, Dual, Phase};
///
/// fn prepare<S: BackfillStore<u32, u64>>(
///     ids: &Dual<u32, u64>,
///     store: &mut S,
///     next: Phase,
/// ) -> Result<(), BackfillError<S::Error>> {
///     if !ids.moment().phase().needs_clean_pass(next) {
///         return Ok(());
///     }
///     loop {
///         let mut pass = Backfill::new(ids);
///         while pass.next_page(store)? {}
///         println!("{}", pass.progress());
///         if pass.progress().found == 0 {
///             return Ok(pass.check(next)?);
///         }
///     }
/// }
/// ```
#[derive(Debug)]
#[must_use = "a pass does nothing until you call `next_page`"]
pub struct Backfill<'d, O, N> {
    dual: &'d Dual<O, N>,
    /// The phase in which the pass began.
    stay: Stay,
    /// The cursor of the next page; `None` before the first page and after the last.
    cursor: Option<String>,
    is_resumed: bool,
    is_finished: bool,
    progress: Progress,
}

impl<'d, O: Clone + PartialEq, N: Clone + PartialEq> Backfill<'d, O, N> {
    /// Begins a pass at the first page, in the present phase of `dual`.
    pub fn new(dual: &'d Dual<O, N>) -> Self {
        Self {
            dual,
            stay: dual.stay(),
            cursor: None,
            is_resumed: false,
            is_finished: false,
            progress: Progress::default(),
        }
    }

    /// Continues at the [`cursor`](Self::cursor) of an earlier pass, for example after a restart.
    ///
    /// This pass is never clean, because it cannot know whether the phase has changed since the
    /// earlier pages were read. So an outdated cursor does no harm.
    pub fn resume(dual: &'d Dual<O, N>, cursor: impl Into<String>) -> Self {
        Self { cursor: Some(cursor.into()), is_resumed: true, ..Self::new(dual) }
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
        let page = pin!(self.repair_page(&mut store, true));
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
        self.repair_page(store, false).await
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
        self.progress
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
        } else if self.progress.found > 0 {
            Err(PhaseError::UncleanPass)
        } else if self.is_resumed || !self.is_finished {
            Err(PhaseError::PartialPass)
        } else {
            Ok(())
        }
    }

    fn phase(&self) -> Result<Phase, PhaseError> {
        if self.dual.stay() == self.stay { Ok(self.stay.phase()) } else { Err(PhaseError::Changed) }
    }

    async fn repair_page<S: AsyncBackfillStore<O, N>>(
        &mut self,
        store: &mut S,
        is_blocking: bool,
    ) -> Result<bool, BackfillError<S::Error>> {
        let phase = self.phase()?;
        if !(Phase::Backfilling..=Phase::Swapped).contains(&phase) {
            return Err(PhaseError::NoBackfill { phase }.into());
        }
        if self.is_finished {
            return Ok(false);
        }
        let page = store.page(self.cursor.as_deref()).await.map_err(BackfillError::Store)?;
        self.progress.checked += (page.records.len() + page.references.len()) as u64;
        let progress = &mut self.progress;
        let mut repair = Repair { dual: self.dual, stay: self.stay, store, progress, is_blocking };
        repair.check_phase(&page).await?;
        for record in &page.records {
            repair.record(record).await?;
        }
        for reference in &page.references {
            repair.reference(reference).await?;
        }
        self.is_finished = page.next.is_none();
        self.cursor = page.next;
        Ok(!self.is_finished)
    }
}
