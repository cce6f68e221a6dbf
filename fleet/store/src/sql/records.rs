//! Converts rows to the records of namespaces and of blocks.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::remote::{Incarnation, Margins, Namespace, Node, Reading, Record};

use super::{Row, Value};
use crate::Fault;

pub(super) fn time(micros: i64) -> UnixTime {
    UnixTime::from_nanos(i128::from(micros) * 1_000)
}

pub(super) fn micros(time: UnixTime) -> i64 {
    i64::try_from(time.as_nanos().div_euclid(1_000)).unwrap_or(i64::MAX)
}

/// Parses the row returned by `Statements::read_namespace`. The result has no records of blocks.
pub(super) fn parse_namespace_row(rows: &[Row]) -> Result<Reading, Fault> {
    let row = rows.first().ok_or("the query for the namespace returned no row")?;
    let [identity, now, record @ ..] = row.columns::<10>();

    Ok(Reading {
        server: identity.text().map(Into::into),
        now: now.number().map(time).ok_or("the server's time is not a number")?,
        namespace: read_namespace(record),
        nodes: Vec::new(),
    })
}

/// Returns `None` if the namespace has no record, so that its columns are NULL.
fn read_namespace(record: [&Value; 8]) -> Option<Namespace> {
    let [format, realm, longest_window, max_skew, server_skew, token, server, first_seen] = record;
    let duration = |micros: &Value| micros.unsigned().map(Duration::from_micros);

    Some(Namespace {
        format: format.unsigned()?,
        realm: realm.text()?.into(),
        margins: Margins {
            longest_window: duration(longest_window)?,
            max_skew: duration(max_skew)?,
            server_skew: duration(server_skew)?,
        },
        incarnation: Incarnation {
            token: token.unsigned()?,
            server: server.text()?.into(),
            first_seen: first_seen.number().map(time),
        },
    })
}

/// Parses the rows of `Statements::nodes`.
pub(super) fn parse_node_rows(rows: &[Row]) -> Result<Vec<Node>, Fault> {
    let mut nodes = Vec::new();
    for row in rows {
        let [_identity, record @ ..] = row.columns::<8>();
        let has_record = record.iter().any(|value| **value != Value::Null);
        if has_record {
            nodes.push(read_node(record).ok_or("the tables are not in idgen's format")?);
        }
    }
    Ok(nodes)
}

/// Parses the columns of a block's record. Returns `None` if they are malformed.
pub(super) fn read_node(record: [&Value; 7]) -> Option<Node> {
    let [first, bits, stamp, mark, term, written, holder] = record;
    Some(Node {
        first: first.unsigned()?,
        bits: u32::try_from(bits.number()?).ok()?,
        record: Record {
            stamp: stamp.unsigned()?,
            mark: mark.unsigned()?,
            term: term.unsigned()?,
            written: time(written.number()?),
        },
        holder: holder.text()?.into(),
    })
}
