//! One kind of record: its keys, its references, and where their new ids are stored.
//!
//! **Invariant:** a key is never renamed. Its `{id}` part, the record's *name*, is the old id, or the
//! new id of a record that was created in `contracted`. The index leads from any other new id to
//! the name.

use std::any::type_name;
use std::fmt::Display;
use std::str::FromStr;

use idgen_dual::{Either, Known, New, Old};
use redis::Cmd;

use crate::Error;

/// Stored text: the start of the adapter's own keys.
pub(crate) const OWN_KEYS: &str = "idgen-dual:";

/// Stored text: the start of the adapter's own fields.
pub(crate) const OWN_FIELDS: &str = "idgen:";

/// Stored text: the field of a record's new id. `prelude.lua` has it too.
pub(crate) const NEW_ID: &str = "idgen:id";

const PLACEHOLDER: &str = "{id}";

/// Puts the shared definitions before a script.
macro_rules! script {
    ($file:literal) => {
        concat!(include_str!("lua/prelude.lua"), include_str!($file))
    };
}
pub(crate) use script;

#[derive(Clone, Debug)]
pub(crate) struct Kind {
    pub(crate) pattern: String,
    pub(crate) prefix: String,
    suffix: String,
    /// The key of a hash from new ids to names.
    index: String,
    pub(crate) references: Vec<Reference>,
}

#[derive(Clone, Debug)]
pub(crate) struct Reference {
    /// The app's own field, which holds the old id.
    pub(crate) field: String,
    pub(crate) new_field: String,
    /// The pattern of the targets.
    pub(crate) target: String,
}

impl Kind {
    pub(crate) fn new(migration: &str, pattern: &str) -> Result<Self, Error> {
        let parts = pattern.split_once(PLACEHOLDER);
        let Some((prefix, suffix)) = parts.filter(|(_, rest)| !rest.contains(PLACEHOLDER)) else {
            return Err(Error::Invalid(format!(
                "the key pattern '{pattern}' must contain {PLACEHOLDER} once, as \
                 order:{PLACEHOLDER} does"
            )));
        };
        if pattern.starts_with(OWN_KEYS) {
            return Err(Error::Invalid(format!(
                "the key pattern '{pattern}' matches the adapter's own keys; choose one that does \
                 not begin with {OWN_KEYS}"
            )));
        }

        Ok(Self {
            pattern: pattern.into(),
            prefix: prefix.into(),
            suffix: suffix.into(),
            // Stored text: the key of an index.
            index: format!("{OWN_KEYS}{migration}:index:{pattern}"),
            references: Vec::new(),
        })
    }

    pub(crate) fn key(&self, name: &str) -> String {
        [&self.prefix, name, &self.suffix].concat()
    }

    /// Returns the part of `key` that stands for `{id}`.
    pub(crate) fn name_in<'k>(&self, key: &'k str) -> Option<&'k str> {
        key.strip_prefix(&self.prefix)?.strip_suffix(&self.suffix)
    }

    pub(crate) fn reference(&self, field: &str) -> Result<&Reference, Error> {
        self.references.iter().find(|reference| reference.field == field).ok_or_else(|| {
            Error::Invalid(format!(
                "the field {field} of {} is not a reference; declare it with `references`",
                self.pattern
            ))
        })
    }

    /// Starts the call of a script, with the arguments that `prelude.lua` expects.
    pub(crate) fn call(&self, script: &str) -> Cmd {
        let mut call = redis::cmd("EVAL");
        call.arg(script).arg(1).arg(&self.index).arg(&self.prefix).arg(&self.suffix);
        call
    }

    /// Returns a record's own ids, given its name and its field for the new id.
    pub(crate) fn own_ids<O, N>(&self, name: &str, new: Option<&str>) -> Result<Known<O, N>, Error>
    where
        O: FromStr + Display,
        N: FromStr + Display,
    {
        let old = (new != Some(name)).then_some(name);
        Ok(Known::new(self.parse(name, "the key", old)?, self.parse(name, NEW_ID, new)?))
    }

    /// Returns the ids of a reference, given its two fields.
    pub(crate) fn reference_ids<O, N>(
        &self,
        name: &str,
        reference: &Reference,
        [old, new]: [Option<&str>; 2],
    ) -> Result<Known<O, N>, Error>
    where
        O: FromStr + Display,
        N: FromStr + Display,
    {
        let old = self.parse(name, &reference.field, old)?;
        Ok(Known::new(old, self.parse(name, &reference.new_field, new)?))
    }

    /// Parses a stored id. An empty string stands for none.
    ///
    /// Redis compares bytes. So a lookup would miss an id that is stored in another spelling than
    /// the one that its type prints, such as a UUID in upper case.
    fn parse<T>(&self, name: &str, place: &str, text: Option<&str>) -> Result<Option<T>, Error>
    where
        T: FromStr + Display,
    {
        let Some(text) = text.filter(|text| !text.is_empty()) else { return Ok(None) };
        let problem = match text.parse::<T>() {
            Ok(id) if id.to_string() == text => return Ok(Some(id)),
            Ok(id) => {
                format!("which its type spells as {id}; use an id type that keeps the spelling")
            }
            Err(_) => {
                format!("which is not an id of the type {}; correct the record", type_name::<T>())
            }
        };
        Err(Error::Refused(format!("in {}, {place} has '{text}', {problem}", self.key(name))))
    }
}

impl Reference {
    pub(crate) fn new(field: &str, target: &str) -> Self {
        // Stored text: the field of a reference's new id.
        let new_field = format!("{OWN_FIELDS}ref:{field}");
        Self { field: field.into(), new_field, target: target.into() }
    }
}

/// Returns the arguments with which `locate` in `prelude.lua` finds a record.
pub(crate) fn locator<O: Display, N: Display>(id: &Either<O, N>) -> (bool, String) {
    match id {
        Either::Old(Old(id)) => (false, id.to_string()),
        Either::New(New(id)) => (true, id.to_string()),
    }
}
