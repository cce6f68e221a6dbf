//! Formats and parses the fields of the Redis hash that stores a namespace.
//!
//! The parsers return `None` for any malformed value. The caller then reports the whole answer.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::Block;
use idgen_lease::remote::{Incarnation, Margins, Namespace, Node, Reading, Record};

/// A larger block overlaps too many smaller ones to list them.
const MAX_LISTED_BITS: u32 = 5;

/// Returns the name of the hash field that holds a block's record: `node FIRST BITS LAST`. The
/// block has 2^`BITS` node ids, from `FIRST` to `LAST`.
pub(super) fn field(block: Block) -> String {
    field_at(block.first(), block.bits())
}

pub(super) fn time(micros: &str) -> Option<UnixTime> {
    micros.parse::<i128>().ok().map(|micros| UnixTime::from_nanos(micros * 1_000))
}

/// The fields of all blocks that can overlap a small block, with commas between them. For a large
/// block the text is empty, and the script searches the whole hash.
pub(super) fn overlapping_fields(block: Block) -> String {
    if block.bits() > MAX_LISTED_BITS {
        return String::new();
    }

    // Each block begins at a multiple of its size.
    let of_size = |bits: u32| {
        let indexes = (block.first() >> bits)..=(block.last() >> bits);
        indexes.map(move |index| field_at(index << bits, bits))
    };
    (0..u64::BITS).flat_map(of_size).collect::<Vec<_>>().join(",")
}

fn field_at(first: u64, bits: u32) -> String {
    let last = first | ((1 << bits) - 1);
    format!("node {first} {bits} {last}")
}

/// Parses the answer of `read.lua`.
pub(super) fn parse_reading(answer: &[String]) -> Option<Reading> {
    let [now, server, rest @ ..] = answer else { return None };
    let (record, blocks) = rest.split_first_chunk()?;

    let [_format, _realm, _margins, incarnation, _server] = record;
    let namespace = if incarnation.is_empty() { None } else { Some(parse_namespace(record)?) };

    let (pairs, _) = blocks.as_chunks();
    let nodes =
        pairs.iter().map(|[field, record]| parse_node(field, record)).collect::<Option<_>>()?;

    Some(Reading { server: Some(server.clone()), now: time(now)?, namespace, nodes })
}

fn parse_namespace(
    [format, realm, margins, incarnation, server]: &[String; 5],
) -> Option<Namespace> {
    let mut micros = margins.split(' ').map(|time| time.parse().map(Duration::from_micros));
    let mut margin = || micros.next()?.ok();
    let margins =
        Margins { longest_window: margin()?, max_skew: margin()?, server_skew: margin()? };

    // The time can be the word `never`.
    let (token, first_seen) = incarnation.split_once(' ')?;
    let incarnation = Incarnation {
        token: token.parse().ok()?,
        server: server.clone(),
        first_seen: time(first_seen),
    };

    Some(Namespace { format: format.parse().ok()?, realm: realm.clone(), margins, incarnation })
}

/// Parses a block's field and its record: `STAMP MARK TERM WRITTEN HOLDER`.
fn parse_node(field: &str, record: &str) -> Option<Node> {
    let mut block = field.strip_prefix("node ")?.split(' ');
    let first = block.next()?.parse().ok()?;
    let bits = block.next()?.parse().ok()?;

    let parts: Vec<_> = record.splitn(5, ' ').collect();
    let [stamp, mark, term, written, holder] = parts[..] else { return None };
    let record = Record {
        stamp: stamp.parse().ok()?,
        mark: mark.parse().ok()?,
        term: term.parse().ok()?,
        written: time(written)?,
    };
    Some(Node { first, bits, record, holder: holder.to_owned() })
}
