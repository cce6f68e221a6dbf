//! A planned failover: a holder must ask every Sentinel, and must ask after the grant.

use idgen_models::{Confirmation, Failover, check};

const MODEL: Failover =
    Failover { last_tick: 6, reach: 3, skew: 1, confirmation: Confirmation::AllAfterwards };

#[test]
fn model_two_primaries_grant_no_tick_twice_although_the_clocks_use_their_whole_skew() {
    let verdict = check(MODEL);
    println!("{verdict}");
    assert!(verdict.violated.is_empty() && verdict.reached.len() == 1, "{verdict}");
}

#[test]
fn model_no_other_way_of_asking_the_sentinels_is_enough() {
    for confirmation in [Confirmation::AllBefore, Confirmation::OneAfterwards, Confirmation::Never]
    {
        let verdict = check(Failover { confirmation, ..MODEL });
        println!("{confirmation:?}: {verdict}");
        assert!(verdict.counterexample("never twice").is_some(), "{confirmation:?} holds");
    }
}
