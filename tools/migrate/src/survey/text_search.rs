//! Searches the text references, and the undecided text columns, for the ids of existing rows. New
//! ids stop a rollback that would drop them. Old ids close the last gate, and keep the mapping.

use idgen_core::shell::quoted;

use super::roles::{Certainty, TextRows, text_rows};
use super::text_references::{GUIDE, repair_command};
use super::text_repair::read_forms;
use crate::engine::text_repair::{Form, Forms, Search};
use crate::engine::{Side, mapping};
use crate::schema::{Catalog, Plan, ROOT};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase};

/// When the operator will follow the advice about a column. That decides which flags exist.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Occasion {
    BeforeForget,
    AfterForget,
}

/// Rows that hold ids, or else a description of rows that cannot be read.
type Hit<'a> = Result<&'a TextRows<'a>, String>;

/// Describes each column or type that holds new ids, or that cannot be read.
pub(crate) async fn new_ids(
    session: &mut Session,
    state: &MigrationState,
) -> Result<Vec<String>, Error> {
    let plan = &state.plan;
    if plan.widens() || !state.has_new_ids() {
        return Ok(Vec::new());
    }

    let catalog = session.sql().catalog(session).await?;
    let searched = text_rows(&catalog, plan);
    // If the app has dropped the new column, the rollback has no ids left to destroy.
    if searched.is_empty() || catalog.column(plan.root(), &plan.key().new).is_none() {
        return Ok(Vec::new());
    }
    let Some(least_new) = least_new_id(session, plan).await? else { return Ok(Vec::new()) };

    // Only old ids that look like new ones matter here, so their own form does not.
    let forms = Forms::new(plan, Form::Integer, least_new, 0);
    let pairs = pairs_in_table(plan);
    let advance = if state.phase < Phase::Verified { " advance to verified first," } else { "" };

    let describe = |found: &TextRows<'_>| {
        format!(
            "{rows} holds new ids of {root}, and a rollback to planned would cut them off from their \
             rows for good; stop the app's next version,{advance} and {advice}, with the --spare of \
             an earlier repair if it had one ({GUIDE})",
            rows = subject(found),
            root = plan.root().name,
            advice = advice(plan, found, " --undo")
        )
    };
    let hits = search(session, plan, &searched, Side::New, &pairs, &forms).await?;
    Ok(hits.into_iter().map(|hit| hit.map_or_else(|unread| unread, describe)).collect())
}

/// Describes each of `searched` that holds old ids, or that cannot be read. `pairs` is a table or a
/// subquery with the columns `old_id` and `new_id`.
pub(crate) async fn old_ids(
    session: &mut Session,
    plan: &Plan,
    mut searched: Vec<TextRows<'_>>,
    pairs: &str,
    occasion: Occasion,
) -> Result<Vec<String>, Error> {
    searched.retain(|found| found.certainty != Certainty::BesideUndecided);
    if searched.is_empty() {
        return Ok(Vec::new());
    }

    let describe = |found: &TextRows<'_>| {
        let advice = match occasion {
            Occasion::AfterForget if found.certainty != Certainty::Declared => format!(
                "if they are references, replace them with `{} --declare`, naming each type of a \
                 polymorphic column",
                repair_command(plan, &found.name)
            ),
            _ => advice(plan, found, ""),
        };
        format!("{} still holds old ids of {}: {advice}", subject(found), plan.root().name)
    };
    let forms = read_forms(session, plan, pairs).await?;
    let hits = search(session, plan, &searched, Side::Old, pairs, &forms).await?;
    Ok(hits.into_iter().map(|hit| hit.map_or_else(|unread| unread, describe)).collect())
}

/// Like `old_ids`, for the last gate. It omits the columns that may keep their old ids.
pub(crate) async fn old_ids_before_last_phase(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
) -> Result<Vec<String>, Error> {
    let mut searched = text_rows(catalog, plan);
    searched.retain(|found| found.certainty != Certainty::Accepted);
    old_ids(session, plan, searched, &pairs_in_table(plan), Occasion::BeforeForget).await
}

/// Returns a subquery for the old and the new ids, as long as the migrated table has both.
fn pairs_in_table(plan: &Plan) -> String {
    format!("({})", mapping::select(plan))
}

fn subject(found: &TextRows<'_>) -> String {
    if found.are_other_types {
        return format!("{}, in rows of its other types,", found.name);
    }
    found.name.clone()
}

/// Prints the command of a repair only for a declared column. Numbers in any other may be no ids.
fn advice(plan: &Plan, found: &TextRows<'_>, flags: &str) -> String {
    if found.certainty == Certainty::Declared {
        return format!("run the SQL that `{}{flags}` prints", repair_command(plan, &found.name));
    }

    let name = quoted(&found.name);
    if found.are_other_types {
        return format!(
            "pass `--dismiss {name}` if these values are no ids of this table, which leaves the \
             declared types as they are, or else declare each further type with --text-reference, and \
             run `idgen migrate repair{flags}` for it"
        );
    }
    format!(
        "pass `--dismiss {name}` if these values are no ids of this table, or else declare the \
         column or its type with --text-reference, and run `idgen migrate repair{flags}` for it"
    )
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

/// Searches each column for the ids of one side. All types of a column are searched together.
async fn search<'a>(
    session: &mut Session,
    plan: &Plan,
    searched: &'a [TextRows<'a>],
    side: Side,
    pairs: &str,
    forms: &Forms,
) -> Result<Vec<Hit<'a>>, Error> {
    let mut hits = Vec::new();
    for parts in searched.chunk_by(is_same_column) {
        let TextRows { table, column, .. } = parts[0];
        let search = Search { plan, table, column, side, pairs, forms };
        let conditions = Vec::from_iter(parts.iter().map(|part| part.rows.as_str()));

        match matching_parts(session, &search, &conditions).await {
            Ok(positions) => hits.extend(positions.into_iter().map(|at| Ok(&parts[at]))),
            Err(error) if error.is_connection_lost() || error.is_retryable() => return Err(error),
            Err(error) => hits.push(Err(format!(
                "{}.{} could not be searched for ids, so let this user read it: {error}",
                table.name, column.name
            ))),
        }
    }
    Ok(hits)
}

fn is_same_column(one: &TextRows<'_>, other: &TextRows<'_>) -> bool {
    one.table.is_same(other.table) && one.column.name == other.column.name
}

/// Returns the positions of the conditions whose rows have a match. The pairs are read only if a value
/// has the right form.
async fn matching_parts(
    session: &mut Session,
    search: &Search<'_>,
    conditions: &[&str],
) -> Result<Vec<usize>, Error> {
    let among = format!("(({}))", conditions.join(") OR ("));
    let has_match = session.row(&search.any_candidate_query(&among), &[]).await?.is_some()
        && session.row(&search.any_match_query(&among), &[]).await?.is_some();
    if !has_match {
        return Ok(Vec::new());
    }
    if conditions.len() == 1 {
        return Ok(vec![0]);
    }

    let rows = session.rows(&search.matching_parts_query(&among, conditions), &[]).await?;
    let found = rows.iter().map(|row| row.integer(0)).collect::<Result<Vec<_>, _>>()?;
    Ok(found.into_iter().filter_map(|position| position.try_into().ok()).collect())
}
