//! The phase record: its fields, its stored text, and the changes that it allows.
//!
//! **Invariant:** the record moves by one phase at a time, and only out of a settled phase. So no
//! instance acts on a phase that is more than one step from the recorded one.
//!
//! `testing/models/src/dual_write.rs` in the repository is a model of these rules.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::{Phase, PhaseError};

const FORMAT: u32 = 1;

/// The state of a migration, which all of an app's processes share through a
/// [`PhaseStore`](crate::PhaseStore). Only an [`Operator`](crate::Operator) and a
/// [`Backfill`](crate::Backfill) change it.
///
/// It is displayed and stored as one line of text.
///
/// # Example
/// ```
/// use idgen_dual::{Phase, PhaseRecord};
///
/// let record: PhaseRecord = "format=1 phase=backfilling version=4 limit-ms=10000 settled".parse()?;
/// assert_eq!(record.phase(), Phase::Backfilling);
/// assert!(record.needs_clean_pass(Phase::Backfilled));
/// # Ok::<(), idgen_dual::PhaseError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PhaseRecord {
    phase: Phase,
    version: u32,
    limit_millis: u32,
    marks: Marks,
}

/// A fact that only the operator knows. See [`Operator::declare`](crate::Operator::declare).
///
/// A false declaration can lose references.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Declaration {
    /// Every running instance and job follows the imported record, and was started after the
    /// import. The record cannot settle until you declare this.
    NoEarlierProcessRuns,
    /// Each reference that has only a new id was cleared by the app, so the backfill may erase that
    /// id until the phase changes. See [`BackfillError::LoneNewId`](crate::BackfillError::LoneNewId).
    LoneNewIdsWereCleared,
    /// The store really has no records, so a pass that reads none is clean until the phase changes.
    /// See [`BackfillError::NothingRead`](crate::BackfillError::NothingRead).
    StoreIsEmpty,
    /// The migration ends in `swapped`, which must be the current phase and settled. The record
    /// never moves again, and an instance that has read this needs no further refresh.
    SwappedIsFinal,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Marks {
    /// No instance or job acts on an earlier version any more.
    is_settled: bool,
    /// A pass that began after this version had settled was clean.
    is_clean: bool,
    /// The operator has declared `swapped` final.
    is_final: bool,
    /// This version was imported.
    is_imported: bool,
    /// Processes that do not follow this record may still be running.
    is_unconfirmed: bool,
    /// No pass has been clean since the import, so the passes that lead to this phase may have been
    /// skipped.
    is_unproven: bool,
    /// The operator has declared that the references with only a new id were cleared.
    may_erase: bool,
    /// The operator has declared that the store has no records.
    may_be_empty: bool,
}

impl Marks {
    /// Stored text: the name of each mark.
    fn by_name(&mut self) -> [(&'static str, &mut bool); 8] {
        [
            ("settled", &mut self.is_settled),
            ("clean", &mut self.is_clean),
            ("final", &mut self.is_final),
            ("imported", &mut self.is_imported),
            ("unconfirmed", &mut self.is_unconfirmed),
            ("unproven", &mut self.is_unproven),
            ("erasing", &mut self.may_erase),
            ("empty", &mut self.may_be_empty),
        ]
    }
}

impl PhaseRecord {
    /// Returns the phase.
    #[must_use]
    pub fn phase(self) -> Phase {
        self.phase
    }

    /// Returns the version, which starts at 1 and grows with each change of phase.
    #[must_use]
    pub fn version(self) -> u32 {
        self.version
    }

    /// Returns the staleness limit: how long an instance may use the phase after it began to read
    /// the record.
    #[must_use]
    pub fn limit(self) -> Duration {
        Duration::from_millis(self.limit_millis.into())
    }

    /// Returns `true` if no instance or job can still be acting on the previous phase.
    #[must_use]
    pub fn is_settled(self) -> bool {
        self.marks.is_settled
    }

    /// Returns `true` if the phase can never change again: it is `contracted`, or a `swapped` that
    /// was [declared final](Declaration::SwappedIsFinal).
    #[must_use]
    pub fn is_final(self) -> bool {
        self.marks.is_final || self.phase == Phase::Contracted
    }

    /// Returns `true` if the record was [imported](crate::Operator::import) in its current phase.
    #[must_use]
    pub fn is_imported(self) -> bool {
        self.marks.is_imported
    }

    /// Returns `true` if the record was imported, and the operator has yet to declare
    /// [`NoEarlierProcessRuns`](Declaration::NoEarlierProcessRuns).
    #[must_use]
    pub fn is_unconfirmed(self) -> bool {
        self.marks.is_unconfirmed
    }

    /// Returns `true` if the step to the adjacent phase `to` still needs a clean
    /// [`Backfill`](crate::Backfill) pass.
    #[must_use]
    pub fn needs_clean_pass(self, to: Phase) -> bool {
        self.step_has_pass(to) && !self.marks.is_clean
    }

    /// Returns `true` if the step to `to` depends on a pass, whether or not one has been clean.
    pub(crate) fn step_has_pass(self, to: Phase) -> bool {
        let follows_import = self.marks.is_unproven && self.phase.has_backfill();
        self.phase.needs_clean_pass(to) || follows_import
    }

    pub(crate) fn created(limit_millis: u32) -> Self {
        Self { phase: Phase::Planned, version: 1, limit_millis, marks: Marks::default() }
    }

    pub(crate) fn imported(phase: Phase, limit_millis: u32) -> Self {
        let marks = Marks {
            is_imported: true,
            is_unconfirmed: true,
            is_unproven: true,
            ..Marks::default()
        };
        Self { phase, version: 1, limit_millis, marks }
    }

    /// Returns `true` if a pass may take a reference with only a new id for a cleared one.
    pub(crate) fn may_erase(self) -> bool {
        self.marks.may_erase
    }

    /// Returns `true` if a pass that reads nothing may count as clean.
    pub(crate) fn may_be_empty(self) -> bool {
        self.marks.may_be_empty
    }

    /// Fails if the phase has changed since `earlier` was read, even if it has changed back.
    pub(crate) fn check_unchanged(self, earlier: Self) -> Result<(), PhaseError> {
        if self.version == earlier.version && self.phase == earlier.phase {
            Ok(())
        } else {
            Err(PhaseError::Changed)
        }
    }

    /// Fails unless a pass that began in the record `began` may read, write or mark now.
    pub(crate) fn check_pass(self, began: Self) -> Result<(), PhaseError> {
        self.check_unchanged(began)?;
        if !self.phase.has_pass() {
            return Err(PhaseError::NoBackfill { phase: self.phase });
        }

        // This also stops a pass after an import, whose version can equal that of `began`.
        self.check_settled()
    }

    pub(crate) fn check_confirmed(self) -> Result<(), PhaseError> {
        if self.marks.is_unconfirmed { Err(PhaseError::Unconfirmed) } else { Ok(()) }
    }

    fn check_settled(self) -> Result<(), PhaseError> {
        if self.marks.is_settled {
            return Ok(());
        }
        self.check_confirmed()?;
        Err(PhaseError::Unsettled { phase: self.phase })
    }

    /// Fails unless `to` is this phase, the next one, or the one that a rollback leads to.
    pub(crate) fn check_step(self, to: Phase) -> Result<(), PhaseError> {
        let from = self.phase;
        if to == from {
            Ok(())
        } else if self.marks.is_final {
            Err(PhaseError::Final)
        } else if from.next() == Some(to) || from.previous() == Some(to) {
            Ok(())
        } else {
            Err(PhaseError::Unreachable { from, to })
        }
    }

    /// Returns the record after a step to `to`. A step to the current phase changes nothing, so
    /// that the operator can repeat a call whose answer was lost.
    pub(crate) fn moved_to(self, to: Phase) -> Result<Self, PhaseError> {
        if to == self.phase {
            return Ok(self);
        }

        self.check_step(to)?;
        self.check_settled()?;
        if self.needs_clean_pass(to) {
            return Err(PhaseError::NeedsCleanPass { from: self.phase, to });
        }

        let marks = Marks { is_unproven: self.marks.is_unproven, ..Marks::default() };
        Ok(Self { phase: to, version: self.version.saturating_add(1), marks, ..self })
    }

    pub(crate) fn marked_settled(mut self) -> Self {
        self.marks.is_settled = true;
        self
    }

    pub(crate) fn marked_clean(mut self) -> Self {
        self.marks.is_clean = true;
        self.marks.is_unproven = false;
        self
    }

    pub(crate) fn declared(mut self, fact: Declaration) -> Result<Self, PhaseError> {
        match fact {
            Declaration::NoEarlierProcessRuns => self.marks.is_unconfirmed = false,
            Declaration::LoneNewIdsWereCleared => self.marks.may_erase = true,
            Declaration::StoreIsEmpty => self.marks.may_be_empty = true,
            Declaration::SwappedIsFinal => {
                if self.phase != Phase::Swapped {
                    return Err(PhaseError::NotSwapped { phase: self.phase });
                }
                self.check_settled()?;
                self.marks.is_final = true;
            }
        }
        Ok(self)
    }

    fn parse(text: &str) -> Option<Self> {
        let mut words = text.split_whitespace();
        if value_of::<u32>(words.next()?, "format=")? != FORMAT {
            return None;
        }
        let phase = value_of(words.next()?, "phase=")?;
        let version = value_of(words.next()?, "version=")?;
        let limit_millis = value_of(words.next()?, "limit-ms=")?;

        let mut marks = Marks::default();
        for word in words {
            let (_, is_set) = marks.by_name().into_iter().find(|(name, _)| *name == word)?;
            *is_set = true;
        }
        Some(Self { phase, version, limit_millis, marks })
    }
}

impl fmt::Display for PhaseRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { phase, version, limit_millis, mut marks } = *self;
        // Stored text: the phase record.
        write!(f, "format={FORMAT} phase={phase} version={version} limit-ms={limit_millis}")?;
        for (name, is_set) in marks.by_name() {
            if *is_set {
                write!(f, " {name}")?;
            }
        }
        Ok(())
    }
}

impl FromStr for PhaseRecord {
    type Err = PhaseError;

    fn from_str(text: &str) -> Result<Self, PhaseError> {
        Self::parse(text).ok_or_else(|| PhaseError::Unreadable { text: text.into() })
    }
}

fn value_of<T: FromStr>(word: &str, prefix: &str) -> Option<T> {
    word.strip_prefix(prefix)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_text_keeps_its_words() {
        let imported = PhaseRecord::imported(Phase::Swapped, 10_000);
        let confirmed = imported.declared(Declaration::NoEarlierProcessRuns).unwrap();
        let erasing = confirmed.declared(Declaration::LoneNewIdsWereCleared);
        let empty = confirmed.declared(Declaration::StoreIsEmpty);
        let ended = confirmed.marked_settled().marked_clean().declared(Declaration::SwappedIsFinal);
        for (record, marks) in [
            (imported, "imported unconfirmed unproven"),
            (erasing.unwrap(), "imported unproven erasing"),
            (empty.unwrap(), "imported unproven empty"),
            (ended.unwrap(), "settled clean final imported"),
        ] {
            let text = format!("format=1 phase=swapped version=1 limit-ms=10000 {marks}");
            assert_eq!(record.to_string(), text);
            assert_eq!(text.parse::<PhaseRecord>().unwrap(), record);
        }
    }

    #[test]
    fn any_other_text_is_refused() {
        for text in [
            "",
            "swapped",
            "format=2 phase=swapped version=1 limit-ms=10000",
            "format=1 phase=swap version=1 limit-ms=10000",
            "format=1 phase=swapped version=1",
            "format=1 phase=swapped version=1 limit-ms=10000 paused",
        ] {
            let outcome = text.parse::<PhaseRecord>();
            assert!(matches!(outcome, Err(PhaseError::Unreadable { .. })), "{text}");
        }
    }
}
