//! What a rehearsal needs to know of an engine.

use super::reader::Answer;
use super::tokens::{Syntax, tokens_of};
use crate::Error;
use crate::schema::Plan;
use crate::session::Session;

/// The queries of a rehearsal.
pub(crate) struct Rehearsing {
    /// Yields 1 if the database may be a replica.
    pub(crate) is_replica: &'static str,
    /// Lists the name and the definition of each object that a `Catalog` leaves out. A third field
    /// may give the full name of a column: the object does not outlast that column's old ids.
    pub(crate) objects: &'static str,
    /// Lists each view and routine, a query for its answer, and its number of arguments. The query
    /// passes 1 for each argument. It is NULL unless the routine is declared to have no side effects.
    pub(crate) questions: &'static str,
    /// Lists the objects that may block a phase. An object comes after those that it needs.
    pub(crate) blocking: for<'a> fn(&'a mut Session, &'a Plan) -> Answer<'a, Vec<Blocking>>,
}

/// A view or a trigger that a rehearsal can set aside.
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
    let (tokens, mut open_tag) = (tokens_of(syntax, script), None);
    let mut found = Vec::new();
    for statement in tokens.split(|token| {
        let tag_end = token.text.strip_prefix('$').and_then(|rest| rest.find('$'));
        let mut rest = token.text;
        if let (None, Some(end)) = (open_tag, tag_end) {
            (open_tag, rest) = (Some(&rest[..end + 2]), &rest[end + 2..]);
        }
        open_tag = open_tag.filter(|tag| !rest.contains(tag));
        open_tag.is_none() && token.is_word(";")
    }) {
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
        let syntax = Syntax { brackets_quote: false, quotes_of_code: &[] };
        let found =
            statements(syntax, "-- a;\nSELECT ';', $$a$$;; DO $x$BEGIN f(); END$x$; SELECT 2");
        assert_eq!(found.unwrap(), ["SELECT ';', $$a$$", "DO $x$BEGIN f(); END$x$", "SELECT 2"]);
        assert!(statements(syntax, "DELETE FROM t; commit").is_err());
    }
}
