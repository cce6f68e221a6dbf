//! A test that runs itself again.

use std::{env, thread};

use idgen_rig::{output_of, rerun};

#[test]
fn the_child_runs_the_calling_test() {
    if env::var_os("IDGEN_TEST_IS_CHILD").is_some() {
        return println!("this is the child");
    }
    let output = output_of(rerun().env("IDGEN_TEST_IS_CHILD", "1"));
    assert!(output.contains("this is the child") && output.contains(" 1 passed"), "{output}");
}

#[test]
fn a_child_that_would_run_no_test_is_refused() {
    let helper = thread::Builder::new().name("helper".into()).spawn(rerun).unwrap();
    let message = helper.join().unwrap_err().downcast::<String>().unwrap();
    assert!(message.starts_with("helper is no test"), "{message}");
}
