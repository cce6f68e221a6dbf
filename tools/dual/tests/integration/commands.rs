//! The operator's commands in an app's own program.

use clap::Parser;
use idgen_dual::Commands;

use crate::memory::{EMPTY, Memory, both};

#[derive(Parser)]
enum App {
    Ids(Commands),
}

#[test]
fn an_error_that_main_returns_shows_its_advice() {
    let only_new = idgen_dual::Known { old: None, ..both(1, 101) };
    let store = Memory::with(&[(both(1, 101), EMPTY), (both(2, 102), only_new)]);

    let App::Ids(commands) = App::parse_from(["app", "ids", "advance", "verified"]);
    let error = commands.run(|| 9_u32, || 109_u32, &mut &store).unwrap_err();
    assert!(format!("{error:?}").contains("has only a new id"), "{error:?}");
}
