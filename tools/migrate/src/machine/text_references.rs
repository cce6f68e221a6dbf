//! What an operator does about ids that the app stores as text: repair them, undo that, and search
//! for those that were missed.

use idgen_core::shell::quoted;

use super::Migration;
use crate::check::{Check, UNLINKED};
use crate::engine::text_repair::Direction;
use crate::engine::{lookup, mapping};
use crate::options::Options;
use crate::schema::Part;
use crate::schema::{Plan, Role};
use crate::session::Session;
use crate::store::{Forgotten, Note};
use crate::survey::text_repair::{self, Request};
use crate::survey::text_search::Occasion;
use crate::survey::{roles, text_search};
use crate::{Error, Phase, gate, store};

impl Migration {
    /// Returns an SQL script that replaces the old ids in a text column with their new ids, and the
    /// warnings about it. This method changes nothing.
    ///
    /// Write `column` as for [`dismiss`](Self::dismiss). The ids of deleted rows move to `spare`,
    /// another column of the same table, or else stay. The script is safe to repeat, and changes no
    /// row if it fails.
    ///
    /// # Errors
    /// - The migration has no [lookup](Self::lookup), or an id is both an old and a new one.
    /// - `column` is not [declared](Self::declare) as a text reference.
    /// - One of the two columns is missing, holds no text, is too short, or is NOT NULL.
    /// - The table has no transactions.
    pub async fn repair_script(
        &mut self,
        column: &str,
        spare: Option<&str>,
    ) -> Result<(String, Vec<String>), Error> {
        self.script(Request { column, spare, direction: Direction::Forward }).await
    }

    /// Like [`repair_script`](Self::repair_script), but the script restores the old ids. Run it before
    /// a rollback.
    ///
    /// # Errors
    /// As for [`repair_script`](Self::repair_script), or if the last phase has begun.
    pub async fn undo_repair_script(
        &mut self,
        column: &str,
        spare: Option<&str>,
    ) -> Result<(String, Vec<String>), Error> {
        self.script(Request { column, spare, direction: Direction::Undo }).await
    }

    /// Like [`repair_script`](Self::repair_script), for the migration `name` after
    /// [`forget`](Self::forget). This works as long as its [mapping](Self::mapping) exists.
    ///
    /// # Errors
    /// - [`Error::Unknown`] if no such migration has ended, or its mapping was dropped.
    /// - [`Error::Kept`] if it was forgotten without its plan.
    /// - Otherwise as for [`repair_script`](Self::repair_script).
    pub async fn repair_script_after_forget(
        address: &str,
        name: &str,
        column: &str,
        spare: Option<&str>,
    ) -> Result<(String, Vec<String>), Error> {
        let mut session = Session::connect_for_long(address).await?;
        let (plan, pairs) = load_forgotten(&mut session, name).await?;
        let request = Request { column, spare, direction: Direction::Forward };
        text_repair::script(&mut session, &plan, &pairs, request).await
    }

    /// Declares a text reference of the migration `name` after [`forget`](Self::forget).
    ///
    /// # Errors
    /// As for [`declare`](Self::declare), and if the migration
    /// [cannot be repaired](Self::repair_script_after_forget).
    pub async fn declare_text_reference_after_forget(
        address: &str,
        name: &str,
        column: &str,
        options: &Options,
    ) -> Result<(), Error> {
        let mut session = Session::connect_for_long(address).await?;
        let (mut plan, _) = load_forgotten(&mut session, name).await?;
        let catalog = session.sql().catalog(&mut session).await?;
        let role = Role::TextReference;
        let found = roles::declare(&mut session, &catalog, &mut plan, column, role).await?;
        gate::enforce_findings("declared", &found, options)?;
        store::note(&mut session, name, &Note::revised(options, &plan)?).await
    }

    /// After the last phase, describes each column that still needs the mapping: the text references
    /// with old ids, and the columns that [keep their old ids](Role::OldIds). This reads all rows of
    /// the text references. The advice can still be followed after [`forget`](Self::forget).
    ///
    /// # Errors
    /// If the database refuses.
    pub async fn unrepaired_columns(&mut self) -> Result<Vec<String>, Error> {
        self.columns_needing_mapping(Occasion::AfterForget).await
    }

    pub(super) async fn columns_needing_mapping(
        &mut self,
        occasion: Occasion,
    ) -> Result<Vec<String>, Error> {
        let Some(pairs) = self.mapping().await? else { return Ok(Vec::new()) };
        self.state.plan.check_part(Part::Roles)?;
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let plan = &self.state.plan;

        let searched = roles::text_rows(&catalog, plan);
        let mut found =
            text_search::old_ids(&mut self.session, plan, searched, &pairs, occasion).await?;
        for name in roles::keeping_old_ids(&catalog, plan) {
            let advice = match occasion {
                Occasion::BeforeForget => {
                    format!("once nothing needs them, add `--withdraw {}`", quoted(&name))
                }
                Occasion::AfterForget => {
                    "keep the mapping for as long as anything needs them".into()
                }
            };
            found.push(format!(
                "{name} keeps its old ids, which lead to no row without the mapping: {advice}"
            ));
        }
        Ok(found)
    }

    /// Checks that no text reference holds new ids, which a rollback to `planned` would cut off from
    /// their rows.
    ///
    /// [`roll_back`](Self::roll_back) runs this check when it leaves `expanded`. Call it before the
    /// first of several rollbacks too, because undoing a repair needs the phase `verified`.
    ///
    /// To skip the check, accept `unlinked` in the options of [`open`](Self::open). Accepting the
    /// plan's findings of that name does not skip it.
    ///
    /// # Errors
    /// If a column holds new ids or cannot be read, or the database refuses.
    pub async fn check_dropping_new_ids(&mut self) -> Result<(), Error> {
        if self.skips_search_for_new_ids {
            return Ok(());
        }

        let faults = text_search::new_ids(&mut self.session, &self.state).await?;
        let checks =
            Vec::from_iter(faults.into_iter().map(|what| Check::new(UNLINKED, false, what)));
        gate::enforce(Phase::Planned.name(), &checks, &Options::default())
    }

    async fn script(&mut self, request: Request<'_>) -> Result<(String, Vec<String>), Error> {
        if request.direction == Direction::Undo {
            self.check_undo_is_possible()?;
        }
        let pairs = self.require_lookup().await?;
        text_repair::script(&mut self.session, &self.state.plan, &pairs, request).await
    }

    fn check_undo_is_possible(&self) -> Result<(), Error> {
        let name = &self.state.plan.name;
        // A later attempt computes other new ids, so an undo would then find no row.
        let if_dropped = "if a rollback to planned has dropped the new ids after a repair, restore \
            the column from a backup before you advance again";

        let refusal = match self.state.phase {
            phase if phase == Phase::Contracted || self.state.is_contracting() => format!(
                "the last phase of {name} drops the old ids, so they would match no row; keep the new ids"
            ),
            _ if self.state.plan.widens() => return Ok(()),
            Phase::Planned => format!("{name} has no new ids to look up; {if_dropped}"),
            phase if phase < Phase::Backfilled => format!(
                "{name} has no lookup from old to new ids; advance it to verified first, but {if_dropped}"
            ),
            _ => return Ok(()),
        };
        Err(Error::Schema(refusal))
    }

    async fn require_lookup(&mut self) -> Result<String, Error> {
        if let Some(view) = self.lookup().await? {
            return Ok(view);
        }

        let plan = &self.state.plan;
        let reason = if plan.widens() {
            "a widening changes no id, so there is nothing to repair"
        } else if self.state.phase < Phase::Verified {
            "advance it to verified first"
        } else {
            "replace the ids with the pairs that `idgen migrate export` prints"
        };
        Err(Error::Schema(format!("{} has no lookup from old to new ids; {reason}", plan.name)))
    }
}

/// Whether the options of `begin` accept `unlinked` for a rollback, and not for a finding of the plan.
pub(super) fn accepts_unlinked_beyond_plan(plan: &Plan, options: &Options) -> bool {
    accepts_unlinked(options) && plan.findings.iter().all(|finding| finding.name != UNLINKED)
}

pub(super) fn accepts_unlinked(options: &Options) -> bool {
    options.accepted.iter().any(|name| name == UNLINKED)
}

/// Returns the plan of a forgotten migration, and the view or the table with its pairs of ids.
async fn load_forgotten(session: &mut Session, name: &str) -> Result<(Plan, String), Error> {
    let view = lookup::view_of(session.sql(), name);
    match store::forgotten(session, name).await? {
        Some(Forgotten::WithPlan(plan)) => {
            // A later migration of the same name may have dropped the view in a rollback.
            if let Some(table) = session.if_exists(mapping::table(&plan)).await? {
                let pairs = session.if_exists(view).await?.unwrap_or(table);
                return Ok((*plan, pairs));
            }
        }
        Some(Forgotten::WithoutPlan) => {
            // MariaDB reports a view whose table was dropped as invalid, not as missing.
            if let Ok(Some(view)) = session.if_exists(view).await {
                return Err(Error::Kept(format!(
                    "'{name}' was forgotten, and its plan was not kept; \
                     replace the ids yourself, with the old_id and new_id of the lookup {view}"
                )));
            }
        }
        None => {}
    }
    Err(Error::Unknown { name: name.into() })
}
