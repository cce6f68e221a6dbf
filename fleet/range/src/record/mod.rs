//! The stored records. Each is one line: a JSON object, a space, and the object's CRC-32.
//!
//! A *stride* is the subset of numbers that one store issues, such as the odd ones. A record's *term*
//! changes when the sequence is created, or set by an operator. A *seal* marks a record in a move to
//! another store. A cycle's numbers become free for reuse in *slices*, each after a *wait*.

mod described;
mod history;

use core::num::NonZeroU64;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::calendar::POSITIONS_PER_DATE;
use crate::cycle::SLICES;
use crate::error::Error;
use crate::kind::Kind;
use crate::store::Entry;
use crate::stride::Stride;
pub(crate) use described::{ServerReport, unexpected_answer};
pub(crate) use history::{History, Incarnation, Seal};

/// The version of the record format. Raise it if an older program would misread new records.
const FORMAT: u32 = 1;

/// The format of a record that has a [`Seal`]. Programs that know no seals refuse this format.
const SEALED_FORMAT: u32 = 2;

/// The format of a record whose [`Kind`] is not plain, with or without a seal.
const KIND_FORMAT: u32 = 3;

/// The key of the *store's own record*: an extra record that tells whether whole sequences may have
/// been lost. No sequence has this key, because their keys end with a hash.
pub(crate) const STORE_KEY: &str = "store";

/// The record of a sequence.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(crate) name: String,
    /// The first number that no process has reserved. If the kind reuses numbers, this and `first`
    /// are positions: see the modules `cycle` and `calendar`.
    pub(crate) next: u64,
    /// The value of `next` when the sequence was created, or last set or restored. When a process
    /// gives unused numbers back, `next` goes down again, but never below this value.
    pub(crate) first: u64,
    pub(crate) step: NonZeroU64,
    /// Whether a stride (such as "odd numbers only") was ever chosen. If not, `step` has its
    /// default of 1.
    pub(crate) has_stride: bool,
    /// The greatest number that may be issued.
    pub(crate) limit: u64,
    /// Whether a limit was ever chosen.
    ///
    /// A process needs this flag when it reads a higher `limit` than it saw before. If the flag is
    /// set, an operator has raised the limit. If not, the store has lost the write that set the
    /// limit, and `limit` is back at its default.
    #[serde(default)]
    pub(crate) has_limit: bool,
    #[serde(default, skip_serializing_if = "Kind::is_plain")]
    pub(crate) kind: Kind,
    /// For each slice of a cycle, the store's time of the last grant in seconds since 1970, or 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) granted: Vec<u64>,
    /// What the operator can still take back. It is cleared once numbers are reserved. Earlier
    /// versions of idgen do not know the field, so their writes drop it too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) undo: Option<Undo>,
    #[serde(flatten)]
    pub(crate) history: History,
    /// Empty, unless the record stands in for one that a server has described.
    #[serde(skip)]
    pub(crate) server_report: ServerReport,
}

/// A record that was just read.
pub(crate) struct Examined {
    pub(crate) record: Record,
    /// Why this process must not reserve from the record, for example because it is stopped.
    pub(crate) refusal: Option<Error>,
}

impl Examined {
    /// The record, or the reason why this process must not reserve from it.
    pub(crate) fn into_usable(self) -> Result<Record, Error> {
        match self.refusal {
            Some(refusal) => Err(refusal),
            None => Ok(self.record),
        }
    }
}

/// What an operator can still take back of the last step, because nothing was issued since.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Undo {
    /// The record was lost, and is plain only because no kind was named.
    Kind,
    /// A cycle waits for a loss that is unproven. This was its state before the wait.
    Wait(SavedCycle),
}

/// The fields of a cycle's [`Record`] that a wait overwrites. They are stored as an array.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, u64, Vec<u64>)", into = "(u64, u64, Vec<u64>)")]
pub(crate) struct SavedCycle {
    pub(crate) next: u64,
    pub(crate) first: u64,
    pub(crate) granted: Vec<u64>,
}

impl From<(u64, u64, Vec<u64>)> for SavedCycle {
    fn from((next, first, granted): (u64, u64, Vec<u64>)) -> Self {
        Self { next, first, granted }
    }
}

impl From<SavedCycle> for (u64, u64, Vec<u64>) {
    fn from(saved: SavedCycle) -> Self {
        (saved.next, saved.first, saved.granted)
    }
}

impl Record {
    pub(crate) const fn stride(&self) -> Stride {
        Stride::through(self.next, self.step.get())
    }

    /// The number at the position `next`.
    pub(crate) fn next_number(&self) -> u64 {
        if let Some(cycle) = self.kind.as_cycle() {
            return cycle.number(self.next);
        }
        match self.kind {
            Kind::Dated { .. } => self.next % POSITIONS_PER_DATE,
            _ => self.next,
        }
    }

    /// Whether the fields of the kind have values that this program could have written.
    pub(crate) fn is_valid(&self) -> bool {
        let slices = if matches!(self.kind, Kind::Cycle { .. }) { SLICES } else { 0 };
        self.kind.check().is_ok() && self.granted.len() == slices
    }

    /// The lowest `next` that a later record may have, if the process has used numbers below
    /// `high_water_mark`. Only a plain sequence takes unused numbers back; in the other kinds,
    /// `next` never falls.
    fn lowest_later_next(&self, high_water_mark: u64) -> u64 {
        if self.kind.is_plain() { high_water_mark } else { high_water_mark.max(self.next) }
    }

    /// Returns whether this record, just read from the store, shows that writes were lost.
    ///
    /// `last_seen` is the record as the process saw it earlier. `high_water_mark` is the smallest
    /// number that is greater than every number the process has issued or buffered.
    pub(crate) fn shows_lost_writes(&self, last_seen: &Self, high_water_mark: u64) -> bool {
        if self.kind != last_seen.kind {
            // A kind is final, unless it was guessed for a lost record and an operator corrects it.
            let was_corrected = last_seen.undo == Some(Undo::Kind) && self.history.by_operator;
            return !was_corrected;
        }

        let high_water_mark = last_seen.lowest_later_next(high_water_mark);
        let went_back = self.next < high_water_mark.max(last_seen.first);
        let was_recreated = self.history.is_recreated(last_seen.history.term);

        // A later term begins above all earlier ranges, unless the store has forgotten them.
        let was_set_too_low =
            self.history.term != last_seen.history.term && self.first < high_water_mark;

        // A stride or a limit that was chosen never returns to the unchosen default.
        let lost_stride = !self.has_stride && self.step != last_seen.step;
        let lost_limit = !self.has_limit && self.limit > last_seen.limit;

        went_back || was_recreated || was_set_too_low || lost_stride || lost_limit
    }

    /// Repairs the loss that [`shows_lost_writes`](Self::shows_lost_writes) detects: restores the
    /// stride and the limit, and moves `next` above the numbers that this process has issued or
    /// buffered.
    pub(crate) fn repair_from_memory(&mut self, last_seen: &Self, high_water_mark: u64) {
        self.undo = None;
        if self.kind != last_seen.kind {
            if !self.kind.is_plain() {
                // An operator has given the lost record another kind, whose positions differ.
                return;
            }
            // The record was lost, and then created again as a plain one. Go back to the remembered
            // kind. If that counts positions, the plain `next` means nothing; it is raised from 0
            // below.
            let next = if last_seen.kind.reuses_numbers() { 0 } else { self.next };
            *self = Self { next, history: self.history.clone(), ..last_seen.clone() };
        }

        let stride = if self.has_stride { self.stride() } else { last_seen.stride() };
        if !self.has_stride {
            self.step = last_seen.step;
            self.has_stride = last_seen.has_stride;
        }

        // We cannot tell whether the store's record or `last_seen` is newer, so keep the lower limit.
        self.limit = self.limit.min(last_seen.limit);
        self.has_limit |= last_seen.has_limit;

        let high_water_mark = last_seen.lowest_later_next(high_water_mark);
        self.next = stride.round_up(self.next.max(high_water_mark).max(last_seen.first));
        self.first = self.next;
    }

    /// Adds the waits that another store has recorded for the same cycle.
    pub(crate) fn merge_waits(&mut self, other: &Self) {
        self.undo = None;
        for (time, &other) in self.granted.iter_mut().zip(&other.granted) {
            *time = other.max(*time);
        }

        let is_cycle = !self.granted.is_empty();
        if is_cycle && !other.history.is_sealed() {
            // The other store is live, and may have issued the rest of the present slice. With
            // `first == next`, the next grant checks that slice's wait again.
            self.first = self.next;
        }
    }

    /// Fails if `wanted` has numbers that this record's stride leaves to other stores.
    pub(crate) fn check_stride(&self, wanted: Stride) -> Result<(), Error> {
        if self.stride().contains(wanted) {
            return Ok(());
        }
        Err(Error::WiderStride { name: self.name.clone(), old: self.stride(), wanted })
    }

    /// How many numbers are not yet reserved, in this lap or period if the kind has any.
    pub(crate) fn remaining(&self) -> u64 {
        let left = match self.limit.checked_sub(self.next_number()) {
            Some(room) => room / self.step + 1,
            None => 0,
        };
        left.saturating_add(self.server_report.buffered)
    }

    /// The number just before `next`, which is the greatest that may have been issued. Returns
    /// `None` if that number would be below 1, or the kind reuses numbers.
    pub(crate) fn last(&self) -> Option<u64> {
        let step = self.step.get();
        if self.kind.reuses_numbers() || self.next <= step {
            return None;
        }
        Some(self.next - step)
    }
}

/// What a store keeps under a key.
pub(crate) trait Stored: Serialize {
    /// The earliest format that can express the fields.
    fn format(&self) -> u32;
}

impl Stored for History {
    fn format(&self) -> u32 {
        if self.seal.is_some() { SEALED_FORMAT } else { FORMAT }
    }
}

impl Stored for Record {
    fn format(&self) -> u32 {
        if self.kind.is_plain() { self.history.format() } else { KIND_FORMAT }
    }
}

/// The content of an entry.
pub(crate) enum Decoded<T> {
    Missing,
    Damaged,
    Intact(T),
}

#[derive(Serialize, Deserialize)]
struct Versioned<T> {
    format: u32,
    #[serde(flatten)]
    fields: T,
}

pub(crate) fn encode(fields: &impl Stored) -> Result<String, Error> {
    let versioned = Versioned { format: fields.format(), fields };
    let json = serde_json::to_string(&versioned).map_err(Error::unavailable)?;
    Ok(with_checksum(&json))
}

/// Parses an entry. Only a newer format is an error. Anything else that cannot be parsed is
/// [`Decoded::Damaged`], which stops the sequence.
pub(crate) fn decode<T: DeserializeOwned>(entry: &Entry) -> Result<Decoded<T>, Error> {
    let Some(text) = &entry.text else { return Ok(Decoded::Missing) };
    let Some(json) = verified(text) else { return Ok(Decoded::Damaged) };

    // With the `Option`, the format can be read even if the other fields do not fit `T`.
    let Ok(Versioned { format, fields }) = serde_json::from_str::<Versioned<Option<T>>>(json)
    else {
        return Ok(Decoded::Damaged);
    };
    // Formats 2 and 3 promise a seal and a kind. If the checksum is right but this program cannot
    // parse that field, assume that a later version wrote it.
    let is_understood = match format {
        ..FORMAT => return Ok(Decoded::Damaged),
        FORMAT => true,
        SEALED_FORMAT => has_seal(json),
        KIND_FORMAT => has_kind(json),
        _ => false,
    };
    if !is_understood {
        return Err(Error::NewerFormat { key: entry.key.clone(), format });
    }

    Ok(fields.map_or(Decoded::Damaged, Decoded::Intact))
}

/// Whether the record has a seal that this program can parse.
fn has_seal(json: &str) -> bool {
    serde_json::from_str::<History>(json).is_ok_and(|history| history.seal.is_some())
}

/// Whether the record has a kind other than plain that this program can parse.
fn has_kind(json: &str) -> bool {
    serde_json::from_str::<Record>(json)
        .is_ok_and(|record| !record.kind.is_plain() && record.is_valid())
}

pub(crate) fn with_checksum(json: &str) -> String {
    format!("{json} {}", checksum(json))
}

/// The JSON object of a record, if its checksum is right.
pub(crate) fn verified(text: &str) -> Option<&str> {
    let (json, sum) = text.rsplit_once(' ')?;
    (checksum(json) == sum).then_some(json)
}

fn checksum(json: &str) -> String {
    format!("{:08x}", crc32fast::hash(json.as_bytes()))
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::*;
    use crate::{MAX_NAME_BYTES, MAX_NUMBER, Period};

    fn longest(kind: Kind, granted: Vec<u64>) -> Record {
        let (term, stamp, restore, origin) = (u64::MAX, u64::MAX, Some(u64::MAX), Some(u64::MAX));
        let (by_operator, stopped, seal) = (false, false, Some(Seal::Sealed));
        let incarnation = "i".repeat(100).into();
        let history = History {
            term,
            by_operator,
            stopped,
            incarnation,
            restore,
            stamp,
            seal,
            origin,
            noticed: None,
        };
        let (name, step) = ("n".repeat(MAX_NAME_BYTES), NonZeroU64::MIN);
        let ([next, first, limit], [has_stride, has_limit]) = ([MAX_NUMBER; 3], [false; 2]);
        Record {
            name,
            next,
            first,
            step,
            has_stride,
            limit,
            has_limit,
            kind,
            granted,
            undo: None,
            history,
            server_report: ServerReport::default(),
        }
    }

    #[test]
    fn the_longest_records_fit_every_store() {
        let reuse_after = Duration::from_secs(3_650 * 86_400);
        let cycle = Kind::Cycle { low: MAX_NUMBER, high: MAX_NUMBER, reuse_after };
        let (format, zone) = ("\"".repeat(55) + "{date}{n}", "z".repeat(64));
        let dated = Kind::Dated { format, period: Period::Month, zone, is_ordered: false };
        for record in [longest(cycle, vec![9_999_999_999; SLICES]), longest(dated, Vec::new())] {
            let text = encode(&record).unwrap();
            assert!(text.len() <= 1_000 && text.starts_with("{\"format\":3,"), "{text}");
            let read = decode::<Record>(&Entry::new("key", Some(text), ""));
            assert!(matches!(read, Ok(Decoded::Intact(read)) if read == record));
        }
    }

    #[test]
    fn a_saved_cycle_is_stored_as_an_array() {
        let text = r#"{"wait":[7,3,[0,9]]}"#;
        let undo = Undo::Wait(SavedCycle { next: 7, first: 3, granted: vec![0, 9] });
        assert_eq!(serde_json::to_string(&undo).unwrap(), text);
        assert_eq!(serde_json::from_str::<Undo>(text).unwrap(), undo);
    }

    #[test]
    fn a_plain_record_has_no_field_of_a_kind() {
        let text = encode(&longest(Kind::Plain, Vec::new())).unwrap();
        assert!(text.contains("\"has_limit\":false,\"term\":"), "{text}");
    }
}
