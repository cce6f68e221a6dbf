//! Finds the common table expressions, subqueries and calls in a program (a trigger, routine or
//! view of the app), by matching its parentheses.

use super::{Program, Word};
use crate::engine::Dialect;

/// A pair of parentheses.
pub(super) struct Group {
    /// The position of the `(` among the program's words.
    start: usize,
    /// The position of the `)`.
    end: usize,
    /// The words inside. An inner group is represented by its `)` alone.
    pub(super) words: Vec<Word>,
}

/// Finds the groups among a program's words, in the order in which they end.
pub(super) fn of(all: &[Word]) -> Vec<Group> {
    let mut open = Vec::new();
    let mut closed = Vec::new();
    for (at, word) in all.iter().enumerate() {
        if word.spells("(") {
            open.push(Group { start: at, end: at, words: Vec::new() });
            continue;
        }

        if word.spells(")") {
            closed.extend(open.pop().map(|group| Group { end: at, ..group }));
        }
        if let Some(innermost) = open.last_mut() {
            innermost.words.push(word.clone());
        }
    }
    closed
}

impl Program {
    /// Returns `tables` plus the names of the common table expressions that select `*` from them.
    /// After `WITH w AS (SELECT * FROM orders)`, `w` is in effect another name for `orders`.
    pub(super) fn with_star_ctes<'a>(&'a self, tables: &[&'a str]) -> Vec<&'a str> {
        let mut tables = tables.to_vec();
        for group in &self.groups {
            if let Some(name) = self.name_of(group)
                && self.selects_all(&group.words, &tables)
            {
                tables.push(name);
            }
        }
        tables
    }

    /// Returns the name in `name AS (group)`. `None` if a list of columns follows that name.
    fn name_of(&self, group: &Group) -> Option<&str> {
        let backwards = self.words[..group.start].iter().rev();
        let mut before = backwards.filter(|word| !word.is_any(&["NOT", "MATERIALIZED"]));
        let keyword = before.next()?;
        let name = before.next()?;
        if keyword.spells("AS") && !name.spells(")") { Some(&name.0) } else { None }
    }

    /// Whether the innermost parentheses around the word at `at` belong to one of these functions.
    pub(super) fn is_in_call_of(&self, at: usize, functions: &[&str]) -> bool {
        let innermost = self.groups.iter().find(|group| (group.start..group.end).contains(&at));
        innermost.is_some_and(|group| self.follows(group.start, functions))
    }

    /// Lists the built-in functions to which the program passes `column` without a cast, although
    /// they do not accept a `bigint`.
    pub(super) fn narrow_calls(
        &self,
        sql: &dyn Dialect,
        column: &str,
    ) -> impl Iterator<Item = &str> {
        let is_id = move |argument: &[Word]| {
            // Both `::` and `||` give the value another type.
            let is_converted = argument.iter().any(|word| word.is_any(&[":", "|"]));
            argument.iter().any(|word| word.spells(column)) && !is_converted
        };

        self.groups.iter().filter_map(move |group| {
            let name = self.words[..group.start].last()?.0.as_str();
            let mut arguments = group.words.split(|word| word.spells(","));
            let is_narrow = sql.takes_no_bigint(name, arguments.clone().count());
            if is_narrow && arguments.any(is_id) { Some(name) } else { None }
        })
    }
}
