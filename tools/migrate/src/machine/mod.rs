//! The state machine of a migration. Each change of phase first runs a set of checks, called its
//! *gate*. It then runs its steps, and records the results in the audit trail.
//!
//! `Evidence` holds those results.

mod adoption;
mod declarations;
mod ending;
mod following;
mod restoration;
mod start;
mod text_references;
mod under_way;
mod way;

use std::time::Duration;

use crate::backfill;
use crate::check::{Check, REFERENCES};
use crate::evidence::Evidence;
use crate::gate;
use crate::options::Options;
use crate::schema::{KEY, Plan, check_name};
use crate::session::{Address, Session, without_password};
use crate::status::{self, Status};
use crate::store::{self, MigrationState, Note, Transition};
use crate::survey::{self, conflict, reuse, sharing};
use crate::verify::{self, Report};
use crate::{Error, Phase, runner};

/// The initial pause before failed checks are run again. During a long wait, the pause grows to at
/// most ten times this value.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The name of the lock that lets only one migration begin at a time.
///
/// Each migration also has its own lock, which has the migration's name. If a user named a
/// migration "a migration begins", the two locks would be the same. Operators might then wait
/// needlessly, but nothing would break.
const BEGINNING: &str = "a migration begins";

/// The app's changes of the schema, split by whether an adoption (`idgen migrate adopt`) can deal
/// with them.
struct Differences {
    fixable: Vec<survey::Difference>,
    unfixable: Vec<survey::Difference>,
}

/// The operator's handle on a migration.
#[derive(Debug)]
pub struct Migration {
    address: Address,
    session: Session,
    state: MigrationState,
    options: Options,
    /// Whether the operator has accepted `unlinked` for a rollback.
    skips_search_for_new_ids: bool,
}

impl Migration {
    /// Begins a migration and stores its plan in the database.
    ///
    /// # Errors
    /// - A migration of this name exists, or another migration changes the same columns.
    /// - The schema has changed since the plan was made.
    /// - The plan has a finding that stops the migration, and the operator has not accepted it.
    /// - A name in `options.accepted` is not the name of a finding or a check.
    /// - Another operator is beginning a migration, and takes too long.
    pub async fn begin(address: &str, plan: &Plan, options: Options) -> Result<Self, Error> {
        check_name(&plan.name)?;
        // This call only validates the target.
        plan.target.lanes()?;
        gate::check_accepted_names(&options)?;
        gate::enforce_findings(Phase::Planned.name(), &plan.findings, &options)?;

        let mut session = Session::connect_for_long(address).await?;
        let check = gate::schema::as_planned(&mut session, plan).await?;
        gate::enforce_without_accept_hint(Phase::Planned.name(), &[check], &options)?;

        store::prepare(&mut session).await?;
        create(&mut session, address, plan).await?;
        // The app's role needs to read our tables for its backups. A failure only yields a warning,
        // which the next advance reports.
        gate::owners::grant_dump_privileges(&mut session, plan).await;

        let mut state = store::load(&mut session, &plan.name).await?;
        sharing::refresh_shared_indexes(&mut session, &mut state.plan).await?;
        let skips_search_for_new_ids =
            text_references::accepts_unlinked_beyond_plan(plan, &options);
        let mut migration =
            Self { address: address.into(), session, state, options, skips_search_for_new_ids };
        migration.note("planned", &without_password(address)).await?;
        Ok(migration)
    }

    /// Opens an existing migration, to inspect or continue it.
    ///
    /// # Errors
    /// If there is no migration of this name, or a name in `options.accepted` is not the name of a
    /// finding or a check.
    pub async fn open(address: &str, name: &str, options: Options) -> Result<Self, Error> {
        gate::check_accepted_names(&options)?;
        let mut session = Session::connect_for_long(address).await?;
        let mut state = store::load(&mut session, name).await?;
        refresh(&mut session, &mut state).await?;

        let skips_search_for_new_ids = text_references::accepts_unlinked(&options);
        Ok(Self { address: address.into(), session, state, options, skips_search_for_new_ids })
    }

    /// The names and phases of all migrations in a database.
    ///
    /// # Errors
    /// If the database cannot be reached.
    pub async fn all(address: &str) -> Result<Vec<(String, Phase)>, Error> {
        store::all(&mut Session::connect(address).await?).await
    }

    /// The phase, as this operator last saw it.
    #[must_use]
    pub fn phase(&self) -> Phase {
        self.state.phase
    }

    /// Returns the target phase of an interrupted advance or rollback, if there is one.
    ///
    /// After an interrupted advance, the operator may either finish it or roll it back. An
    /// interrupted rollback must be finished before anything else.
    #[must_use]
    pub fn under_way(&self) -> Option<Phase> {
        self.state.under_way
    }

    /// The plan that the migration follows.
    #[must_use]
    pub fn plan(&self) -> &Plan {
        &self.state.plan
    }

    /// Enters the next phase. This runs the phase's checks (its *gate*), changes the schema, fills
    /// or verifies rows if the phase requires it, and stores the new state.
    ///
    /// # Errors
    /// If a check fails, another operator is working on the migration, or the database returns an
    /// error. Completed work is not undone, and the next call continues after it.
    pub async fn advance(&mut self) -> Result<Evidence, Error> {
        self.lock_and_reload().await?;
        self.state.plan.check_intact()?;
        let to = self.next()?;
        let from = self.state.phase;
        if self.state.is_contracting() {
            self.resume_last_phase().await?;
        }

        // Someone may disable a trigger after the gate has compared the rows, write, and enable it
        // again. So take a digest of the triggers first, which the steps compare under their locks.
        let trigger_digest = self.trigger_digest(to).await?;
        let checks = self.run_gate(from, to).await?;
        gate::enforce(to.name(), &checks, &self.options)?;
        gate::questions::record_answers(&mut self.state.plan, &checks);
        self.record_accepted_columns(&checks).await?;
        if to.is_destructive() {
            backfill::wait_for_exchange(&mut self.session, &self.state, &self.options).await?;
        }

        // Bring the plan up to date with the schema.
        let _lock = if to >= Phase::Constrained { self.lock_shared_indexes().await? } else { None };
        let mut evidence = Evidence::new(from, to, checks, Vec::new());
        self.sync_plan_with_schema(&mut evidence).await?;
        self.sync_plan_with_locks(&mut evidence).await?;
        let missing_twins = self.steps_for_missing_twins().await?;

        // Choose the fence (the first tick that apps may use) now. The steps depend on it, so it
        // must be stored before they run.
        if to == Phase::Expanded && self.state.plan.fence.is_none() {
            reuse::postpone(&mut self.session, &mut self.state.plan).await?;
        }
        self.state.plan = self.plan_with_fence(to)?;
        // The `preparing` steps run before the change is recorded as under way, and the `entering`
        // steps after that.
        let [preparing, mut entering] = self.state.plan.steps_into(to)?;
        let preparing = [missing_twins, preparing].concat();
        evidence.record(runner::carry_out(&mut self.session, &preparing, &self.options).await?);

        // These phases drop originals, and the app may have changed one while the preparing steps
        // ran. So compare the schema again, and rebuild the entering steps from the result.
        if matches!(to, Phase::Swapped | Phase::Contracted) {
            let mut plan = self.plan_to_drop_originals(&mut evidence).await?;
            plan.derived.trigger_digest = trigger_digest;
            [_, entering] = plan.steps_into(to)?;
        }

        // The steps of `verified` show the new ids to apps, so the verification comes first.
        if to == Phase::Verified {
            self.verify_ids(&mut evidence).await?;
        }

        self.mark_under_way_and_run(&entering, &mut evidence).await?;
        let dump_warning =
            gate::owners::grant_dump_privileges(&mut self.session, &self.state.plan).await;
        evidence.checks.extend(dump_warning);
        self.backfill(to, &mut evidence).await?;
        self.store_phase(&evidence).await?;
        Ok(evidence)
    }

    /// Goes back to the previous phase, or undoes an unfinished advance.
    ///
    /// A rollback from `expanded` deletes the new ids, and records that no later attempt may give
    /// them to other rows. That rollback first runs
    /// [`check_dropping_new_ids`](Self::check_dropping_new_ids).
    ///
    /// # Errors
    /// As for [`advance`](Self::advance).
    pub async fn roll_back(&mut self) -> Result<Evidence, Error> {
        self.lock_and_reload().await?;
        let (from, to) = self.way_back()?;
        self.state.plan.check_intact_for_rollback(from)?;
        let checks = self.run_gate(from, to).await?;
        gate::enforce(to.name(), &checks, &self.options)?;
        if from == Phase::Expanded {
            self.check_dropping_new_ids().await?;
            reuse::record(&mut self.session, &self.state.plan, &self.options).await?;
        }

        let _lock = self.lock_shared_indexes().await?;
        let mut evidence = Evidence::new(from, to, checks, Vec::new());
        self.sync_plan_with_locks(&mut evidence).await?;
        let key_lacked_trigger = self.sync_plan_for_rollback().await?;

        let (_, mut steps) = self.steps_back()?;
        self.skip_dropped_tables(&mut steps).await?;
        if key_lacked_trigger {
            // Rows that were inserted while the trigger was missing have no new id. The rollback
            // creates the trigger again, which hides the problem from later commands. So fill them
            // now.
            steps.extend(self.state.plan.method().complete_keys(&self.state.plan, to)?);
        }
        self.mark_under_way_and_run(&steps, &mut evidence).await?;

        if from == Phase::Expanded {
            // The new columns are gone, so a later backfill must start from scratch.
            store::forget_chunks(&mut self.session, &self.state.plan.name).await?;
            self.state.plan.fence = None;
            self.state.plan.progress.has_unplanned_rows = false;
        }
        self.store_phase(&evidence).await?;
        Ok(evidence)
    }

    /// Runs the checks that guard the change from one phase to another.
    ///
    /// Some checks pass by themselves after a while, for example when all app instances have caught
    /// up. If only such checks fail, this function waits for up to `options.gate_patience`.
    ///
    /// The checks that read every table are slow. They run last, and only if all other checks have
    /// passed or were accepted.
    async fn run_gate(&mut self, from: Phase, to: Phase) -> Result<Vec<Check>, Error> {
        let Self { session, state, options, .. } = self;
        let began = options.clock.monotonic();
        let mut checks = loop {
            let waited = options.clock.monotonic().saturating_sub(began);
            let checks = match to > from {
                true => gate::checks_for_advance(session, state, to, options).await?,
                false => gate::checks_for_rollback(session, state, options).await?,
            };

            let Some(reason) = gate::reason_to_wait(&checks, options) else { break checks };
            if waited >= options.gate_patience {
                break checks;
            }
            options.watch.gate(to, &reason);
            tokio::time::sleep((waited / 10).clamp(POLL_INTERVAL, POLL_INTERVAL * 10)).await;
        };

        if checks.iter().all(|check| !gate::blocks_gate(check, options)) {
            let asked = gate::row_check_names(state, from, to);
            checks.extend(gate::run_row_checks(session, state, &asked).await?);
        }
        Ok(checks)
    }

    /// Runs the checks for entering the next phase, and stores the results in the audit trail. Each
    /// check runs once, and is not repeated if it fails. Unlike `status`, this method includes the
    /// checks that read every table.
    ///
    /// # Errors
    /// If there is no next phase, another operator is at work, or the database refuses.
    pub async fn check(&mut self) -> Result<Vec<Check>, Error> {
        self.lock_and_reload().await?;
        self.state.plan.check_intact()?;
        let from = self.state.phase;
        let to = self.next()?;
        let Self { session, state, options, .. } = self;
        let checks = gate::checks_for_advance(session, state, to, options).await?;
        let asked = gate::row_check_names(state, from, to);
        let checks = gate::append_checks(
            checks,
            gate::run_row_checks(session, state, &asked).await,
            options,
        )?;

        let seen = store::json(&Evidence::new(from, to, checks.clone(), Vec::new()))?;
        self.note(&format!("the gate of {to} was checked"), &seen).await?;
        Ok(checks)
    }

    /// Pauses or resumes the backfill, in whatever process it runs.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn pause(&mut self, paused: bool) -> Result<(), Error> {
        let entry = Note::new(&self.options, if paused { "paused" } else { "resumed" }, "");
        store::set_paused(&mut self.session, &self.state.plan.name, paused, &entry).await
    }

    /// Runs the verification without a change of phase.
    ///
    /// # Errors
    /// If the new columns do not exist, or the database refuses.
    pub async fn verify(&mut self) -> Result<Report, Error> {
        self.state.plan.check_intact()?;
        if !self.state.plan.has_phase(Phase::Verified) {
            let what = "a widening generates no ids to verify; `check` compares the columns";
            return Err(Error::Schema(what.into()));
        }
        verify::verify(&mut self.session, &self.state.plan).await
    }

    /// Reads the state of the migration.
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn status(&mut self) -> Result<Status, Error> {
        self.state = store::load(&mut self.session, &self.state.plan.name).await?;
        refresh(&mut self.session, &mut self.state).await?;
        status::read(&mut self.session, &self.state, &self.options).await
    }

    /// Takes the lock that keeps other operators from working on this migration, and reloads the
    /// migration's state.
    async fn lock_and_reload(&mut self) -> Result<(), Error> {
        let name = self.state.plan.name.clone();
        if let Some(holder) = self.session.lock_or_get_holder(&name).await? {
            return Err(Error::Busy { name, holder });
        }

        let now = store::load(&mut self.session, &name).await?;
        if now.version != self.state.version {
            return Err(Error::Moved { name, version: self.state.version });
        }
        self.state = now;
        refresh(&mut self.session, &mut self.state).await
    }

    /// Plans the backfill or fills the rows, if the phase `to` calls for that.
    async fn backfill(&mut self, to: Phase, evidence: &mut Evidence) -> Result<(), Error> {
        let plan = self.state.plan.clone();
        match to {
            Phase::Backfilling if backfill::generates_ids(&plan, KEY) => {
                backfill::plan_key(&mut self.session, &plan, &self.options).await?;
                self.options.crash_point("key planned")?;
            }
            Phase::Backfilled => {
                let checks =
                    backfill::fill(&mut self.session, &self.address, &self.state, &self.options)
                        .await?;
                evidence.checks.extend(checks);
                gate::enforce(to.name(), &evidence.checks, &self.options)?;
                self.state.plan.progress.has_unplanned_rows = false;
            }
            _ => {}
        }
        Ok(())
    }

    /// Runs the verification, and fails if it finds a fault that the operator has not accepted.
    async fn verify_ids(&mut self, evidence: &mut Evidence) -> Result<(), Error> {
        let report = verify::verify(&mut self.session, &self.state.plan).await?;
        let advice = gate::advice_on_mismatch(&self.state.plan);
        let fault = |(name, found): (&'static str, String)| {
            Check::new(name, false, if name == REFERENCES { found + &advice } else { found })
        };
        let checks: Vec<_> = report.faults().into_iter().map(fault).collect();

        gate::enforce(Phase::Verified.name(), &checks, &self.options)?;
        evidence.checks.extend(checks);
        evidence.report = Some(report);
        Ok(())
    }

    /// Stores the new phase.
    ///
    /// A rollback also resets the counts of shadow reads (in which the app looks up a row by both
    /// ids and compares the results). The reset must be in the same transaction as the new phase,
    /// or a crash could leave only one of the two:
    ///
    /// - With only the reset, the migration would stay in its phase but lose its counts.
    /// - With only the new phase, the next advance could rely on stale counts.
    async fn store_phase(&mut self, evidence: &Evidence) -> Result<(), Error> {
        let to = evidence.to;
        self.options.crash_point("before the state")?;
        let entry = Note::phase_change(&self.options, evidence.from, to, store::json(evidence)?);

        let plan = self.state.plan.clone();
        let transition = Transition {
            phase: to,
            under_way: None,
            plan: &plan,
            resets_shadow_reads: to < evidence.from,
        };
        self.state =
            store::apply_transition(&mut self.session, &self.state, &transition, &entry).await?;
        self.options.crash_point("after the state")
    }

    async fn note(&mut self, event: &str, detail: &str) -> Result<(), Error> {
        let entry = Note::new(&self.options, event, detail);
        store::note(&mut self.session, &self.state.plan.name, &entry).await
    }
}

/// Rereads the facts that may change during a migration, such as server settings and replication,
/// and updates the plan with them.
async fn refresh(session: &mut Session, state: &mut MigrationState) -> Result<(), Error> {
    if state.is_contracting() {
        // The last phase was interrupted: record which tables have lost their old ids already.
        state.plan.record_dropped_old_ids(&session.sql().catalog(session).await?);
    }
    if state.phase == Phase::Contracted && !state.plan.widens() {
        // `rename` may recreate foreign keys from the plan, so it needs their current definitions.
        survey::follow_twins(&mut state.plan, &session.sql().catalog(session).await?);
    }
    sharing::refresh_shared_indexes(session, &mut state.plan).await?;
    state.plan.method().refresh(session, &mut state.plan).await
}

/// Stores a new migration, unless another migration changes the same columns. No other migration
/// can begin between the check and the insert.
async fn create(session: &mut Session, address: &str, plan: &Plan) -> Result<(), Error> {
    let sql = session.sql();
    // Keep other operators from beginning a migration at the same time. On an engine with one
    // writer at a time, the transaction below does that. Other engines need a lock, which is
    // released when `lock_session` is dropped.
    let mut lock_session = None;
    if !sql.facts().writes_alone {
        let lock = lock_session.insert(Session::connect(address).await?);
        if let Some(holder) = lock.lock_or_get_holder(BEGINNING).await? {
            return Err(Error::Busy { name: plan.name.clone(), holder });
        }
    }

    session.run(sql.facts().begin).await?;
    let created = create_unless_shared(session, plan).await;
    session.commit_or_roll_back(created).await
}

async fn create_unless_shared(session: &mut Session, plan: &Plan) -> Result<(), Error> {
    let others = sharing::other_migrations(session, &plan.name).await?;
    conflict::check(plan, &others)?;

    // Another migration may have begun since the plan was made. If it shares an index with this one,
    // their twins need different names. Check that for all indexes, from position 0 on.
    let mut plan = plan.clone();
    sharing::choose_twin_suffixes(&mut plan, &others, 0);
    store::create(session, &plan).await
}
