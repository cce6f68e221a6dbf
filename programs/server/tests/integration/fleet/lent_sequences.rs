//! Tests `Sequences` whose store is a real server, beside a direct user of that server's folder.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, thread};

use idgen::lease::ErrorKind;
use idgen_client::Lender;
use idgen_range::recovery::Recovery;
use idgen_range::{
    Error, FileSequences, Kind, Loss, OpenSequence, Options, Period, Sequences, State, Stride,
};
use idgen_rig::{PATIENCE, wait_until};
use tempfile::{TempDir, tempdir};

use super::process::Server;

const SHOP: &str = "the-secret-of-the-shop";
const OPERATOR: &str = "the-secret-of-the-operator";

/// Replicas on one folder.
struct Fleet {
    replicas: Vec<Server>,
    folder: TempDir,
}

impl Fleet {
    fn new(replicas: usize, config: &str) -> Self {
        let config = format!(
            "{config}\n[tokens.shop]\nsecret = '{SHOP}'\nnamespaces = ['shop*']\n\
             [tokens.operator]\nsecret = '{OPERATOR}'\nnamespaces = ['*']\nadmin = true\n"
        );
        let folder = tempdir().unwrap();
        let replicas = (0..replicas).map(|_| Server::in_folder(folder.path(), &config)).collect();
        Self { replicas, folder }
    }

    fn lender(&self, token: &str) -> Arc<Lender> {
        let addresses: Vec<_> = self.replicas.iter().map(Server::url).collect();
        Arc::new(Lender::with_token(&addresses.join(","), token).unwrap())
    }

    /// The sequences of a new process with this token.
    fn process(&self, token: &str) -> Sequences {
        Sequences::new(self.lender(token), patient())
    }

    fn direct(&self, options: Options) -> Sequences {
        Sequences::new(Arc::new(FileSequences::new(self.folder.path().join("state"))), options)
    }
}

fn patient() -> Options {
    Options::new().timeout(PATIENCE)
}

fn singly(sequence: &OpenSequence, count: usize) -> Vec<u64> {
    (0..count).map(|_| sequence.take(1).unwrap().first).collect()
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T, Error>, words: &str) {
    let error = result.unwrap_err();
    assert!(matches!(error, Error::Refused { .. }), "{error:?}");
    assert!(error.kind() == ErrorKind::Refused && error.to_string().contains(words), "{error}");
}

#[test]
fn a_first_use_begins_at_one_with_either_right() {
    let fleet = Fleet::new(1, "");
    for (token, name) in [(SHOP, "shop/é ?#%"), (OPERATOR, "..")] {
        let process = fleet.process(token);
        assert!(matches!(process.open(name), Err(Error::Unknown { .. })));
        let sequence = process.open_or_create(name).unwrap();
        assert_eq!(sequence.last(), None);
        assert!(singly(&sequence, 3_000).into_iter().eq(1..=3_000));
        assert!(!fleet.process(token).create_if_new(name, 9).unwrap());
    }
}

#[test]
fn processes_and_a_direct_user_get_distinct_numbers() {
    let fleet = Fleet::new(2, "");
    let direct = fleet.direct(patient().stride(Stride::EVEN));
    direct.create("shop", 1).unwrap();
    let all: Vec<_> = thread::scope(|scope| {
        let users = [fleet.process(SHOP), fleet.process(SHOP), fleet.process(SHOP), direct];
        let take =
            |user: Sequences| scope.spawn(move || singly(&user.open("shop").unwrap(), 20_000));
        users.map(take).into_iter().map(|thread| thread.join().unwrap()).collect()
    });
    assert!(all.iter().all(|numbers| numbers.is_sorted()));
    assert!(all.iter().flatten().all(|number| number % 2 == 0));
    assert_eq!(all.iter().flatten().collect::<HashSet<_>>().len(), 80_000);

    let odd = Sequences::new(fleet.lender(SHOP), patient().stride(Stride::ODD));
    assert!(matches!(odd.open("shop").unwrap().take(1), Err(Error::BadValue { .. })));
}

#[test]
fn a_buffer_outlasts_the_server_and_is_not_given_back() {
    let mut fleet = Fleet::new(1, "");
    let process = fleet.process(OPERATOR);
    let orders = process.create("orders", 1).unwrap();
    assert_eq!(orders.take(1).unwrap().first, 1);
    process.close().unwrap();
    assert_eq!(orders.take(1).unwrap().first, 1_001);

    fleet.replicas[0].kill();
    assert_eq!(orders.take(999).unwrap().first, 1_002);
    let error = orders.take(1).unwrap_err();
    assert!(matches!(error, Error::Unavailable(_)) && error.kind() == ErrorKind::Unavailable);
    process.close().unwrap();
    fleet.replicas[0].start();
    wait_until("the server is back", || orders.take(1).is_ok_and(|run| run.first > 2_000));
}

#[cfg(unix)] // sends SIGSTOP
#[test]
fn numbers_increase_when_the_next_replica_has_lower_ones() {
    let mut fleet = Fleet::new(2, "[sequences]\nmin-refill = 100000");
    // The second replica reserves first. It is frozen until the process has chosen the other.
    let second = Lender::with_token(&fleet.replicas[1].url(), SHOP).unwrap();
    Sequences::new(Arc::new(second), patient()).open_or_create("shop").unwrap();
    fleet.replicas[1].daemon.freeze();
    let shop = fleet.process(SHOP).open("shop").unwrap();
    let mut numbers = singly(&shop, 10);
    assert_eq!(numbers[0], 100_001);
    fleet.replicas[1].daemon.thaw();
    fleet.replicas[0].kill();
    numbers.extend(singly(&shop, 5_000));
    assert!(numbers.is_sorted_by(|one, next| one < next) && numbers[5_000] > 200_000);
}

#[test]
fn ranges_stay_within_the_limit_of_the_server() {
    let fleet = Fleet::new(1, "[limits]\nmax-range = 70");
    let shop = fleet.process(SHOP).open_or_create("shop").unwrap();
    assert!(singly(&shop, 500).into_iter().eq(1..=500));
    assert_eq!(shop.take(70).unwrap().first, 501);
    let error = shop.take(500).unwrap_err();
    assert!(
        error.kind() == ErrorKind::Invalid && error.to_string().contains("max-range"),
        "{error}"
    );
    let status = shop.status();
    assert!(status.state == State::Ready && status.range_size <= 70, "{status:?}");
}

#[test]
fn a_sequence_issues_all_numbers_up_to_its_end() {
    let fleet = Fleet::new(1, "");
    fleet.direct(patient().limit(2_500).stride(Stride::ODD)).create("shop", 1).unwrap();
    let shop = fleet.process(SHOP).open("shop").unwrap();
    let mut numbers = singly(&shop, 1);
    wait_until("the server has all that is left", || {
        let status = fleet.process(SHOP).status("shop").unwrap();
        (status.next, status.remaining, status.state) == (2_501, 250, State::Ready)
    });
    assert!(matches!(shop.take(1_250), Err(Error::Exhausted { limit: 2_500, .. })));
    numbers.extend(shop.take(1_200).unwrap().numbers());
    numbers.extend(singly(&shop, 49));
    assert!(numbers.into_iter().eq((1..2_500).step_by(2)));
    for shop in [shop, fleet.process(SHOP).open("shop").unwrap()] {
        assert!(matches!(shop.take(1), Err(Error::Exhausted { limit: 2_500, .. })));
        assert_eq!(shop.status().state, State::Exhausted);
    }
}

#[test]
fn an_ordered_sequence_has_no_gap() {
    let fleet = Fleet::new(2, "");
    fleet.process(OPERATOR).create_with("shop", &Kind::Ordered, Some(5)).unwrap();
    let users = [fleet.process(SHOP), fleet.process(SHOP), fleet.direct(patient())];
    let mut numbers = Vec::new();
    for count in [1, 1, 3, 500, 1] {
        for user in &users {
            numbers.extend(user.open("shop").unwrap().take(count).unwrap().numbers());
        }
    }
    numbers.extend(users[0].take_unbuffered("shop", 2).unwrap().numbers());
    assert!(numbers.into_iter().eq(5..5 + 3 * 506 + 2));
}

#[test]
fn a_cycle_issues_each_number_once_and_then_waits() {
    let fleet = Fleet::new(1, "");
    let kind = Kind::cycle("10..29", Duration::from_secs(3_600)).unwrap();
    fleet.process(OPERATOR).create_with("shop", &kind, None).unwrap();
    let process = fleet.process(SHOP);
    let codes = process.open("shop").unwrap();
    assert!(matches!(codes.take(21), Err(Error::BadValue { .. })));
    assert!(codes.take(5).unwrap().numbers().chain(singly(&codes, 15)).eq(10..30));
    let Err(Error::NoneFree { wait, .. }) = codes.take(1) else { panic!("a number came twice") };
    assert!((3_000..3_700).contains(&wait.as_secs()), "{wait:?}");
    let (status, stored) = (process.status("shop"), fleet.direct(patient()).status("shop"));
    let (status, stored) = (status.unwrap(), stored.unwrap());
    assert_eq!((status.kind, status.next, status.buffered), (kind, 10, 0));
    assert!(status.error.is_none() && status.free_at.is_some() && status.free_at == stored.free_at);
}

#[test]
fn a_dated_sequence_issues_the_texts_of_its_store() {
    let fleet = Fleet::new(1, "");
    for (name, is_ordered) in [("shop", false), ("shop-ordered", true)] {
        let (format, zone) = ("A \"{n:03}{date}".into(), idgen_rig::zone_at_noon());
        let kind = Kind::Dated { format, period: Period::Year, zone, is_ordered };
        let operator = fleet.process(OPERATOR);
        assert_eq!(operator.create_with(name, &kind, None).unwrap().kind(), kind);
        let process = fleet.process(SHOP);
        let invoices = process.open(name).unwrap();
        assert!(matches!(invoices.take(1), Err(Error::BadValue { .. })));
        let takes = [invoices.take_texts(2), process.take_texts_unbuffered(name, 1)];
        let texts: Vec<_> = takes.iter().flat_map(|it| it.as_ref().unwrap().iter()).collect();
        let year = fleet.direct(patient()).status(name).unwrap().period.unwrap();
        assert_eq!(texts, [1, 2, 3].map(|count| format!("A \"00{count}{year}")));
        assert_eq!(process.status(name).unwrap().period, Some(year));
    }
}

#[test]
fn a_token_has_only_its_rights() {
    let fleet = Fleet::new(1, "[sequences]\ncreate = false");
    let (shop, operator) = (fleet.process(SHOP), fleet.process(OPERATOR));
    for name in ["bank", "shop"] {
        operator.create(name, 100).unwrap();
    }
    assert_refused(shop.open("bank"), "the namespace 'bank'");
    assert_refused(shop.create("shop-2", 1), "admin = true");
    assert_refused(shop.create_if_new("shop-2", 5), "admin = true");
    assert_refused(shop.set_next("shop", 500), "admin = true");
    assert_refused(fleet.process("a-secret-that-is-wrong").open("shop"), "not know the token");
    assert!(matches!(shop.open_or_create("shop-2"), Err(Error::Unknown { .. })));
    let names = |all: &Sequences| all.list().unwrap().into_iter().map(|status| status.name);
    assert!(names(&shop).eq(["shop"]) && names(&operator).eq(["bank", "shop"]));
}

#[test]
fn an_operator_moves_a_sequence_only_forwards() {
    let fleet = Fleet::new(1, "");
    let operator = fleet.process(OPERATOR);
    let shop = operator.create("shop", 100).unwrap();
    assert!(matches!(fleet.process(OPERATOR).create("shop", 7), Err(Error::Exists { .. })));
    assert_eq!(shop.take(1).unwrap().first, 100);
    assert!(matches!(operator.set_next("shop", 500), Err(Error::Backwards { .. })));
    operator.set_next("shop", 50_000).unwrap();
    assert_eq!(shop.take(1).unwrap().first, 50_000);
}

#[test]
fn the_other_tasks_of_an_operator_need_the_real_store() {
    let fleet = Fleet::new(1, "");
    let operator = fleet.process(OPERATOR);
    let with = |options| Sequences::new(fleet.lender(OPERATOR), options);
    let cycle = Kind::cycle("1..9", Duration::from_secs(1)).unwrap();
    for result in [
        operator.confirm(),
        operator.resume().map(drop),
        operator.check_writable(),
        operator.change_stride("shop", 5),
        operator.create_with("shop", &cycle, Some(5)).map(drop),
        with(patient().stride(Stride::ODD)).create("shop", 1).map(drop),
        with(patient().limit(9)).open_or_create("shop").map(drop),
        Recovery::examine(fleet.lender(OPERATOR), false).map(drop),
    ] {
        assert_refused(result, "needs the real store");
    }
    assert!(operator.list().unwrap().is_empty());
}

#[test]
fn a_process_stops_if_the_store_has_lost_its_numbers() {
    let mut fleet = Fleet::new(1, "");
    let process = fleet.process(OPERATOR);
    let plain = process.create("plain", 1).unwrap();
    let ordered = process.create_with("ordered", &Kind::Ordered, None).unwrap();
    for sequence in [&plain, &ordered] {
        sequence.take(50).unwrap();
    }
    // The new server knows nothing of the loss.
    fleet.replicas[0].kill();
    fs::remove_dir_all(fleet.folder.path().join("state")).unwrap();
    fleet.replicas[0].start();
    let is_stopped = |it: &OpenSequence, count| {
        matches!(it.take(count), Err(Error::Stopped { loss: Loss::Forgotten, .. }))
    };
    assert!(is_stopped(&plain, 2_000) && is_stopped(&ordered, 1));
    let direct = fleet.direct(patient());
    assert!(direct.list().unwrap().is_empty());

    direct.create("plain", 1).unwrap();
    direct.create_with("ordered", &Kind::Ordered, None).unwrap();
    assert!(is_stopped(&plain, 1) && is_stopped(&ordered, 1));
    direct.set_next("plain", 9_000).unwrap();
    assert_eq!(plain.take(1).unwrap().first, 9_000);
}

#[test]
#[cfg_attr(windows, ignore = "Windows cannot remove a held lock file")]
fn a_sequence_that_the_server_has_stopped_is_stopped() {
    let fleet = Fleet::new(1, "");
    let shop = fleet.process(OPERATOR).create("shop", 1).unwrap();
    let direct = fleet.direct(patient());
    direct.open("shop").unwrap().take(1).unwrap();
    // The server would exit if its generator lost the folder while starting.
    fs::remove_dir_all(fleet.folder.path().join("state/sequences.d")).unwrap();
    // The direct user records the loss.
    assert!(direct.status("shop").unwrap().is_stale());
    let error = shop.take(1).unwrap_err();
    assert!(matches!(error, Error::Stopped { loss: Loss::Reported, .. }), "{error}");
    let listed = fleet.process(SHOP).list().unwrap();
    assert!(listed[0].state == State::Stopped && listed[0].is_stale(), "{listed:?}");
    assert!(matches!(fleet.process(SHOP).open_or_create("shop-2"), Err(Error::Stopped { .. })));
}

#[cfg(unix)]
#[test]
#[ignore = "forks, so no other test may run in the process: scripts/test serve"]
fn a_child_of_fork_repeats_no_number() {
    let fleet = Fleet::new(1, "");
    let shop = fleet.process(SHOP).open_or_create("shop").unwrap();
    let take = || singly(&shop, 600).into_iter().map(u128::from).collect::<Vec<_>>();
    let taken = [idgen_testkit::in_child(take), take(), idgen_testkit::in_child(take), take()];
    assert_eq!(taken.iter().flatten().collect::<HashSet<_>>().len(), 4 * 600);
}
