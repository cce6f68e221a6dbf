//! Prompts the operator on the terminal.

use std::io::{self, IsTerminal, Write};

use idgen::input::escaped;

use crate::exit::Failure;

pub(crate) fn has_terminal() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Prints a question, and reads the answer. Fails if the input ends first.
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
