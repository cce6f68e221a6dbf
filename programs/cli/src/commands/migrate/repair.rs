//! `idgen migrate repair`: prints the SQL that replaces ids stored as text.

use clap::Args;
use idgen::input::escaped;
use idgen_migrate::{Migration, Options};

use super::{failure, show};
use crate::exit::{self, Failure};

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Name of the migration
    name: String,
    /// The text column: TABLE.COLUMN, or TABLE.COLUMN:TYPE_COLUMN=VALUE if it is polymorphic
    column: String,
    /// A nullable text column of the same table, which receives the ids of deleted rows
    #[arg(long, value_name = "COLUMN")]
    spare: String,
    /// Print the SQL that restores the old ids, before a rollback
    #[arg(long)]
    undo: bool,
}

pub(super) async fn run(address: &str, arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { name, column, spare, undo } = arguments;
    let mut migration =
        Migration::open(address, name, Options::default()).await.map_err(failure)?;

    let found = match undo {
        true => migration.undo_repair_script(column, spare).await,
        false => migration.repair_script(column, spare).await,
    };
    let (script, warnings) = found.map_err(failure)?;

    for warning in &warnings {
        exit::note(&escaped(warning));
    }
    show::print(&script)
}
