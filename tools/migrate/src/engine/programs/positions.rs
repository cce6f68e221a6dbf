//! Finds the programs that rely on the number or the order of a table's columns.
//!
//! A *program* is a trigger, a routine or a view, split into words. Both `*` and a variable of the
//! table's row type change with the table. So `SELECT * INTO row` and `SELECT a, b INTO x, y` are
//! safe, but `SELECT * INTO x, y` and `SELECT a, b INTO row` are not.

use super::{Program, Word};

/// The words before parentheses in which a `*` may stand for any number of columns.
const ACCEPT_ANY_COLUMN_COUNT: [&str; 7] =
    ["FROM", "JOIN", "AS", "count", "row_to_json", "to_json", "to_jsonb"];

/// The keywords that can appear between a table and a list in parentheses, and must not be mistaken
/// for the table's alias.
const NO_ALIAS: [&str; 9] =
    ["USING", "ON", "WHERE", "SET", "RETURNING", "LIMIT", "OFFSET", "PARTITION", "JOIN"];

impl Program {
    /// Whether the program may go wrong if the columns of one of these tables change their order.
    pub(super) fn relies_on_order(&self, tables: &[&str]) -> bool {
        let tables = &self.with_star_ctes(tables);
        self.inserts_without_column_list(tables)
            || self.renames_columns(tables)
            || self.inserts_from_star(tables)
            || self.relies_on_column_count(tables)
            || self.assigns_by_position(tables)
    }

    /// Whether an alias names the columns by their position, as in `FROM orders o (a, b)`.
    fn renames_columns(&self, tables: &[&str]) -> bool {
        let mut positions =
            (0..self.words.len()).filter(|at| self.word_is(*at, tables) && self.is_table(*at));
        positions.any(|table| {
            let alias = self.next_skipping(table, "AS");

            // After the alias come `(`, a name, and `,` or `)`. `JOIN orders USING (id)` looks the
            // same, so the alias must not be a keyword.
            let has_name_list =
                self.word_is(alias + 1, &["("]) && self.word_is(alias + 3, &[",", ")"]);
            has_name_list
                && self.words[alias].0.starts_with(char::is_alphabetic)
                && !self.word_is(alias, &NO_ALIAS)
        })
    }

    /// Whether the program inserts into one of these tables without a list of columns.
    pub(super) fn inserts_without_column_list(&self, tables: &[&str]) -> bool {
        let mut targets = (0..self.words.len()).filter(|at| self.follows(*at, &["INTO", "INSERT"]));
        targets.any(|target| {
            let table = self.skip_schema(target);
            if !self.word_is(table, tables) {
                return false;
            }

            let values_follow = self.word_is(table + 1, &["VALUES", "VALUE"]);
            let query_follows =
                self.word_is(self.next_skipping(table, "("), &["SELECT", "WITH", "TABLE"]);

            // A MERGE has its `INSERT VALUES` later in the statement.
            let mut rest = (table..self.words.len()).take_while(|at| !self.word_is(*at, &[";"]));
            let merges =
                rest.any(|at| self.word_is(at, &["VALUES"]) && self.follows(at, &["INSERT"]));
            values_follow || query_follows || merges
        })
    }

    /// Whether the program has an INSERT that copies `*` from one of these tables.
    pub(super) fn inserts_from_star(&self, tables: &[&str]) -> bool {
        let mut statements = self.words.split(|word| word.spells(";"));
        statements.any(|statement| self.is_insert_from_star(statement, tables))
    }

    fn is_insert_from_star(&self, statement: &[Word], tables: &[&str]) -> bool {
        let Some(start) = statement.iter().position(|word| word.spells("INTO")) else {
            return false;
        };

        // A subquery in EXISTS supplies no columns, so neither its tables nor its `*` count.
        let rest = without_groups(statement[start..].iter(), &["EXISTS"]);

        let reads_table = rest.iter().any(|word| word.is_any(tables));
        let reads_trigger_row =
            self.is_trigger_of(tables) && rest.iter().any(|word| word.is_any(&["NEW", "OLD"]));
        if !reads_table && !reads_trigger_row {
            return false;
        }

        let words = without_groups(rest.iter().copied(), &ACCEPT_ANY_COLUMN_COUNT);
        words.windows(2).any(|pair| {
            let is_table_query = pair[0].spells("TABLE") && pair[1].is_any(tables);
            let is_star = pair[0].is_any(&["SELECT", "DISTINCT", ".", ","]) && pair[1].spells("*");
            is_table_query || is_star
        })
    }

    /// Whether the program fails as soon as one of these tables has another column.
    pub(super) fn relies_on_column_count(&self, tables: &[&str]) -> bool {
        let statements = self.statements();
        self.casts_to_row(tables)
            || statements.iter().any(|statement| self.is_uneven_union(statement, tables))
            || self.groups.iter().any(|group| self.is_uneven_union(&group.words, tables))
            || self.returns_mismatch(&statements, tables)
    }

    /// Whether the program casts a list to a table's row type, as in `(1, 2)::orders`.
    fn casts_to_row(&self, tables: &[&str]) -> bool {
        (0..self.words.len()).any(|at| {
            // `::` is two tokens, so the type is the third token after the parenthesis.
            self.word_is(at, &[")"]) && self.word_is(at + 1, &[":"]) && self.is_type(at + 3, tables)
        })
    }

    /// Whether a UNION or the like combines `*` of these tables with other columns.
    fn is_uneven_union(&self, statement: &[Word], tables: &[&str]) -> bool {
        let mut has_growing_part = false;
        let mut has_fixed_part = false;
        for part in statement.split(|word| word.is_any(&["UNION", "EXCEPT", "INTERSECT"])) {
            // A `*` of another table does not grow with ours. But parentheses have been reduced to
            // `)`, which may hide a subquery on our table, so a `*` beside one proves nothing.
            let has_plain_star = has(part, &["*"]) && !has(part, &[")"]);
            if self.selects_all(part, tables) {
                has_growing_part = true;
            } else if lists_columns(part) || has_plain_star {
                has_fixed_part = true;
            }
        }
        has_growing_part && has_fixed_part
    }

    /// Whether only one of a function's result type and its returned query changes with the table.
    fn returns_mismatch(&self, statements: &[Vec<Word>], tables: &[&str]) -> bool {
        let has_result = self.result.last().is_some_and(|word| !word.is_any(&["void", "record"]));
        if !has_result {
            return false;
        }

        // A function in plain SQL returns the result of its last statement.
        let implicit = if self.mentions(&["BEGIN"]) { None } else { statements.last() };
        let explicit = statements
            .iter()
            .filter(|statement| has(statement, &["RETURN"]) && has(statement, &["QUERY"]));
        explicit
            .chain(implicit)
            .any(|query| self.only_one_side_follows_table(query, self.returns_row(tables), tables))
    }

    /// Whether the program's result has the row type of one of these tables.
    pub(super) fn returns_row(&self, tables: &[&str]) -> bool {
        self.result.last().is_some_and(|word| word.is_any(tables))
    }

    /// Whether the program fills variables from `*`, or a row variable from a list.
    fn assigns_by_position(&self, tables: &[&str]) -> bool {
        let statements = self.statements();
        let has_star_cursor = statements.iter().any(|statement| {
            has(statement, &["CURSOR", "OPEN"]) && self.selects_all(statement, tables)
        });

        for statement in &statements {
            // Drop `:=` and STRICT, so that a target stands right next to its value or its INTO.
            let words: Vec<_> =
                statement.iter().filter(|word| !word.is_any(&[":", "=", "STRICT"])).collect();

            // An example is `row := ROW(1, 2)`.
            let builds_row =
                |pair: &[&Word]| pair[1].spells("ROW") && self.has_row_type(pair[0], tables);
            if words.windows(2).any(builds_row) {
                return true;
            }

            let fetches_star = has_star_cursor && has(statement, &["FETCH"]);
            for at in 1..words.len() {
                // A variable of the type `record` takes any columns.
                if !is_query_target(&words, at) || self.declares(words[at], &["record"]) {
                    continue;
                }

                let is_field_or_list =
                    words.get(at + 1).is_some_and(|next| next.is_any(&[".", ","]));
                let is_row = self.has_row_type(words[at], tables) && !is_field_or_list;
                if self.only_one_side_follows_table(statement, is_row, tables)
                    || (fetches_star && !is_row)
                {
                    return true;
                }
            }
        }
        false
    }

    /// Whether the value that goes to `target` must have the row type of one of these tables.
    fn has_row_type(&self, target: &Word, tables: &[&str]) -> bool {
        let is_trigger_row = target.spells("NEW") && self.is_trigger_of(tables);
        let is_result = target.is_any(&["RETURN", "NEXT"]) && self.returns_row(tables);
        self.declares(target, tables) || is_trigger_row || is_result
    }

    /// Whether only one side of an assignment changes when the table's columns do, so that the two
    /// would stop matching. `is_row` says whether the target has the table's row type.
    fn only_one_side_follows_table(
        &self,
        statement: &[Word],
        is_row: bool,
        tables: &[&str],
    ) -> bool {
        if is_row { lists_columns(statement) } else { self.selects_all(statement, tables) }
    }

    /// Whether a statement selects `*` or `alias.*` from one of these tables.
    pub(super) fn selects_all(&self, statement: &[Word], tables: &[&str]) -> bool {
        let means_all_columns = |star: usize| match &statement[..star] {
            [.., before] if before.is_any(&["SELECT", "DISTINCT", "RETURNING", ","]) => true,
            [.., qualifier, dot] if dot.spells(".") => self.may_stand_for(&qualifier.0, tables),
            _ => false,
        };
        let mut stars = (0..statement.len()).filter(|at| statement[*at].spells("*"));
        has(statement, tables) && stars.any(means_all_columns)
    }

    /// Whether the program declares `variable` with one of these types.
    fn declares(&self, variable: &Word, types: &[&str]) -> bool {
        (0..self.words.len())
            .any(|at| self.words[at].0 == variable.0 && self.is_type(at + 1, types))
    }

    /// Whether one of these types stands at index `at`, with or without a schema.
    fn is_type(&self, at: usize, types: &[&str]) -> bool {
        let name = self.skip_schema(at);
        self.word_is(name, types) && !self.word_is(name + 1, &["."])
    }

    /// If `schema.name` begins at index `at`, returns the position of the name, and otherwise `at`.
    fn skip_schema(&self, at: usize) -> usize {
        if self.word_is(at + 1, &["."]) { at + 2 } else { at }
    }

    /// The words of each statement that are outside all parentheses.
    fn statements(&self) -> Vec<Vec<Word>> {
        let all = self.words.split(|word| word.is_any(&[";", "LOOP"]));
        all.filter(|statement| !statement.is_empty()).map(outside_parentheses).collect()
    }
}

/// Reduces each pair of parentheses, with its contents, to the closing `)`.
fn outside_parentheses(statement: &[Word]) -> Vec<Word> {
    let mut kept = Vec::new();
    let mut depth = 0;
    for word in statement {
        depth += i32::from(word.spells("(")) - i32::from(word.spells(")"));
        if depth == 0 {
            kept.push(word.clone());
        }
    }
    kept
}

/// Whether `words[at]` is a variable that a query fills, as in `INTO x` or `FOR x IN`.
fn is_query_target(words: &[&Word], at: usize) -> bool {
    let keyword = words[at - 1];
    let is_insert = at > 1 && words[at - 2].is_any(&["INSERT", "MERGE", "REPLACE", "IGNORE"]);
    let is_loop = words.get(at + 1).is_some_and(|next| next.is_any(&["IN", ","]));
    (keyword.spells("INTO") && !is_insert) || (keyword.spells("FOR") && is_loop)
}

fn has(statement: &[Word], names: &[&str]) -> bool {
    statement.iter().any(|word| word.is_any(names))
}

/// Whether a statement yields a list of several values.
fn lists_columns(statement: &[Word]) -> bool {
    let Some(start) = statement.iter().rposition(|word| word.is_any(&["SELECT", "RETURNING"]))
    else {
        return false;
    };
    statement[start..].iter().take_while(|word| !word.spells("FROM")).any(|word| word.spells(","))
}

/// Omits each pair of parentheses that follows one of `openers`, with its contents.
fn without_groups<'a>(words: impl Iterator<Item = &'a Word>, openers: &[&str]) -> Vec<&'a Word> {
    let mut kept: Vec<&Word> = Vec::new();
    let mut depth = 0;
    for word in words {
        if word.spells("(") && (depth > 0 || kept.last().is_some_and(|last| last.is_any(openers))) {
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
            let syntax = Syntax::POSTGRES;
            let program = Program::parse(syntax, text, result);
            assert_eq!(program.relies_on_order(&["p"]), relies, "{text}");
        }
    }
}
