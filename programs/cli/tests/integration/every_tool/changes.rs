//! The tools that plan a layout or change it: the planner, successors and votes.

use std::time::Duration;

use idgen::blueprint::Method;
use idgen::clock::{Clock, SystemClock};
use idgen::config::{read_config, validate_config};
use idgen::lease::{FileStore, Realm, Store, Wanted};
use idgen::{AnyIds, Scheme};
use idgen_rig::{Listed, wait_until};

use super::trial::{Outcome, Trial, argument, parsed};

/// The scheme that the others replace. Its ids are small, so they leave room for any layout.
pub(super) const REPLACED: &str = "js53";

pub(super) fn plan(trial: &Trial) -> Outcome {
    let plan = trial.json(&format!("plan --rate 100/s --machines 3 {}", trial.flag()))?;
    assert_eq!(plan["collisions"].is_null(), trial.listed.is_leased(), "the chance of a repeat");
    if !trial.listed.is_from_names() {
        let file = plan["setup"]["configuration"].as_str().unwrap();
        assert_eq!(read_config(file).unwrap().scheme, trial.scheme);
    }
    Ok(())
}

/// The successor must take the same data.
pub(super) fn plan_a_successor(trial: &Trial) -> Outcome {
    let old = argument(&trial.name_or_file);
    let file = trial.path("next.toml");
    let load = "--rate 100k/s --machines 200 --after-end stop";
    let plan = trial.run(&format!("plan --successor-of {old} {load} --write {file}"))?;
    assert!(plan.contains("No id repeats"), "{plan}");
    let mut recipe = validate_config(&trial.read("next.toml")).unwrap();
    let data = |it: &Scheme| Vec::from_iter(it.layout.data_fields().map(ToString::to_string));
    assert_eq!(data(&recipe.scheme), data(&trial.scheme), "the data fields");

    recipe.settings.node = Some(trial.node);
    let ids = super::library::with_data(trial, AnyIds::without_lease(recipe).unwrap());
    let word = ids.generate().unwrap().word();
    trial.assert_new(&recipe.scheme, &[word]);
    assert!(word > trial.known_id());
    Ok(())
}

/// The plan may promise that no id repeats only if a lease keeps the ids apart.
pub(super) fn plan_as_a_successor(trial: &Trial) -> Outcome {
    let plan = trial.run(&format!("plan --successor-of {REPLACED} {}", new_layout(trial)))?;
    let is_leased = Method::of(&trial.scheme).unwrap().needs_lease();
    assert_eq!(plan.contains("No id repeats"), is_leased, "the promise");
    assert_eq!(plan.contains("1 in "), !is_leased, "the chance");
    Ok(())
}

pub(super) fn vote_on_the_tick(trial: &Trial) -> Outcome {
    let tick = trial.scheme.timebase.map_or(Duration::from_millis(1), |base| base.tick());
    let new_tick = if tick > Duration::from_nanos(1) { tick / 2 } else { tick * 2 };
    vote(trial, &format!("--new-tick {new_tick:?}"))
}

pub(super) fn vote_for_the_layout(trial: &Trial) -> Outcome {
    let entry = idgen::find(REPLACED);
    let mut old = Trial::new(Listed { scheme: entry.unwrap().scheme, entry });
    old.node = trial.node;
    vote(&old, &new_layout(trial))
}

/// Commits a change while no process runs. After it, a process with the old settings must start.
fn vote(trial: &Trial, change: &str) -> Outcome {
    let store =
        FileStore::new(trial.machine.folder()).first_node(0).longest_window(Duration::from_secs(1));
    if trial.listed.is_leased() {
        drop(store.acquire(&Realm::of(trial.scheme), Wanted::Any { bits: 0 }, &|_| ()).unwrap());
    }
    let flag = trial.flag();
    // On a busy machine, the command may come too late for a change that is so soon.
    let is_late = |message: &String| message.contains("later time") || message.contains("at least");
    let propose = |seconds| trial.run(&format!("fleet propose {flag} {change} --in {seconds}s"));
    let mut attempts = [4, 12, 36].into_iter().map(propose);
    attempts.find(|it| !it.as_ref().is_err_and(is_late)).unwrap()?;

    trial.machine.ok(&format!("fleet status {flag} --write {}", trial.path("next.toml")));
    let both = read_config(&trial.read("next.toml")).unwrap().succession.unwrap();
    wait_until("the change takes effect", || SystemClock.wall() > both.change());
    let made = trial.machine.ok(&format!("generate -n 3 {flag}{}", trial.value_flags()));
    trial.assert_new(both.successor(), &parsed(both.successor(), &made));
    Ok(())
}

fn new_layout(trial: &Trial) -> String {
    let tick = trial.scheme.timebase.map_or(Duration::from_millis(1), |base| base.tick());
    format!("--new-layout {} --new-tick {tick:?}", trial.scheme.layout)
}
