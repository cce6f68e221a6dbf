//! The command in a shell: pipes that several runs share, and readers that leave early.

use std::collections::HashSet;
use std::{fs, io};

use crate::program::{self, Run};

#[test]
fn parallel_runs_tear_no_line() {
    let folder = tempfile::tempdir().unwrap();
    for (line, length) in [
        ("\"$0\" generate uuid-v4 -n 20000", 36),
        ("\"$0\" generate ulid --at 2024-01-01 -n 20000", 26),
        ("\"$0\" generate uuid-v4 -n 20000 >$run; \"$0\" convert uuid hex <$run", 32),
    ] {
        let mut shell = program::shell(&format!("for run in 1 2 3 4; do ({line}) & done; wait"));
        let text = shell.current_dir(&folder).run().stdout;
        let ids: HashSet<_> = text.lines().filter(|id| id.len() == length).collect();
        assert_eq!(ids.len(), 80_000, "{line}");
    }
}

#[test]
fn a_closed_pipe_leaves_the_exit_code_of_a_verdict() {
    let folder = tempfile::tempdir().unwrap();
    let id = "01890a5d-ac96-774b-bcce-b302099a8057\n";
    fs::write(folder.path().join("good"), id).unwrap();
    fs::write(folder.path().join("bad"), format!("0189-0a5d\n{id}")).unwrap();
    for (line, code) in [
        ("verify good", 0),
        ("verify good good", 1),
        ("verify good good --json", 1),
        ("validate bad --json", 1),
        ("convert uuid hex --input good", 0),
        ("convert uuid hex --input bad", 1),
        ("inspect --scheme uuid-v7 --input bad", 1),
        ("schemes", 0),
    ] {
        let (_, closed) = io::pipe().unwrap();
        let mut command = program::process();
        command.args(line.split(' ')).current_dir(&folder);
        assert_eq!(command.run().code, code, "{line}");
        assert_eq!(command.stdout(closed).run().code, code, "{line} |");
    }
}
