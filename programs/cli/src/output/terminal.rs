//! Prompts the operator on the terminal.

use std::io::{self, IsTerminal, Write};

use idgen::input::escaped;

use crate::exit::Failure;

#[cfg(feature = "stores")]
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

/// Asks the operator to confirm `what` by typing `name`, before a step that cannot be undone. Without
/// a terminal, fails with `tip`.
#[cfg(feature = "migrate")]
pub(crate) fn confirm_by_name(name: &str, what: &str, tip: &str) -> Result<(), Failure> {
    // Standard error may go through `tee`, because operators keep a log of a migration.
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(escaped(what)).tip(tip));
    }
    if ask(&format!("note: {what}. Type {name} to continue:"))? != name {
        return Err(Failure::Data("nothing has changed".into()));
    }
    Ok(())
}

#[cfg(feature = "stores")]
pub(crate) fn agrees(question: &str) -> Result<bool, Failure> {
    Ok(["y", "yes"].contains(&&*ask(&format!("{question} [y/N]"))?.to_lowercase()))
}
