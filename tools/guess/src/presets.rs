//! Snowflake layouts of other generators.

use std::time::Duration;

use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{Name, Scheme, Timebase, UnixTime};

use crate::format::Format;
use crate::habits::{FEW_NODES, FROM_ZERO, Usual};

/// Layouts of other generators that consist of a tick, a node id and a sequence. Each has a
/// [`scheme`](Format::scheme), from which `idgen-core` can also build a generator.
pub static PRESETS: &[Format] = &[
    Format::of(millis("unix-snowflake", UNSIGNED, 0))
        .described(
            "snowflakes since 1970: Twitter's layout with Unix milliseconds",
            "github.com/twitter-archive/snowflake, with the epoch 0",
        )
        .weight(3.0)
        .since(2010)
        .nodes(FEW_NODES)
        .sequences(FROM_ZERO),
    yitter("yitter", 1_582_136_402_000).weight(1.1).described(
        "yitter's IdGenerator with its default settings in Go, C and Rust",
        "github.com/yitter/IdGenerator, IdGeneratorOptions.go",
    ),
    yitter("yitter-dotnet", 1_582_165_202_020).described(
        "yitter's IdGenerator in C#, whose epoch is eight hours later",
        "github.com/yitter/IdGenerator, BaseTime of IdGeneratorOptions in C#",
    ),
    postgres("pgedge", SIGNED, PGEDGE_EPOCH_MILLIS).sequences(FROM_ZERO).described(
        "pgEdge's Snowflake extension as of version 2.4: node, then counter",
        "docs.pgedge.com/snowflake/v2-4",
    ),
    postgres("pgedge-node-last", NODE_LAST, PGEDGE_EPOCH_MILLIS).sequences(FROM_ZERO).described(
        "pgEdge's Snowflake extension in its earlier order: counter, then node",
        "docs.pgedge.com/platform/snowflake",
    ),
    postgres("edb", UNSIGNED, EDB_EPOCH_MILLIS).since(2021).sequences(FROM_ZERO).described(
        "SnowflakeId sequences of EDB Postgres Distributed",
        "EDB Postgres Distributed 5, Sequences; it gives only the day of the epoch",
    ),
    postgres("edb-timeshard", TIMESHARD, TIMESHARD_EPOCH_MILLIS).weight(0.05).described(
        "the older timeshard sequences of EDB Postgres Distributed and BDR",
        "EDB Postgres Distributed 5, Sequences; bdr_seq2.c of BDR",
    ),
];

/// 2023-01-01.
const PGEDGE_EPOCH_MILLIS: i64 = 1_672_531_200_000;

/// 2016-10-07, taken as midnight in UTC.
const EDB_EPOCH_MILLIS: i64 = 1_475_798_400_000;

/// The epoch in the source code of EDB's BDR extension. It is the sum of PostgreSQL's epoch,
/// 2000-01-01, and the offset that BDR adds to it.
const TIMESHARD_EPOCH_MILLIS: i64 = 946_684_800_000 + 529_111_339_634;

const SIGN: Field = Field::new(Kind::Unused, 1);
pub(crate) const SIGNED: Layout = Layout::new(64, &[SIGN, tick(41), node(10), sequence(12)]);
const UNSIGNED: Layout = Layout::new(64, &[tick(42), node(10), sequence(12)]);
const NODE_LAST: Layout = Layout::new(64, &[SIGN, tick(41), sequence(12), node(10)]);
const TIMESHARD: Layout = Layout::new(64, &[tick(40), node(10), sequence(14)]);

/// A scheme of decimal ids with ticks of a millisecond.
pub(crate) const fn millis(name: &str, layout: Layout, epoch_millis: i64) -> Scheme {
    let timebase = Timebase::new(UnixTime::from_millis(epoch_millis), Duration::from_millis(1));
    Scheme { name: Name::new(name), layout, timebase: Some(timebase), text: Form::Decimal }
}

const fn yitter(name: &str, epoch_millis: i64) -> Format {
    /// The sequence numbers 0 to 4 are reserved.
    const FROM_FIVE: Usual = &[(5, 5, 0.7), (6, 9, 0.15), (5, 63, 0.14)];
    let layout = Layout::new(64, &[SIGN, tick(51), node(6).named("worker"), sequence(6)]);
    Format::of(millis(name, layout, epoch_millis)).since(2021).nodes(FEW_NODES).sequences(FROM_FIVE)
}

const fn postgres(name: &str, layout: Layout, epoch_millis: i64) -> Format {
    Format::of(millis(name, layout, epoch_millis)).weight(0.2).nodes(FEW_NODES)
}

pub(crate) const fn tick(bits: u8) -> Field {
    Field::new(Kind::Tick, bits)
}

const fn node(bits: u8) -> Field {
    Field::new(Kind::Node, bits)
}

const fn sequence(bits: u8) -> Field {
    Field::new(Kind::Sequence, bits)
}
