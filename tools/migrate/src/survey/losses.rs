//! Reports objects that would be lost with the old ids, because the migration cannot give them a
//! *twin* (a copy on the new columns).

use std::collections::BTreeSet;

use super::sharing;
use crate::Error;
use crate::check::{DEFAULTS, DEPENDENTS, LOST, ROOM};
use crate::engine::{Fate, Loss, RECREATED, SAFEGUARD, Side, Twin, UNREAD, dialect};
use crate::object::Object;
use crate::schema::{
    Carrier, Catalog, Column, Finding, FoundIndex, Index, KEY, Made, Oddity, Plan, Question, ROOT,
    Reference, TableId,
};
use crate::session::Session;

/// Returns the questions about indexes and foreign keys on old ids that cannot be copied whole to the
/// new columns. `holds_old_ids` says whether any of these columns of a table holds old ids.
pub(super) fn without_twin(
    catalog: &Catalog,
    holds_old_ids: &dyn Fn(TableId, &[String]) -> bool,
    plan: &Plan,
) -> Vec<Question> {
    let mut questions = Vec::new();
    if plan.keep_key {
        // The old columns are never dropped, so nothing is lost with them.
        return questions;
    }

    for index in &catalog.lossy_indexes {
        // A widening on MariaDB copies whole tables with all their indexes, and so loses none.
        if holds_old_ids(index.table, &index.columns) && plan.table_copies().is_none() {
            let table = catalog.tables[index.table].name.clone();
            let object = Object::Index { name: index.name.clone(), table };
            questions.push(Question::new(LOST, object, &index.what));
        }
    }

    for key in &catalog.references {
        if holds_old_ids(key.table, &key.columns) && !holds_old_ids(key.to, &key.to_columns) {
            let name = key.name.clone();
            let table = catalog.tables[key.table].name.clone();
            let text = format!(
                "{name} of {table} refers to {to} through a column that is dropped with the old ids",
                to = catalog.tables[key.to].name
            );
            questions.push(Question::new(LOST, Object::ForeignKey { name, table }, text));
        }
    }
    questions
}

/// Returns findings about the features and defaults of old columns with which a migration cannot
/// work. The arguments are those of [`without_twin`].
pub(super) fn obstacles(
    catalog: &Catalog,
    holds_old_ids: &dyn Fn(TableId, &[String]) -> bool,
    plan: &Plan,
) -> Vec<Finding> {
    let Plan { carriers, tables, .. } = plan;
    let odd = catalog.unsupported.iter().filter(|odd| holds_old_ids(odd.table, &odd.columns));
    let mut findings: Vec<_> = odd.map(|odd| Finding::stop(odd.name, odd.what.as_str())).collect();
    // Each chunk of a hypertable yields the same finding.
    findings.dedup();

    for (carrier, default) in unmoved_defaults(plan) {
        // To tell whether the app wrote an id, triggers compare the column's value with its
        // default. That works only if the default is a constant. `identity` is exempt: it is not a
        // real default, but marks an auto-incremented column.
        if carrier.column.constant_default().is_none() && default != "identity" {
            let table = &tables[carrier.table].name;
            let column = &carrier.column.name;
            let what = format!(
                "{column} of {table} has the default {default}, which triggers cannot distinguish \
                 from an id that the app wrote: {}",
                advice_on_default(&carrier.column)
            );
            findings.push(Finding::stop(DEFAULTS, what));
        }
    }

    let key = &carriers[KEY].column;
    if !plan.keep_key
        && !plan.widens()
        && let Some(default) = key.constant_default()
    {
        let name = &key.name;
        let table = &tables[ROOT].name;
        let what = format!(
            "the key {name} of {table} has the default {default}, which gives every row the same \
             old id: {}",
            advice_on_default(key)
        );
        findings.push(Finding::stop(DEFAULTS, what));
    }
    findings
}

/// The references whose defaults do not move to the new columns. A widening moves them all.
fn unmoved_defaults(plan: &Plan) -> impl Iterator<Item = (&Carrier, &str)> {
    let references = plan
        .carriers
        .iter()
        .skip(1)
        .filter(|carrier| !plan.widens() && !plan.keeps_zero_default(carrier));
    references
        .filter_map(|carrier| Some((carrier, carrier.column.default.as_deref()?)))
        .filter(|(_, default)| !default.eq_ignore_ascii_case("null"))
}

/// Adds a finding for each default that is lost with the old ids.
pub(super) fn add_default_findings(plan: &mut Plan) {
    if plan.keep_key {
        return;
    }

    // SQLite auto-increments every INTEGER PRIMARY KEY, even if the app always writes a reference
    // there. Losing that default is not worth a finding.
    let counts_implicitly = dialect(plan.engine).facts().integer_keys_count;
    let is_implicit = |default: &str| counts_implicitly && default == "identity";
    let lost = unmoved_defaults(plan).filter(|(_, default)| !is_implicit(default));
    let found = Vec::from_iter(lost.map(|(carrier, default)| {
        let table = &plan.tables[carrier.table].name;
        let column = &carrier.column.name;
        Finding::stop(
            LOST,
            format!("{column} of {table} has the default {default}, which is an old id"),
        )
    }));
    plan.findings.extend(found);
}

/// The minimum number of random hexadecimal digits in an old id that a trigger generates.
const MIN_DIGITS: usize = 12;

/// Returns a finding if the key is a text column that is too short for the old ids that triggers
/// generate.
pub(super) fn short_key_finding(plan: &Plan) -> Option<Finding> {
    let key = &plan.key().column;
    let table = &plan.root().name;
    let enforced = dialect(plan.engine).enforces_types();
    let generates_ids = enforced && !plan.keep_key && key.default.is_none();
    let room = key.room()?;
    if !generates_ids || room >= MIN_DIGITS {
        return None;
    }

    let what = format!(
        "the key {} of {table} has room for {room} characters, but the old ids that triggers \
         generate have at least {MIN_DIGITS}: make the column longer first",
        key.name
    );
    Some(Finding::stop(ROOM, what))
}

/// Returns advice on how to remove a column's default.
fn advice_on_default(column: &Column) -> &'static str {
    match column.base {
        // Dropping the column's default would bring back the default of its domain.
        Some(_) => "set the default of the column to NULL first",
        None => "drop the default first",
    }
}

/// Returns the finding for an index that cannot be copied to the new columns. Its replacement needs
/// those columns, so the plan does not stop. The last gate asks for it: see [`unreplaced_indexes`].
pub(super) fn uncopyable_index_finding(
    plan: &Plan,
    index: &Index,
    odd: Oddity,
    twin: Option<Twin>,
) -> Finding {
    let name = &index.name;
    let table = &plan.tables[index.table].name;
    let draft = draft(plan, index, twin);

    let enforces_rule = index.unique || index.constraint;
    if plan.keep_key || !enforces_rule {
        let what = "create a matching index by hand on the new columns before the phase \
            reading-new";
        return Finding::care(format!("index {name} of {table} {odd}: {what}{draft}"));
    }
    let what = "create a matching index by hand on the new columns after the phase backfilled, or \
        the last gate stays closed";
    Finding::care(format!("index {name} of {table} {odd}, and gets no twin: {what}{draft}"))
}

/// Returns the end of a message, with a statement that the operator can adapt. It is empty if the
/// index's SQL is not known.
fn draft(plan: &Plan, index: &Index, twin: Option<Twin>) -> String {
    let Some(Twin { shape, .. }) = twin else { return String::new() };
    let sql = dialect(plan.engine);
    format!(
        "; adapt this statement to the new ids: CREATE {unique}INDEX CONCURRENTLY {index} ON {table} {shape}",
        unique = if index.unique { "UNIQUE " } else { "" },
        index = sql.quote(&plan.twin_name(&index.name)),
        table = sql.table(plan, index.table)
    )
}

/// Describes each unique index or exclusion constraint on old ids that has neither a twin nor a
/// replacement. A replacement enforces a rule on the same columns, with new ids in place of old ones.
pub(crate) async fn unreplaced_indexes(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<String>, Error> {
    // A copy of a whole table keeps all its indexes.
    if plan.table_copies().is_some() {
        return Ok(Vec::new());
    }
    let others = sharing::other_migrations(session, &plan.name).await?;

    let mut found = Vec::new();
    for number in plan.tables_with_old_ids() {
        let table = &plan.tables[number];
        let is_managed = |index: &FoundIndex| {
            let mut plans = others.iter().map(|other| &other.plan).chain([plan]);
            plans.any(|plan| plan.added_indexes().any(|added| added.name == index.name))
        };
        let rules = catalog.indexes_of(table).filter(|index| enforces_rule(catalog, index));
        let rules: Vec<_> = rules.filter(|index| !index.primary && !is_managed(index)).collect();

        for index in &rules {
            let has_twin =
                plan.indexes.iter().any(|own| own.table == number && own.name == index.name);
            if has_twin || !plan.holds_old_ids(table, &index.columns) {
                continue;
            }

            let wanted = BTreeSet::from_iter(plan.twins(number, &index.columns));
            let replaces = |other: &&FoundIndex| {
                BTreeSet::from_iter(other.columns.iter().map(String::as_str)) == wanted
                    && is_plain(other) <= is_plain(index)
            };
            if !rules.iter().any(replaces) {
                let rewrite = |shape| Twin::rewrite(dialect(plan.engine), plan, number, shape);
                let twin = index.shape.as_deref().map(rewrite);
                found.push(format!(
                    "index {name} of {table} is dropped with the old ids, and rows would no longer be \
                     kept unique: create a matching index on {columns}, or accept the loss{draft}",
                    draft = draft(plan, &index.in_plan(number), twin),
                    name = index.name,
                    table = table.name,
                    columns = plan.twins(number, &index.columns).join(", ")
                ));
            }
        }
    }
    Ok(found)
}

fn enforces_rule(catalog: &Catalog, index: &FoundIndex) -> bool {
    // SQLite's partial and expression indexes show that they are unique only in their SQL.
    let is_defined_unique = catalog.definitions.iter().any(|definition| {
        definition.what == Made::Index
            && definition.name == index.name
            && definition.sql.starts_with("CREATE UNIQUE")
    });
    index.unique || index.constraint || is_defined_unique
}

/// Whether an index compares nothing but the values of its columns. Such an index cannot replace one
/// with an expression or a condition.
fn is_plain(index: &FoundIndex) -> bool {
    index.unique_by > 0 || index.odd == Some(Oddity::Prefix)
}

/// Returns the finding for a unique index with an operator class or a collation. Its copy on the
/// new columns has neither, so the two indexes may disagree about which rows are equal.
pub(super) fn compares_differently(plan: &Plan, index: &Index) -> Finding {
    let name = &index.name;
    let table = &plan.tables[index.table].name;
    let what = "compares old ids with an operator class or a collation, but its copy on the new \
        ids has neither";
    Finding::stop(LOST, format!("index {name} of {table} {what}"))
}

/// Adds findings about what depends on the old columns.
pub(super) async fn add_dependent_findings(
    session: &mut Session,
    plan: &mut Plan,
) -> Result<(), Error> {
    if !plan.keep_key {
        for Loss { object, fate, what } in plan.method().losses(session, plan).await? {
            let text = match fate {
                Fate::Dropped => {
                    format!(
                        "{what} is dropped with the old ids and is not recreated on the new ids"
                    )
                }
                Fate::Outdated => what,
            };
            plan.ask(Question::new(LOST, object, text));
        }
    }

    let found = match plan.keep_key {
        true => Vec::new(),
        false => plan.method().dependents(session, plan).await?,
    };
    for (kind, what) in found {
        let finding = match kind.as_str() {
            // For these three kinds, `what` is a whole message.
            SAFEGUARD | RECREATED => Finding::care(what),
            UNREAD => Finding::note(what),
            DEPENDENTS => {
                Finding::care(format!("{what} depends on old ids: drop it before the last phase"))
            }
            // What remains only reads the old columns, and does not prevent dropping them.
            _ => Finding::care(format!(
                "{what} {fault}: {advice} before the last phase",
                fault = plan.wording().reader_fault,
                advice = plan.wording().reader_advice
            )),
        };
        plan.findings.push(finding);
    }

    if plan.widens() {
        return Ok(());
    }
    for what in plan.key_dependents(session, Side::Old).await? {
        plan.findings.push(Finding::care(format!(
            "{what} groups by the primary key alone: list all its columns in GROUP BY before the \
             phase swapped"
        )));
    }
    Ok(())
}

/// Checks that the names of `new_indexes`, and of the twins of `references`, are unused. If an
/// object with such a name already existed, the step that creates it would assume that its work was
/// done.
pub(super) fn check_names_unused(
    plan: &Plan,
    new_indexes: impl Iterator<Item = Index>,
    references: &[Reference],
    catalog: &Catalog,
) -> Result<(), Error> {
    let facts = dialect(plan.engine).facts();
    for Index { table, name, .. } in new_indexes {
        let planned = &plan.tables[table];
        let taken = catalog.indexes.iter().find(|index| {
            let owner = &catalog.tables[index.table];
            index.name.eq_ignore_ascii_case(&name)
                && owner.schema == planned.schema
                && (!facts.indexes_are_named_by_table || owner.name == planned.name)
        });
        if let Some(index) = taken {
            let owner = &catalog.tables[index.table].name;
            return Err(Error::Schema(format!(
                "{owner} already has an index {name}, but {table} needs that name for a new index: \
                 rename the existing index, or choose a suffix other than {suffix}",
                table = planned.name,
                suffix = plan.suffix
            )));
        }
    }

    for reference in references {
        let planned = &plan.tables[reference.table];
        let name = plan.twin_name(&reference.name);
        let taken = catalog.references.iter().find(|reference| {
            let owner = &catalog.tables[reference.table];
            reference.name.eq_ignore_ascii_case(&name)
                && owner.schema == planned.schema
                && (!facts.references_are_named_by_table || owner.name == planned.name)
        });
        if let Some(taken) = taken {
            return Err(Error::Schema(format!(
                "{owner} already has a constraint {name}: rename it, or choose a suffix other than {suffix}",
                owner = catalog.tables[taken.table].name,
                suffix = plan.suffix
            )));
        }
    }
    Ok(())
}
