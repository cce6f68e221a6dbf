//! Chooses the node ids of a migration, and shows them in its plan.
//!
//! The backfill and the database's triggers each generate ids with a fixed node id, which they do
//! not lease. If a store granted one of those node ids to a process, ids could repeat.

use idgen::input::escaped;
use idgen_migrate::plan::{NodeIds, Plan};
use idgen_migrate::session::{Engine, Session, Value};
use idgen_migrate::target::{Target, TargetError};
use serde::Serialize;

use crate::exit::Failure;
use crate::leases::unleased::Unleased;

/// Finds a column of the table `$1`.`$2` whose default calls a function of `idgen sql` with one of the
/// node ids `$3` and `$4`.
const FUNCTION_WITH_NODE: &str = "SELECT a.attname::text, p.proname::text \
    FROM pg_catalog.pg_attrdef d \
    JOIN pg_catalog.pg_class c ON c.oid = d.adrelid \
    JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace \
    JOIN pg_catalog.pg_attribute a ON (a.attrelid, a.attnum) = (d.adrelid, d.adnum) \
    JOIN pg_catalog.pg_depend uses ON (uses.classid, uses.objid) = (d.tableoid, d.oid) \
    JOIN pg_catalog.pg_proc p ON (p.tableoid, p.oid) = (uses.refclassid, uses.refobjid) \
    WHERE n.nspname::text = $1 AND c.relname::text = $2 \
    AND pg_catalog.substring(p.proname::text, '^idgen_[a-z0-9_]+_([0-9]+)$') IN ($3, $4) \
    AND pg_catalog.obj_description(p.oid, 'pg_proc') LIKE '% ids of node %'";

/// What a plan says about its node ids.
#[derive(Debug, Serialize)]
pub(super) struct Report {
    #[serde(flatten)]
    used: NodeIds,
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

/// Sets the target's node ids: those that the operator passed, or else the layout's two highest.
pub(super) fn choose(
    target: Target,
    given: Option<(u64, u64)>,
    unleased: &Unleased,
) -> Result<Target, Failure> {
    let target = match given {
        Some((backfill_lane, trigger_lane)) => Target { backfill_lane, trigger_lane, ..target },
        None => target,
    };
    let lanes = target.lanes().map_err(usage)?;

    // UUIDs end in random bits, so sharing a node id does not cause duplicates.
    if !target.is_uuid() {
        let nodes = [target.backfill_lane, target.trigger_lane];
        unleased.check(lanes.scheme(), &nodes, "--node-ids")?;
    }
    Ok(target)
}

/// Fails if a function of `idgen sql` generates ids for the table with one of the plan's node ids.
pub(super) async fn refuse_function(session: &mut Session, plan: &Plan) -> Result<(), Failure> {
    let has_shared_nodes = session.engine() == Engine::Postgres && !plan.target.is_uuid();
    let (true, Some(used)) = (has_shared_nodes, plan.node_ids()) else { return Ok(()) };

    let table = &plan.tables[0];
    let texts = [
        table.schema.clone().unwrap_or_default(),
        table.name.clone(),
        used.backfill.to_string(),
        used.triggers.to_string(),
    ];
    let found = session.row(FUNCTION_WITH_NODE, &texts.map(Value::Text)).await;
    let Some(row) = found.map_err(super::failure)? else { return Ok(()) };

    let [column, function] = [0, 1].map(|index| row.optional(index).unwrap_or_default());
    Err(Failure::data(format!(
        "the default of the column {} calls {}, which has a node id of this migration, so both could \
         generate the same id",
        escaped(&column),
        escaped(&function)
    ))
    .tip(
        "pass two other --node-ids; only if no store can grant them to a process, add \
         --never-leased, or ids can repeat",
    ))
}

fn usage(error: TargetError) -> Failure {
    Failure::Usage(error.to_string())
}

impl Report {
    /// Returns `None` for a migration to bigint, which generates no ids.
    pub(super) fn of(plan: &Plan) -> Option<Self> {
        Some(Self { used: plan.node_ids()?, keeps_triggers: plan.keep_key })
    }

    pub(super) fn text(&self) -> String {
        let NodeIds { backfill, triggers, key_default, .. } = self.used;
        let kept = match key_default {
            Some(node) => format!("; the key's default keeps {node} permanently"),
            None if self.keeps_triggers => ", which keep it permanently".into(),
            None => String::new(),
        };
        format!(
            "\n  node ids:\n  - {backfill} for the backfill, and {triggers} for the triggers{kept}\n"
        )
    }
}
