//! Converts rows to the records of namespaces and of blocks.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::remote::{Incarnation, Margins, Namespace, Node, Reading, Record};

use super::Row;
use crate::Fault;

pub(super) fn time(micros: i64) -> UnixTime {
    UnixTime::from_nanos(i128::from(micros) * 1_000)
}

pub(super) fn micros(time: UnixTime) -> i64 {
    i64::try_from(time.as_nanos().div_euclid(1_000)).unwrap_or(i64::MAX)
}

/// Parses the row returned by `Statements::find`. The result has no records of blocks.
pub(super) fn read_found(rows: &[Row]) -> Result<Reading, Fault> {
    let row = rows.first().ok_or("the query for the namespace returned no row")?;
    let duration = |index| row.unsigned(index).map(Duration::from_micros);
    let record = || {
        let margins = Margins {
            longest_window: duration(4)?,
            max_skew: duration(5)?,
            server_skew: duration(6)?,
        };
        let incarnation = Incarnation {
            token: row.unsigned(7)?,
            server: row.text(8)?.into(),
            first_seen: row.number(9).map(time),
        };
        Some(Namespace {
            format: row.unsigned(2)?,
            realm: row.text(3)?.into(),
            margins,
            incarnation,
        })
    };
    let now = row.number(1).map(time).ok_or("the server's time is not a number")?;
    Ok(Reading { server: row.text(0).map(Into::into), now, namespace: record(), nodes: Vec::new() })
}

/// Parses a row of `Statements::nodes`: first node id, bits, stamp, mark, term, time and holder.
pub(super) fn read_node(row: &Row) -> Option<Node> {
    let record = Record {
        stamp: row.unsigned(2)?,
        mark: row.unsigned(3)?,
        term: row.unsigned(4)?,
        written: time(row.number(5)?),
    };
    let bits = u32::try_from(row.number(1)?).ok()?;
    Some(Node { first: row.unsigned(0)?, bits, record, holder: row.text(6)?.into() })
}
