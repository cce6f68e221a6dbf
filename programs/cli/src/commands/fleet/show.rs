//! Formats configurations and ballots as text and as JSON.

use idgen::Scheme;
use idgen::input::escaped;
use idgen::lease::Realm;
use idgen::lease::change::{Configuration, Stage, Status, Voter};
use serde_json::{Value, json};

use crate::text::table::aligned;

pub(super) fn node_ids(voter: &Voter) -> String {
    match voter.node.bits {
        0 => voter.node.first.to_string(),
        _ => format!("{}..={}", voter.node.first, voter.node.last()),
    }
}

/// Returns the labels and values that describe a configuration.
fn details(configuration: Option<&Configuration>, realm: &Realm) -> Vec<(&'static str, String)> {
    let Scheme { layout, timebase, .. } = realm.scheme();
    let mut rows =
        vec![("namespace", realm.namespace().to_string()), ("layout", layout.to_string())];

    if let (Some(base), Some(last)) = (timebase, realm.scheme().capacity().last) {
        rows.extend([("tick", format!("{:?}", base.tick())), ("epoch", base.epoch().to_string())]);
        rows.push(("ends", last.to_string()));
    }

    if let Some(Configuration { window, nodes, .. }) = configuration {
        let node_ids = match nodes {
            Some(nodes) => format!("{nodes:?}"),
            None => "all that the store grants".into(),
        };
        rows.push(("node ids", node_ids));
        rows.push(("window", format!("{window:?}")));
    }
    rows
}

fn lines(rows: &[(&str, String)]) -> String {
    rows.iter().map(|(label, text)| format!("  {label:<9}  {text}\n")).collect()
}

fn described(stage: &str, new: &Configuration, old: &Realm) -> String {
    let rows = details(Some(new), &new.realm(old));
    format!("configuration {}, {stage}, from {}\n{}", new.number, new.at, lines(&rows))
}

pub(super) fn proposed(new: &Configuration, old: &Realm) -> String {
    described("proposed", new, old)
}

/// Renders a table of holders, with the two columns that `cells` returns. Returns an empty string
/// if there are no holders.
fn table(voters: &[Voter], heading: &str, cells: impl Fn(&Voter) -> [String; 2]) -> String {
    let mut lines = vec![["node id", "holder", heading, "reason"].map(String::from).to_vec()];
    lines.extend(voters.iter().map(|voter| {
        let holder = [node_ids(voter), escaped(&voter.node.holder).to_string()];
        holder.into_iter().chain(cells(voter)).collect()
    }));
    if voters.is_empty() { String::new() } else { format!("\n{}\n", aligned(&lines, &[1, 2, 3])) }
}

/// Returns the table cells for a holder's ballot: the word for `yes` or `no`, and the reason.
fn answer(voter: &Voter, [yes, no]: [&str; 2]) -> [String; 2] {
    voter.ballot.as_ref().map_or(["-".into(), "has not answered".into()], |ballot| {
        [if ballot.is_yes { yes } else { no }.into(), escaped(&ballot.reason).to_string()]
    })
}

pub(super) fn ballots(voters: &[Voter]) -> String {
    table(voters, "vote", |voter| answer(voter, ["yes", "no"]))
}

const fn stage_name(stage: Stage) -> &'static str {
    match stage {
        Stage::Voting => "proposed",
        Stage::Aborted => "aborted",
        _ => "committed",
    }
}

/// Returns whether the holders' ballots are about the next configuration.
fn has_votes(status: &Status) -> bool {
    let Some(change) = &status.change else { return false };
    change.stage != Stage::Aborted || status.configuration.is_none()
}

/// Splits the holders that are still on the previous configuration into two lists. Those that voted
/// for the change are only idle, and switch before their next id. The others have stopped.
fn idle_and_stopped(voters: &[Voter]) -> (Vec<Voter>, Vec<Voter>) {
    voters
        .iter()
        .cloned()
        .partition(|voter| voter.ballot.as_ref().is_some_and(|ballot| ballot.is_yes))
}

pub(super) fn status(status: &Status) -> String {
    let Status { realm, configuration, contents, change, holders, left_behind, .. } = status;

    let mut rows = details(configuration.as_ref(), realm);
    let mut text = match configuration {
        Some(current) => {
            format!("configuration {}, in force since {}\n", current.number, current.at)
        }
        None => {
            let window = contents.iter().map(|contents| {
                contents.margins.map_or(contents.reach, |margins| margins.longest_window)
            });
            rows.extend(window.map(|window| ("window", format!("{window:?}"))));
            "configuration 0, in force\n".into()
        }
    };
    rows.push(("holders", holders.len().to_string()));
    text += &lines(&rows);

    if let Some(change) = change {
        text += &format!("\n{}", described(stage_name(change.stage), &change.configuration, realm));
    }
    if has_votes(status) {
        text += &ballots(holders);
    } else if configuration.is_some() {
        text += &table(holders, "applied", |voter| answer(voter, ["yes", "follows"]));
    }

    let (idle, stopped) = idle_and_stopped(left_behind);
    for (voters, heading) in [
        (idle, "These holders are idle or paused, and will switch before their next id:"),
        (stopped, "These holders stopped at the change:"),
    ] {
        if !voters.is_empty() {
            text += &format!("\n{heading}{}", ballots(&voters));
        }
    }

    format!("{}\n", text.trim_end().replace("\n\n\n", "\n\n"))
}

pub(super) fn json(status: &Status) -> String {
    let next = status.change.as_ref().map(|change| {
        let new = &change.configuration;
        let mut next = configuration_json(Some(new), &new.realm(&status.realm));
        next["stage"] = stage_name(change.stage).into();
        next
    });

    let (idle, stopped) = idle_and_stopped(&status.left_behind);
    let all = json!({
        "configuration": configuration_json(status.configuration.as_ref(), &status.realm),
        "next": next,
        "holders": voters_json(&status.holders, if has_votes(status) { "vote" } else { "settled" }),
        "idle": voters_json(&idle, "vote"),
        "left_behind": voters_json(&stopped, "vote"),
    });
    format!("{all:#}\n")
}

fn configuration_json(configuration: Option<&Configuration>, realm: &Realm) -> Value {
    let base = realm.scheme().timebase;
    json!({
        "number": configuration.map_or(0, |known| known.number),
        "from": configuration.map(|known| known.at.to_string()),
        "namespace": realm.namespace().as_str(),
        "layout": realm.scheme().layout.to_string(),
        "epoch": base.map(|base| base.epoch().to_string()),
        "tick_nanos": base.map(|base| base.tick_nanos()),
        "nodes": configuration.and_then(|known| known.nodes.clone()).map(|nodes| nodes.into_inner()),
        "window_seconds": configuration.map(|known| known.window.as_secs_f64()),
    })
}

/// Lists the holders, each with its yes or no under the name `key`.
fn voters_json(voters: &[Voter], key: &str) -> Value {
    let mut list = Vec::new();
    for Voter { node, ballot, .. } in voters {
        list.push(json!({
            "node": node.first,
            "last": node.last(),
            "holder": node.holder,
            key: ballot.as_ref().map(|ballot| ballot.is_yes),
            "reason": ballot.as_ref().map(|ballot| &ballot.reason),
        }));
    }
    Value::Array(list)
}
