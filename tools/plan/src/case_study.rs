//! The worked example behind `idgen plan --case-study`: a central id service, with rough estimates
//! of its cost and capacity. Each estimate is recomputed from the example's inputs.

use serde::Serialize;

use crate::bits::values_of;
use crate::load::{Architecture, Load, YEAR_SECONDS};
use crate::spelling::amount;

/// The number of seconds in a month of 30 days. The example's request cost of $2,592 a month
/// implies that its months have 30 days.
const MONTH_SECONDS: f64 = 30.0 * 86_400.0;

/// One of the example's estimates, together with our own result for it.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Claim {
    /// What the figure is, with its unit.
    pub figure: &'static str,
    /// The estimated value.
    pub stated: f64,
    /// The value that follows from the example's inputs.
    pub computed: f64,
    /// The calculation that gives `computed`.
    pub arithmetic: String,
    /// Whether the values differ by less than 2 %.
    pub agrees: bool,
}

/// The example's load: a million 128-bit ids per second from a central service. Each request
/// fetches one id, and rows are kept for a year. A request costs $0.0001.
#[must_use]
pub fn load() -> Load {
    let mut load = Load::new(1e6);
    load.bits = Some(128);
    load.architecture = Some(Architecture::TicketServer);
    load.batch = 1;
    load.keep_years = Some(1.0);
    load.prices.million_requests = 100.0;
    load
}

/// Returns the example's cost and capacity estimates. Indexes are left out
/// of the storage cost.
#[must_use]
pub fn claims() -> Vec<Claim> {
    let Load { rate, prices, .. } = load();
    let monthly_ids = rate * MONTH_SECONDS;
    let yearly_ids = rate * YEAR_SECONDS;

    let requests = monthly_ids / 1e6 * prices.million_requests;
    let storage = |bytes: f64| yearly_ids * bytes / 1e9 * prices.gigabyte_month;
    let stored = |bytes: u8| format!("{} ids × {bytes} B × $0.10 a GB", amount(yearly_ids));
    let development = 200.0 * 100.0 / 12.0;
    let total = requests + storage(16.0) + development;

    let years = |bits, tick: f64| values_of(bits) * tick / YEAR_SECONDS;
    let claim = |figure, stated: f64, computed: f64, arithmetic: &str| {
        let agrees = (stated / computed - 1.0).abs() < 0.02;
        Claim { figure, stated, computed, arithmetic: arithmetic.into(), agrees }
    };

    vec![
        claim("requests, $ a month", 2_592.0, requests, "1 million × 2,592,000 s × $0.0001"),
        claim("id size and storage, $ a month", 200.0 + 360.0, storage(16.0), &stored(16)),
        claim("development, $ a month", 1_667.0, development, "200 h × $100 / 12"),
        claim("total, $ a month", 4_819.0, total, "the three rows above"),
        claim("optimised, $ a month", 500.0, storage(8.0), &stored(8)),
        claim("snowflake, years", 69.0, years(41, 1e-3), "2^41 ms"),
        claim("snowflake, ids/s a node", 1e7, values_of(12) * 1e3, "2^12 each ms"),
        claim("128 bits, years", 5e9, years(64, 1e-9), "2^64 ns"),
        claim("128 bits, ids/s a node", 65e9, values_of(16) * 1e9, "2^16 each ns"),
        claim("snowflake collision", 1e-15, 0.0, "no random bits"),
    ]
}
