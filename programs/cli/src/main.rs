//! The `idgen` command: generates, inspects, converts and checks distributed unique ids.

mod age;
mod arguments;
mod backdated;
mod bench;
mod choice;
mod cli;
mod convert;
mod count;
mod data;
mod errors;
mod exit;
mod file;
#[cfg(feature = "stores")]
mod fleet;
mod folders;
mod generate;
mod grammar;
mod help;
mod input;
mod inspect;
#[cfg(feature = "man")]
mod man;
#[cfg(feature = "migrate")]
mod migrate;
mod name;
mod namespace;
mod neighbours;
mod nodes;
mod notes;
mod paint;
mod plan;
mod plausible;
mod progress;
mod public;
mod range;
mod rounding;
mod rows;
mod schemes;
#[cfg(feature = "stores")]
mod sequence;
mod serve;
#[cfg(all(unix, feature = "stores"))]
mod signals;
mod spelling;
mod sql;
mod state;
mod stdout;
#[cfg(feature = "stores")]
mod store;
mod table;
#[cfg(feature = "stores")]
mod terminal;
mod times;
#[cfg(unix)]
mod torture;
mod unleased;
mod validate;
mod verify;
mod width;

use std::process::ExitCode;

use clap::CommandFactory;

use cli::{Cli, Command};

fn main() -> ExitCode {
    let cli = Cli::from_arguments();
    cli.color.choice().write_global();

    let done = match &cli.command {
        Command::Generate(arguments) => generate::run(arguments),
        Command::Inspect(arguments) => inspect::run(arguments),
        #[cfg(feature = "serve")]
        Command::Serve(arguments) => serve::run(arguments),
        #[cfg(not(feature = "serve"))]
        Command::InstalledServer { arguments } => serve::run_installed(arguments),
        Command::Name(arguments) => name::run(arguments),
        Command::Convert(arguments) => convert::run(arguments),
        Command::Node(arguments) => nodes::run(arguments),
        #[cfg(feature = "stores")]
        Command::Store(arguments) => store::run(arguments),
        #[cfg(feature = "stores")]
        Command::Fleet(arguments) => fleet::run(arguments),
        #[cfg(feature = "stores")]
        Command::Sequence(arguments) => sequence::run(arguments),
        #[cfg(unix)]
        Command::Torture(arguments) => torture::run(arguments),
        #[cfg(unix)]
        Command::TortureWorker(arguments) => torture::run_worker(arguments),
        Command::Plan(arguments) => plan::run(arguments),
        Command::Public(action) => public::run(action),
        Command::Range(arguments) => range::run(arguments),
        Command::Schemes(arguments) => schemes::run(arguments),
        #[cfg(feature = "migrate")]
        Command::Migrate(arguments) => migrate::run(arguments),
        #[cfg(not(feature = "migrate"))]
        Command::Missing(_) => Err(exit::Failure::usage(
            "this build of idgen does not include `fleet`, `migrate`, `sequence` and `store`, \
             which need database clients",
        )
        .tip(exit::INSTALL_FULL_BUILD)),
        Command::Sql(arguments) => sql::run(arguments),
        Command::Validate(arguments) => validate::run(arguments),
        Command::Verify(arguments) => verify::run(arguments),
        Command::Bench(arguments) => bench::run(arguments),
        #[cfg(feature = "man")]
        Command::Man(arguments) => man::run(arguments, Cli::command()),
        Command::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "idgen", &mut script);
            stdout::print(script)
        }
    };

    folders::note_lockouts();
    exit::code(done)
}
