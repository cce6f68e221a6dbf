//! The stored form of a plan. Only this module knows its keys, and the words that earlier releases
//! stored.
//!
//! | format | stored as | used for |
//! |---|---|---|
//! | 1 | the JSON of a [`StoredPlan`] | every plan that all releases can follow |
//! | 2 | an object with `format` and `plan` | plans with declared references or partitioned tables, and widenings |
//! | 3 | the same | plans whose twins have a mark of their own, because another migration shares their index |
//!
//! The first release knew only the public fields of [`Plan`]. Everything else is stored as a
//! *property*: a string in the map `fingerprint`, which every release reads past and writes back.
//! `properties.rs` converts those, and `acceptances.rs` the ones that record what the operator has
//! accepted. Nested types, such as `Table` and `Repairs`, are stored under the names of their fields,
//! which the tests pin.
//!
//! **Invariant:** an earlier release of idgen that would run a plan incorrectly cannot parse it.
//!
//! Releases before 0.1.5 can parse a plan in which SQLite's rowid stays the key, but cannot handle its
//! tables after the swap. They compare each table's definition with the plan, find the constraint
//! `idgen_migrate_needs_0_1_5`, and stop with a message that quotes its name.

mod acceptances;
#[cfg(test)]
#[cfg(all(feature = "postgres", feature = "mysql", feature = "sqlite"))]
mod pinned;
mod properties;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

pub(crate) use acceptances::is_about_unique_index;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

use super::{json, parsed};
use crate::Error;
use crate::schema::{
    Carrier, Definition, Finding, Fingerprint, Index, Order, Plan, Reference, Table,
};
use crate::session::Engine;
use crate::target::Target;

/// The latest format that this release knows.
const LATEST: u32 = 3;

/// The keys of `fingerprint` that begin with this hold properties, and all others hold the schema.
const PROPERTY: &str = "property ";

/// The text of each property, by its key without the prefix.
type Properties = BTreeMap<String, String>;

/// A plan as it is stored. It lacks what each command derives from the database anew.
#[derive(Serialize, Deserialize)]
struct StoredPlan {
    name: String,
    engine: Engine,
    target: Target,
    suffix: String,
    order: Order,
    tables: Vec<Table>,
    carriers: Vec<Carrier>,
    indexes: Vec<Index>,
    references: Vec<Reference>,
    findings: Vec<Finding>,
    fence: Option<u64>,
    keep_key: bool,
    definitions: Vec<Definition>,
    fingerprint: BTreeMap<String, String>,
}

#[derive(Deserialize)]
struct Header {
    format: Option<u32>,
}

#[derive(Deserialize)]
struct Wrapped {
    plan: Plan,
}

pub(super) fn write(plan: &Plan) -> Result<String, Error> {
    let text = json(plan)?;
    Ok(match format_of(plan) {
        1 => text,
        // A release that knows only format 1 fails at `engine`, and quotes its value in the error.
        format => format!(
            r#"{{"format":{format},"engine":"format {format} needs a later idgen","plan":{text}}}"#
        ),
    })
}

pub(super) fn read(text: &str) -> Result<Plan, Error> {
    match parsed::<Header>(text)?.format {
        None => parsed(text),
        Some(..=LATEST) => Ok(parsed::<Wrapped>(text)?.plan),
        Some(format) => Err(Error::Kept(format!(
            "the plan has format {format}, but this idgen knows only formats up to {LATEST}; use a \
             later idgen"
        ))),
    }
}

/// Returns the lowest format whose readers would run the plan correctly.
fn format_of(plan: &Plan) -> u32 {
    let tables = &plan.details.tables;
    let has_marks =
        plan.indexes.iter().any(|index| tables[index.table].indexes[&index.name].mark.is_some());
    let has_partitions = (0..plan.tables.len()).any(|table| plan.is_partitioned(table));

    if has_marks {
        3
    } else if properties::has_declared_reference(plan) || plan.widens() || has_partitions {
        2
    } else {
        1
    }
}

impl StoredPlan {
    fn of(plan: &Plan) -> serde_json::Result<Self> {
        let mut plan = plan.clone();
        plan.forget_variants();

        let mut stored = std::mem::take(&mut plan.unread.properties);
        properties::write(&mut plan, &mut stored)?;
        acceptances::write(&plan, &mut stored);

        let mut fingerprint = plan.fingerprint.0;
        fingerprint
            .extend(stored.into_iter().map(|(key, text)| (format!("{PROPERTY}{key}"), text)));
        Ok(Self {
            name: plan.name,
            engine: plan.engine,
            target: plan.target,
            suffix: plan.suffix,
            order: plan.order,
            tables: plan.tables,
            carriers: plan.carriers,
            indexes: plan.indexes,
            references: plan.references,
            findings: plan.findings,
            fence: plan.fence,
            keep_key: plan.keep_key,
            definitions: plan.definitions,
            fingerprint,
        })
    }

    fn into_plan(self) -> serde_json::Result<Plan> {
        let mut schema = BTreeMap::new();
        let mut stored = Properties::new();
        for (key, text) in self.fingerprint {
            match key.strip_prefix(PROPERTY) {
                Some(key) => stored.insert(key.into(), text),
                None => schema.insert(key, text),
            };
        }

        let mut plan = Plan {
            order: self.order,
            tables: self.tables,
            carriers: self.carriers,
            indexes: self.indexes,
            references: self.references,
            findings: self.findings,
            fence: self.fence,
            keep_key: self.keep_key,
            definitions: self.definitions,
            fingerprint: Fingerprint(schema),
            ..Plan::new(self.name, self.engine, self.target, self.suffix)
        };

        // Each of these takes the properties that it has read out of `stored`.
        properties::read(&mut plan, &mut stored)?;
        acceptances::read(&mut plan, &mut stored);
        plan.unread.properties = stored;

        plan.findings.iter_mut().for_each(correct_advice);
        Ok(plan)
    }
}

/// Replaces the advice for a full-text index in a finding of a release before 0.3.0. It failed unless
/// the columns were renamed.
fn correct_advice(finding: &mut Finding) {
    finding.what = finding.what.replace(
        "so after `idgen migrate rename`, run: INSERT",
        "so after that phase create it again on the new column names, unless `idgen migrate rename` \
         restores the old ones, and then run: INSERT",
    );
}

impl Serialize for Plan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        StoredPlan::of(self).map_err(ser::Error::custom)?.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Plan {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        StoredPlan::deserialize(deserializer)?.into_plan().map_err(de::Error::custom)
    }
}
