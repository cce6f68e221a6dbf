//! The layouts of less common snowflake generators. They can be selected by name like any other
//! scheme, but are omitted from scheme listings.

use core::time::Duration;

#[cfg(feature = "std")]
use idgen_core::catalog::Entry;
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Timebase, UnixTime};

/// Defines schemes of decimal ids with ticks of a millisecond, and the list of their entries.
macro_rules! schemes {
    ($($scheme:ident = $name:literal, $layout:expr, $epoch_millis:expr, $about:literal, $source:literal;)*) => {
        $(
            #[doc = concat!("The scheme `", $name, "`: ", $about, ".")]
            ///
            #[doc = concat!("To get a generator, call `idgen::Ids::<", stringify!($scheme), ">::from_env()`.")]
            ///
            /// # Source
            #[doc = $source]
            #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
            pub enum $scheme {}

            impl IdScheme for $scheme {
                type Word = u64;
                const NAME: &'static str = $name;
                const LAYOUT: Layout = $layout;
                const TIMEBASE: Option<Timebase> = Some(Timebase::new(
                    UnixTime::from_millis($epoch_millis),
                    Duration::from_millis(1),
                ));
                const TEXT: Form = Form::Decimal;
            }

            #[cfg(feature = "std")]
            impl $scheme {
                /// The scheme's catalog entry.
                pub const ENTRY: Entry = Entry::new::<Self>($about, $source, crate::NODE_AND_WINDOW)
                    .made_by(|settings| {
                        let blueprint = idgen_core::blueprint::Blueprint::of::<Self>()?;
                        Ok(blueprint.generator(settings)?.into_box())
                    });
            }
        )*

        /// The catalog entries for this module's schemes.
        #[cfg(feature = "std")]
        pub const ENTRIES: &[Entry] = &[$($scheme::ENTRY),*];
    };
}

schemes! {
    UnixSnowflake = "unix-snowflake", UNSIGNED, 0,
        "snowflakes since 1970: Twitter's layout with Unix milliseconds",
        "github.com/twitter-archive/snowflake, with the epoch 0";
    Yitter = "yitter", YITTER, 1_582_136_402_000,
        "yitter's IdGenerator with its default settings in Go, C and Rust",
        "github.com/yitter/IdGenerator, IdGeneratorOptions.go";
    YitterDotnet = "yitter-dotnet", YITTER, 1_582_165_202_020,
        "yitter's IdGenerator in C#, whose epoch is eight hours later",
        "github.com/yitter/IdGenerator, BaseTime of IdGeneratorOptions in C#";
    PgEdge = "pgedge", SIGNED, PGEDGE_EPOCH_MILLIS,
        "pgEdge's Snowflake extension as of version 2.4: node, then counter",
        "docs.pgedge.com/snowflake/v2-4";
    PgEdgeNodeLast = "pgedge-node-last", NODE_LAST, PGEDGE_EPOCH_MILLIS,
        "pgEdge's Snowflake extension in its earlier order: counter, then node",
        "docs.pgedge.com/platform/snowflake";
    Edb = "edb", UNSIGNED, EDB_EPOCH_MILLIS,
        "SnowflakeId sequences of EDB Postgres Distributed",
        "EDB Postgres Distributed 5, Sequences; it gives only the day of the epoch";
    EdbTimeshard = "edb-timeshard", TIMESHARD, TIMESHARD_EPOCH_MILLIS,
        "the older timeshard sequences of EDB Postgres Distributed and BDR",
        "EDB Postgres Distributed 5, Sequences; bdr_seq2.c of BDR";
}

/// 2023-01-01.
const PGEDGE_EPOCH_MILLIS: i64 = 1_672_531_200_000;

/// 2016-10-07, taken as midnight in UTC.
const EDB_EPOCH_MILLIS: i64 = 1_475_798_400_000;

/// The epoch in the source code of EDB's BDR extension. It is the sum of PostgreSQL's epoch,
/// 2000-01-01, and the offset that BDR adds to it.
const TIMESHARD_EPOCH_MILLIS: i64 = 946_684_800_000 + 529_111_339_634;

const SIGN: Field = Field::new(Kind::Unused, 1);
const SIGNED: Layout = Layout::new(64, &[SIGN, tick(41), node(10), sequence(12)]);
const UNSIGNED: Layout = Layout::new(64, &[tick(42), node(10), sequence(12)]);
const NODE_LAST: Layout = Layout::new(64, &[SIGN, tick(41), sequence(12), node(10)]);
const TIMESHARD: Layout = Layout::new(64, &[tick(40), node(10), sequence(14)]);
const YITTER: Layout = Layout::new(64, &[SIGN, tick(51), node(6).named("worker"), sequence(6)]);

const fn tick(bits: u8) -> Field {
    Field::new(Kind::Tick, bits)
}

const fn node(bits: u8) -> Field {
    Field::new(Kind::Node, bits)
}

const fn sequence(bits: u8) -> Field {
    Field::new(Kind::Sequence, bits)
}
