//! `idgen migrate rename` and `forget`: the steps after the last phase.

use clap::Args;
use clap::builder::PossibleValuesParser;
use idgen::input::escaped;
use idgen_migrate::{Check, Migration, Options};

use super::roles::Roles;
use super::{confirm, failure, show, with_operator};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct Rename {
    /// Name of the migration
    name: String,
    /// Print the SQL without running it
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation
    #[arg(short, long)]
    yes: bool,
    /// Continue even if this check fails; can be repeated
    #[arg(long, value_name = "CHECK", value_parser = PossibleValuesParser::new(Check::OF_RENAME))]
    accept: Vec<String>,
}

#[derive(Args, Debug)]
pub(super) struct Forget {
    /// Name of the migration
    name: String,
    /// Also drop the table and the view that map old to new ids, unless a column still needs them
    #[arg(long)]
    drop_mapping: bool,
    /// Withdraw a column's --keep-old-ids, because nothing needs its old ids any more; can be
    /// repeated
    #[arg(long, value_name = "COLUMN", requires = "drop_mapping")]
    withdraw: Vec<String>,
    /// Declare a --text-reference even if it seems to hold ids of another table
    #[arg(long, value_name = "CHECK", requires = "text_reference", value_parser = ["types"])]
    accept: Vec<String>,
    /// Skip the confirmation before the mapping is dropped
    #[arg(short, long)]
    yes: bool,
    #[command(flatten)]
    roles: Roles,
}

pub(super) async fn rename(address: &str, arguments: &Rename) -> Result<(), Failure> {
    let options =
        with_operator(Options { accepted: arguments.accept.clone(), ..Options::default() });
    let mut migration =
        Migration::open(address, &arguments.name, options).await.map_err(failure)?;

    let steps = migration.steps_to_rename().map_err(failure)?;
    if arguments.dry_run {
        return show::steps(migration.phase().name(), "renamed", &steps);
    }

    let key = migration.plan().key();
    let old = key.column.name.clone();
    let new = key.new.clone();
    let what = format!(
        "after {new} is renamed to {old}, every query that uses the new column names will fail"
    );
    confirm(&arguments.name, &what, arguments.yes)?;

    migration.rename().await.map_err(failure)?;
    exit::note(&format!(
        "renamed {new} to {old}; the columns that reference it have their old names too"
    ));
    Ok(())
}

/// Prints the names of the view and the table that map old ids to new ids, if they exist and the
/// operator may read them.
pub(super) async fn note_mapping(migration: &mut Migration, json: bool) {
    if !json && let Ok(Some(view)) = migration.lookup().await {
        exit::note(&format!("apps can look up the new_id of each old_id in the view {view}"));
    }
    if !json && let Ok(Some(table)) = migration.mapping().await {
        exit::note(&format!("the table {table} maps each old_id to its new_id"));
        exit::note(
            "to restore the old column names, run `idgen migrate rename` before `idgen migrate \
             forget`",
        );
    }
}

pub(super) async fn forget(address: &str, arguments: &Forget) -> Result<(), Failure> {
    let name = &arguments.name;
    let options =
        with_operator(Options { accepted: arguments.accept.clone(), ..Options::default() });
    let mut migration = Migration::open(address, name, options).await.map_err(failure)?;

    let mapping = migration.mapping().await.map_err(failure)?;
    if arguments.drop_mapping && mapping.is_some() {
        let what =
            format!("dropping the mapping of {name} makes its old ids lead nowhere, for good");
        confirm(name, &what, arguments.yes)?;
    }

    arguments.roles.declare(&mut migration).await?;
    if arguments.drop_mapping {
        for column in &arguments.withdraw {
            migration.withdraw(column).await.map_err(failure)?;
        }
        return migration.forget_with_mapping().await.map_err(failure);
    }

    // The mapping stays, so not even a failed search stops the command.
    let unrepaired = migration.unrepaired_columns().await.unwrap_or_default();
    unrepaired.iter().for_each(|warning| exit::note(&escaped(warning)));

    // For compatibility, ignore an error: the view is broken if an earlier release of idgen ran the
    // last phase.
    let lookup = migration.lookup().await.ok().flatten();
    migration.forget().await.map_err(failure)?;

    if let Some(table) = mapping {
        let with =
            lookup.map(|view| format!(", together with the view {view}")).unwrap_or_default();
        exit::note(&format!(
            "the table {table} still maps old ids to new ids; drop it when you no longer need \
             it{with}"
        ));
    }
    Ok(())
}
