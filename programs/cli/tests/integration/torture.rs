//! `idgen torture` for a few seconds, with real processes.

use serde_json::Value;

use crate::program::{self, Run};

fn torture(seconds: u64) -> Value {
    let arguments = format!("torture --seconds {seconds} --processes 4 --seed 1 --json");
    let mut command = program::command();
    let output = command.args(arguments.split_whitespace()).run();
    let report: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    let is_idle = report["found"]["ids"] == 0;
    assert_eq!(output.code, i32::from(is_idle), "{report:#}");
    report
}

/// Each kind of fault must occur at least once, and on a busy machine a short run may not be
/// enough. In that case the test runs again with a longer duration.
#[test]
fn a_short_torture_finds_no_duplicates() {
    let is_done = |report: &Value| {
        let done = ["started", "killed", "paused", "forked"].map(|what| &report["counts"][what]);
        let ids = &report["found"]["ids"];
        done.iter().all(|count| **count != 0) && ids.as_u64().is_some_and(|ids| ids > 1_000)
    };
    let reports = [4, 16, 64, 256].into_iter().map(torture);
    let mut reports = reports.inspect(|report| assert_eq!(report["found"]["duplicates"], 0));
    assert!(reports.any(|report| is_done(&report)), "some kind of fault never occurred");
}

#[test]
fn schemes_without_node_ids_or_time_left_are_rejected() {
    let output = program::command().args(["torture", "uuid-v4"]).run();
    assert_eq!(output.code, 2);
    assert!(output.stderr.contains("uuid-v4 generators use no node ids"));
    program::command().args(["torture", "baidu"]).run().exits(2);
}
