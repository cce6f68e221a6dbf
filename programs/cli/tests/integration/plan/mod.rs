//! `idgen plan`, run as a user runs it.

mod figures;
mod loads;
mod output;
mod run;
mod setup;
mod successor;
