//! Copies an index to the new columns when its definition is more than a list of columns. The copy,
//! called the *twin*, has the original's SQL with each old column replaced by its new column.

use super::tokens::{Token, replaced, tokens_of};
use super::{Dialect, dialect};
use crate::schema::{Index, Plan};

/// The definition of an index on the new columns.
pub(crate) struct Twin {
    /// The part of the index's SQL that follows the table name.
    pub(crate) shape: String,
    /// Whether the new index means the same as the original.
    ///
    /// This is false if an expression or the WHERE clause uses the value of an old id. For example,
    /// `WHERE id > 1000` selects other rows when it is applied to the new ids. It is also false if
    /// an old column has an operator class or a collation.
    pub(crate) is_exact: bool,
}

impl Twin {
    /// Rewrites an index for the new columns. `shape` is the original's SQL after the table name,
    /// as the server prints it.
    pub(crate) fn rewrite(sql: &dyn Dialect, plan: &Plan, table: usize, shape: &str) -> Self {
        let all = tokens_of(sql.facts().syntax, shape);
        let mut is_exact = true;

        let shape = replaced(shape, &all, |i| {
            let name = all[i].name()?;
            let new = plan.twin(table, &name);
            let before = &all[..i];
            let after = &all[i + 1..];

            // Skip a type, a function or a schema that happens to have the same name as a column.
            let is_other = is_any(before.last(), &[":", "."]) || is_any(after.first(), &["(", "."]);
            if new == name || is_other {
                return None;
            }

            is_exact &= plan.widens() || is_listed(before, after) || is_test_for_null(after);
            Some(sql.quote(new))
        });
        Self { shape, is_exact }
    }
}

/// Returns the shape of a planned index on its old columns. `None` for a plain list of columns.
pub(crate) fn original_shape(plan: &Plan, index: &Index) -> Option<String> {
    let shape = plan.shape(index.table, &index.name)?;

    // The plan stores the shape on the new columns. `mirrored` exchanges the old and the new names,
    // so the same rewrite leads back.
    Some(Twin::rewrite(dialect(plan.engine), &plan.mirrored(), index.table, shape).shape)
}

/// Returns the shape of a twin with the names of the old columns, and without quotes around any name.
/// The server's spelling of a shape then equals ours.
pub(crate) fn in_old_names(plan: &Plan, table: usize, shape: &str) -> String {
    let sql = dialect(plan.engine);
    let shape = &sql.normalized(shape);
    let all = tokens_of(sql.facts().syntax, shape);
    replaced(shape, &all, |i| {
        let name = all[i].name()?;
        let carrier = plan.carriers_of(table).find(|carrier| carrier.new == name);
        Some(carrier.map_or(name, |carrier| carrier.column.name.clone()))
    })
}

/// Rewrites the text of a CHECK constraint for the new columns. `is_same` compares two names.
///
/// Returns `None` if the check uses the value of an old id. Only a test for NULL means the same on
/// the new ids.
#[cfg(any(feature = "mysql", feature = "sqlite"))]
pub(super) fn twin_of_check(
    plan: &Plan,
    table: usize,
    check: &str,
    is_same: fn(&str, &str) -> bool,
) -> Option<String> {
    let sql = dialect(plan.engine);
    let all = tokens_of(sql.facts().syntax, check);
    let mut is_exact = true;

    let twin = replaced(check, &all, |i| {
        let name = all[i].name()?;
        let new =
            &plan.carriers_of(table).find(|carrier| is_same(&carrier.column.name, &name))?.new;
        let before = &all[..i];
        let after = &all[i + 1..];

        // In `a + id IS NULL`, the test is not about the id alone.
        let begins_operand =
            is_any(before.last(), &["(", ",", "AND", "OR", "NOT", "WHEN", "THEN", "ELSE"]);
        let is_tested = is_test_for_null(after) || is_any(after.first(), &["ISNULL", "NOTNULL"]);
        is_exact &= begins_operand && is_tested;
        Some(sql.quote(new))
    });
    is_exact.then_some(twin)
}

fn is_any(token: Option<&Token<'_>>, words: &[&str]) -> bool {
    token.is_some_and(|token| token.is_any(words))
}

/// Whether a name is a plain item of the index's column list, such as `a` in `(a, lower(b))`.
/// `before` and `after` are the tokens on either side of the name.
fn is_listed(before: &[Token<'_>], after: &[Token<'_>]) -> bool {
    let count = |word| before.iter().filter(|token| token.is_word(word)).count();
    count("(") == count(")") + 1
        && count("WHERE") == 0
        && is_any(before.last(), &["(", ","])
        && is_any(after.first(), &[",", ")", "DESC", "NULLS"])
}

fn is_test_for_null(after: &[Token<'_>]) -> bool {
    let mut words = after.iter().filter(|token| !token.is_word("NOT"));
    is_any(words.next(), &["IS"]) && is_any(words.next(), &["NULL"])
}
