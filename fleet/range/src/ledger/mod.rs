//! Creates and updates the stored records of sequences, so that no number is reserved twice. These
//! rules are the same for every kind of store.
//!
//! **Invariant:** a write succeeds only if neither the record nor the store's incarnation has
//! changed since the record was read. (The incarnation is a string that changes whenever the store
//! may have lost writes.) A record's `next` only grows, with one exception: the process that
//! reserved the last range may give back the numbers that it has not issued.
//!
//! A *loss* means that the store has forgotten writes, as after a failover or a restored backup. A
//! sequence then *stops* until an operator sets or resumes it. A record's *term* is a random number
//! that changes when the sequence is created or set. A *sealed* record belongs to a store whose
//! sequences have moved to another. A *stride* is the subset of numbers that one store issues, such
//! as the odd ones.

mod folder;
mod kinds;
mod own;
mod reserving;
mod served;
mod setting;

use core::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use idgen_core::clock::{Clock, SystemClock};

use self::kinds::EarlierUse;
use crate::calendar::Zones;
use crate::error::{Error, Loss};
use crate::grant::Grant;
use crate::kind::Kind;
use crate::name::key;
use crate::options::Options;
use crate::record::{Decoded, Examined, History, Record, STORE_KEY, ServerReport, decode, encode};
use crate::run::{MAX_NUMBER, Run};
use crate::store::{Entry, SequenceStore};
use crate::stride::Stride;
use crate::update::{Decision, update};

/// The result of reading a sequence's record.
pub(crate) type Read = Result<Examined, Error>;

/// A store, with the settings by which this process changes its records.
///
/// If the store is an idgen server, [`served`](Self::served) returns the rules that apply instead.
pub(crate) struct Ledger {
    pub(crate) store: Arc<dyn SequenceStore>,
    pub(crate) options: Options,
    /// The clock by whose monotonic time grants expire.
    pub(crate) clock: Arc<dyn Clock>,
    zones: Zones,
    /// A state folder that may have held the sequences before `store` did.
    folder: Option<PathBuf>,
    /// Identifies the record under `STORE_KEY` that this process last read (its `History::term`),
    /// so that the process notices if that record is lost and created again. It is 0 before the
    /// first read. No other memory depends on the value, so relaxed ordering is enough.
    store_term: AtomicU64,
}

/// A request for a range, with what the process remembers of the sequence.
pub(crate) struct Request {
    /// The record as the process last saw it.
    pub(crate) last_seen: Record,
    /// The smallest number that is greater than every number the process has issued or buffered.
    pub(crate) floor: u64,
    /// The last buffered range, which the new range may extend.
    pub(crate) tail: Option<Run>,
    /// How many consecutive numbers the caller needs. With 0 the record is only checked, and the
    /// range is empty.
    pub(crate) needed: u64,
    /// How many numbers to reserve, if the limit allows.
    pub(crate) size: u64,
    /// Whether the buffer is refilled in the background, with no caller waiting.
    ///
    /// If an operator has set the sequence meanwhile, a prefetch reserves nothing. Suppose that it
    /// jumped from 100 to 1,000,000, and an idle process buffered numbers there. If the store then
    /// lost the jump, a recovery would continue a little above 100, and in time repeat that buffer.
    pub(crate) is_prefetch: bool,
}

impl Request {
    /// A request that reserves nothing, and only compares the record with the process's memory.
    pub(crate) const fn loss_check(last_seen: Record, floor: u64) -> Self {
        Self { last_seen, floor, tail: None, needed: 0, size: 0, is_prefetch: false }
    }
}

/// The answer to a [`Request`].
pub(crate) struct Reservation {
    /// The latest record. The process learns from it even if it got no numbers.
    pub(crate) record: Record,
    /// The numbers, or the reason for refusing them.
    pub(crate) grant: Result<Grant, Error>,
}

/// How an operator wants a sequence to continue.
#[derive(Clone, Copy)]
pub(crate) struct Setting<'a> {
    /// The next number to issue.
    pub(crate) next: u64,
    /// The kind, if the operator has named one.
    pub(crate) kind: Option<&'a Kind>,
    /// Whether the new stride may have numbers that the old one left to other stores.
    pub(crate) may_widen_stride: bool,
    /// Whether `next` may lie above the limit, which leaves the sequence exhausted.
    pub(crate) may_exhaust: bool,
    /// Whether `next` follows from the operator's answers in a recovery. After a restart of the
    /// server, it may then be the stored number.
    pub(crate) is_recovery: bool,
}

impl<'a> Setting<'a> {
    /// A setting that must stay within the stride and the limit.
    pub(crate) const fn new(next: u64, kind: Option<&'a Kind>) -> Self {
        Self { next, kind, may_widen_stride: false, may_exhaust: false, is_recovery: false }
    }
}

/// What causes a sequence to be created.
#[derive(Clone, Copy)]
pub(crate) enum Creator {
    /// An operator declares that the numbers are unused.
    Operator,
    /// A program asks for a name that the store does not have. The name is either new, or the store
    /// has lost its record.
    FirstUse,
}

impl Ledger {
    pub(crate) fn new(
        store: Arc<dyn SequenceStore>,
        options: Options,
        folder: Option<PathBuf>,
    ) -> Self {
        let clock = Arc::new(SystemClock);
        let zones = Zones::default();
        Self { store, options, clock, zones, folder, store_term: AtomicU64::new(0) }
    }

    /// Reads the record of a sequence. If this process must not reserve from the sequence, for
    /// example because it is stopped, the reason is returned along with the record.
    pub(crate) fn read(&self, name: &str) -> Read {
        match self.served() {
            Some(served) => served.read(name),
            None => self.examine(name, &self.store.read(&key(name))?),
        }
    }

    /// Reads the records of all sequences, and returns each with its key.
    pub(crate) fn read_all(&self) -> Result<Vec<(String, Read)>, Error> {
        // An unreadable record has no name, so its error shows the key instead.
        let keyed = |entry: Entry| (entry.key.clone(), self.examine(&entry.key, &entry));
        match self.served() {
            Some(served) => served.read_all(),
            None => Ok(self.entries()?.map(keyed).collect()),
        }
    }

    /// The entries of all sequences.
    pub(crate) fn entries(&self) -> Result<impl Iterator<Item = Entry>, Error> {
        Ok(self.store.entries()?.into_iter().filter(|entry| entry.key != STORE_KEY))
    }

    /// Decodes an entry into a record. The record comes with an error if this process must not
    /// reserve from it: the sequence is stopped, or its stride differs from the options.
    pub(crate) fn examine(&self, name: &str, entry: &Entry) -> Read {
        let record = match decode::<Record>(entry)? {
            Decoded::Intact(record) if key(&record.name) == entry.key => record,
            Decoded::Missing if entry.was_removed => {
                return Err(Error::stopped(name, Loss::Forgotten));
            }
            Decoded::Missing => return Err(Error::Unknown { name: name.into() }),
            // A move also seals a damaged record. The sequence must be repaired in the target.
            _ if History::from_entry(entry)?.is_some_and(|history| history.is_sealed()) => {
                return Err(Error::Moved);
            }
            _ => return Err(Error::stopped(name, Loss::Damaged)),
        };

        let loss = record.history.loss(&*self.store, entry);

        // A move takes precedence over a loss, and a loss over a mismatched stride.
        let refusal = if let Some(seal) = record.history.seal {
            Some(seal.refusal())
        } else if let Some(loss) = loss {
            Some(Error::stopped(&record.name, loss))
        } else {
            self.stride_mismatch(&record)
        };
        Ok(Examined { record, refusal })
    }

    /// Creates a sequence. Fails if the store shows signs of having forgotten sequences, and with
    /// `Creator::FirstUse` also if the store is unconfirmed.
    pub(crate) fn create(
        &self,
        name: &str,
        kind: &Kind,
        first: Option<u64>,
        creator: Creator,
    ) -> Result<Record, Error> {
        let record = self.update(&key(name), |entry| {
            match self.examine(name, entry) {
                Err(Error::Unknown { .. }) => {}
                Err(error) => return Err(error),
                Ok(Examined { refusal: Some(Error::Moved), .. }) => return Err(Error::Moved),
                Ok(_) => return Err(Error::Exists { name: name.into() }),
            }

            // On first use, 1 is only the default, and says nothing about the folder's numbers.
            let is_first_explicit =
                matches!(creator, Creator::Operator) || first.is_some_and(|first| first > 1);
            self.check_folder(name, if is_first_explicit { first } else { None })?;

            let history = match creator {
                Creator::Operator => History::begun_by_operator(entry)?,
                Creator::FirstUse => {
                    self.check_never_lost(name)?;
                    History::begun_by_first_use(entry)?
                }
            };

            // A deployment script that runs again after a loss would repeat its first number.
            let store = self.sync_store_record()?;
            if store.loss != Some(Loss::Unconfirmed) {
                store.check_complete(name)?;
            }

            // A cycle or a dated sequence must allow for numbers that were issued under this name
            // before: in a store that was emptied, or in the state folder. When it is given no first
            // number, `check_folder` fails if the folder has used the name.
            let folder_has_used_name = || self.check_folder(name, None).is_err();
            let may_be_in_use =
                kind.reuses_numbers() && (store.loss.is_some() || folder_has_used_name());
            let earlier_use = if may_be_in_use { EarlierUse::Possible } else { EarlierUse::None };

            let default_first = kind.as_cycle().map_or(1, |cycle| cycle.low);
            let next = first.unwrap_or(default_first);
            let plain = self.plain_record(name, next, None, history)?;
            check_within_limit(&plain)?;
            write(self.apply_kind(plain, kind, None, earlier_use)?)
        })?;

        // A move to another store may have begun during the write, and missed this record.
        self.check_unsealed()?;
        Ok(record)
    }

    /// Gives an unused range back, if it is the last reserved range and the store's record still
    /// equals `last_seen`.
    ///
    /// Comparing only `next` would be unsafe, because a write that has succeeded can still be
    /// retried. Suppose that this process gives back 50..100, which lowers `next` from 100 to 50.
    /// Another process reserves 50..100, so `next` is 100 again. A retry of the first write would
    /// now give back numbers that the other process is using.
    pub(crate) fn give_back(&self, last_seen: &Record, unused: Run) -> Result<Record, Error> {
        if self.served().is_some() {
            // A server takes no numbers back.
            return Ok(last_seen.clone());
        }

        self.update(&key(&last_seen.name), |entry| match self.examine(&last_seen.name, entry) {
            Ok(Examined { record, refusal: None })
                if record == *last_seen && record.next == unused.end() =>
            {
                let history = record.history.for_next_write(entry)?;
                write(Record { next: unused.first, history, ..record })
            }
            // The record has changed or is unreadable. The numbers become a gap, which is safe.
            _ => Ok(Decision::Keep(last_seen.clone())),
        })
    }

    /// Builds the record of a sequence that is being created or set. The stride and the limit come
    /// from the options, or else from `old`.
    fn plain_record(
        &self,
        name: &str,
        next: u64,
        old: Option<&Record>,
        history: History,
    ) -> Result<Record, Error> {
        let stride = self.options.stride.or(old.map(Record::stride)).unwrap_or(Stride::ALL);
        let limit = self.options.limit.or(old.map(|old| old.limit)).unwrap_or(MAX_NUMBER);
        let next = stride.round_up(next);

        if limit > MAX_NUMBER {
            let why = format!("the limit {limit} is too large; the maximum is {MAX_NUMBER}");
            return Err(Error::BadValue { why });
        }

        Ok(Record {
            name: name.into(),
            next,
            first: next,
            step: NonZeroU64::new(stride.step()).unwrap_or(NonZeroU64::MIN),
            has_stride: self.options.stride.is_some() || old.is_some_and(|old| old.has_stride),
            limit,
            has_limit: self.options.limit.is_some() || old.is_some_and(|old| old.has_limit),
            kind: Kind::Plain,
            granted: Vec::new(),
            undo: None,
            history,
            server_report: ServerReport::default(),
        })
    }

    /// The error for a record whose stride differs from this process's options.
    fn stride_mismatch(&self, record: &Record) -> Option<Error> {
        let name = &record.name;
        let stored = record.stride();
        let wanted = self.options.stride?;
        if wanted == stored || record.kind.reuses_numbers() {
            return None;
        }

        let why = format!(
            "the sequence '{name}' has the stride {stored} in this store, not {wanted}; correct the \
             stride or the address; only if the two strides share no number, use a separate \
             store for each, or numbers repeat. To change this store's stride, set the sequence"
        );
        Some(Error::BadValue { why })
    }

    fn update<T>(
        &self,
        key: &str,
        decide: impl Fn(&Entry) -> Result<Decision<T>, Error>,
    ) -> Result<T, Error> {
        update(&*self.store, key, self.options.timeout, decide)
    }
}

/// Fails if a new plain record has no number to issue.
fn check_within_limit(Record { name, next, limit, .. }: &Record) -> Result<(), Error> {
    if next > limit {
        let why = format!(
            "the number {next} is above the limit of the sequence '{name}', which is {limit}"
        );
        return Err(Error::BadValue { why });
    }
    Ok(())
}

/// The decision to store this record, and to return it.
fn write(record: Record) -> Result<Decision<Record>, Error> {
    Ok(Decision::Write(encode(&record)?, record))
}
