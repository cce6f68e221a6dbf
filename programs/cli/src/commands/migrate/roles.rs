//! The flags that say what a column without a foreign key holds, if the migration leaves it alone.

use clap::Args;
use idgen_migrate::Migration;
use idgen_migrate::plan::{Links, Role};

use super::answers::AnswerFile;
use super::failure;
use crate::exit::Failure;

#[derive(Args, Clone, Debug)]
pub(super) struct Roles {
    /// Declare that a column holds no ids of this table: TABLE.COLUMN, or
    /// TABLE.COLUMN:TYPE_COLUMN=VALUE for one type of a polymorphic column. TABLE can be *; can be
    /// repeated
    #[arg(long, value_name = "COLUMN")]
    dismiss: Vec<String>,
    /// Declare that a text column holds ids of this table, which you will replace with `idgen
    /// migrate repair`. Write it as for --dismiss; can be repeated
    #[arg(long, value_name = "COLUMN")]
    text_reference: Vec<String>,
    /// Declare that a column keeps its old ids, as in a history table or in JSON, and so needs the
    /// mapping. Write it as for --dismiss; can be repeated
    #[arg(long, value_name = "COLUMN")]
    keep_old_ids: Vec<String>,
}

impl Roles {
    /// The ids of these flags, for a flag that conflicts with them.
    pub(super) const FLAGS: [&str; 3] = ["dismiss", "text_reference", "keep_old_ids"];

    pub(super) fn add_to(&self, links: Links) -> Result<Links, Failure> {
        Ok(self.all()?.into_iter().fold(links, |links, (column, role)| links.role(column, role)))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.dismiss.is_empty() && self.text_reference.is_empty() && self.keep_old_ids.is_empty()
    }

    /// Records the declarations in a file of answers.
    pub(super) fn record(&self, migration: &str, file: &mut AnswerFile) -> Result<(), Failure> {
        for (columns, answer) in [
            (&self.dismiss, "dismiss"),
            (&self.text_reference, "text-reference"),
            (&self.keep_old_ids, "keep-old-ids"),
        ] {
            for column in columns {
                file.declare(migration, &["columns", column], answer)?;
            }
        }
        Ok(())
    }

    /// Records the declarations in a running migration.
    pub(super) async fn declare(&self, migration: &mut Migration) -> Result<(), Failure> {
        for (column, role) in self.all()? {
            migration.declare(column, role).await.map_err(failure)?;
        }
        Ok(())
    }

    /// Lists the declarations. Fails if two of them contradict each other.
    fn all(&self) -> Result<Vec<(&str, Role)>, Failure> {
        let mut all = Vec::new();
        for (columns, role) in [
            (&self.dismiss, Role::NoIds),
            (&self.text_reference, Role::TextReference),
            (&self.keep_old_ids, Role::OldIds),
        ] {
            for column in columns {
                if all.iter().any(|&(other, other_role)| other == column && other_role != role) {
                    return Err(Failure::usage(format!("{column} has two different declarations"))
                        .tip("pass only one of --dismiss, --text-reference and --keep-old-ids"));
                }
                all.push((column.as_str(), role));
            }
        }
        Ok(all)
    }
}
