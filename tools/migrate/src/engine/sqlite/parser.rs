//! Parses the SQL of a table as SQLite does.
//!
//! # Source
//! The diagrams of CREATE TABLE in SQLite's documentation: column-def, column-constraint,
//! table-constraint, foreign-key-clause. Details that the diagrams omit come from SQLite's grammar,
//! `parse.y`.

use super::definition::{Clause, Column, Definition, Item, Rule};
use super::tokens::tokens;
use crate::Error;
use crate::engine::tokens::Token;

/// Parses a table's CREATE TABLE statement, as stored in `sqlite_schema`.
pub(super) fn parse(sql: &str) -> Result<Definition, Error> {
    let tokens = tokens(sql);
    let mut reader = Reader { sql, tokens: &tokens, at: 0 };
    let unreadable_at = |at: usize| {
        let near: String = sql[at.min(sql.len())..].chars().take(40).collect();
        Error::Schema(format!("the definition of a table cannot be read at '{near}': {sql}"))
    };

    let open = tokens.iter().position(|token| token.is_word("("));
    let open = open.ok_or_else(|| unreadable_at(0))?;
    reader.at = open + 1;

    let mut items = Vec::new();
    loop {
        let begin = reader.at;
        let item = reader.read_item().ok_or_else(|| unreadable_at(reader.byte_offset()))?;
        items.push(item);
        if reader.skip_if(")") {
            break;
        }

        // The comma between two constraints is optional.
        let follows_constraint = matches!(items.last(), Some(Item::Constraint(_)));
        let is_separated = reader.skip_if(",") || follows_constraint;
        let is_stuck = reader.at == begin;
        if !is_separated || is_stuck {
            return Err(unreadable_at(reader.byte_offset()));
        }
    }

    let body = sql[tokens[open].start..].into();
    let end = tokens[reader.at - 1].end();
    let mut definition = Definition { items, body, options: sql[end..].trim().into() };
    normalize_case(&mut definition);
    Ok(definition)
}

/// Gives the column names in constraints the same upper and lower case as their definitions. For
/// example, `UNIQUE (EMAIL)` refers to a column that is defined as `email`.
fn normalize_case(definition: &mut Definition) {
    let names: Vec<_> = definition.columns().map(|column| column.name.clone()).collect();
    for item in &mut definition.items {
        let Item::Constraint(clause) = item else { continue };
        for column in &mut clause.columns {
            if let Some(name) = names.iter().find(|name| name.eq_ignore_ascii_case(column)) {
                column.clone_from(name);
            }
        }
    }
}

/// Where a clause stands. Only a constraint of the table lists its columns.
#[derive(Clone, Copy, PartialEq)]
enum Level {
    Column,
    Table,
}

/// A cursor in the tokens of a statement. A method that reads a required part returns `None` if the
/// SQL is not as expected.
struct Reader<'a> {
    sql: &'a str,
    tokens: &'a [Token<'a>],
    /// The position of the next token.
    at: usize,
}

impl<'a> Reader<'a> {
    /// Whether the next token is `word`.
    fn next_is(&self, word: &str) -> bool {
        self.tokens.get(self.at).is_some_and(|token| token.is_word(word))
    }

    /// Skips the next token if it is `word`, and returns whether it was.
    fn skip_if(&mut self, word: &str) -> bool {
        let is_next = self.next_is(word);
        self.at += usize::from(is_next);
        is_next
    }

    /// Skips the next token if it is one of `words`.
    fn skip_any(&mut self, words: &[&str]) {
        if words.iter().any(|word| self.next_is(word)) {
            self.at += 1;
        }
    }

    fn next(&mut self) -> Option<&'a Token<'a>> {
        self.at += 1;
        self.tokens.get(self.at - 1)
    }

    /// The byte offset of the next token.
    fn byte_offset(&self) -> usize {
        self.tokens.get(self.at).map_or(self.sql.len(), |token| token.start)
    }

    /// The SQL text from the token `begin` to the last token that was read.
    fn text_since(&self, begin: usize) -> &'a str {
        let end = self.at.checked_sub(1).and_then(|last| self.tokens.get(last));
        match (self.tokens.get(begin), end) {
            (Some(first), Some(last)) if begin < self.at => &self.sql[first.start..last.end()],
            _ => "",
        }
    }

    /// Reads a list in brackets, and returns the tokens of each comma-separated item.
    fn read_brackets(&mut self) -> Option<Vec<&'a [Token<'a>]>> {
        if !self.skip_if("(") {
            return None;
        }

        let mut depth = 0_usize;
        let mut begin = self.at;
        let mut parts = Vec::new();
        loop {
            let token = self.next()?;
            match token.text {
                "(" => depth += 1,
                ")" if depth > 0 => depth -= 1,
                "," | ")" if depth == 0 => {
                    parts.push(&self.tokens[begin..self.at - 1]);
                    begin = self.at;
                    if token.is_word(")") {
                        return Some(parts);
                    }
                }
                _ => {}
            }
        }
    }

    /// The columns in brackets.
    fn read_columns(&mut self) -> Option<Vec<String>> {
        let parts = self.read_brackets()?;
        // A column's name may be in extra brackets, as in `PRIMARY KEY ((a))`.
        let name = |part: &&[Token<'_>]| part.iter().find(|token| !token.is_word("("))?.label();
        parts.iter().map(name).collect()
    }

    fn at_item_end(&self) -> bool {
        self.next_is(",") || self.next_is(")")
    }

    /// Reads a column or a constraint of the table.
    fn read_item(&mut self) -> Option<Item> {
        let constraint_keywords = ["CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN"];
        if constraint_keywords.iter().any(|word| self.next_is(word)) {
            return Some(Item::Constraint(self.read_clause(Level::Table)?));
        }

        // A column begins with its name and its type, which may have any number of words.
        let begin = self.at;
        let name = self.next()?.label()?;
        while !self.at_item_end() && !self.at_clause() {
            // A type may have arguments in brackets, as in `DECIMAL(10, 2)`.
            if self.read_brackets().is_none() {
                self.next()?;
            }
        }
        let head = self.text_since(begin).to_owned();

        let mut clauses = Vec::new();
        while !self.at_item_end() {
            match self.read_deferral() {
                Some(words) => append_deferral(&mut clauses, &words)?,
                None => clauses.push(self.read_clause(Level::Column)?),
            }
        }

        let text = self.text_since(begin).to_owned();
        Some(Item::Column(Column { name, text, head, clauses }))
    }

    /// Whether the next token begins a clause of a column.
    fn at_clause(&self) -> bool {
        let words = [
            "CONSTRAINT",
            "PRIMARY",
            "NOT",
            "NULL",
            "UNIQUE",
            "CHECK",
            "DEFAULT",
            "COLLATE",
            "REFERENCES",
            "GENERATED",
            "AS",
            "DEFERRABLE",
        ];
        words.iter().any(|word| self.next_is(word))
    }

    /// Reads a clause, with its name if it has one.
    fn read_clause(&mut self, level: Level) -> Option<Clause> {
        let begin = self.at;
        let name = if self.skip_if("CONSTRAINT") { Some(self.next()?.label()?) } else { None };
        let mut clause = Clause {
            rule: Rule::Other,
            name,
            columns: Vec::new(),
            conflict: None,
            text: "".into(),
        };

        // SQLite allows `CONSTRAINT name` with no constraint after it.
        let is_bare_name =
            clause.name.is_some() && (self.at_item_end() || self.next_is("CONSTRAINT"));
        if !is_bare_name {
            self.read_rule(&mut clause, level)?;
        }
        clause.text = self.text_since(begin).into();
        Some(clause)
    }

    /// Reads the part of a clause after its name, and fills in `clause`.
    fn read_rule(&mut self, clause: &mut Clause, level: Level) -> Option<()> {
        let of_table = level == Level::Table;
        let word = self.next()?.text.to_ascii_uppercase();
        clause.rule = match word.as_str() {
            "PRIMARY" => {
                self.skip_if("KEY");
                let begin = self.at;
                if of_table {
                    clause.columns = self.read_columns()?;
                }

                // AUTOINCREMENT stands inside the list of columns, or at the end of the clause.
                let inside = &self.tokens[begin..self.at];
                let mut autoincrement = inside.iter().any(|token| token.is_word("AUTOINCREMENT"));
                self.skip_any(&["ASC", "DESC"]);
                clause.conflict = self.read_on_conflict();
                autoincrement |= self.skip_if("AUTOINCREMENT");
                Rule::PrimaryKey { autoincrement }
            }
            "UNIQUE" => {
                if of_table {
                    clause.columns = self.read_columns()?;
                }
                clause.conflict = self.read_on_conflict();
                Rule::Unique
            }
            "NOT" => {
                self.skip_if("NULL");
                clause.conflict = self.read_on_conflict();
                Rule::NotNull
            }
            "CHECK" => {
                self.read_brackets()?;
                // SQLite accepts ON CONFLICT here, but ignores it.
                self.read_on_conflict();
                Rule::Check
            }
            "FOREIGN" if of_table => {
                self.skip_if("KEY");
                clause.columns = self.read_columns()?;
                if !self.skip_if("REFERENCES") {
                    return None;
                }
                self.read_references()?
            }
            "REFERENCES" => self.read_references()?,
            "GENERATED" | "AS" => {
                if word == "GENERATED" && self.skip_if("ALWAYS") {
                    self.skip_if("AS");
                }
                self.read_brackets()?;
                self.skip_any(&["STORED", "VIRTUAL"]);
                Rule::Generated
            }
            "NULL" => {
                // SQLite accepts ON CONFLICT here, but ignores it.
                self.read_on_conflict();
                Rule::Other
            }
            "COLLATE" => {
                self.next()?;
                Rule::Other
            }
            "DEFAULT" => {
                if self.read_brackets().is_none() {
                    self.skip_any(&["-", "+"]);
                    self.next()?;
                }
                Rule::Other
            }
            _ => return None,
        };
        Some(())
    }

    /// The action after ON CONFLICT, if there is one.
    fn read_on_conflict(&mut self) -> Option<String> {
        let is_next = self.tokens.get(self.at + 1).is_some_and(|token| token.is_word("CONFLICT"));
        if !(self.next_is("ON") && is_next) {
            return None;
        }
        self.at += 2;
        self.next().map(|token| token.text.to_ascii_uppercase())
    }

    /// The rest of a foreign key after REFERENCES: the table, its columns, and other clauses.
    fn read_references(&mut self) -> Option<Rule> {
        let table = self.next()?.label()?;
        let columns = if self.next_is("(") { self.read_columns()? } else { Vec::new() };

        let begin = self.at;
        loop {
            if self.skip_if("ON") {
                // DELETE or UPDATE.
                self.next()?;
                // SET NULL, SET DEFAULT, NO ACTION, or a single word.
                self.skip_any(&["SET", "NO"]);
                self.next()?;
            } else if self.skip_if("MATCH") {
                self.next()?;
            } else if self.read_deferral().is_none() {
                break;
            }
        }
        Some(Rule::References { table, columns, clauses: self.keywords_since(begin) })
    }

    /// Joins the tokens from `begin` to the last token that was read, in upper case and with a
    /// space before each.
    fn keywords_since(&self, begin: usize) -> String {
        let words = self.tokens.get(begin..self.at).unwrap_or_default().iter();
        words.map(|word| format!(" {}", word.text.to_ascii_uppercase())).collect()
    }

    /// Reads a `[NOT] DEFERRABLE [INITIALLY …]` clause. It need not directly follow its foreign
    /// key: `REFERENCES p NOT NULL DEFERRABLE` is valid too.
    fn read_deferral(&mut self) -> Option<String> {
        let begin = self.at;
        if self.next_is("NOT") && self.tokens.get(self.at + 1)?.is_word("DEFERRABLE") {
            self.at += 1;
        }
        if !self.skip_if("DEFERRABLE") {
            return None;
        }
        if self.skip_if("INITIALLY") {
            self.next()?;
        }
        Some(self.keywords_since(begin))
    }
}

/// Appends a DEFERRABLE clause to the last foreign key of a column.
fn append_deferral(clauses: &mut [Clause], words: &str) -> Option<()> {
    let is_reference = |clause: &&mut Clause| matches!(clause.rule, Rule::References { .. });
    let clause = clauses.iter_mut().rev().find(is_reference)?;
    clause.text += words;
    let Rule::References { clauses, .. } = &mut clause.rule else { return None };
    *clauses += words;
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clauses_of_references_are_read_in_any_case_and_with_comments() {
        let table = parse(
            "CREATE TABLE t (a INT references p on /* DELETE */ update\n cascade not null deferrable initially deferred)",
        );
        let clause = table.unwrap().clauses().next().unwrap().1.clone();
        let Rule::References { clauses, .. } = &clause.rule else { panic!("{clause:?}") };
        assert_eq!(clauses, " ON UPDATE CASCADE DEFERRABLE INITIALLY DEFERRED");
    }

    #[test]
    fn a_table_is_taken_apart() {
        let sql = "CREATE TABLE orders (id INTEGER PRIMARY KEY ON CONFLICT ABORT AUTOINCREMENT, -- the key, of old\n \
            customer VARCHAR(36, 2) CONSTRAINT known NOT NULL DEFAULT (lower('a,b')) REFERENCES customers ON DELETE SET NULL \
            DEFERRABLE INITIALLY DEFERRED NOT NULL, \
            \"odd, name\" DEFAULT -1 CHECK (\"odd, name\" < 5) COLLATE NOCASE, twice INT AS (id * 2) STORED, \
            UNIQUE (customer, id DESC) CONSTRAINT far FOREIGN KEY (customer, id) REFERENCES \
            others (a, b) ON UPDATE CASCADE ON DELETE NO ACTION NOT DEFERRABLE) STRICT";
        let table = parse(sql).unwrap();
        assert!(table.autoincrements() && table.options == "STRICT");
        let names: Vec<_> = table
            .items
            .iter()
            .map(|item| match item {
                Item::Column(column) => (column.head.as_str(), column.clauses.len()),
                Item::Constraint(clause) => (clause.name.as_deref().unwrap_or("-"), 0),
            })
            .collect();
        let expected = [
            ("id INTEGER", 1),
            ("customer VARCHAR(36, 2)", 4),
            ("\"odd, name\"", 3),
            ("twice INT", 1),
            ("-", 0),
            ("far", 0),
        ];
        assert_eq!(names, expected);
        let references: Vec<_> = table
            .clauses()
            .filter_map(|(columns, clause)| match &clause.rule {
                Rule::References { table, columns: to, clauses } => {
                    Some(format!("{columns:?} {table} {to:?}{clauses}"))
                }
                _ => None,
            })
            .collect();
        assert_eq!(
            references,
            [
                "[\"customer\"] customers [] ON DELETE SET NULL DEFERRABLE INITIALLY DEFERRED",
                "[\"customer\", \"id\"] others [\"a\", \"b\"] ON UPDATE CASCADE ON DELETE NO ACTION NOT DEFERRABLE",
            ]
        );
        assert!(parse("CREATE TABLE x (a INT WHAT IS 'this'").is_err());
        assert!(parse("CREATE TABLE x AS SELECT 1").is_err());
    }
}
