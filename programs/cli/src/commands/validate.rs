//! `idgen validate`: lists every error in a configuration file, or describes its scheme.

use std::io::Write;
use std::path::PathBuf;

use clap::Args;
use idgen::blueprint::Blueprint;
use idgen::config::validate_config;
use serde_json::json;

use crate::commands::schemes::describe;
use crate::exit::{Failure, note};
use crate::input::configuration_text;
use crate::output::stdout;
use crate::text::count::counted;

pub(crate) const EXAMPLES: &str = "\
A configuration file selects a scheme and sets how to generate its ids:

  [scheme]
  name = \"orders\"
  layout = \"41:5:5:12\"              # or like = \"snowflake\"
  epoch = \"2020-01-01T00:00:00Z\"
  tick = \"1ms\"

  [generator]
  node = 7

Exit codes:
  0  no errors
  1  the file has errors
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// The TOML file
    pub(crate) file: PathBuf,
    /// Print the errors as a JSON list
    #[arg(long)]
    pub(crate) json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let shown = arguments.file.display();
    let text = configuration_text(&arguments.file)?;
    let mut out = stdout::Lines::report().styled();
    let config = validate_config(&text);

    if let Ok(config) = &config
        && config.entry().is_none()
        && let Ok(blueprint) = Blueprint::new(config.scheme)
    {
        blueprint.warnings().iter().for_each(|warning| note(warning));
    }

    if let Ok(config) = &config
        && config.settings.max_drift.is_some()
        && config.scheme.timebase.is_none()
    {
        let name = config.scheme.name;
        note(&format!("max-drift has no effect, because {name} ids have no timestamp; omit it"));
    }

    match config {
        Ok(_) if arguments.json => Ok(writeln!(out, "[]")?),
        Ok(config) => {
            let node = config.settings.node.map_or("not set".into(), |node| node.to_string());
            writeln!(out, "{}: no errors\n\n{}", config.scheme.name, describe(&config.scheme))?;
            if let Some(both) = config.succession {
                let old = both.predecessor().scheme.name;
                writeln!(out, "  follows     {old}, from {}", both.change())?;
            }
            if config.settings.spread {
                writeln!(out, "  spread      on")?;
            }
            Ok(writeln!(out, "  node id     {node}")?)
        }
        Err(_) if is_for_server(&text) => match (server_fault(arguments), arguments.json) {
            (None, true) => Ok(writeln!(out, "[]")?),
            (None, false) => Ok(writeln!(
                out,
                "{shown}: no errors; this is a settings file for `idgen serve --config`"
            )?),
            (Some(fault), _) => Err(Failure::Data(fault)),
        },
        Err(error) if arguments.json => {
            writeln!(out, "{:#}", json!(error.faults()))?;
            Err(Failure::Reported)
        }
        Err(error) => {
            let faults = counted(error.faults().len() as u64, "error");
            Err(Failure::Data(format!("{faults} in {shown}:\n{error}")))
        }
    }
}

/// Returns whether every table in the file belongs to the server's settings.
fn is_for_server(text: &str) -> bool {
    const TABLES: [&str; 5] = ["limits", "tokens", "anonymous", "tls", "sequences"];
    let mut tables = text.lines().filter_map(|line| line.trim().strip_prefix('[')).peekable();
    tables.peek().is_some()
        && tables.all(|table| TABLES.iter().any(|name| table.trim().starts_with(name)))
}

fn server_fault(Arguments { file, .. }: &Arguments) -> Option<String> {
    #[cfg(feature = "serve")]
    return idgen_server::check_file(file).err().map(|error| error.to_string());
    #[cfg(not(feature = "serve"))]
    Some(format!(
        "{} is a server settings file, which this build cannot check; {}",
        file.display(),
        crate::exit::INSTALL_FULL_BUILD
    ))
}
