//! Keeps watching the text columns that stay outside the migration. New ids in such a column stop a
//! rollback that would drop them, and old ids get a warning around the last phase.

use idgen_core::shell::quoted;

use super::links::shortest_name;
use super::naming::is_named_after;
use super::polymorphic::{Meaning, Type, find_type_column, migrated_types, read_types};
use super::sample::{ids_in, is_uuid, spellings};
use super::text_references::{GUIDE, excluded_columns};
use super::text_repair::read_forms;
use super::twins::find_twin;
use crate::check::{Check, UNLINKED};
use crate::engine::text_repair::{Form, Forms, Search};
use crate::engine::{Side, mapping};
use crate::schema::{Catalog, Column, Kind, Plan, ROOT, Table};
use crate::session::Session;
use crate::store::State;
use crate::{Error, Phase};

/// How many rows of a type are looked up by their ids, before a slower query compares all of them.
const FIRST_ROWS: usize = 1_000;

/// Rows of a column that hold ids of the migrated table.
struct Match {
    /// The argument of `idgen migrate repair` that selects these rows.
    argument: String,
    /// Describes the rows if we cannot tell the table of their type. Otherwise it is empty.
    doubt: String,
    /// An SQL condition for the rows, unless their type or the column's name says whose ids they hold.
    unsure_rows: Option<String>,
}

/// Returns a failed check for each column or type that holds new ids, and a warning for each column
/// that cannot be read.
pub(crate) async fn new_ids(session: &mut Session, state: &State) -> Result<Vec<Check>, Error> {
    let plan = &state.plan;
    if plan.widens() || !state.has_new_ids() {
        return Ok(Vec::new());
    }

    let catalog = session.sql().catalog(session).await?;
    let columns = excluded_columns(&catalog, plan);
    // If the app has dropped the new column, the rollback has no ids left to destroy.
    if columns.is_empty() || catalog.column(plan.root(), &plan.key().new).is_none() {
        return Ok(Vec::new());
    }
    let Some(least_new) = least_new_id(session, plan).await? else { return Ok(Vec::new()) };

    // Only old ids that look like new ones matter here, so their own form does not.
    let forms = Forms::new(plan, Form::Integer, least_new, 0);
    let pairs = pairs_in_table(plan);
    let mut checks = Vec::new();
    for (table, column) in columns {
        let name = shortest_name(&catalog, table, column);
        let search = Search { plan, table, column, side: Side::New, pairs: &pairs, forms: &forms };

        match check_column(session, &catalog, state, &search).await {
            Ok(found) => checks.extend(found),
            Err(error) if error.is_connection_lost() || error.is_retryable() => return Err(error),
            // The operator may lack the privilege to read this table, which proves no harm.
            Err(error) => {
                let found = format!(
                    "{name} could not be searched for new ids, which would match no row after the \
                     rollback: {error}"
                );
                checks.push(Check::new(UNLINKED, true, found));
            }
        }
    }
    Ok(checks)
}

/// Returns a failed check for each match, or only a warning if another table has the same ids.
async fn check_column(
    session: &mut Session,
    catalog: &Catalog,
    state: &State,
    search: &Search<'_>,
) -> Result<Vec<Check>, Error> {
    let name = shortest_name(catalog, search.table, search.column);
    let mut checks = Vec::new();
    for found in find_matches(session, catalog, search).await? {
        let twin = match &found.unsure_rows {
            None => None,
            Some(rows) => match find_twin(session, catalog, search, rows).await {
                Err(error) if error.is_connection_lost() || error.is_retryable() => {
                    return Err(error);
                }
                // The match stands unless a twin is found.
                twin => twin.unwrap_or(None),
            },
        };
        checks.push(match twin {
            Some(twin) => twin_warning(&state.plan, &name, twin),
            None => refusal(state, &name, &found),
        });
    }
    Ok(checks)
}

fn twin_warning(plan: &Plan, name: &str, twin: &Table) -> Check {
    let found = format!(
        "{name} holds ids that {root} and {twin} both have; if they refer to {root}, a rollback to \
         planned cuts them off from their rows for good, so first undo them ({GUIDE})",
        root = plan.root().name,
        twin = twin.name
    );
    Check::new(UNLINKED, true, found)
}

fn refusal(state: &State, name: &str, Match { argument, doubt, .. }: &Match) -> Check {
    let advance = if state.phase < Phase::Verified { " advance to verified first," } else { "" };
    let found = format!(
        "{name} holds new ids of {root}{doubt}, and a rollback to planned would cut them off from \
         their rows for good; unless they refer to another table with equal ids, stop the app's \
         next version,{advance} and run the SQL that `{repair} --undo` prints, with the --spare of \
         an earlier repair if it had one ({GUIDE})",
        root = state.plan.root().name,
        repair = repair_command(&state.plan, argument)
    );
    Check::new(UNLINKED, false, found)
}

/// Returns a warning for each column or type that holds old ids, or that cannot be read. `pairs` is
/// a table or a subquery with the columns `old_id` and `new_id`.
pub(crate) async fn old_ids(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    pairs: &str,
) -> Result<Vec<String>, Error> {
    let columns = excluded_columns(catalog, plan);
    if columns.is_empty() {
        return Ok(Vec::new());
    }

    let forms = read_forms(session, plan, pairs).await?;
    let mut warnings = Vec::new();
    for (table, column) in columns {
        let name = shortest_name(catalog, table, column);
        let search = Search { plan, table, column, side: Side::Old, pairs, forms: &forms };

        let matches = match find_matches(session, catalog, &search).await {
            Ok(matches) => matches,
            Err(error) if error.is_connection_lost() => return Err(error),
            Err(error) => {
                warnings.push(format!("{name} could not be searched for old ids: {error}"));
                continue;
            }
        };
        for Match { argument, doubt, .. } in matches {
            warnings.push(format!(
                "{name} may still hold old ids of {root}{doubt}: if they are references, run the SQL \
                 that `{repair}` prints, which needs the mapping",
                root = plan.root().name,
                repair = repair_command(plan, &argument)
            ));
        }
    }
    Ok(warnings)
}

/// Returns a subquery for the old and the new ids, as long as the migrated table has both.
pub(crate) fn pairs_in_table(plan: &Plan) -> String {
    format!("({})", mapping::select(plan))
}

fn repair_command(plan: &Plan, argument: &str) -> String {
    format!("idgen migrate repair {} {}", quoted(&plan.name), quoted(argument))
}

/// Returns a lower bound of the rows' new ids, or `None` if it is clear that no row has one.
async fn least_new_id(session: &mut Session, plan: &Plan) -> Result<Option<u128>, Error> {
    // A UUID's version tells it apart well enough, and PostgreSQL has no `min` for UUIDs.
    if plan.target.is_uuid() {
        return Ok(Some(0));
    }

    let sql = session.sql();
    let query =
        format!("SELECT min({}) FROM {}", sql.quote(&plan.key().new), sql.table(plan, ROOT));
    Ok(session.text(&query, &[]).await?.map(|id| id.parse().unwrap_or(0)))
}

/// Searches all rows of a column. The pairs are read only if a value has the right form, in a row
/// whose type does not name another table.
async fn find_matches(
    session: &mut Session,
    catalog: &Catalog,
    search: &Search<'_>,
) -> Result<Vec<Match>, Error> {
    let Search { plan, table, column, .. } = *search;
    let candidates = search.is_candidate();
    if session.row(&search.first_ids_query(&candidates, 1), &[]).await?.is_none() {
        return Ok(Vec::new());
    }

    let name = shortest_name(catalog, table, column);
    let mut matches = Vec::new();
    let Some(type_column) = find_type_column(session, catalog, plan, table, column).await? else {
        if has_match(session, search, &candidates).await? {
            let is_named = is_named_after(&column.name, &plan.root().name, &plan.key().column.name);
            let unsure_rows = (!is_named).then_some(candidates);
            matches.push(Match { argument: name, doubt: String::new(), unsure_rows });
        }
        return Ok(matches);
    };

    let types = read_types(session, catalog, plan, table, type_column, &candidates).await?;

    // Old ids of different tables nearly always overlap, so there a class's name must do.
    let may_be_renamed = search.side == Side::New
        && types.iter().any(Type::is_class_of_other_table)
        && migrated_types(session, catalog, plan, table, type_column).await?.is_empty();

    for row_type in types {
        // Two tables can have the same id, so a type that names another table proves nothing.
        let is_other = row_type.clearly_names_other_table
            && !(may_be_renamed && row_type.is_class_of_other_table());
        if !is_other && has_match(session, search, &row_type.rows).await? {
            matches.push(match_of_type(plan, &name, type_column, &row_type));
        }
    }
    Ok(matches)
}

/// Whether any row that meets the SQL condition `among` matches.
async fn has_match(session: &mut Session, search: &Search<'_>, among: &str) -> Result<bool, Error> {
    // The first rows nearly always decide: either one of them matches, or there are no others.
    let mut values = session.texts(&search.first_ids_query(among, FIRST_ROWS)).await?;
    let has_more = values.len() == FIRST_ROWS;
    values.sort();
    values.dedup();

    let ids = look_up(session, search, search.side, &values).await?;
    let ambiguous = look_up(session, search, search.side.other(), &ids).await?;
    if ids.iter().any(|id| !ambiguous.contains(id)) {
        return Ok(true);
    }
    Ok(has_more && session.row(&search.any_match_query(among, None), &[]).await?.is_some())
}

/// Returns those of `values` that are the old, or the new, id of a row.
async fn look_up(
    session: &mut Session,
    Search { plan, pairs, .. }: &Search<'_>,
    side: Side,
    values: &[String],
) -> Result<Vec<String>, Error> {
    let key = match side {
        Side::Old => Column { name: "old_id".into(), ..plan.key().column.clone() },
        Side::New => session.sql().new_column(&plan.target, "new_id"),
    };

    // A text key can hold a UUID in any spelling.
    let uuids = values.iter().filter(|value| key.kind == Kind::Text && is_uuid(value));
    let respelled = Vec::from_iter(uuids.flat_map(|uuid| spellings(uuid)));
    let values = values.iter().chain(&respelled).map(String::as_str);
    Ok(Vec::from_iter(ids_in(session, &format!("{pairs} l"), &key, values).await?))
}

fn match_of_type(plan: &Plan, name: &str, type_column: &Column, row_type: &Type) -> Match {
    let types = &type_column.name;
    let value = row_type.value.as_deref().unwrap_or("NULL");
    if row_type.meaning == Meaning::Migrated {
        let argument = format!("{name}:{types}={value}");
        return Match { argument, doubt: String::new(), unsure_rows: None };
    }

    // A command with this value could be copied unchecked, and rewrite another table's ids.
    let model = row_type.model.as_ref().map(|model| format!(", the model {model}"));
    let doubt = format!(
        " in rows whose {types} is {value}{model} (only the app knows the table of this type; \
         replace VALUE with the type that stands for {root})",
        model = model.unwrap_or_default(),
        root = plan.root().name
    );
    let unsure_rows = Some(row_type.rows.clone());
    Match { argument: format!("{name}:{types}=VALUE"), doubt, unsure_rows }
}
