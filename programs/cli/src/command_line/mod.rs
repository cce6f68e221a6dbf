//! Parses the command line, lays out the help, and explains mistakes in the arguments.

pub(crate) mod cli;
mod grammar;
mod help;
mod mistake;
mod neighbours;
