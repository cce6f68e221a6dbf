//! Restores the migration's own columns and triggers, and repairs the rows that clients have written
//! while a trigger was missing.
//!
//! A carrier is *unwatched* if it has lacked a trigger. A row is *doubtful* if its old and its new
//! id disagree, and either may be the right one.
//!
//! **Invariant:** the triggers come back before the rows are repaired, so no write falls in between.

use super::{Differences, Migration};
use crate::check::{Check, REFERENCES};
use crate::engine::{Mismatch, Step, Work};
use crate::schema::{Carrier, Catalog, Edit, Goal, KEY, Plan, Repairs};
use crate::store;
use crate::survey::{Links, Remedy, has_backfilled_ids};
use crate::{Error, Phase, backfill, gate, plural, runner};

/// How many rows a message lists for each column.
const LISTED_ROWS: usize = 10;

/// What an adoption says that it has repaired, if it has not counted the rows.
const BYPASSED_ROWS: &str = "the ids of rows that have bypassed the triggers";

/// PostgreSQL's code for a repeated value in a unique index.
const UNIQUE_VIOLATION: &str = "23505";

impl Migration {
    /// Runs `adopt` for a widening, or for any migration on SQLite. These migrations cannot add the
    /// app's new columns, indexes or foreign keys to their plan. They can only restore what the app
    /// has dropped, and repair rows. Returns the names of what was restored.
    pub(super) async fn restore(&mut self, links: &Links) -> Result<Vec<String>, Error> {
        if self.state.plan.unfinished_adoption().is_some() {
            self.restore_widening().await?;
            return Ok(vec!["the rest of an interrupted adoption".into()]);
        }

        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let Differences { fixable, unfixable } =
            self.classify_differences(&catalog, &[Remedy::Automatic, Remedy::Restore]).await?;
        // The check fails if an unfixable change blocks the current phase. There is advice for any
        // unfixable change, even if it blocks nothing yet.
        let check = gate::schema::verdict(&self.state, self.state.phase, &unfixable);
        let advice = gate::schema::advice_before(&self.state, self.state.phase, &unfixable);

        // Collect the repairs. The plan also takes over the app's changes of indexes, because
        // restored twins are built from the plan.
        let mut plan = self.state.plan.clone();
        let mut repairs = Repairs::default();
        for difference in &fixable {
            match (&difference.edit, difference.remedy) {
                (Some(edit @ Edit::Index { .. }), _) => plan.apply(edit),
                (_, Remedy::Restore) => repairs.extend(&difference.repairs),
                _ => {}
            }
        }

        // The operator has passed `--reference` or `--dismiss`, which this migration cannot apply.
        if *links != Links::default() {
            return Err(cannot_extend_plan(&plan, advice));
        }

        let has_all_columns_and_triggers =
            repairs.restored.is_empty() && repairs.unwatched.is_empty();
        if has_all_columns_and_triggers {
            // A client may have disabled the triggers, written rows, and enabled them again.
            let has_schema_passed = check.open;
            if has_schema_passed && let Some(repaired) = self.repair_bypassed_rows().await? {
                return Ok(vec![repaired]);
            }

            // Nothing was repaired. If an unfixable change remains, success would mislead the operator.
            if advice.is_some() {
                return Err(cannot_extend_plan(&plan, advice));
            }
            return Ok(Vec::new());
        }

        gate::enforce_without_accept_hint("adopted", &[check], &self.options)?;
        match plan.goal() {
            Goal::NewIds => self.restore_at_once(plan, &catalog, &repairs).await?,
            Goal::Widening => {
                self.begin_restoring(plan, &repairs).await?;
                self.restore_widening().await?;
            }
        }

        let restored = fixable.iter().filter(|difference| difference.remedy == Remedy::Restore);
        Ok(restored.map(|difference| format!("{} again", difference.subject)).collect())
    }

    /// Repairs the rows that clients wrote while the triggers were temporarily disabled. Describes
    /// these rows, if there were any.
    pub(super) async fn repair_bypassed_rows(&mut self) -> Result<Option<String>, Error> {
        let plan = self.state.plan.clone();
        // On MariaDB, a widening fills a copy of each table instead of new columns. The phase
        // `constrained` repairs those copies.
        if plan.table_copies().is_some() {
            return Ok(None);
        }

        // References can only be repaired once the rows that they point to have their ids.
        let has_completed_keys = self.complete_bypassed_keys().await?;
        match self.repair_rows().await {
            // A unique twin is in the way of the repair, which `repair_wide_columns` can handle.
            Err(error) if plan.widens() && error.has_code(&[UNIQUE_VIOLATION]) => {
                self.begin_restoring(plan, &Repairs::default()).await?;
                self.restore_widening().await?;
                Ok(Some(BYPASSED_ROWS.into()))
            }
            Ok(_) if has_completed_keys => Ok(Some(BYPASSED_ROWS.into())),
            repaired => repaired,
        }
    }

    /// Gives new ids to the rows of the migrated table that lack them after the backfill, as after
    /// fixtures were loaded with disabled triggers. Returns whether there were any.
    async fn complete_bypassed_keys(&mut self) -> Result<bool, Error> {
        let plan = &self.state.plan;
        if plan.widens() || self.state.phase < Phase::Backfilled {
            return Ok(false);
        }

        // Fill only gaps. If no backfilled id is left, the app has recreated the column. Giving
        // every row an id of the present time would then lose the order of creation.
        let has_gaps = backfill::count_unfilled(&mut self.session, plan, KEY).await? > 0
            && has_backfilled_ids(&mut self.session, plan).await?;
        if has_gaps {
            let repairs = Repairs { unwatched: vec![KEY], ..Repairs::default() };
            let steps = self.steps_to_fill_missing_keys(&repairs).await?;
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
        }
        Ok(has_gaps)
    }

    /// Stores the repairs of a widening. No advance is allowed until they are done.
    async fn begin_restoring(&mut self, mut plan: Plan, repairs: &Repairs) -> Result<(), Error> {
        plan.progress.adoption = Some(plan.extent());
        plan.progress.repairs = Some(repairs.clone());
        self.store_under_way(None, &plan, "adopting").await
    }

    /// Restores the damaged columns and all triggers in one transaction.
    async fn restore_at_once(
        &mut self,
        mut plan: Plan,
        catalog: &Catalog,
        repairs: &Repairs,
    ) -> Result<(), Error> {
        let phase = self.state.phase;
        let keys =
            self.steps_to_fill_missing_keys(repairs).await?.into_iter().flat_map(|step| step.sql);
        let references = repairs.restored.iter().filter(|number| **number != KEY);
        // The condition `1 = 1` fills all rows with one statement.
        let fill = references.map(|number| backfill::fill_reference(&plan, *number, "1 = 1"));
        let fill = fill.collect::<Result<Vec<_>, _>>()?;

        let step = plan.method().restore(&plan, catalog, keys.chain(fill).collect(), phase)?;
        runner::carry_out(&mut self.session, step.as_slice(), &self.options).await?;

        flag_unplanned_rows(&mut plan, phase, repairs);
        self.store_under_way(None, &plan, "restored new columns").await?;
        if !repairs.unwatched.is_empty() {
            self.repair_rows().await?;
        }
        Ok(())
    }

    /// Makes the repairs that the plan of a widening has stored.
    async fn restore_widening(&mut self) -> Result<(), Error> {
        let mut plan = self.state.plan.clone();
        let phase = self.state.phase;
        let steps = plan.method().renew_widening(&plan, phase)?;
        runner::carry_out(&mut self.session, &steps, &self.options).await?;

        if plan.table_copies().is_none() {
            if phase >= Phase::Backfilled {
                // A restored column is empty. Delete its finished chunks, so that the backfill
                // fills it again chunk by chunk. `repair_rows` would lock all its rows in one
                // statement.
                for pass in plan.repairs().restored.into_iter().map(backfill::stored_pass_number) {
                    store::delete_chunks_of_pass(&mut self.session, &plan.name, pass).await?;
                }
            }
            self.repair_wide_columns().await?;
        }

        plan.progress.adoption = None;
        plan.progress.repairs = None;
        self.options.crash_point("before the state")?;
        self.store_under_way(None, &plan, backfill::RENEWED).await
    }

    /// Makes each wide column equal to its narrow one, and builds the twins that were dropped with
    /// a column.
    async fn repair_wide_columns(&mut self) -> Result<(), Error> {
        let phase = self.state.phase;
        if phase >= Phase::Backfilled {
            let checks =
                [gate::backfill_fires_no_trigger(&mut self.session, &self.state.plan).await?];
            gate::enforce("adopted", &checks, &self.options)?;
        }

        let mut repaired = self.fill_and_repair().await;
        // If two rows have exchanged their ids, the wide column of each still has the value that
        // the other needs, and a unique twin refuses the repair. So drop the twins, by undoing the
        // steps of `constrained`, and retry. They are built again below.
        if repaired.as_ref().is_err_and(|error| error.has_code(&[UNIQUE_VIOLATION])) {
            let steps = self.state.plan.steps_out_of(Phase::Constrained)?;
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
            repaired = self.fill_and_repair().await;
        }
        repaired?;

        if phase >= Phase::Constrained {
            let steps = self.state.plan.steps_into(Phase::Constrained)?.concat();
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
        }
        Ok(())
    }

    async fn fill_and_repair(&mut self) -> Result<(), Error> {
        if self.state.phase >= Phase::Backfilled {
            backfill::fill(&mut self.session, &self.address, &self.state, &self.options).await?;
        }
        self.repair_rows().await.map(drop)
    }

    /// Returns the steps that give ids to the rows that were inserted while the key had no trigger.
    /// Before `backfilled`, that is left to the backfill.
    pub(super) async fn steps_to_fill_missing_keys(
        &mut self,
        repairs: &Repairs,
    ) -> Result<Vec<Step>, Error> {
        let plan = &self.state.plan;
        if !repairs.unwatched.contains(&KEY) || self.state.phase < Phase::Backfilled {
            return Ok(Vec::new());
        }

        if backfill::count_unfilled(&mut self.session, plan, KEY).await? > 0 {
            let check = gate::backfill_fires_no_trigger(&mut self.session, plan).await?;
            gate::enforce("adopted", &[check], &self.options)?;
        }
        plan.method().complete_keys(plan, self.state.phase)
    }

    /// Repairs the rows whose right id is certain. Describes them, if there were any.
    ///
    /// # Errors
    /// If only the operator can tell which id of a row is right.
    pub(super) async fn repair_rows(&mut self) -> Result<Option<String>, Error> {
        let plan = self.state.plan.clone();
        let phase = self.state.phase;
        let mut repaired = 0;
        let mut doubts = Vec::new();
        // Only columns whose new ids are copied can disagree with their source. These are the
        // references, and in a widening also the key.
        let copying = match plan.goal() {
            Goal::NewIds => &plan.carriers[KEY + 1..],
            Goal::Widening => &plan.carriers[..],
        };

        for carrier in copying {
            let mismatch = Mismatch::of(&plan, carrier);
            // `condition` selects mismatched rows, and `kept` says which of their two ids is right.
            for (kept, condition) in mismatch.certain(phase) {
                let count =
                    self.session.number(&mismatch.select("count(*)", &condition), &[]).await?;
                if count == 0 {
                    continue;
                }

                let check = gate::backfill_fires_no_trigger(&mut self.session, &plan).await?;
                gate::enforce("adopted", &[check], &self.options)?;
                let title = format!("repair the ids in {}", plan.tables[carrier.table].name);
                let step = Step::online(title, vec![mismatch.repair(kept, &condition)]);
                let step = step.on([carrier.table]).doing(Work::Read);
                runner::carry_out(&mut self.session, &[step], &self.options).await?;
                repaired += count;
            }
            doubts.extend(self.check_doubtful_rows(&plan, carrier).await?);
        }

        let mut description = None;
        if repaired > 0 {
            let ids = format!("the ids of {}", plural::rows(repaired));
            self.note(&format!("repaired {ids}"), "").await?;
            description = Some(ids);
        }
        gate::enforce_without_accept_hint("adopted", &doubts, &self.options)?;
        Ok(description)
    }

    /// Returns a failed check that lists the doubtful rows of a reference, with the SQL for
    /// keeping either id.
    async fn check_doubtful_rows(
        &mut self,
        plan: &Plan,
        carrier: &Carrier,
    ) -> Result<Option<Check>, Error> {
        let mismatch = Mismatch::of(plan, carrier);
        let Some(condition) = mismatch.doubtful(self.state.phase) else { return Ok(None) };
        let count = self.session.number(&mismatch.select("count(*)", &condition), &[]).await?;
        if count == 0 {
            return Ok(None);
        }

        let listed = self.list_rows(plan, carrier, &condition).await?;
        let lists_all = usize::try_from(count).is_ok_and(|count| count <= LISTED_ROWS);
        let found = format!(
            "{old} and {new} differ in {rows} of {table}, and a client may have written either: \
             {listed}{more}; {choices}; then {next}",
            old = carrier.column.name,
            new = carrier.new,
            rows = plural::rows(count),
            table = plan.tables[carrier.table].name,
            more = if lists_all { "" } else { " and more" },
            choices = mismatch.choices(&condition),
            next = if plan.unfinished_adoption().is_some() { "adopt again" } else { "go on" }
        );
        Ok(Some(Check::new(REFERENCES, false, found)))
    }

    /// Describes the first rows that meet `condition`, each by its key and both ids of `carrier`.
    async fn list_rows(
        &mut self,
        plan: &Plan,
        carrier: &Carrier,
        condition: &str,
    ) -> Result<String, Error> {
        let sql = self.session.sql();
        let table = &plan.tables[carrier.table];
        let catalog = sql.catalog(&mut self.session).await?;

        let mut columns = table.key.clone();
        columns.retain(|column| {
            *column != carrier.column && catalog.column(table, &column.name).is_some()
        });
        columns.extend([carrier.column.clone(), sql.new_column(&plan.target, &carrier.new)]);

        let fields = columns
            .iter()
            .map(|column| sql.read_bound(&format!("c.{}", sql.quote(&column.name)), column));
        let query =
            Mismatch::of(plan, carrier).select(&Vec::from_iter(fields).join(", "), condition);

        let mut listed = Vec::new();
        for row in self.session.rows(&format!("{query} LIMIT {LISTED_ROWS}"), &[]).await? {
            let cells = columns.iter().enumerate().map(|(position, column)| {
                let value = row.optional(position).unwrap_or("NULL".into());
                format!("{} {value}", column.name)
            });
            listed.push(format!("({})", Vec::from_iter(cells).join(", ")));
        }
        Ok(listed.join(", "))
    }
}

/// Flags the plan if rows may have been inserted while the key's trigger was missing. A running
/// backfill has not reserved ids for such rows.
pub(super) fn flag_unplanned_rows(plan: &mut Plan, phase: Phase, repairs: &Repairs) {
    if phase == Phase::Backfilling && repairs.unwatched.contains(&KEY) {
        plan.progress.has_unplanned_rows = true;
    }
}

fn cannot_extend_plan(plan: &Plan, advice_of_gate: Option<String>) -> Error {
    // Prefer the gate's advice, which may name a rollback that keeps the new ids.
    let advice = advice_of_gate
        .unwrap_or_else(|| format!("undo the change, or {}", plan.wording().starting_again));
    Error::Schema(format!(
        "{} cannot adopt changes, because it is a widening or runs on SQLite: {advice}",
        plan.name
    ))
}
