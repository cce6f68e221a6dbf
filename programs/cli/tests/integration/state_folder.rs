//! Tests the command's errors when something is wrong with the state folder or the output.

use std::fs;
use std::path::Path;

use crate::program::{self, Ended, Run};

/// Runs a shell command line in which `idgen` is the program under test. Returns the exit code,
/// standard output and standard error.
fn shell(folder: &Path, line: &str) -> Ended {
    let script = format!("idgen() {{ \"$0\" \"$@\"; }}\n{line}");
    program::shell(&script).env("IDGEN_STATE", folder).run()
}

#[cfg(target_os = "linux")] // elsewhere, Rust's runtime reopens it before we can look
#[test]
fn ids_for_a_closed_standard_output_are_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let Ended { code, stderr: errors, .. } =
        shell(folder.path(), "idgen generate --node 7 --stateless >&-");
    assert_eq!(code, 1);
    assert!(errors.contains("standard output is closed"), "{errors}");
    // Output that is redirected to /dev/null must not count as closed.
    for null in [">/dev/null", "1<>/dev/null"] {
        let line = format!("idgen generate --node 7 --stateless {null}");
        assert_eq!(shell(folder.path(), &line).exits(0).streams(), ["", ""]);
    }
}

#[test]
fn too_many_open_files_are_not_taken_for_a_full_disk() {
    let folder = tempfile::tempdir().unwrap();
    let Ended { code, stderr: errors, .. } = shell(folder.path(), "ulimit -n 8; idgen generate");
    assert_eq!(code, 1);
    assert!(errors.contains("ulimit -n") && !errors.contains("free some space"), "{errors}");
}

/// Truncates a node id's record, and checks that the remedy in the error message works.
#[test]
fn a_damaged_record_is_listed_and_released() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(shell(folder.path(), "idgen generate --node 7").code, 0);
    let record = folder.path().join("snowflake/node-7.json");
    fs::File::options().write(true).open(record).unwrap().set_len(20).unwrap();
    assert!(shell(folder.path(), "idgen node list").stdout.contains("record damaged"));
    let Ended { code, stderr: errors, .. } = shell(folder.path(), "idgen generate --node 7");
    assert!(code == 1 && errors.contains("idgen node release"), "{errors}");
    assert_eq!(shell(folder.path(), "idgen node release 7 --yes").code, 0);
    assert_eq!(shell(folder.path(), "idgen generate --node 7").code, 0);
}

#[cfg(target_os = "linux")]
#[test]
fn new_subfolders_are_shared_only_in_a_shared_folder() {
    let folder = tempfile::tempdir().unwrap();
    for (mode, expected) in [("2770", "2770\n"), ("0770", "700\n"), ("2750", "2700\n")] {
        let line = format!(
            "cd \"$IDGEN_STATE\"; umask 022; install -d -m {mode} {mode}
            idgen sequence create orders --state {mode} >&2; stat -c %a {mode}/sequences.d"
        );
        assert_eq!(shell(folder.path(), &line).stdout, expected, "{mode}");
    }
    // A new state folder is private, wherever it is.
    let line = "cd \"$IDGEN_STATE\"; idgen sequence create orders --state 2770/new >&2
        stat -c %a 2770/new 2770/new/sequences.d";
    assert_eq!(shell(folder.path(), line).stdout, "2700\n2700\n");
}

#[cfg(target_os = "linux")]
#[test]
fn a_private_folder_for_notes_is_refused_beside_a_shared_namespace() {
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| shell(folder.path(), &format!("cd \"$IDGEN_STATE\"; {line}"));
    let Ended { code, stderr: errors, .. } =
        run("install -d -m 2770 snowflake; idgen store range 0-31");
    assert!(code == 1 && errors.contains("chmod g+rwxs"), "{errors}");
    assert!(!folder.path().join("fleet.d").exists());
    let Ended { stdout: output, stderr: errors, .. } =
        run("chmod g+rwxs .; idgen store range 0-31 >&2; stat -c %a fleet.d");
    assert_eq!(output, "2770\n", "{errors}");
}

#[test]
fn an_address_does_not_become_a_folder() {
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| shell(folder.path(), &format!("cd \"$IDGEN_STATE\"; {line}"));
    let of_each_store = idgen_connect::Kind::ALL
        .iter()
        .map(|kind| format!("idgen generate --state {}db", kind.prefix()));
    let of_each_command = [
        "idgen sequence create orders --state ADDRESS",
        "idgen generate --replica ADDRESS",
        "idgen serve --listen 0 --state ADDRESS",
        "IDGEN_STATE=ADDRESS; idgen serve --listen 0",
        "IDGEN_STATE=ADDRESS; idgen store check",
    ];

    for line in of_each_store.chain(of_each_command.map(String::from)) {
        let error = run(&line.replace("ADDRESS", "postgres://app:secret@db/shop")).exits(2).stderr;
        assert!(error.contains("--store or IDGEN_STORE") && !error.contains("secret"), "{error}");
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 0, "{line}");
    }
}

#[test]
fn an_existing_folder_that_is_named_like_an_address_is_refused_and_can_be_moved() {
    let folder = tempfile::tempdir().unwrap();
    let script = "set -e; cd \"$IDGEN_STATE\"; IDGEN_STATE=postgres://app:secret@db/shop; mkdir -p $IDGEN_STATE
        idgen sequence create orders --first 7 --state ./$IDGEN_STATE
        idgen sequence next orders && exit 1
        idgen store move ./$IDGEN_STATE 'sqlite:ids.db?mode=rwc'
        idgen sequence next orders --store sqlite:ids.db";

    let ended = shell(folder.path(), script).exits(0);
    assert!(ended.stdout.ends_with("\n7\n") && !ended.text().contains("secret"), "{ended:?}");
    assert!(ended.stderr.contains("idgen store move"), "{ended:?}");
}

#[test]
fn setup_takes_an_address_although_a_folder_has_that_name() {
    let folder = tempfile::tempdir().unwrap();
    shell(
        folder.path(),
        "cd \"$IDGEN_STATE\"; mkdir sqlite:ids.db; idgen store setup sqlite:ids.db",
    )
    .exits(0);
    assert!(folder.path().join("ids.db").is_file());
}

#[test]
fn a_short_counter_with_a_damaged_record_is_neither_moved_nor_released() {
    let folder = tempfile::tempdir().unwrap();
    let run = |line: &str| {
        shell(&folder.path().join("state"), &format!("cd \"${{IDGEN_STATE%/*}}\"; {line}"))
    };
    let scheme = "[scheme]\nname = 'short'\nlike = 'lamport'\nlayout = 'unused=1:tick=43:node=20'";
    fs::write(folder.path().join("short.toml"), scheme).unwrap();
    run("idgen generate --config short.toml --node 7; echo damaged >state/short/node-7.json").ok();

    let move_folder = "idgen store move state 'sqlite:ids.db?mode=rwc'";
    for line in [move_folder, "idgen node release 7 --config short.toml --yes"] {
        let error = run(line).exits(1).stderr;
        assert!(error.contains("would restart at 0"), "{error}");
    }

    // After the advised steps, the target never grants that node id.
    run(&format!("idgen store range 8-1000 --yes && rm state/short/node-7.json && {move_folder}"))
        .ok();
    let generate = "idgen generate --config short.toml --store sqlite:ids.db --node";
    assert!(!run(&format!("{generate} 7")).succeeded());
    run(&format!("{generate} 8")).ok();
}

#[test]
fn another_folder_is_advised_without_conditions_only_if_this_one_is_unused() {
    let folder = tempfile::tempdir().unwrap();
    let advice = |state: &Path| shell(state, "idgen generate").exits(1).stderr;

    // Unlike a mode, a file in the way also stops root.
    let file = folder.path().join("snowflake");
    fs::write(&file, "").unwrap();
    assert!(advice(folder.path()).contains("no process in the old folder uses"));
    let for_unused_folder = advice(&file);
    assert!(for_unused_folder.contains("with a writable folder"), "{for_unused_folder}");
    assert!(for_unused_folder.contains("ids can repeat"), "{for_unused_folder}");
}
