//! Which Sentinel a holder believes. Two servers accept writes, as they do after a planned failover.
//! `testing/fleet/failovers.py` has the real failover.

use std::fs;
use std::sync::mpsc;

use idgen_lease::{Ask, Hold, Store, Wanted};
use idgen_rig::{Fate, Proxy, Redis, wait_until};
use idgen_store::RemoteStore;

use crate::{AskRedis, failure, now, realm, take};

/// A holder on the first of two servers, which both its Sentinels name at epoch 5.
struct Fleet {
    servers: [Redis; 2],
    sentinels: [Redis; 2],
    store: RemoteStore,
    hold: Box<dyn Hold>,
}

impl Fleet {
    fn start() -> Self {
        let servers = [(); 2].map(|()| Redis::start());
        let sentinels = [(); 2].map(|()| Redis::sentinel(&watching("127.0.0.1", &servers[0], 5)));
        let [first, second] = sentinels.each_ref().map(|it| it.port);
        let address =
            format!("redis+sentinel://127.0.0.1:{first},127.0.0.1:{second}/ids?outage=1h");
        let store = RemoteStore::connect(&address).unwrap();
        store.declare_unused(&realm()).unwrap();
        let hold = take(&store, Wanted::Any { bits: 0 });
        Self { servers, sentinels, store, hold }
    }

    /// Restarts the second Sentinel with another opinion.
    fn name(&mut self, host: &str, server: usize, epoch: u64) {
        let sentinel = &mut self.sentinels[1];
        sentinel.kill();
        let watch = watching(host, &self.servers[server], epoch);
        fs::write(sentinel.folder.path().join("conf"), watch).unwrap();
        sentinel.restart();
    }

    /// Makes both Sentinels name this server at epoch 0.
    fn reset(&self, server: usize) {
        let monitor = format!("SENTINEL MONITOR ids 127.0.0.1 {} 9", self.servers[server].port);
        for line in ["SENTINEL REMOVE ids", &monitor] {
            self.sentinels.iter().for_each(|sentinel| assert_eq!(sentinel.send(line), "OK"));
        }
    }

    fn make_second_a_replica(&self) {
        let [primary, replica] = &self.servers;
        primary.send("CONFIG SET repl-diskless-sync-delay 0");
        replica.send(&format!("REPLICAOF 127.0.0.1 {}", primary.port));
        wait_until("the replica has the data", || replica.send("INFO").contains("link_status:up"));
    }

    /// Whether a request of the store goes to this server.
    fn is_on(&self, server: usize) -> bool {
        self.servers[server].send("CONFIG RESETSTAT");
        self.store.nodes(&realm()).is_ok()
            && self.servers[server].send("INFO commandstats").contains("evalsha")
    }

    fn has_used_second_server(&self) -> bool {
        self.servers[1].ask(&["DBSIZE"]) != redis::Value::Int(0)
    }
}

/// Sentinels tell each other their opinions through the server, unless they may not publish there.
fn watching(host: &str, server: &Redis, epoch: u64) -> String {
    format!(
        "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\n\
         sentinel monitor ids {host} {} 9\nsentinel config-epoch ids {epoch}\n\
         sentinel rename-command ids PUBLISH ECHO\n",
        server.port
    )
}

fn is_granted(hold: &mut dyn Hold) -> bool {
    hold.grant(Ask { from: now(), length: 100 }).is_ok()
}

/// On a loaded machine, a Sentinel can miss its 250 ms, and is then skipped. So these tests wait for
/// the refusal, which never comes if no Sentinel is asked.
fn is_refused_soon(hold: &mut dyn Hold) -> bool {
    (0..5).any(|_| !is_granted(hold))
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn one_sentinel_with_a_higher_epoch_ends_the_windows_of_the_old_primary() {
    let mut fleet = Fleet::start();
    assert!(is_granted(&mut *fleet.hold));
    fleet.name("127.0.0.1", 1, 6);
    assert!(is_refused_soon(&mut *fleet.hold));
    wait_until("the second server is in use", || {
        !is_granted(&mut *fleet.hold) && fleet.has_used_second_server()
    });
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn the_reserve_follows_the_same_rule() {
    let mut fleet = Fleet::start();
    let reserve = fleet.store.reserve(&realm()).unwrap();
    let mut hold = reserve.store.acquire(&reserve.realm, Wanted::Any { bits: 0 }, &|_| ()).unwrap();
    assert!(is_granted(&mut *hold));
    fleet.name("127.0.0.1", 1, 6);
    assert!(is_refused_soon(&mut *hold));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn at_equal_epochs_only_another_primary_counts() {
    let mut fleet = Fleet::start();
    fleet.name("localhost", 0, 5);
    assert!(is_granted(&mut *fleet.hold), "it is the same server");
    fleet.servers[1].ask(&["REPLICAOF", "127.0.0.1", &fleet.servers[0].port.to_string()]);
    fleet.name("127.0.0.1", 1, 5);
    assert!(is_granted(&mut *fleet.hold), "it is a replica");
    fleet.servers[1].ask(&["REPLICAOF", "NO", "ONE"]);
    assert!(is_refused_soon(&mut *fleet.hold));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn stale_frozen_and_killed_sentinels_stop_no_holder() {
    let mut fleet = Fleet::start();
    fleet.name("127.0.0.1", 1, 4);
    assert!(is_granted(&mut *fleet.hold));
    fleet.sentinels[0].daemon.frozen(|| assert!(is_granted(&mut *fleet.hold)));
    fleet.sentinels.iter_mut().for_each(|sentinel| sentinel.kill());
    assert!(is_granted(&mut *fleet.hold));
    fleet.servers[0].ask(&["CLIENT", "KILL", "TYPE", "normal"]);
    wait_until("a window is granted", || is_granted(&mut *fleet.hold));
    assert!(!fleet.has_used_second_server());
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_sentinel_may_need_the_login_and_hide_its_epoch() {
    let server = Redis::with(&["--requirepass", "secret"]);
    let rights = "user default on >secret +sentinel|get-master-addr-by-name";
    let sentinel = Redis::sentinel(&format!("{rights}\n{}", watching("127.0.0.1", &server, 5)));
    let address = format!("redis+sentinel://:secret@127.0.0.1:{}", sentinel.port);
    crate::works(&format!("{address}/ids"));
    assert!(failure(&format!("{address}/other")).contains("know no primary 'other'"));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_holder_follows_sentinels_that_were_reset() {
    for loses_connection in [false, true] {
        let mut fleet = Fleet::start();
        fleet.reset(1);
        if loses_connection {
            fleet.servers[0].send("CLIENT KILL TYPE normal");
        }
        assert!(is_refused_soon(&mut *fleet.hold));
        wait_until("the second server is in use", || fleet.is_on(1));
    }
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_reset_to_the_same_server_or_to_a_replica_stops_no_holder() {
    let mut fleet = Fleet::start();
    fleet.make_second_a_replica();
    for server in [1, 0] {
        fleet.reset(server);
        assert!(!is_refused_soon(&mut *fleet.hold), "{server}");
    }
    // The holder remembers the epoch 0 now, so one Sentinel's failover is enough.
    fleet.sentinels[0].kill();
    fleet.servers[1].send("REPLICAOF NO ONE");
    fleet.name("127.0.0.1", 1, 1);
    assert!(is_refused_soon(&mut *fleet.hold));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn stale_sentinels_lead_no_holder_back_to_the_replaced_primary() {
    let mut fleet = Fleet::start();
    fleet.sentinels[0].send("SENTINEL REMOVE ids"); // or it would demote the second server
    fleet.make_second_a_replica();
    fleet.servers[1].send("REPLICAOF NO ONE");
    fleet.name("127.0.0.1", 1, 6);
    wait_until("the second server is in use", || fleet.is_on(1));
    fleet.sentinels[0].send(&format!("SENTINEL MONITOR ids 127.0.0.1 {} 9", fleet.servers[0].port));
    fleet.name("127.0.0.1", 0, 5);
    assert!((0..5).all(|_| fleet.is_on(1)));
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn a_renewal_is_one_read_and_one_write_while_the_sentinels_agree() {
    let server = Redis::start();
    let proxy = Proxy::in_front_of(&server.address());
    let port = proxy.address().rsplit(':').next().unwrap();
    // With this name, the Sentinel's own requests look like none of ours.
    let renamed = "sentinel rename-command ids INFO TIME\nsentinel config-epoch ids 5";
    let sentinel = Redis::sentinel(&format!("sentinel monitor ids 127.0.0.1 {port} 9\n{renamed}"));
    let address = format!("redis+sentinel://127.0.0.1:{}/ids", sentinel.port);
    let store = RemoteStore::connect(&address).unwrap();
    store.declare_unused(&realm()).unwrap();
    let mut hold = take(&store, Wanted::Any { bits: 0 });
    assert!(is_granted(&mut *hold));
    let (sender, requests) = mpsc::channel();
    proxy.set_rule(move |chunk| {
        _ = sender.send(["EVALSHA", "INFO", "ROLE"].into_iter().find(|it| chunk.asks(it)));
        Fate::Pass
    });
    assert!(is_granted(&mut *hold));
    assert_eq!(Vec::from_iter(requests.try_iter().flatten()), ["EVALSHA"; 2]);
}
