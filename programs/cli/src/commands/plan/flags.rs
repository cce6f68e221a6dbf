//! The flags of `idgen plan` that describe the workload, the requirements and the prices.

use std::time::Duration;

use clap::Args;
use idgen::config::parse_duration;
use idgen::plan::{
    Architecture, Database, Load, Wish, parse_count, parse_number, parse_rate, parse_years,
};

#[derive(Args, Debug)]
#[command(next_help_heading = "Load")]
pub(super) struct Demand {
    /// Average rate of new ids across all machines, such as 200k/s or '3M uploads a day'
    #[arg(long, alias = "qps", value_parser = parse_rate)]
    pub(super) rate: Option<f64>,
    /// The rate at the busiest time, such as 5M/s or 10x [default: the average]
    #[arg(long, value_name = "RATE", value_parser = peak)]
    peak: Option<Peak>,
    /// Ids that one process needs at once, as in a bulk insert [default: 1]
    #[arg(long, value_name = "N", value_parser = parse_count)]
    burst: Option<u64>,
    /// Maximum number of machines or containers that run at once [default: 1]
    #[arg(long, alias = "nodes", value_name = "N", value_parser = parse_count)]
    machines: Option<u64>,
    /// Number of processes that generate ids on each machine [default: 1]
    #[arg(long, value_name = "N", value_parser = parse_count)]
    processes: Option<u64>,
    /// Number of years the scheme must last [default: 10]
    #[arg(long, value_parser = parse_years)]
    years: Option<f64>,
    /// Load on the busiest generator, as a multiple of the average load [default: 1.5]
    #[arg(long, value_name = "FACTOR", value_parser = parse_number)]
    imbalance: Option<f64>,
    /// Extra processes during a deployment [default: 25%]
    #[arg(long, value_name = "SHARE", value_parser = parse_number)]
    surge: Option<f64>,
    /// How often processes are killed, such as 50/min [default: every process once a day]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    restarts: Option<f64>,
    /// Length of a lease's window [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    window: Option<Duration>,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Requirements")]
pub(super) struct Wishes {
    /// Ids fit in a JavaScript number without rounding
    #[arg(long, alias = "js")]
    javascript: bool,
    /// Width of the column, such as 32, 64 or 128
    #[arg(long, value_name = "N")]
    bits: Option<u32>,
    /// Ids sort by time across machines
    #[arg(long, aliases = ["ordered", "sortable"])]
    sorted: bool,
    /// Ids count up from 1, with gaps
    #[arg(long)]
    sequential: bool,
    /// An event's id is greater than the ids of its causes, even if clocks disagree
    #[arg(long)]
    causal: bool,
    /// Ids reveal neither time, rate nor machine
    #[arg(long)]
    private: bool,
    /// Ids cannot be predicted from other ids
    #[arg(long)]
    unguessable: bool,
    /// Machines need neither a shared server nor assigned node ids
    #[arg(long)]
    no_coordination: bool,
    /// The same name always gives the same id
    #[arg(long)]
    from_names: bool,
    /// Ids contain one of this many shards
    #[arg(long, value_name = "N", value_parser = parse_count)]
    shards: Option<u64>,
    /// Acceptable chance of at least one collision during --years [default: 0.1%]
    #[arg(long, value_name = "CHANCE", value_parser = parse_number)]
    risk: Option<f64>,
    /// Where ids are generated: embedded, ticket-server (or centralised), database-sequence or
    /// sharded-database
    #[arg(long, value_name = "NAME")]
    architecture: Option<Architecture>,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Cost")]
pub(super) struct Costs {
    /// postgres, mariadb, mysql or sqlite [default: postgres]
    #[arg(long, value_name = "NAME")]
    database: Option<Database>,
    /// How long rows are kept, such as 90d; 0 if ids are not stored [default: forever]
    #[arg(long, alias = "retention", value_name = "SPAN", value_parser = parse_years)]
    keep: Option<f64>,
    /// Number of indexed foreign keys that store a copy of each id [default: 0]
    #[arg(long, value_name = "N", value_parser = parse_number)]
    references: Option<f64>,
    /// Copies of the database, the primary included [default: 1]
    #[arg(long, value_name = "N", value_parser = parse_count)]
    copies: Option<u64>,
    /// Ids in one request to a ticket server [default: 1,000]
    #[arg(long, value_name = "N", value_parser = parse_count)]
    batch: Option<u64>,
    /// Rate of requests that one server or database can handle [default: 20k/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    server_rate: Option<f64>,
    /// Price per gigabyte-month [default: 0.10]
    #[arg(long, value_name = "DOLLARS", value_parser = parse_number)]
    storage_price: Option<f64>,
    /// Price per million requests [default: 0.10]
    #[arg(long, value_name = "DOLLARS", value_parser = parse_number)]
    request_price: Option<f64>,
    /// Price per machine-hour [default: 0.10]
    #[arg(long, value_name = "DOLLARS", value_parser = parse_number)]
    machine_price: Option<f64>,
}

#[derive(Clone, Copy, Debug)]
enum Peak {
    Rate(f64),
    TimesAverage(f64),
}

impl Demand {
    pub(super) fn apply(&self, load: &mut Load) {
        load.peak = match self.peak {
            Some(Peak::Rate(rate)) => rate,
            Some(Peak::TimesAverage(factor)) => factor * load.rate,
            None => load.rate,
        };
        load.burst = self.burst.unwrap_or(load.burst);
        load.machines = self.machines.unwrap_or(load.machines);
        load.processes = self.processes.unwrap_or(load.processes);
        load.years = self.years.unwrap_or(load.years);
        load.imbalance = self.imbalance.unwrap_or(load.imbalance);
        load.surge = self.surge.unwrap_or(load.surge);
        load.restarts = self.restarts.or(load.restarts);
        load.window_seconds =
            self.window.map_or(load.window_seconds, |window| window.as_secs_f64());
    }
}

impl Wishes {
    pub(super) fn apply(&self, load: &mut Load) {
        let flags = [
            (self.javascript, Wish::JavaScript),
            (self.sorted, Wish::Sorted),
            (self.sequential, Wish::Sequential),
            (self.causal, Wish::Causal),
            (self.private, Wish::Private),
            (self.unguessable, Wish::Unguessable),
            (self.no_coordination, Wish::NoCoordination),
            (self.from_names, Wish::FromNames),
        ];
        load.wishes.extend(flags.into_iter().filter_map(|(is_set, wish)| is_set.then_some(wish)));
        load.bits = self.bits.or(load.bits);
        load.shards = self.shards.or(load.shards);
        load.risk = self.risk.unwrap_or(load.risk);
        load.architecture = self.architecture.or(load.architecture);
    }
}

impl Costs {
    pub(super) fn apply(&self, load: &mut Load) {
        load.database = self.database.unwrap_or(load.database);
        load.keep_years = self.keep.or(load.keep_years);
        load.references = self.references.unwrap_or(load.references);
        load.copies = self.copies.unwrap_or(load.copies);
        load.batch = self.batch.unwrap_or(load.batch);
        load.server_rate = self.server_rate.unwrap_or(load.server_rate);

        let prices = &mut load.prices;
        prices.gigabyte_month = self.storage_price.unwrap_or(prices.gigabyte_month);
        prices.million_requests = self.request_price.unwrap_or(prices.million_requests);
        prices.machine_hour = self.machine_price.unwrap_or(prices.machine_hour);
    }
}

fn peak(text: &str) -> Result<Peak, idgen::plan::LoadError> {
    match text.strip_suffix(['x', 'X', '×']) {
        Some(factor) => parse_number(factor).map(Peak::TimesAverage),
        None => parse_rate(text).map(Peak::Rate),
    }
}
