//! `idgen man`: writes the manual pages that `scripts/package` puts into packages.

use std::path::{Path, PathBuf};
use std::{env, fs};

use clap::{Args, Command};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use idgen::UnixTime;
use idgen::clock::{Clock, SystemClock};

use crate::exit::Failure;

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Folder for the pages: one for the command, and one for each subcommand
    folder: PathBuf,
}

pub(crate) fn run(arguments: &Arguments, command: Command) -> Result<(), Failure> {
    fs::create_dir_all(&arguments.folder)?;
    let mut command = command.disable_help_subcommand(true);
    command.build();
    write_pages(&command, &arguments.folder)
}

/// Writes the pages of a command and its subcommands.
fn write_pages(command: &Command, folder: &Path) -> Result<(), Failure> {
    let source = concat!("idgen ", env!("CARGO_PKG_VERSION"));
    let man = Man::new(command.clone()).date(date()).source(source).manual("User Commands");
    fs::write(folder.join(man.get_filename()), page(command, &man)?)?;

    let shown = command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set());
    shown.into_iter().try_for_each(|subcommand| write_pages(subcommand, folder))
}

/// Returns the date for the pages: today, unless a package build sets `SOURCE_DATE_EPOCH`.
fn date() -> String {
    let set = env::var("SOURCE_DATE_EPOCH").ok().and_then(|seconds| seconds.parse().ok());
    let time = set.map_or_else(|| SystemClock.wall(), UnixTime::from_seconds);
    time.to_string().chars().take("2026-01-01".len()).collect()
}

/// Renders a page with `clap_mangen`. We render the text after the options ourselves, because
/// `clap_mangen` would join the lines of the examples into one paragraph.
fn page(command: &Command, man: &Man) -> Result<Vec<u8>, Failure> {
    let mut page = Vec::new();
    man.render_title(&mut page)?;
    man.render_name_section(&mut page)?;
    man.render_synopsis_section(&mut page)?;
    man.render_description_section(&mut page)?;
    man.render_options_section(&mut page)?;

    if command.get_subcommands().any(|subcommand| !subcommand.is_hide_set()) {
        man.render_subcommands_section(&mut page)?;
    }
    if let Some(text) = command.get_after_long_help().or_else(|| command.get_after_help()) {
        after_help(&text.to_string()).to_writer(&mut page)?;
    }
    Ok(page)
}

/// Converts the help text that follows the options into the sections EXAMPLES, EXIT STATUS and
/// NOTES. The text is split at empty lines, and the first words of each block decide its section.
fn after_help(text: &str) -> Roff {
    let mut roff = Roff::new();
    let mut last = "";

    for block in text.split("\n\n") {
        let (heading, block) = match block.split_once(':') {
            Some(("Examples", examples)) => ("EXAMPLES", examples),
            Some(("Exit codes", codes)) => ("EXIT STATUS", codes),
            _ => ("NOTES", block),
        };

        let control = if heading == last { "PP" } else { "SH" };
        roff.control(control, (heading != last).then_some(heading));
        last = heading;

        // Indented lines are commands or the content of a file, so they keep their line breaks.
        let literal = block.trim_start_matches('\n').starts_with(' ') && block.contains('\n');
        if literal {
            roff.control("nf", []);
        }
        for line in block.lines().filter(|line| !line.is_empty()) {
            roff.text([roman(if literal { line } else { line.trim() })]);
        }
        if literal {
            roff.control("fi", []);
        }
    }
    roff
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::command_line::cli::Cli;

    #[test]
    fn every_subcommand_has_a_page() {
        let folder = tempfile::tempdir().unwrap();
        run(&Arguments { folder: folder.path().join("man1") }, Cli::command()).unwrap();
        let read = |name: &str| fs::read_to_string(folder.path().join("man1").join(name)).unwrap();
        for subcommand in Cli::command().get_subcommands().filter(|one| !one.is_hide_set()) {
            let page = read(&format!("idgen-{}.1", subcommand.get_name()));
            assert!(page.contains(".SH NAME"), "{}", subcommand.get_name());
        }
        assert!(read("idgen.1").contains("idgen\\-generate(1)"));
        assert!(!read("idgen.1").contains("torture\\-worker"));
    }

    #[test]
    fn examples_keep_their_lines() {
        let text = "Examples:\n  idgen generate\n  idgen sql\n\nA note.\n\nExit codes: 0 success";
        let page = ".SH EXAMPLES\n.nf\n  idgen generate\n  idgen sql\n.fi\n\
                    .SH NOTES\nA note.\n.SH \"EXIT STATUS\"\n0 success\n";
        assert_eq!(after_help(text).to_roff(), page);
    }
}
