//! The program `idgen-server`, which is the same as `idgen serve`.

use std::process::ExitCode;

use clap::Parser;

/// Serve ids and number ranges over HTTP and the Redis protocol.
#[derive(Parser)]
#[command(name = "idgen-server", version, after_help = idgen_server::EXAMPLES)]
struct Cli {
    #[command(flatten)]
    arguments: idgen_server::Arguments,
}

fn main() -> ExitCode {
    let (message, is_usage) = match Cli::try_parse() {
        Ok(cli) => match idgen_server::run(&cli.arguments) {
            Ok(()) => return ExitCode::SUCCESS,
            Err(error) => (format!("error: {error}"), error.is_usage()),
        },
        Err(help) if !help.use_stderr() => help.exit(),
        Err(error) => (error.to_string(), true),
    };

    // The message may quote an argument or a variable that is an address.
    let message = idgen::lease::folder_name::without_passwords(&message, std::env::args_os());
    message.lines().for_each(|line| eprintln!("{}", idgen::input::escaped(line)));
    ExitCode::from(if is_usage { 2 } else { 1 })
}
