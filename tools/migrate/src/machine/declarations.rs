//! What an operator declares while a migration runs: the roles of columns outside it, and the zone of
//! its creation times.

use idgen_support::escape::escaped;

use super::Migration;
use crate::check::{Check, UNLINKED};
use crate::schema::{Plan, Role};
use crate::survey::{self, Reach, roles, zone};
use crate::{Error, gate};

impl Migration {
    /// Records that a column holds no ids of the migrated table, so that it does not block the last
    /// phase. Write it as `table.column` or `schema.table.column`. For one type of a polymorphic
    /// column, append `:type_column=value`. The pattern `*.column` stands for the columns of this name
    /// that have neither a foreign key nor a declaration.
    ///
    /// # Errors
    /// If there is no such column, the migration replaces its ids, or another operator is at work.
    pub async fn dismiss(&mut self, column: &str) -> Result<(), Error> {
        self.declare(column, Role::NoIds).await
    }

    /// Records what a column outside the migration holds, in place of an earlier declaration. Write
    /// it as for [`dismiss`](Self::dismiss).
    ///
    /// # Errors
    /// - There is no such column, or another operator is at work.
    /// - The migration replaces the ids of this column or type.
    /// - A text reference holds no text, or is polymorphic and `column` names no type.
    /// - A text reference seems to hold ids of another table, and the options do not accept `types`.
    pub async fn declare(&mut self, column: &str, role: Role) -> Result<(), Error> {
        self.lock_and_reload().await?;
        let mut plan = self.state.plan.clone();
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let found = roles::declare(&mut self.session, &catalog, &mut plan, column, role).await?;
        gate::enforce_findings("declared", &found, &self.options)?;

        let verb = match role {
            Role::NoIds => "dismissed",
            Role::TextReference => "declared the text reference",
            Role::OldIds => "kept the old ids of",
        };
        self.store_declaration(&plan, verb, column).await
    }

    /// Withdraws the declaration that a column [keeps its old ids](Role::OldIds), so that the mapping
    /// can be dropped.
    ///
    /// # Errors
    /// If the column has no such declaration, or another operator is at work.
    pub async fn withdraw(&mut self, column: &str) -> Result<(), Error> {
        self.lock_and_reload().await?;
        let mut plan = self.state.plan.clone();
        let catalog = self.session.sql().catalog(&mut self.session).await?;
        roles::withdraw(&catalog, &mut plan, column)?;
        self.store_declaration(&plan, "withdrew", column).await
    }

    /// Records the time zone of the creation times: see [`Wish::zone`](crate::plan::Wish::zone).
    ///
    /// # Errors
    /// If the backfill has begun with another zone, the database cannot convert from this one, or the
    /// creation times need none.
    pub async fn declare_zone(&mut self, name: &str) -> Result<(), Error> {
        self.lock_and_reload().await?;
        let mut plan = self.state.plan.clone();
        zone::declare(&mut self.session, &mut plan, name).await?;
        zone::check_applies(&plan)?;

        // An interrupted command may be repeated with the same flags.
        if plan == self.state.plan {
            return Ok(());
        }
        if zone::is_settled(&mut self.session, &self.state).await? {
            let what = "the backfill has already chosen the times of the old rows; omit --zone";
            return Err(Error::Schema(what.into()));
        }
        self.store_declaration(&plan, "declared the zone", name).await
    }

    /// If the operator has accepted `unlinked` at the last gate, records that those columns keep
    /// their old ids. They cannot be found any more once the old key is gone.
    pub(super) async fn record_accepted_columns(&mut self, checks: &[Check]) -> Result<(), Error> {
        let is_accepted = checks.iter().any(|check| check.name == UNLINKED && !check.open);
        if !is_accepted || self.state.plan.widens() {
            return Ok(());
        }

        let catalog = self.session.sql().catalog(&mut self.session).await?;
        let plan = &mut self.state.plan;
        for suspect in survey::suspects(&mut self.session, &catalog, plan, Reach::AllRows).await? {
            plan.declarations.roles[&suspect.full_name] = Some(Role::OldIds);
        }
        Ok(())
    }

    async fn store_declaration(
        &mut self,
        plan: &Plan,
        verb: &str,
        what: &str,
    ) -> Result<(), Error> {
        // The audit trail has room for 200 characters of an event.
        let event: String = format!("{verb} {}", escaped(what)).chars().take(200).collect();
        self.store_under_way(self.state.under_way, plan, &event).await
    }
}
