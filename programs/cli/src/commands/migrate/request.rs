//! The flags that say what to migrate, and their union with a file of answers.

use clap::Args;
use clap::builder::PossibleValue;
use idgen::catalog::Entry;
use idgen_migrate::plan::{Links, Wish};
use idgen_migrate::rollout::{Answers, Request, ViewAnswers, migration_name};
use idgen_migrate::session::Session;
use idgen_migrate::target::{Target, TargetError};

use super::answers::{AnswerFile, Content, Section};
use super::references::links_of;
use super::roles::Roles;
use super::{failure, node_ids};
use crate::exit::Failure;
use crate::leases::unleased::Unleased;
use crate::scheme::arguments::{SchemeNames, has_ended, names_that};
use crate::scheme::choice;

#[derive(Args, Clone, Debug)]
pub(super) struct Flags {
    /// Scheme of the new ids, or bigint to keep the ids and widen their columns
    #[arg(long, alias = "scheme", value_name = "SCHEME", value_parser = SchemeNames(targets))]
    to: String,
    /// Scheme of the old ids. With this flag, each row's order and creation time are read from its
    /// old id
    #[arg(long, value_name = "SCHEME", value_parser = SchemeNames(|| names_that(is_source)))]
    from: Option<String>,
    /// The column that holds the old ids; the primary key by default
    #[arg(long, value_name = "COLUMN")]
    key: Option<String>,
    /// The column that holds each row's creation time. By default, common names such as created_at
    /// are tried
    #[arg(long, value_name = "COLUMN")]
    created: Option<String>,
    /// Time zone of the creation times, if their type has none: UTC, an offset such as +09:00, or a
    /// name such as Asia/Tokyo
    #[arg(long, value_name = "ZONE", allow_hyphen_values = true, conflicts_with_all = ["key_order", "from"])]
    zone: Option<String>,
    /// Ignore creation times. The new ids of existing rows follow the order of the old keys, and
    /// contain the current time
    #[arg(long, conflicts_with_all = ["created", "from"])]
    key_order: bool,
    /// Name of the migration; the table's name by default
    #[arg(long)]
    name: Option<String>,
    /// Suffix for new column names
    #[arg(long, default_value = "_new")]
    suffix: String,
    /// Keep the old id as the primary key, and add the new id as a unique column. The migration
    /// then ends at the reading-new phase. On SQLite, this avoids copying the tables
    #[arg(long)]
    keep_key: bool,
    /// Also migrate this column, which refers to the table without a foreign key: TABLE.COLUMN, or
    /// TABLE.COLUMN:TYPE_COLUMN=VALUE if it is polymorphic. TABLE can be *, for all columns of this
    /// name that have no foreign key; can be repeated
    #[arg(long, value_name = "COLUMN")]
    reference: Vec<String>,
    #[command(flatten)]
    roles: Roles,
    #[command(flatten)]
    unleased: Unleased,
    /// Node ids for the backfill and the triggers [default: the layout's highest two, which no
    /// process leases]
    #[arg(long, value_name = "BACKFILL,TRIGGERS", value_parser = node_ids::pair)]
    node_ids: Option<(u64, u64)>,
}

/// The only value of `--to` that is not a scheme.
const BIGINT: &str = "bigint";

fn targets() -> Vec<PossibleValue> {
    let schemes = names_that(is_target);
    let bigint = PossibleValue::new(BIGINT).help("The same ids in 64-bit columns");
    schemes.into_iter().chain([bigint]).collect()
}

/// Returns whether a migration can use this scheme for new ids. Its ids must not have run out.
fn is_target(entry: &Entry) -> bool {
    is_source(entry) && !has_ended(&entry.scheme)
}

/// Returns whether a migration can read the order and the time of rows from this scheme's ids.
fn is_source(entry: &Entry) -> bool {
    target_of(entry).is_ok()
}

fn target_of(entry: &Entry) -> Result<Target, TargetError> {
    match entry.scheme.name.as_str() {
        "uuid-v7" => Ok(Target::uuid()),
        _ => Target::of(&entry.scheme),
    }
}

fn target(name: &str) -> Result<Target, Failure> {
    target_of(choice::entry(name)?).map_err(|error| Failure::Usage(error.to_string()))
}

impl Flags {
    pub(super) fn wish(&self, table: &str) -> Result<Wish, Failure> {
        let widens = self.to == BIGINT;
        if widens && self.node_ids.is_some() {
            return Err(Failure::usage(
                "--to bigint keeps the existing ids, so it uses no node ids",
            )
            .tip("omit --node-ids"));
        }
        if !widens && has_ended(&choice::entry(&self.to)?.scheme) {
            return Err(Failure::usage(format!(
                "the last timestamp of {} has passed, so new rows would get no ids",
                self.to
            ))
            .tip("choose another scheme for --to"));
        }

        let wish = Wish {
            name: self.name.clone(),
            table: table.into(),
            key: self.key.clone(),
            created: self.created.clone(),
            zone: self.zone.clone(),
            source: self.from.as_deref().map(target).transpose()?,
            target: match widens {
                true => Target::bigint(),
                false => node_ids::choose(target(&self.to)?, self.node_ids, &self.unleased)?,
            },
            suffix: self.suffix.clone(),
            keep_key: self.keep_key,
        };
        Ok(if self.key_order { wish.in_key_order() } else { wish })
    }

    pub(super) fn links(&self) -> Result<Links, Failure> {
        self.roles.add_to(links_of(&self.reference))
    }

    /// Returns the request for each table. Records these flags in `file`, and takes the rest from there.
    pub(super) async fn requests(
        &self,
        address: &str,
        tables: &[String],
        file: &mut AnswerFile,
    ) -> Result<(Vec<Request>, ViewAnswers), Failure> {
        if tables.len() > 1 && self.name.is_some() {
            return Err(Failure::usage("--name names one migration, but there are several tables")
                .tip("omit --name"));
        }
        check_one_table(tables, !self.reference.is_empty() || !self.roles.is_empty())?;

        let names = match (&self.name, file.path()) {
            (Some(name), _) => vec![name.clone()],
            (None, Some(_)) => migration_names(address, tables).await?,
            // Without a file, the names only keep the tables' answers apart.
            (None, None) => tables.to_vec(),
        };
        for name in &names {
            self.record(name, file)?;
        }

        let mut content = checked_content(address, &names, file).await?;
        let mut requests = Vec::new();
        for (table, name) in tables.iter().zip(&names) {
            let section = content.migration.remove(name).unwrap_or_default();
            let flags = self.with(&section).map_err(|mistake| file.invalid(mistake))?;
            let answers = section.answers().map_err(|mistake| file.invalid(mistake))?;
            requests.push(Request::new(flags.wish(table)?, answers));
        }
        Ok((requests, content.view_answers().map_err(|mistake| file.invalid(mistake))?))
    }

    /// Records the declarations, so that the next command needs only the file.
    fn record(&self, migration: &str, file: &mut AnswerFile) -> Result<(), Failure> {
        let node_ids = self.node_ids.map(|(backfill, triggers)| format!("{backfill},{triggers}"));
        for (key, value) in [
            ("key", &self.key),
            ("created", &self.created),
            ("from", &self.from),
            ("zone", &self.zone),
            ("node-ids", &node_ids),
        ] {
            if let Some(value) = value {
                file.declare(migration, &[key], value)?;
            }
        }

        for (key, is_set) in
            [("key-order", self.key_order), ("never-leased", self.unleased.never_leased)]
        {
            if is_set {
                file.declare(migration, &[key], true)?;
            }
        }

        for column in &self.reference {
            file.declare(migration, &["columns", column], "reference")?;
        }
        self.roles.record(migration, file)
    }

    /// Returns the flags for one table, whose section has recorded these flags.
    fn with(&self, section: &Section) -> Result<Self, String> {
        let orders = [section.created.is_some(), section.from.is_some(), section.key_order];
        if orders.into_iter().filter(|is_set| *is_set).count() > 1 {
            return Err("a migration can have only one of created, from and key-order".into());
        }

        let node_ids = section.node_ids.as_deref().map(node_ids::pair).transpose();
        let mut flags = Self {
            key: section.key.clone(),
            created: section.created.clone(),
            from: section.from.clone(),
            key_order: section.key_order,
            node_ids: node_ids.map_err(|mistake| format!("node-ids: {mistake}"))?,
            ..self.clone()
        };
        flags.unleased.never_leased = section.never_leased;
        Ok(flags)
    }
}

/// Returns the answers about running migrations, from `roles` and from `file`.
pub(super) async fn answers_of_running(
    address: &str,
    migrations: &[String],
    roles: &Roles,
    file: &mut AnswerFile,
) -> Result<(Vec<(String, Answers)>, ViewAnswers), Failure> {
    check_one_table(migrations, !roles.is_empty())?;
    let names = migration_names(address, migrations).await?;
    for name in &names {
        roles.record(name, file)?;
    }

    let mut content = checked_content(address, &names, file).await?;
    let mut all = Vec::new();
    for name in names {
        let section = content.migration.remove(&name).unwrap_or_default();
        all.push((name, section.answers().map_err(|mistake| file.invalid(mistake))?));
    }
    Ok((all, content.view_answers().map_err(|mistake| file.invalid(mistake))?))
}

/// Fails if flags declare columns, and do not say for which of several tables.
fn check_one_table(tables: &[String], declares_columns: bool) -> Result<(), Failure> {
    if tables.len() > 1 && declares_columns {
        return Err(Failure::usage(
            "a flag cannot say whose ids a column holds, if there are several tables",
        )
        .tip("declare the column in the file of --answers, under its migration"));
    }
    Ok(())
}

async fn migration_names(address: &str, tables: &[String]) -> Result<Vec<String>, Failure> {
    let mut session = Session::connect(address).await.map_err(failure)?;
    let mut names = Vec::new();
    for table in tables {
        names.push(migration_name(&mut session, table).await.map_err(failure)?);
    }
    Ok(names)
}

/// Returns the file's answers. It may also have some for the migrations of another deployment, but a
/// misspelt name must not silently drop its declarations.
async fn checked_content(
    address: &str,
    names: &[String],
    file: &AnswerFile,
) -> Result<Content, Failure> {
    let content = file.content()?;
    for other in content.migration.keys().filter(|name| !names.contains(name)) {
        let mut session = Session::connect(address).await.map_err(failure)?;
        if !migration_name(&mut session, other).await.is_ok_and(|name| name == *other) {
            return Err(file
                .invalid(format!(
                    "it has answers for {other}, which is the name of no migration or table"
                ))
                .tip("correct that name, without a schema, or remove its answers"));
        }
    }
    Ok(content)
}
