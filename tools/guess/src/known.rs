//! The list of all formats, with typical field values for this workspace's schemes.
//!
//! Each format has a weight, which says how common it is. Each range of field values has a share,
//! which is the fraction of ids in that range. These numbers are estimates. For Twitter, Discord
//! and LinkedIn, they come from ids in public URLs; the README says how well they work.

use idgen_128::{Nano128, Ulid};
use idgen_core::layout::{Field, Kind, Layout};
use idgen_core::text::Form;
use idgen_core::{IdScheme, Scheme};
use idgen_instagram::{Instagram, Sharded};
use idgen_lamport::{Hlc, Lamport};
use idgen_snowflake::{Baidu, Discord, Js53, Leaf, Mastodon, Snowflake, Twitter};
use idgen_sonyflake::{Sonyflake, SonyflakeV2};
use idgen_uuid::{AnyUuid, UuidV1, UuidV3, UuidV4, UuidV5, UuidV6, UuidV7, UuidV8};

use crate::foreign::FOREIGN;
use crate::format::Format;
use crate::habits::{FEW_NODES, FROM_ZERO, OWN_EPOCH, Usual, within};
use crate::java::JAVA;
use crate::presets::{PRESETS, SIGNED, millis, tick};
use crate::spelling::Spelling;
use crate::uuid::{DRAFT_V7, ENTITY_FRAMEWORK, GOOGLE_V6, Swap};

/// All formats: the schemes of this workspace, the presets, and the ids of other systems.
pub fn formats() -> impl Iterator<Item = &'static Format> {
    [SCHEMES, PRESETS, JAVA, FOREIGN, GENERAL].into_iter().flatten()
}

/// The format with this name.
#[must_use]
pub fn find(name: &str) -> Option<&'static Format> {
    formats().find(|format| format.name() == name)
}

/// Returns idgen's name for the format that a user means by `name`.
///
/// Letter case does not matter, and UUIDs have the names that other tools give them. A plain `uuid`
/// means version 4, as for `uuidgen`. To get the format of all UUIDs, try [`find`] first.
///
/// # Example
/// ```
/// assert_eq!(idgen_guess::own_name("UUIDv7"), Some("uuid-v7"));
/// assert_eq!(idgen_guess::own_name("guid"), Some("uuid-v4"));
/// ```
#[must_use]
pub fn own_name(name: &str) -> Option<&'static str> {
    let name = name.to_ascii_lowercase().replace('_', "-");
    let version = ["uuid-", "uuidv", "uuid", "v"].iter().find_map(|start| name.strip_prefix(start));
    let own = match version {
        _ if name == "uuid" || name == "guid" => find("uuid-v4"),
        Some(version) if version.len() == 1 => find(&format!("uuid-v{version}")),
        _ => find(&name),
    };
    own.map(Format::name)
}

/// The name of the format for snowflakes of a system that this crate does not know.
pub(crate) const UNKNOWN_SNOWFLAKE: &str = "snowflake-like";
pub(crate) const UNKNOWN_SECONDS: &str = "seconds-like";

const DISCORD_SEQUENCES: Usual = &[within(0..=0, 0.17), within(0..=31, 0.42), within(0..=199, 0.4)];

static SCHEMES: &[Format] = &[
    // Written in base 32, a snowflake looks like a TSID. The only difference is that a snowflake
    // usually has a small sequence number.
    ours::<Snowflake>().weight(2.0).spelled(&[(Spelling::Form(Form::Base32), 7.0)]),
    // Twitter's ids come from datacenters 10 and 11, and recently also from 13. Each datacenter has
    // 32 node ids.
    scheme::<Twitter>(40.0)
        .nodes(&[within(10 * 32..=12 * 32 - 1, 0.86), within(13 * 32..=14 * 32 - 1, 0.05)])
        .sequences(&[
            within(0..=0, 0.35),
            within(1..=7, 0.3),
            within(0..=31, 0.12),
            within(0..=511, 0.225),
        ])
        // Until March 2015, most ids came from eight workers in datacenter 1. Datacenter 4 appeared
        // late in that period.
        .early(
            572 * 10_u128.pow(15),
            &[
                within(32..=39, 0.7),
                within(4 * 32..=5 * 32 - 1, 0.08),
                within(10 * 32..=12 * 32 - 1, 0.17),
            ],
            &[within(0..=0, 0.75), within(1..=1, 0.15), within(0..=7, 0.08), within(0..=31, 0.015)],
        )
        .counted_below(1 << 35, "ids from before November 2010 are sequential and hold no time"),
    // Discord's node id is `worker * 32 + process`. Most ids come from workers 0 to 2, and each
    // worker has few processes.
    scheme::<Discord>(50.0)
        .running()
        .nodes(&[
            within(0..=1, 0.18),
            within(32..=33, 0.22),
            within(64..=65, 0.12),
            within(0..=7, 0.05),
            within(32..=39, 0.08),
            within(64..=71, 0.1),
            within(0..=127, 0.08),
        ])
        .sequences(DISCORD_SEQUENCES)
        // Until 2021 nearly all ids came from process 0.
        .early(
            800 * 10_u128.pow(15),
            &[
                within(0..=0, 0.17),
                within(32..=32, 0.25),
                within(64..=64, 0.15),
                within(0..=7, 0.05),
                within(32..=39, 0.1),
                within(0..=127, 0.11),
            ],
            DISCORD_SEQUENCES,
        ),
    scheme::<Mastodon>(8.0).since(2016),
    // The sequence starts at a random number below 100.
    scheme::<Leaf>(2.0).copied().since(2017).nodes(FEW_NODES).sequences(&[within(0..=99, 0.85)]),
    // Baidu's generator takes a new worker id every time a process starts, so worker ids can be
    // large.
    scheme::<Baidu>(0.2)
        .copied()
        .nodes(&[within(0..=1023, 0.7), within(0..=65_535, 0.29)])
        .sequences(FROM_ZERO),
    ours::<Js53>(),
    sonyflake::<Sonyflake>(1.0).since(2015),
    sonyflake::<SonyflakeV2>(0.2),
    // The low bits look random, so nothing in a decimal id confirms the epoch.
    scheme::<Instagram>(30.0)
        .ours()
        .copied()
        .spelled(&[(Spelling::Base64, 0.6), (Spelling::WithUser, 3.0)]),
    // This scheme has the same timestamp as `snowflake`, and any low bits are a valid shard. With
    // this low weight, it takes several ids to rank it above another system.
    ours::<Sharded>().weight(0.01),
    scheme::<UuidV1>(10.0).since(1990).spelled(&[
        (Spelling::Swapped(Swap::Mysql, Form::Hex), 3.0),
        (Spelling::Swapped(Swap::Mysql, Form::Uuid), 6.0),
        // SQL Server prints its sequential ids in this byte order.
        (Spelling::Swapped(Swap::Microsoft, Form::Uuid), 6.0),
    ]),
    scheme::<UuidV3>(4.0),
    scheme::<UuidV4>(100.0),
    scheme::<UuidV5>(8.0),
    scheme::<UuidV6>(1.0).since(1990),
    Format::of(GOOGLE_V6).since(2023).described(
        "UUIDv6 from Go's google/uuid 1.6.0, which loses 4 bits of the time and can repeat ids",
        "the Go module github.com/google/uuid 1.6.0, version6.go",
    ),
    scheme::<UuidV7>(30.0).since(2020).spelled(&[
        (Spelling::Swapped(Swap::Microsoft, Form::Hex), 7.0),
        (Spelling::Swapped(Swap::Microsoft, Form::Uuid), 7.0),
    ]),
    Format::of(DRAFT_V7).since(2021).described(
        "UUIDv7 from the PyPI package uuid7, which follows a draft with seconds in 36 bits",
        "the PyPI package uuid7 0.1.0, uuid_extensions/uuid7.py",
    ),
    scheme::<UuidV8>(1.0),
    // One UUIDv4 in a few thousand ends in a plausible .NET time by chance. With this low weight,
    // such an id is still reported as a UUIDv4, unless further ids agree.
    Format::of(ENTITY_FRAMEWORK).weight(0.01).since(2016).described(
        "a sequential GUID from Entity Framework Core; its time is when the generator started",
        "github.com/dotnet/efcore, SequentialGuidValueGenerator",
    ),
    ours::<Nano128>(),
    scheme::<Ulid>(15.0)
        .since(2016)
        .spelled(&[(Spelling::Form(Form::Uuid), 8.0), (Spelling::Form(Form::Hex), 9.0)]),
    scheme::<Lamport>(0.1).copied().nodes(FEW_NODES),
    ours::<Hlc>(),
];

/// Formats for ids of no particular system.
static GENERAL: &[Format] = &[
    // In base 32, bits without a UUID's version are a ULID, even one made from Unix seconds.
    // The cost must outweigh what a whole set gains from its equal upper bits.
    scheme::<AnyUuid>(1.0).spelled(&[(Spelling::Form(Form::Base32), 200.0)]).described(
        "a UUID of any version or variant, also nil, max and Microsoft's",
        "RFC 9562, sections 4, 5.9 and 5.10",
    ),
    timeless(UNKNOWN_SNOWFLAKE, SIGNED)
        .described(
            "a snowflake with an unknown epoch, and so with an unknown time",
            "github.com/twitter-archive/snowflake, with any epoch",
        )
        .weight(8.0)
        .copied()
        .ticks(OWN_EPOCH)
        .nodes(FEW_NODES)
        .sequences(FROM_ZERO)
        .counted_below(1 << 40, "too small for a snowflake"),
    timeless(UNKNOWN_SECONDS, Layout::new(64, &[tick(32), Field::new(Kind::Sequence, 32)]))
        .described("seconds since an unknown epoch, above a counter of 32 bits", "none")
        .weight(0.5)
        .copied()
        .ticks(&[within(1 << 20..=1 << 29, 0.9)])
        .sequences(&[within(0..=7, 0.4), within(0..=1_023, 0.35), within(0..=1 << 20, 0.24)])
        .counted_below(1 << 52, "too small for seconds and a counter"),
    timeless("number", Layout::new(64, &[tick(64).named("value")]))
        .described("a plain number, such as a row number; it holds no time", "none")
        .weight(20.0)
        .copied()
        .spelled(&[(Spelling::Form(Form::Uuid), 32.0)]),
];

const fn scheme<S: IdScheme>(weight: f64) -> Format {
    Format::of(Scheme::of::<S>()).weight(weight)
}

/// A scheme that this workspace introduced.
const fn ours<S: IdScheme>() -> Format {
    scheme::<S>(1.0).ours().copied().since(2026).nodes(FEW_NODES).sequences(FROM_ZERO)
}

const fn sonyflake<S: IdScheme>(weight: f64) -> Format {
    const NODES: Usual = &[within(0..=1023, 0.3)];
    scheme::<S>(weight).ours().copied().nodes(NODES).sequences(FROM_ZERO)
}

const fn timeless(name: &str, layout: Layout) -> Format {
    Format::of(Scheme { timebase: None, ..millis(name, layout, 0) })
}
