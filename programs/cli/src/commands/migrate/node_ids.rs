//! Chooses the node ids of a migration, and shows them in its plan.
//!
//! The backfill and the database's triggers each generate ids with a fixed node id, which they do
//! not lease. If a store granted one of those node ids to a process, ids could repeat.

use std::fmt::Write as _;

use idgen::input::escaped;
use idgen_migrate::plan::{NodeIds, Plan};
use idgen_migrate::target::{Target, TargetError};
use serde::Serialize;

use crate::exit::Failure;
use crate::leases::unleased::{Leases, Warning};

/// What a plan says about its node ids.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    #[serde(flatten)]
    used: NodeIds,
    /// The store whose range was read.
    store: Option<String>,
    warning: Option<Warning>,
    #[serde(skip)]
    is_uuid: bool,
    #[serde(skip)]
    keeps_triggers: bool,
}

/// Parses the value of `--node-ids`: `BACKFILL,TRIGGERS`.
pub(super) fn pair(text: &str) -> Result<(u64, u64), String> {
    let numbers = text
        .split_once(',')
        .and_then(|(first, second)| first.parse().ok().zip(second.parse().ok()));
    match numbers {
        Some((0, _)) => {
            Err("the backfill cannot use node id 0, because it could then generate the id 0".into())
        }
        Some((backfill, triggers)) if backfill != triggers => Ok((backfill, triggers)),
        _ => Err("expected two different node ids, such as 1021,1020".into()),
    }
}

/// Sets the target's node ids: those that the operator passed, or else two that the store does not
/// grant.
pub(super) fn choose(
    target: Target,
    given: Option<(u64, u64)>,
    leases: &Leases,
) -> Result<Target, Failure> {
    let layout = target.lanes().map_err(usage)?.scheme().layout;
    let target = match (given, leases.granted(&layout)) {
        (Some((backfill_lane, trigger_lane)), _) => {
            Target { backfill_lane, trigger_lane, ..target }
        }
        (None, Some(granted)) => target.outside(&granted).map_err(usage)?,
        (None, None) => target,
    };
    target.lanes().map(|_| target).map_err(usage)
}

fn usage(error: TargetError) -> Failure {
    Failure::Usage(error.to_string())
}

impl Report {
    /// Returns `None` for a migration to bigint, which generates no ids.
    pub(super) fn of(plan: &Plan, leases: &Leases) -> Result<Option<Self>, Failure> {
        let Some(used) = plan.node_ids() else { return Ok(None) };
        let layout = plan.target.lanes().map_err(usage)?.scheme().layout;
        let is_uuid = plan.target.is_uuid();

        // UUIDs end in random bits, so sharing a node id does not cause duplicates.
        let warning = match is_uuid {
            true => None,
            false => leases.warning(&layout, &[used.backfill, used.triggers], "--node-ids"),
        };

        Ok(Some(Self {
            used,
            store: leases.place().map(String::from),
            warning,
            is_uuid,
            keeps_triggers: plan.keep_key,
        }))
    }

    pub(super) fn text(&self) -> String {
        let NodeIds { backfill, triggers, key_default, .. } = self.used;
        let kept = match key_default {
            Some(node) => format!("; the key's default keeps {node} permanently"),
            None if self.keeps_triggers => ", which keep it permanently".into(),
            None => String::new(),
        };
        let mut text = format!(
            "\n  node ids:\n  - {backfill} for the backfill, and {triggers} for the triggers{kept}\n"
        );

        match (&self.warning, &self.store) {
            (Some(warning), _) => {
                for (number, line) in warning.lines().iter().enumerate() {
                    let begin = if number == 0 { "- warning:" } else { " " };
                    let _ = writeln!(text, "  {begin} {}", escaped(line));
                }
            }
            (None, Some(store)) if !self.is_uuid => {
                let _ = writeln!(
                    text,
                    "  - {} grants neither; if another store or system uses one of them, choose \
                     others with --node-ids",
                    escaped(store)
                );
            }
            (None, _) => {}
        }
        text
    }
}
