//! Converts an idgen server's description of a sequence into a `Record`, so that the same code can
//! handle sequences from a server and from a store.

use core::num::NonZeroU64;

use idgen_core::UnixTime;

use super::{Examined, History, Record};
use crate::calendar::POSITIONS_PER_DATE;
use crate::cycle::SLICES;
use crate::error::Error;
use crate::kind::Kind;
use crate::server::Description;

/// The information from a server that a stored record does not have.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ServerReport {
    /// How many numbers below `next` the server can still hand out.
    pub(crate) buffered: u64,
    pub(crate) free_at: Option<UnixTime>,
}

impl Description {
    /// A record that stands in for the stored one, and the reason not to reserve from it.
    ///
    /// The server reports neither the record's history nor a cycle's lap. So all such records have
    /// the same `term`, and all positions of a cycle are in its first lap.
    pub(crate) fn into_record(self) -> Result<Examined, Error> {
        let Self { name, error, next, limit, stride, buffered, kind, period, free_at } = self;
        let is_record_unreadable = limit == 0;
        if is_record_unreadable && let Some(error) = error {
            return Err(error);
        }

        let position = match &kind {
            Kind::Cycle { low, .. } => next.checked_sub(*low),
            Kind::Dated { .. } => period.and_then(|period| dated_position(&period, next)),
            _ => Some(stride.round_up(next)),
        };
        let slices = if matches!(kind, Kind::Cycle { .. }) { SLICES } else { 0 };

        let record = Record {
            next: position.ok_or_else(|| unexpected_answer(&name))?,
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
            server_report: ServerReport { buffered, free_at },
        };
        Ok(Examined { record, refusal: error })
    }
}

pub(crate) fn unexpected_answer(name: &str) -> Error {
    Error::unavailable(format!("the server's answer does not fit the sequence '{name}'"))
}

/// The position of `count` in a period such as `2026-12`, whose date is 20261200. Returns `None` for
/// a malformed period, which the caller reports.
fn dated_position(period: &str, count: u64) -> Option<u64> {
    let date: u64 = format!("{:0<8}", period.replace('-', "")).parse().ok()?;
    date.checked_mul(POSITIONS_PER_DATE)?.checked_add(count)
}
