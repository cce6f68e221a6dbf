//! What a hold makes of given answers. No request is ever due, and the generator's clock is in `Ask`.

use idgen_core::Scheme;
use idgen_lease::{ErrorKind, Store, Wanted};
use idgen_snowflake::Snowflake;

use super::*;
use crate::Lender;
use crate::lender::answer::{Answer, Shape};
use crate::lender::replicas::Miss;

/// The longest window, in ticks.
const REACH: u64 = 10_000;

fn realm() -> Realm {
    Realm::of(Scheme::of::<Snowflake>())
}

/// A lender with a loan whose answer has these windows, and shows the tick 100,000.
fn lender(windows: &[(u64, u64, u64)]) -> Lender {
    let lender = Lender::with_token("http://127.0.0.1:1", "token").unwrap();
    let Scheme { layout, timebase, .. } = *realm().scheme();
    let timebase = timebase.unwrap();
    let mut loan = Loan::new(Arc::clone(&lender.replicas), realm(), timebase);
    let windows = windows.iter().map(|&(node, from, until)| LentWindow { node, from, until });
    let answer = Answer {
        ticket: "ticket".into(),
        nonce: String::new(),
        shape: Shape::of(&layout, timebase),
        now: timebase.time_of(100_000),
        longest_window: Duration::from_millis(REACH),
        again: Duration::from_secs(36_000),
        windows: windows.collect(),
    };
    loan.borrower.request(loan.moment(), String::new);
    loan.borrower.receive(loan.moment(), Ok(answer));
    lender.spare.put(loan);
    lender
}

fn acquire(lender: &Lender) -> Box<dyn Hold> {
    lender.acquire(&realm(), Wanted::Any { bits: 0 }, &drop).unwrap()
}

/// Asks as a lease does at the tick `now`.
fn grant(hold: &mut dyn Hold, now: u64) -> Result<(u64, u64), StoreError> {
    let from = hold.begins().max(now);
    hold.grant(Ask { from, length: now + REACH - from })
        .map(|window| (window.start(), window.end()))
}

/// Ends the test without a release, because no replica listens.
fn end(hold: Box<dyn Hold>) {
    core::mem::forget(hold);
}

#[test]
fn gathered_ticks_are_handed_out_once_and_then_there_is_no_news() {
    let mut hold = acquire(&lender(&[(7, 100_000, 112_000)]));
    assert_eq!(grant(&mut *hold, 100_000).unwrap(), (100_000, 110_000));
    assert_eq!(grant(&mut *hold, 105_000).unwrap(), (110_000, 112_000));
    assert_eq!(grant(&mut *hold, 111_000).unwrap(), (110_000, 112_000));
    end(hold);
}

#[test]
fn a_window_after_a_gap_is_kept_back_until_it_begins() {
    let mut hold = acquire(&lender(&[(7, 100_000, 106_000), (7, 109_000, 112_000)]));
    assert_eq!(grant(&mut *hold, 100_000).unwrap(), (100_000, 106_000));
    assert_eq!(grant(&mut *hold, 105_999).unwrap(), (100_000, 106_000));
    let error = grant(&mut *hold, 107_000).unwrap_err();
    assert!(error.to_string().ends_with("its next window begins in 2.0 s"), "{error}");
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert_eq!(grant(&mut *hold, 109_000).unwrap(), (109_000, 112_000));
    end(hold);
}

#[test]
fn another_node_id_takes_over_when_its_window_begins_and_needs_no_request() {
    let lender = lender(&[(7, 100_000, 106_000), (3, 106_000, 112_000)]);
    let mut hold = acquire(&lender);
    assert_eq!(grant(&mut *hold, 100_000).unwrap(), (100_000, 106_000));
    assert_eq!(grant(&mut *hold, 105_999).unwrap(), (100_000, 106_000));
    assert!(matches!(grant(&mut *hold, 106_000), Err(StoreError::Reassigned { .. })));
    drop(hold);
    let mut hold = acquire(&lender);
    assert_eq!(
        (hold.block().first(), grant(&mut *hold, 106_000).unwrap()),
        (3, (106_000, 112_000))
    );
    end(hold);
}

#[test]
fn a_start_skips_a_node_id_whose_window_has_ended_by_its_own_clock() {
    let lender = lender(&[(7, 100_000, 200_000), (3, 200_000, 300_000)]);
    assert!(grant(&mut *acquire(&lender), 201_000).unwrap_err().is_lost());
    let hold = acquire(&lender);
    assert_eq!(hold.block().first(), 3);
    end(hold);
}

#[test]
fn a_start_with_a_clock_far_ahead_fails_and_keeps_its_node_id_for_the_next() {
    let lender = lender(&[(7, 100_000, 200_000)]);
    let error = grant(&mut *acquire(&lender), 900_000).unwrap_err();
    assert!(matches!(error, StoreError::Refused { .. }), "{error}");
    let mut hold = acquire(&lender);
    assert_eq!(
        (hold.block().first(), grant(&mut *hold, 100_000).unwrap()),
        (7, (100_000, 110_000))
    );
    end(hold);
}

#[test]
fn a_replaced_layout_is_a_lasting_refusal_that_calls_show() {
    let lender = Lender::with_token("http://127.0.0.1:1", "token").unwrap();
    let mut loan = Loan::new(lender.replicas, realm(), realm().scheme().timebase.unwrap());
    let replaced = Miss { code: "replaced".into(), ..Miss::new("a", Some(410), "it is over") };
    let mut now = loan.moment();
    for miss in [replaced, Miss::new("a", None, "timeout")] {
        now.monotonic += Duration::from_secs(1);
        assert!(loan.borrower.request(now, String::new).is_some());
        loan.borrower.receive(now, Err(miss));
        let error = loan.check().unwrap_err();
        assert!(error.to_string().ends_with("it is over"), "{error}");
        assert!(error.in_short().ends_with("it is over"), "{}", error.in_short());
        assert_eq!(error.kind(), ErrorKind::Refused);
    }
}
