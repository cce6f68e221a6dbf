//! The file of answers, which `plan` drafts and the operator fills in.
//!
//! **Invariant:** idgen adds questions and the operator's own flags to the file, and never changes an
//! answer or a comment.
//!
//! Stored text: users keep this file. docs/guides/migration/answers.md describes its format 1.

mod content;
mod draft;

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, Item, Table, Value};

pub(super) use self::content::{Content, Section};
pub(super) use self::draft::is_question;
use crate::exit::Failure;
use crate::input::configuration_text;
use crate::output::file;

/// The value of a question that has no answer yet.
const OPEN: &str = "?";

const INTRODUCTION: &str = "\
# Answers for `idgen migrate prepare` and `finish`. Replace each \"?\".
# If a question's cause can be removed, remove it instead.
";

/// The answers of a file and of the flags.
pub(super) struct AnswerFile {
    path: Option<PathBuf>,
    document: DocumentMut,
    /// Whether the file lacks something that `document` has.
    is_changed: bool,
}

impl AnswerFile {
    /// Reads the file. Without a path, there are no answers yet.
    pub(super) fn read(path: Option<&Path>) -> Result<Self, Failure> {
        let Some(path) = path else { return Self::parse(None, "") };

        // A misspelt name must not pass for an empty file, or declared references would be lost.
        if !path.exists() {
            return Err(Failure::usage(format!("there is no file {}", path.display()))
                .tip("check its name, or draft it with `idgen migrate plan` and the same flags"));
        }
        Self::parse(Some(path), &configuration_text(path)?)
    }

    /// Like `read`, but begins a new file if there is none.
    pub(super) fn read_or_begin(path: Option<&Path>) -> Result<Self, Failure> {
        match path {
            Some(path) if !path.exists() => {
                let mut answers = Self::parse(Some(path), "")?;
                answers.document.decor_mut().set_prefix(INTRODUCTION);
                Ok(Self { is_changed: true, ..answers })
            }
            _ => Self::read(path),
        }
    }

    fn parse(path: Option<&Path>, text: &str) -> Result<Self, Failure> {
        let mut answers =
            Self { path: path.map(PathBuf::from), document: DocumentMut::new(), is_changed: false };
        answers.document = text.parse().map_err(|error| answers.invalid(error))?;

        // The other methods rely on the tables being tables.
        answers.content()?;
        Ok(answers)
    }

    pub(super) fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// Returns the answers, without the open questions.
    pub(super) fn content(&self) -> Result<Content, Failure> {
        let mut answered = self.document.clone();
        remove_open_questions(answered.as_item_mut());
        toml_edit::de::from_document(answered).map_err(|error| self.invalid(error))
    }

    /// Returns the failure for a mistake in the file.
    pub(super) fn invalid(&self, mistake: impl ToString) -> Failure {
        let mistake = mistake.to_string();
        match &self.path {
            Some(path) => Failure::usage(format!("{}: {}", path.display(), mistake.trim_end())),
            None => Failure::usage(mistake),
        }
    }

    /// Records what a flag says about a migration. Fails if there is another answer under these keys.
    pub(super) fn declare(
        &mut self,
        migration: &str,
        keys: &[&str],
        answer: impl Into<Value>,
    ) -> Result<(), Failure> {
        let answer = answer.into();
        let Some((key, tables)) = keys.split_last() else { return Ok(()) };
        let table = self.table(&[&["migration", migration], tables].concat());

        match table.get_mut(key).and_then(Item::as_value_mut) {
            Some(known) if known.as_str() == Some(OPEN) => {
                let comments = known.decor().clone();
                *known = answer;
                *known.decor_mut() = comments;
            }
            Some(known)
                if (known.as_str(), known.as_bool()) == (answer.as_str(), answer.as_bool()) =>
            {
                return Ok(());
            }
            Some(known) => {
                let known = known.clone().decorated("", "");
                return Err(Failure::usage(format!(
                    "{key} has two different declarations for {migration}: {known} and {answer}"
                ))
                .tip("omit the flag, or change the file of answers"));
            }
            None => table[key] = Item::Value(answer),
        }
        self.is_changed = true;
        Ok(())
    }

    /// Writes the file, if anything was added.
    pub(super) fn save(&self) -> Result<(), Failure> {
        match &self.path {
            Some(path) if self.is_changed => file::write(path, &self.document.to_string()),
            _ => Ok(()),
        }
    }

    /// Returns the table under these keys, and creates it if necessary.
    fn table(&mut self, keys: &[&str]) -> &mut Table {
        keys.iter().fold(self.document.as_table_mut(), |table, key| subtable(table, key))
    }
}

/// Returns the table under `key`. An inline table becomes an ordinary one, so that it can have comments.
fn subtable<'a>(table: &'a mut Table, key: &str) -> &'a mut Table {
    if table.get(key).is_some_and(Item::is_inline_table)
        && let Some(mut key) = table.key_mut(key)
    {
        // The space before `=` would end up in the table's header.
        key.leaf_decor_mut().set_suffix("");
    }

    let item = table.entry(key).or_insert(Item::None);
    let found = std::mem::take(item).into_table().unwrap_or_else(|_| {
        let mut new = Table::new();
        new.set_implicit(true);
        new
    });

    *item = Item::Table(found);
    match item {
        Item::Table(table) => table,
        _ => unreachable!("the item has just become a table"),
    }
}

fn remove_open_questions(item: &mut Item) {
    let Some(table) = item.as_table_like_mut() else { return };
    let open = table.iter().filter(|(_, item)| item.as_str() == Some(OPEN));
    for key in Vec::from_iter(open.map(|(key, _)| key.to_owned())) {
        table.remove(&key);
    }
    table.iter_mut().for_each(|(_, item)| remove_open_questions(item));
}
