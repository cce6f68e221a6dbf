//! The engine-specific queries of a rehearsal, and the splitting of its probe script.
//!
//! A *rehearsal* runs a migration on a copy of the database, and compares the copy before and
//! after. *Probes* are statements that the operator supplies; their results are compared too.

use serde::Deserialize;

use super::reader::Answer;
use super::tokens::{Syntax, tokens_of};
use crate::Error;
use crate::schema::Plan;
use crate::session::Session;

/// The queries of a rehearsal.
pub(crate) struct Rehearsing {
    /// Yields 1 if the database may be a replica.
    pub(crate) is_replica: &'static str,
    /// Whether another client is connected to the database, as far as this user can tell.
    pub(crate) has_other_clients: for<'a> fn(&'a mut Session) -> Answer<'a, bool>,
    /// Yields the name of the database, or the path of its file.
    pub(crate) database_name: &'static str,
    /// Statements whose rows are [`SchemaObject`]s.
    pub(super) objects: &'static str,
    /// Statements whose rows are [`Callable`]s.
    pub(super) callables: &'static str,
    /// Lists the objects that may block a phase. An object comes after those that it needs.
    pub(crate) blocking: for<'a> fn(&'a mut Session, &'a Plan) -> Answer<'a, Vec<Blocking>>,
}

impl Rehearsing {
    /// Lists the objects that a `Catalog` omits.
    pub(crate) async fn read_objects(
        &self,
        session: &mut Session,
    ) -> Result<Vec<SchemaObject>, Error> {
        session.batch_as(self.objects, "").await
    }

    /// Lists the app's views and routines.
    pub(crate) async fn read_callables(
        &self,
        session: &mut Session,
    ) -> Result<Vec<Callable>, Error> {
        session.batch_as(self.callables, "").await
    }
}

/// An object whose definition a rehearsal compares.
#[derive(Deserialize)]
pub(crate) struct SchemaObject {
    pub(crate) what: String,
    pub(crate) definition: Option<String>,
    /// The full name of a column, if the object is dropped together with that column's old ids.
    pub(crate) owning_column: Option<String>,
}

/// A view or a routine whose result a rehearsal compares.
#[derive(Deserialize)]
pub(crate) struct Callable {
    pub(crate) what: String,
    /// A query for the result, which passes 1 for each argument. `None` for a routine that is not
    /// declared to be free of side effects.
    pub(crate) call_sql: Option<String>,
    pub(crate) argument_count: i64,
}

/// A view or a trigger that may block a phase, with the SQL that lets a rehearsal drop it and
/// recreate it.
#[derive(Deserialize)]
pub(crate) struct Blocking {
    pub(crate) what: String,
    pub(crate) drop: String,
    pub(crate) create: String,
}

/// Splits a script of probes at its semicolons.
///
/// # Errors
/// If a statement would end the transaction that undoes the probes.
pub(crate) fn statements(syntax: Syntax, script: &str) -> Result<Vec<&str>, Error> {
    let tokens = tokens_of(syntax, script);
    let mut found = Vec::new();
    for statement in tokens.split(|token| token.is_word(";")) {
        let Some((first, last)) = statement.first().zip(statement.last()) else { continue };
        if first.is_any(&["BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT", "USE", "ATTACH"])
        {
            return Err(Error::Schema(format!(
                "the probes run in one transaction on the copy; leave out {}",
                first.text
            )));
        }
        found.push(&script[first.start..last.end()]);
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_semicolon_outside_quotes_ends_a_statement() {
        let syntax = Syntax::POSTGRES;
        let found =
            statements(syntax, "-- a;\nSELECT ';', $$a$$;; DO $x$BEGIN f(); END$x$; SELECT 2");
        assert_eq!(found.unwrap(), ["SELECT ';', $$a$$", "DO $x$BEGIN f(); END$x$", "SELECT 2"]);
        assert!(statements(syntax, "DELETE FROM t; commit").is_err());
    }
}
