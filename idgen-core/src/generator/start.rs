//! How a new generator gets its first window.
//!
//! A generator with a static node id starts at now + drift + 1 tick, and the builder waits until
//! then. The previous process with that node id may have issued ids for ticks up to now + drift.

use crate::Window;

/// The first window of a new generator: the range of ticks in which it may issue ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    /// The window for a static node id. It has no end. It begins far enough ahead of the clock to
    /// skip all ticks that an earlier process with this node id could have used. If the clock is
    /// set back between the two processes, ids can repeat.
    #[default]
    Static,
    /// A window that was granted for the node id, usually by a store.
    Granted(Window),
    /// No window. The generator issues no ids until you grant a window to its [`Line`](crate::Line),
    /// the counter from which it draws ids.
    Nothing,
}
