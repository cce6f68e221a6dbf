//! Checks the store's pages and its conditional writes. In an app, this would be a test.

use idgen::prelude::*;
use idgen_testkit::{Sample, backfill_store};

use crate::store::{CUSTOMER, Error, Flake, ORDER, Shop, Uuid};

/// Panics if the store breaks a rule of `BackfillStore` or `PhaseStore`.
#[allow(clippy::expect_used, reason = "a test ends where it fails")]
pub(crate) fn check_store(address: &str, prefix: &str) -> Result<(), Error> {
    let snowflakes = Ids::<Snowflake>::from_env()?;
    backfill_store(
        || Shop::connect(address, prefix).expect("a connection"),
        || (UuidV4::generate(), snowflakes.generate().expect("a snowflake")),
        |shop, sample| shop.put(kind(sample), &key(shop, sample), sample.ids(), sample.reference),
        |shop, sample| shop.delete(&key(shop, sample)),
    );
    Shop::connect(address, prefix)?.remove_everything()
}

fn kind(sample: &Sample<Uuid, Flake>) -> &'static str {
    if sample.reference.is_some() { ORDER } else { CUSTOMER }
}

fn key(shop: &Shop, sample: &Sample<Uuid, Flake>) -> String {
    shop.key(kind(sample), sample.old)
}
