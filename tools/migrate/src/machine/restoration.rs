//! Restores the migration's own columns and triggers, and repairs the rows that clients have written
//! while a trigger was missing.
//!
//! An *adoption* (`idgen migrate adopt`) updates a running migration after the app has changed its
//! schema. A *carrier* is a column that holds migrated ids: the key (`plan.carriers[0]`), or a
//! reference to it. A *twin* is the copy of an index or a constraint on the new columns. A
//! *widening* is a migration that keeps the ids, and only makes their columns 64 bits wide.
//!
//! A carrier is *unwatched* if it has lacked a trigger. A row is *doubtful* if its old and its new
//! id disagree, and either may be the right one.
//!
//! **Invariant:** the triggers come back before the rows are repaired, so no write falls in between.

use super::Migration;
use crate::check::{Check, REFERENCES};
use crate::engine::{Mismatch, Step, Work};
use crate::schema::{Carrier, Catalog, Edit, Plan, Property, Repairs};
use crate::store;
use crate::survey::{Links, Remedy, has_filled_key};
use crate::{Error, Phase, backfill, gate, plural, runner};

/// The position of the migrated key in `plan.carriers`.
const KEY: usize = 0;

/// How many rows a message lists for each column.
const LISTED_ROWS: usize = 10;

/// What an adoption says that it has repaired, if it has not counted the rows.
const BYPASSED_ROWS: &str = "the ids of rows that have bypassed the triggers";

/// PostgreSQL's code for a repeated value in a unique index.
const UNIQUE_VIOLATION: &str = "23505";

impl Migration {
    /// The adoption of a migration that can take nothing in: a widening, or any on SQLite. Returns the
    /// names of what was restored.
    pub(super) async fn restore(&mut self, links: &Links) -> Result<Vec<String>, Error> {
        if self.state.plan.adopting().is_some() {
            self.restore_widening().await?;
            return Ok(vec!["the rest of an interrupted adoption".into()]);
        }

        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let (followed, others) =
            self.differences_with(&catalog, &[Remedy::Automatic, Remedy::Restore]).await?;
        let check = gate::schema::verdict(&self.state, self.state.phase, &others);
        let advice = gate::schema::advice_before(&self.state, self.state.phase, &others);

        let mut plan = self.state.plan.clone();
        let mut repairs = Repairs::default();
        for difference in &followed {
            match (&difference.edit, difference.remedy) {
                (Some(edit @ Edit::Index { .. }), _) => plan.apply(edit),
                (_, Remedy::Restore) => repairs.extend(&difference.repairs),
                _ => {}
            }
        }

        // Such a migration cannot take in further columns.
        if *links != Links::default() {
            return Err(nothing_to_take_in(&plan, advice));
        }

        // If no column or trigger is missing, rows may still have been written while triggers were
        // off.
        if repairs.restored.is_empty() && repairs.unwatched.is_empty() {
            let repaired = if check.open { self.repair_bypassed_rows().await? } else { None };
            if repaired.is_none() && advice.is_some() {
                return Err(nothing_to_take_in(&plan, advice));
            }
            return Ok(Vec::from_iter(repaired));
        }

        gate::require("adopted", &[check], &self.options)?;
        if plan.widens() {
            self.begin_restoring(plan, &repairs).await?;
            self.restore_widening().await?;
        } else {
            self.restore_at_once(plan, &catalog, &repairs).await?;
        }

        let restored = followed.iter().filter(|difference| difference.remedy == Remedy::Restore);
        Ok(restored.map(|difference| format!("{} again", difference.subject)).collect())
    }

    /// Repairs the rows that have bypassed triggers that work again. Describes them, if there were any.
    pub(super) async fn repair_bypassed_rows(&mut self) -> Result<Option<String>, Error> {
        let plan = self.state.plan.clone();
        // The phase `constrained` repairs the copies of whole tables.
        if plan.table_copies().is_some() {
            return Ok(None);
        }

        // References can only be repaired once the rows that they point to have their ids.
        let has_completed_keys = self.complete_bypassed_keys().await?;
        match self.repair_rows().await {
            // A unique twin is in the way of the repair, which `repair_copies` can handle.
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

        // If the column has lost all its ids, ids of the present time would lose the planned order.
        let has_gaps = backfill::missing(&mut self.session, plan, KEY).await? > 0
            && has_filled_key(&mut self.session, plan).await?;
        if has_gaps {
            let repairs = Repairs { unwatched: vec![KEY], ..Repairs::default() };
            let steps = self.steps_for_keys(&repairs).await?;
            runner::carry_out(&mut self.session, &steps, &self.options).await?;
        }
        Ok(has_gaps)
    }

    /// Stores the repairs of a widening. The gates stay closed until they are made.
    async fn begin_restoring(&mut self, mut plan: Plan, repairs: &Repairs) -> Result<(), Error> {
        plan.set_text(Property::Adopting, Some(store::json(&plan.extent())?));
        plan.set_text(Property::Repairs, Some(store::json(repairs)?));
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
        let keys = self.steps_for_keys(repairs).await?.into_iter().flat_map(|step| step.sql);
        let references = repairs.restored.iter().filter(|number| **number != KEY);
        let fill = references.map(|number| backfill::fill_reference(&plan, *number, "1 = 1"));
        let fill = fill.collect::<Result<Vec<_>, _>>()?;

        let step = plan.method().restore(&plan, catalog, keys.chain(fill).collect(), phase)?;
        runner::carry_out(&mut self.session, step.as_slice(), &self.options).await?;

        note_unwatched_key(&mut plan, phase, repairs);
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
            // The backfill locks fewer rows at a time than the repair does.
            if phase >= Phase::Backfilled {
                for pass in plan.repairs().restored.into_iter().map(backfill::pass_of) {
                    store::forget_pass(&mut self.session, &plan.name, pass).await?;
                }
            }
            self.repair_copies().await?;
        }

        plan.set(Property::Adopting, false);
        plan.set(Property::Repairs, false);
        self.options.pass("before the state")?;
        self.store_under_way(None, &plan, backfill::RENEWED).await
    }

    /// Makes each wide column equal to its narrow one, and builds the twins that went with a column.
    async fn repair_copies(&mut self) -> Result<(), Error> {
        let phase = self.state.phase;
        if phase >= Phase::Backfilled {
            let checks =
                [gate::backfill_fires_no_trigger(&mut self.session, &self.state.plan).await?];
            gate::pass("adopted", &checks, &self.options)?;
        }

        let mut repaired = self.fill_and_repair().await;
        // A stale copy has the value that another row needs, for example after two rows have exchanged
        // their ids. Only the twin of a unique index minds that.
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
    pub(super) async fn steps_for_keys(&mut self, repairs: &Repairs) -> Result<Vec<Step>, Error> {
        let plan = &self.state.plan;
        if !repairs.unwatched.contains(&KEY) || self.state.phase < Phase::Backfilled {
            return Ok(Vec::new());
        }

        if backfill::missing(&mut self.session, plan, KEY).await? > 0 {
            let check = gate::backfill_fires_no_trigger(&mut self.session, plan).await?;
            gate::pass("adopted", &[check], &self.options)?;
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
        // In a widening, the key's new column is a copy too.
        let copying = if plan.widens() { &plan.carriers[..] } else { &plan.carriers[KEY + 1..] };

        for carrier in copying {
            let mismatch = Mismatch::of(&plan, carrier);
            for (kept, condition) in mismatch.certain(phase) {
                let count =
                    self.session.number(&mismatch.select("count(*)", &condition), &[]).await?;
                if count == 0 {
                    continue;
                }

                let check = gate::backfill_fires_no_trigger(&mut self.session, &plan).await?;
                gate::pass("adopted", &[check], &self.options)?;
                let title = format!("repair the ids in {}", plan.tables[carrier.table].name);
                let step = Step::online(title, vec![mismatch.repair(kept, &condition)]);
                let step = step.on([carrier.table]).doing(Work::Read);
                runner::carry_out(&mut self.session, &[step], &self.options).await?;
                repaired += count;
            }
            doubts.extend(self.doubt(&plan, carrier).await?);
        }

        let mut description = None;
        if repaired > 0 {
            let ids = format!("the ids of {}", plural::rows(repaired));
            self.note(&format!("repaired {ids}"), "").await?;
            description = Some(ids);
        }
        gate::require("adopted", &doubts, &self.options)?;
        Ok(description)
    }

    /// Returns a failed check that lists the doubtful rows of a reference, with the SQL for
    /// keeping either id.
    async fn doubt(&mut self, plan: &Plan, carrier: &Carrier) -> Result<Option<Check>, Error> {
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
            next = if plan.adopting().is_some() { "adopt again" } else { "go on" }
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

/// Tells a running backfill that some rows came without a trigger. It has planned no ids for them.
pub(super) fn note_unwatched_key(plan: &mut Plan, phase: Phase, repairs: &Repairs) {
    if phase == Phase::Backfilling && repairs.unwatched.contains(&KEY) {
        plan.set(Property::UnplannedRows, true);
    }
}

fn nothing_to_take_in(plan: &Plan, advice_of_gate: Option<String>) -> Error {
    // Prefer the gate's advice, which may name a rollback that keeps the new ids.
    let advice = advice_of_gate
        .unwrap_or_else(|| format!("undo the change, or {}", plan.goal().starting_again));
    Error::Schema(format!(
        "{} can take nothing in, because it is a widening or runs on SQLite: {advice}",
        plan.name
    ))
}
