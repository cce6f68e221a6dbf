//! The description of one migration's records, and its phase record.

use std::fmt;
use std::marker::PhantomData;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use idgen_dual::PhaseStore;
use redis::{Client, IntoConnectionInfo};

use crate::Error;
use crate::kind::{Kind, OWN_FIELDS, OWN_KEYS, Reference};
use crate::server::Server;

const PAGE_SIZE: NonZeroU32 = NonZeroU32::new(500).unwrap();

/// The compare-and-set of the phase record. An empty string stands for no record.
const REPLACE_PHASE: &str = "
    if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[1], ARGV[2])
    return 1";

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// The records of one migration on one Redis, and its phase record. `O` is the type of the old ids,
/// and `N` of the new. Ids are stored as they are displayed.
///
/// It is the store for `Dual::connect` and the `Operator`, and has the app's reads and writes. Its
/// calls block. It connects on first use and after a failure, and each clone has its own connection,
/// so give each thread a clone. The [overview](crate) has an example.
#[derive(Clone)]
pub struct RedisStore<O, N> {
    pub(crate) server: Server,
    name: String,
    /// The longest pattern first, because a key belongs to the first that matches.
    pub(crate) kinds: Vec<Arc<Kind>>,
    /// The fields whose values only look like ids.
    pub(crate) ignored: Vec<String>,
    pub(crate) page_size: NonZeroU32,
    ids: PhantomData<fn() -> (O, N)>,
}

impl<O, N> RedisStore<O, N> {
    /// Creates the store of the migration `name`, without any records yet. The name is part of the
    /// keys of the phase record and the indexes, so all instances and jobs must use the same one.
    ///
    /// # Errors
    /// Returns an error if the address is malformed. This call does not connect.
    pub fn new(address: impl IntoConnectionInfo, name: &str) -> Result<Self, Error> {
        let client = Client::open(address).map_err(|error| {
            Error::Invalid(format!("cannot use the address of Redis: {error}; write redis://HOST"))
        })?;
        Ok(Self {
            server: Server::new(client),
            name: name.into(),
            kinds: Vec::new(),
            ignored: Vec::new(),
            page_size: PAGE_SIZE,
            ids: PhantomData,
        })
    }

    /// Adds the records whose keys match `pattern`, such as `order:{id}`. A key matches only if its
    /// `{id}` part parses as an id.
    ///
    /// # Errors
    /// Returns an error unless the pattern contains `{id}` once.
    pub fn records(mut self, pattern: &str) -> Result<Self, Error> {
        self.add_kind(pattern)?;
        Ok(self)
    }

    /// Declares that `field` of the records under `pattern` holds the id of a record under `target`.
    /// Both kinds of [records](Self::records) are added too.
    ///
    /// # Errors
    /// Returns an error if a pattern is malformed, or the field is already declared.
    pub fn references(mut self, pattern: &str, field: &str, target: &str) -> Result<Self, Error> {
        self.add_kind(target)?;
        let kind = self.add_kind(pattern)?;
        if field.starts_with(OWN_FIELDS) || kind.reference(field).is_ok() {
            return Err(Error::Invalid(format!(
                "the field {field} of {pattern} is already in use; declare each of the app's \
                 references once"
            )));
        }

        kind.references.push(Reference::new(field, target));
        Ok(self)
    }

    /// Declares that the fields with this name are not references, although their values can equal
    /// an old id, as a quantity can equal a serial key. Otherwise `advance` stops in `swapped`.
    #[must_use]
    pub fn ignore_field(mut self, field: &str) -> Self {
        self.ignored.push(field.into());
        self
    }

    /// Sets how long a connection attempt or a request may take. The default is 3 seconds. Keep it
    /// below half the staleness limit.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.server = self.server.clone();
        self.server.timeout = timeout;
        self
    }

    /// Sets how many keys the backfill scans for a page. The default is 500. Redis serves no other
    /// client while it works on a page's batch.
    #[must_use]
    pub fn page_size(self, keys: NonZeroU32) -> Self {
        Self { page_size: keys, ..self }
    }

    fn add_kind(&mut self, pattern: &str) -> Result<&mut Kind, Error> {
        let place = match self.kinds.iter().position(|kind| kind.pattern == pattern) {
            Some(place) => place,
            None => {
                let place = self.kinds.partition_point(|kind| kind.pattern.len() >= pattern.len());
                self.kinds.insert(place, Arc::new(Kind::new(&self.name, pattern)?));
                place
            }
        };
        Ok(Arc::make_mut(&mut self.kinds[place]))
    }

    pub(crate) fn kind(&self, pattern: &str) -> Result<Arc<Kind>, Error> {
        self.kinds.iter().find(|kind| kind.pattern == pattern).cloned().ok_or_else(|| {
            Error::Invalid(format!("the store has no pattern '{pattern}'; add it with `records`"))
        })
    }

    pub(crate) fn phase_key(&self) -> String {
        // Stored text: the key of the phase record.
        format!("{OWN_KEYS}{}:phase", self.name)
    }

    pub(crate) fn references_key(&self) -> String {
        // Stored text: the key of the set of references.
        format!("{OWN_KEYS}{}:references", self.name)
    }
}

impl<O, N> PhaseStore for RedisStore<O, N> {
    fn read_phase(&mut self) -> Result<Option<String>, Cause> {
        let mut get = redis::cmd("GET");
        get.arg(self.phase_key());
        Ok(self.server.request(|redis| get.query(redis))?)
    }

    fn replace_phase(&mut self, read: Option<&str>, record: &str) -> Result<bool, Cause> {
        let mut call = redis::cmd("EVAL");
        call.arg(REPLACE_PHASE).arg(1).arg(self.phase_key());
        call.arg(read.unwrap_or_default()).arg(record);
        Ok(self.server.request(|redis| call.query(redis))?)
    }
}

impl<O, N> fmt::Debug for RedisStore<O, N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let patterns = Vec::from_iter(self.kinds.iter().map(|kind| &kind.pattern));
        f.debug_struct("RedisStore")
            .field("name", &self.name)
            .field("patterns", &patterns)
            .finish_non_exhaustive()
    }
}
