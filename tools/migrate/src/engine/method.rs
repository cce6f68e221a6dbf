//! The trait that supplies the checks and steps of each phase. An engine implements it once for
//! each kind of migration that it supports: new ids, or a wider key.

use super::adopting::Adopting;
use super::expected::Expected;
use super::reader::{Answer, Dependents, Loss};
use super::step::Step;
use super::table_copies::TableCopies;
use crate::schema::{Breakage, Carrier, Catalog, Column, Finding, Index, Plan, Repair};
use crate::session::Session;
use crate::target::Lanes;
use crate::{Error, Phase};

/// The title of the step of [`Method::complete_keys`].
pub(super) const COMPLETING_KEYS: &str =
    "give ids to the rows that were inserted without a trigger";

/// Something that a running migration may lack: see `refit.rs`.
#[derive(Clone, Copy)]
pub(crate) enum Fitting {
    /// The placeholder defaults that let an INSERT omit an id, and the triggers that recognise them.
    Blanks,
    /// The bounds with which a narrow sequence continues with negative numbers.
    WrappingSequence,
    /// The view that leads from old to new ids.
    LookupView,
}

/// The findings and the steps of one kind of migration on one engine. [`Plan::method`] chooses it.
pub(crate) trait Method: Sync {
    /// Lists the kinds of queries that stop working before the last phase, unless the app is
    /// changed. The list is sorted by the phase in which they start to fail.
    fn breakages(&self, plan: &Plan) -> Vec<Breakage>;

    /// Completes the plan with the engine-specific facts and findings.
    ///
    /// # Errors
    /// If this engine cannot carry the plan out.
    fn complete<'a>(&self, session: &'a mut Session, plan: &'a mut Plan) -> Answer<'a, ()>;

    /// Updates the parts of the plan that can change during a migration, so that the next steps are
    /// built from current facts.
    fn refresh<'a>(&self, _session: &'a mut Session, _plan: &'a mut Plan) -> Answer<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    /// Reads again how the server can alter a table when the migration enters or leaves `phase`.
    /// Returns the findings if the table needs a lock or a copy that the plan does not allow.
    fn find_new_locks<'a>(
        &self,
        _session: &'a mut Session,
        _plan: &'a Plan,
        _table: usize,
        _phase: Phase,
    ) -> Answer<'a, Vec<Finding>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Like `find_new_locks`, for the steps that give the new columns the old names. Also returns a
    /// finding that cannot be accepted if no lock would help.
    fn inspect_rename<'a>(
        &self,
        _session: &'a mut Session,
        _plan: &'a Plan,
        _table: usize,
    ) -> Answer<'a, Vec<Finding>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Lists the app's objects that depend on the old columns.
    fn dependents<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Dependents>;

    /// Lists the app's objects that are lost with the old columns.
    fn losses<'a>(&self, _session: &'a mut Session, _plan: &'a Plan) -> Answer<'a, Vec<Loss>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Lists the sequences that must be widened together with the key.
    fn counters<'a>(&self, _session: &'a mut Session, _plan: &'a Plan) -> Answer<'a, Vec<String>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Returns the steps that advance the migration into the phase `to`.
    fn enter(&self, plan: &Plan, lanes: &Lanes, to: Phase) -> Result<Vec<Step>, Error>;

    /// Returns the steps that roll the phase `from` back.
    fn leave(&self, plan: &Plan, lanes: &Lanes, from: Phase) -> Result<Vec<Step>, Error>;

    /// Returns the steps that add a fitting to a migration in `phase`, if the engine has it.
    fn fit(&self, _plan: &Plan, _fitting: Fitting, _phase: Phase) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// Returns the steps that come before those of the last phase, and destroy nothing. If the last
    /// phase does not follow, the next rollback undoes them.
    fn prepare_end(&self, _plan: &Plan, _lanes: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// Returns the steps that give triggers to all tables that still have old ids, when an
    /// interrupted last phase is resumed. The app may have dropped some in the meantime.
    fn restore_triggers(&self, _plan: &Plan, _lanes: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// Returns a query that yields 1 if an interrupted last phase has changed nothing, and should
    /// begin again with its whole gate.
    fn has_dropped_nothing(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Returns steps that make the server reload the migration's triggers, by recreating them.
    ///
    /// The backfill needs this on MariaDB. If a connection is killed while it loads the triggers, a
    /// broken trigger can stay in the server's cache.
    fn read_triggers(&self, _plan: &Plan, _lanes: &Lanes) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// Returns the steps that make a repair, which repeats a change of the app's schema on the
    /// other set of columns. An engine without [`Self::adoption_steps`] only has to handle the
    /// repairs that an advance makes automatically.
    fn repair(&self, _plan: &Plan, _repair: &Repair) -> Vec<Step> {
        Vec::new()
    }

    /// Returns the steps that create the twin of the index `original`.
    fn create_twin(&self, plan: &Plan, original: &Index) -> Vec<Step> {
        match self.adoption_steps() {
            Some(adopting) => adopting.add_index(plan, &plan.twin_index(original)),
            None => Vec::new(),
        }
    }

    /// Whether the migration has set the default of `column`, the old or new column of a carrier.
    fn has_placeholder(&self, _plan: &Plan, _carrier: &Carrier, _column: &Column) -> bool {
        false
    }

    /// Lists the objects whose SQL has changed since the plan was made, each with its change. Only
    /// an engine that recreates tables from the plan's SQL needs this.
    fn changed_definitions(&self, _plan: &Plan, _catalog: &Catalog) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Lists the indexes whose twins no longer match them. Only an engine that recreates twins from
    /// the SQL of their originals needs this.
    fn unlike_their_twins<'a>(&self, _plan: &'a Plan, _catalog: &Catalog) -> Vec<&'a Index> {
        Vec::new()
    }

    /// Returns the column default that means "the INSERT omitted the new id", if the engine needs
    /// one.
    fn blank(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Lists the triggers that must exist throughout the range from `phases[0]` to `phases[1]`.
    fn expected_triggers(&self, plan: &Plan, phases: [Phase; 2]) -> Vec<Expected>;

    /// Returns the steps that fill in the ids of the migrated table's rows that were inserted while
    /// no trigger fired.
    fn complete_keys(&self, _plan: &Plan, _phase: Phase) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// For a widening, returns the steps that create its columns and triggers again. They also repair
    /// the copies of whole tables.
    fn renew_widening(&self, _plan: &Plan, _phase: Phase) -> Result<Vec<Step>, Error> {
        Ok(Vec::new())
    }

    /// Returns one transaction that creates the missing new columns, runs `fill`, and creates the
    /// twins and triggers of `phase`. Only an engine without [`Self::adoption_steps`] needs
    /// this.
    fn restore(
        &self,
        _plan: &Plan,
        _catalog: &Catalog,
        _fill: Vec<String>,
        _phase: Phase,
    ) -> Result<Option<Step>, Error> {
        Ok(None)
    }

    /// If a table is published for logical replication, says what its subscribers must do for the
    /// last phase. If `phase` is the last one, says what they must do for the rename.
    fn subscriber_steps(&self, _plan: &Plan, _phase: Phase) -> Option<String> {
        None
    }

    /// Returns the steps that adopt the references and indexes that the app has added during the
    /// migration, if the engine has them.
    fn adoption_steps(&self) -> Option<&'static dyn Adopting> {
        None
    }

    /// Returns the SQL for copies of whole tables, if the engine widens a key that way.
    fn table_copies(&self) -> Option<&'static dyn TableCopies> {
        None
    }
}
