//! `idgen sql`: SQL functions that generate ids or extract their timestamps.

use std::time::Duration;

use clap::{Args, ValueEnum};
use idgen::catalog::Entry;
use idgen::catalog::Overrides;
use idgen::clock::{Clock, SystemClock};
use idgen::generator::BuildError;
use idgen::lease::Realm;
use idgen::lease::choice::database_nodes;
use idgen::sql::{Postgres, SqlError, Times, postgres_uuid_v7};
use idgen::{Recipe, Scheme, UnixTime};

use crate::exit::{Failure, note};
use crate::leases::unleased::Unleased;
use crate::output::stdout;
use crate::scheme::arguments::{Custom, SchemeNames, is_preset, names};
use crate::scheme::choice;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen sql instagram --node 1341 --never-leased | psql -1 -v ON_ERROR_STOP=1
  idgen sql snowflake --node 1022 --schema app --table app.orders --column id
  idgen sql --layout 41:5:5:12 --epoch 2024-01-01 --node 1022
  idgen sql uuid-v7 --table orders --column id
  idgen sql snowflake --times --dialect mysql

The function for a 64-bit scheme uses the scheme's layout. It needs no extension and no special role. Its ids are \
unique across sessions and transactions, even if the clock is set back; comments in the script say \
why, and under which conditions. No other database or program may use the same node id. The \
function takes no lease, so it needs one of the two highest node ids, or --never-leased.

You can run the script again. If a --config file has changed the layout, epoch or tick of a working \
function, the script fails unless the ids keep increasing. Changing those flags creates a separate \
function, which can duplicate existing ids.

With --times, the script has two other functions: idgen_SCHEME_time(id) returns the time of an id, \
and idgen_SCHEME_first(time) the first id at a given time. The script for uuid-v7 always has them.

Set ON_ERROR_STOP: without it, psql continues after an error and exits with 0.

Exit codes:
  0  success
  1  data: a bad file, or a scheme whose last tick has passed
  2  usage: a bad flag or value, or a scheme without such a function";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the ids. It must be uuid-v7, or have 64 bits with only tick, node id and sequence
    #[arg(value_parser = SchemeNames(|| names(has_function, is_preset)),
          required_unless_present_any = ["config", "layout"],
          conflicts_with_all = ["config", "layout"])]
    pub(crate) scheme: Option<String>,
    /// Database that will run the function
    #[arg(long, value_enum, default_value = "postgres")]
    pub(crate) dialect: Dialect,
    /// Print only the functions that convert between ids and timestamps. Also supports ulid
    #[arg(long, conflicts_with_all = ["node", "store", "state", "never_leased", "table", "max_drift", "max_wait", "spread"])]
    pub(crate) times: bool,
    /// Node id of the function, if the layout has a node field. Use one of its two highest, such as
    /// 1022, which no process leases
    #[arg(long, value_name = "N")]
    pub(crate) node: Option<u64>,
    #[command(flatten)]
    unleased: Unleased,
    /// Existing schema for the function and its sequences
    #[arg(long, value_name = "NAME", default_value = "public")]
    pub(crate) schema: String,
    /// Make the function the default of a column in this table, such as app.orders. Quote a name
    /// that contains a dot: "a.b"
    #[arg(long, value_name = "NAME", requires = "column")]
    pub(crate) table: Option<String>,
    /// Column of that table, of type BIGINT or UUID. The script fails if it cannot hold the ids
    #[arg(long, value_name = "NAME", requires = "table")]
    pub(crate) column: Option<String>,
    /// Declare that ids need only be unique within each table, so that a migration or another function
    /// may use the same node id for another table
    #[arg(long, value_name = "CHECK", value_parser = ["shared-ids"], conflicts_with = "times")]
    pub(crate) accept: Option<String>,
    /// How far ids may run ahead of the clock, such as 10ms
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_duration)]
    pub(crate) max_drift: Option<Duration>,
    /// How long a call may wait for the clock to catch up, such as 1s
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_duration)]
    pub(crate) max_wait: Option<Duration>,
    /// Distribute `id % n` evenly at any rate, for sharding
    #[arg(long)]
    pub(crate) spread: bool,
    #[command(flatten)]
    pub(crate) custom: Custom,
}

/// Returns whether `idgen sql` supports the scheme. The layout must suit the SQL function, and
/// today's ids must fit a BIGINT.
fn has_function(entry: &Entry) -> bool {
    is_uuid_v7(&entry.scheme)
        || (Postgres::new(entry.scheme, 0).script().is_ok() && ended_at(&entry.scheme).is_none())
}

fn is_uuid_v7(scheme: &Scheme) -> bool {
    *scheme == Scheme::of::<idgen::uuid::UuidV7>()
}

/// A database's dialect of SQL.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Dialect {
    /// PostgreSQL 10 or later
    Postgres,
    /// MySQL and MariaDB, only with --times
    #[value(alias = "mariadb")]
    Mysql,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let (mut recipe, original) =
        choice::recipe(arguments.scheme.as_deref().unwrap_or_default(), &arguments.custom)?;
    if original.is_some() {
        // The SQL function is named after the scheme. If the user changed the scheme, say with
        // `--epoch`, its function must not get the same name as the original's. So add a
        // fingerprint of the layout, epoch and tick to the name, as is done for namespaces.
        recipe.scheme.name = Realm::by_layout(recipe.scheme).namespace();
    }

    if !arguments.times {
        let way = "the SQL function takes no arguments, so generate these ids in your app";
        choice::refuse_data(&recipe.scheme, way)?;
    }

    let script = match arguments.dialect {
        _ if arguments.times => times(arguments, &recipe)?,
        Dialect::Postgres if is_uuid_v7(&recipe.scheme) => uuid_v7(arguments, &recipe)?,
        Dialect::Postgres => postgres(arguments, &recipe)?,
        Dialect::Mysql => {
            return Err(Failure::usage("there is no generator function for MySQL or MariaDB")
                .tip("for SQL that converts between ids and timestamps, add --times"));
        }
    };

    // Write to standard output directly. anstream strips escape sequences, so it would alter a
    // table or column name that contains one.
    stdout::print(&script)?;
    Ok(())
}

fn times(arguments: &Arguments, recipe: &Recipe) -> Result<String, Failure> {
    if recipe.succession.is_some() {
        note(
            "the functions support only the new layout, so they return wrong times for the \
             predecessor's ids",
        );
    }

    let times = Times::of(recipe.scheme).map_err(|error| unsuitable(&error))?;
    match arguments.dialect {
        Dialect::Postgres => times.postgres(&arguments.schema).map_err(|error| unsuitable(&error)),
        Dialect::Mysql if arguments.schema == "public" => Ok(times.mysql()),
        Dialect::Mysql => Err(Failure::usage("--schema works only with PostgreSQL")
            .tip("omit it, and run the script in the database that needs the functions")),
    }
}

fn uuid_v7(arguments: &Arguments, recipe: &Recipe) -> Result<String, Failure> {
    let Arguments { node, max_drift, max_wait, spread, .. } = arguments;
    let flags = [
        ("--node", node.is_some()),
        ("--max-drift", max_drift.is_some()),
        ("--max-wait", max_wait.is_some()),
        ("--spread", *spread),
    ];
    if let Some((flag, _)) = flags.into_iter().find(|&(_, is_passed)| is_passed) {
        return Err(
            Failure::usage(format!("{flag} does not apply to uuid-v7")).tip(format!("omit {flag}"))
        );
    }

    let default_of = arguments.table.as_deref().zip(arguments.column.as_deref());
    let generator =
        postgres_uuid_v7(&arguments.schema, default_of).map_err(|error| unsuitable(&error))?;
    Ok(format!("{generator}\n{}", times(arguments, recipe)?))
}

fn unsuitable(error: &SqlError) -> Failure {
    Failure::Usage(error.to_string())
}

fn postgres(
    arguments: &Arguments,
    &Recipe { scheme, settings, succession, .. }: &Recipe,
) -> Result<String, Failure> {
    let settings = settings.overridden_by(Overrides {
        node: arguments.node,
        block_bits: None,
        max_drift: arguments.max_drift,
        max_wait: arguments.max_wait,
        spread: arguments.spread.then_some(true),
    });

    if let Some(first) = settings.not_before {
        check_successor_has_begun(&scheme, first)?;
    }

    let has_node_field = scheme.layout.node_bits() > 0;
    let node = match settings.node {
        None if has_node_field => return Err(missing_node(&scheme)),
        node => node.unwrap_or(0),
    };

    let mut function = Postgres::new(scheme, node).schema(&arguments.schema);
    if let (Some(table), Some(column)) = (&arguments.table, &arguments.column) {
        function = function.column(table, column);
    }
    if let Some(drift) = settings.max_drift {
        function = function.max_drift(drift);
    }
    if let Some(wait) = settings.max_wait {
        function = function.max_wait(wait);
    }
    if let Some(succession) = succession {
        function = function.successor_of(succession.predecessor().scheme);
    }
    let function = function.spread(settings.spread).allow_shared_ids(arguments.accept.is_some());
    let script = function.script().map_err(|error| unsuitable(&error))?;

    if let Some(last) = ended_at(&scheme) {
        return Err(Failure::data(format!(
            "{} ids stopped fitting a BIGINT after {last}, so every call of the function would \
             fail",
            scheme.name
        ))
        .tip(
            "only if the scheme has issued no id, choose a scheme with a later epoch or more \
            tick bits, or ids can repeat",
        ));
    }

    if has_node_field {
        arguments.unleased.check(&scheme, &[node], "--node")?;
    }
    Ok(script)
}

/// Fails before `first`, the time at which a successor layout begins. After that time, only
/// warns, because the SQL function cannot enforce it.
fn check_successor_has_begun(scheme: &Scheme, first: UnixTime) -> Result<(), Failure> {
    if SystemClock.wall() < first {
        return Err(choice::failure(scheme, BuildError::NotBegun { scheme: scheme.name, first }));
    }

    note(&format!(
        "the function does not know about the predecessor layout, so the database's clock must \
         never show a time before {first}"
    ));
    Ok(())
}

/// Returns the error for a missing `--node`. We cannot choose a default: each database needs
/// its own node id, and all of them would get the same one.
fn missing_node(scheme: &Scheme) -> Failure {
    let tip = match database_nodes(&scheme.layout) {
        Some(own) => {
            format!("pass --node {} or --node {}, which no process leases", own.start(), own.end())
        }
        None => format!("pass --node N, with N from 0 to {}", Realm::of(*scheme).last_node()),
    };
    Failure::usage(format!("the {} function needs a node id of its own", scheme.name)).tip(tip)
}

/// If the scheme's ids have outgrown a BIGINT, returns the start of the last tick that still
/// fitted. Otherwise returns `None`.
fn ended_at(scheme: &Scheme) -> Option<UnixTime> {
    let base = scheme.timebase?;
    let last = scheme.capacity().last_signed?;
    (base.nearest_tick(SystemClock.wall()) > base.nearest_tick(last)).then_some(last)
}
