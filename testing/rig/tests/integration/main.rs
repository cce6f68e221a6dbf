//! The user's settings reach the programs of `cargo run`, and no test.

#![allow(clippy::unwrap_used, reason = "a test that cannot be set up should panic")]

mod rerun;
#[cfg(unix)]
mod runner;

#[test]
fn no_store_of_the_user_reaches_this_test() {
    for name in ["IDGEN_STORE", "IDGEN_NEXT_STORE", "IDGEN_DATABASE"] {
        assert!(
            std::env::var_os(name).is_none_or(|value| value == "this-machine"),
            "{name} has reached a test, so tests could write there; unset it, or let Cargo start \
             tests with the runner of .cargo/config.toml"
        );
    }
}
