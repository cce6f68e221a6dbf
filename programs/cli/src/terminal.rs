//! Asks the operator on the terminal.

use std::io::{self, IsTerminal, Write};

use idgen::input::escaped;

use crate::exit::Failure;

pub(crate) fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks on the terminal. The end of the input ends the command.
pub(crate) fn ask(question: &str) -> Result<String, Failure> {
    write!(anstream::stderr(), "{} ", escaped(question))?;
    let mut answer = String::new();
    match io::stdin().read_line(&mut answer)? {
        0 => Err(Failure::Data("nothing has changed".into())),
        _ => Ok(answer.trim().into()),
    }
}

pub(crate) fn agrees(question: &str) -> Result<bool, Failure> {
    Ok(["y", "yes"].contains(&&*ask(&format!("{question} [y/N]"))?.to_lowercase()))
}
