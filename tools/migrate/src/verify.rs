//! Verifies the new ids after the backfill. It counts them, checks their order, compares the old
//! and the new id of each reference, and computes digests of all pairs of ids.

use serde::{Deserialize, Serialize};

use crate::backfill::digest;
use crate::check::{DUPLICATES, FENCE, MISSING, ORDER, REFERENCES};
use crate::engine::{Lock, Step, Work, and_refers, dialect, keeps_value_condition};
use crate::schema::{Plan, ROOT};
use crate::session::Session;
use crate::target::{Lanes, Maker};
use crate::{Error, plural, store};

/// What the verification found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Rows of the migrated table.
    pub rows: i64,
    /// Rows without a new id.
    pub without_id: i64,
    /// Rows that share their new id with another row.
    pub duplicates: i64,
    /// The number of old rows whose new id is out of order: not greater than the new id of the row
    /// created just before. Rows counted in `edited` are left out.
    pub out_of_order: i64,
    /// The number of old rows whose key or time of creation changed after they got their new id.
    /// Their new id still contains the original time.
    pub edited: i64,
    /// How many ids the backfill, the triggers and the app have made.
    pub makers: Makers,
    /// The columns that refer to the migrated table.
    pub references: Vec<Referring>,
    /// The digest of each chunk of the backfill.
    pub chunks: Vec<Digest>,
    /// The number of chunks that still contain exactly the id pairs that the backfill wrote. In the
    /// other chunks, rows have since been deleted or have changed their old id.
    pub unchanged_chunks: i64,
    /// The digest of all pairs of an old and a new id. No digest covers the random bits of a UUID.
    pub digest: String,
}

/// How many ids the backfill, the triggers and the app have made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Makers {
    /// Ids from the backfill.
    pub backfill: i64,
    /// Ids from triggers, for clients that do not write new ids.
    pub trigger: i64,
    /// Ids from the app.
    pub app: i64,
    /// The number of ids on the wrong side of the fence (the first tick that apps may use). Ids
    /// from the backfill belong before the fence, and all other ids belong at or after it.
    pub beyond_fence: i64,
}

/// The verification's counts for one column that refers to the migrated table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Referring {
    /// The table and the column.
    pub column: String,
    /// The number of references that have an old id.
    pub old: i64,
    /// The number of references that have a new id.
    pub new: i64,
    /// The number of references whose old id leads to a row, but whose new id is missing or is not
    /// that row's new id.
    pub old_to_new: i64,
    /// The number of references whose new id leads to no row, or to a row with a different old id.
    pub new_to_old: i64,
}

/// The digest of a chunk of the backfill.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Digest {
    /// Number of the chunk.
    pub chunk: i64,
    /// The number of rows that the chunk has now.
    pub rows: i64,
    /// The sum of the digests of the chunk's id pairs, in hexadecimal.
    pub digest: String,
}

impl Referring {
    /// A lower bound on the number of references whose old and new id do not point to the same row.
    /// One reference can appear in several counts, so this takes the greatest count and not the
    /// sum.
    pub(crate) fn mismatched(&self) -> i64 {
        let with_one_id = self.old.abs_diff(self.new).cast_signed();
        with_one_id.max(self.old_to_new).max(self.new_to_old)
    }
}

impl Report {
    /// Lists each fault with the name of its check. The list is empty if the verification passed.
    #[must_use]
    pub fn faults(&self) -> Vec<(&'static str, String)> {
        let mut faults = Vec::new();
        let mut fault = |name, count: i64, (one, many): (&str, &str), what: &str| {
            if count > 0 {
                faults.push((name, format!("{} {what}", plural::counted_as(count, one, many))));
            }
        };

        let have = ("row has", "rows have");
        let are = ("row is", "rows are");
        fault(MISSING, self.without_id, have, "no new id");
        fault(DUPLICATES, self.duplicates, have, "the same new id as another row");
        fault(ORDER, self.out_of_order, are, "not in the order of creation");
        let beyond = self.makers.beyond_fence;
        fault(FENCE, beyond, ("id is", "ids are"), "on the wrong side of the fence");

        for reference in &self.references {
            let with_one_id = reference.old.abs_diff(reference.new).cast_signed();
            for (count, what) in [
                (with_one_id, "only one of the two ids"),
                (reference.old_to_new, "a new id that does not match the old id"),
                (reference.new_to_old, "an old id that does not match the new id"),
            ] {
                fault(REFERENCES, count, have, &format!("{what} in {}", reference.column));
            }
        }
        faults
    }
}

/// Runs the whole verification.
pub(crate) async fn verify(session: &mut Session, plan: &Plan) -> Result<Report, Error> {
    let counts = session.row_as(&key_counts_query(plan), &[]).await?;
    let KeyCounts { row_count, filled, distinct_ids } = counts.ok_or_else(no_counts)?;

    let lanes = plan.target.lanes()?;
    let mut report = Report {
        rows: row_count,
        without_id: row_count - filled,
        duplicates: filled - distinct_ids,
        out_of_order: 0,
        edited: store::count_edited_rows(session, &plan.name).await?,
        makers: Makers::default(),
        references: Vec::new(),
        chunks: Vec::new(),
        unchanged_chunks: 0,
        digest: String::new(),
    };

    let fence = lanes.scheme().format(lanes.least_of(plan.fence.unwrap_or(0))?).to_string();
    // If the app has edited a row's key or time after the backfill, its new id is rightly out of
    // order.
    let edited = if report.edited > 0 { EditedRows::Skip } else { EditedRows::Include };
    report.out_of_order =
        session.number(&out_of_order_query(plan, edited), &[fence.into()]).await?;

    for number in 1..plan.carriers.len() {
        report.references.push(compare_reference(session, plan, number).await?);
    }
    add_digests_and_makers(session, plan, &lanes, &mut report).await?;
    Ok(report)
}

/// The statements of the verification, as they are shown to the operator.
pub(crate) fn to_verify(plan: &Plan) -> Vec<Step> {
    let shown = |title: String, sql| Step::shown(title, Lock::None, vec![sql]).doing(Work::Read);
    let root = &plan.root().name;
    let mut steps = vec![
        shown(format!("count the rows and ids of {root}"), key_counts_query(plan)).on([ROOT]),
        shown(format!("compare the order of {root}"), out_of_order_query(plan, EditedRows::Skip))
            .on([ROOT]),
    ];
    for (number, carrier) in plan.carriers.iter().enumerate().skip(1) {
        let table = &plan.tables[carrier.table].name;
        let title = format!("compare {table}.{} in both directions", carrier.new);
        steps.push(shown(title, reference_counts_query(plan, number)).on([carrier.table]));
    }
    steps.push(
        shown(format!("compute the digests of all id pairs in {root}"), id_pairs_query(plan))
            .on([ROOT]),
    );
    steps
}

fn no_counts() -> Error {
    Error::Kept("the database sent no row of counts".into())
}

/// The row of the query [`key_counts_query`].
#[derive(Deserialize)]
struct KeyCounts {
    row_count: i64,
    filled: i64,
    distinct_ids: i64,
}

/// Returns SQL that counts the rows, the new ids, and the distinct new ids.
fn key_counts_query(plan: &Plan) -> String {
    let sql = dialect(plan.engine);
    let table = sql.table(plan, ROOT);
    let new = sql.quote(&plan.key().new);
    format!(
        "SELECT count(*) AS row_count, count({new}) AS filled, \
         count(DISTINCT {new}) AS distinct_ids FROM {table}"
    )
}

/// What the check of the order does with rows whose key or time of creation has changed.
#[derive(Clone, Copy, PartialEq)]
enum EditedRows {
    Skip,
    Include,
}

/// Returns SQL that counts the backfilled rows whose new id is not greater than the previous row's.
///
/// The query has one parameter: an id that is greater than all backfilled ids.
fn out_of_order_query(plan: &Plan, edited: EditedRows) -> String {
    let sql = dialect(plan.engine);
    let new = sql.new_column(&plan.target, &plan.key().new);
    let quoted = sql.quote(&new.name);
    let columns: Vec<_> =
        plan.order_columns().iter().map(|column| sql.quote(&column.name)).collect();

    let and_unedited = format!(
        " AND {quoted} NOT IN (SELECT {id} FROM {edited_table} e WHERE e.name = {migration})",
        id = sql.write("e.id", &new),
        edited_table = sql.own_name("edited"),
        migration = sql.literal(&plan.name)
    );

    format!(
        "SELECT count(*) FROM (SELECT {quoted} AS n, lag({quoted}) OVER (ORDER BY {order}) AS earlier \
         FROM {table} WHERE {quoted} < {limit}{and_unedited}) w WHERE w.n <= w.earlier",
        order = columns.join(", "),
        table = sql.table(plan, ROOT),
        limit = sql.write("?", &new),
        and_unedited = if edited == EditedRows::Skip { and_unedited } else { String::new() }
    )
}

/// Compares the old and the new ids in a referring column.
pub(crate) async fn compare_reference(
    session: &mut Session,
    plan: &Plan,
    number: usize,
) -> Result<Referring, Error> {
    let carrier = &plan.carriers[number];
    let query = reference_counts_query(plan, number);
    let counts: ReferenceCounts = session.row_as(&query, &[]).await?.ok_or_else(no_counts)?;
    Ok(Referring {
        column: format!("{}.{}", plan.tables[carrier.table].name, carrier.column.name),
        old: counts.old_ids,
        new: counts.new_ids,
        old_to_new: counts.old_to_new,
        new_to_old: counts.new_to_old,
    })
}

/// The row of the query [`reference_counts_query`]. [`Referring`] explains the counts.
#[derive(Deserialize)]
struct ReferenceCounts {
    old_ids: i64,
    new_ids: i64,
    old_to_new: i64,
    new_to_old: i64,
}

/// Returns SQL that counts a column's references: those with an old id, those with a new id, and
/// those whose two ids disagree.
fn reference_counts_query(plan: &Plan, number: usize) -> String {
    let sql = dialect(plan.engine);
    let carrier = &plan.carriers[number];
    let child = sql.table(plan, carrier.table);
    let root = sql.table(plan, ROOT);
    let reference = sql.quote(&carrier.column.name);
    let new = sql.quote(&carrier.new);
    let root_old = sql.quote(&plan.key().column.name);
    let root_new = sql.quote(&plan.key().new);

    // In the query, `c` is the referring row. `o` is the row that its old id finds, and `n` the row
    // that its new id finds.
    let cell = |column: &str| format!("c.{}", sql.quote(column));
    let refers = and_refers(plan, carrier, &cell);
    let mut expected = format!("o.{root_new}");
    let mut is_reference = String::new();

    // A declared reference may hold ids of other tables, or 0 for "none". In such rows, the new
    // column must equal the old one.
    if let Some(is_no_id) = keeps_value_condition(plan, carrier, &cell, &carrier.column.name) {
        expected = format!("CASE WHEN {is_no_id} THEN c.{reference} ELSE {expected} END");
        is_reference = format!(" AND NOT {is_no_id}");
    }
    // No foreign key protects a declared reference, so its row may have been deleted. Then neither
    // id finds a row, and nothing is lost with the old one.
    if plan.declared(carrier).is_some() {
        is_reference += &format!(" AND (o.{root_old} IS NOT NULL OR n.{root_old} IS NOT NULL)");
    }

    format!(
        "SELECT count(CASE WHEN c.{reference} IS NOT NULL{refers} THEN 1 END) AS old_ids, \
         count(CASE WHEN c.{new} IS NOT NULL{refers} THEN 1 END) AS new_ids, \
         count(CASE WHEN {expected} IS NOT NULL{refers} AND (c.{new} IS NULL OR c.{new} <> {expected}) THEN 1 END) AS old_to_new, \
         count(CASE WHEN c.{new} IS NOT NULL{is_reference} AND (n.{root_old} IS NULL OR n.{root_old} <> c.{reference} \
         OR c.{reference} IS NULL) THEN 1 END) AS new_to_old \
         FROM {child} c LEFT JOIN {root} o ON o.{root_old} = c.{reference} LEFT JOIN {root} n ON n.{root_new} = c.{new}"
    )
}

/// The rows that a chunk has now, and the sum of their digests.
#[derive(Clone, Copy, Default)]
struct ChunkSum {
    rows: i64,
    /// The sum that the backfill has stored, if the chunk is unchanged.
    sum: i64,
    /// The sum for the report, which omits the random bits. Otherwise the digest of a few rows would
    /// give those bits away.
    shown_sum: i64,
}

/// Reads every pair of an old and a new id, and adds these results to `report`:
///
/// - a checksum of each chunk, and of all rows,
/// - how many ids the backfill, the triggers and the app have made,
/// - how many ids lie on the wrong side of the tick that separates old rows from new rows.
async fn add_digests_and_makers(
    session: &mut Session,
    plan: &Plan,
    lanes: &Lanes,
    report: &mut Report,
) -> Result<(), Error> {
    let chunks = store::chunks(session, &plan.name, 0).await?;
    let ends = chunks.iter().map(|chunk| lanes.least_backfilled(chunk.last_slot));
    let ends: Vec<u128> = ends.collect::<Result<_, _>>()?;
    let mut sums = vec![ChunkSum::default(); chunks.len()];
    let mut whole = 0_i64;
    let fence = lanes.least_of(plan.fence.unwrap_or(0))?;
    let views_make_ids = plan.details.views_make_ids;
    let makers = &mut report.makers;

    pairs(session, plan, &mut |old, new| {
        let word = lanes.scheme().parse(&new).map_err(|_| {
            Error::Schema(format!(
                "the new id {new} is not an id of the scheme {}",
                lanes.scheme().name
            ))
        })?;

        let word = lanes.without_random_bits(word)?;
        let shown_digest = digest(&old, &lanes.scheme().format(word));
        whole = whole.wrapping_add(shown_digest);

        // An insert through a view uses the backfill's node id, but a tick after the fence.
        let maker = match lanes.maker(word) {
            Maker::Backfill if views_make_ids && word >= fence => Maker::App,
            maker => maker,
        };
        match maker {
            Maker::Backfill => {
                makers.backfill += 1;
                // `ends` has each chunk's last id in ascending order. An id belongs to the first
                // chunk that does not end before it.
                let chunk_number = ends.partition_point(|end| *end < word);
                if let Some(chunk) = sums.get_mut(chunk_number) {
                    chunk.rows += 1;
                    chunk.sum = chunk.sum.wrapping_add(digest(&old, &new));
                    chunk.shown_sum = chunk.shown_sum.wrapping_add(shown_digest);
                }
            }
            Maker::Trigger => makers.trigger += 1,
            Maker::App => makers.app += 1,
        }

        let is_on_wrong_side = if maker == Maker::Backfill { word >= fence } else { word < fence };
        makers.beyond_fence += i64::from(is_on_wrong_side);
        Ok(())
    })
    .await?;

    for (chunk, ChunkSum { rows, sum, shown_sum }) in chunks.iter().zip(sums) {
        report.unchanged_chunks += i64::from(sum == chunk.digest);
        report.chunks.push(Digest {
            chunk: chunk.number,
            rows,
            digest: format!("{shown_sum:016x}"),
        });
    }
    report.digest = format!("{whole:016x}");
    Ok(())
}

/// Calls `each` with the old and the new id of every row that has both, in no particular order.
pub(crate) async fn pairs(
    session: &mut Session,
    plan: &Plan,
    each: &mut (dyn FnMut(String, String) -> Result<(), Error> + Send),
) -> Result<(), Error> {
    session
        .stream_as(&id_pairs_query(plan), &[], &mut |PairRow { old_id, new_id }| {
            each(old_id, new_id)
        })
        .await
}

/// The number of rows that lack one of their ids.
pub(crate) async fn count_unpaired(session: &mut Session, plan: &Plan) -> Result<i64, Error> {
    let sql = dialect(plan.engine);
    let [old, new] = [&plan.key().column.name, &plan.key().new].map(|name| sql.quote(name));
    let query = format!(
        "SELECT count(*) FROM {} WHERE {old} IS NULL OR {new} IS NULL",
        sql.table(plan, ROOT)
    );
    session.number(&query, &[]).await
}

/// A row of the query [`id_pairs_query`].
#[derive(Deserialize)]
struct PairRow {
    old_id: String,
    new_id: String,
}

/// Returns SQL that selects both ids of every row that has both.
fn id_pairs_query(plan: &Plan) -> String {
    let sql = dialect(plan.engine);
    let key = plan.key();
    let new = sql.new_column(&plan.target, &key.new);
    let old_id = sql.quote(&key.column.name);
    let new_id = sql.quote(&key.new);
    format!(
        "SELECT {old_text} AS old_id, {new_text} AS new_id FROM {table} \
         WHERE {old_id} IS NOT NULL AND {new_id} IS NOT NULL",
        old_text = sql.read(&old_id, key.column.kind),
        new_text = sql.read(&new_id, new.kind),
        table = sql.table(plan, ROOT)
    )
}
