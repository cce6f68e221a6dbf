//! Checks the declared references against the data, before the old ids stop being written.
//!
//! A pass sees only the references that its store declares. After a typo or an omission, it would
//! be clean although a reference has no new id, or a rollback would not restore the old one.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::str::FromStr;

use crate::kind::{OWN_FIELDS, OWN_KEYS};
use crate::{Error, RedisStore};

/// About how many fields of a hash are read. A larger hash is a map, and its first fields show what
/// it holds.
const FIELDS_PER_HASH: u32 = 200;

/// The answer to HSCAN: a cursor, and fields with their values.
type Fields = (String, Vec<(Vec<u8>, Vec<u8>)>);

impl<O: FromStr + Display + PartialEq, N: FromStr + Display> RedisStore<O, N> {
    /// Fails if any hash holds the old id of a record in a field that is not declared.
    pub(crate) fn check_fields(&mut self) -> Result<(), Error> {
        let mut cursor = None;
        loop {
            let (keys, next) = self.scan(cursor.as_deref(), ["TYPE", "hash"])?;
            let keys = keys.iter().filter_map(|key| str::from_utf8(key).ok());
            self.check_hashes(&Vec::from_iter(keys.filter(|key| !key.starts_with(OWN_KEYS))))?;

            cursor = next;
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    fn check_hashes(&mut self, keys: &[&str]) -> Result<(), Error> {
        if keys.is_empty() {
            return Ok(());
        }
        let mut reads = redis::pipe();
        for key in keys {
            reads.cmd("HSCAN").arg(key).arg(0).arg("COUNT").arg(FIELDS_PER_HASH);
        }
        let hashes: Vec<Fields> = self.server.request(|redis| reads.query(redis))?;

        // An undeclared field that looks like an id can refer to any kind of record.
        let mut suspects = Vec::new();
        let mut lookups = redis::pipe();
        for (key, (_, fields)) in keys.iter().zip(&hashes) {
            for (field, value) in fields {
                let field = String::from_utf8_lossy(field);
                let value = String::from_utf8_lossy(value);
                if !self.is_undeclared_id(key, &field, &value) {
                    continue;
                }
                for target in self.kinds.iter().map(|kind| kind.key(&value)) {
                    lookups.exists(&target);
                    suspects.push((key, field.clone(), target));
                }
            }
        }
        if suspects.is_empty() {
            return Ok(());
        }

        let exists: Vec<bool> = self.server.request(|redis| lookups.query(redis))?;
        match suspects.iter().zip(exists).find(|(_, exists)| *exists) {
            None => Ok(()),
            Some(((key, field, target), _)) => Err(Error::Refused(format!(
                "`{field}` in {key} holds the id of {target}, but is not declared, so it would get \
                 no new id; declare it with `references`, or pass it to `ignore_field` only if it \
                 is not a reference"
            ))),
        }
    }

    fn is_undeclared_id(&self, key: &str, field: &str, value: &str) -> bool {
        if field.starts_with(OWN_FIELDS) || self.ignored.iter().any(|ignored| ignored == field) {
            return false;
        }

        // Many apps repeat a record's own id in a field.
        let is_known = self.kinds.iter().any(|kind| {
            kind.name_in(key).is_some_and(|name| name == value || kind.reference(field).is_ok())
        });
        !is_known && value.parse::<O>().is_ok()
    }

    /// Stores the declared references, which later passes must declare too.
    pub(crate) fn record_references(&mut self) -> Result<(), Error> {
        let mut writes = redis::pipe();
        writes.atomic().del(self.references_key());
        for reference in self.declared_references() {
            writes.sadd(self.references_key(), reference);
        }
        self.server.request(|redis| writes.exec(redis))
    }

    /// Forgets the references that an earlier attempt has stored.
    pub(crate) fn forget_references(&mut self) -> Result<(), Error> {
        let delete = redis::Cmd::del(self.references_key());
        self.server.request(|redis| delete.exec(redis))
    }

    /// Fails if this store lacks a reference that may have only new ids.
    pub(crate) fn check_references(&mut self) -> Result<(), Error> {
        let key = self.references_key();
        let read = redis::Cmd::smembers(&key);
        let recorded: BTreeSet<String> = self.server.request(|redis| read.query(redis))?;

        match recorded.difference(&self.declared_references()).next() {
            None => Ok(()),
            Some(missing) => Err(Error::Refused(format!(
                "the migration was advanced with the reference '{missing}', which this program does \
                 not declare; declare it with `references`, or remove it from the set {key} only if \
                 no instance has used it"
            ))),
        }
    }

    fn declared_references(&self) -> BTreeSet<String> {
        let mut declared = BTreeSet::new();
        for kind in &self.kinds {
            for reference in &kind.references {
                // Stored text: a member of the set of references.
                declared
                    .insert(format!("{} {} {}", kind.pattern, reference.field, reference.target));
            }
        }
        declared
    }
}
