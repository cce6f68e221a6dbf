//! Lets `idgen-testkit` run the handles of `idgen`. The testkit cannot depend on that crate, because
//! the crates below it use the testkit for their own tests.

use std::boxed::Box;
use std::error::Error;
use std::sync::Arc;

use crate::clock::ScriptedClock;
use crate::generator::Generator;

/// A handle that can run on a scripted clock and a disk in memory.
#[diagnostic::on_unimplemented(note = "name a handle's type, as in `Machine<Ids<Snowflake>>`")]
pub trait Scriptable: Generator + Sized {
    /// What outlives a process.
    type Disk: Default;

    /// Opens a handle, as a new process would on a machine with this clock and disk.
    ///
    /// # Errors
    /// Returns an error if the scheme has no generator, or the store refuses the process.
    fn start_on(clock: Arc<ScriptedClock>, disk: &Self::Disk) -> Result<Self, Box<dyn Error>>;

    /// Does the work of the handle's background thread.
    fn keep(&self);

    /// Ends the handle and its clones, as a process does that exits normally.
    fn exit(&self);

    /// Ends the handle and its clones without writing to the disk.
    fn crash(&self);
}
