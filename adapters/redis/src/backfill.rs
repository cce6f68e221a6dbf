//! The pages, lookups and conditional writes of the backfill. Each is one script per kind of record.

use std::fmt::{self, Display};
use std::str::FromStr;
use std::sync::Arc;

use idgen_dual::{BackfillStore, Either, Known, New, Old, Page, Phase, Stored};
use redis::{Cmd, InfoDict};

use crate::kind::{Kind, OWN_KEYS, locator, script};
use crate::{Error, RedisStore};

/// The place of a record's own ids, or of one of its references.
#[derive(Clone)]
pub struct Location {
    kind: Arc<Kind>,
    name: String,
    /// An index into the kind's references, or `None` for the record's own ids.
    reference: Option<usize>,
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(reference) = self.reference {
            write!(f, "`{}` in ", self.kind.references[reference].field)?;
        }
        f.write_str(&self.kind.key(&self.name))
    }
}

type Entry<O, N> = Stored<Location, O, N>;

impl<O, N> BackfillStore<O, N> for RedisStore<O, N>
where
    O: FromStr + Display + PartialEq,
    N: FromStr + Display,
{
    type Location = Location;
    type Error = Error;

    fn page(&mut self, cursor: Option<&str>) -> Result<Page<Location, O, N>, Error> {
        if cursor.is_none() {
            self.check_references()?;
        }
        let (keys, next) = self.scan(cursor, ["MATCH", &self.glob()?])?;

        let mut names = vec![Vec::new(); self.kinds.len()];
        let keys = keys.iter().filter_map(|key| str::from_utf8(key).ok());
        for key in keys.filter(|key| !key.starts_with(OWN_KEYS)) {
            // A key with a new id is from `contracted`, where no pass runs.
            let found = self.kinds.iter().enumerate().find_map(|(place, kind)| {
                let name = kind.name_in(key).filter(|name| !name.is_empty())?;
                name.parse::<O>().is_ok().then_some((place, name))
            });
            if let Some((place, name)) = found {
                names[place].push(name);
            }
        }

        let mut page = Page { records: Vec::new(), references: Vec::new(), next };
        for (kind, mut names) in self.kinds.clone().iter().zip(names) {
            // SCAN can return a key twice.
            names.sort_unstable();
            names.dedup();
            if !names.is_empty() {
                self.read_entries(kind, &names, &mut page)?;
            }
        }
        Ok(page)
    }

    fn find(
        &mut self,
        reference: &Location,
        id: Either<O, N>,
    ) -> Result<Option<Entry<O, N>>, Error> {
        Ok(self.find_many(vec![(reference, id)])?.pop().flatten())
    }

    fn replace(&mut self, read: &Entry<O, N>, ids: &Known<O, N>) -> Result<bool, Error> {
        Ok(self.write_batch([(read, ids)])? == 1)
    }

    fn find_many(
        &mut self,
        lookups: Vec<(&Location, Either<O, N>)>,
    ) -> Result<Vec<Option<Entry<O, N>>>, Error> {
        let mut answers = Vec::from_iter(lookups.iter().map(|_| None));
        for kind in self.kinds.clone() {
            let mut call = kind.call(script!("lua/find.lua"));
            let mut asked = Vec::new();
            for ((location, id), answer) in lookups.iter().zip(&mut answers) {
                let reference = location.reference.map(|place| &location.kind.references[place]);
                if reference.is_some_and(|reference| reference.target == kind.pattern) {
                    call.arg(locator(id));
                    asked.push(answer);
                }
            }
            if asked.is_empty() {
                continue;
            }

            let found: Vec<(Option<String>, Option<String>)> =
                self.server.request(|redis| call.query(redis))?;
            for (answer, (name, new)) in asked.into_iter().zip(found) {
                let Some(name) = name else { continue };
                let ids = kind.own_ids(&name, new.as_deref())?;
                let location = Location { kind: Arc::clone(&kind), name, reference: None };
                *answer = Some(Stored { location, ids });
            }
        }
        Ok(answers)
    }

    fn replace_many(&mut self, writes: &[(&Entry<O, N>, Known<O, N>)]) -> Result<u64, Error> {
        self.write_batch(writes.iter().map(|(read, ids)| (*read, ids)))
    }

    fn prepare_for(&mut self, phase: Phase) -> Result<(), Error> {
        match phase {
            Phase::OldWritesStopped => {
                self.check_fields()?;
                self.record_references()
            }
            Phase::Contracted => self.check_fields(),
            _ => self.forget_references(),
        }
    }
}

impl<O: FromStr + Display + PartialEq, N: FromStr + Display> RedisStore<O, N> {
    /// Returns the keys of one SCAN with the option `filter`, and the cursor of the next.
    pub(crate) fn scan(
        &mut self,
        cursor: Option<&str>,
        filter: [&str; 2],
    ) -> Result<(Vec<Vec<u8>>, Option<String>), Error> {
        let parts = cursor.map(|cursor| {
            cursor.split_once(' ').ok_or_else(|| {
                Error::Invalid("the cursor is not from this store; begin another pass".into())
            })
        });
        let (earlier_run, position) = parts.transpose()?.unzip();

        let mut requests = redis::pipe();
        requests.cmd("INFO").arg("server");
        requests.cmd("SCAN").arg(position.unwrap_or("0"));
        requests.arg(&filter).arg("COUNT").arg(self.page_size.get());
        let (info, (next, keys)): (InfoDict, (String, Vec<Vec<u8>>)) =
            self.server.request(|redis| requests.query(redis))?;

        // After a restart or a failover, the keys are in another order, and the position would skip
        // some. So the pass begins again.
        let run: String = info.get("run_id").unwrap_or_default();
        if earlier_run.is_some_and(|earlier| earlier != run) {
            return Ok((Vec::new(), Some(format!("{run} 0"))));
        }
        Ok((keys, (next != "0").then(|| format!("{run} {next}"))))
    }

    /// Returns a glob for the prefix that all patterns share.
    fn glob(&self) -> Result<String, Error> {
        let Some(first) = self.kinds.first() else {
            return Err(Error::Invalid("the store has no key patterns; call `records`".into()));
        };

        let mut glob = String::new();
        for (start, character) in first.prefix.char_indices() {
            let shared = &first.prefix[..start + character.len_utf8()];
            if !self.kinds.iter().all(|kind| kind.prefix.starts_with(shared)) {
                break;
            }
            if r"*?[]\".contains(character) {
                glob.push('\\');
            }
            glob.push(character);
        }
        Ok(glob + "*")
    }

    /// Adds the records with these names to the page, and their references.
    fn read_entries(
        &mut self,
        kind: &Arc<Kind>,
        names: &[&str],
        page: &mut Page<Location, O, N>,
    ) -> Result<(), Error> {
        let width = 2 * kind.references.len();
        let mut call = kind.call(script!("lua/page.lua"));
        call.arg(width);
        for reference in &kind.references {
            call.arg(&reference.field).arg(&reference.new_field);
        }
        call.arg(names);
        let values: Vec<Option<String>> = self.server.request(|redis| call.query(redis))?;

        for (&name, values) in names.iter().zip(values.chunks_exact(1 + width)) {
            let Some(new) = &values[0] else { continue };
            let at = |reference| Location { kind: Arc::clone(kind), name: name.into(), reference };
            page.records.push(Stored { location: at(None), ids: kind.own_ids(name, Some(new))? });

            let (pairs, _) = values[1..].as_chunks();
            for (place, (reference, pair)) in kind.references.iter().zip(pairs).enumerate() {
                let ids =
                    kind.reference_ids(name, reference, pair.each_ref().map(Option::as_deref))?;
                if ids.old.is_some() || ids.new.is_some() {
                    page.references.push(Stored { location: at(Some(place)), ids });
                }
            }
        }
        Ok(())
    }

    /// Sends the writes in one pipeline, and returns how many were applied.
    fn write_batch<'w>(
        &mut self,
        writes: impl IntoIterator<Item = (&'w Entry<O, N>, &'w Known<O, N>)>,
    ) -> Result<u64, Error>
    where
        O: 'w,
        N: 'w,
    {
        // One call for each pair of fields, with the first location that it writes to.
        let mut calls: Vec<(&Location, Cmd)> = Vec::new();
        for (read, ids) in writes {
            let location = &read.location;
            let known = calls.iter().position(|(other, _)| other.has_fields_of(location));
            let place = known.unwrap_or_else(|| {
                calls.push((location, location.write_call()));
                calls.len() - 1
            });
            let call = calls[place].1.arg(&location.name);

            match (&read.ids.new, &ids.new) {
                _ if location.reference.is_some() => call.arg(texts(&read.ids)).arg(texts(ids)),
                (None, Some(New(id))) if ids.old == read.ids.old => call.arg(id.to_string()),
                _ => {
                    return Err(Error::Refused(format!(
                        "{location:?} was created in contracted, and its key cannot change; delete \
                         the phase record, and import contracted"
                    )));
                }
            };
        }

        let mut requests = redis::pipe();
        for (_, call) in calls {
            requests.add_command(call);
        }
        if requests.is_empty() {
            return Ok(0);
        }
        let counts: Vec<u64> = self.server.request(|redis| requests.query(redis))?;
        Ok(counts.iter().sum())
    }
}

impl Location {
    fn has_fields_of(&self, other: &Self) -> bool {
        self.reference == other.reference && self.kind.pattern == other.kind.pattern
    }

    fn write_call(&self) -> Cmd {
        let Some(place) = self.reference else {
            return self.kind.call(script!("lua/complete.lua"));
        };
        let reference = &self.kind.references[place];
        let mut call = self.kind.call(script!("lua/repair.lua"));
        call.arg(&reference.field).arg(&reference.new_field);
        call
    }
}

/// Returns the old and the new id as strings, which are empty for a missing id.
fn texts<O: Display, N: Display>(ids: &Known<O, N>) -> (String, String) {
    let old = ids.old.as_ref().map(|Old(id)| id.to_string());
    let new = ids.new.as_ref().map(|New(id)| id.to_string());
    (old.unwrap_or_default(), new.unwrap_or_default())
}
