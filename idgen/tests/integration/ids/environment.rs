//! Opens each scheme in each way, with each variable of the environment.

use std::env;
use std::path::Path;
use std::thread;

use idgen::lease::Realm;
use idgen::prelude::*;
use idgen::{OpenError, Place, Scheme};
use tempfile::tempdir;

use super::block_on;
use super::program::{is_program, output_of, program};
use crate::every_scheme::first_of_its_kind;

/// The node id in `IDGEN_NODE`, and the one that a builder is given.
const ASSIGNED: u64 = 7;
const CHOSEN: u64 = 9;

/// The stores of a run. Each folder and server is given by its name in the run's folder.
const STORES: [&str; 3] = ["state", "server", "given"];

/// The variables of a run, and the store that `from_env` must use.
const RUNS: [(&[&str], &str); 6] = [
    (&[], "state"),
    (&["IDGEN_NODE"], "state"),
    (&["IDGEN_STORE"], "server"),
    (&["IDGEN_STORE", "IDGEN_NODE"], "server"),
    (&["IDGEN_NEXT_STORE"], "state"),
    (&["IDGEN_STORE", "IDGEN_NEXT_STORE", "IDGEN_NODE"], "server"),
];

/// A running handle, and its node id.
type Opened = Result<(Box<dyn Send>, Option<u64>), OpenError>;

/// The call's name, whether it reads `IDGEN_STORE`, the node id that it chooses, and the call.
type Way<'a> = (&'a str, bool, Option<u64>, Box<dyn Fn() -> Opened + 'a>);

fn ways<S: IdScheme>(given: &str) -> Vec<Way<'_>> {
    let name = S::NAME;
    let typed = Ids::<S>::builder;
    let any = || AnyIds::builder(S::NAME);
    macro_rules! ways {
        ($($reads:literal, $node:expr, $call:expr;)*) => {
            vec![$((stringify!($call), $reads, $node, Box::new(move || {
                $call.map(|ids| (Box::new(ids.clone()) as Box<dyn Send>, ids.node()))
            }))),*]
        };
    }
    ways! {
        true, None, Ids::<S>::from_env();
        true, None, block_on(Ids::<S>::from_env_async());
        true, None, typed().from_env();
        true, Some(CHOSEN), block_on(typed().node(CHOSEN).from_env_async());
        false, None, Ids::<S>::open(given);
        false, None, block_on(Ids::<S>::open_async(given));
        false, Some(CHOSEN), typed().node(CHOSEN).open(given);
        true, None, AnyIds::from_env(name);
        true, None, block_on(AnyIds::from_env_async(name));
        true, None, block_on(any().from_env_async());
        true, Some(CHOSEN), any().node(CHOSEN).from_env();
        false, None, AnyIds::open(name, given);
        false, None, block_on(AnyIds::open_async(name, given));
        false, Some(CHOSEN), block_on(any().node(CHOSEN).open_async(given));
    }
}

/// What a scheme does with a node id.
#[derive(Clone, Copy, PartialEq)]
enum Node {
    Needs,
    Takes,
    Refuses,
}

type Check = fn(&Path, &str, Node);

/// The check for each kind of scheme in the catalog.
fn schemes() -> Vec<(Check, Node)> {
    let mut all: Vec<(Check, Node)> = Vec::new();
    idgen::each_scheme!(S => if let Some(entry) = first_of_its_kind(S::NAME) {
        let node = match (entry.needs_node(), entry.scheme.layout.node_bits()) {
            (true, _) => Node::Needs,
            (false, 1..) => Node::Takes,
            (false, 0) => Node::Refuses,
        };
        all.push((check::<S>, node));
    });
    all
}

fn address(root: &Path, store: &str) -> String {
    let path = root.join(store).display().to_string();
    match store {
        "server" | "next" => format!("sqlite:{path}?mode=rwc&window=2s"),
        _ => path,
    }
}

/// The stores in which a process holds a node id of the scheme, with that node id.
fn holdings(root: &Path, scheme: Scheme) -> Vec<(&'static str, u64)> {
    let held_in = |store| {
        let nodes =
            Place::at(&address(root, store)).unwrap().node_store().nodes(&Realm::of(scheme));
        nodes.into_iter().flatten().filter_map(move |it| Some((store, it.holder?.first())))
    };
    STORES.into_iter().flat_map(held_in).collect()
}

fn check<S: IdScheme>(root: &Path, store_of_env: &str, node: Node) {
    let assigned = env::var_os("IDGEN_NODE").map(|_| ASSIGNED);
    for (call, reads_env, chosen, open) in ways::<S>(&address(root, "given")) {
        let what = format!("{}: {call}", S::NAME);
        if chosen.is_some() && node == Node::Refuses {
            assert_eq!(open().err().map(|it| it.kind()), Some(idgen::ErrorKind::Invalid), "{what}");
            continue;
        }
        let (handle, held) = open().unwrap_or_else(|error| panic!("{what}: {error}"));
        assert_eq!(held.is_some(), node == Node::Needs || chosen.is_some(), "{what}");
        let fixed = chosen.or(assigned.filter(|_| node == Node::Needs));
        assert!(fixed.is_none() || held == fixed, "{what}: {held:?}");
        let store = if reads_env { store_of_env } else { "given" };
        let expected = Vec::from_iter(held.map(|held| (store, held)));
        assert_eq!(holdings(root, Scheme::of::<S>()), expected, "{what}");
        drop(handle);
        idgen_testkit::eventually(|| holdings(root, Scheme::of::<S>()).is_empty());
    }
}

#[test]
fn each_way_to_open_a_scheme_takes_the_right_node_id_from_the_right_store() {
    if is_program() {
        let root = env::var("ROOT").unwrap();
        let store = env::var("EXPECTED_STORE").unwrap();
        let (check, node) = schemes()[env::var("SCHEME").unwrap().parse::<usize>().unwrap()];
        return check(Path::new(&root), &store, node);
    }
    // New stores wait for seconds, so all runs wait at once. Each has stores of its own: on a busy
    // machine, requests would time out while they wait for the lock of a shared SQLite.
    let runs = (0..schemes().len()).flat_map(|scheme| RUNS.map(|run| (scheme, run)));
    let runs = runs.map(|(scheme, (variables, store))| {
        let root = tempdir().unwrap();
        let mut program = program();
        program.env("SCHEME", scheme.to_string());
        program.env("ROOT", root.path()).env("EXPECTED_STORE", store);
        program.env("IDGEN_STATE", address(root.path(), "state"));
        if variables.iter().all(|&variable| variable == "IDGEN_NEXT_STORE") {
            program.env("IDGEN_STORE", "this-machine");
        }
        for &variable in variables {
            let value = match variable {
                "IDGEN_NODE" => ASSIGNED.to_string(),
                "IDGEN_STORE" => address(root.path(), "server"),
                _ => address(root.path(), "next"),
            };
            program.env(variable, value);
        }
        thread::spawn(move || (output_of(&mut program), root))
    });
    for run in Vec::from_iter(runs) {
        let (output, _root) = run.join().unwrap();
        assert!(output.contains("1 passed"), "{output}");
    }
}

/// A handle that ignored the variable would start.
#[test]
fn each_way_to_open_reads_the_next_store() {
    if !is_program() {
        let folder = tempdir().unwrap();
        let mut program = program();
        program.env("IDGEN_STATE", folder.path()).env("IDGEN_NEXT_STORE", "nonsense://next");
        program.env("IDGEN_STORE", "this-machine");
        return assert!(output_of(&mut program).contains("1 passed"));
    }
    for (call, _, _, open) in ways::<Snowflake>(&env::var("IDGEN_STATE").unwrap()) {
        let error = open().err().unwrap_or_else(|| panic!("{call} has started"));
        assert!(error.to_string().contains("nonsense"), "{call}: {error}");
    }
}
