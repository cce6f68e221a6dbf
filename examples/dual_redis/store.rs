//! Customers and orders in Redis, and the functions that the backfill needs.
//!
//! A record is a hash with the fields `old` and `new`. An order also has `customer_old` and
//! `customer_new`. A record's key never changes, and one hash for each kind leads from ids to keys.
//! One more key holds the phase record.

use std::fmt::Display;
use std::str::FromStr;

use idgen::dual::{
    BackfillStore, Change, Either, Known, New, Old, Page, PhaseStore, Stored, Update,
};
use idgen::prelude::*;
use redis::{Commands, Connection};

pub(crate) type Error = Box<dyn std::error::Error + Send + Sync>;
pub(crate) type Uuid = Id<UuidV4>;
pub(crate) type Flake = Id<Snowflake>;
pub(crate) type Pair = Known<Uuid, Flake>;

pub(crate) const CUSTOMER: &str = "customer";
pub(crate) const ORDER: &str = "order";

/// The fields of a record's own ids.
pub(crate) const OWN: [&str; 2] = ["old", "new"];
/// The fields of an order's reference.
pub(crate) const BUYER: [&str; 2] = ["customer_old", "customer_new"];

/// The conditional write. The keys are the record and its index. Each field has three arguments:
/// its name, the id that was read, and the id to store. An empty text stands for no id.
const REPLACE: &str = "
    if redis.call('EXISTS', KEYS[1]) == 0 then return 0 end
    for i = 1, 4, 3 do
        if (redis.call('HGET', KEYS[1], ARGV[i]) or '') ~= ARGV[i + 1] then return 0 end
    end
    for i = 1, 4, 3 do
        local field, id = ARGV[i], ARGV[i + 2]
        if id == '' then
            redis.call('HDEL', KEYS[1], field)
        else
            redis.call('HSET', KEYS[1], field, id)
            if field == 'old' or field == 'new' then redis.call('HSET', KEYS[2], id, KEYS[1]) end
        end
    end
    return 1";

/// The compare-and-set of the phase record. An empty text stands for no record.
const REPLACE_PHASE: &str = "
    if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[1], ARGV[2])
    return 1";

#[derive(Debug)]
pub(crate) struct Location {
    kind: &'static str,
    key: String,
    fields: [&'static str; 2],
}

pub(crate) struct Shop {
    redis: Connection,
    /// Begins every key, so that a run touches no other data.
    prefix: String,
}

impl Shop {
    pub(crate) fn connect(address: &str, prefix: &str) -> Result<Self, Error> {
        Ok(Self { redis: redis::Client::open(address)?.get_connection()?, prefix: prefix.into() })
    }

    /// Stores a new record, and returns its key.
    pub(crate) fn insert(&mut self, kind: &str, ids: Pair) -> Result<String, Error> {
        let key = self.key(kind, UuidV7::generate());
        self.put(kind, &key, ids, None)?;
        Ok(key)
    }

    /// Stores a whole record in one transaction.
    pub(crate) fn put(
        &mut self,
        kind: &str,
        key: &str,
        ids: Pair,
        buyer: Option<Pair>,
    ) -> Result<(), Error> {
        let mut write = redis::pipe();
        write.del(key);
        for (field, id) in filled(OWN, &ids) {
            write.hset(key, field, &id).hset(self.index(kind), &id, key);
        }
        for (field, id) in buyer.iter().flat_map(|ids| filled(BUYER, ids)) {
            write.hset(key, field, id);
        }
        Ok(write.atomic().exec(&mut self.redis)?)
    }

    /// An entry of the index may outlive its record, so `find` also reads the record.
    pub(crate) fn delete(&mut self, key: &str) -> Result<(), Error> {
        Ok(self.redis.del(key)?)
    }

    /// Changes both fields of an order's reference in one transaction.
    pub(crate) fn set_buyer(
        &mut self,
        key: &str,
        update: Update<Uuid, Flake>,
    ) -> Result<(), Error> {
        let mut write = redis::pipe();
        add_change(&mut write, key, BUYER[0], update.old);
        add_change(&mut write, key, BUYER[1], update.new);
        Ok(write.atomic().exec(&mut self.redis)?)
    }

    /// Reads two fields in one step.
    pub(crate) fn read(&mut self, key: &str, fields: [&str; 2]) -> Result<Pair, Error> {
        let (old, new) = redis::cmd("HMGET").arg(key).arg(&fields).query(&mut self.redis)?;
        Ok(Known { old: parse(old)?.map(Old), new: parse(new)?.map(New) })
    }

    pub(crate) fn key_of(
        &mut self,
        kind: &str,
        id: Either<Uuid, Flake>,
    ) -> Result<Option<String>, Error> {
        Ok(self.redis.hget(self.index(kind), id.to_string())?)
    }

    pub(crate) fn remove_everything(&mut self) -> Result<(), Error> {
        let pattern = format!("{}:*", self.prefix);
        let keys = self.redis.scan_match(pattern)?.collect::<Result<Vec<String>, _>>()?;
        keys.iter().try_for_each(|key| self.delete(key))
    }

    pub(crate) fn key(&self, kind: &str, name: impl Display) -> String {
        format!("{}:{kind}:{name}", self.prefix)
    }

    fn index(&self, kind: &str) -> String {
        self.key("index", kind)
    }

    /// Reads two fields for the backfill. Returns `None` if both are missing.
    fn stored(
        &mut self,
        location: Location,
    ) -> Result<Option<Stored<Location, Uuid, Flake>>, Error> {
        let ids = self.read(&location.key, location.fields)?;
        Ok((ids.old.is_some() || ids.new.is_some()).then_some(Stored { location, ids }))
    }
}

impl PhaseStore for Shop {
    fn read_phase(&mut self) -> Result<Option<String>, Error> {
        Ok(self.redis.get(self.key("migration", "phase"))?)
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Error> {
        let mut script = redis::cmd("EVAL");
        script.arg(REPLACE_PHASE).arg(1).arg(self.key("migration", "phase"));
        Ok(script.arg(read.unwrap_or_default()).arg(record).query(&mut self.redis)?)
    }
}

impl BackfillStore<Uuid, Flake> for Shop {
    type Location = Location;
    type Error = Error;

    fn page(&mut self, cursor: Option<&str>) -> Result<Page<Location, Uuid, Flake>, Error> {
        let mut scan = redis::cmd("SCAN");
        scan.arg(cursor.unwrap_or("0"));
        scan.arg("MATCH").arg(format!("{}:*", self.prefix)).arg("COUNT").arg(200);
        let (next, keys): (String, Vec<String>) = scan.query(&mut self.redis)?;

        let next = (next != "0").then_some(next);
        let mut page = Page { records: Vec::new(), references: Vec::new(), next };
        for key in keys {
            let is_kind = |kind: &&str| key.starts_with(&self.key(kind, ""));
            let Some(kind) = [CUSTOMER, ORDER].into_iter().find(is_kind) else { continue };
            page.records.extend(self.stored(Location { kind, key: key.clone(), fields: OWN })?);
            if kind == ORDER {
                page.references.extend(self.stored(Location { kind, key, fields: BUYER })?);
            }
        }
        Ok(page)
    }

    /// Every reference of this shop leads to a customer.
    fn find(
        &mut self,
        _reference: &Location,
        id: Either<Uuid, Flake>,
    ) -> Result<Option<Stored<Location, Uuid, Flake>>, Error> {
        let Some(key) = self.key_of(CUSTOMER, id)? else { return Ok(None) };
        self.stored(Location { kind: CUSTOMER, key, fields: OWN })
    }

    fn replace(&mut self, read: &Stored<Location, Uuid, Flake>, ids: &Pair) -> Result<bool, Error> {
        let Location { kind, key, fields } = &read.location;
        let mut script = redis::cmd("EVAL");
        script.arg(REPLACE).arg(2).arg(key).arg(self.index(kind));
        for ((field, before), after) in fields.iter().zip(texts(&read.ids)).zip(texts(ids)) {
            script.arg(field).arg(before).arg(after);
        }
        Ok(script.query(&mut self.redis)?)
    }
}

fn add_change(write: &mut redis::Pipeline, key: &str, field: &str, change: Change<impl ToString>) {
    match change {
        Change::Set(id) => _ = write.hset(key, field, id.to_string()),
        Change::Erase => _ = write.hdel(key, field),
        Change::Keep => {}
    }
}

/// The old and the new id as strings. The string of a missing id is empty.
fn texts(ids: &Pair) -> [String; 2] {
    let old = ids.old.map(|Old(id)| id.to_string());
    let new = ids.new.map(|New(id)| id.to_string());
    [old.unwrap_or_default(), new.unwrap_or_default()]
}

/// The fields that have an id, with its text.
fn filled<'a>(fields: [&'a str; 2], ids: &Pair) -> impl Iterator<Item = (&'a str, String)> {
    fields.into_iter().zip(texts(ids)).filter(|(_, id)| !id.is_empty())
}

fn parse<T: FromStr>(text: Option<String>) -> Result<Option<T>, T::Err> {
    text.map(|text| text.parse()).transpose()
}
