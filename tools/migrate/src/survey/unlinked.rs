//! Finds columns that hold old ids without a foreign key. The migration does not change them, so
//! their references would be cut off in the last phase.
//!
//! The values decide. A UUID or a long number does not match an id by chance, so one match is
//! enough. The same holds under a name that suggests a reference. Any other column is a question if
//! half of its values are old ids, unless its name or definition explains them. Once a column is
//! declared or reported, its name suggests a reference in other tables too.
//!
//! A polymorphic column is judged once for each type, also after some of its types are declared.

use std::collections::HashSet;

use idgen_core::shell::quoted;

use super::column_names::{ForeignKeyColumns, full_name, shortest_name};
use super::earlier::Earlier;
use super::hint::{Hint, hint, is_carrier, resembles_namesakes};
use super::links::HISTORY_ADVICE;
use super::misfit::misfit;
use super::naming::{TablesByName, is_named_after_user, may_name_a_row, names_a_measure};
use super::polymorphic::{Meaning, Type, read_types};
use super::roles::{declared_type_column, is_excluded};
use super::sample::{
    DISTINCTIVE, Reach, Sample, is_fractional, is_json, is_list, is_text, read_all, sample,
    sample_documents, search,
};
use super::{sharing, text_references};
use crate::check::UNLINKED;
use crate::engine::{dialect, keeps_value_condition};
use crate::object::{Object, Subject};
use crate::schema::{Catalog, Column, Finding, Kind, Plan, Role, Table};
use crate::session::Session;
use crate::store::MigrationState;
use crate::{Error, Phase};

/// A column, or one type of a polymorphic column, that may hold old ids.
pub(crate) struct Suspect {
    /// The argument for `--reference` and `--dismiss`.
    pub(crate) name: String,
    /// The same without a shell's quotes, for a file of answers.
    bare_name: String,
    /// The full name, without quotes.
    pub(crate) full_name: String,
    /// The pattern for all columns of this name. `None` for one type of a column.
    pattern: Option<String>,
    /// The evidence, worded to follow the column's name in a message, such as "could not be read".
    pub(crate) why: String,
    /// What the operator can do if it is a reference.
    advice: String,
    /// Whether that advice is `--reference`, although some values match no row.
    may_be_history: bool,
    /// What the operator can do about it at the last gate.
    pub(crate) late_advice: String,
}

impl Suspect {
    pub(crate) fn subject(&self, advice: &str) -> Subject {
        let fact = format!("{} {}", self.bare_name, self.why);
        Subject { object: Some(self.bare_name.clone()), fact, advice: advice.into() }
    }
}

/// What the values of a column show.
struct Evidence {
    /// `:TYPE_COLUMN=VALUE` if only the rows of one type were read.
    of_type: Option<String>,
    why: String,
    sample: Sample,
}

impl Evidence {
    /// Creates the evidence about a column of which no value was read.
    fn new(why: String) -> Self {
        Self { of_type: None, why, sample: Sample::default() }
    }

    /// Whether old ids were found, and not just inside JSON documents.
    fn is_about_whole_values(&self) -> bool {
        self.sample.matches > 0 && !self.sample.is_in_documents
    }
}

/// Adds a finding for the columns of each name that may be references without a foreign key.
pub(super) async fn find(
    session: &mut Session,
    catalog: &Catalog,
    plan: &mut Plan,
) -> Result<(), Error> {
    let mut groups: Vec<Vec<Suspect>> = Vec::new();
    for suspect in suspects(session, catalog, plan, Reach::FirstRows).await? {
        plan.accept(UNLINKED, Object::Column(suspect.name.clone()));
        let has_same_answer = |group: &&mut Vec<Suspect>| {
            suspect.pattern.is_some()
                && group[0].pattern == suspect.pattern
                && group[0].advice == suspect.advice
        };
        match groups.iter_mut().find(has_same_answer) {
            Some(group) => group.push(suspect),
            None => groups.push(vec![suspect]),
        }
    }

    for group in groups {
        let advice = advice(plan, &group);
        let subjects = Vec::from_iter(group.iter().map(|suspect| suspect.subject(&advice)));

        let facts = group.iter().map(|suspect| format!("{} {}", suspect.name, suspect.why));
        let what = format!("{}: {advice}", Vec::from_iter(facts).join("; "));
        plan.findings.push(Finding { subjects, ..Finding::stop(UNLINKED, what) });
    }
    Ok(())
}

/// Words the choice for one column, or for several that have the same name and advice.
fn advice(plan: &Plan, group: &[Suspect]) -> String {
    let harm = plan.wording().unlinked_harm;
    let root = &plan.root().name;

    let mut advice = group[0].advice.clone();
    if group.iter().any(|suspect| suspect.may_be_history) {
        advice += &format!(", but some values match no row, and {HISTORY_ADVICE}");
    }

    let mut question = format!(
        "no foreign key leads to it, so it would {harm}; if it is a reference to {root}, \
         {advice}; otherwise exclude it with --dismiss"
    );
    if let [Suspect { pattern: Some(pattern), .. }, _, ..] = group {
        question += &format!("; to answer for all {} columns, write {pattern}", group.len());
    }
    question
}

/// Examines every column and type that has no foreign key, and that the operator has neither
/// declared nor dismissed.
pub(crate) async fn suspects(
    session: &mut Session,
    catalog: &Catalog,
    plan: &Plan,
    reach: Reach,
) -> Result<Vec<Suspect>, Error> {
    // If the old key stays, its references stay valid.
    if plan.keep_key {
        return Ok(Vec::new());
    }

    let tables = TablesByName::new(&catalog.tables);
    let foreign_keys = ForeignKeyColumns::of(catalog);
    // A role that may not read the state of migrations can still make a plan.
    let mut others = sharing::other_migrations(session, &plan.name).await.unwrap_or_default();
    others.retain(|other| other.phase != Phase::Contracted);

    let earlier = Earlier::read(session).await?;

    let mut suspects = Vec::new();
    let mut telling_names = declared_names(catalog, plan);
    let mut unsuspected = Vec::new();
    for (table, column) in catalog.all_columns() {
        let full_name = full_name(table, column);
        // Another migration's new column only repeats what its old column holds.
        let name = std::slice::from_ref(&column.name);
        let is_twin = others.iter().any(|other| other.plan.holds_new_ids(table, name));
        if is_twin || is_excluded(plan, &full_name, "") {
            continue;
        }

        let hint = match undeclared_types(plan, table, column) {
            Some(hint) => hint,
            None if is_candidate(&foreign_keys, plan, table, column) => {
                let declared = declared_type_column(catalog, plan, table, column);
                match declared.or_else(|| earlier.type_column(catalog, table, column)) {
                    Some(types) => Hint::Polymorphic {
                        type_column: types.clone(),
                        undeclared_rows: "1 = 1".into(),
                    },
                    None => hint(catalog, &tables, plan, table, column),
                }
            }
            None => continue,
        };

        let candidate = Candidate { catalog, plan, others: &others, table, column };
        let found = candidate.examine(session, &hint, reach).await?;
        if !matches!(hint, Hint::Polymorphic { .. }) {
            if found.is_empty() && resembles_namesakes(catalog, table, column) {
                unsuspected.push(candidate);
            }
            if found.iter().any(Evidence::is_about_whole_values) {
                telling_names.insert(column.name.as_str());
            }
        }
        suspects.extend(found.into_iter().map(|evidence| candidate.suspect(evidence)));
    }

    // A column's own values may show too little, as in a `write_uid` that only user 1 has written.
    for candidate in unsuspected {
        if telling_names.contains(candidate.column.name.as_str()) {
            let found = candidate.examine(session, &Hint::Namesake, reach).await?;
            suspects.extend(found.into_iter().map(|evidence| candidate.suspect(evidence)));
        }
    }
    Ok(suspects)
}

/// Lists the names of the columns that the operator has declared to hold old ids in all their rows.
fn declared_names<'a>(catalog: &'a Catalog, plan: &'a Plan) -> HashSet<&'a str> {
    let mut names = HashSet::new();
    for carrier in plan.carriers.iter().skip(1) {
        if !plan.is_polymorphic(carrier) {
            names.insert(carrier.column.name.as_str());
        }
    }

    for (table, column) in catalog.all_columns() {
        let roles = plan.roles_of(&full_name(table, column));
        let has_ids =
            roles.iter().any(|&(of_type, role)| of_type.is_empty() && role != Role::NoIds);
        if has_ids && !is_json(column) {
            names.insert(column.name.as_str());
        }
    }
    names
}

/// If a column is declared for some of its types, returns the hint for its other rows.
fn undeclared_types(plan: &Plan, table: &Table, column: &Column) -> Option<Hint> {
    let mut carriers = plan.carriers.iter();
    let carrier = carriers.find(|carrier| {
        carrier.column.name == column.name && plan.tables[carrier.table].is_same(table)
    })?;

    // Only the declaration of a polymorphic column has a condition (`when`).
    let declaration = plan.declared(carrier)?;
    let (type_column, _declared_types) = declaration.when?;

    // The migration leaves the values of all other types unchanged, so those rows must still be
    // examined.
    let cell = |column: &str| format!("c.{}", dialect(plan.engine).quote(column));
    let undeclared_rows = keeps_value_condition(plan, carrier, &cell, &column.name)?;
    Some(Hint::Polymorphic { type_column, undeclared_rows })
}

/// Whether a column is neither in the plan nor in any foreign key.
fn is_candidate(
    foreign_keys: &ForeignKeyColumns<'_>,
    plan: &Plan,
    table: &Table,
    column: &Column,
) -> bool {
    !foreign_keys.contains(table, column) && !is_carrier(plan, table, column)
}

/// Whether a column's type can hold old ids. In a widening, only narrow types matter.
fn has_fitting_type(plan: &Plan, column: &Column, hint: &Hint) -> bool {
    let sql = dialect(plan.engine);
    let key = &plan.key().column;

    if plan.widens() {
        let is_narrow = match column.kind {
            Kind::Integer => sql.greatest(column) < i64::MAX.into(),
            // A NUMERIC column with at most 10 digits is like a 32-bit integer.
            _ => whole_digits(column).is_some_and(|digits| digits <= 10),
        };
        return is_narrow || ["integer[]", "smallint[]"].contains(&column.stored_type());
    }

    match column.kind {
        Kind::Time => false,
        _ if hint.suggests_reference() || is_text(column) || is_json(column) => true,
        _ if is_list(column) => !["real[]", "double precision[]"].contains(&column.stored_type()),
        _ if is_fractional(column) && key.kind == Kind::Integer => true,
        kind if kind == key.kind || !sql.enforces_types() => true,
        kind => kind == Kind::Uuid && key.kind != Kind::Integer,
    }
}

/// The digits of a NUMERIC column that may hold whole numbers, as schemas from Oracle have for ids.
fn whole_digits(column: &Column) -> Option<u32> {
    match column.stored_type().split(['(', ',', ')']).collect::<Vec<_>>()[..] {
        ["numeric" | "decimal", digits, "0", ..] => digits.parse().ok(),
        _ => None,
    }
}

/// A column whose values are compared with the old ids.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    catalog: &'a Catalog,
    plan: &'a Plan,
    /// The other migrations that have not ended.
    others: &'a [MigrationState],
    table: &'a Table,
    column: &'a Column,
}

impl Candidate<'_> {
    /// Returns the evidence about which the operator has to be asked.
    async fn examine(
        self,
        session: &mut Session,
        hint: &Hint,
        reach: Reach,
    ) -> Result<Vec<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        if !has_fitting_type(plan, column, hint) {
            return Ok(Vec::new());
        }

        let mut found = match self.gather_evidence(session, hint, reach).await {
            Ok(found) => found,
            Err(error) if error.is_connection_lost() => return Err(error),
            // The operator may lack the privilege to read this table. That must not prevent a plan,
            // so the column is reported as unread, and judged by its name alone.
            Err(_) if self.has_explained_numbers(hint) => Vec::new(),
            Err(_) => vec![Evidence::new("could not be read".into())],
        };

        found.retain(|evidence| match &evidence.of_type {
            Some(of_type) => !is_excluded(plan, &full_name(table, column), of_type),
            None => true,
        });
        // A widening changes the whole column, so one type is enough.
        if plan.widens() {
            found.truncate(1);
            found.iter_mut().for_each(|evidence| evidence.of_type = None);
        }
        Ok(found)
    }

    /// Returns the evidence that the column is a reference: at most one entry, or one per type if
    /// the column is polymorphic.
    async fn gather_evidence(
        self,
        session: &mut Session,
        hint: &Hint,
        reach: Reach,
    ) -> Result<Vec<Evidence>, Error> {
        let Self { catalog, plan, table, .. } = self;
        if let Hint::Polymorphic { type_column, undeclared_rows } = hint {
            let mut found = Vec::new();
            for row_type in
                read_types(session, catalog, plan, table, type_column, undeclared_rows).await?
            {
                found.extend(self.evidence_from_type(session, type_column, &row_type).await?);
            }
            return Ok(found);
        }

        if let Some(found) = self.evidence_from_values(session, hint, reach).await? {
            return Ok(vec![found]);
        }
        Ok(Vec::from_iter(self.evidence_from_documents(session, reach).await?))
    }

    /// Looks for ids inside JSON, if the column can hold any.
    async fn evidence_from_documents(
        self,
        session: &mut Session,
        reach: Reach,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        if plan.widens() || !(is_json(column) || is_text(column)) {
            return Ok(None);
        }

        let sample = sample_documents(session, plan, table, column, reach).await?;
        if sample.matches == 0 {
            return Ok(None);
        }
        let why = self.describe_matches("holds", &sample) + " inside JSON";
        Ok(Some(Evidence { of_type: None, why, sample }))
    }

    /// Weighs the values of a column that has no type column.
    async fn evidence_from_values(
        self,
        session: &mut Session,
        hint: &Hint,
        reach: Reach,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        // A sample sees only the first rows, which may all refer to deleted ones. So search all rows
        // if one match is enough.
        let is_of_key_type = column.kind == plan.key().column.kind;
        let has_uuids = is_of_key_type && matches!(column.kind, Kind::Uuid | Kind::Bytes);
        let mut sample = match hint.suggests_reference() || has_uuids {
            true => search(session, plan, table, column, "1 = 1").await?,
            false => sample(session, plan, table, column, "1 = 1").await?,
        };
        let is_name_enough = match hint {
            Hint::NamedAfterRoot => true,
            Hint::Namesake => is_of_key_type,
            _ => false,
        };
        if is_name_enough && sample.values == 0 {
            let why = format!("is named like a reference to {}, but is empty", plan.root().name);
            return Ok(Some(Evidence::new(why)));
        }

        let mut claim = self.claim(hint, &sample);
        let is_searched = !self.has_explained_numbers(hint) || is_text(column);
        if claim.is_none() && reach == Reach::AllRows && is_searched {
            sample = read_all(session, plan, table, column).await?;
            claim = self.claim(hint, &sample);
        }

        let Some(claim) = claim else { return Ok(None) };
        Ok(Some(Evidence { of_type: None, why: self.describe_matches(claim, &sample), sample }))
    }

    /// Judges a column by its name, and by the share of its values that are old ids. Returns the
    /// verb for the message, or `None` if the column raises no question.
    fn claim(self, hint: &Hint, sample: &Sample) -> Option<&'static str> {
        let Self { catalog, plan, table, column, .. } = self;
        let root = &plan.root().name;

        if sample.matches == 0 {
            return None;
        }
        if is_distinctive(sample) || matches!(hint, Hint::NamedAfterRoot) {
            return Some("holds");
        }
        if matches!(hint, Hint::Namesake) {
            return Some("has numbers that match");
        }
        // Under a name such as `buyer_id`, small numbers may still be the ids of another table.
        if hint.suggests_reference() {
            return Some("may hold");
        }

        // Without a foreign key, references to deleted rows stay behind and match no id. So it is
        // enough that half of the values match.
        if matches!(hint, Hint::IdOfOtherTable) || sample.matches * 2 < sample.values {
            return None;
        }

        let has_telling_name = is_named_after_user(&column.name, root)
            || (catalog.is_indexed(table, column) && may_name_a_row(&column.name, root));
        // Unlike small numbers, strings seldom match by chance.
        let has_string_id = sample.ids.iter().any(|id| id.parse::<i64>().is_err());
        let is_flag = sample.values == 1 && sample.ids == ["1"];

        if has_telling_name || has_string_id {
            Some("holds")
        } else if is_flag || self.has_explained_numbers(hint) {
            None
        } else {
            Some("has numbers that match")
        }
    }

    /// Whether the column's name or definition says what its small numbers are.
    fn has_explained_numbers(self, hint: &Hint) -> bool {
        match hint {
            Hint::IdOfOtherTable => true,
            Hint::NoClue => names_a_measure(&self.column.name, &self.plan.root().name),
            _ => false,
        }
    }

    /// Weighs a sample of the rows that have this value in the type column `types`.
    async fn evidence_from_type(
        self,
        session: &mut Session,
        types: &Column,
        row_type: &Type,
    ) -> Result<Option<Evidence>, Error> {
        let Self { plan, table, column, .. } = self;
        let is_ours = row_type.meaning == Meaning::Migrated;
        let is_undecided = row_type.meaning == Meaning::Unknown && row_type.value.is_some();
        let sample = match is_ours || is_undecided {
            true => search(session, plan, table, column, &row_type.rows).await?,
            false => sample(session, plan, table, column, &row_type.rows).await?,
        };

        let is_certain = is_ours || is_distinctive(&sample);
        if sample.ids.is_empty() || !(is_certain || is_undecided) {
            return Ok(None);
        }

        let doubt = match row_type.model.as_ref().or(row_type.value.as_ref()) {
            Some(name) if !is_certain => {
                format!(", and only the app knows the table of the type {name}")
            }
            _ => String::new(),
        };
        Ok(Some(Evidence {
            of_type: row_type.value.as_ref().map(|value| format!(":{}={value}", types.name)),
            why: self.describe_matches(if is_certain { "holds" } else { "may hold" }, &sample)
                + &doubt,
            sample,
        }))
    }

    fn describe_matches(self, verb: &str, Sample { values, matches, .. }: &Sample) -> String {
        format!("{verb} ids of {} ({matches} of {values} sampled)", self.plan.root().name)
    }

    fn suspect(self, Evidence { of_type, why, sample }: Evidence) -> Suspect {
        let Self { catalog, plan, table, column, .. } = self;
        let full_name = full_name(table, column) + of_type.as_deref().unwrap_or("");
        let bare_name = shortest_name(catalog, table, column) + of_type.as_deref().unwrap_or("");
        let mut name = bare_name.clone();
        let mut pattern = Some(quoted(&format!("*.{}", column.name)).to_string());
        if of_type.is_some() {
            name = quoted(&bare_name).to_string();
            pattern = None;
        }

        let is_polymorphic = of_type.is_some();
        let other_advice = self.advice_if_undeclarable(is_polymorphic, &sample);
        let has_unmatched = sample.matches < sample.values;
        Suspect {
            name,
            bare_name,
            full_name,
            pattern,
            why,
            may_be_history: other_advice.is_none() && has_unmatched && !plan.widens(),
            advice: other_advice.unwrap_or("migrate it with --reference".into()),
            late_advice: self.late_advice(is_polymorphic, &sample),
        }
    }

    /// Says what to do about a reference for which `--reference` would fail.
    fn advice_if_undeclarable(self, is_polymorphic: bool, sample: &Sample) -> Option<String> {
        let Self { plan, column, .. } = self;
        if !self.holds_one_id(sample) {
            return Some(plan.wording().list_advice.into());
        }
        if !self.catalog.tables.contains(self.table) {
            return Some(
                "declare it with --keep-old-ids, because this kind of table cannot be migrated, and \
                 replace its ids from the lookup after the last phase"
                    .into(),
            );
        }

        // A declared reference must equal its key. And other tables may need the type of a
        // polymorphic column, even if SQLite would allow a declaration.
        let is_shared_text = is_polymorphic && plan.key().column.kind != Kind::Text;
        if is_text(column) && (sample.is_respelled || is_shared_text) {
            return Some(text_references::advice());
        }
        if let Some(other) = self.other_migration() {
            return Some(format!(
                "finish the migration {} first, which also changes this column, and then migrate \
                 it with --reference",
                other.name
            ));
        }
        Some(misfit(plan, column, is_polymorphic)?.advice)
    }

    fn holds_one_id(self, sample: &Sample) -> bool {
        let column = self.column;
        !is_list(column) && !is_json(column) && !sample.is_in_lists && !sample.is_in_documents
    }

    /// Returns the plan of another migration that changes this column.
    fn other_migration(&self) -> Option<&Plan> {
        let mut plans = self.others.iter().map(|other| &other.plan);
        plans.find(|plan| is_carrier(plan, self.table, self.column))
    }

    /// Lists only the steps that a running migration accepts for this column.
    fn late_advice(self, is_polymorphic: bool, sample: &Sample) -> String {
        let Self { plan, table, column, .. } = self;
        if plan.widens() {
            return "widen it yourself, or exclude it with --dismiss".into();
        }

        let can_be_declared = self.holds_one_id(sample) && !is_carrier(plan, table, column);
        let can_be_adopted = plan.method().adoption_steps().is_some()
            && self.catalog.tables.contains(table)
            && self.other_migration().is_none()
            && !sample.is_respelled
            && misfit(plan, column, is_polymorphic).is_none();

        let mut advice = String::new();
        if can_be_declared && can_be_adopted {
            advice += "take it in with `idgen migrate adopt --reference`, or ";
        }
        advice += "pass ";
        if can_be_declared && is_text(column) {
            advice +=
                "--text-reference if it holds ids as text, which `idgen migrate repair` replaces, ";
        }
        advice + "--keep-old-ids if it is to keep them, or --dismiss if it holds no ids"
    }
}

fn is_distinctive(sample: &Sample) -> bool {
    sample.ids.iter().any(|id| id.len() >= DISTINCTIVE)
}
