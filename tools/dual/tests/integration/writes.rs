//! The ids of new records.

use std::error::Error;

use idgen_core::generator::Shared;
use idgen_dual::{Dual, Fallible, Known, MintError, New, Old, Phase};
use idgen_snowflake::{Discord, Snowflake};
use idgen_testkit::block_on;

#[test]
fn two_generators_follow_the_phase() {
    for phase in Phase::ALL {
        let old = Shared::<Discord>::builder().node(1).shared().unwrap();
        let new = Shared::<Snowflake>::builder().node(2).shared().unwrap();
        let ids = Dual::for_test(old, new, phase);
        let Known { old, new } = ids.mint().unwrap();
        assert_eq!(old.map(|Old(id)| id.node()), (phase <= Phase::Swapped).then_some(1));
        assert_eq!(new.map(|New(id)| id.node()), (phase >= Phase::DualWrite).then_some(2));
    }
}

#[test]
fn a_backfill_never_changes_or_drops_an_id() {
    let stored = Known { old: Some(Old(1)), new: Some(New('a')) };
    for phase in Phase::ALL {
        assert_eq!(Dual::for_test(|| 2, || 'b', phase).complete(stored).unwrap(), stored);
    }
}

#[test]
fn a_failing_generator_matters_only_in_phases_that_write_its_id() {
    let mint = |phase| Dual::for_test(|| 1, Fallible(|| Err::<char, _>("no lease")), phase).mint();
    assert_eq!(mint(Phase::Expanded).unwrap(), Old(1).into());
    let error = mint(Phase::DualWrite).unwrap_err();
    assert!(matches!(error, MintError::New(_)));
    assert_eq!(error.to_string(), "cannot make the new id: no lease");
    assert_eq!(error.source().unwrap().to_string(), "no lease");
}

#[test]
fn an_asynchronous_mint_makes_the_same_ids() {
    for phase in Phase::ALL {
        let ids = Dual::for_test(|| 1, || 'a', phase);
        assert_eq!(block_on(ids.mint_async()).unwrap(), ids.mint().unwrap());
    }
}
