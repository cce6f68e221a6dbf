//! Replacements and copies of a SQLite store, which shows no trace of either.

use std::fs;

use idgen_rig::wait_until;
use sqlx::{AssertSqlSafe, Connection, Executor, SqliteConnection};

use super::operator::printed_address;
use crate::fleet_changes::machine::{Machine, Replica, millis_of, now, parsed};
use crate::program::Run;

/// Sets up the file `blue` with a sequence that has issued 3 numbers. Returns its address.
fn set_up(machine: &Machine) -> String {
    let blue = machine.setup(&format!("{}&window=1s --no-reserve", machine.sqlite("blue")));
    machine.ok(&format!("sequence create orders --store {blue}"));
    machine.ok(&format!("sequence next orders -n 3 --store {blue}"));
    blue
}

/// Copies the file `blue`, and returns the deployed address with the copy's path.
fn copy(machine: &Machine, blue: &str, name: &str) -> String {
    fs::copy(machine.path("blue"), machine.path(name)).unwrap();
    blue.replace("/blue", &format!("/{name}"))
}

#[test]
fn a_replacement_whose_original_works_becomes_a_move() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    let green = copy(&machine, &blue, "green");
    machine.ok(&format!("sequence next orders -n 7 --store {blue}"));

    let recover = format!("store recover --store {green} --yes");
    let declared = format!("{recover} --moved-here --issued orders=10 --none-missing");
    machine.refuses(&declared, "--from ADDRESS");
    machine.refuses(&format!("{declared} --from {blue}"), "still accepts this fleet's writes");
    assert!(!machine.run(&recover).unwrap_err().contains("--moved-here"));

    // `--yes` confirms no move.
    machine.refuses(&format!("{recover} --from {blue}"), "--move: ");
    assert_eq!(machine.ok(&format!("sequence next orders --store {blue}")), "11\n");

    let moved = printed_address(&machine.ok(&format!("{recover} --from {blue} --move"))).unwrap();
    assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "12\n");
    machine.refuses(&format!("generate --store {blue}"), "sealed");
}

#[test]
fn only_an_address_that_the_fleet_has_used_counts_as_gone() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    let green = copy(&machine, &blue, "green");
    let recover = format!("store recover --store {green} --nothing-was-lost --yes --from");

    let mistyped = machine.sqlite("bleu");
    machine.refuses(&format!("{recover} {mistyped} --moved-here"), "never used that address");
    assert!(!machine.path("bleu").exists());

    fs::remove_file(machine.path("blue")).unwrap();
    machine.refuses(&format!("{recover} {blue}"), "--moved-here: only if");
    let moved = printed_address(&machine.ok(&format!("{recover} {blue} --moved-here"))).unwrap();
    assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "4\n");
}

/// Sets up `first`, and makes `second` the store, by a move or by a declaration. Returns both addresses.
fn hand_over(machine: &Machine, flags: &str) -> (String, String) {
    let first = set_up(machine);
    let second = copy(machine, &first, "second");
    let flags = flags.replace("OLD", &first);
    let done = machine.ok(&format!("store recover --yes --store {second} {flags}"));
    (first, printed_address(&done).unwrap())
}

const MOVE: &str = "--from OLD --move";
const DECLARATION: &str = "--from unknown --moved-here --nothing-was-lost";

#[test]
fn a_store_that_the_fleet_has_left_is_no_proof_about_the_original() {
    for flags in [MOVE, DECLARATION] {
        let machine = Machine::new();
        let (first, second) = hand_over(&machine, flags);
        fs::copy(machine.path("second"), machine.path("third")).unwrap();
        let copies = [first.replace("/blue", "/third"), second.replace("/second", "/third")];
        let recover = |copy: &str, from: &str| {
            format!(
                "store recover --moved-here --nothing-was-lost --yes --store {copy} --from {from}"
            )
        };

        // The first store is gone, and then it is empty.
        fs::remove_file(machine.path("blue")).unwrap();
        for _ in 0..2 {
            for copy in &copies {
                machine.refuses(&recover(copy, &first), "or has left it");
            }
            fs::write(machine.path("blue"), "").unwrap();
        }

        machine.refuses(&recover(&copies[1], &second), "still accepts");
        fs::remove_file(machine.path("second")).unwrap();
        machine.ok(&recover(&copies[1], &second));
    }
}

#[test]
fn a_replaced_store_that_has_come_back_is_not_the_original() {
    let machine = Machine::new();
    let (first, second) = hand_over(&machine, DECLARATION);
    fs::copy(machine.path("second"), machine.path("third")).unwrap();
    std::os::unix::fs::symlink(machine.path("second"), machine.path("alias")).unwrap();

    for (name, flag) in [("/third", "--move"), ("/alias", "--new-fleet")] {
        let store = second.replace("/second", name);
        let recover = format!("store recover --yes --store {store} --from {first} {flag}");
        machine.refuses(&recover, "the fleet has left it");
    }

    machine.ok(&format!("store move {first} {second}"));
    machine.refuses(&format!("generate --store {first}"), "sealed");
}

#[test]
fn a_copy_is_not_its_own_original() {
    let machine = Machine::new();
    let green = copy(&machine, &set_up(&machine), "green");
    let recover = format!("store recover --nothing-was-lost --yes --store {green} --from {green}");
    machine.refuses(&recover, "lead to another server");
}

#[test]
fn a_copy_of_a_moves_target_has_not_been_moved_to() {
    let machine = Machine::new();
    let (first, second) = hand_over(&machine, MOVE);
    fs::copy(machine.path("second"), machine.path("third")).unwrap();
    let third = second.replace("/second", "/third");
    machine.refuses(&format!("store recover --store {third} --from {first} --move"), "sealed");
}

#[test]
fn a_repeated_move_prints_the_address_and_changes_nothing() {
    let machine = Machine::new();
    let (first, second) = hand_over(&machine, MOVE);
    let before = fs::read(machine.path("second")).unwrap();

    let store = first.replace("/blue", "/second");
    let recover = format!("store recover --store {store} --from {first}");
    let done = machine.ok(&format!("{recover} --move"));
    assert!(done.contains("has already moved here"), "{done}");
    assert_eq!(printed_address(&done).unwrap(), second);
    assert!(fs::read(machine.path("second")).unwrap() == before, "the store has changed");

    // A loss since then needs a recovery.
    fs::remove_file(machine.path("second")).unwrap();
    let recover = format!("store recover --store {second} --from {first} --move");
    machine.refuses(&recover, "Is a sequence missing?");
}

/// Runs SQL in one of the machine's files.
fn execute(machine: &Machine, name: &str, sql: &str) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let mut file = SqliteConnection::connect(&machine.sqlite(name)).await.unwrap();
        file.execute(AssertSqlSafe(sql)).await.unwrap();
        file.close().await.unwrap();
    });
}

#[test]
#[ignore = "waits for the probes of its moves: scripts/test restores"]
fn an_interrupted_move_is_finished() {
    // The move fails just before it closes the target, or just before it opens it.
    for door in ["arriving", "open"] {
        let machine = Machine::new();
        let blue = set_up(&machine);
        let green = copy(&machine, &blue, "green");
        let trigger = format!(
            "CREATE TRIGGER fault BEFORE UPDATE ON idgen_namespaces WHEN new.realm LIKE '%door%{door}%' \
             BEGIN SELECT RAISE(IGNORE); END"
        );
        execute(&machine, "green", &trigger);
        let recover = format!("store recover --store {green}");
        machine.refuses(&format!("{recover} --from {blue} --move"), "is being changed");
        execute(&machine, "green", "DROP TRIGGER fault");

        // Only the source knows of a move that has not closed the target.
        let from = if door == "open" { String::new() } else { format!(" --from {blue}") };
        let error = machine.run(&format!("{recover}{from}")).unwrap_err();
        let advised = error.split("`idgen ").nth(1).unwrap().split('`').next().unwrap();
        let moved = printed_address(&machine.ok(&advised.replace('\'', ""))).unwrap();
        assert_eq!(machine.ok(&format!("sequence next orders --store {moved}")), "4\n");
    }
}

#[test]
fn a_second_name_is_only_recorded() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    std::os::unix::fs::symlink(machine.path("blue"), machine.path("alias")).unwrap();
    let recover =
        format!("store recover --store {} --from {blue}", blue.replace("/blue", "/alias"));

    machine.refuses(&recover, "add --yes");
    let alias = printed_address(&machine.ok(&format!("{recover} --yes"))).unwrap();
    assert_eq!(machine.ok(&format!("sequence next orders --store {alias}")), "4\n");

    // The first name still counts as the store's.
    let green = copy(&machine, &alias.replace("/alias", "/blue"), "green");
    fs::remove_file(machine.path("blue")).unwrap();
    let declared = "--moved-here --nothing-was-lost --yes";
    machine.ok(&format!("store recover --store {green} --from {blue} {declared}"));
}

#[test]
fn a_terminal_is_asked_for_the_original_and_for_the_move() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    let recover = format!("store recover --store {}", copy(&machine, &blue, "green"));

    assert!(!machine.on_terminal(&recover, &format!("y\n{blue}\nn\n")));
    machine.ok(&format!("sequence next orders --store {blue}"));
    assert!(machine.on_terminal(&recover, &format!("y\n{blue}\ny\n")));
    machine.refuses(&format!("generate --store {blue}"), "sealed");
}

#[test]
fn production_under_a_second_name_keeps_its_identity() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    std::os::unix::fs::symlink(machine.path("blue"), machine.path("alias")).unwrap();
    let recover =
        format!("store recover --new-fleet --yes --store {}", blue.replace("/blue", "/alias"));

    machine.refuses(&recover, "--not-original: only if");
    machine.refuses(&format!("{recover} --from {blue} --not-original"), "is the original itself");

    let replica = Replica::start(&mut machine.serve(&format!("--always-renew --store {blue}")));
    wait_until("ids come", || replica.ids().is_some());
    machine.refuses(&format!("{recover} --not-original"), "is renewing a lease");
    machine.ok(&format!("sequence next orders --store {blue}"));
}

#[test]
fn staging_keeps_one_address_and_waits_for_the_windows_of_the_day_before() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    let production = fs::read(machine.path("blue")).unwrap();
    let recover = |address: &str| {
        let line = format!("store recover --new-fleet --from {blue} --yes --store {address}");
        printed_address(&machine.ok(&line)).unwrap()
    };

    let copied = copy(&machine, &blue, "staging");
    let staging = recover(&copied);
    assert_ne!(staging, copied);

    // A script may pass either address.
    let mut refreshed_at = 0;
    for address in [&copied, &staging] {
        copy(&machine, &blue, "staging");
        machine.refuses(&format!("generate --store {staging}"), "run `idgen store recover --store");
        refreshed_at = now();
        assert_eq!(recover(address), staging);
    }

    let id = parsed(&machine.ok(&format!("generate --store {staging}")))[0];
    assert!(millis_of(id) >= refreshed_at + 2_000);
    assert!(fs::read(machine.path("blue")).unwrap() == production, "production has changed");
}

#[test]
fn an_outdated_address_of_staging_leads_to_the_current_one() {
    let machine = Machine::new();
    let blue = set_up(&machine);
    let copied = copy(&machine, &blue, "staging");
    let done =
        machine.ok(&format!("store recover --new-fleet --from {blue} --yes --store {copied}"));
    let today = printed_address(&done).unwrap();

    // An earlier release drew a new fleet id every night.
    let id = today.split("fleet=").nth(1).unwrap()[..16].to_owned();
    let yesterday = today.replace(&id, "0123456789abcdef");
    let error = machine.run(&format!("generate --store {yesterday}")).unwrap_err();
    assert!(!error.contains("--new-fleet"), "{error}");
    machine.refuses(&format!("store recover --yes --store {yesterday}"), &format!("fleet={id}"));

    machine.ok(&format!("store recover --new-fleet --yes --store {yesterday}"));
    machine.ok(&format!("sequence next orders --store {today}"));
}

#[test]
fn a_recovery_fails_while_sequences_cannot_be_created() {
    let machine = Machine::new();
    let store = format!("--store {}", machine.setup(&machine.sqlite("store")));
    fs::remove_file(machine.path("store")).unwrap();

    let ended = machine.command(&format!("store recover --yes {store}")).run().exits(1);
    assert!(ended.stderr.contains("--none-missing: only if"), "{ended:?}");
    machine.refuses(&format!("sequence create invoices {store}"), "it cannot be created");

    machine.ok(&format!("store recover --none-missing --yes {store}"));
    machine.ok(&format!("sequence create invoices {store}"));
}

#[test]
fn the_note_about_a_move_has_the_address_to_deploy() {
    let machine = Machine::new();
    machine.ok("sequence create orders");
    let notes = machine.command(&format!("store setup {}", machine.sqlite("ids"))).run().stderr;
    let (_, advised) = notes.split_once("`idgen store move ").unwrap();
    assert!(advised.split('`').next().unwrap().contains("fleet="), "{notes}");
}

#[test]
fn a_misspelt_this_machine_gets_a_hint() {
    Machine::new().refuses("generate --store this_machine", "is called this-machine");
}
