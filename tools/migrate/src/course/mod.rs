//! Previews a migration for the operator. The preview, called the *course*, lists each phase's
//! steps, locks, duration, risk and rollback.

mod breakages;
mod estimate;
mod node_ids;
mod picture;
mod risk;
mod timeline;
mod work;

pub use estimate::{Estimate, Settings, span};
pub use node_ids::NodeIds;
pub use risk::{Grade, Hazard};
pub use timeline::Timeline;
pub(crate) use work::work;

use std::fmt;

use idgen_support::escape::escaped;
use serde::Serialize;

use risk::hazard;

use crate::engine::{Lock, Step, Work, dialect};
use crate::schema::Plan;
use crate::{Error, Phase};

/// The preview of one phase: its steps, their cost, and its risk.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Leg {
    /// The phase.
    pub phase: Phase,
    /// The steps that enter the phase, in order.
    pub on: Vec<Planned>,
    /// The steps that roll back to the previous phase, or `None` if that is impossible.
    pub back: Option<Vec<Planned>>,
    /// How long entering the phase takes, in seconds; 0 if the database has nothing to do.
    pub seconds: f64,
    /// How much space entering the phase needs, in bytes.
    pub bytes: i64,
    /// What may go wrong.
    pub risk: Hazard,
}

/// A step or a part of the backfill, with its cost.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Planned {
    /// The step.
    #[serde(flatten)]
    pub step: Step,
    /// The names of the tables that the step locks, reads or writes.
    pub tables: Vec<String>,
    /// What the step blocks, in words.
    pub holds: String,
    /// An estimate of the longest continuous time for which the step blocks other clients, in
    /// seconds. The time that the step waits for its locks is not included.
    pub held_seconds: f64,
    /// An estimate of how long the step takes, in seconds.
    pub seconds: f64,
    /// An estimate of the space that the step needs, in bytes.
    pub bytes: i64,
}

impl Plan {
    /// Lists, for every phase, the steps that enter it and the steps that roll it back, with their
    /// costs.
    ///
    /// # Errors
    /// If the plan's target can make no ids.
    pub fn course(&self, basis: Settings) -> Result<Vec<Leg>, Error> {
        let estimate = Estimate::of(self, basis);
        self.phases().skip(1).map(|phase| Leg::new(self, &estimate, phase)).collect()
    }
}

impl Leg {
    fn new(plan: &Plan, estimate: &Estimate, phase: Phase) -> Result<Self, Error> {
        let mut steps = plan.steps_into(phase)?.concat();
        steps.extend(work(plan, phase)?);
        let on = Planned::all(plan, estimate, steps);

        // `previous` is `None` for a phase that cannot be rolled back.
        let back = match phase.previous() {
            Some(_) => Some(Planned::all(plan, estimate, plan.steps_out_of(phase)?)),
            None => None,
        };

        let seconds = on.iter().map(|step| step.seconds).sum();
        let bytes = on.iter().map(|step| step.bytes).sum();
        let risk = hazard(phase, dialect(plan.engine).facts(), plan);
        Ok(Self { phase, on, back, seconds, bytes, risk })
    }
}

/// Returns the disk space that these phases need, in bytes.
///
/// New indexes and filled columns keep their space, so their sizes add up. A step that copies a
/// table needs the extra space only for a while, so only the largest copy counts.
#[must_use]
pub fn room(course: &[Leg]) -> i64 {
    let steps = course.iter().flat_map(|leg| &leg.on);
    let (copies, others): (Vec<&Planned>, Vec<&Planned>) =
        steps.partition(|planned| planned.step.work == Work::Rewrite);

    let permanent: i64 = others.iter().map(|planned| planned.bytes).sum();
    let largest_copy = copies.iter().map(|planned| planned.bytes).max().unwrap_or(0);
    permanent + largest_copy
}

impl Planned {
    fn all(plan: &Plan, estimate: &Estimate, steps: Vec<Step>) -> Vec<Self> {
        steps.into_iter().map(|step| Self::new(plan, estimate, step)).collect()
    }

    fn new(plan: &Plan, estimate: &Estimate, step: Step) -> Self {
        let tables = step.tables.iter().filter_map(|&table| plan.tables.get(table));
        let tables: Vec<_> = tables.map(|table| table.name.clone()).collect();
        Self {
            holds: describe_lock(step.lock, &tables, dialect(plan.engine).facts().writes_alone),
            held_seconds: estimate.held_seconds(plan, &step),
            seconds: estimate.seconds(plan, &step),
            bytes: estimate.bytes(plan, &step),
            tables,
            step,
        }
    }
}

/// Describes in words what a lock blocks. `one_writer` is true on single-writer engines.
fn describe_lock(lock: Lock, tables: &[String], one_writer: bool) -> String {
    let tables = tables.join(", ");
    match lock {
        Lock::None if tables.is_empty() => "no lock".into(),
        Lock::None => format!("no lock; reads {tables}"),
        Lock::Beside if tables.is_empty() => "alongside other work".into(),
        Lock::Beside => format!("alongside other work in {tables}"),
        Lock::Moment | Lock::Writers | Lock::Chunk if one_writer => "blocks all writers".into(),
        Lock::Moment => format!("locks {tables}"),
        Lock::Writers => format!("blocks writes to {tables}"),
        Lock::Chunk => format!("locks rows of {tables}"),
    }
}

/// Prints what the step locks, how long it holds the lock, and how long the whole step takes.
impl fmt::Display for Planned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&escaped(&self.holds))?;
        match self.step.lock {
            Lock::None | Lock::Beside => {}
            Lock::Moment => f.write_str(" for a moment")?,
            Lock::Writers => write!(f, " for {}", span(self.held_seconds))?,
            Lock::Chunk => write!(f, " for a chunk ({})", span(self.held_seconds))?,
        }

        if self.step.work == Work::Schema {
            return Ok(());
        }
        write!(f, "; takes {}", span(self.seconds))?;
        match self.bytes {
            0 => Ok(()),
            bytes => write!(f, ", {} MB", bytes.max(1_000_000) / 1_000_000),
        }
    }
}

/// Prints the phase, the titles of its steps, its risk and its rollback steps.
impl fmt::Display for Leg {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.phase)?;
        if self.on.is_empty() {
            f.write_str(": changes only the state in the database")?;
        } else {
            write!(f, ": {}", span(self.seconds))?;
        }
        if self.bytes > 0 {
            write!(f, ", {} MB", self.bytes.max(1_000_000) / 1_000_000)?;
        }
        writeln!(f)?;

        self.on.iter().try_for_each(|planned| write_step(f, planned))?;
        writeln!(f, "  risk  {}", self.risk)?;
        match &self.back {
            None => writeln!(f, "  back  none"),
            Some(back) if back.is_empty() => writeln!(f, "  back  changes only the state"),
            Some(back) => {
                writeln!(f, "  back")?;
                back.iter().try_for_each(|planned| write_step(f, planned))
            }
        }
    }
}

fn write_step(f: &mut fmt::Formatter<'_>, planned: &Planned) -> fmt::Result {
    writeln!(f, "  - {}: {planned}", escaped(&planned.step.title))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::example;

    #[test]
    fn every_step_shows_tables_lock_and_way_back() {
        let plan = example();
        let course = plan.course(Settings::default()).unwrap();
        let text: String = course.iter().map(Leg::to_string).collect();
        for part in [
            "  - add columns and triggers to orders: locks orders for a moment\n",
            "alongside other work in customers; takes 2 s, 42 MB",
            "fill customers.id_new in chunks",
            "locks rows of customers for a chunk (< 1 s); takes 25 s",
            "locks customers, orders for a moment",
            "  back  changes only the state",
            "  back  none",
            "  risk  high: ",
        ] {
            assert!(text.contains(part), "{part}: {text}");
        }
        for planned in course.iter().flat_map(|leg| leg.on.iter().chain(leg.back.iter().flatten()))
        {
            let named = |table: &str| planned.step.sql.iter().any(|sql| sql.contains(table));
            let locked = matches!(planned.step.lock, Lock::Moment | Lock::Writers | Lock::Chunk);
            assert!(!locked || !planned.tables.is_empty(), "{planned:?}");
            for table in &planned.tables {
                assert!(named(table), "{planned:?}");
            }
        }
        assert!(room(&course) > 0);
    }

    #[cfg(feature = "mysql")]
    #[test]
    fn a_table_without_a_key_is_filled_in_one_chunk() {
        let mut plan = example();
        plan.engine = crate::session::Engine::MariaDb;
        let table = plan.carriers[1].table;
        plan.tables[table].key.clear();
        let course = plan.course(Settings::default()).unwrap();
        let steps = course.iter().flat_map(|leg| &leg.on).map(|planned| &planned.step);
        let filled = steps.filter(|step| step.work == Work::Fill).nth(1).unwrap();
        assert!(filled.sql[0].contains("1 = 1"), "{filled:?}");
    }
}
