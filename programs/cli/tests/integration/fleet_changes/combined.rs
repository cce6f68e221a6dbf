//! Ranges, reserves, votes, moves, copies, gossip and kinds of sequences, used together.

use std::process::Command;
use std::{env, fs};

use idgen::gossip::{self, Gossip, Settings};
use idgen::lease::{ErrorKind, LeaseError, Remedy, StoreError};
use idgen::{AnyIds, OpenError, Place, Recipe};
use idgen_rig::{Redis, wait_until};
use serde_json::Value;

use super::machine::{Machine, Replica, millis_of, node_of, now, parsed};
use crate::program::Run;

/// The address that a command tells the operator to deploy.
pub(super) fn deployed(output: &str) -> String {
    let (_, rest) = output.split_once("IDGEN_STORE=").unwrap();
    rest.lines().next().unwrap().trim_matches('\'').into()
}

pub(super) fn status(machine: &Machine, flags: &str) -> Value {
    machine.ok(&format!("fleet status --json {flags}")).parse().unwrap()
}

/// Holds a vote, and waits until its configuration is in force.
pub(super) fn vote(machine: &Machine, proposal: &str, flags: &str) {
    machine.ok(&format!("fleet propose {proposal} --wait 1s {flags}"));
    wait_until("the change has come", || status(machine, flags)["next"].is_null());
}

#[test]
fn a_move_to_a_store_with_a_reserve_keeps_the_range() {
    let machine = Machine::new();
    let from = machine.init(&(machine.sqlite("from") + "&nodes=512-1023&window=1s"));
    let to = machine.init(&(machine.sqlite("to") + "&window=1s"));
    let to = deployed(&machine.ok(&format!("store reserve 1h --store {to}")));
    let moved = deployed(&machine.ok(&format!("store move {from} {to}")));
    assert!(moved.contains("nodes=512-1023&outage=1h"), "{moved}");
    let node = node_of(parsed(&machine.ok(&format!("generate --store {moved}")))[0]);
    assert!((512..768).contains(&node), "{node}");
}

#[test]
fn the_address_from_a_move_has_the_window() {
    let machine = Machine::new();
    machine.init(&(machine.sqlite("from") + "&window=1m"));
    let moved =
        machine.ok(&format!("store move {} {}", machine.sqlite("from"), machine.sqlite("to")));
    assert!(deployed(&moved).contains("window=60s"), "{moved}");
}

#[test]
fn a_process_follows_a_move_back() {
    let machine = Machine::new();
    let [one, other] = ["one", "other"].map(|name| machine.sqlite(name) + "&window=2s");
    let one = machine.init(&one);
    machine.ok(&format!("sequence create orders --store {one}"));
    let replica =
        Replica::start(machine.serve(&format!("--store {one}")).env("IDGEN_NEXT_STORE", &other));
    for (from, to, number) in [(&one, &other, 10_000), (&other, &one, 20_000)] {
        wait_until("the replica is ready", || replica.ids().is_some());
        machine.ok(&format!("store move {from} {to}"));
        machine.ok(&format!("sequence set orders {number} --store {to}"));
        let later = now() + 3_000;
        wait_until("ids go on", || replica.ids().is_some_and(|ids| millis_of(ids[0]) > later));
        wait_until("numbers go on", || replica.numbers().is_some_and(|it| it[0] >= number));
    }
}

#[test]
fn a_process_votes_after_it_has_followed_a_move() {
    let machine = Machine::new();
    let [from, to] = ["from", "to"].map(|name| machine.sqlite(name) + "&window=2s");
    let from = machine.init(&from);
    let replica =
        Replica::start(machine.serve(&format!("--store {from}")).env("IDGEN_NEXT_STORE", &to));
    wait_until("the replica is ready", || replica.ids().is_some());
    let to = deployed(&machine.ok(&format!("store move {from} {to}")));
    let later = now() + 3_000;
    wait_until("ids go on", || replica.ids().is_some_and(|ids| millis_of(ids[0]) > later));
    let report = machine.ok(&format!("fleet propose --new-layout 43:10:10 --store {to}"));
    assert!(report.contains("its settings fit"), "{report}");
}

#[test]
fn init_with_a_mistyped_place_begins_no_second_fleet() {
    let machine = Machine::new();
    let wrong = machine.init(&machine.sqlite("shop")).replace("/shop", "/shpo");
    machine.refuses(&format!("store init --store {wrong}"), "printed for another place");
    machine.refuses(&format!("store range 0-9 --store {wrong}"), "printed for another place");
    let recover = "store recover --moved-here --from unknown --none-missing --yes";
    let moved = deployed(&machine.ok(&format!("{recover} --store {wrong}")));
    assert_eq!(machine.init(&moved), moved);
}

#[test]
fn a_strict_check_wants_every_term_in_the_address() {
    let machine = Machine::new();
    let address = machine.init(&(machine.sqlite("store") + "&nodes=0-511&outage=1h&window=60s"));
    machine.ok(&format!("store check --strict --store {address}"));
    for term in ["&nodes=0-511", "&outage=1h", "&window=60s"] {
        let line = format!("store check --store {}", address.replace(term, ""));
        assert!(machine.ok(&line).contains(&format!("add {}", &term[1..])), "{term}");
        assert!(machine.run(&format!("{line} --strict")).is_err(), "{term}");
    }
}

#[test]
fn the_window_of_an_address_is_an_upper_bound() {
    let machine = Machine::new();
    let store = machine.init(&machine.sqlite("store"));
    machine.ok(&format!("store init twitter --store {}", machine.sqlite("store")));
    machine.warns(&format!("fleet propose --window 60s --store {store}"), "&window=60s");
    machine.ok(&format!("generate twitter --store {store}&window=60s"));
    machine.refuses(&format!("generate twitter --store {store}&window=5s"), "has window=10s");
}

#[test]
#[ignore = "needs curl: scripts/test stores"]
fn the_library_the_command_and_the_server_classify_a_wrong_fleet_alike() {
    let machine = Machine::new();
    machine.init(&machine.sqlite("store"));
    let wrong = machine.sqlite("store") + "&fleet=0000000000000007";
    let Err(OpenError::Lease(LeaseError::Store(error))) = AnyIds::open("snowflake", &wrong) else {
        panic!("no error of the store");
    };
    assert!(matches!(*error, StoreError::Fleet { .. }));
    assert_eq!((error.kind(), error.way_out()), (ErrorKind::Refused, Some(Remedy::Redeploy)));
    let output = machine.command(&format!("generate --store {wrong}")).run();
    assert_eq!(output.code, 1);
    let replica = Replica::start(&mut machine.serve(&format!("--store {wrong}")));
    for route in ["ids", "sequences/orders"] {
        let url = format!("http://{}/v1/{route}", replica.address);
        wait_until(route, || {
            let body = Command::new("curl").args(["-s", &url]).run().stdout;
            serde_json::from_str::<Value>(&body).unwrap()["error"]["kind"] == "refused"
        });
    }
}

#[test]
fn a_generator_keeps_its_long_name_through_two_votes() {
    let (machine, name) = (Machine::new(), "orders-of-all-customers");
    let file = |number| machine.path(&format!("{number}.toml")).display().to_string();
    let first = format!(
        "[scheme]\nname = '{name}'\nlayout = '41:10:12'\nepoch = '2020-01-01'\ntick = '1ms'\n"
    );
    fs::write(file(0), first).unwrap();
    for (number, layout) in [(0, "42:10:11"), (1, "43:10:10")] {
        let flags = format!("--config {}", file(number));
        machine.ok(&format!("generate {flags}"));
        vote(&machine, &format!("--new-layout {layout}"), &flags);
        machine.ok(&format!("fleet status --write {} {flags}", file(number + 1)));
    }
    let replica = Replica::start(&mut machine.serve(&format!("--generator {}", file(2))));
    wait_until("the replica is ready", || replica.ids().is_some());
    assert!(replica.page(&format!("/v1/ids/{name}")).is_some());
}

#[test]
fn a_successors_file_reminds_an_emptied_store_of_the_vote() {
    let machine = Machine::new();
    let [store, emptied] = ["a", "b"].map(|it| format!("--store {}&window=1s", machine.sqlite(it)));
    machine.ok(&format!("store init {store}"));
    vote(&machine, "--new-layout 43:10:10", &store);
    let file = machine.path("next.toml").display().to_string();
    machine.ok(&format!("fleet status --write {file} {store}"));
    let pod = parsed(&machine.ok(&format!("generate --config {file} {emptied}")))[0];
    let job = parsed(&machine.ok(&format!("generate {emptied}")))[0];
    assert!(job > pod, "{job} has the retired layout");
}

fn two_members() -> [Gossip; 2] {
    let settings = || Settings::new(([127, 0, 0, 1], 0).into());
    let first = settings().join().unwrap();
    [settings().seeds(first.address()).join().unwrap(), first]
}

fn node_3(member: &Gossip, store: &str) -> Result<AnyIds, LeaseError> {
    let mut recipe = Recipe::named("snowflake").unwrap();
    recipe.settings.node = Some(3);
    AnyIds::start(recipe, gossip::lease(member, recipe, &Place::at(store).unwrap()))
}

fn wait_for_claim(member: &Gossip) {
    let claims = || member.status().members.into_iter().flat_map(|it| it.holdings);
    wait_until("the claim is known", || claims().any(|it| !it.ticks.is_empty()));
}

#[test]
fn gossip_sees_a_doubled_node_id_after_a_vote_on_the_window() {
    let (machine, other, [first, second]) = (Machine::new(), Machine::new(), two_members());
    machine.ok("generate");
    vote(&machine, "--window 3s", "snowflake");
    let _held = node_3(&first, &machine.folder()).unwrap();
    wait_for_claim(&second);
    let error = node_3(&second, &other.folder()).unwrap_err().to_string();
    assert!(error.contains("member"), "{error}");
}

#[test]
fn gossip_lets_a_new_pod_take_over() {
    let (machine, [first, second]) = (Machine::new(), two_members());
    let store = machine.init(&(machine.sqlite("store") + "&take-over=true"));
    let old = node_3(&first, &store).unwrap();
    wait_for_claim(&second);
    let new = node_3(&second, &store).unwrap();
    wait_until("the new pod has the node id", || old.node().is_none() && new.generate().is_ok());
    assert!(first.status().conflicts.is_empty() && second.status().conflicts.is_empty());
}

/// A fleet with a sequence on PostgreSQL, and its address with the database of a restored dump.
fn dumped(machine: &Machine, name: &str) -> (String, String) {
    let server = env::var("IDGEN_TEST_POSTGRES").unwrap();
    let (host, name) = (server.rsplit_once('/').unwrap().0, format!("{name}_{}", now()));
    let shell =
        |line: String| assert!(Command::new("sh").args(["-c", &line]).status().unwrap().success());
    shell(format!("psql -q {server} -c 'CREATE DATABASE {name}' -c 'CREATE DATABASE {name}_copy'"));
    let store = machine.init(&format!("{host}/{name}?window=1s"));
    machine.ok(&format!("generate --store {store}"));
    machine.ok(&format!("sequence create orders --store {store}"));
    shell(format!("pg_dump {host}/{name} | psql -q -o /dev/null {host}/{name}_copy"));
    (store.replace(&name, &format!("{name}_copy")), store)
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn staging_from_a_dump_gets_an_identity_of_its_own() {
    let machine = Machine::new();
    let (copy, production) = dumped(&machine, "staging");
    machine.refuses(&format!("generate --store {copy}"), "run `idgen store recover --store");
    machine
        .refuses(&format!("store recover --new-fleet --yes --store {production}"), "is not a copy");
    let staging = deployed(&machine.ok(&format!("store recover --new-fleet --yes --store {copy}")));
    machine.ok(&format!("generate --store {staging}"));
    machine.refuses(&format!("generate --store {copy}"), "belongs to the fleet");
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_fleet_moves_into_a_dump_of_its_store() {
    let machine = Machine::new();
    let (copy, store) = dumped(&machine, "moving");
    machine.ok(&format!("sequence next orders -n 5 --store {store}"));
    let moved = deployed(&machine.ok(&format!("store move {store} {copy}")));
    assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "6\n");
    machine.ok(&format!("sequence create other --store {moved}"));
    machine.ok(&format!("generate --store {moved}"));
}

#[test]
#[ignore = "needs a PostgreSQL: scripts/test stores"]
fn a_dump_from_before_a_recovery_raises_no_question_after_a_move() {
    let machine = Machine::new();
    let (copy, store) = dumped(&machine, "recovered");
    let answers = "--issued orders=5 --none-missing --same-server --yes";
    machine.ok(&format!("store recover --store {store} {answers}"));

    let recover = format!("store recover --store {copy} --from {store} --move");
    let moved = deployed(&machine.ok(&recover));
    machine.ok(&format!("sequence create other --store {moved}"));
    assert!(machine.ok(&recover).contains("has already moved here"));
}

fn on_redis() -> (Machine, Redis, String) {
    let (machine, redis) = (Machine::new(), Redis::start());
    let sequence = format!("sequence --store {}", machine.init(&redis.address()));
    (machine, redis, sequence)
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn after_a_failover_no_advice_says_that_nothing_was_lost() {
    let (machine, mut redis, sequence) = on_redis();
    machine.ok(&format!("{sequence} create orders"));
    let replica = redis.lagging_replica();
    machine.ok(&format!("{sequence} next orders -n 10"));
    redis.fail_over(replica);
    let error = machine.run(&format!("{sequence} next orders")).unwrap_err();
    assert!(error.split(' ').count() <= 40 && !error.contains("nothing-was-lost"), "{error}");
    let recover = sequence.replace("sequence", "store recover --yes");
    let error = machine.run(&recover).unwrap_err();
    assert!(error.contains("--issued") && !error.contains("nothing-was-lost"), "{error}");
    machine.refuses(&format!("{recover} --moved-here --nothing-was-lost"), "has lost writes");
    machine.refuses(&format!("{sequence} resume --nothing-was-lost"), "is stopped");
}

#[test]
#[ignore = "needs a Redis: scripts/test stores"]
fn resume_takes_back_the_wait_of_a_cycle_that_was_set() {
    let (machine, mut redis, sequence) = on_redis();
    machine.ok(&format!("{sequence} create orders --cycle 1..999 --reuse-after 12h"));
    machine.ok(&format!("{sequence} next orders -n 3"));
    redis.send("SAVE");
    redis.restart();
    machine.ok(&format!("{sequence} set orders 1"));
    let replica = Replica::start(&mut machine.serve(&format!("--store {}", redis.address())));
    let next = || replica.page("/v1/sequences/orders/next");
    wait_until("health shows the wait", || {
        next().is_none()
            && replica.page("/health").is_none()
            && replica.page("/health/ready").is_some_and(|it| it.contains("no free number"))
    });
    machine.ok(&format!("{sequence} resume --nothing-was-lost"));
    assert_eq!(machine.ok(&format!("{sequence} next orders")), "4\n");
    wait_until("the replica has numbers", || next().is_some());
    machine.refuses(&format!("{sequence} next orders -n 999"), "too few free numbers");
}

#[test]
fn a_second_set_gives_a_lost_sequence_its_kind_until_it_has_issued() {
    let machine = Machine::new();
    let kind = format!("--format INV-{{date}}-{{n}} --zone {}", idgen_rig::zone_at_noon());
    machine.ok("sequence set invoices 7");
    machine.ok(&format!("sequence set invoices 7 {kind}"));
    assert!(machine.ok("sequence next invoices").ends_with("-7\n"));
    machine.ok("sequence set orders 7");
    machine.ok("sequence next orders");
    machine.refuses(&format!("sequence set orders 9 {kind}"), "cannot become");
}
