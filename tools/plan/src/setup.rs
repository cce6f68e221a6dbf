//! Writes set-up instructions for the planner's suggestion. They consist of a configuration file,
//! shell commands, Rust code and SQL.

use idgen_core::Scheme;
use idgen_core::blueprint::Blueprint;
use idgen_core::catalog::Settings;
use idgen_core::layout::{Field, Layout};
use idgen_core::shell::quoted;
use serde::Serialize;

use crate::answer::Answer;
use crate::architecture::needs_store;
use crate::candidate::{Basis, Candidate};
use crate::load::{Architecture, Database, Load};
use crate::rust_code;

/// By default `idgen serve` refuses a request for more than this many ids.
const MAX_SERVED_BATCH: u64 = 100_000;

/// Instructions for setting up what an [`Answer`] suggests. Fields that do not apply are `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Setup {
    /// The text of a configuration file. `None` if the ids are plain numbers or are derived from
    /// names, because those need no configuration. Also `None` if idgen cannot generate the layout,
    /// or if the checked scheme is a successor, whose own file must stay in use.
    pub configuration: Option<String>,
    /// Whether `configuration` must be saved as a file for the commands in `shell` to work. If
    /// false, the commands select a built-in scheme by its name, or need no scheme.
    pub needs_file: bool,
    /// Whether generators need a server that grants node ids or ranges.
    pub needs_store: bool,
    /// Lines for a shell.
    pub shell: Option<String>,
    /// Lines of Rust.
    pub rust: Option<String>,
    /// The definition of a column.
    pub sql: Option<String>,
}

impl Setup {
    pub(crate) fn new(
        candidate: &Candidate,
        answer: &Answer,
        load: &Load,
        file: &str,
        has_reserve: bool,
    ) -> Self {
        let needs_store = needs_store(candidate, load);
        let store = if needs_store { " --store \"$IDGEN_STORE\"" } else { "" };
        let init = |scheme: &str| match needs_store {
            true => store_setup(load.database, has_reserve, scheme),
            false => String::new(),
        };
        let serve = |flags: &str, path: &str| {
            let batch = load.batch;
            let data: String =
                candidate.data_fields().map(|field| format!("&{}=0", field.name())).collect();
            format!(
                "idgen serve{store}{flags}\ncurl '127.0.0.1:7474/v1/{path}?count={batch}{data}'"
            )
        };

        // Plain numbers come from a database sequence, or from a sequence in a store.
        let Some(scheme) = &candidate.scheme else {
            if candidate.basis == Basis::Sequence {
                let sql = Some(counting_column(&answer.column, load.database));
                return Self { sql, ..Self::default() };
            }
            let place = if needs_store { store } else { " --state state" };
            let (take, rust) = if answer.architecture == Architecture::TicketServer {
                (serve("", "sequences/orders/numbers"), rust_code::served_numbers(load))
            } else {
                (format!("idgen sequence next orders{place}"), rust_code::embedded_numbers(load))
            };
            let limit = match candidate.bits {
                bits @ ..63 => format!(" --limit {}", (1_u64 << bits) - 1),
                _ => String::new(),
            };
            let shell =
                Some(format!("{}idgen sequence create orders{limit}{place}\n{take}", init("")));
            return Self { shell, rust: Some(rust), needs_store, ..Self::default() };
        };

        if !candidate.in_catalog && Blueprint::new(*scheme).is_err() {
            return Self::default();
        }

        let needs_file = !candidate.in_catalog || candidate.settings != Default::default();
        let name = scheme.name.as_str();
        let (selected, served) = if needs_file {
            (format!(" --config {}", quoted(file)), format!(" --generator {}", quoted(file)))
        } else {
            (format!(" {name}"), String::new())
        };

        let from_names = matches!(candidate.basis, Basis::Names(_));
        let shell = match answer.architecture {
            _ if from_names => format!("idgen name {name} --namespace dns example.org"),
            Architecture::TicketServer if load.batch > MAX_SERVED_BATCH => format!(
                "printf '[limits]\\nmax-batch = {}\\n' > idgen-limits.toml\n{}",
                load.batch,
                serve(
                    &format!("{served} \\\n  --config idgen-limits.toml"),
                    &format!("ids/{name}")
                )
            ),
            Architecture::TicketServer => serve(&served, &format!("ids/{name}")),
            Architecture::ShardedDatabase => {
                format!("idgen sql{selected} --node 0 --never-leased # each shard's number")
            }
            _ => format!("idgen generate{selected}{}{store}", field_flags(candidate, load)),
        };

        let rust = match (answer.architecture, candidate.basis) {
            // The client prefetches ids, and so cannot set data fields.
            (Architecture::TicketServer, _) if candidate.data_fields().next().is_some() => None,
            (Architecture::TicketServer, _) => Some(rust_code::served_ids(candidate, scheme, load)),
            (Architecture::Embedded, Basis::NodeIds) => {
                Some(rust_code::leased(candidate, needs_file.then_some(file), load))
            }
            (Architecture::Embedded, _) => rust_code::without_store(candidate),
            _ => None,
        };

        // A successor layout's configuration also describes its predecessor. A file written here
        // would lack that part, so nothing would keep the new generators from starting too early.
        let has_file = !from_names && candidate.settings.not_before.is_none();
        let configuration = has_file.then(|| configuration(candidate, scheme));
        let own = format!(" --for {}", quoted(selected.trim_start()));
        let shell = Some(init(if needs_file { &own } else { "" }) + &shell);
        Self { configuration, needs_file, needs_store, shell, rust, sql: None }
    }
}

/// The flags of `idgen generate` that set the shard and any other data.
fn field_flags(candidate: &Candidate, load: &Load) -> String {
    let node = if candidate.shards(load).is_some() { " --node 0" } else { "" };
    format!("{node}{}", candidate.layout().map(data_flags).unwrap_or_default())
}

/// The flags of `idgen generate` that set each data field to 0.
pub(crate) fn data_flags(layout: &Layout) -> String {
    let flag = |field: &Field| match field.name().as_str() {
        "shard" => " --shard 0".into(),
        name => format!(" --data {name}=0"),
    };
    layout.data_fields().map(flag).collect()
}

/// The lines that prepare the store. `scheme` has the flag for a scheme that is not built in.
fn store_setup(database: Database, has_reserve: bool, scheme: &str) -> String {
    let mut comments =
        String::from("# Run once, then set IDGEN_STORE to the address that it prints.\n");
    let mut flags = String::new();
    if database == Database::Postgres {
        comments += "# Omit --schema if the store is not PostgreSQL.\n";
        flags += " --schema idgen";
    }
    if !has_reserve {
        comments += "# This load needs the node ids that a reserve would set aside.\n";
        flags += " --no-reserve";
    }
    let continuation = if scheme.is_empty() { "" } else { " \\\n " };
    format!("{comments}idgen store setup \"$IDGEN_STORE\"{flags}{continuation}{scheme}\n")
}

fn configuration(candidate: &Candidate, scheme: &Scheme) -> String {
    let keys = match candidate.in_catalog {
        true => format!("like = \"{}\"\n", scheme.name),
        false => scheme_keys(scheme),
    };
    format!("[scheme]\n{keys}{}", generator_table(&candidate.settings))
}

/// The lines of a configuration that spell out a scheme.
pub(crate) fn scheme_keys(scheme: &Scheme) -> String {
    let Scheme { name, layout, timebase, text } = scheme;
    let time = match timebase {
        Some(base) => format!("epoch = \"{}\"\ntick = \"{:?}\"\n", base.epoch(), base.tick()),
        // A configuration file declares ticks without a time by inheriting from `lamport`.
        None if layout.tick_bits() > 0 => "like = \"lamport\"\n".into(),
        None => String::new(),
    };
    format!("name = \"{name}\"\nlayout = \"{layout}\"\n{time}text = \"{text}\"\n")
}

/// The table `[generator]`, or nothing if all settings are the defaults.
pub(crate) fn generator_table(settings: &Settings) -> String {
    let mut file = String::new();
    let lines = [
        settings.node.map(|node| format!("node = {node}\n")),
        (settings.block_bits > 0).then(|| format!("block-bits = {}\n", settings.block_bits)),
        settings.max_drift.map(|drift| format!("max-drift = \"{drift:?}\"\n")),
        settings.max_wait.map(|wait| format!("max-wait = \"{wait:?}\"\n")),
        settings.spread.then(|| "spread = true\n".into()),
    ];
    if lines.iter().any(Option::is_some) {
        file += "[generator]\n";
        file.extend(lines.into_iter().flatten());
    }
    file
}

fn counting_column(column: &str, database: Database) -> String {
    match database {
        Database::Postgres => format!("id {column} GENERATED ALWAYS AS IDENTITY PRIMARY KEY"),
        Database::MariaDb => format!("id {column} AUTO_INCREMENT PRIMARY KEY"),
        Database::Sqlite => format!("id {column} PRIMARY KEY AUTOINCREMENT"),
    }
}
