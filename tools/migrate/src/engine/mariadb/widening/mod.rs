//! Widens a key and its references to BIGINT.
//!
//! The server can neither widen a column nor move an AUTO_INCREMENT in place. So each table gets a
//! *copy* with wide columns, and triggers repeat each write there. One RENAME TABLE then exchanges
//! all tables with their copies.
//!
//! 1. `expanded` creates the empty copies. Their triggers are *lenient*: they skip a write that the
//!    copy refuses.
//! 2. The backfill copies the existing rows.
//! 3. `constrained` repairs the copies, and gives them a *twin* of each foreign key. The triggers
//!    become *strict*: if a copy refuses a write, the client's statement fails.
//! 4. `contracted` exchanges the tables, and drops the narrow ones, which are then called *retired*.

mod drift;
mod locks;
mod originals;
mod refresh;
mod rows;
mod steps;

pub(super) use locks::run;

use rows::Mode;
use steps::Widening;

use super::catalog::OWN_PREFIX;
use super::lookup::has_table;
use super::new_ids::{lock_tables_breakage, prepared_statement_breakage, replace_count_breakage};
use super::{MariaDb, cascades, dependents, flavor, server};
use crate::engine::expected::Expected;
use crate::engine::method::Method;
use crate::engine::missing::lacking;
use crate::engine::reader::{self, Answer, Dependents};
use crate::engine::step::yields_no_row;
use crate::engine::table_copies::TableCopies;
use crate::engine::{Step, programs};
use crate::schema::{Breakage, Finding, Plan, ROOT};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase, fnv};

/// The `kind` in the names of a widening's triggers: see [`object_name`].
const TRIGGER_KIND: &str = "repeat";

/// Widens a key through a copy of each table, which has all its columns, indexes and checks.
pub(super) struct WiderKey;

impl Method for WiderKey {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        let what = "an ORM's next foreign key to this table fails (errno 150, or error 3780 on MySQL), \
            and an app that treats ids as 32-bit numbers fails once they pass 2^31: declare the ids as \
            64-bit numbers, also in the ORM's migration history, before the app's next upgrade \
            (docs/guides/migration/bigint.md#update-the-orm)";
        let types = Breakage { name: "column-type", from: Phase::Contracted, what: what.into() };
        let mut all = vec![prepared_statement_breakage(plan), replace_count_breakage()];
        all.extend(lock_tables_breakage(plan));
        all.push(types);
        all
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            server::inspect(session, plan).await?;
            cascades::find_order_dependent(session, plan).await?;
            originals::inspect(session, plan).await
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(refresh::refresh(session, plan))
    }

    fn find_new_locks<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
        table: usize,
        phase: Phase,
    ) -> Answer<'a, Vec<Finding>> {
        Box::pin(originals::new_locks(session, plan, table, phase))
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = programs::narrow_readers(session, plan, &[]).await?;
            found.extend(reader::dependents(session, &dependents::staying_narrow(plan)).await?);
            Ok(found)
        })
    }

    fn enter(&self, plan: &Plan, _: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        let widening = Widening::of(plan)?;
        Ok(match to {
            Phase::Expanded => widening.expand(),
            Phase::Constrained => widening.constrain(),
            Phase::Contracted => widening.contract(),
            _ => Vec::new(),
        })
    }

    fn leave(&self, plan: &Plan, _: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        let widening = Widening::for_rollback(plan)?;
        Ok(match from {
            Phase::Expanded => widening.undo_expand(),
            Phase::Constrained => vec![widening.undo_constrain()],
            _ => Vec::new(),
        })
    }

    fn expected_triggers(&self, plan: &Plan, [earlier, _]: [Phase; 2]) -> Vec<Expected> {
        let mode = if earlier < Phase::Constrained { Mode::Lenient } else { Mode::Strict };
        rows::expected_triggers(plan, mode, original)
    }

    /// Creates missing triggers again. The copies have missed the writes in between. Before
    /// `constrained`, they need no repair here, because that phase repairs them anyway.
    fn renew_widening(&self, plan: &Plan, phase: Phase) -> Result<Vec<Step>, Error> {
        let widening = Widening::of(plan)?;
        Ok(match phase < Phase::Constrained {
            true => vec![widening.repeat_writes()],
            false => [widening.renew_strict_triggers(), widening.repairs()].concat(),
        })
    }

    /// The last repair runs even if no trigger is missing. An earlier attempt may have created the
    /// triggers and then crashed, so that the copies still lack the writes that they have missed.
    fn restore_triggers(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        let widening = Widening::of(plan)?;
        let lacking = lacking(plan, &self.expected_triggers(plan, [Phase::Constrained; 2]));
        let is_done = format!("{} OR NOT EXISTS ({lacking})", is_exchanged(plan));

        let renewal =
            widening.renew_strict_triggers().into_iter().map(|step| step.unless(&is_done));
        let repairs = widening.repairs().into_iter().map(|step| step.unless(is_exchanged(plan)));
        Ok(renewal.chain(repairs).collect())
    }

    fn read_triggers(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        let step = Widening::of(plan)?.repeat_writes();
        // CREATE OR REPLACE TRIGGER makes MariaDB read the triggers again. MySQL has no such
        // statement.
        Ok(if flavor(plan).replaces_triggers { vec![step] } else { Vec::new() })
    }

    fn table_copies(&self) -> Option<&'static dyn TableCopies> {
        Some(&MariaDb)
    }
}

/// Returns the name of one of the migration's objects. It is short, because the server derives the
/// names of constraints from the name of a table.
fn object_name(plan: &Plan, kind: &str, number: usize) -> String {
    format!("{}{number}", object_prefix(plan, kind))
}

fn object_prefix(plan: &Plan, kind: &str) -> String {
    format!("{OWN_PREFIX}{kind}_{:08x}_", fnv::hash(plan.name.as_bytes()) >> 32)
}

/// A query that yields 1 once the copies have replaced the tables.
fn is_exchanged(plan: &Plan) -> String {
    yields_no_row(&has_table(&copy(plan, ROOT)))
}

/// Whether the operator has accepted that the server copies a table while it is locked.
fn may_block_writes(plan: &Plan) -> bool {
    (0..plan.tables.len()).any(|table| plan.details.tables[table].needs_lock)
}

/// The name of a table, until its copy replaces it.
fn original(plan: &Plan, table: usize) -> String {
    plan.tables[table].name.clone()
}

/// The name of a table's copy, until the copy takes the table's name.
fn copy(plan: &Plan, table: usize) -> String {
    object_name(plan, "wide", table)
}

/// The name of an original table after its copy has replaced it.
fn retired(plan: &Plan, table: usize) -> String {
    object_name(plan, "narrow", table)
}
