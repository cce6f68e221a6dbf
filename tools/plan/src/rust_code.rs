//! Generates the Rust example code that a plan prints.

use std::time::Duration;

use idgen_core::Scheme;

use crate::candidate::{Basis, Candidate};
use crate::load::Load;

const REMOTE_STORE: &str = "idgen::store::RemoteStore::connect(&store_url)?";

const GENERATE: &str = "let id = ids.generate()?;";

/// Returns Rust code that generates an id of a scheme that needs no node id.
pub(crate) fn without_store(candidate: &Candidate) -> Option<String> {
    let scheme = type_path(candidate)?;
    Some(match candidate.basis {
        Basis::Names(_) => format!(
            "use idgen::uuid::Namespace;\n\
             let id = {scheme}::of_name(Namespace::DNS, b\"example.org\");"
        ),
        // The ids are in causal order only if the program shows received ids to the clock.
        _ if candidate.is_one_of(&["hlc"]) => format!(
            "use idgen::lamport::LogicalClock;\nlet clock = {scheme}::clock()?;\n\
             let id = clock.tick()?; // and clock.observe(id)? for each received id"
        ),
        _ => format!("let ids = idgen::Ids::<{scheme}>::from_env()?;\n{GENERATE}"),
    })
}

/// Returns Rust code that generates an id with a leased node id. Several machines lease from a
/// server, and a single machine leases from a folder.
///
/// `file` is the configuration file, if the scheme needs one.
pub(crate) fn leased(candidate: &Candidate, file: Option<&str>, load: &Load) -> String {
    let scheme = if file.is_none() { type_path(candidate) } else { None };
    let file = file.unwrap_or_default();
    let is_sharded = candidate.shards(load).is_some();
    let generate = leased_call(candidate);

    let Some(window) = load.other_window() else {
        let mut code = String::new();
        if load.machines > 1 {
            code += "// Set IDGEN_STORE to the same store on every machine.\n";
        }
        if is_sharded {
            code += "// Set IDGEN_NODE to the shard's number.\n";
        }
        // A file's name without a dot or a slash could also be the name of a scheme.
        let file = if file.contains(['.', '/']) { file.into() } else { format!("./{file}") };
        let ids = match scheme {
            Some(scheme) => format!("Ids::<{scheme}>::from_env()"),
            None => format!("AnyIds::from_env({file:?})"),
        };
        return format!("{code}let ids = idgen::{ids}?;\n{generate}");
    };

    // The environment has no variable for the length of a window.
    let (source, realm, settings, ids) = match scheme {
        Some(scheme) => (
            format!("type Chosen = {scheme};"),
            "idgen::Scheme::of::<Chosen>()",
            "",
            "Ids::<Chosen>::start(lease)",
        ),
        None => (
            format!(
                "let text = std::fs::read_to_string({file:?})?;\n\
                 let plan = idgen::config::validate_config(&text)?;"
            ),
            "plan.scheme",
            "\n    .settings(plan.settings)",
            "AnyIds::start(plan, lease)",
        ),
    };

    let store = lease_store(window, load);
    let shard = if is_sharded { "\n    .node(shard)" } else { "" };
    format!(
        "use idgen::lease::*;\n{source}\n{store}\n\
         let lease = Lease::new(Realm::of({realm}), store){settings}{shard};\n\
         let ids = idgen::{ids}?;\n{generate}"
    )
}

/// The lines that get an id from the leased handle `ids`.
fn leased_call(candidate: &Candidate) -> String {
    let names =
        candidate.data_fields().map(|field| field.name()).filter(|name| name.as_str() != "shard");
    let mut code: String =
        names.map(|name| format!("let ids = ids.with_field(\"{name}\", 0)?;\n")).collect();
    code += match candidate.shards_as_data() {
        Some(_) => "let id = ids.generate_for(0)?; // the shard of the row",
        None => GENERATE,
    };
    if candidate.is_logical_clock() {
        code += " // and ids.observe(id)? for each received id";
    }
    code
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

/// Returns Rust code that takes a number from a ticket server.
pub(crate) fn served_numbers(load: &Load) -> String {
    format!("{}\nlet orders = client.sequence(\"orders\");\nlet id = orders.take()?;", client(load))
}

/// Returns Rust code that takes an id from a ticket server.
pub(crate) fn served_ids(candidate: &Candidate, scheme: &Scheme, load: &Load) -> String {
    let (definition, name) = match type_path(candidate) {
        Some(name) => (String::new(), name),
        None => (planned_type(scheme), "Planned".into()),
    };
    let client = client(load);
    format!("{definition}{client}\nlet ids = client.ids::<{name}>();\n{GENERATE}")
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

/// Returns Rust code that opens the store of node ids in a variable `store`, with windows of this
/// length.
fn lease_store(window: Duration, load: &Load) -> String {
    let (store, setter) = if load.machines > 1 {
        (REMOTE_STORE, "margins(remote::Margins { longest_window, ..Default::default() })")
    } else {
        ("FileStore::new(\"state\")", "longest_window(longest_window)")
    };
    format!(
        "let longest_window = std::time::Duration::from_millis({});\n\
         let store = {store}\n    .{setter};",
        window.as_millis()
    )
}

/// The path by which a program names the type of a scheme from the catalog.
///
/// The `idgen` crate has a module for each family's crate, and that crate has its schemes at its
/// root. So `idgen_uuid::v7::UuidV7` becomes `idgen::uuid::UuidV7`. Other types keep their path.
fn type_path(candidate: &Candidate) -> Option<String> {
    let whole = candidate.type_name?;
    let package = whole.split("::").next()?;
    let name = whole.rsplit("::").next()?;
    Some(match package.strip_prefix("idgen_") {
        Some("128") => format!("idgen::wide::{name}"),
        Some(family) => format!("idgen::{family}::{name}"),
        None => whole.into(),
    })
}
