//! The app's reads and writes, which are the same calls in every phase.
//!
//! **Invariant:** a write is applied only while the store's phase record has the phase for which it
//! was prepared. So an instance that is frozen in the middle of a call does no harm.

use std::collections::HashMap;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use idgen_dual::{Change, Dual, Either, Known, Moment, New, Old, Phase, Update};
use redis::{ToSingleRedisArg, Value};

use crate::kind::{Kind, NEW_ID, OWN_FIELDS, Reference, locator, script};
use crate::{Error, Record, RedisStore};

/// The changes to one hash.
#[derive(Default)]
struct Changes {
    set: Vec<(String, Vec<u8>)>,
    deleted: Vec<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Write {
    Insert,
    Update,
}

impl<O: Clone + FromStr + Display, N: Clone + FromStr + Display> RedisStore<O, N> {
    /// Stores a new record under `pattern` in one step, with the ids that the phase requires.
    /// `fields` are its plain values, and `references` pairs each reference field with its target.
    ///
    /// # Errors
    /// Returns an error if the server or a generator fails, or the phase is stale. Also fails if
    /// `fields` contains a reference, or the record would have no field at all.
    pub fn insert(
        &mut self,
        ids: &Dual<O, N>,
        pattern: &str,
        fields: &[(&str, impl ToSingleRedisArg)],
        references: &[(&str, &Record<O, N>)],
    ) -> Result<Record<O, N>, Error> {
        let kind = self.kind(pattern)?;
        check_plain_fields(&kind, fields.iter().map(|(field, _)| *field))?;
        if fields.is_empty() && references.is_empty() {
            return Err(Error::Invalid("Redis cannot store an empty hash; pass a field".into()));
        }

        self.in_stored_phase(ids, |store, moment| {
            let mut changes = Changes::default();
            for (field, value) in fields {
                changes.set.push(((*field).into(), value.to_redis_args().concat()));
            }
            for (field, target) in references {
                changes.refer(kind.reference(field)?, moment, Some(target))?;
            }

            let Known { old, new } = ids.mint_keyed()?;
            let new = new.map(|New(id)| id.to_string());
            changes.set.extend(new.clone().map(|id| (NEW_ID.into(), id.into())));
            let name = old.map(|Old(id)| id.to_string()).or(new).unwrap_or_default();

            let values = changes.set.iter().cloned();
            let values = values.map(|(field, value)| (field, Value::BulkString(value))).collect();
            let record = Record::new(Arc::clone(&kind), name, values, moment.phase())?;

            match store.write(&record, Write::Insert, moment.phase(), &changes)? {
                Some(false) => Err(Error::Refused(format!(
                    "{} already exists; check that the generator never repeats an id",
                    record.key
                ))),
                outcome => Ok(outcome.map(|_| record)),
            }
        })
    }

    /// Reads the record under `pattern` that has this old or new id.
    ///
    /// # Errors
    /// Returns an error if the server fails, or the key is not a hash. A stale phase matters only
    /// for a new id before `dual-write`.
    pub fn get(
        &mut self,
        ids: &Dual<O, N>,
        pattern: &str,
        id: impl Into<Known<O, N>>,
    ) -> Result<Option<Record<O, N>>, Error> {
        let kind = self.kind(pattern)?;
        ids.lookup(id)?.read(|id| self.read(&kind, &id, ids.phase()))
    }

    /// Reads the record that `field` of `record` refers to. Returns `None` if the reference is
    /// empty, or its target does not exist.
    ///
    /// # Errors
    /// Returns an error if the server fails, the phase is stale, or `field` is not a declared
    /// reference.
    pub fn follow(
        &mut self,
        ids: &Dual<O, N>,
        record: &Record<O, N>,
        field: &str,
    ) -> Result<Option<Record<O, N>>, Error> {
        let reference = record.kind.reference(field)?;
        let kind = self.kind(&reference.target)?;

        // A snapshot from an earlier phase may lack the id that counts now.
        let mut current = None;
        if record.phase != ids.phase() {
            current = self.read(&record.kind, &record.id, ids.phase())?;
        }

        let stored = current.as_ref().unwrap_or(record).reference_ids(reference)?;
        let Some(lookup) = ids.follow(stored)? else { return Ok(None) };
        lookup.read(|id| self.read(&kind, &id, ids.phase()))
    }

    /// Points the reference `field` of `record` at `target`, or clears it. Returns `false` if the
    /// record no longer exists. The snapshot `record` stays as it was read.
    ///
    /// # Errors
    /// Returns the same errors as [`follow`](Self::follow). Also fails if `target` is of another
    /// kind than declared, or was read before it got an id that the phase needs.
    pub fn set_reference(
        &mut self,
        ids: &Dual<O, N>,
        record: &Record<O, N>,
        field: &str,
        target: Option<&Record<O, N>>,
    ) -> Result<bool, Error> {
        let reference = record.kind.reference(field)?;
        self.in_stored_phase(ids, |store, moment| {
            let mut changes = Changes::default();
            changes.refer(reference, moment, target)?;
            store.write(record, Write::Update, moment.phase(), &changes)
        })
    }

    /// Deletes a record, and its entry in the index of new ids.
    ///
    /// # Errors
    /// Returns an error if the server fails.
    pub fn delete(&mut self, record: &Record<O, N>) -> Result<(), Error> {
        let mut call = record.kind.call(script!("lua/delete.lua"));
        call.arg(&record.name);
        self.server.request(|redis| call.exec(redis))
    }

    fn read(
        &mut self,
        kind: &Arc<Kind>,
        id: &Either<O, N>,
        phase: Phase,
    ) -> Result<Option<Record<O, N>>, Error> {
        let mut call = kind.call(script!("lua/get.lua"));
        call.arg(locator(id));
        let found: Option<(String, HashMap<String, Value>)> =
            self.server.request(|redis| call.query(redis))?;
        found.map(|(name, fields)| Record::new(Arc::clone(kind), name, fields, phase)).transpose()
    }

    /// Repeats `attempt` with a refreshed phase for as long as it returns `None`.
    fn in_stored_phase<T>(
        &mut self,
        ids: &Dual<O, N>,
        mut attempt: impl FnMut(&mut Self, Moment) -> Result<Option<T>, Error>,
    ) -> Result<T, Error> {
        loop {
            if let Some(outcome) = attempt(self, ids.moment()?)? {
                return Ok(outcome);
            }

            // A `Dual` for tests ignores the store's record, so another attempt would fail too.
            let record = ids.refresh(self)?;
            if ids.phase() != record.phase() && record == ids.refresh(self)? {
                return Err(Error::Invalid(
                    "the `Dual` does not follow the store's phase; use `Dual::connect`".into(),
                ));
            }
        }
    }

    /// Returns whether the write was applied, or `None` if the store has another phase.
    fn write(
        &mut self,
        record: &Record<O, N>,
        write: Write,
        phase: Phase,
        changes: &Changes,
    ) -> Result<Option<bool>, Error> {
        let mut call = record.kind.call(script!("lua/write.lua"));
        // Stored text: this part of a `PhaseRecord`.
        call.arg(self.phase_key()).arg(format!(" phase={phase} "));
        call.arg(&record.name).arg(write == Write::Insert);
        call.arg(changes.deleted.len()).arg(&changes.deleted).arg(&changes.set);

        let mut attempts = 0;
        let outcome: Option<bool> = self.server.request(|redis| {
            attempts += 1;
            call.query(redis)
        })?;

        // If an insert was sent again and finds its key, only the first answer was lost.
        let may_be_repeated = write == Write::Insert && attempts > 1;
        Ok(outcome.map(|is_applied| is_applied || may_be_repeated))
    }
}

impl Changes {
    fn refer<O: Clone + Display, N: Clone + Display>(
        &mut self,
        reference: &Reference,
        moment: Moment,
        target: Option<&Record<O, N>>,
    ) -> Result<(), Error> {
        let Update { old, new } = match target {
            None => moment.clear_reference(),
            Some(target) if target.kind.pattern == reference.target => {
                moment.set_reference(target.ids.clone())?
            }
            Some(target) => {
                return Err(Error::Invalid(format!(
                    "{} cannot refer to {}; pass a record of {}",
                    reference.field, target.key, reference.target
                )));
            }
        };

        // A hash needs no schema, so a new id can be erased in every phase. That leaves no stale
        // one for the backfill to ask about. In `contracted`, the old id would mislead a reader.
        self.add(&reference.field, old);
        self.add(&reference.new_field, new);
        Ok(())
    }

    fn add(&mut self, field: &str, change: Change<impl Display>) {
        match change {
            Change::Set(id) => self.set.push((field.into(), id.to_string().into())),
            Change::Erase | Change::Keep => self.deleted.push(field.into()),
        }
    }
}

fn check_plain_fields<'f>(
    kind: &Kind,
    mut fields: impl Iterator<Item = &'f str>,
) -> Result<(), Error> {
    match fields.find(|field| field.starts_with(OWN_FIELDS) || kind.reference(field).is_ok()) {
        Some(field) => Err(Error::Invalid(format!(
            "the field {field} of {} holds an id; pass a reference with its target, in `references`",
            kind.pattern
        ))),
        None => Ok(()),
    }
}
