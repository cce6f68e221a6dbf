//! `idgen migrate repair`: prints the SQL that replaces ids stored as text.

use clap::Args;
use idgen::input::escaped;
use idgen_migrate::plan::Role;
use idgen_migrate::{Error, Migration, Options};

use super::{failure, show, with_operator};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Name of the migration
    name: String,
    /// The text reference, as it was declared: TABLE.COLUMN or TABLE.COLUMN:TYPE_COLUMN=VALUE
    column: String,
    /// First declare that the column holds ids of this table, as --text-reference does
    #[arg(long)]
    declare: bool,
    /// Declare the column even if it seems to hold ids of another table
    #[arg(long, value_name = "CHECK", requires = "declare", value_parser = ["types"])]
    accept: Vec<String>,
    /// A nullable text column of the same table, which receives the ids of deleted rows. Without
    /// it, those ids stay in the column
    #[arg(long, value_name = "COLUMN")]
    spare: Option<String>,
    /// Print the SQL that restores the old ids, before a rollback
    #[arg(long)]
    undo: bool,
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let (script, warnings) = script(address, arguments).await?;
    for warning in &warnings {
        exit::note(&escaped(warning));
    }
    show::print(&script)
}

/// Returns the script and its warnings.
async fn script(address: &str, arguments: &Arguments) -> Result<(String, Vec<String>), Failure> {
    let Arguments { name, column, declare, accept, spare, undo } = arguments;
    let spare = spare.as_deref();
    let options = with_operator(Options { accepted: accept.clone(), ..Options::default() });

    let mut migration = match Migration::open(address, name, options.clone()).await {
        Err(Error::Unknown { .. }) => {
            let found = async {
                if *declare {
                    Migration::declare_text_reference_after_forget(address, name, column, &options)
                        .await?;
                }
                Migration::repair_script_after_forget(address, name, column, spare).await
            };
            return match found.await {
                Ok(_) | Err(Error::Kept(_)) if *undo => Err(Failure::usage(escaped(&format!(
                    "{name} has ended, so its old ids would match no row; keep the new ids"
                )))),
                // This has the exit code of any other name that leads to no migration.
                Err(Error::Kept(why)) => Err(Failure::usage(escaped(&why))),
                found => found.map_err(failure),
            };
        }
        opened => opened.map_err(failure)?,
    };

    if *declare {
        migration.declare(column, Role::TextReference).await.map_err(failure)?;
    }
    let found = match undo {
        false => migration.repair_script(column, spare).await,
        true => migration.undo_repair_script(column, spare).await,
    };
    found.map_err(failure)
}
