//! The engine-specific queries of a rehearsal, and the splitting of its probe script.
//!
//! A *rehearsal* runs a migration on a copy of the database, and compares the copy before and
//! after. *Probes* are statements that the operator supplies; their results are compared too.

use serde::Deserialize;

use super::reader::Answer;
use super::tokens::{Syntax, Token, tokens_of};
use crate::Error;
use crate::schema::Plan;
use crate::session::Session;

/// The queries of a rehearsal.
pub(crate) struct Rehearsing {
    /// Yields 1 if the database may be a replica.
    pub(crate) is_replica: &'static str,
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
    let mut open_tag = None;
    let ends_statement = |token: &Token<'_>| {
        open_tag = open_tag_after(&script[token.start..token.end()], open_tag);
        open_tag.is_none() && token.is_word(";")
    };

    let mut found = Vec::new();
    for statement in tokens.split(ends_statement) {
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

/// Returns the tag of the dollar quote, such as `$body$`, that is open after `token`. `before` is
/// the one that was open before it. One token can both open and close a quote.
fn open_tag_after<'a>(token: &'a str, before: Option<&'a str>) -> Option<&'a str> {
    let (tag, rest) = match before {
        Some(tag) => (tag, token),
        None => {
            let name_length = token.strip_prefix('$')?.find('$')?;
            token.split_at(name_length + "$$".len())
        }
    };
    if rest.contains(tag) { None } else { Some(tag) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_semicolon_outside_quotes_ends_a_statement() {
        let syntax = Syntax { brackets_quote: false, quotes_of_code: &[] };
        let found =
            statements(syntax, "-- a;\nSELECT ';', $$a$$;; DO $x$BEGIN f(); END$x$; SELECT 2");
        assert_eq!(found.unwrap(), ["SELECT ';', $$a$$", "DO $x$BEGIN f(); END$x$", "SELECT 2"]);
        assert!(statements(syntax, "DELETE FROM t; commit").is_err());
    }
}
