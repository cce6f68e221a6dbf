//! A setting that the command cannot follow is an error, because ignoring it can repeat ids.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use tempfile::tempdir;

use crate::program::{self, Ended, Run};

fn run(line: &str, variables: &[(&str, &str)]) -> Ended {
    program::process().args(line.split(' ')).envs(variables.iter().copied()).run()
}

#[track_caller]
fn assert_refused(ended: Ended, words: &str) {
    let ended = ended.exits(2);
    assert!(ended.stdout.is_empty() && ended.stderr.contains(words), "{ended:?}");
}

#[test]
fn an_empty_store_is_refused_unless_the_ids_need_none() {
    let empty = [("IDGEN_STORE", "")];
    assert_refused(run("generate", &empty), "IDGEN_STORE is empty");
    assert_refused(run("sequence list", &[("IDGEN_STORE", " ")]), "IDGEN_STORE is empty");
    run("generate uuid-v7", &empty).ok();
    run("generate --store this-machine", &empty).ok();
}

#[test]
fn the_declaration_is_not_taken_for_a_folder() {
    assert_refused(run("generate --state this-machine", &[]), "pass it as --store");
}

#[test]
fn the_apps_node_id_is_not_ignored_in_a_folder() {
    let assigned = [("IDGEN_NODE", "1")];
    assert_refused(run("generate", &assigned), "pass --node N");
    assert_refused(run("generate", &[("IDGEN_NODE", "")]), "pass --node N");
    run("generate --node 2", &assigned).ok();
    run("generate uuid-v7", &assigned).ok();
}

#[test]
#[cfg(feature = "serve")]
fn a_server_refuses_a_node_id_that_is_no_number() {
    assert_refused(run("serve --listen 0", &[("IDGEN_NODE", "shop-3")]), "shop-3");
}

#[test]
fn a_relative_default_folder_is_refused_with_its_absolute_path() {
    let directory = tempdir().unwrap();
    let run = |line: &str| {
        let mut command = program::process();
        command.args(line.split(' ')).env("IDGEN_STATE", "~/ids").current_dir(&directory).run()
    };
    assert_refused(run("generate --node 7"), "relative path");

    run("generate --node 7 --state ./~/ids").ok();
    let used = directory.path().file_name().unwrap().to_str().unwrap();
    assert_refused(run("generate --node 7"), used);
    assert!(run("node list").ok().contains(" 7 "));
}

/// A process that holds a node id until it is dropped.
struct Holder(Child);

impl Holder {
    /// Returns the process and its node id.
    fn start(line: &str) -> (Self, u64) {
        let mut command = program::process();
        command.args(line.split(' ')).args(["-n", "1000000000000"]).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let first = BufReader::new(child.stdout.as_mut().unwrap()).lines().next();
        (Self(child), first.unwrap().unwrap().parse::<u64>().unwrap() >> 12 & 1_023)
    }
}

impl Drop for Holder {
    fn drop(&mut self) {
        self.0.kill().unwrap();
        self.0.wait().unwrap();
    }
}

#[test]
fn two_names_of_one_scheme_never_share_a_node_id() {
    let _twitter = Holder::start("generate twitter --node 7");
    let refused = run("generate leaf --node 7", &[]).exits(1);
    assert!(refused.stderr.contains("use one of these names in all processes"), "{refused:?}");
    run("generate twitter --namespace leaf --node 7", &[]).exits(1);

    run("generate leaf --node 8", &[]).ok();
    run("generate snowflake --node 7", &[]).ok();
    run("generate leaf --node 7 --namespace unrelated", &[]).ok();
}

#[test]
#[cfg(feature = "stores")]
fn a_lease_takes_another_node_id_than_the_other_name_has() {
    let folder = tempdir().unwrap();
    let file = format!("sqlite:{}/store.db?nodes=6-7", folder.path().display());
    run(&format!("store setup {file} --no-reserve"), &[]).ok();

    let _twitter = Holder::start(&format!("generate twitter --node 7 --store {file}"));
    // Each search begins at a random node id.
    for _ in 0..8 {
        let id: u64 =
            run(&format!("generate leaf --store {file}"), &[]).ok().trim().parse().unwrap();
        assert_eq!(id >> 12 & 1_023, 6);
    }
}
