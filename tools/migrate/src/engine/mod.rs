//! The code that differs between database engines. Each engine has a folder with its SQL and the
//! steps of each phase.
//!
//! [`dialect`] is the only place that lists all engines. All other code uses the [`Dialect`] that
//! this function returns.
//!
//! **Invariant:** a step is idempotent. The result is the same whether it runs once, twice, or
//! again after an interruption.

pub(crate) mod adopting;
mod bounds;
#[cfg(any(feature = "mysql", feature = "sqlite"))]
mod cascade_order;
mod conditions;
mod dialect;
pub(crate) mod expected;
mod fired;
mod ids;
#[cfg(test)]
mod isolation;
pub(crate) mod lookup;
pub(crate) mod mapping;
#[cfg(feature = "mysql")]
mod mariadb;
mod method;
mod mismatch;
pub(crate) mod missing;
mod numbers;
mod on_update;
#[cfg(feature = "postgres")]
mod postgres;
mod programs;
mod reader;
mod refit;
mod rehearsing;
mod repairing;
mod row_locations;
mod shape;
mod side;
#[cfg(feature = "sqlite")]
mod sqlite;
mod step;
mod storage_classes;
mod table_copies;
pub(crate) mod text_repair;
mod tokens;
pub(crate) mod viewing;

pub(crate) use bounds::{NUMBERED, between};
pub(crate) use conditions::{and_refers, keeps_value_condition, type_constant};
pub(crate) use dialect::{Dialect, DumpGrant, Facts, Link};
pub(crate) use ids::made_by_trigger;
use method::Method;
pub(crate) use mismatch::Mismatch;
pub(crate) use numbers::{Grant, KeyRange};
pub(crate) use programs::column_counts;
pub(crate) use reader::{Fate, Loss, RECREATED, SAFEGUARD, UNREAD};
pub(crate) use rehearsing::{Blocking, statements};
pub(crate) use shape::{Twin, in_old_names, original_shape};
pub(crate) use side::Side;
pub use step::{Lock, Step, Work};
pub(crate) use storage_classes::{ChangedValues, StorageClasses};

use table_copies::TableCopies;

use crate::schema::{Goal, Plan, Question, Repair};
use crate::session::{Engine, Session};
use crate::{Error, Phase};

impl Plan {
    /// Returns the code for this plan's kind of migration on its engine.
    pub(crate) fn method(&self) -> &'static dyn Method {
        let sql = dialect(self.engine);
        match self.goal() {
            Goal::NewIds => sql.new_ids(),
            // The survey refuses a widening on an engine that has none.
            Goal::Widening => sql.wider_key().unwrap_or(sql.new_ids()),
        }
    }

    /// Returns the steps that prepare the phase `to`, and the steps that enter it.
    pub(crate) fn steps_into(&self, to: Phase) -> Result<[Vec<Step>; 2], Error> {
        let method = self.method();
        let lanes = self.target.lanes()?;
        let preparing =
            if to.is_destructive() { method.prepare_end(self, &lanes)? } else { Vec::new() };

        let mut entering = method.enter(self, &lanes, to)?;
        entering.extend(refit::after_advance(self, to)?);
        if to == Phase::Verified {
            entering.extend(lookup::creating(self));
        }
        Ok([preparing, entering])
    }

    /// Returns the steps that roll the phase `from` back.
    pub(crate) fn steps_out_of(&self, from: Phase) -> Result<Vec<Step>, Error> {
        let mut steps = Vec::new();
        if from == Phase::Verified {
            steps.extend(lookup::dropping(self));
        }
        steps.extend(self.method().leave(self, &self.target.lanes()?, from)?);
        steps.extend(refit::after_rollback(self, from)?);
        Ok(steps)
    }

    /// Returns the steps that make these repairs.
    pub(crate) fn steps_of(&self, repairs: &[Repair]) -> Vec<Step> {
        repairs.iter().flat_map(|repair| self.method().repair(self, repair)).collect()
    }

    /// Returns the SQL for the copies, if this plan is a widening that copies whole tables.
    pub(crate) fn table_copies(&self) -> Option<&'static dyn TableCopies> {
        self.method().table_copies()
    }

    /// Lists the app's triggers that the backfill would fire. Copying a table updates none of its
    /// rows.
    pub(crate) async fn triggers_fired_by_backfill(
        &self,
        session: &mut Session,
    ) -> Result<Vec<Question>, Error> {
        match self.table_copies() {
            Some(_) => Ok(Vec::new()),
            None => dialect(self.engine).fired(session, self).await,
        }
    }

    /// Runs the query of [`Reader::key_dependents`](reader::Reader::key_dependents).
    pub(crate) async fn key_dependents(
        &self,
        session: &mut Session,
        side: Side,
    ) -> Result<Vec<String>, Error> {
        let Some(query) = dialect(self.engine).key_dependents(self, side) else {
            return Ok(Vec::new());
        };
        session.texts(&query).await
    }
}

impl Session {
    /// The SQL dialect of this session's database.
    pub(crate) fn sql(&self) -> &'static dyn Dialect {
        dialect(self.engine())
    }
}

/// Returns the SQL dialect of an engine.
///
/// # Panics
/// If the engine's Cargo feature is off. No session can be opened with such an engine.
pub(crate) fn dialect(engine: Engine) -> &'static dyn Dialect {
    match engine {
        #[cfg(feature = "postgres")]
        Engine::Postgres => &postgres::Postgres,
        #[cfg(feature = "mysql")]
        Engine::MariaDb => &mariadb::MariaDb,
        #[cfg(feature = "sqlite")]
        Engine::Sqlite => &sqlite::Sqlite,
        #[cfg(not(feature = "postgres"))]
        Engine::Postgres => panic!("the feature postgres is off"),
        #[cfg(not(feature = "mysql"))]
        Engine::MariaDb => panic!("the feature mysql is off"),
        #[cfg(not(feature = "sqlite"))]
        Engine::Sqlite => panic!("the feature sqlite is off"),
    }
}
