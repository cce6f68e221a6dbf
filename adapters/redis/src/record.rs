//! A record as the app has read or inserted it.

use std::collections::HashMap;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Arc;

use idgen_dual::{Either, Known, Moment, Phase};
use redis::{FromRedisValue, Value};

use crate::Error;
use crate::kind::{Kind, NEW_ID, Reference};

/// A snapshot of one hash, with its ids.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Record<O, N> {
    /// The id to give to clients: the old one through `verified`, and then the new one.
    pub id: Either<O, N>,
    /// All of the record's ids.
    pub ids: Known<O, N>,
    /// The key, which never changes. Use it for your own commands on fields other than references.
    pub key: String,
    pub(crate) kind: Arc<Kind>,
    pub(crate) name: String,
    /// The instance's phase just before the snapshot was taken.
    pub(crate) phase: Phase,
    fields: HashMap<String, Value>,
}

impl<O, N> Record<O, N> {
    /// Returns a field as any type of the `redis` crate. Ask for an `Option` if it may be missing.
    /// To read a reference, call [`follow`](crate::RedisStore::follow) instead.
    ///
    /// # Errors
    /// Returns an error if the value does not have that type.
    pub fn field<T: FromRedisValue>(&self, field: &str) -> Result<T, Error> {
        read(&self.fields, &self.key, field)
    }
}

impl<O: Clone + FromStr + Display, N: Clone + FromStr + Display> Record<O, N> {
    pub(crate) fn new(
        kind: Arc<Kind>,
        name: String,
        fields: HashMap<String, Value>,
        phase: Phase,
    ) -> Result<Self, Error> {
        let key = kind.key(&name);
        let new: Option<String> = read(&fields, &key, NEW_ID)?;
        let ids: Known<O, N> = kind.own_ids(&name, new.as_deref())?;

        // A record's own ids are valid in every phase, even if the phase prefers one that it lacks.
        let id = Moment::of(phase).choose(ids.clone());
        let id = id.or(ids.old.clone().map(Either::Old)).or(ids.new.clone().map(Either::New));
        let id = id.ok_or_else(|| Error::Invalid(format!("{key} has an empty id; use another")))?;
        Ok(Self { id, ids, key, kind, name, phase, fields })
    }

    pub(crate) fn reference_ids(&self, reference: &Reference) -> Result<Known<O, N>, Error> {
        let old: Option<String> = self.field(&reference.field)?;
        let new: Option<String> = self.field(&reference.new_field)?;
        self.kind.reference_ids(&self.name, reference, [old.as_deref(), new.as_deref()])
    }
}

fn read<T: FromRedisValue>(
    fields: &HashMap<String, Value>,
    key: &str,
    field: &str,
) -> Result<T, Error> {
    T::from_redis_value_ref(fields.get(field).unwrap_or(&Value::Nil))
        .map_err(|error| Error::Invalid(format!("cannot read the field {field} of {key}: {error}")))
}
