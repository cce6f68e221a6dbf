//! Turns a server's description of a sequence into a record.

use core::num::NonZeroU64;

use idgen_core::UnixTime;

use super::{History, Record};
use crate::calendar::SPAN;
use crate::cycle::SLICES;
use crate::error::Error;
use crate::kind::Kind;
use crate::served::Description;

/// What a server tells beyond the fields of a stored record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Told {
    /// How many numbers below `next` the server can still hand out.
    pub(crate) buffered: u64,
    pub(crate) free_at: Option<UnixTime>,
}

impl Description {
    /// A record that stands in for the stored one, and the reason not to reserve from it.
    ///
    /// The server tells neither the history nor a cycle's lap. So all such records have one term,
    /// and all positions of a cycle are in its first lap.
    pub(crate) fn into_record(self) -> Result<(Record, Option<Error>), Error> {
        let Self { name, error, next, limit, stride, buffered, kind, period, free_at } = self;
        if let Some(error) = error.clone().filter(|_| limit == 0) {
            return Err(error);
        }
        let (position, slices) = match &kind {
            Kind::Cycle { low, .. } => (next.checked_sub(*low), SLICES),
            Kind::Dated { .. } => (period.and_then(|period| dated_position(&period, next)), 0),
            _ => (Some(stride.round_up(next)), 0),
        };
        let record = Record {
            next: position.ok_or_else(|| unreadable(&name))?,
            name,
            first: 0,
            step: NonZeroU64::new(stride.step()).unwrap_or(NonZeroU64::MIN),
            has_stride: true,
            limit,
            has_limit: true,
            kind,
            granted: vec![0; slices],
            undo: None,
            history: History::unknown(),
            told: Told { buffered, free_at },
        };
        Ok((record, error))
    }
}

pub(crate) fn unreadable(name: &str) -> Error {
    Error::unavailable(format!("the server's answer does not fit the sequence '{name}'"))
}

fn dated_position(period: &str, count: u64) -> Option<u64> {
    let date: u64 = format!("{:0<8}", period.replace('-', "")).parse().ok()?;
    date.checked_mul(SPAN)?.checked_add(count)
}
