//! Revises the plan of a running migration after the app has changed its schema: updates the
//! objects that the app has changed, and appends those that it has added.
//!
//! An `Extent` holds the lengths of the plan's lists, so `before` marks where the appended part
//! begins.

use super::addition::Addition;
use super::column_names::full_name;
use super::comparison::Difference;
use super::graph::{extend, renew_key};
use super::links::{self, Links};
use super::losses::{add_default_findings, check_names_unused};
use super::{conflict, roles, sharing};
use crate::engine::dialect;
use crate::schema::{Backlog, Carrier, Catalog, Extent, Plan, ROOT, Repair, Repairs, TableId};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase, plural};

/// Returns the plan that follows these differences and has the declared columns. The new findings
/// follow the earlier ones. If there is something to do, the plan has an unfinished adoption.
///
/// # Errors
/// If an added reference cannot be migrated. Nothing has been changed then.
pub(crate) async fn revise_plan(
    session: &mut Session,
    MigrationState { plan: earlier_plan, phase, .. }: &MigrationState,
    catalog: &Catalog,
    differences: &[Difference],
    links: &Links,
) -> Result<Plan, Error> {
    let others = sharing::other_migrations(session, &earlier_plan.name).await?;

    // Follow the changes.
    let mut plan = earlier_plan.clone();
    plan.forget_variants();
    let mut repairs = earlier_plan.repairs();
    for difference in differences {
        if let Some(edit) = &difference.edit {
            plan.apply(edit);
        }
        repairs.extend(&difference.repairs);
    }

    let additions =
        Vec::from_iter(differences.iter().filter_map(|difference| difference.addition.clone()));
    // A changed foreign key needs a new twin. So remove it here, and it is appended again below
    // like one that the app has added.
    let tables = plan.tables.clone();
    plan.references
        .retain(|key| !additions.contains(&Addition::foreign_key(&tables[key.table], &key.name)));

    // Append what the app has added, and what the operator has declared.
    let before = plan.extent();
    let settled = earlier_plan.unfinished_adoption().unwrap_or(earlier_plan.extent()).carriers;
    let links = &links.expanded(catalog, |table, column| {
        let mut carriers = earlier_plan.carriers[..settled].iter();
        let is_migrated = carriers.any(|own| {
            earlier_plan.tables[own.table].is_same(table) && own.column.name == column.name
        });
        is_migrated || roles::is_excluded(earlier_plan, &full_name(table, column), "")
    })?;
    let declared = links.columns(catalog)?;
    conflict::check_declared(catalog, &declared, &others)?;
    check_undeclared(earlier_plan, catalog, &declared)?;
    let catalog = extend(catalog, &others, &additions, declared, &mut plan)?;

    // Examine the appended part as a new plan is examined.
    if *phase >= Phase::Constrained {
        check_twins_stay(&plan, before)?;
    }
    sharing::choose_twin_suffixes(&mut plan, &others, before.indexes);
    conflict::check(&plan, &others)?;
    check_names_unused(
        &plan,
        plan.indexes_added_for(&plan.indexes[before.indexes..]),
        &plan.references[before.references..],
        &catalog_after_repairs(&catalog, &plan, &repairs),
    )?;
    inspect(session, earlier_plan, before, &mut plan).await?;
    links::record(session, &catalog, links, &mut plan).await?;
    check_rows(session, &plan, before).await?;
    check_no_nulls(session, &plan, &repairs).await?;

    let backlog = plan.backlog(before, &repairs.restored);
    add_trigger_findings(session, &mut plan, &backlog).await?;
    // The app may have dropped a column by which the backfill splits a table into chunks. Choose
    // other columns, but only if no unfinished chunk has bounds in the former ones.
    if *phase >= Phase::Backfilled && earlier_plan.unfinished_adoption().is_none() {
        for table in backlog.tables() {
            renew_key(&catalog, &mut plan.tables[table]);
        }
    }

    // Keep only the findings that are new, and record the adoption if it has anything to do.
    let mut found = plan.findings.split_off(earlier_plan.findings.len());
    found.retain(|finding| !earlier_plan.findings.contains(finding));
    let has_work = !found.is_empty()
        || plan.extent() != before
        || !repairs.restored.is_empty()
        || !repairs.unwatched.is_empty()
        || differences.iter().any(|difference| difference.edit.is_some());
    plan.findings.extend(found);
    if has_work {
        // If an earlier adoption was interrupted, its additions still have to catch up too.
        let before = earlier_plan.unfinished_adoption().unwrap_or(before);
        plan.progress.adoption = Some(before);
        plan.progress.repairs = Some(repairs);
    }
    Ok(plan)
}

/// The catalog without the indexes and foreign keys whose names the repairs free.
fn catalog_after_repairs(catalog: &Catalog, plan: &Plan, repairs: &Repairs) -> Catalog {
    let place = |table: TableId| plan.number_of(catalog, table);
    let mut repaired = catalog.clone();
    repaired.indexes.retain(|found| {
        !place(found.table).is_some_and(|table| repairs.removes_index(table, &found.name))
    });
    repaired.references.retain(|key| {
        !place(key.table).is_some_and(|table| repairs.removes_foreign_key(table, &key.name))
    });
    repaired
}

/// Checks that the operator declares no column twice, unless that repeats an interrupted adoption.
fn check_undeclared(
    plan: &Plan,
    catalog: &Catalog,
    declared: &[(TableId, String)],
) -> Result<(), Error> {
    let settled = &plan.carriers[..plan.unfinished_adoption().unwrap_or(plan.extent()).carriers];
    for (table, column) in declared {
        let table = &catalog.tables[*table];
        let is_this_column = |carrier: &Carrier| {
            plan.tables[carrier.table].is_same(table) && carrier.column.name == *column
        };
        if settled.iter().any(is_this_column) {
            return Err(Error::Schema(format!(
                "{}.{column} is in the plan already, and its declaration cannot change: dismiss a \
                 further type, and replace its ids from the lookup once the old version has stopped",
                table.name
            )));
        }
    }
    Ok(())
}

/// Checks that no added column is part of an index or a foreign key whose twin exists already.
fn check_twins_stay(plan: &Plan, before: Extent) -> Result<(), Error> {
    let check = |table: usize, name: &str, columns: &[String]| {
        let is_part =
            |carrier: &&Carrier| carrier.table == table && columns.contains(&carrier.column.name);
        let Some(carrier) = plan.carriers_since(before).iter().find(is_part) else { return Ok(()) };
        Err(Error::Schema(format!(
            "{table}.{column} is part of {name}, whose twin has its old ids: roll back to \
             backfilled, which keeps all new ids, and adopt it there",
            table = plan.tables[table].name,
            column = carrier.column.name
        )))
    };

    for index in &plan.indexes[..before.indexes] {
        check(index.table, &index.name, &index.columns)?;
    }
    for key in &plan.references[..before.references] {
        check(key.table, &key.name, &key.columns)?;
    }
    Ok(())
}

/// Runs the engine's inspection, and keeps what it finds about the changed and the added part.
///
/// The inspection expects a schema that no migration has touched. So it runs on copies of the plan,
/// with and without that part, and only the difference counts.
async fn inspect(
    session: &mut Session,
    earlier_plan: &Plan,
    before: Extent,
    plan: &mut Plan,
) -> Result<(), Error> {
    let earlier = inspected(session, earlier_plan).await?;
    let revised = inspected(session, plan).await?;
    plan.findings.extend(
        revised.findings.iter().filter(|finding| !earlier.findings.contains(finding)).cloned(),
    );

    for table in before.tables..plan.tables.len() {
        plan.tables[table].rewritten = revised.tables[table].rewritten;
        plan.details.tables[table].needs_lock = revised.details.tables[table].needs_lock;
        plan.details.tables[table].has_identity_index =
            revised.details.tables[table].has_identity_index;
    }
    for reference in &revised.references[before.references..] {
        plan.details.tables[reference.table].foreign_keys[&reference.name].is_not_valid =
            revised.is_not_valid(reference);
    }
    plan.method().refresh(session, plan).await
}

async fn inspected(session: &mut Session, plan: &Plan) -> Result<Plan, Error> {
    let mut copy = Plan { findings: Vec::new(), fence: None, ..plan.clone() };
    copy.method().complete(session, &mut copy).await?;
    add_default_findings(&mut copy);
    Ok(copy)
}

/// Checks that each added reference leads to a row. Otherwise the adoption could not end.
async fn check_rows(session: &mut Session, plan: &Plan, before: Extent) -> Result<(), Error> {
    let mut counts = Vec::new();
    for reference in &plan.references[before.references..] {
        let count = session.number(&dialect(plan.engine).dangling(plan, reference), &[]).await?;
        counts.push((reference.table, &reference.name, count));
    }
    for carrier in
        plan.carriers_since(before).iter().filter(|carrier| plan.declared(carrier).is_some())
    {
        let count = links::count_dangling(session, plan, carrier).await?;
        counts.push((carrier.table, &carrier.column.name, count));
    }

    let Some((table, name, count)) = counts.into_iter().find(|&(_, _, count)| count > 0) else {
        return Ok(());
    };
    Err(Error::Schema(format!(
        "{rows} of {table} {refer} to no old id of {root} through {name}: correct or clear these references first; {history}",
        history = links::HISTORY_ADVICE,
        rows = plural::rows(count),
        table = plan.tables[table].name,
        refer = plural::form(count, "refers", "refer"),
        root = plan.root().name
    )))
}

/// Checks that no column holds NULL if a repair makes it NOT NULL. The app's own NOT NULL may be
/// NOT VALID.
async fn check_no_nulls(
    session: &mut Session,
    plan: &Plan,
    repairs: &Repairs,
) -> Result<(), Error> {
    let sql = dialect(plan.engine);
    for repair in &repairs.late {
        let Repair::SetNullable { carrier, column } = repair else { continue };
        // This column may be missing or empty now. The adoption fills it before the repair.
        if repairs.restored.contains(carrier) {
            continue;
        }

        let table = plan.carriers[*carrier].table;
        let query = format!(
            "SELECT count(*) FROM {table} WHERE {column} IS NULL",
            table = sql.table(plan, table),
            column = sql.quote(column)
        );
        let count = session.number(&query, &[]).await?;
        if count > 0 {
            return Err(Error::Schema(format!(
                "{column} is NULL in {rows} of {table}, so it cannot become NOT NULL: correct that first",
                rows = plural::rows(count),
                table = plan.tables[table].name
            )));
        }
    }
    Ok(())
}

/// Adds a finding for each of the app's triggers that the backfill of the added columns would fire.
async fn add_trigger_findings(
    session: &mut Session,
    plan: &mut Plan,
    backlog: &Backlog,
) -> Result<(), Error> {
    for table in backlog.tables() {
        // Ask about this table alone, with a plan that has only its added columns.
        let carriers = backlog.carriers.iter().filter(|carrier| carrier.table == table);
        let alone = Plan {
            tables: vec![plan.tables[table].clone()],
            carriers: carriers.map(|carrier| Carrier { table: ROOT, ..carrier.clone() }).collect(),
            references: Vec::new(),
            ..plan.clone()
        };
        for question in alone.triggers_fired_by_backfill(session).await? {
            if !plan.is_answered(&question) {
                plan.ask(question);
            }
        }
    }
    Ok(())
}
