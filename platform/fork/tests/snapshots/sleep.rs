//! Wall time jumps while monotonic time does not, as when a Mac has slept.

use idgen::clock::OnAlert;
use idgen::lease::Health;
use idgen::{Id, Ids};

use super::*;

fn move_wall(hours: i64) {
    AHEAD.fetch_add(hours * 3_600, Ordering::Relaxed);
    SystemClock.wait(Duration::from_millis(20));
}

/// By how many hours the id is older than wall time.
fn age<S: IdScheme>(id: Id<S>) -> i128 {
    let nanos = SystemClock.wall().as_nanos() - S::TIMEBASE.unwrap().time_of(id.tick()).as_nanos();
    (nanos / 1_000_000_000 + 1_800).div_euclid(3_600)
}

fn leased(folder: &Path) -> Ids<Snowflake> {
    Ids::start(Lease::of::<Snowflake>(store(folder, 1_000)).when_idle(Idle::Renew)).unwrap()
}

#[test]
fn all_but_a_static_node_id_follow_each_sleep() {
    alone(|| {
        let folder = tempfile::tempdir().unwrap();
        let ids = leased(folder.path());
        let fixed = Builder::<Snowflake>::new().node(8).shared().unwrap();
        for night in 1..=2 {
            move_wall(20);
            assert_eq!([age(UuidV7::generate()), age(Ulid::generate())], [0, 0]);
            assert!(matches!(ids.health(), Health::WrongTime { .. }));
            assert_eq!((ids.clock_gap().seconds() / 3_600.0).round(), 20.0);
            eventually(|| ids.generate().is_ok_and(|id| age(id) == 0));
            assert!(ids.health().is_good() && ids.can_generate());
            assert_eq!(age(fixed.generate().unwrap()), 20 * night);
        }
        let last = ids.generate().unwrap();
        move_wall(-20);
        assert!(ids.generate().unwrap() > last);
        assert_eq!((age(UuidV7::generate()), age(fixed.generate().unwrap())), (-20, 20));
    });
}

#[test]
fn a_folder_does_not_follow_further_than_it_would_accept_later() {
    alone(|| {
        let folder = tempfile::tempdir().unwrap();
        let ids = leased(folder.path());
        move_wall(24);
        ids.generate().unwrap();
        SystemClock.wait(Duration::from_secs(6));
        assert_eq!(age(ids.generate().unwrap()), 24);
        assert!(ids.health().to_string().contains("86400 s behind"), "{}", ids.health());
    });
}

#[test]
fn nothing_follows_if_the_program_says_hold() {
    alone(|| {
        ProcessClock::global().on_alert(OnAlert::Hold);
        move_wall(8);
        assert_eq!(age(UuidV7::generate()), 8);
    });
}

#[test]
fn after_a_step_back_no_call_stalls_and_health_says_so() {
    alone(|| {
        let (ids, fixed) = (Ids::<UuidV7>::from_env().unwrap(), Builder::<Snowflake>::new());
        let fixed = fixed.node(8).shared().unwrap();
        // The disciplined clock does not see the time of this id.
        SystemClock.wait(Duration::from_millis(200));
        let last = fixed.generate().unwrap();
        move_wall(-1);
        assert!(fixed.try_generate().unwrap() > last);
        assert!(ids.can_generate() && !ids.health().is_good());
        assert_eq!((ids.clock_gap().seconds() / 3_600.0).round(), -1.0);
    });
}
