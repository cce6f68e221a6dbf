//! The `idgen` command: generates, inspects, converts and checks distributed unique ids.

mod command_line;
mod commands;
mod exit;
mod input;
mod leases;
mod output;
mod scheme;
mod text;

use std::process::ExitCode;

use clap::CommandFactory;

use command_line::cli::{Cli, Command};
use leases::folders;
use output::stdout;

fn main() -> ExitCode {
    let cli = Cli::from_arguments();
    cli.color.choice().write_global();

    let done = match &cli.command {
        Command::Generate(arguments) => commands::generate::run(arguments),
        Command::Inspect(arguments) => commands::inspect::run(arguments),
        #[cfg(feature = "serve")]
        Command::Serve(arguments) => commands::serve::run(arguments),
        #[cfg(not(feature = "serve"))]
        Command::InstalledServer { arguments } => commands::serve::run_installed(arguments),
        Command::Name(arguments) => commands::name::run(arguments),
        Command::Convert(arguments) => commands::convert::run(arguments),
        Command::Node(arguments) => commands::nodes::run(arguments),
        #[cfg(feature = "stores")]
        Command::Store(arguments) => commands::store::run(arguments),
        #[cfg(feature = "stores")]
        Command::Fleet(arguments) => commands::fleet::run(arguments),
        #[cfg(feature = "stores")]
        Command::Sequence(arguments) => commands::sequence::run(arguments),
        #[cfg(unix)]
        Command::Torture(arguments) => commands::torture::run(arguments),
        #[cfg(unix)]
        Command::TortureWorker(arguments) => commands::torture::run_worker(arguments),
        Command::Plan(arguments) => commands::plan::run(arguments),
        Command::Public(action) => commands::public::run(action),
        Command::Range(arguments) => commands::range::run(arguments),
        Command::Schemes(arguments) => commands::schemes::run(arguments),
        #[cfg(feature = "migrate")]
        Command::Migrate(arguments) => commands::migrate::run(arguments),
        #[cfg(not(feature = "migrate"))]
        Command::Missing(_) => Err(exit::Failure::usage(
            "this build of idgen does not include `fleet`, `migrate`, `sequence` and `store`, \
             which need database clients",
        )
        .tip(exit::INSTALL_FULL_BUILD)),
        Command::Sql(arguments) => commands::sql::run(arguments),
        Command::Validate(arguments) => commands::validate::run(arguments),
        Command::Verify(arguments) => commands::verify::run(arguments),
        Command::Bench(arguments) => commands::bench::run(arguments),
        #[cfg(feature = "man")]
        Command::Man(arguments) => commands::man::run(arguments, Cli::command()),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "idgen", &mut script);
            stdout::print(script)
        }
    };

    #[cfg(feature = "stores")]
    idgen::store::quit_idle_connections();
    folders::finish();
    exit::code(done)
}
