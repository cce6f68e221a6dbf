//! SQL that tells from a string alone whether it can be an old or a new id.

use crate::engine::{Dialect, Side, dialect};
use crate::schema::{Column, Plan};

/// How ids look as text.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Form {
    Integer,
    Uuid,
    /// Any other string, such as a slug.
    Other,
}

impl Form {
    /// The most characters that an id of this form has. Longer strings are left alone.
    pub(crate) fn longest(self) -> usize {
        match self {
            Self::Integer => 20,
            Self::Uuid => 36,
            // MariaDB indexes a temporary table only by short columns.
            Self::Other => 190,
        }
    }
}

/// The forms and the ranges of a migration's ids.
pub(crate) struct Forms {
    sql: &'static dyn Dialect,
    pub(crate) old: Form,
    pub(crate) new: Form,
    /// Whether the old key is a string that ignores letter case.
    folds_case: bool,
    /// No new id is less than this.
    least_new: u128,
    /// No old integer id reaches this number.
    beyond_old: u128,
}

impl Forms {
    pub(crate) fn new(plan: &Plan, old: Form, least_new: u128, beyond_old: u128) -> Self {
        Self {
            sql: dialect(plan.engine),
            old,
            new: if plan.target.is_uuid() { Form::Uuid } else { Form::Integer },
            folds_case: old == Form::Other && ignores_case(&plan.key().column),
            least_new,
            beyond_old,
        }
    }

    /// Converts a value to a string. One that is cut short is still too long to be an id.
    pub(super) fn text(&self, expression: &str) -> String {
        self.sql.as_text(expression, self.old.longest().max(self.new.longest()) + 1)
    }

    /// Returns the column `old_id` or `new_id` of the lookup as a string.
    pub(super) fn id_of_pair(&self, plan: &Plan, side: Side) -> String {
        self.text(&match side {
            Side::Old => self.sql.read("old_id", plan.key().column.kind),
            Side::New => self.sql.read("new_id", self.sql.new_column(&plan.target, "").kind),
        })
    }

    /// Gives all spellings of an id the same one. A UUID becomes 32 digits in lower case.
    pub(super) fn normalized(&self, text: &str) -> String {
        let other = if self.folds_case { format!("lower({text})") } else { text.into() };
        if self.old != Form::Uuid && self.new != Form::Uuid {
            return other;
        }

        let digits = format!("lower({})", self.sql.without_hyphens(text));
        self.text(&format!("CASE WHEN {} THEN {digits} ELSE {other} END", self.is_uuid(&digits)))
    }

    /// Writes a UUID in lower case with hyphens, and leaves any other string as it is.
    pub(super) fn hyphenated(&self, text: &str) -> String {
        let digits = format!("lower({})", self.sql.without_hyphens(text));
        let mut parts = Vec::new();
        for (start, length) in [(1, 8), (9, 4), (13, 4), (17, 4), (21, 12)] {
            parts.extend([format!("substr({digits}, {start}, {length})"), "'-'".into()]);
        }
        parts.pop();

        let uuid = self.sql.concatenated(&parts);
        format!("CASE WHEN {} THEN {uuid} ELSE {text} END", self.is_uuid(&digits))
    }

    /// Returns the condition that a [normalized](Self::normalized) string has the form of an old
    /// id, and cannot be a new id.
    pub(super) fn can_only_be_old(&self, id: &str) -> String {
        format!("({}) AND NOT ({})", self.has_form(self.old, id), self.can_be_new(id))
    }

    /// The reverse of [`can_only_be_old`](Self::can_only_be_old).
    pub(super) fn can_only_be_new(&self, id: &str) -> String {
        format!("({}) AND NOT ({})", self.can_be_new(id), self.can_be_old(id))
    }

    /// Returns the fewest characters that a new id has.
    pub(super) fn shortest_new(&self) -> usize {
        if self.new == Form::Uuid { 32 } else { self.least_new.to_string().len() }
    }

    pub(super) fn can_be_old(&self, id: &str) -> String {
        let mut can_be_old = self.has_form(self.old, id);
        if self.old == Form::Integer {
            can_be_old += &format!(" AND NOT ({})", is_at_least(id, self.beyond_old));
        }
        can_be_old
    }

    pub(super) fn can_be_new(&self, id: &str) -> String {
        let is_in_range = match self.new {
            // The 13th digit of a UUID is its version.
            Form::Uuid => {
                format!("substr({id}, 13, 1) = '7' AND {id} >= '{:032x}'", self.least_new)
            }
            _ => is_at_least(id, self.least_new),
        };
        format!("{} AND {is_in_range}", self.has_form(self.new, id))
    }

    fn has_form(&self, form: Form, id: &str) -> String {
        let fits = format!("length({id}) BETWEEN 1 AND {}", form.longest());
        match form {
            // The triggers make negative old ids. 0 usually stands for no row, and stays.
            Form::Integer => format!(
                "{fits} AND substr({}, 1, 1) BETWEEN '1' AND '9' AND {}",
                self.sql.without_hyphens(id),
                self.sql.has_only(&format!("substr({id}, 2)"), "0-9")
            ),
            Form::Uuid => self.is_uuid(id),
            Form::Other => fits,
        }
    }

    fn is_uuid(&self, digits: &str) -> String {
        format!("length({digits}) = 32 AND {}", self.sql.has_only(digits, "0-9a-f"))
    }
}

/// Compares an integer with `bound` by its digits.
fn is_at_least(id: &str, bound: u128) -> String {
    let digits = bound.to_string().len();
    format!(
        "substr({id}, 1, 1) <> '-' AND (length({id}) > {digits} OR (length({id}) = {digits} AND {id} >= '{bound}'))"
    )
}

/// Whether a column has one of MariaDB's case-insensitive collations.
pub(super) fn ignores_case(column: &Column) -> bool {
    column.sql_type.ends_with("_ci")
}
