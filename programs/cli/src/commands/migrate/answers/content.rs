//! What a file of answers says, as types.

use std::collections::BTreeMap;

use idgen_migrate::Acceptance;
use idgen_migrate::plan::{Links, Role};
use idgen_migrate::rollout::{Answers, ViewAnswers};
use serde::Deserialize;

use crate::commands::migrate::references::with_reference;

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Content {
    views: Views,
    pub(crate) migration: BTreeMap<String, Section>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
struct Views {
    used: Option<bool>,
    schema: Option<String>,
    role: Option<String>,
    all_tables: bool,
    checks: Checks,
}

/// The answers about one migration. The first fields are named after their flags.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Section {
    pub(crate) key: Option<String>,
    pub(crate) created: Option<String>,
    pub(crate) key_order: bool,
    pub(crate) from: Option<String>,
    pub(crate) node_ids: Option<String>,
    pub(crate) never_leased: bool,
    zone: Option<String>,
    columns: BTreeMap<String, ColumnAnswer>,
    checks: Checks,
}

/// Gives one message for a wrong value and for a name without quotes, which TOML reads as two keys.
#[derive(Deserialize)]
#[serde(
    untagged,
    expecting = "expected a column's whole name in quotes, and as its value \"reference\", \
                 \"text-reference\", \"keep-old-ids\" or \"dismiss\""
)]
enum ColumnAnswer {
    Holds(Column),
}

/// What a column without a foreign key holds. Each variant is named after its flag.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Column {
    Reference,
    TextReference,
    KeepOldIds,
    Dismiss,
}

/// The accepted checks, by their names.
#[derive(Default, Deserialize)]
struct Checks(BTreeMap<String, Accepted>);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected \"accept\"; to decline, remove the cause and this line")]
enum Accepted {
    Migration(Accept),
    Objects(BTreeMap<String, Accept>),
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum Accept {
    Accept,
}

impl Content {
    pub(crate) fn view_answers(&self) -> Result<ViewAnswers, String> {
        let Views { used, schema, role, all_tables, checks } = &self.views;
        Ok(ViewAnswers {
            are_used: *used,
            schema: schema.clone().unwrap_or(ViewAnswers::default().schema),
            role: role.clone(),
            all_tables: *all_tables,
            accepted: checks.acceptances()?,
        })
    }
}

impl Section {
    pub(crate) fn answers(&self) -> Result<Answers, String> {
        let mut links = Links::default();
        for (name, ColumnAnswer::Holds(column)) in &self.columns {
            links = match column {
                Column::Reference => with_reference(links, name),
                Column::TextReference => links.role(name, Role::TextReference),
                Column::KeepOldIds => links.role(name, Role::OldIds),
                Column::Dismiss => links.role(name, Role::NoIds),
            };
        }
        Ok(Answers { links, zone: self.zone.clone(), accepted: self.checks.acceptances()? })
    }
}

impl Checks {
    fn acceptances(&self) -> Result<Vec<Acceptance>, String> {
        let mut all = Vec::new();
        for (check, accepted) in &self.0 {
            let objects = match accepted {
                Accepted::Migration(Accept::Accept) => vec![None],
                Accepted::Objects(objects) => objects.keys().map(|name| Some(&**name)).collect(),
            };
            for object in objects {
                all.push(Acceptance::new(check, object).ok_or_else(|| why_invalid(check, object))?);
            }
        }
        Ok(all)
    }
}

fn why_invalid(check: &str, object: Option<&str>) -> String {
    match object {
        None if Acceptance::new(check, Some("")).is_some() => format!(
            "an answer to {check} must name its object; remove this one, and idgen asks about each"
        ),
        Some(_) if Acceptance::new(check, None).is_some() => {
            format!("{check} is about the whole migration; write `{check} = \"accept\"`")
        }
        _ => format!(
            "{check} is not a check that can be answered in advance; remove it, and follow the \
             advice if a command stops there"
        ),
    }
}
