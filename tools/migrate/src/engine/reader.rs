//! The trait through which an engine reads a database's schema and reports problems in it.

use futures_util::future::BoxFuture;
use serde::Deserialize;

use super::Side;
use crate::Error;
use crate::object::Object;
use crate::schema::{Catalog, Column, Plan, Question};
use crate::session::Session;

/// Marks an object among `Method::dependents` that must be replaced, because dropping it would
/// lose or reveal rows, or allow duplicates. Its description includes the way out.
pub(crate) const SAFEGUARD: &str = "safeguard";

/// Marks a note among `Method::dependents` about an object that the migration creates again. It
/// never blocks a phase.
pub(crate) const RECREATED: &str = "recreated";

/// Marks a note among `Method::dependents` about a program whose text is hidden from the operator.
/// It never blocks a phase.
pub(crate) const UNREAD: &str = "unread";

/// The app's objects that depend on the old columns. Each item is a pair: the name of the migration
/// check that reports the object, and a description of the object.
pub(crate) type Dependents = Vec<(String, String)>;

/// An object of the app that does not survive the last phase. The check `lost` reports it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Loss {
    pub(crate) object: Object,
    pub(crate) fate: Fate,
    pub(crate) what: String,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    /// It is dropped with the old columns. `Loss::what` only describes it.
    Dropped,
    /// It will still hold old ids. `Loss::what` is a whole message, with the way out.
    Outdated,
}

/// The future result of a query.
pub(crate) type Answer<'a, T> = BoxFuture<'a, Result<T, Error>>;

/// A row of [`Reader::programs`]: a trigger, a routine or a view of the app.
#[derive(Deserialize)]
pub(super) struct ProgramRow {
    /// The program's kind and name, for messages.
    pub(super) what: String,
    /// Its SQL text. `None` if the operator may not read it.
    pub(super) body: Option<String>,
    /// For a trigger, its table.
    pub(super) trigger_table: Option<String>,
    /// For a view or a function, the name by which other programs select from it.
    pub(super) source_name: Option<String>,
    /// For a routine, the type of its result.
    pub(super) result_type: Option<String>,
    /// For a routine or a type that takes an integer of fewer than 64 bits, its name.
    pub(super) narrow_name: Option<String>,
}

/// Reads a database's schema.
pub(crate) trait Reader {
    /// Reads all tables that a session sees.
    fn catalog<'a>(&self, session: &'a mut Session) -> Answer<'a, Catalog>;

    /// Returns SQL that selects a [`ProgramRow`] for each of the app's programs.
    fn programs(&self) -> String;

    /// Lists the app's triggers that an update of the new columns would fire.
    fn fired<'a>(&self, session: &'a mut Session, plan: &'a Plan) -> Answer<'a, Vec<Question>>;

    /// Returns SQL that lists the app's objects that depend on the primary key constraints, which
    /// the migration replaces. `side` selects the constraints on the old or on the new columns.
    fn key_dependents(&self, _plan: &Plan, _side: Side) -> Option<String> {
        None
    }

    /// Returns SQL for a digest of the objects on a plan's columns, if the steps that drop originals
    /// can check it under their locks.
    fn schema_digest(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Like `schema_digest`, for the migration's triggers. The digest also changes if a trigger is
    /// disabled and then enabled again.
    fn trigger_digest(&self, _plan: &Plan) -> Option<String> {
        None
    }

    /// Whether a trigger of this name exists, but this user may not see it.
    fn hides_trigger<'a>(&self, _session: &'a mut Session, _name: &'a str) -> Answer<'a, bool> {
        Box::pin(async { Ok(false) })
    }

    /// Returns the server's time zone if it is not UTC, and `column` stores times without a zone.
    fn local_zone<'a>(
        &self,
        _session: &'a mut Session,
        column: &'a Column,
    ) -> Answer<'a, Option<String>> {
        // Without a server, only a default such as `datetime('now', 'localtime')` shows a zone.
        let is_local = column.default.as_ref().is_some_and(|sql| sql.contains("'localtime'"));
        Box::pin(async move { Ok(is_local.then(|| "the local time".into())) })
    }

    /// Describes the app's triggers that would miss or misread an UPDATE that sets only new ids.
    fn unready_triggers(&self, _plan: &Plan) -> Vec<String> {
        Vec::new()
    }

    /// Returns SQL that lists the app's objects that prevent dropping the new columns.
    fn new_dependents(&self, _plan: &Plan) -> Option<String> {
        None
    }
}

/// A row of the query that [`dependents`] runs.
#[derive(Deserialize)]
struct DependentRow {
    /// The name of the check that reports the object.
    kind: String,
    what: String,
}

/// Runs a query that lists objects for `Method::dependents`, and removes duplicates from the
/// result.
pub(super) async fn dependents(session: &mut Session, query: &str) -> Result<Dependents, Error> {
    let mut found = Vec::new();
    for DependentRow { kind, what } in session.rows_as(query, &[]).await? {
        found.push((kind, what));
    }
    found.sort();
    found.dedup();
    Ok(found)
}
