//! The inputs of a plan, with their defaults and limits.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::Serialize;

use crate::spelling::amount;
use crate::wish::Wish;

/// Seconds in a year of 365.25 days.
pub const YEAR_SECONDS: f64 = idgen_core::duration::YEAR_SECONDS;

/// A JavaScript number holds all integers below 2^53 exactly.
pub(crate) const JAVASCRIPT_BITS: u32 = 53;

/// The largest batch that `idgen-client` can fetch.
pub(crate) const MAX_BATCH: u64 = 1_000_000;

/// The length of the windows that a store grants by default.
pub(crate) const DEFAULT_WINDOW_SECONDS: f64 = 10.0;

/// How many ids are needed, where, and for how long.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Load {
    /// The average rate across all machines, in ids per second: 1e-9 to 1e12.
    pub rate: f64,
    /// The peak rate, in ids per second: from `rate` to 1e12, by default `rate`.
    pub peak: f64,
    /// The maximum number of machines or containers that run at once: 1 to 1e10, by default 1.
    pub machines: u64,
    /// The number of processes that generate ids on each machine: 1 to 10,000, by default 1.
    pub processes: u64,
    /// The number of logical shards: 1 to 1e9. Set this if each id must contain its row's shard.
    pub shards: Option<u64>,
    /// How long new ids are needed: 0.001 to 1,000 years, by default 10.
    pub years: f64,
    /// The most bits that an id may have: 16 to 128. The values 16, 32 and 64 stand for signed
    /// integer columns, in which an id can use one bit less. With 128, the planner prefers 128-bit
    /// ids.
    pub bits: Option<u32>,
    /// Further requirements for the ids.
    pub wishes: Vec<Wish>,
    /// The acceptable chance of at least one collision during `years`: 0 to 1, by default 0.001.
    pub risk: f64,
    /// The load on the busiest generator, as a multiple of the average: at least 1, by default 1.5.
    pub imbalance: f64,
    /// How many extra processes run during a deployment, as a fraction of the usual number: 0
    /// to 10. The default is 0.25, which means 25 % more.
    pub surge: f64,
    /// How many processes end each second without releasing their node id. By default, each process
    /// ends in this way once a day.
    pub restarts: Option<f64>,
    /// The length of a lease's window: 0.1 to 86,400 seconds, by default 10.
    pub window_seconds: f64,
    /// Where ids are generated, if that is decided already.
    pub architecture: Option<Architecture>,
    /// Ids in one request to a ticket server: 1 to 1e6, by default 1,000.
    pub batch: u64,
    /// How many requests per second one server or database can handle: 1 to 1e9, by default 20,000.
    pub server_rate: f64,
    /// Where ids are stored; by default in PostgreSQL.
    pub database: Database,
    /// How long a row is kept: 0 to 1,000 years. By default no row is deleted.
    pub keep_years: Option<f64>,
    /// The number of indexed foreign keys that store a copy of each id: 0 to 1e6, by default 0.
    pub references: f64,
    /// Copies of the database, the primary included: 1 to 1,000, by default 1.
    pub copies: u64,
    /// What storage, requests and machines cost.
    pub prices: Prices,
    /// How many ids one process needs at once, as in a bulk insert: 1 to 1e12, by default 1.
    pub burst: u64,
}

/// Prices in dollars, 0 to 1e9. Each is 0.10 by default: a round figure, not a vendor's offer.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Prices {
    /// The price of storing a gigabyte (10^9 bytes) for a month.
    pub gigabyte_month: f64,
    /// The price of a million network requests.
    pub million_requests: f64,
    /// The price of running one machine for an hour.
    pub machine_hour: f64,
}

/// Where ids are generated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Architecture {
    /// In each process, by a library.
    Embedded,
    /// On central servers, which hand out batches.
    TicketServer,
    /// By one counter in one database.
    DatabaseSequence,
    /// By a function in each shard of a database.
    ShardedDatabase,
}

/// A database for which the storage size of ids has been measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Database {
    /// PostgreSQL.
    Postgres,
    /// MariaDB with InnoDB, which also stands for MySQL.
    MariaDb,
    /// SQLite.
    Sqlite,
}

/// An input that cannot be read, or is out of range.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoadError(pub(crate) String);

impl Load {
    /// Creates a steady load of `rate` ids per second. All other fields have their documented
    /// defaults.
    #[must_use]
    pub fn new(rate: f64) -> Self {
        Self {
            rate,
            peak: rate,
            machines: 1,
            processes: 1,
            shards: None,
            years: 10.0,
            bits: None,
            wishes: Vec::new(),
            risk: 0.001,
            imbalance: 1.5,
            surge: 0.25,
            restarts: None,
            window_seconds: DEFAULT_WINDOW_SECONDS,
            architecture: None,
            batch: 1_000,
            server_rate: 20_000.0,
            database: Database::Postgres,
            keep_years: None,
            references: 0.0,
            copies: 1,
            prices: Prices { gigabyte_month: 0.1, million_requests: 0.1, machine_hour: 0.1 },
            burst: 1,
        }
    }

    /// Validates the fields, and returns a copy of the load with the implied wishes added. For
    /// example, setting `shards` implies `Wish::Sharded`. The wishes are sorted, the most important
    /// first.
    pub(crate) fn completed(&self) -> Result<Self, LoadError> {
        self.check()?;
        let mut load = self.clone();
        match load.architecture {
            Some(Architecture::DatabaseSequence) => load.wishes.push(Wish::Sequential),
            Some(Architecture::ShardedDatabase) => load.wishes.push(Wish::Sharded),
            _ => {}
        }
        if load.wants(Wish::Sharded) {
            load.shards.get_or_insert(load.machines);
        }
        load.wishes.extend(load.shards.map(|_| Wish::Sharded));
        load.wishes.extend(load.architecture.map(|_| Wish::Architecture));
        load.wishes.extend(Wish::IMPLIED);

        load.wishes.sort_by(|one, other| other.cmp(one));
        load.wishes.dedup();
        Ok(load)
    }

    fn check(&self) -> Result<(), LoadError> {
        let limits = [
            ("rate", self.rate, 1e-9, 1e12),
            ("peak", self.peak, 1e-9, 1e12),
            ("burst", self.burst as f64, 1.0, 1e12),
            ("machines", self.machines as f64, 1.0, 1e10),
            ("processes", self.processes as f64, 1.0, 1e4),
            ("shards", self.shards.unwrap_or(1) as f64, 1.0, 1e9),
            ("years", self.years, 0.001, 1e3),
            ("bits", self.bits.unwrap_or(128).into(), 16.0, 128.0),
            ("risk", self.risk, 0.0, 1.0),
            ("imbalance", self.imbalance, 1.0, 1e10),
            ("surge in % (write it as 25%)", 100.0 * self.surge, 0.0, 1e3),
            ("restarts per second", self.restarts.unwrap_or(0.0), 0.0, 1e9),
            ("window in seconds", self.window_seconds, 0.1, 86_400.0),
            ("batch", self.batch as f64, 1.0, MAX_BATCH as f64),
            ("server rate", self.server_rate, 1.0, 1e9),
            ("years to keep", self.keep_years.unwrap_or(0.0), 0.0, 1e3),
            ("references", self.references, 0.0, 1e6),
            ("copies", self.copies as f64, 1.0, 1e3),
            ("storage price", self.prices.gigabyte_month, 0.0, 1e9),
            ("request price", self.prices.million_requests, 0.0, 1e9),
            ("machine price", self.prices.machine_hour, 0.0, 1e9),
        ];

        for (name, value, least, most) in limits {
            if !(least..=most).contains(&value) {
                let [value, least, most] = [value, least, most].map(amount);
                let message = format!("{name}: {value} is out of range; choose {least} to {most}");
                return Err(LoadError(message));
            }
        }

        if self.peak < self.rate {
            let [peak, rate] = [self.peak, self.rate].map(amount);
            return Err(LoadError(format!(
                "the peak of {peak}/s is below the average of {rate}/s; check that they are \
                 not swapped, and that both are totals across all machines"
            )));
        }
        Ok(())
    }

    pub(crate) fn wants(&self, wish: Wish) -> bool {
        self.wishes.contains(&wish)
    }

    pub(crate) fn seconds(&self) -> f64 {
        self.years * YEAR_SECONDS
    }

    pub(crate) fn total_ids(&self) -> f64 {
        self.rate * self.seconds()
    }

    /// Returns how many bits of the column an id may use. An integer column needs one bit for the
    /// sign, so a 64-bit column leaves 63.
    pub(crate) fn column_bits(&self) -> u32 {
        match self.bits {
            Some(bits @ (16 | 32 | 64)) => bits - 1,
            bits => bits.unwrap_or(128),
        }
    }

    /// Returns the most bits that an integer id can have while it still fits the column and, if
    /// requested, a JavaScript number.
    pub(crate) fn integer_bits(&self) -> u32 {
        self.column_bits().min(if self.wants(Wish::JavaScript) { JAVASCRIPT_BITS } else { 63 })
    }

    /// The length of a window, if it differs from the default.
    pub(crate) fn other_window(&self) -> Option<Duration> {
        (self.window_seconds != DEFAULT_WINDOW_SECONDS)
            .then(|| Duration::from_secs_f64(self.window_seconds))
    }

    /// Returns the number of ticket servers needed for the peak, plus one spare.
    pub(crate) fn ticket_servers(&self) -> f64 {
        (self.peak / self.batch as f64 / self.server_rate).ceil() + 1.0
    }
}

impl Architecture {
    pub(crate) const ALL: [Self; 4] =
        [Self::Embedded, Self::TicketServer, Self::DatabaseSequence, Self::ShardedDatabase];
}

impl fmt::Display for Architecture {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Embedded => "embedded",
            Self::TicketServer => "ticket server",
            Self::DatabaseSequence => "database sequence",
            Self::ShardedDatabase => "sharded database",
        })
    }
}

impl FromStr for Architecture {
    type Err = LoadError;

    fn from_str(text: &str) -> Result<Self, LoadError> {
        match text.to_lowercase().replace(' ', "-").as_str() {
            "embedded" | "distributed" => Ok(Self::Embedded),
            "ticket-server" | "ticket" | "centralised" | "centralized" => Ok(Self::TicketServer),
            "database-sequence" | "sequence" => Ok(Self::DatabaseSequence),
            "sharded-database" | "sharded" => Ok(Self::ShardedDatabase),
            _ => Err(LoadError(
                "choose embedded, ticket-server, database-sequence or sharded-database".into(),
            )),
        }
    }
}

impl fmt::Display for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Postgres => "PostgreSQL",
            Self::MariaDb => "MariaDB",
            Self::Sqlite => "SQLite",
        })
    }
}

impl FromStr for Database {
    type Err = LoadError;

    fn from_str(text: &str) -> Result<Self, LoadError> {
        match text.to_lowercase().as_str() {
            "postgres" | "postgresql" | "pg" => Ok(Self::Postgres),
            "mariadb" | "mysql" => Ok(Self::MariaDb),
            "sqlite" | "sqlite3" => Ok(Self::Sqlite),
            _ => Err(LoadError("choose postgres, mariadb, mysql or sqlite".into())),
        }
    }
}

impl fmt::Display for LoadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for LoadError {}
