//! Implements `Method` for a migration to new ids on MariaDB and MySQL: it runs the checks for a
//! plan, and selects the steps of each phase.

use super::alter::mark_blocking_steps;
use super::contract::{contract, last_triggers};
use super::{
    blanks, cascades, catalog, checks, copies, defaults, dependents, flavor, mapping, numbers,
    repairs, server, steps, triggers,
};
use crate::engine::adopting::Adopting;
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::engine::method::{Fitting, Method};
use crate::engine::reader::{Answer, Dependents};
use crate::engine::{Step, programs};
use crate::schema::{Breakage, Carrier, Column, Finding, Kind, Plan, ROOT, Repair};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

pub(super) struct NewIds;

impl Method for NewIds {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        [prepared_statement_breakage(plan), replace_count_breakage()]
            .into_iter()
            .chain(lock_tables_breakage(plan))
            .collect()
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            plan.findings.extend(cascades::findings(plan));
            plan.findings.extend(cascades::reordered(plan));
            cascades::find_order_dependent(session, plan).await?;

            server::inspect(session, plan).await?;
            plan.findings.extend(defaults::findings(plan));
            check_binary_key(plan)?;
            copies::inspect(session, plan).await?;
            checks::inspect(session, plan).await?;
            let full = numbers::unsigned_runs_out(session, plan).await?;
            plan.findings.extend(full);

            server::refresh(session, plan).await?;
            if plan.details.lacks_view_rights {
                plan.findings.push(Finding::care(
                    "this user lacks the CREATE VIEW privilege: grant it before the phase verified, \
                     or apps get no lookup from old to new ids",
                ));
            }
            Ok(())
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            catalog::record_auto_updated_columns(session, &mut plan.tables).await?;
            checks::refresh(session, plan).await?;
            server::refresh(session, plan).await
        })
    }

    fn find_new_locks<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
        table: usize,
        phase: Phase,
    ) -> Answer<'a, Vec<Finding>> {
        Box::pin(copies::inspect_again(session, plan, table, phase))
    }

    fn inspect_rename<'a>(
        &self,
        session: &'a mut Session,
        plan: &'a Plan,
        table: usize,
    ) -> Answer<'a, Vec<Finding>> {
        Box::pin(copies::inspect_rename(session, plan, table))
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = dependents::columns_and_indexes(session, plan).await?;
            found.extend(checks::dependents(session, plan).await?);
            found.extend(programs::readers(session, plan, &[]).await?);
            Ok(found)
        })
    }

    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        Ok(mark_blocking_steps(match to {
            Phase::Expanded => steps::expand(plan, lanes)?,
            Phase::Constrained => steps::constrain(plan, lanes)?,
            // If the old key stays, the migration ends here, so the backfill's index goes now.
            Phase::ReadingNew if plan.keep_key => {
                [steps::take_over_triggers(plan, lanes, to)?, steps::drop_order_index(plan)]
                    .concat()
            }
            Phase::Swapped => steps::swap(plan, lanes)?,
            Phase::Contracted => contract(plan, lanes)?,
            _ => steps::take_over_triggers(plan, lanes, to)?,
        }))
    }

    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        Ok(mark_blocking_steps(match from {
            Phase::Expanded => steps::undo_expand(plan),
            Phase::Constrained => steps::undo_constrain(plan, lanes)?,
            Phase::ReadingNew if plan.keep_key => {
                [steps::take_over_triggers(plan, lanes, from)?, steps::create_order_index(plan)]
                    .concat()
            }
            Phase::Swapped => steps::swap_back(plan, lanes)?,
            Phase::OldWritesStopped => {
                [vec![mapping::discard(plan)], steps::take_over_triggers(plan, lanes, from)?]
                    .concat()
            }
            _ => steps::take_over_triggers(plan, lanes, from)?,
        }))
    }

    fn fit(&self, plan: &Plan, fitting: Fitting, phase: Phase) -> Result<Vec<Step>, Error> {
        Ok(match fitting {
            Fitting::Blanks => {
                mark_blocking_steps(steps::add_blanks(plan, &plan.target.lanes()?, phase)?)
            }
            Fitting::WrappingSequence | Fitting::LookupView => Vec::new(),
        })
    }

    fn repair(&self, plan: &Plan, repair: &Repair) -> Vec<Step> {
        mark_blocking_steps(repairs::steps(plan, repair))
    }

    fn has_placeholder(&self, plan: &Plan, carrier: &Carrier, column: &Column) -> bool {
        blanks::is_default_of(plan, carrier, column)
    }

    fn blank(&self, plan: &Plan) -> Option<String> {
        Some(blanks::for_new_id(plan))
    }

    fn expected_triggers(&self, plan: &Plan, _: [Phase; 2]) -> Vec<Expected> {
        (0..plan.tables.len()).map(|table| triggers::expected(plan, table)).collect()
    }

    fn complete_keys(&self, plan: &Plan, _: Phase) -> Result<Vec<Step>, Error> {
        Ok(vec![triggers::complete_keys(plan)?])
    }

    fn adoption_steps(&self) -> Option<&'static dyn Adopting> {
        Some(&Self)
    }

    fn prepare_end(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        // If a trigger is missing, some writes may have left the ids inconsistent, and creating the
        // replacement would hide that. So each table's step fails unless its present triggers
        // exist.
        let steps = last_triggers(plan, lanes)?.into_iter().zip(plan.tables_with_old_ids());
        let steps =
            steps.map(|(step, table)| step.relying_on(plan, &[triggers::expected(plan, table)]));
        Ok(steps.chain(mapping::prepare(plan)).collect())
    }

    fn restore_triggers(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        let mut steps = last_triggers(plan, lanes)?;
        if plan.has_old_ids(ROOT) {
            steps.push(triggers::complete_keys(plan)?);
        }
        Ok(steps)
    }

    fn read_triggers(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        // Only MariaDB caches a failure to load triggers. On MySQL, replacing a trigger takes
        // several statements, which two workers must not run at once.
        if !flavor(plan).replaces_triggers {
            return Ok(Vec::new());
        }
        steps::switch_triggers(plan, lanes, Stage::Filling)
    }
}

/// Checks that a binary key has the type BINARY(16), the size of a UUID.
fn check_binary_key(plan: &Plan) -> Result<(), Error> {
    let key = &plan.key().column;
    if key.kind == Kind::Bytes && !key.sql_type.eq_ignore_ascii_case("binary(16)") {
        return Err(Error::Schema(format!(
            "the key {} is of type {}, which cannot hold ids; a binary key must be of type \
             BINARY(16)",
            key.name, key.sql_type
        )));
    }
    Ok(())
}

/// Returns the warning that a prepared statement may fail once after its table is altered.
pub(super) fn prepared_statement_breakage(plan: &Plan) -> Breakage {
    let (name, what) = flavor(plan).prepared;
    Breakage { name, from: Phase::Expanded, what: what(&plan.root().name) }
}

/// Returns the warning that REPLACE may report another row count. An additional unique index or a
/// DELETE trigger keeps the server from replacing a row in place, so it deletes and inserts.
pub(super) fn replace_count_breakage() -> Breakage {
    let what = "REPLACE of an identical row can report two affected rows instead of one";
    Breakage { name: "replace-count", from: Phase::Expanded, what: what.into() }
}

/// Returns the warning that writes under LOCK TABLES can fail. It applies only to MariaDB.
///
/// Once a statement has read a table that several triggers write, the server wrongly treats that
/// table's cached handle as in use. Flushing our tables would not last, because any backup reads
/// them again.
pub(super) fn lock_tables_breakage(plan: &Plan) -> Option<Breakage> {
    let what = "a write under LOCK TABLES can fail (error 1442): use a transaction instead, or run \
        FLUSH TABLES first";
    let breakage = Breakage { name: "lock-tables", from: Phase::Expanded, what: what.into() };
    if plan.mariadb.is_mysql { None } else { Some(breakage) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::Work;
    use crate::engine::mariadb::alter::{INSTANT, NO_COPY, ONLINE};
    use crate::schema::example;
    use crate::session::Engine;

    #[test]
    fn no_change_of_a_table_is_left_to_the_servers_choice_of_a_lock() {
        for rewritten in [false, true] {
            let mut plan = example();
            plan.engine = Engine::MariaDb;
            plan.tables.iter_mut().for_each(|table| table.rewritten = rewritten);
            let lanes = plan.target.lanes().unwrap();
            let each = |phase| {
                let steps = NewIds.enter(&plan, &lanes, phase).unwrap();
                steps.into_iter().chain(NewIds.leave(&plan, &lanes, phase).unwrap())
            };
            let steps = Phase::ALL.into_iter().flat_map(each);
            let mut changes = 0;
            for step in steps {
                for sql in step.sql.iter().filter(|sql| sql.starts_with("ALTER TABLE")) {
                    changes += 1;
                    let quick = sql.ends_with(INSTANT) || sql.ends_with(NO_COPY);
                    assert!(quick || sql.ends_with(ONLINE), "{sql}");
                    let columns = sql.contains("ADD COLUMN") || sql.contains("DROP COLUMN");
                    assert!(!columns || quick != rewritten, "{sql}");
                    assert!(!columns || rewritten == (step.work == Work::Rewrite), "{sql}");
                }
            }
            assert!(changes > 10, "{changes}");
        }
    }
}
