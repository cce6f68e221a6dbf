//! Builds a bar chart of a planned migration, which shows how long each phase takes and what it
//! locks.

use std::fmt;

use serde::Serialize;

use super::{Leg, span};
use crate::Phase;
use crate::engine::dialect;
use crate::schema::Plan;

/// The value of `Bar::locks` for a phase that blocks no client.
pub(super) const NO_LOCKS: &str = "none";

/// The phases of a plan with their durations. `Display` prints the timeline as text, and
/// [`svg`](Self::svg) draws it. The alternate form, `{:#}`, has no bars and fits 80 columns.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Timeline {
    pub(super) name: String,
    pub(super) bars: Vec<Bar>,
}

#[derive(Clone, Debug, PartialEq, Serialize)]
pub(super) struct Bar {
    pub(super) phase: Phase,
    /// How long the database works in this phase, in seconds. `None` if it has nothing to do.
    pub(super) seconds: Option<f64>,
    /// The disk space that the phase needs, in bytes. It is not serialized, because `Leg` has it
    /// too.
    #[serde(skip)]
    bytes: i64,
    what: &'static str,
    /// The locks that block other clients in this phase.
    pub(super) locks: &'static str,
    /// The title of each step, and what the step locks.
    pub(super) steps: Vec<(String, String)>,
}

impl Timeline {
    /// Builds the timeline from a plan and the result of its `course` method.
    #[must_use]
    pub fn of(plan: &Plan, course: &[Leg]) -> Self {
        let leg = |phase| course.iter().find(|leg| leg.phase == phase);
        let worked = |phase| leg(phase).filter(|leg| !leg.on.is_empty());
        let facts = dialect(plan.engine).facts();

        let bars = plan.phases().map(|phase| Bar {
            phase,
            seconds: worked(phase).map(|leg| leg.seconds),
            bytes: leg(phase).map_or(0, |leg| leg.bytes),
            what: describe_phase(phase, plan),
            locks: match phase {
                // A widening moves its keys in the last phase.
                Phase::Contracted if plan.widens() => {
                    describe_locks(Phase::Swapped, facts.writes_alone)
                }
                _ => describe_locks(phase, facts.writes_alone),
            },
            steps: worked(phase).map_or_else(Vec::new, steps),
        });
        Self { name: plan.name.clone(), bars: bars.collect() }
    }

    /// Lays out the bars side by side in a total width of `columns`. Returns each bar with its
    /// start and its width.
    ///
    /// A bar's width grows with the logarithm of its duration, because durations differ by orders
    /// of magnitude.
    pub(super) fn layout(&self, columns: usize) -> impl Iterator<Item = (&Bar, usize, usize)> {
        let weight = |bar: &Bar| 1.0 + bar.seconds.unwrap_or(0.0).max(0.0).ln_1p();
        let sum: f64 = self.bars.iter().map(weight).sum();

        let mut at = 0.0;
        self.bars.iter().map(move |bar| {
            let start = rounded(at / sum * columns as f64);
            at += weight(bar);
            (bar, start, rounded(at / sum * columns as f64) - start)
        })
    }
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (bar, start, width) in self.layout(12) {
            let mark = match (bar.phase.is_destructive(), bar.seconds) {
                (true, _) => "!",
                (_, Some(_)) => "█",
                (_, None) => "·",
            };
            let drawn = format!("{}{}", " ".repeat(start), mark.repeat(width.max(1)));
            let drawn = if f.alternate() { String::new() } else { format!("  {drawn:<13}") };
            let space = match bar.bytes {
                0 => String::new(),
                bytes => format!("{} MB", bytes.max(1_000_000) / 1_000_000),
            };

            writeln!(
                f,
                "  {phase:<18}{drawn} {duration:>7} {space:>7}  {what}",
                phase = bar.phase.name(),
                duration = format_duration(bar.seconds),
                what = bar.what
            )?;
        }
        Ok(())
    }
}

/// Rounds a position in the chart to a whole column. The position is small and never negative, so
/// the cast is safe.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the number is between 0 and a few hundred"
)]
fn rounded(number: f64) -> usize {
    number.round() as usize
}

/// Describes what happens in a phase.
fn describe_phase(phase: Phase, plan: &Plan) -> &'static str {
    if plan.widens()
        && let Some(what) = describe_widening_phase(phase, plan.table_copies().is_some())
    {
        return what;
    }

    match phase {
        Phase::Planned => "the plan is stored in the database",
        Phase::Expanded => "new columns; triggers give new rows ids",
        Phase::DualWrite => "apps write both ids",
        Phase::Backfilling => "the new id of each old row is decided",
        Phase::Backfilled => "old rows and references get their new ids",
        Phase::Constrained => dialect(plan.engine).facts().constraints,
        Phase::Verified => "counts, order and references are compared",
        Phase::ReadingNew => "apps find rows by new ids",
        Phase::Swapped if plan.keeps_rowid() => "foreign keys move to the new ids",
        Phase::Swapped => "the new id becomes the primary key",
        Phase::OldWritesStopped => "apps write only new ids",
        Phase::Contracted => "the old ids are dropped; no way back",
    }
}

/// Describes the phases that do something else in a widening.
fn describe_widening_phase(phase: Phase, copies_tables: bool) -> Option<&'static str> {
    Some(match phase {
        Phase::Expanded if copies_tables => "64-bit tables; triggers repeat each write",
        Phase::Constrained if copies_tables => "foreign keys on the copies",
        Phase::Contracted if copies_tables => "the copies replace the tables; no way back",
        Phase::Expanded => "64-bit columns; triggers copy new values",
        Phase::Backfilling => "the backfill can begin",
        Phase::Backfilled => "the values of old rows are copied",
        Phase::Constrained => "indexes and NOT NULL on the new columns",
        Phase::Contracted => "new columns replace the old; no way back",
        _ => return None,
    })
}

/// Describes a phase's locks. `one_writer` is true on single-writer engines.
fn describe_locks(phase: Phase, one_writer: bool) -> &'static str {
    match phase {
        Phase::Expanded if one_writer => "writers for a moment",
        Phase::Backfilled if one_writer => "writers for each chunk",
        Phase::Constrained if one_writer => "writers while an index is built",
        Phase::Swapped | Phase::Contracted if one_writer => "writers while tables are copied",
        Phase::Expanded | Phase::Constrained | Phase::Contracted => "each table for a moment",
        Phase::Backfilled => "rows of a chunk",
        Phase::Swapped => "all tables at once for a moment",
        _ => NO_LOCKS,
    }
}

fn steps(leg: &Leg) -> Vec<(String, String)> {
    leg.on.iter().map(|planned| (planned.step.title.clone(), planned.to_string())).collect()
}

/// Formats how long the database works in a phase.
pub(super) fn format_duration(seconds: Option<f64>) -> String {
    seconds.map_or_else(|| "no work".into(), span)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::course::Settings;
    use crate::schema::example;

    #[test]
    fn every_phase_has_a_bar_that_follows_the_one_before() {
        let plan = example();
        let course = plan.course(Settings::default()).unwrap();
        let timeline = Timeline::of(&plan, &course);
        let text = timeline.to_string();
        for phase in Phase::ALL {
            assert!(text.contains(phase.name()), "{phase}");
        }
        assert!(format!("{timeline:#}").lines().all(|line| line.len() <= 80), "{timeline:#}");
        let mut end = 0;
        for (_, start, width) in timeline.layout(1_000) {
            assert_eq!(start, end);
            end = start + width;
        }
        assert_eq!(end, 1_000);
    }
}
