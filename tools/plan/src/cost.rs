//! Computes what ids cost in an average year of the plan, and what a change would save.

use serde::Serialize;

use crate::architecture::Deployment;
use crate::candidate::Candidate;
use crate::fleet::Fleet;
use crate::load::{Architecture, Load, MAX_BATCH, YEAR_SECONDS};
use crate::spelling::{amount, counted, dollars, price};
use crate::storage::{Key, Size};

const YEAR_HOURS: f64 = YEAR_SECONDS / 3_600.0;

/// The cost of ids and their indexes, without the other columns of their rows.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Cost {
    /// How the ids are stored.
    pub key: Key,
    /// The measured size of such a key in the database.
    pub size: Size,
    /// Ids in the database, on average over the years.
    pub ids_stored: f64,
    /// The items of the cost: storage, requests and machines.
    pub terms: Vec<Term>,
    /// The sum of the terms.
    pub dollars_per_year: f64,
    /// What storage would cost with each kind of key, for comparison.
    pub keys: Vec<KeyCost>,
    /// Changes that would save a dollar a year or more.
    pub savings: Vec<Term>,
}

/// A yearly amount of money, and the calculation behind it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Term {
    /// What the money is for.
    pub name: String,
    /// How the sum is computed, with rounded figures.
    pub arithmetic: String,
    /// The sum.
    pub dollars_per_year: f64,
}

/// What it costs to store a load's ids as one kind of key.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct KeyCost {
    /// The kind of key.
    pub key: Key,
    /// The bytes of one id with its index entry and foreign keys, in all copies of the database.
    pub bytes_per_id: f64,
    /// The bytes of one year's ids.
    pub bytes_per_year: f64,
    /// The price of the storage in an average year.
    pub dollars_per_year: f64,
}

impl Cost {
    pub(crate) fn compute(
        candidate: &Candidate,
        architecture: Architecture,
        integers_suffice: bool,
        load: &Load,
    ) -> Self {
        let key = Key::for_candidate(candidate);
        let terms_with = |key, architecture, load: &Load| {
            let [requests, machines] =
                running(&Deployment::new(architecture, candidate, load), load);
            vec![storage(key, load), requests, machines]
        };
        let terms = terms_with(key, architecture, load);
        let total = sum(&terms);

        let larger_batches =
            Load { batch: (load.batch * 10).clamp(1_000, MAX_BATCH), ..load.clone() };
        let one_year = Load { keep_years: Some(1.0), ..load.clone() };
        let batches = format!("batches of {}", amount(larger_batches.batch as f64));
        let narrowest = if integers_suffice { Key::Integer } else { key };
        let changes = [
            ("64 bits, in storage", terms_with(narrowest, architecture, load)),
            ("embedded generators", terms_with(key, Architecture::Embedded, load)),
            (batches.as_str(), terms_with(key, architecture, &larger_batches)),
            ("keeping rows for a year", terms_with(key, architecture, &one_year)),
        ];

        let savings = changes.iter().map(|(name, changed)| Term {
            name: (*name).into(),
            arithmetic: format!("{} - {}", dollars(total), dollars(sum(changed))),
            dollars_per_year: total - sum(changed),
        });

        Self {
            key,
            size: key.size(load.database),
            ids_stored: ids_stored(load),
            terms,
            dollars_per_year: total,
            keys: Key::ALL.map(|key| KeyCost::compute(key, load)).into(),
            savings: savings.filter(|saving| saving.dollars_per_year >= 1.0).collect(),
        }
    }

    /// The part of the yearly cost that is storage.
    pub(crate) fn storage_dollars(&self) -> f64 {
        self.keys.iter().find(|cost| cost.key == self.key).map_or(0.0, |cost| cost.dollars_per_year)
    }
}

impl KeyCost {
    fn compute(key: Key, load: &Load) -> Self {
        let bytes_per_id = key.bytes_per_id(load);
        let bytes_per_year = bytes_per_id * load.rate * YEAR_SECONDS;
        let Term { dollars_per_year, .. } = storage(key, load);
        Self { key, bytes_per_id, bytes_per_year, dollars_per_year }
    }
}

/// The extra dollars a year for storing 128-bit ids instead of 64-bit ids.
pub(crate) fn price_of_width(load: &Load) -> f64 {
    storage(Key::OrderedBytes, load).dollars_per_year - storage(Key::Integer, load).dollars_per_year
}

/// The dollars a year for a store of node ids: its machines and its writes.
pub(crate) fn price_of_store(load: &Load) -> f64 {
    let writes = Fleet::for_load(load).store_writes_per_second;
    (writes / load.server_rate).ceil() * machine_year(load)
        + writes * YEAR_SECONDS / 1e6 * load.prices.million_requests
}

fn machine_year(load: &Load) -> f64 {
    YEAR_HOURS * load.prices.machine_hour
}

/// The cost of requests and of machines.
pub(crate) fn running(deployment: &Deployment, load: &Load) -> [Term; 2] {
    let requests = deployment.requests_per_second * YEAR_SECONDS;
    let [each, hourly] = [load.prices.million_requests, load.prices.machine_hour].map(price);
    let machines = counted(deployment.machines, "machine");
    [
        Term {
            name: "requests".into(),
            arithmetic: format!("{} × {each} a million", counted(requests, "request")),
            dollars_per_year: requests / 1e6 * load.prices.million_requests,
        },
        Term {
            name: "machines".into(),
            arithmetic: format!("{machines} × {hourly} × {} hours", amount(YEAR_HOURS)),
            dollars_per_year: deployment.machines * machine_year(load),
        },
    ]
}

pub(crate) fn sum(terms: &[Term]) -> f64 {
    terms.iter().map(|term| term.dollars_per_year).sum()
}

fn storage(key: Key, load: &Load) -> Term {
    let gigabytes = ids_stored(load) * key.bytes_per_id(load) / 1e9;
    let monthly = load.prices.gigabyte_month;
    Term {
        name: "storage".into(),
        arithmetic: format!("{} GB × {} × 12 months", amount(gigabytes), price(monthly)),
        dollars_per_year: gigabytes * monthly * 12.0,
    }
}

/// The number of stored ids, averaged over the plan's years. The database starts empty, grows until
/// the first rows expire, and then keeps its size.
fn ids_stored(load: &Load) -> f64 {
    let growing_years = load.keep_years.unwrap_or(load.years).min(load.years);
    load.rate * YEAR_SECONDS * growing_years * (1.0 - growing_years / load.years / 2.0)
}
