//! Tests that all spellings of a scheme share their records, and that other overlaps get a warning.

use std::fs;
use std::path::Path;
use std::time::Duration;

use idgen::lease::{Ask, FileStore, Hold, Realm, Store, Wanted};
use idgen::snowflake::{Snowflake, Twitter};
use idgen::{Name, Scheme};

use crate::program::{self, Ended, Run};

/// Runs the command on this state folder. Returns whether it succeeded, and its standard error.
fn run(folder: &Path, arguments: &str) -> Ended {
    program::command().env("IDGEN_STATE", folder).args(arguments.split(' ')).run()
}

/// Holds node id 7, with one recorded window.
fn hold(folder: &Path, realm: Realm) -> Box<dyn Hold> {
    let store = FileStore::new(folder).first_node(0).longest_window(Duration::from_millis(10));
    let mut hold =
        store.acquire(&realm, Wanted::This(realm.block(7, 0).unwrap()), &|_| ()).unwrap();
    hold.grant(Ask { from: hold.begins(), length: 1 }).unwrap();
    hold
}

#[test]
fn flags_that_spell_out_a_scheme_share_its_node_ids() {
    let folder = tempfile::tempdir().unwrap();
    let schemes = [Scheme::of::<Snowflake>(), Scheme::of::<Twitter>()];
    let _held = schemes.map(|scheme| hold(folder.path(), Realm::of(scheme)));
    for flags in [
        "--epoch 2020-01-01",
        "--tick 1ms",
        "--node-bits 10",
        "--layout 41:10:12 --epoch 2020-01-01",
        "twitter --epoch 2020-01-01",
        "--epoch 1288834974657",
    ] {
        let Ended { code, stderr: errors, .. } =
            run(folder.path(), &format!("generate --node 7 {flags}"));
        assert!(code != 0 && errors.contains("node id 7"), "{flags}: {errors}");
    }
    assert!(run(folder.path(), "node show 7 --epoch 2020-01-01").succeeded());
    assert_eq!(
        fs::read_dir(folder.path())
            .unwrap()
            .filter(|it| it.as_ref().unwrap().path().is_dir())
            .count(),
        2
    );
}

#[test]
fn flags_with_records_under_a_fingerprint_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let earlier = Realm::by_layout(Scheme::of::<Snowflake>());
    let _held = hold(folder.path(), earlier);
    let Ended { code, stderr: errors, .. } = run(folder.path(), "generate --epoch 2020-01-01");
    assert!(code != 0 && errors.contains("these flags describe the scheme snowflake"), "{errors}");
    let Ended { code, stderr: errors, .. } = run(folder.path(), "generate");
    assert!(code == 0 && errors.contains(earlier.namespace().as_str()), "{errors}");
}

/// Earlier versions read a node id's record only if it has the same names as the namespace's.
#[test]
fn a_namespace_accepts_other_names_and_keeps_its_own() {
    let folder = tempfile::tempdir().unwrap();
    drop(hold(folder.path(), Realm::of(Scheme::of::<Snowflake>()).named(Name::new("orders"))));
    let generate = "generate --node 8 --namespace orders --layout 41:10:12 --epoch";
    let Ended { code, stderr: errors, .. } = run(folder.path(), &format!("{generate} 2020-01-01"));
    assert_eq!(code, 0, "{errors}");
    let files = fs::read_dir(folder.path().join("orders")).unwrap().map(|it| it.unwrap().path());
    let records: Vec<_> =
        files.filter(|it| it.extension().is_some_and(|it| it == "json")).collect();
    assert_eq!(records.len(), 3);
    for record in records {
        let text = fs::read_to_string(record).unwrap();
        assert!(text.contains("snowflake") && text.contains("datacenter"), "{text}");
    }
    assert!(!run(folder.path(), &format!("{generate} 2020-01-02")).succeeded());
}

#[test]
fn only_namespaces_that_may_overlap_by_mistake_get_a_warning() {
    let cases = [
        ("twitter", "leaf", true),
        ("snowflake", "--epoch 2021-01-01", true),
        ("snowflake", "--node-bits 8", true),
        ("snowflake", "twitter", false),
        ("snowflake", "js53", false),
        ("snowflake", "--namespace orders", false),
        ("--namespace orders", "snowflake", false),
    ];
    // Each new namespace waits two seconds, so the cases run side by side.
    std::thread::scope(|scope| {
        for (first, second, is_warned) in cases {
            scope.spawn(move || {
                let folder = tempfile::tempdir().unwrap();
                assert!(run(folder.path(), &format!("generate {first}")).succeeded());
                let Ended { code, stderr: errors, .. } =
                    run(folder.path(), &format!("generate {second}"));
                assert_eq!(code, 0, "{errors}");
                assert_eq!(errors.contains("can be equal"), is_warned, "{second}: {errors}");
            });
        }
    });
}

#[test]
fn the_notes_about_several_namespaces_make_one_line() {
    let folder = tempfile::tempdir().unwrap();
    let others = ["41:9:13", "41:8:14"].map(|layout| {
        Realm::by_layout(Scheme { layout: layout.parse().unwrap(), ..Scheme::of::<Snowflake>() })
    });
    let _held = others.map(|realm| hold(folder.path(), realm));

    let notes = run(folder.path(), "generate").exits(0).stderr;
    let line = notes.lines().find(|line| line.contains("can be equal")).unwrap();
    assert_eq!(notes.matches("can be equal").count(), 1, "{notes}");
    assert!(others.iter().all(|realm| line.contains(realm.namespace().as_str())), "{notes}");
}
