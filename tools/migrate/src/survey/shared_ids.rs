//! Keeps two tables from getting the same 64-bit ids unasked.
//!
//! Each migration and each function of `idgen sql` has a counter of its own. If two of them use one
//! node id in the same layout and epoch, they generate the same ids for rows of the same time. UUIDs
//! are safe, because they end in random bits.
//!
//! The operator either names other node ids, or declares once for the whole database that ids need
//! only be unique within each table. `idgen/src/sql/shared_ids.sql` makes the same check.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::reuse;
use crate::check::SHARED_IDS;
use crate::engine::made_by_trigger;
use crate::object::Object;
use crate::options::Options;
use crate::schema::{Catalog, Kind, Plan, Question, full_name};
use crate::session::Session;
use crate::store::{self, Forgotten, Note};
use crate::target::Target;
use crate::{Error, Phase};

// Stored text: the event of an entry whose detail is a `Usage`.
const USED: &str = "has used its node ids";

/// The node ids with which a migration generates or has generated the keys of a table.
// Stored text: the names of the fields.
#[derive(Serialize, Deserialize)]
struct Usage {
    table: String,
    target: Target,
    /// Whether the operator has declared that ids need only be unique within each table.
    #[serde(default)]
    allows_shared_ids: bool,
}

impl Usage {
    fn of(plan: &Plan) -> Self {
        Self {
            table: full_name(plan.root()),
            target: plan.target.clone(),
            allows_shared_ids: plan.has_accepted(SHARED_IDS, &Object::Migration),
        }
    }
}

/// Records a finished migration's node ids in the audit trail, before its state is deleted.
pub(crate) async fn record(
    session: &mut Session,
    plan: &Plan,
    options: &Options,
) -> Result<(), Error> {
    let entry = Note::new(options, USED, store::json(&Usage::of(plan))?);
    store::note(session, &plan.name, &entry).await
}

/// Asks for a decision if something else could generate the plan's ids for another table.
pub(crate) async fn question(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Option<Question>, Error> {
    if !reuse::can_repeat_ids(plan) {
        return Ok(None);
    }

    let usages = usages(session, catalog, plan).await?;
    if usages.iter().any(|usage| usage.allows_shared_ids) {
        return Ok(None);
    }

    let mut others = BTreeSet::new();
    for Usage { table, target, .. } in usages {
        if table != full_name(plan.root()) && share_ids(&target, &plan.target)? {
            others.insert(format!("the migration of {table}"));
        }
    }
    if let Some(query) = session.sql().id_functions(&plan.target.lanes()?, nodes(&plan.target)) {
        let functions = session.texts(&query).await?;
        others.extend(functions.iter().map(|name| format!("the function {name}")));
    }
    if others.is_empty() {
        return Ok(None);
    }

    let text = format!(
        "rows of two tables can get the same id: a node id of this migration is also used by \
         {others}; take two unused node ids out of each store's range, and start with `--node-ids \
         BACKFILL,TRIGGERS --never-leased`; \
         accept this only if ids need to be unique just within each table, as serial keys are, which \
         then holds for all tables of this database",
        others = Vec::from_iter(others).join(", ")
    );
    Ok(Some(Question::new(SHARED_IDS, Object::Migration, text)))
}

fn nodes(target: &Target) -> [u64; 2] {
    [target.backfill_lane, target.trigger_lane]
}

/// Whether two targets have the same layout and epoch, and a node id in common. The names of their
/// schemes and fields do not matter.
fn share_ids(theirs: &Target, ours: &Target) -> Result<bool, Error> {
    let has_common_node = nodes(theirs).iter().any(|node| nodes(ours).contains(node));
    if !has_common_node || theirs.is_uuid() || *theirs == Target::bigint() {
        return Ok(false);
    }

    let [theirs, ours] = [theirs.lanes()?, ours.lanes()?];
    Ok(theirs.timebase() == ours.timebase()
        && theirs.per_tick() == ours.per_tick()
        && theirs.tick_weight()? == ours.tick_weight()?)
}

/// Lists the migrations that are running, finished or rolled back, apart from that of `plan`.
async fn usages(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<Usage>, Error> {
    let states = store::states(session).await?;
    let others = states.iter().filter(|state| state.plan.name != plan.name);
    let mut usages: Vec<_> = others.map(|state| Usage::of(&state.plan)).collect();

    for name in store::migration_names(session).await? {
        let trail = store::trail(session, &name).await?;
        // The record of a rolled back attempt has the fields of a `Usage` too.
        for entry in
            trail.iter().filter(|entry| [USED, reuse::ROLLED_BACK].contains(&&*entry.event))
        {
            usages.push(store::parsed(&entry.detail)?);
        }

        // A forgotten migration may have left no usage, and no plan either.
        let is_recorded = trail.iter().any(|entry| entry.event == USED);
        let has_new_ids = trail.iter().any(|entry| entry.enters(Phase::Swapped));
        match store::forgotten(session, &name).await? {
            Some(Forgotten::WithPlan(earlier)) => usages.push(Usage::of(&earlier)),
            Some(Forgotten::WithoutPlan) if has_new_ids && !is_recorded => {
                usages.extend(usage_by_keys(session, catalog, plan, &name).await?);
            }
            _ => {}
        }
    }
    Ok(usages)
}

/// Finds out whether a migration of which only the name is known has used the node ids of `plan`, from
/// the keys of the table with that name. Without such keys, it assumes the layout's default node ids.
async fn usage_by_keys(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    name: &str,
) -> Result<Option<Usage>, Error> {
    let sql = session.sql();
    let by_default = Target::of(plan.target.lanes()?.scheme())?;
    let mut usage = Usage { table: name.into(), target: by_default, allows_shared_ids: false };

    let mut columns = catalog.all_columns();
    let key =
        columns.find(|(table, column)| table.name == name && catalog.is_primary_key(table, column));
    let Some((table, key)) = key else { return Ok(Some(usage)) };
    if key.kind != Kind::Integer {
        return Ok(None);
    }

    usage.table = full_name(table);
    let any_row = format!("SELECT 1 FROM {}", sql.name_of(table));
    if session.row(&format!("{any_row} LIMIT 1"), &[]).await?.is_none() {
        return Ok(Some(usage));
    }

    for trigger_lane in nodes(&plan.target) {
        let lanes = Target { trigger_lane, ..plan.target.clone() }.lanes()?;
        let query = format!("{any_row} WHERE {} LIMIT 1", made_by_trigger(sql, &lanes, key)?);
        if session.row(&query, &[]).await?.is_some() {
            return Ok(Some(Usage { target: plan.target.clone(), ..usage }));
        }
    }
    Ok(None)
}
