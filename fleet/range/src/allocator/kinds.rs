//! The rules of cycles and dated sequences: where a record begins, and what it grants.
//!
//! **Invariant:** `next` is a position that only grows, even if the sequence reuses its numbers. So
//! all kinds detect data loss and move between stores as plain sequences do.
//!
//! A cycle's position is `lap * size + (number - low)`, and a dated sequence's is
//! `date * POSITIONS_PER_DATE + count`. A *lap* is one pass through a cycle's numbers, which become
//! free again in *slices*.

use core::time::Duration;

use idgen_core::UnixTime;

use super::{Allocator, Grant, Request};
use crate::buffer::{MAX_NUMBER, Run};
use crate::calendar::{CurrentPeriod, MAX_COUNT, POSITIONS_PER_DATE};
use crate::cycle::{CLOCK_ERROR_SECONDS, Cycle, GRANT_LASTS, SLICES};
use crate::error::Error;
use crate::kind::Kind;
use crate::name::MAX_NAME_BYTES;
use crate::record::Record;
use crate::stride::Stride;

/// Whether processes may have issued numbers that a new record does not show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EarlierUse {
    /// The numbers count as unused.
    None,
    /// The store may have lost the sequence's writes, or the state folder has used its name.
    Possible,
}

impl Allocator {
    /// Gives a new record its kind, and turns its number into a position. `old` is the record that
    /// it replaces.
    pub(super) fn apply_kind(
        &self,
        mut record: Record,
        kind: &Kind,
        old: Option<&Record>,
        earlier_use: EarlierUse,
    ) -> Result<Record, Error> {
        self.check_kind(&record, kind)?;

        let may_be_in_use = earlier_use == EarlierUse::Possible;
        let old_position = old.map_or(0, |old| old.next);
        if let Some(cycle) = kind.as_cycle() {
            let now = self.now()?;
            record.next = cycle.position(record.next, old_position, now);
            record.limit = cycle.low + cycle.size - 1;
            // Any number may be in use after a loss, so all count as issued just now. The time 0
            // means that a slice was never granted.
            record.granted = vec![if may_be_in_use { now } else { 0 }; SLICES];
        } else if let Kind::Dated { period, zone, .. } = kind {
            // A lost write may have begun the next period, if its reading of the clock was a little
            // ahead. The operator's number must then count in that period, which would otherwise
            // begin at 1 again.
            let now = self.now()? + if may_be_in_use { CLOCK_ERROR_SECONDS } else { 0 };
            let current =
                self.zones.period_at(zone, *period, now, old_position / POSITIONS_PER_DATE)?;
            record.next += current.date * POSITIONS_PER_DATE;
            record.limit = record.limit.min(MAX_COUNT);
        }

        Ok(Record { first: record.next, kind: kind.clone(), ..record })
    }

    /// Makes a cycle count all its numbers as issued just now. Other kinds stay as they are.
    pub(super) fn restart_waits(&self, record: &mut Record) -> Result<(), Error> {
        if record.kind.as_cycle().is_some() {
            let now = self.now()?;
            for time in &mut record.granted {
                *time = now.max(*time);
            }
            // With `first == next`, the next grant waits even if it begins within a slice.
            record.first = record.next;
        }
        Ok(())
    }

    /// Checks that a record, which still has a number as `next`, can become one of this kind.
    fn check_kind(&self, record: &Record, kind: &Kind) -> Result<(), Error> {
        kind.check()?;

        let Record { name, next, .. } = record;
        let limit = self.options.limit;
        let stride = self.options.stride.filter(|&stride| stride != Stride::ALL);

        let why = match (kind, stride, limit) {
            (Kind::Plain, ..) => return Ok(()),
            // JSON doubles these characters, and the record needs the room for its kind.
            _ if name.len() + name.matches(['"', '\\']).count() > MAX_NAME_BYTES => format!(
                "the name of a cyclic, dated or ordered sequence can have at most \
                 {MAX_NAME_BYTES} bytes, and each quote and backslash counts twice; choose a \
                 shorter name"
            ),
            (Kind::Cycle { .. }, Some(stride), _) => format!(
                "a cycle cannot have the stride {stride}; give each site a cycle with other numbers"
            ),
            (Kind::Cycle { high, .. }, _, Some(limit)) => {
                format!(
                    "a cycle cannot have the limit {limit}; omit the limit, since the cycle ends \
                     at {high}"
                )
            }
            (Kind::Cycle { low, high, .. }, ..) if !(low..=high).contains(&next) => {
                format!(
                    "the number {next} is out of range for the sequence '{name}'; choose one from \
                     {low} to {high}"
                )
            }
            (Kind::Dated { .. }, Some(stride), _) => format!(
                "a dated sequence cannot have the stride {stride}; give each site a format with \
                 another prefix"
            ),
            (Kind::Dated { .. }, _, Some(limit)) if limit > MAX_COUNT => {
                format!(
                    "the limit {limit} is out of range for a dated sequence; choose one from 1 to \
                     {MAX_COUNT}"
                )
            }
            (Kind::Dated { .. }, ..) if !(1..=MAX_COUNT).contains(next) => {
                format!(
                    "the number {next} is out of range for the sequence '{name}'; choose one from \
                     1 to {MAX_COUNT}"
                )
            }
            _ => return Ok(()),
        };
        Err(Error::BadValue { why })
    }

    /// The store's time, in whole seconds since 1970.
    pub(super) fn now(&self) -> Result<u64, Error> {
        let now = self.store.now()?;

        // A time of 0 in a record means "never". At the other end, a cycle's position is about the
        // time multiplied by its size, which can be a billion, and that product must not overflow.
        let usable = 1..MAX_NUMBER / 1_000_000_000;
        match u64::try_from(now.as_millis() / 1_000) {
            Ok(seconds) if usable.contains(&seconds) => Ok(seconds),
            _ => Err(Error::unavailable(format!("the store's time is {now}; correct its clock"))),
        }
    }
}

/// Does the work of [`Allocator::grant`] for a dated sequence.
pub(super) fn grant_of_period(
    record: &mut Record,
    period: &CurrentPeriod,
    request: &Request,
    now: u64,
    empty_grant: Grant,
) -> Result<Grant, Error> {
    let Request { needed, size, .. } = *request;
    let period_start = period.date * POSITIONS_PER_DATE;

    // In a new period, the count begins at 1.
    let first = record.next.saturating_sub(period_start).max(1);
    let left = (record.limit + 1).saturating_sub(first);
    if left < needed {
        return Err(none_free(record, period.end, now));
    }

    // How long the process may buffer numbers. The buffer expires before any reading of the
    // store's clock can show the next period, so that no text is issued with an outdated date.
    let buffer_seconds = match record.kind {
        Kind::Dated { is_ordered: true, .. } => 0,
        _ => period.end.saturating_sub(now + CLOCK_ERROR_SECONDS),
    };
    let count = if buffer_seconds == 0 { needed } else { size.clamp(needed, left) };
    let expires = empty_grant.expires + GRANT_LASTS.min(Duration::from_secs(buffer_seconds));

    record.next = period_start + first + count;
    Ok(Grant { run: Run { first, count, step: 1 }, date: period.date, expires, ..empty_grant })
}

/// Does the work of [`Allocator::grant`] for a cycle.
pub(super) fn grant_of_cycle(
    record: &mut Record,
    cycle: Cycle,
    request: &Request,
    now: u64,
) -> Result<Run, Error> {
    check_fits(record, request.needed, cycle.size)?;

    let start = cycle.start(record.next, request.needed);
    let free_at = |count| cycle.free_at(start..start + count, record.first, &record.granted);
    if free_at(request.needed) > now {
        return Err(none_free(record, free_at(request.needed), now));
    }

    // Buffer at most 1/64 of the cycle, so that one process cannot starve the others.
    let fair_share = request.size.clamp(request.needed, request.needed + cycle.size / 64);
    let wanted = fair_share.min(cycle.rest_of_lap(start));
    // The extra numbers for the buffer may reach into a slice that is not free yet.
    let count = if free_at(wanted) > now { request.needed } else { wanted };

    cycle.note_grant(start..start + count, now, &mut record.granted);
    record.next = start + count;
    Ok(Run { first: cycle.number(start), count, step: 1 })
}

/// Fails if no lap or period has `needed` numbers, so that waiting would not help.
pub(super) fn check_fits(record: &Record, needed: u64, most: u64) -> Result<(), Error> {
    if needed <= most {
        return Ok(());
    }

    let name = &record.name;
    let why = format!("cannot take {needed} numbers of '{name}' at once; the maximum is {most}");
    Err(Error::BadValue { why })
}

fn none_free(record: &Record, until: u64, now: u64) -> Error {
    let wait = Duration::from_secs(until.saturating_sub(now));
    let until = UnixTime::from_nanos(i128::from(until) * 1_000_000_000);
    Error::NoneFree { name: record.name.clone(), until, wait }
}
