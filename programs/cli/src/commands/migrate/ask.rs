//! Asks the operator before a step that cannot be undone.

use std::io::{self, IsTerminal, Write};

use idgen::input::escaped;

use crate::exit::Failure;

/// Asks the operator to confirm `what` by typing the migration's name, unless `--yes` was passed.
/// Call this before changing anything.
pub(super) fn confirm(name: &str, what: &str, yes: bool) -> Result<(), Failure> {
    if yes { Ok(()) } else { for_name(name, what, "use --yes to confirm") }
}

/// Asks the operator to confirm `what` by typing `name`. Without a terminal, fails with `tip`.
pub(super) fn for_name(name: &str, what: &str, tip: &str) -> Result<(), Failure> {
    if !io::stdin().is_terminal() {
        return Err(Failure::usage(escaped(what)).tip(tip));
    }

    write!(anstream::stderr(), "note: {}. Type {} to continue: ", escaped(what), escaped(name))?;
    let mut answer = String::new();
    io::stdin().read_line(&mut answer)?;
    if answer.trim() == name { Ok(()) } else { Err(Failure::Data("nothing was done".into())) }
}
