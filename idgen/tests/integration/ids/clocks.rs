//! The handles of `Lamport` and `Hlc` observe ids.

use std::time::Duration;

use idgen::clock::{Clock, SystemClock};
use idgen::lamport::{LogicalClock, ObserveError};
use idgen::layout::Parts;
use idgen::prelude::*;
use idgen::{ErrorKind, Timebase};
use tempfile::{TempDir, tempdir};

use super::program::{in_own_process, is_program, output_of, program};

const HOUR: Duration = Duration::from_secs(3_600);

fn path(folder: &TempDir) -> &str {
    folder.path().to_str().unwrap()
}

/// The greatest id of the tick that begins this long after now. A counter counts microseconds.
pub(super) fn ahead<S: IdScheme>(lead: Duration) -> Id<S> {
    let base = S::TIMEBASE.unwrap_or(Timebase::UNIX_MICROS);
    let tick = base.nearest_tick(SystemClock.wall()) + base.ticks_in(lead);
    Id::from_parts(Parts { tick, ..S::LAYOUT.unpack(u128::MAX) }).unwrap()
}

#[track_caller]
fn assert_follows<S: IdScheme>(clock: &impl LogicalClock<Scheme = S>, sent: Id<S>) {
    clock.observe(sent).unwrap();
    assert!(clock.tick().unwrap() > sent);
}

#[test]
fn a_lamport_handle_follows_ids_beyond_its_window() {
    let folder = tempdir().unwrap();
    let [here, there] = [(); 2].map(|()| Ids::<Lamport>::open(path(&folder)).unwrap());
    // Far more than an id each microsecond, so only the marks of the store cover the last ones.
    for count in [1, 100, 50_000, 3_000_000] {
        assert_follows(&here, *there.generate_batch(count).unwrap().last().unwrap());
        assert_follows(&there, here.generate().unwrap());
    }
    // An older id changes nothing.
    let [older, last] = [(); 2].map(|()| here.generate().unwrap());
    here.observe(older).unwrap();
    assert_eq!(here.generate().unwrap().tick(), last.tick() + 1);
}

#[test]
fn a_counter_that_the_store_has_not_granted_is_refused_and_changes_nothing() {
    let folder = tempdir().unwrap();
    let ids = Ids::<Lamport>::open(path(&folder)).unwrap();
    let before = ids.generate().unwrap();
    let error = ids.observe(ahead(HOUR)).unwrap_err();
    assert!(matches!(error, ObserveError::NotGranted { .. }), "{error}");
    assert_eq!(error.kind(), ErrorKind::Refused);
    assert_eq!(ids.generate().unwrap().tick(), before.tick() + 1);
}

#[test]
fn a_counter_of_another_folder_is_accepted_up_to_the_clock() {
    let (one, other) = (tempdir().unwrap(), tempdir().unwrap());
    let here = Ids::<Lamport>::open(path(&one)).unwrap();
    let past_the_window = here.generate().unwrap().tick() + 100_000;
    idgen_testkit::eventually(|| ahead::<Lamport>(Duration::from_secs(2)).tick() > past_the_window);
    let sent = Ids::<Lamport>::open(path(&other)).unwrap().generate().unwrap();
    idgen_testkit::eventually(|| here.observe(sent).is_ok());
    assert!(here.generate().unwrap() > sent);
}

#[test]
fn a_hybrid_handle_follows_ids_within_its_drift() {
    let folder = tempdir().unwrap();
    let leased = Ids::<Hlc>::builder().node(7).open(path(&folder)).unwrap();
    for ids in [Ids::<Hlc>::from_env().unwrap(), leased] {
        assert_follows(&ids, ahead(Duration::from_millis(400)));
        assert!(matches!(ids.observe(ahead(HOUR)), Err(ObserveError::Ahead { .. })));
        assert!(ids.generate().unwrap() < ahead(Duration::from_secs(1)));
    }
    let wide = Ids::<Hlc>::builder().max_drift(2 * HOUR).from_env().unwrap();
    assert_follows(&wide, ahead(HOUR));
}

#[test]
fn a_leased_hybrid_handle_does_not_begin_ahead_of_its_clock() {
    if is_program() {
        let ids = Ids::<Hlc>::builder().node(7).open(&std::env::var("FOLDER").unwrap()).unwrap();
        assert!(ids.generate().unwrap() <= ahead(Duration::from_millis(1)));
        // The window stays recorded, as after a crash.
        return std::mem::forget(ids);
    }
    let folder = tempdir().unwrap();
    for _ in 0..2 {
        output_of(program().env("FOLDER", folder.path()));
    }
}

#[test]
fn handles_for_tests_observe() {
    let sent = Ids::<Lamport>::for_test(9).generate_batch(100).unwrap()[99];
    let here = Ids::<Lamport>::for_test(1);
    assert_follows(&here, sent);
    assert_eq!(here.generate().unwrap().tick(), sent.tick() + 2);
    assert_follows(
        &Ids::<Hlc>::for_test(1),
        Ids::for_test(9).generate_batch(70_000).unwrap()[69_999],
    );
    assert_follows(&Ids::<Hlc>::for_test(1), ahead(HOUR));
}

#[test]
fn a_scheme_that_is_chosen_at_run_time_observes() {
    let folder = tempdir().unwrap();
    for scheme in ["lamport", "hlc"] {
        let [here, there] = [(); 2].map(|()| AnyIds::open(scheme, path(&folder)).unwrap());
        let sent = there.generate_batch(70_000).unwrap()[69_999];
        here.observe(here.parse(&sent.to_string()).unwrap()).unwrap();
        assert!(here.generate().unwrap() > sent, "{scheme}");

        let snowflakes = AnyIds::for_test("snowflake", 7).unwrap();
        let other = snowflakes.generate().unwrap();
        for error in [here.observe(other), snowflakes.observe(other)].map(Result::unwrap_err) {
            assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains("snowflake"));
        }
    }
}

/// The parent observes one id before the fork, and the child a later one before its first call.
#[cfg(unix)]
fn assert_child_follows<S: IdScheme>(ids: &Ids<S>, before: Id<S>, after: Id<S>) {
    let own_node = ids.generate().unwrap().node();
    ids.observe(before).unwrap();
    for sent in [None, Some(after)] {
        let reply = idgen_testkit::in_child(|| {
            sent.into_iter().for_each(|sent| ids.observe(sent).unwrap());
            vec![ids.generate().unwrap().into()]
        });
        let reply = ids.id_of(reply[0]).unwrap();
        assert!(reply > sent.unwrap_or(before) && reply.node() != own_node, "{reply:?}");
    }
    assert_eq!(ids.generate().unwrap().node(), own_node);
}

#[test]
#[cfg(unix)]
fn a_forked_child_keeps_what_was_observed() {
    idgen_testkit::alone(|| {
        let folder = tempdir().unwrap();
        let patient = Ids::<Lamport>::builder().max_wait(Duration::from_secs(60));
        let [here, there] = [(); 2].map(|()| patient.clone().open(path(&folder)).unwrap());
        let sent = there.generate_batch(400_000).unwrap();
        assert_child_follows(&here, sent[199_999], sent[399_999]);

        let hybrid = Ids::<Hlc>::builder().max_drift(3 * HOUR).from_env().unwrap();
        assert_child_follows(&hybrid, ahead(HOUR), ahead(2 * HOUR));
    });
}

#[test]
fn a_restored_snapshot_of_a_hybrid_handle_draws_another_node_id() {
    in_own_process(|| {
        let ids = Ids::<Hlc>::builder().max_drift(2 * HOUR).from_env().unwrap();
        let before = ids.generate().unwrap();
        let sent = ahead(HOUR);
        ids.observe(sent).unwrap();
        idgen::after_restore();
        let after = ids.generate_batch(2).unwrap();
        assert!(after[0] > sent && after[0].node() != before.node());
        assert_eq!(after[1].node(), after[0].node());
    });
}
