//! `idgen store range`: shows or changes the node ids that a store grants.

use std::path::PathBuf;

use clap::Args;
use idgen::clock::{Clock, SystemClock};
use idgen::lease::fleet::{self, Effect, Nodes};

use super::{deployed, deployment, print};
use crate::exit::{Failure, note};
use crate::leases::state::{self, StoreFlags};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// The new range: FIRST-LAST such as 32-511, datacenter=NUMBER, or all [default: print the
    /// current range]
    nodes: Option<Nodes>,
    /// Change the range even if processes hold node ids
    #[arg(long, requires = "nodes")]
    yes: bool,
    /// Server whose range to change [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL", conflicts_with_all = ["state", "replica"])]
    store: Option<String>,
    /// Folder whose range to change [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen or
    /// ~/.local/state/idgen]
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// The second state folder, if its processes use one
    #[arg(long, value_name = "DIR")]
    replica: Option<PathBuf>,
}

pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { nodes, yes, store, state, replica } = arguments;
    let state = StoreFlags {
        store: store.clone(),
        state: state.clone(),
        replica: replica.clone(),
        namespace: None,
    };
    let place = state.real_store()?;
    let records = place.records();
    let failed = |error| state::failure(&error);
    let present = records.fleet().map_err(failed)?.nodes.unwrap_or(Nodes::All);
    let Some(nodes) = *nodes else {
        return print(&format!("{place} grants {}\n", present.option()));
    };

    if may_gain_node_ids(present, nodes) {
        note(&format!(
            "the range {nodes} has node ids that {present} lacks; ids repeat if another store or \
             system uses them"
        ));
    }

    let effects = fleet::effects(records, nodes).map_err(failed)?;
    let consequences = consequences(&effects);
    if !yes && !consequences.is_empty() {
        let lines = consequences.join("\n");
        return Err(Failure::usage(format!(
            "nothing has changed on {place}, because the new range affects running \
             processes:\n{lines}"
        ))
        .tip("to go ahead, add --yes"));
    }
    consequences.iter().for_each(|line| note(line));

    fleet::set_range(records, nodes).map_err(failed)?;
    if let Some(wait) = effects.iter().map(|effect| effect.settles_in).max() {
        note(&format!("waiting {} s, until all earlier windows have ended", wait.as_secs()));
        SystemClock.wait(wait);
    }

    print(&format!("{place} grants {} from now on\n", nodes.option()))?;
    if let Some(store) = place.remote() {
        note(deployment(store, &deployed(store)?).trim_end());
    }
    Ok(())
}

fn may_gain_node_ids(old: Nodes, new: Nodes) -> bool {
    match (old, new) {
        (Nodes::All, _) => false,
        (Nodes::Range(first, last), Nodes::Range(from, to)) => from < first || to > last,
        // A datacenter's node ids depend on the layout.
        _ => old != new,
    }
}

/// Lists the namespaces and the holders that a change would stop.
pub(super) fn consequences(effects: &[Effect]) -> Vec<String> {
    let mut lines = Vec::new();
    for Effect { namespace, refusal, outside, .. } in effects {
        lines.extend(
            refusal.iter().map(|why| format!("{namespace}: id generation stops, because {why}")),
        );
        lines.extend(outside.iter().map(|node| {
            let held = match node.bits {
                0 => format!("node id {}", node.first),
                _ => format!("node ids {}..={}", node.first, node.last()),
            };
            format!(
                "{namespace}: {} loses {held}, and stops if it cannot take another",
                node.holder
            )
        }));
    }
    lines
}
