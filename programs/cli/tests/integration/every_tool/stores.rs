//! The subcommands that prepare a store for a scheme.

use super::trial::{Outcome, Trial, argument, on_one_line, parsed};
use crate::program::Run;

/// After the setup, the first start does not wait as it does on a new store.
pub(super) fn store_setup(trial: &Trial) -> Outcome {
    let store = argument(&trial.machine.sqlite("store.db"));
    let arguments = argument(&name_or_flag(trial));
    let setup = trial.json(&format!("store setup {store} --no-reserve --for={arguments}"))?;
    if !trial.listed.is_leased() {
        return Ok(());
    }
    let address = argument(setup["address"].as_str().unwrap());
    let line = format!("generate --store {address} {}{}", trial.flag(), trial.value_flags());
    let output = trial.machine.command(&line).run();
    let notes = &output.stderr;
    if !output.succeeded() {
        return Err(on_one_line(notes));
    }
    assert!(!notes.contains("the store is new"), "{notes}");
    let made = &output.stdout;
    trial.assert_new(&trial.scheme, &parsed(&trial.scheme, made));
    Ok(())
}

pub(super) fn store_sql(trial: &Trial) -> Outcome {
    let store = argument(&trial.machine.sqlite("store.db"));
    let script = trial.run(&format!("store sql {} --store {store}", name_or_flag(trial)))?;
    assert!(script.contains("CREATE TABLE IF NOT EXISTS idgen_nodes"), "{script}");
    Ok(())
}

/// These subcommands take a name without a flag.
fn name_or_flag(trial: &Trial) -> String {
    if trial.listed.entry.is_some() { trial.name_or_file.clone() } else { trial.flag() }
}
