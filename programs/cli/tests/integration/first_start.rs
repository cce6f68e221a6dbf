//! The first start with a new state folder.

use std::collections::HashSet;
use std::process::{Command, Stdio};

use crate::program::{self, Ended, Run};

fn idgen(arguments: &str) -> Command {
    let mut command = program::process();
    command.args(arguments.split_whitespace());
    command
}

/// Runs `idgen generate` in five new state folders, and expects more than one node id among them.
/// Once in 2^40 runs, all five pick the same node id by chance, and the test fails.
#[test]
fn the_first_node_id_of_a_new_folder_is_random() {
    let folders = [(); 5].map(|()| tempfile::tempdir().unwrap());
    let started = folders.each_ref().map(|folder| {
        let mut command = idgen("generate");
        command.env("IDGEN_STATE", folder.path());
        command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap()
    });
    let node = |id: &str| id.trim().parse::<u64>().unwrap() >> 12 & 1_023;
    let outputs = started.map(|child| Ended::wait_for(child).stdout);
    let nodes = outputs.map(|ids| node(&ids));
    assert!(HashSet::from(nodes).len() > 1, "all five folders began with {nodes:?}");
}

#[test]
fn only_the_first_start_prints_notes() {
    let folder = tempfile::tempdir().unwrap();
    let run = || idgen("generate").env("IDGEN_STATE", folder.path()).run();
    let (first, second) = (run(), run());
    let [first_id, second_id] = [&first, &second].map(|output| {
        // The output is only the id.
        output.stdout.strip_suffix('\n').unwrap().parse::<u64>().unwrap()
    });
    let node = first_id >> 12 & 1_023;
    let notes = first.stderr;
    let unique = format!("node id {node} is unique only within {}; ", folder.path().display());
    assert!(notes.contains(&unique) && notes.contains("a different --node to each"), "{notes}");
    // The second run normally gets the same node id. But if the ticks that the first run reserved
    // have not passed yet, it takes the next node id. The search wraps around within each half of
    // the 1,024 node ids: 511 is followed by 0, and 1,021 by 512, because the two greatest come last.
    let following = match node {
        511 => 0,
        1_021 => 512,
        _ => node + 1,
    };
    let next = second_id >> 12 & 1_023;
    assert!([node, following].contains(&next), "{node}, then {next}");
    assert!(second.stderr.is_empty(), "{:?}", second.stderr);
}

/// Containers often have no home folder, or one that is not writable.
#[test]
fn without_a_writable_home_the_error_suggests_alternatives() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let run = |arguments: &str, home: Option<&std::path::Path>| {
        let mut command = idgen(arguments);
        command.env_remove("IDGEN_STATE").env_remove("HOME").env_remove("LOCALAPPDATA");
        let variable = if cfg!(windows) { "LOCALAPPDATA" } else { "HOME" };
        command.envs(home.map(|home| (variable, home))).run()
    };
    for (home, code) in [(None, 2), (Some(file.path()), 1)] {
        let message = run("generate", home).exits(code).stderr;
        assert!(
            message.contains("tip: pass --state DIR") && !message.contains("stateless"),
            "{message}"
        );
        assert_eq!(run("generate --node 7 --stateless", home).exits(0).stderr, "");
    }
}
