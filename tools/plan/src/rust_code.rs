//! The lines of Rust that a plan prints.

use idgen_core::Scheme;

use crate::candidate::Candidate;
use crate::load::Load;

/// The Rust type of each scheme in the catalog that has a generator.
const TYPES: &[(&str, &str)] = &[
    ("snowflake", "idgen::snowflake::Snowflake"),
    ("twitter", "idgen::snowflake::Twitter"),
    ("discord", "idgen::snowflake::Discord"),
    ("mastodon", "idgen::snowflake::Mastodon"),
    ("leaf", "idgen::snowflake::Leaf"),
    ("baidu", "idgen::snowflake::Baidu"),
    ("js53", "idgen::snowflake::Js53"),
    ("sonyflake", "idgen::sonyflake::Sonyflake"),
    ("sonyflake-v2", "idgen::sonyflake::SonyflakeV2"),
    ("instagram", "idgen::instagram::Instagram"),
    ("uuid-v1", "idgen::uuid::UuidV1"),
    ("uuid-v4", "idgen::uuid::UuidV4"),
    ("uuid-v6", "idgen::uuid::UuidV6"),
    ("uuid-v7", "idgen::uuid::UuidV7"),
    ("nano128", "idgen::wide::Nano128"),
    ("ulid", "idgen::ulid::Ulid"),
    ("lamport", "idgen::lamport::Lamport"),
    ("hlc", "idgen::lamport::Hlc"),
];

/// Schemes that `idgen::connect` and `idgen::leased_in` can start.
const STARTED_BY_TYPE: [&str; 3] = ["snowflake", "js53", "sonyflake-v2"];

const REMOTE_STORE: &str = "idgen::store::RemoteStore::connect(&store_url)?";

/// Schemes that need no store, with the lines that make an id.
const CALLS: [(&str, &str); 7] = [
    ("uuid-v1", "let id = idgen::uuid::UuidV1::generate();"),
    ("uuid-v4", "let id = idgen::uuid::UuidV4::generate();"),
    ("uuid-v6", "let id = idgen::uuid::UuidV6::generate();"),
    ("uuid-v7", "let id = idgen::uuid::UuidV7::generate();"),
    ("ulid", "let id = idgen::ulid::Ulid::generate();"),
    (
        "uuid-v5",
        "use idgen::uuid::{Namespace, UuidV5};\n\
         let id = UuidV5::of_name(Namespace::DNS, b\"example.org\");",
    ),
    (
        "hlc",
        "use idgen::lamport::{Hlc, LogicalClock};\nlet clock = Hlc::clock()?;\n\
         let id = clock.tick()?; // and clock.observe(id)? for each received id",
    ),
];

/// Rust that makes an id of a scheme that needs no node id.
pub(crate) fn without_store(name: &str) -> Option<String> {
    look_up(&CALLS, name).map(String::from)
}

/// Rust that makes an id with a leased node id. Several machines lease from a server, and a single
/// machine leases from a folder.
pub(crate) fn leased(candidate: &Candidate, file: Option<&str>, load: &Load) -> String {
    let name = candidate.name();
    let (short_call, place) =
        if load.machines > 1 { ("connect", "&store_url") } else { ("leased_in", "\"state\"") };
    // The short forms `connect` and `leased_in` work only with the default window length.
    let is_short = candidate.is_one_of(&STARTED_BY_TYPE) && load.other_window().is_none();
    let (source, settings, build) = match (file, look_up(TYPES, &name).filter(|_| is_short)) {
        (None, Some(scheme)) => {
            return format!(
                "use idgen::prelude::*;\nlet ids = idgen::{short_call}::<{scheme}>({place})?;\n\
                 let id = ids.generate()?;"
            );
        }
        (None, None) => (
            format!("let plan = idgen::find({name:?}).unwrap();"),
            "",
            "plan.generator(set).unwrap()",
        ),
        (Some(file), _) => (
            format!(
                "let text = std::fs::read_to_string({file:?})?;\n\
                 let plan = idgen::config::validate_config(&text)?;"
            ),
            "\n    .settings(plan.settings)",
            match name.as_str() {
                "lamport" | "nano128" => "plan.entry().unwrap().generator(set).unwrap()",
                _ => "Builder::of(plan.scheme).settings(set).erased()",
            },
        ),
    };
    let store = lease_store(load);
    let shard = if candidate.shards(load).is_some() { "\n    .node(shard)" } else { "" };
    format!(
        "use idgen::{{generator::*, lease::*}};\n{source}\n{store}\n\
         let ids = Lease::new(Realm::of(plan.scheme), store){settings}{shard}\n    \
         .start(move |set| {build})?;\nlet id = ids.generate_word()?;"
    )
}

/// Returns Rust code that takes a number from a sequence directly, without an idgen server.
pub(crate) fn embedded_numbers(load: &Load) -> String {
    let store = if load.machines > 1 { REMOTE_STORE } else { "FileSequences::new(\"state\")" };
    let batch = load.batch;
    format!(
        "use idgen::sequence::*; // feature: sequence\nlet store = {store};\n\
         let options = Options::new().sizes({batch}, {batch})?;\n\
         let sequences = Sequences::new(std::sync::Arc::new(store), options);\n\
         let orders = sequences.open(\"orders\")?;\nlet id = orders.take(1)?.first;"
    )
}

/// Rust that takes a number from a ticket server.
pub(crate) fn served_numbers(load: &Load) -> String {
    format!("{}\nlet orders = client.sequence(\"orders\");\nlet id = orders.take()?;", client(load))
}

/// Rust that takes an id from a ticket server.
pub(crate) fn served_ids(candidate: &Candidate, scheme: &Scheme, load: &Load) -> String {
    let (definition, name) = match look_up(TYPES, &candidate.name()) {
        Some(name) => (String::new(), name),
        None => (planned_type(scheme), "Planned"),
    };
    let client = client(load);
    format!("{definition}{client}\nlet ids = client.ids::<{name}>();\nlet id = ids.generate()?;")
}

fn client(load: &Load) -> String {
    let batch = load.batch;
    format!(
        "let client = idgen_client::Client::builder([\"http://127.0.0.1:7474\"])\n    \
         .batch_sizes({batch}..={batch})\n    .build()?;"
    )
}

/// Defines the type `Planned` for a custom scheme, because the client takes schemes only as types.
fn planned_type(scheme: &Scheme) -> String {
    let Scheme { name, layout, timebase, text } = scheme;
    let mut fields = String::new();
    for field in layout.fields() {
        fields += &format!("        Field::new(Kind::{:?}, {})", field.kind(), field.bits());
        if field.name().as_str() != field.kind().name() {
            fields += &format!(".named(\"{}\")", field.name());
        }
        fields += ",\n";
    }
    let timebase = timebase.map_or("None".into(), |base| {
        format!(
            "Some(Timebase::new(\n        UnixTime::from_nanos({}),\n        \
             std::time::Duration::from_nanos({}),\n    ))",
            base.epoch().as_nanos(),
            base.tick_nanos()
        )
    });
    let width = layout.width();
    format!(
        "use idgen::{{IdScheme, Timebase, UnixTime, layout::*, text::Form}};
struct Planned;
impl IdScheme for Planned {{
    type Word = u{width};
    const NAME: &str = \"{name}\";
    const LAYOUT: Layout = Layout::new({width}, &[\n{fields}    ]);
    const TIMEBASE: Option<Timebase> = {timebase};
    const TEXT: Form = Form::{text:?};
}}\n"
    )
}

/// Returns Rust code that opens the store of node ids in a variable `store`. If the load needs a
/// window length other than the default, the code sets that length too.
fn lease_store(load: &Load) -> String {
    let (store, setter) = if load.machines > 1 {
        (REMOTE_STORE, "margins(remote::Margins { longest_window, ..Default::default() })")
    } else {
        ("FileStore::new(\"state\")", "longest_window(longest_window)")
    };
    match load.other_window().map(|window| window.as_millis()) {
        None => format!("let store = {store};"),
        Some(millis) => format!(
            "let longest_window = std::time::Duration::from_millis({millis});\n\
             let store = {store}\n    .{setter};"
        ),
    }
}

fn look_up(table: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    table.iter().find(|row| row.0 == name).map(|row| row.1)
}
