//! The library and the command with `idgen serve` as their store. The lenders run on SQLite.

use std::fs;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use idgen::environment::Environment;
use idgen::lease::{ErrorKind, Event, Realm};
use idgen::snowflake::Snowflake;
use idgen::sonyflake::Sonyflake;
use idgen::{AnyIds, Ids, Lender, Name, Place, Recipe};
use idgen_rig::wait_until;
use idgen_testkit::{alone, in_child};

use super::machine::{
    Machine, Replica, assert_unique, millis_of, node_of, now, parsed, request_with,
};
use crate::program::{Ended, Run};

const TOKEN: &str = "the-token-of-the-borrowers";

/// A handle, and the events of its lease.
type Watched = (Ids<Snowflake>, Arc<Mutex<Vec<Event>>>);

/// Two replicas on one store.
struct Lenders {
    machine: Machine,
    store: String,
    replicas: Vec<Replica>,
}

impl Lenders {
    fn start(window: &str) -> Self {
        let machine = Machine::new();
        let store = machine.init(&format!("{}&window={window}", machine.sqlite("store")));
        let mut lenders = Self { machine, store, replicas: Vec::new() };
        lenders.replicas = ["key"; 2].map(|key| lenders.replica(key)).into();
        lenders
    }

    fn replica(&self, key: &str) -> Replica {
        let replica = self.unready_replica(key);
        wait_until("the replica is ready", || replica.page("/health/ready").is_some());
        replica
    }

    fn unready_replica(&self, key: &str) -> Replica {
        let file = self.machine.path(key);
        fs::write(&file, key.repeat(32)).unwrap();
        let flags = format!("--store {} --lend-key-file {}", self.store, file.display());
        Replica::start(self.machine.serve(&flags).env("IDGEN_TOKEN", TOKEN))
    }

    fn address(&self) -> String {
        let hosts: Vec<_> = self.replicas.iter().map(|replica| &*replica.address).collect();
        format!("http://{}", hosts.join(","))
    }

    fn place(&self) -> Place {
        Lender::with_token(&self.address(), TOKEN).unwrap().try_into().unwrap()
    }

    /// A handle whose calls outlast a loaded machine.
    fn watched(&self) -> Watched {
        let (mut recipe, events) =
            (Recipe::named("snowflake").unwrap(), Arc::<Mutex<Vec<_>>>::default());
        recipe.settings.max_wait = Some(Duration::from_secs(60));
        let seen = Arc::clone(&events);
        let watch = move |event: &Event| seen.lock().unwrap().push(event.clone());
        (Ids::start(self.place().lease(recipe).watch(watch)).unwrap(), events)
    }

    /// Each handle begins at a random replica. This opens no more than it takes for each replica to have
    /// one, because on a slow machine their renewals would keep the store too busy for a start.
    fn at_both_replicas(&self) -> Vec<Watched> {
        let mut handles = Vec::new();
        wait_until("each replica has lent a node id", || {
            handles.push(self.watched());
            self.replicas.iter().all(has_lent)
        });
        handles
    }

    fn run(&self, line: &str) -> Ended {
        run(&self.machine, &self.address(), line)
    }

    /// How many node ids are lent.
    fn lent(&self) -> usize {
        self.machine.ok(&format!("node list --store {}", self.store)).matches("lent to").count()
    }
}

fn has_lent(replica: &Replica) -> bool {
    let token = format!("Authorization: Bearer {TOKEN}\r\n");
    let metrics = request_with(&replica.address, "GET", "/metrics", &token).unwrap();
    let is_served = |it: &&str| it.starts_with("idgen_token_requests") && it.contains("\"ok\"");
    !metrics.lines().find(is_served).unwrap().ends_with(" 0")
}

fn run(machine: &Machine, address: &str, line: &str) -> Ended {
    let mut command = assert_cmd::Command::from_std(machine.command(line));
    command.env("IDGEN_STORE", address).env("IDGEN_TOKEN", TOKEN);
    command.timeout(Duration::from_secs(60)).run()
}

#[track_caller]
fn assert_fails(output: &Ended, code: i32, words: &str) {
    let error = &output.stderr;
    assert!(output.code == code && error.contains(words), "{output:?}");
}

fn with_variables<T>(variables: &[(&str, &str)], call: impl FnOnce() -> T) -> T {
    Environment::new(variables.iter().map(|&(name, value)| (name.into(), value.into())), true)
        .apply(call)
}

/// Makes ids until one has this time, in Unix milliseconds.
fn ids_until(ids: &Ids<Snowflake>, until: i128) -> Vec<u64> {
    let mut made = Vec::new();
    wait_until("the time has come", || {
        made.push(ids.generate().unwrap().word());
        made.last().is_some_and(|&id| millis_of(id) >= until)
    });
    made
}

#[test]
fn every_way_to_open_borrows_a_node_id_of_its_own_and_releases_it() {
    let lenders = Lenders::start("10s");
    let (address, file) = (lenders.address(), lenders.machine.path("token"));
    fs::write(&file, format!("{TOKEN}\n")).unwrap();
    let from_env = [("IDGEN_STORE", &*address), ("IDGEN_TOKEN_FILE", file.to_str().unwrap())];
    let typed = with_variables(&from_env, Ids::<Snowflake>::from_env).unwrap();
    let any = AnyIds::open("snowflake", &format!("{address}?password-file={}", file.display()));
    let leased = with_variables(&[("IDGEN_TOKEN", TOKEN)], || Ids::<Snowflake>::open(&address));
    let (any, leased) = (any.unwrap(), leased.unwrap());
    let output = lenders.run("generate -n 10000");
    let mut ids = parsed(&output.stdout);
    assert_eq!(ids.len(), 10_000, "{output:?}");
    assert_unique(&ids);
    ids.truncate(1);
    ids.extend([typed.generate().unwrap().word(), leased.generate().unwrap().word()]);
    let nodes: Vec<_> = ids.into_iter().map(node_of).chain(any.node()).collect();
    assert_unique(&nodes);
    assert!(nodes.len() == 4 && leased.reserve().is_none());
    drop((typed, any, leased));
    wait_until("all node ids are released", || lenders.lent() == 0);
}

#[test]
fn a_sequence_has_the_same_numbers_as_on_the_real_store() {
    let lenders = Lenders::start("10s");
    lenders.machine.ok(&format!("sequence create orders --first 500 --store {}", lenders.store));
    let output = lenders.run("sequence next orders");
    assert_eq!(output.stdout, "500\n", "{output:?}");
}

#[test]
fn a_start_waits_for_a_new_store() {
    let machine = Machine::new();
    let store = format!("{}&window=2s", machine.sqlite("store"));
    let mut lenders = Lenders { machine, store, replicas: Vec::new() };
    lenders.replicas.push(lenders.unready_replica("key"));
    let output = lenders.run("generate");
    assert!(output.succeeded(), "{output:?}");
}

#[test]
fn ids_go_on_with_the_same_node_id_while_one_replica_is_left() {
    let mut lenders = Lenders::start("3s");
    let handles = lenders.at_both_replicas();
    let nodes =
        || handles.iter().map(|(ids, _)| ids.generate().unwrap().node()).collect::<Vec<_>>();
    let before = nodes();
    lenders.replicas.pop();
    let after = now() + 3_500;
    handles.iter().for_each(|(ids, _)| drop(ids_until(ids, after)));
    assert_eq!(nodes(), before);
}

#[test]
fn a_refused_ticket_leads_to_another_node_id_without_a_failure() {
    let mut lenders = Lenders::start("3s");
    lenders.replicas[1] = lenders.replica("another-key");
    let handles = lenders.at_both_replicas();
    let first: Vec<_> = handles.iter().map(|(ids, _)| ids.generate().unwrap().word()).collect();
    lenders.replicas.pop();
    let (after, mut changed) = (now() + 3_500, 0);
    for ((ids, events), first) in handles.iter().zip(first) {
        let made = [vec![first], ids_until(ids, after)].concat();
        assert!(made.is_sorted_by(|earlier, later| earlier < later));
        changed += usize::from(made.iter().any(|&id| node_of(id) != node_of(first)));
        let events = events.lock().unwrap();
        assert!(!events.iter().any(|event| matches!(event, Event::Lost { .. })), "{events:?}");
    }
    assert!(changed > 0);
}

#[test]
fn a_forked_child_borrows_afresh_and_leaves_its_parents_loan_alone() {
    alone(|| {
        let lenders = Lenders::start("3s");
        let (ids, _) = lenders.watched();
        let parent = ids.generate().unwrap().node();
        let child = in_child(|| {
            let node = ids.generate().unwrap().node();
            ids.close();
            vec![node.into()]
        });
        assert_ne!(child, [parent.into()]);
        assert!(ids_until(&ids, now() + 3_500).iter().all(|&id| node_of(id) == parent));
    });
}

#[test]
fn a_restored_process_borrows_afresh_and_releases_nothing() {
    alone(|| {
        let lenders = Lenders::start("2s");
        let (ids, _) = lenders.watched();
        let node = |_| {
            idgen::after_restore();
            ids.generate().unwrap().node()
        };
        // After eight node ids, a lease looks for its old ones.
        assert_unique(&(0..8).map(node).collect::<Vec<_>>());
        assert!(lenders.lent() >= 9);
    });
}

#[test]
fn what_a_lender_cannot_give_is_refused_with_the_right_kind() {
    let mut lenders = Lenders::start("10s");
    for (line, words) in [
        ("generate --node 7", "no fixed node id"),
        ("generate --block 2", "no blocks"),
        ("generate lamport", "only for schemes with a time"),
        ("generate --namespace unknown", "unknown"),
    ] {
        assert_fails(&lenders.run(line), 2, words);
    }
    let address = lenders.address();
    let open = |variables: &[_]| with_variables(variables, || AnyIds::open("snowflake", &address));
    for variables in [&[][..], &[("IDGEN_TOKEN", "a-wrong-secret")]] {
        let error = open(variables).unwrap_err();
        assert!(error.to_string().contains("token") && !error.to_string().contains("secret"));
        assert_eq!(error.kind(), ErrorKind::Invalid, "{error}");
    }

    let recipe = Recipe::of(idgen::Scheme::of::<Sonyflake>());
    let realm = Realm::of(recipe.scheme).named(Name::new("snowflake"));
    let error = AnyIds::start(recipe, lenders.place().lease(recipe).in_realm(realm)).unwrap_err();
    assert!(error.to_string().starts_with("namespace snowflake has ids of"), "{error}");
    assert_eq!((error.kind(), lenders.lent()), (ErrorKind::Refused, 0));

    lenders.replicas.clear();
    assert_eq!(open(&[("IDGEN_TOKEN", TOKEN)]).unwrap_err().kind(), ErrorKind::Unavailable);
}

#[test]
fn an_operators_commands_need_the_real_store() {
    let (machine, address) = (Machine::new(), "http://127.0.0.1:1");
    let other = machine.sqlite("other");
    for line in [
        "store setup",
        "store init",
        "store check",
        "store sql",
        "store range all",
        "store reserve off",
        "store recover --yes",
        &format!("store move {address} {other}"),
        &format!("store move {other} {address}"),
        "node list",
        "node release 7 --yes",
        "fleet status",
        "fleet propose --window 20s",
        "fleet abort",
        "torture --seconds 1",
        "serve --listen 0",
    ] {
        assert_fails(&run(&machine, address, line), 2, "needs the real store");
    }
    let place = Place::try_from(Lender::with_token(address, TOKEN).unwrap()).unwrap();
    let error = place.records().fleet().unwrap_err();
    assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains("the real store"));
}

#[test]
fn a_token_that_leaves_the_machine_unencrypted_gets_a_warning() {
    let open = || Place::at("http://127.0.0.1:1,ids-1.invalid:1,https://ids-2.invalid:1");
    let warnings = with_variables(&[("IDGEN_TOKEN", TOKEN)], open).unwrap().warnings();
    assert_eq!(warnings, ["the token is sent to http://ids-1.invalid:1 unencrypted; use https://"]);
}

#[test]
#[ignore = "needs openssl: scripts/test stores"]
fn a_private_authority_is_trusted_only_if_the_address_names_it() {
    let machine = Machine::new();
    let request = "req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=test \
                   -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
    let made = Command::new("openssl").args(request.split(' ')).current_dir(machine.path("")).run();
    assert!(made.succeeded(), "{made:?}");
    let config = "[tls]\ncertificate = 'cert.pem'\nkey = 'key.pem'";
    fs::write(machine.path("server.toml"), config).unwrap();
    let store = machine.init(&machine.sqlite("store"));
    let lenders = Lenders { machine, store, replicas: Vec::new() };
    let (replica, machine) = (lenders.unready_replica("key"), &lenders.machine);
    let address = format!("https://{}", replica.address);
    let trusting = format!("{address}?ssl-ca={}", machine.path("cert.pem").display());
    let output = run(machine, &trusting, "generate");
    assert!(output.succeeded(), "{output:?}");
    assert_fails(&run(machine, &address, "generate"), 1, "add ?ssl-ca=FILE");
}
