//! Finds the programs that rely on the number or the order of a table's columns.
//!
//! A `*` and the table's row type both follow the table. A statement is safe if it has one of them
//! on both sides, or on neither.

use super::{Program, Word};

/// The words before parentheses in which a `*` may stand for any number of columns.
const ANY_WIDTH: [&str; 7] = ["FROM", "JOIN", "AS", "count", "row_to_json", "to_json", "to_jsonb"];

/// The keywords that can stand between a table and a list in parentheses.
const NO_ALIAS: [&str; 9] =
    ["USING", "ON", "WHERE", "SET", "RETURNING", "LIMIT", "OFFSET", "PARTITION", "JOIN"];

impl Program {
    pub(super) fn relies_on_order(&self, tables: &[&str]) -> bool {
        let tables = &self.with_aliases(tables);
        self.inserts_unnamed(tables)
            || self.renames_columns(tables)
            || self.copies_rows(tables)
            || self.fixes_width(tables)
            || self.assigns_by_position(tables)
    }

    /// Whether an alias names the columns by their position, as in `FROM orders o (a, b)`.
    fn renames_columns(&self, tables: &[&str]) -> bool {
        (0..self.words.len()).filter(|at| self.is_at(*at, tables) && self.is_table(*at)).any(|at| {
            let alias = at + 1 + usize::from(self.is_at(at + 1, &["AS"]));
            self.is_at(alias + 1, &["("])
                && self.is_at(alias + 3, &[",", ")"])
                && self.words[alias].0.starts_with(char::is_alphabetic)
                && !self.is_at(alias, &NO_ALIAS)
        })
    }

    /// Whether the program inserts into one of these tables without a list of columns.
    pub(super) fn inserts_unnamed(&self, tables: &[&str]) -> bool {
        (0..self.words.len()).filter(|place| self.follows(*place, &["INTO", "INSERT"])).any(
            |place| {
                let table = if self.is_at(place + 1, &["."]) { place + 2 } else { place };
                let next = table + 1 + usize::from(self.is_at(table + 1, &["("]));
                let merges = || {
                    let mut rest =
                        (table..self.words.len()).take_while(|at| !self.is_at(*at, &[";"]));
                    rest.any(|at| self.is_at(at, &["VALUES"]) && self.follows(at, &["INSERT"]))
                };
                self.is_at(table, tables)
                    && (merges()
                        || self.is_at(table + 1, &["VALUES", "VALUE"])
                        || self.is_at(next, &["SELECT", "WITH", "TABLE"]))
            },
        )
    }

    /// Whether the program has an INSERT that copies `*` from one of these tables.
    pub(super) fn copies_rows(&self, tables: &[&str]) -> bool {
        self.words.split(|word| word.spells(";")).any(|statement| {
            let Some(start) = statement.iter().position(|word| word.spells("INTO")) else {
                return false;
            };
            let rest = without_groups(statement[start..].iter(), &["EXISTS"]);
            let has = |names: &[&str]| rest.iter().any(|word| word.is_any(names));
            let is_star = |pair: &[&Word]| {
                pair[0].spells("TABLE") && pair[1].is_any(tables)
                    || pair[1].spells("*")
                        && ["SELECT", "DISTINCT", ".", ","].iter().any(|word| pair[0].spells(word))
            };
            without_groups(rest.iter().copied(), &ANY_WIDTH).windows(2).any(is_star)
                && (has(tables) || self.is_trigger_of(tables) && has(&["NEW", "OLD"]))
        })
    }

    /// Whether the program fails as soon as one of these tables has another column.
    pub(super) fn fixes_width(&self, tables: &[&str]) -> bool {
        let is_cast = |at: usize| {
            self.is_at(at, &[")"]) && self.is_at(at + 1, &[":"]) && self.is_type(at + 3, tables)
        };
        let statements = self.statements();
        // A function in plain SQL returns the result of its last statement.
        let last = statements.last().filter(|_| !self.names(&["BEGIN"]));
        let mut returned =
            statements.iter().filter(|it| has(it, &["RETURN"]) && has(it, &["QUERY"])).chain(last);
        let has_result = self.result.last().is_some_and(|it| !it.is_any(&["void", "record"]));
        let is_uneven = |statement: &Vec<Word>| {
            let parts = || statement.split(|word| word.is_any(&["UNION", "EXCEPT", "INTERSECT"]));
            let is_wide = |part| lists_columns(part) || has(part, &["*"]) && !has(part, &[")"]);
            parts().any(|part| self.selects_all(part, tables))
                && parts().any(|part| is_wide(part) && !self.selects_all(part, tables))
        };
        (0..self.words.len()).any(is_cast)
            || statements.iter().any(is_uneven)
            || self.groups.iter().any(|(_, words)| is_uneven(words))
            || has_result
                && returned.any(|it| self.is_mismatch(it, self.returns_row(tables), tables))
    }

    pub(super) fn returns_row(&self, tables: &[&str]) -> bool {
        self.result.last().is_some_and(|word| word.is_any(tables))
    }

    /// Whether the program fills variables from `*`, or a row variable from a list.
    fn assigns_by_position(&self, tables: &[&str]) -> bool {
        let statements = self.statements();
        let has_cursor = statements
            .iter()
            .any(|it| has(it, &["CURSOR", "OPEN"]) && self.selects_all(it, tables));
        let is_row = |word: &Word| {
            self.declares(word, tables)
                || word.spells("NEW") && self.is_trigger_of(tables)
                || word.is_any(&["RETURN", "NEXT"]) && self.returns_row(tables)
        };
        statements.iter().any(|statement| {
            let named: Vec<_> =
                statement.iter().filter(|it| !it.is_any(&[":", "=", "STRICT"])).collect();
            named.windows(2).any(|pair| pair[1].spells("ROW") && is_row(pair[0]))
                || (1..named.len()).any(|at| {
                    let next =
                        |words: &[&str]| named.get(at + 1).is_some_and(|it| it.is_any(words));
                    let is_insert =
                        at > 1 && named[at - 2].is_any(&["INSERT", "MERGE", "REPLACE", "IGNORE"]);
                    let is_target = named[at - 1].spells("INTO") && !is_insert
                        || named[at - 1].spells("FOR") && next(&["IN", ","]);
                    if !is_target || self.declares(named[at], &["record"]) {
                        return false;
                    }
                    let is_row = is_row(named[at]) && !next(&[".", ","]);
                    self.is_mismatch(statement, is_row, tables)
                        || has_cursor && !is_row && has(statement, &["FETCH"])
                })
        })
    }

    /// Whether only one side of an assignment follows the table. `is_row` describes the target.
    fn is_mismatch(&self, statement: &[Word], is_row: bool, tables: &[&str]) -> bool {
        if is_row { lists_columns(statement) } else { self.selects_all(statement, tables) }
    }

    pub(super) fn selects_all(&self, statement: &[Word], tables: &[&str]) -> bool {
        has(statement, tables)
            && (1..statement.len()).any(|at| {
                let before = &statement[at - 1];
                statement[at].spells("*")
                    && (before.is_any(&["SELECT", "DISTINCT", "RETURNING", ","])
                        || at > 1
                            && before.spells(".")
                            && self.may_stand_for(&statement[at - 2].0, tables))
            })
    }

    fn declares(&self, variable: &Word, types: &[&str]) -> bool {
        (0..self.words.len())
            .any(|at| self.words[at].0 == variable.0 && self.is_type(at + 1, types))
    }

    /// Whether one of these types stands at `place`, with or without a schema.
    fn is_type(&self, place: usize, types: &[&str]) -> bool {
        let name = if self.is_at(place + 1, &["."]) { place + 2 } else { place };
        self.is_at(name, types) && !self.is_at(name + 1, &["."])
    }

    /// The words of each statement that are outside all parentheses.
    fn statements(&self) -> Vec<Vec<Word>> {
        let all = self.words.split(|word| word.is_any(&[";", "LOOP"])).filter(|it| !it.is_empty());
        all.map(|statement| {
            let mut depth = 0;
            statement
                .iter()
                .filter(|word| {
                    depth += i32::from(word.spells("(")) - i32::from(word.spells(")"));
                    depth == 0
                })
                .cloned()
                .collect()
        })
        .collect()
    }
}

fn has(statement: &[Word], names: &[&str]) -> bool {
    statement.iter().any(|word| word.is_any(names))
}

/// Whether a statement yields a list of several values.
fn lists_columns(statement: &[Word]) -> bool {
    let Some(start) = statement.iter().rposition(|it| it.is_any(&["SELECT", "RETURNING"])) else {
        return false;
    };
    statement[start..].iter().take_while(|it| !it.spells("FROM")).any(|it| it.spells(","))
}

/// Leaves out each pair of parentheses that follows one of `openers`, with its contents.
fn without_groups<'a>(words: impl Iterator<Item = &'a Word>, openers: &[&str]) -> Vec<&'a Word> {
    let (mut kept, mut depth) = (Vec::new(), 0);
    let opens = |word: &&Word| openers.iter().any(|opener| word.spells(opener));
    for word in words {
        if word.spells("(") && (depth > 0 || kept.last().is_some_and(opens)) {
            depth += 1;
        } else if depth == 0 {
            kept.push(word);
        } else if word.spells(")") {
            depth -= 1;
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::super::Syntax;
    use super::*;

    #[test]
    fn a_statement_is_safe_if_both_sides_follow_the_table() {
        for (result, text, relies) in [
            ("SETOF p", "SELECT a, b FROM p", true),
            ("SETOF p", "SELECT x.* FROM p x, o ORDER BY a, b", false),
            ("SETOF o", "SELECT o.* FROM o JOIN p USING (a)", false),
            ("TABLE(a text)", "BEGIN RETURN QUERY SELECT * FROM p; END", true),
            ("bigint", "SELECT count(*) * 2 FROM p", false),
            ("p", "BEGIN RETURN ROW(1, 2); END", true),
            ("", "SELECT f((1, 2)::app.p)", true),
            ("", "SELECT * FROM p UNION ALL SELECT 1, 2", true),
            ("", "SELECT max(a) FROM (SELECT * FROM o UNION ALL SELECT * FROM p) x", true),
            ("", "WITH m AS (SELECT * FROM p) SELECT * FROM m UNION SELECT * FROM p", false),
            ("", "WITH m AS (DELETE FROM p RETURNING *) INSERT INTO o SELECT * FROM m", true),
            ("", "WITH m AS (DELETE FROM p RETURNING a) INSERT INTO o SELECT * FROM m", false),
            ("", "INSERT INTO o TABLE p", true),
            ("", "MERGE INTO p USING o ON false WHEN NOT MATCHED THEN INSERT VALUES (1)", true),
            ("", "SELECT a FROM p x (a, b)", true),
            ("", "SELECT a FROM p WHERE (a, b) = (1, 2)", false),
            ("", "SELECT * FROM p INTO a, b", true),
            ("", "SELECT p.*, 1 AS n FROM p", false),
            ("", "SELECT *, 1 FROM p UNION SELECT *, 2 FROM p", false),
            ("", "DELETE FROM p RETURNING * INTO a, b", true),
            ("", "FOR a, b IN SELECT * FROM p LOOP", true),
            ("", "c CURSOR FOR SELECT * FROM p; FETCH c INTO a, b", true),
            ("", "r record; FOR r IN SELECT * FROM p LOOP", false),
            ("", "r p%ROWTYPE; SELECT * INTO STRICT r FROM p FOR UPDATE", false),
            ("", "r p%ROWTYPE; SELECT a, b INTO r FROM p", true),
            ("", "r p; SELECT a, b INTO r.a, r.b FROM p", false),
            ("", "r o%ROWTYPE; SELECT * INTO r FROM p", true),
        ] {
            let syntax = Syntax { brackets_quote: false, quotes_of_code: &['\''] };
            let program = Program::parse(syntax, text, result);
            assert_eq!(program.relies_on_order(&["p"]), relies, "{text}");
        }
    }
}
