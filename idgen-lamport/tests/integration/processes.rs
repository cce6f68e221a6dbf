//! Runs the example `messages` with real processes. Each of them is this test program again.

use std::{env, process};

#[path = "../../examples/messages.rs"]
#[expect(dead_code, reason = "the test takes the place of the example's `main`")]
mod messages;

/// The variable that makes the test one of the processes, with this node id.
const NODE: &str = "IDGEN_TEST_NODE";

#[test]
fn processes_that_exchange_messages_keep_the_causal_order() {
    if let Ok(node) = env::var(NODE) {
        messages::exchange(node.parse().unwrap()).unwrap();
        // The test harness would append its result to the log.
        process::exit(0);
    }
    let logs = messages::run_processes(|node| {
        let mut command = idgen_rig::rerun();
        command.arg("--quiet").env(NODE, node.to_string());
        command
    })
    .unwrap();
    messages::report(&logs).unwrap();
    assert_eq!(logs.len(), 5);
    assert_eq!(logs.iter().flatten().filter(|line| line.starts_with("sent ")).count(), 1000);
}
