//! A migration to new ids on PostgreSQL, in the order in which it happens:
//!
//! 1. Each command [reads the facts](read_facts) on which the steps depend.
//! 2. A new plan also gets [its findings](add_findings), and lists what the last phase would break.
//! 3. The phases [`expand`], [`constrain`], swap and contract. The others change no schema here.
//! 4. A rollback undoes the steps of a phase in reverse.
//! 5. If the app changes its schema meanwhile, repairs bring the migration's objects up to date.

use super::{
    Dialect, Postgres, breakages, checks, contract, counters, dependents, domains, expected,
    generated, late, logical, mapping, names, partitions, recreated, references, repairs, server,
    settle, steps, view_schema, wrapping,
};
use crate::engine::adopting::Adopting;
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::engine::method::{COMPLETING_KEYS, Fitting, Method};
use crate::engine::reader::{Answer, Dependents, Loss};
use crate::engine::{Step, Work, lookup, programs};
use crate::schema::{Breakage, Finding, Plan, ROOT, Repair};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

pub(super) struct NewIds;

impl Method for NewIds {
    // ---- 1 and 2: the plan ---------------------------------------------------------

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(read_facts(session, plan))
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            // The facts come first, because the findings about partitions and subscribers need them.
            read_facts(session, plan).await?;
            add_findings(session, plan).await
        })
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = dependents::of_old_columns(session, plan).await?;
            let counters = counters::owned(session, plan).await?;
            found.extend(programs::readers(session, plan, &counters).await?);
            Ok(found)
        })
    }

    fn losses<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Loss>> {
        Box::pin(dependents::losses(session, plan))
    }

    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        breakages::all(plan)
    }

    fn subscriber_steps(&self, plan: &Plan, phase: Phase) -> Option<String> {
        logical::subscriber_steps(plan, phase)
    }

    // ---- 3 and 4: the phases -------------------------------------------------------

    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        match to {
            Phase::Expanded => expand(plan, lanes),
            Phase::Constrained => constrain(plan, lanes),
            // If the old key stays, the migration ends here, so the backfill's index goes now.
            Phase::ReadingNew if plan.keep_key => Ok(steps::drop_order_index(plan)),
            Phase::Swapped => steps::swap(plan, lanes),
            Phase::Contracted => contract::contract(plan, lanes),
            _ => Ok(Vec::new()),
        }
    }

    /// Copies the pairs of ids into the mapping, which the last phase then only has to complete.
    fn prepare_end(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(mapping::prepare(plan))
    }

    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        match from {
            // A last phase that has not followed `prepare_end` leaves a mapping, which would go stale.
            Phase::OldWritesStopped => Ok(vec![mapping::discard(plan)]),
            Phase::Swapped => steps::swap_back(plan, lanes),
            Phase::ReadingNew if plan.keep_key => Ok(steps::create_order_index(plan)),
            Phase::Constrained => undo_constrain(plan, lanes),
            Phase::Expanded => Ok(steps::undo_expand(plan)),
            _ => Ok(Vec::new()),
        }
    }

    // ---- 5: the repairs ------------------------------------------------------------

    fn expected_triggers(&self, plan: &Plan, phases: [Phase; 2]) -> Vec<Expected> {
        expected::of_new_ids(plan, phases.map(Stage::of))
    }

    fn restore_triggers(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(vec![contract::restore_triggers(plan, lanes)?])
    }

    /// Only new ids can be missing, so the phase does not matter: once the new id is the primary
    /// key, the server lets no row lack either id.
    fn complete_keys(&self, plan: &Plan, _: Phase) -> Result<Vec<Step>, Error> {
        let root = Postgres.table(plan, ROOT);
        let new = Postgres.quote(&plan.key().new);
        let next = names::next_function(plan);
        let sql = vec![format!("UPDATE {root} SET {new} = {next}() WHERE {new} IS NULL")];
        Ok(vec![Step::online(COMPLETING_KEYS, sql).on([ROOT]).doing(Work::Read)])
    }

    fn repair(&self, plan: &Plan, repair: &Repair) -> Vec<Step> {
        repairs::steps(plan, repair)
    }

    fn adoption_steps(&self) -> Option<&'static dyn Adopting> {
        Some(&Self)
    }

    fn fit(&self, plan: &Plan, fitting: Fitting, _: Phase) -> Result<Vec<Step>, Error> {
        Ok(match fitting {
            Fitting::Blanks => Vec::new(),
            Fitting::WrappingSequence => Vec::from_iter(wrapping::allow_negative_ids(plan)),
            Fitting::LookupView => {
                let view = lookup::view(plan);
                let exists =
                    format!("SELECT 1 WHERE to_regclass({}) IS NOT NULL", Postgres.literal(&view));
                vec![
                    Step::unlocked(format!("create {view}"), lookup::point_at_table(plan))
                        .unless(exists),
                ]
            }
        })
    }
}

/// Records in the plan what may change while a migration runs.
///
/// Each call reads the database and sets fields of its own, so none depends on another.
async fn read_facts(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    // The tables: their partitions, their foreign keys that are NOT VALID, and their replication.
    partitions::refresh(session, plan).await?;
    references::refresh(session, plan).await?;
    logical::refresh(session, plan).await?;

    // What the last phase moves to the new columns: the app's views, triggers and checks.
    recreated::refresh(session, plan).await?;
    checks::refresh(session, plan).await?;

    // What our triggers rely on: the keys by which they find a row, the sequence of the old ids, the
    // views through which an app writes, and the inputs of a generated creation time.
    settle::refresh(session, plan).await?;
    wrapping::refresh(session, plan).await?;
    view_schema::refresh(session, plan).await?;
    generated::refresh(session, plan).await
}

/// Adds the findings of a new plan. Their order here is only the order in which they are listed.
async fn add_findings(session: &mut Session, plan: &mut Plan) -> Result<(), Error> {
    // Foreign keys that let a row be written before the row that it refers to.
    plan.findings.extend(late::findings(plan));
    server::find_unenforced(plan);

    // What would make a step fail: missing privileges, replication, and generated columns.
    server::inspect(session, plan).await?;
    logical::inspect(session, plan).await?;
    generated::inspect(session, plan).await?;

    // What would refuse or slow down the writes of the backfill and the triggers: violated checks,
    // domains, and partitions without an index on the key.
    checks::warn_of_violations(session, plan).await?;
    domains::inspect(session, plan).await?;
    partitions::inspect(plan);

    // What subscribers must do. `Planned` yields the advice for dropping the old columns, and
    // `Contracted` that for the rename afterwards.
    for phase in [Phase::Planned, Phase::Contracted] {
        plan.findings.extend(logical::subscriber_steps(plan, phase).map(Finding::care));
    }
    Ok(())
}

/// Adds the new columns and their triggers. Every row needs an old id until the last phase, so a narrow
/// sequence also gets the negative numbers.
fn expand(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut all = steps::expand(plan, lanes)?;
    all.extend(wrapping::allow_negative_ids(plan));
    Ok(all)
}

/// Adds the twins of indexes and foreign keys, and lets the app's triggers fire for the new columns.
/// That cannot happen earlier, because the backfill would fire those triggers.
fn constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut all = steps::constrain(plan, lanes)?;
    all.extend(recreated::extend_triggers(plan));
    Ok(all)
}

fn undo_constrain(plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
    let mut all = Vec::from_iter(recreated::restore_triggers(plan));
    all.extend(steps::undo_constrain(plan, lanes)?);
    Ok(all)
}
