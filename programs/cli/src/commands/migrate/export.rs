//! `idgen migrate export`: writes the old and the new id of every row as CSV.

use std::io::{self, BufWriter, IsTerminal, Write};
use std::path::PathBuf;

use clap::Args;
use idgen::input::escaped;
use idgen_migrate::{Error, Migration};

use super::failure;
use crate::exit::{self, Failure};
use crate::output::file::{Whole, cannot_write, has_content};
use crate::output::stdout;

#[derive(Args, Debug)]
pub(super) struct Arguments {
    /// Name of the migration
    pub(super) name: String,
    /// Write to this file. It must be new or empty, and appears only once the export is complete
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Write each id as ="ID", so that a spreadsheet neither rounds it nor runs it as a formula
    #[arg(long)]
    spreadsheet: bool,
}

pub(super) async fn run(migration: &mut Migration, arguments: &Arguments) -> Result<(), Failure> {
    let written = if let Some(path) = &arguments.output {
        // Even an earlier export may be the only copy of its pairs, for example after a rollback.
        if has_content(path) {
            let what = format!("--output would overwrite {}", path.display());
            return Err(Failure::usage(what).tip("choose another file for --output"));
        }

        let mut file = Whole::create(path)?;
        let written = write_pairs(migration, &mut file, arguments, cannot_write(path)).await?;
        file.keep()?;
        written
    } else {
        let mut out = BufWriter::new(stdout::Lines::new());
        write_pairs(migration, &mut out, arguments, Failure::from).await?
    };

    exit::note(&written);
    if !arguments.spreadsheet {
        exit::note(
            "spreadsheets round numbers to 15 digits and evaluate keys such as =1+1; if you will \
             open this file in one, pass --spreadsheet",
        );
    }
    Ok(())
}

/// Writes the old and the new id of every row. Returns a message that says how many were written.
async fn write_pairs(
    migration: &mut Migration,
    out: &mut (dyn Write + Send),
    arguments: &Arguments,
    write_failure: impl Fn(io::Error) -> Failure,
) -> Result<String, Failure> {
    // The header line is written together with the first pair, so that nothing is written if the
    // export is refused. Excel needs the byte-order mark to read UTF-8.
    let mut title = if arguments.spreadsheet { "\u{feff}old,new\n" } else { "old,new\n" };
    let field = if arguments.spreadsheet { text_cell } else { field };
    let is_shown = arguments.output.is_none() && io::stdout().is_terminal();
    let field = |id: &str| if is_shown { field(&escaped(id)) } else { field(id) };

    let mut pairs = 0_u64;
    let mut write_error = None;
    let mut each = |old: String, new: String| {
        match writeln!(out, "{}{},{}", std::mem::take(&mut title), field(&old), field(&new)) {
            Ok(()) => pairs += 1,
            Err(error) => {
                write_error = Some(error);
                return Err(Error::Kept("a pair was not written".into()));
            }
        }
        Ok(())
    };

    let left_out = migration.export(&mut each).await;
    if let Some(error) = write_error {
        return Err(write_failure(error));
    }
    let left_out = left_out.map_err(failure)?;
    out.write_all(title.as_bytes()).and_then(|()| out.flush()).map_err(write_failure)?;

    let written = match pairs {
        1 => "1 pair was written".into(),
        _ => format!("{pairs} pairs were written"),
    };
    Ok(match left_out {
        0 => written,
        1 => format!("{written}; 1 row lacks one of the two ids and was left out"),
        _ => format!("{written}; {left_out} rows lack one of the two ids and were left out"),
    })
}

/// Formats a CSV field, with quotes if it needs them.
fn field(text: &str) -> String {
    if text.contains([',', '"', '\n', '\r']) { quoted(text) } else { text.into() }
}

/// Formats `text` as a CSV field that contains a formula, such as `="123"`. A spreadsheet then
/// shows the text unchanged.
fn text_cell(text: &str) -> String {
    /// The most characters in one string literal. Excel allows 255 UTF-16 code units, and one
    /// character can take two.
    const LONGEST_LITERAL: usize = 127;

    // Keep semicolons and tabs out of literals: some spreadsheets treat them as separators, and
    // would begin a new cell there.
    let is_literal = |character: &char| !character.is_ascii_control() && *character != ';';
    let characters: Vec<_> = text.chars().collect();
    let runs = characters.chunk_by(|one, next| is_literal(one) && is_literal(next));
    let parts = runs.flat_map(|run| run.chunks(LONGEST_LITERAL)).map(|part| match part {
        [other] if !is_literal(other) => format!("CHAR({})", u32::from(*other)),
        _ => quoted(&String::from_iter(part)),
    });

    let formula = parts.collect::<Vec<_>>().join("&");
    if text.is_empty() { String::new() } else { field(&format!("={formula}")) }
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\"\""))
}
