//! Implements `Method` for a migration to new ids on PostgreSQL: it runs the checks for a plan, and
//! selects the steps of each phase.

use super::{
    Dialect, Postgres, checks, contract, counters, dependents, domains, expected, generated,
    key_default, late, logical, mapping, names, partitions, recreated, references, repairs, server,
    settle, steps, view_schema, wrapping,
};
use crate::engine::adopting::Adopting;
use crate::engine::conditions::Stage;
use crate::engine::expected::Expected;
use crate::engine::method::{COMPLETING_KEYS, Fitting, Method};
use crate::engine::reader::{Answer, Dependents, Loss};
use crate::engine::{Step, Work, lookup, programs};
use crate::schema::{Breakage, Finding, Index, Plan, ROOT, Repair};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase, plural};

pub(super) struct NewIds;

impl Method for NewIds {
    fn breakages(&self, plan: &Plan) -> Vec<Breakage> {
        let table = &plan.root().name;
        let key = &plan.key().column.name;
        let mut all = vec![prepared_star()];
        all.extend(racing_upserts(plan));

        let what = format!(
            "`GROUP BY {table}.{key}` fails if the query selects other columns of {table} \
             (error 42803), as Django's annotate() with an aggregate does: list all selected \
             columns in GROUP BY"
        );
        all.push(Breakage { name: "group-by-key", from: Phase::Swapped, what });

        if plan.key().column.is_counted() {
            let what = if key_default::keeps_lastval(plan) {
                format!("currval() no longer gives the id of a new row of {table}: use RETURNING")
            } else {
                format!(
                    "lastval() and currval() no longer give the id of a new row of {table}, and \
                     lastval() may give another number without an error: use RETURNING"
                )
            };
            all.push(Breakage { name: "last-value", from: Phase::Contracted, what });

            let what = format!(
                "an app that calls the sequence of {table} itself fails, as with Hibernate's \
                 GenerationType.SEQUENCE: in the next version, leave the key to the database"
            );
            all.push(Breakage { name: "own-sequence", from: Phase::Contracted, what });
        }
        all
    }

    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            plan.findings.extend(late::findings(plan));
            server::inspect(session, plan).await?;
            server::find_unenforced(plan);
            logical::inspect(session, plan).await?;
            generated::inspect(session, plan).await?;
            checks::warn_of_violations(session, plan).await?;
            domains::inspect(session, plan).await?;

            // The remaining findings need the properties that a refresh records.
            Self.refresh(session, plan).await?;
            partitions::inspect(plan);

            // `Planned` yields the advice for dropping the old columns, and `Contracted` that for
            // the rename afterwards. The plan shows both.
            for phase in [Phase::Planned, Phase::Contracted] {
                plan.findings.extend(logical::subscriber_steps(plan, phase).map(Finding::care));
            }
            Ok(())
        })
    }

    fn refresh<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async {
            partitions::refresh(session, plan).await?;
            references::refresh(session, plan).await?;
            logical::refresh(session, plan).await?;
            recreated::refresh(session, plan).await?;
            checks::refresh(session, plan).await?;
            settle::refresh(session, plan).await?;
            wrapping::refresh(session, plan).await?;
            view_schema::refresh(session, plan).await?;
            generated::refresh(session, plan).await
        })
    }

    fn losses<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Loss>> {
        Box::pin(dependents::losses(session, plan))
    }

    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents> {
        Box::pin(async {
            let mut found = dependents::of_old_columns(session, plan).await?;
            let counters = counters::owned(session, plan).await?;
            found.extend(programs::readers(session, plan, &counters).await?);
            Ok(found)
        })
    }

    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error> {
        Ok(match to {
            Phase::Expanded => {
                let steps = steps::expand(plan, lanes)?.into_iter();
                steps.chain(wrapping::allow_negative_ids(plan)).collect()
            }
            Phase::Constrained => {
                let steps = steps::constrain(plan, lanes)?.into_iter();
                steps.chain(recreated::extend_triggers(plan)).collect()
            }

            // If the old key stays, the migration ends here, so the backfill's index goes now.
            Phase::ReadingNew if plan.keep_key => steps::drop_order_index(plan),
            Phase::Swapped => steps::swap(plan, lanes)?,
            Phase::Contracted => contract::contract(plan, lanes)?,
            _ => Vec::new(),
        })
    }

    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error> {
        Ok(match from {
            Phase::Expanded => steps::undo_expand(plan),
            Phase::Constrained => {
                let first = recreated::restore_triggers(plan).into_iter();
                first.chain(steps::undo_constrain(plan, lanes)?).collect()
            }
            Phase::ReadingNew if plan.keep_key => steps::create_order_index(plan),
            Phase::Swapped => steps::swap_back(plan, lanes)?,
            Phase::OldWritesStopped => vec![mapping::discard(plan)],
            _ => Vec::new(),
        })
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

    fn repair(&self, plan: &Plan, repair: &Repair) -> Vec<Step> {
        repairs::steps(plan, repair)
    }

    fn expected_triggers(&self, plan: &Plan, phases: [Phase; 2]) -> Vec<Expected> {
        expected::of_new_ids(plan, phases.map(Stage::of))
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

    fn subscriber_steps(&self, plan: &Plan, phase: Phase) -> Option<String> {
        logical::subscriber_steps(plan, phase)
    }

    fn adoption_steps(&self) -> Option<&'static dyn Adopting> {
        Some(&Self)
    }

    fn prepare_end(&self, plan: &Plan, _: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(mapping::prepare(plan))
    }

    fn restore_triggers(&self, plan: &Plan, lanes: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(vec![contract::restore_triggers(plan, lanes)?])
    }
}

/// Returns the warning about concurrent upserts, if a unique index includes a reference.
///
/// ON CONFLICT handles a conflict only in the indexes on the columns that it names. Suppose that it
/// names the old column, and two statements insert the same values at once. The twin on the new
/// column can then refuse the second statement, and vice versa. Only a lock on every write would
/// prevent that.
fn racing_upserts(plan: &Plan) -> Option<Breakage> {
    let has_reference = |index: &&Index| {
        let mut references =
            plan.carriers.iter().skip(1).filter(|carrier| carrier.table == index.table);
        // A variant is an index that another migration has added.
        index.unique
            && !plan.is_variant(index)
            && references.any(|carrier| index.columns.contains(&carrier.column.name))
    };
    let names: Vec<_> =
        plan.indexes.iter().filter(has_reference).map(|index| &*index.name).collect();

    let others = match names.len() {
        0 => return None,
        1 => String::new(),
        count => format!(" or {}", plural::counted_as(count - 1, "other index", "other indexes")),
    };
    let what = format!(
        "if two `INSERT … ON CONFLICT` write the same values of {}{others} at once, one can fail on \
         the index's twin (error 23505): retry it",
        names[0]
    );
    Some(Breakage { name: "racing-upserts", from: Phase::Constrained, what })
}

/// Returns the warning that a prepared `SELECT *` fails once its table has a new column.
pub(super) fn prepared_star() -> Breakage {
    Breakage {
        name: "prepared-star",
        from: Phase::Expanded,
        what: "a prepared `SELECT *` of these tables fails until it is prepared again \
               (error 0A000): name the columns, or reconnect"
            .into(),
    }
}
