//! What depends on the process: its environment, its exit, and forks.

use idgen::lease::{Event, FileStore, Lease};
use idgen::prelude::*;
use tempfile::{TempDir, tempdir};

use super::program::{in_own_process, is_program, output_of, program};

const THIS_MACHINE: (&str, &str) = ("IDGEN_STORE", "this-machine");

/// Runs the calling test again, in a process with only these variables. Returns all its output.
fn run(folder: Option<&TempDir>, variables: &[(&str, &str)]) -> String {
    let state = folder.map(|it| ("IDGEN_STATE", it.path()));
    output_of(program().envs(state).envs(variables.iter().copied()))
}

#[test]
fn the_environment_chooses_the_node_id() {
    if is_program() {
        // UUIDs need no node id, so no variable can keep them from starting.
        Ids::<UuidV7>::from_env().unwrap().generate().unwrap();
        let both = Ids::<Snowflake>::from_env().map(|ids| ids.node()).and_then(|typed| {
            AnyIds::from_env("snowflake").map(|any| [typed, any.node()].map(Option::unwrap))
        });
        return println!("{both:?}");
    }
    let folder = tempdir().unwrap();
    let with = |variables: &[_]| run(Some(&folder), variables);
    let nothing = with(&[]);
    assert!(
        nothing.contains("Err(IDGEN_STORE is not set") && !nothing.contains("IDGEN_NODE"),
        "{nothing}"
    );
    assert_eq!(folder.path().read_dir().unwrap().count(), 0);

    assert!(with(&[THIS_MACHINE]).contains("Ok(["));
    assert!(with(&[("IDGEN_NODE", "7")]).contains("Ok([7, 7])"));
    assert!(with(&[THIS_MACHINE, ("IDGEN_STATE", "ids")]).contains("relative path"));
    for (variable, value, error) in [
        ("IDGEN_NODE", "", "a number from 0 to 1023"),
        ("IDGEN_NODE", "1024", "a number from 0 to 1023"),
        ("IDGEN_NODE", "web-3", "a number from 0 to 1023"),
        ("IDGEN_STORE", " ", "IDGEN_STORE is empty"),
        ("IDGEN_STORE", "cache", "Err("),
    ] {
        let output = with(&[(variable, value)]);
        assert!(output.contains(error), "{variable}={value}: {output}");
    }
    assert!(run(None, &[THIS_MACHINE]).contains("set IDGEN_STATE to a folder"));
}

#[test]
#[cfg(unix)]
fn an_installed_handle_gives_its_node_id_back_at_exit() {
    if !is_program() {
        let output = run(Some(&tempdir().unwrap()), &[]);
        let (before, after) = output.split_once("exiting").unwrap();
        assert_eq!([before, after].map(|it| it.matches("released").count()), [1, 1], "{output}");
        return;
    }
    let start = || {
        let lease = Lease::of::<Snowflake>(FileStore::new(idgen::state_folder().unwrap()));
        Ids::<Snowflake>::start(lease.watch(|event: &Event| {
            if matches!(event, Event::Released { .. }) {
                eprintln!("released");
            }
        }))
    };
    assert!(Ids::<Snowflake>::installed().is_none());
    Ids::<UuidV7>::for_test(1).install();
    let first = start().unwrap().install();
    // The second handle loses, and gives its node id back at once.
    assert_eq!(start().unwrap().install().node(), first.node());
    assert_eq!(
        Ids::<Snowflake>::installed().unwrap().generate().unwrap().node(),
        first.node().unwrap()
    );
    assert!(Ids::<UuidV7>::installed().is_some() && AnyIds::installed().is_none());
    eprintln!("exiting");
    std::process::exit(0);
}

#[test]
#[cfg(unix)]
fn a_forked_child_takes_a_node_id_of_its_own() {
    let folder = tempdir().unwrap();
    let ids = Ids::<Snowflake>::open(folder.path().to_str().unwrap()).unwrap();
    let of_child = idgen_testkit::in_child(|| vec![ids.generate().unwrap().node().into()]);
    assert_ne!(of_child, [u128::from(ids.generate().unwrap().node())]);
}

#[test]
fn every_way_to_open_follows_the_assigned_node_id() {
    if is_program() {
        let folder = idgen::state_folder().unwrap();
        let recipe = idgen::Recipe::load("snowflake").unwrap();
        let lease = || Lease::of::<Snowflake>(FileStore::new(&folder));
        let shared = |settings: &_| {
            idgen::generator::Builder::<Snowflake>::new().settings(settings).shared()
        };

        // Each handle ends with its statement, and so frees the node id for the next.
        let opened = Ids::<Snowflake>::open("this-machine").ok().and_then(|ids| ids.node());
        let typed = Ids::<Snowflake>::start(lease()).ok().and_then(|ids| ids.node());
        let any = AnyIds::start(recipe, lease()).ok().and_then(|ids| ids.node());
        let bare = idgen::Place::in_folder(&folder).lease(recipe).start(shared).ok();
        let bare = bare.map(|ids| ids.generate().unwrap().node());
        let own = Ids::<Snowflake>::start(lease().node(9)).ok().and_then(|ids| ids.node());
        return println!("{:?}", [opened, typed, any, bare, own]);
    }

    let folder = tempdir().unwrap();
    let assigned = run(Some(&folder), &[("IDGEN_NODE", "7")]);
    assert!(assigned.contains("[Some(7), Some(7), Some(7), Some(7), Some(9)]"), "{assigned}");
    let invalid = run(Some(&folder), &[("IDGEN_NODE", "web-3")]);
    assert!(invalid.contains("[None, None, None, None, Some(9)]"), "{invalid}");
}

#[test]
fn a_lease_of_another_scheme_is_refused() {
    let folder = tempdir().unwrap();
    let lease = Lease::of::<idgen::snowflake::Js53>(FileStore::new(folder.path()));
    let recipe = idgen::Recipe::load("snowflake").unwrap();

    let typed = Ids::<Snowflake>::start(lease.clone()).unwrap_err();
    let any = AnyIds::start(recipe, lease).unwrap_err();
    assert_eq!([typed.kind(), any.kind()], [idgen::ErrorKind::Invalid; 2]);
    assert!(typed.to_string().contains("its lease is for js53"), "{typed}");
}

#[test]
fn a_real_handle_replaces_an_installed_test_handle() {
    in_own_process(|| {
        let is_for_test = |ids: &AnyIds| format!("{ids:?}").contains("for_test");
        let for_test = || AnyIds::for_test("uuid-v7", 7).unwrap();

        assert!(is_for_test(for_test().install()));
        assert!(!is_for_test(AnyIds::from_env("uuid-v7").unwrap().install()));
        assert!(!is_for_test(for_test().install()) && !is_for_test(AnyIds::installed().unwrap()));
    });
}

#[test]
#[cfg(unix)] // only there does `process::exit` run the hooks
fn calls_on_other_threads_wait_for_the_exit_before_they_fail() {
    use std::time::Duration;

    use idgen::clock::{Clock, SystemClock};

    /// Runs after idgen's hook, and joins a thread that wants an id.
    extern "C" fn later_hook() {
        let ids = Ids::<Snowflake>::installed().unwrap();
        assert!(ids.generate().is_err() && ids.try_generate().is_err());

        let other = std::thread::spawn(|| {
            assert!(ids.generate().is_err());
            let uptime = SystemClock.monotonic().as_millis();
            eprintln!("failed at {uptime}");
        });
        other.join().unwrap();
    }

    if is_program() {
        idgen_fork::at_exit(later_hook);
        Ids::<Snowflake>::builder()
            .max_wait(Duration::from_secs(600))
            .from_env()
            .unwrap()
            .install();
        eprintln!("exiting at {}", SystemClock.monotonic().as_millis());
        std::process::exit(0);
    }

    let output = run(Some(&tempdir().unwrap()), &[THIS_MACHINE]);
    let millis_after = |label| -> u64 {
        output.split_once(label).unwrap().1.lines().next().unwrap().parse().unwrap()
    };
    let waited = millis_after("failed at ") - millis_after("exiting at ");
    assert!((1_000..600_000).contains(&waited), "{output}");
}

#[test]
fn a_home_without_room_for_the_folder_names_the_variable() {
    if is_program() {
        return println!("{}", Ids::<Snowflake>::from_env().unwrap_err());
    }

    // Unlike a mode, a file in the way also stops root.
    let home = tempfile::NamedTempFile::new().unwrap();
    let output = run(None, &[THIS_MACHINE, ("HOME", home.path().to_str().unwrap())]);
    assert!(output.contains("set IDGEN_STATE to a writable folder"), "{output}");
}
