//! The fields in the hash of a namespace.

use core::time::Duration;

use idgen_core::UnixTime;
use idgen_lease::Block;
use idgen_lease::remote::{Incarnation, Margins, Namespace, Node, Reading, Record};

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
pub(super) fn fields(block: Block) -> String {
    if block.bits() > 5 {
        return String::new();
    }
    let of_size = |bits: u32| {
        let indexes = block.first() >> bits..=block.last() >> bits;
        indexes.map(move |index| field_at(index << bits, bits))
    };
    (0..u64::BITS).flat_map(of_size).collect::<Vec<_>>().join(",")
}

fn field_at(first: u64, bits: u32) -> String {
    format!("node {first} {bits} {}", first | ((1 << bits) - 1))
}

/// Parses the answer of `read.lua`.
pub(super) fn parse_reading(answer: &[String]) -> Option<Reading> {
    let ([now, server, record @ ..], nodes) = answer.split_first_chunk::<7>()?;
    let namespace = if record[3].is_empty() { None } else { Some(parse_namespace(record)?) };
    let nodes = nodes.as_chunks().0.iter().map(|[field, record]| read_node(field, record));
    let (server, nodes) = (Some(server.clone()), nodes.collect::<Option<_>>()?);
    Some(Reading { server, now: time(now)?, namespace, nodes })
}

fn parse_namespace(
    [format, realm, margins, incarnation, server]: &[String; 5],
) -> Option<Namespace> {
    let mut micros = margins.split(' ').map(|time| time.parse().map(Duration::from_micros));
    let mut margin = || micros.next()?.ok();
    let margins =
        Margins { longest_window: margin()?, max_skew: margin()?, server_skew: margin()? };
    let (token, first_seen) = incarnation.split_once(' ')?;
    let (token, first_seen) = (token.parse().ok()?, time(first_seen));
    let incarnation = Incarnation { token, server: server.clone(), first_seen };
    Some(Namespace { format: format.parse().ok()?, realm: realm.clone(), margins, incarnation })
}

fn read_node(field: &str, record: &str) -> Option<Node> {
    let mut block = field.strip_prefix("node ")?.split(' ');
    let (first, bits) = (block.next()?.parse().ok()?, block.next()?.parse().ok()?);
    let mut parts = record.splitn(5, ' ');
    let mut number = || parts.next()?.parse().ok();
    let (stamp, mark, term) = (number()?, number()?, number()?);
    let (written, holder) = (time(parts.next()?)?, parts.next()?.to_owned());
    Some(Node { first, bits, record: Record { stamp, mark, term, written }, holder })
}
