//! The note of a *suspicion*: the server may have been recovered from a backup, but a failover that
//! lost nothing would look the same.
//!
//! With `durable=true`, sequences go on. So the first write after the event opens the note, and each
//! starting process warns until `idgen store recover` closes it. Restarts leave the note as it is.

/// The key of the note.
pub(crate) const KEY: &str = "suspicion";

/// The strings of the note, in which 1 is the format.
pub(crate) const OPEN: &str = "1.open";
pub(crate) const CLOSED: &str = "1.closed";

pub(crate) const FACT: &str = "the server was promoted, and does not show that it had a stream from its \
    primary; if it comes from a backup or an archive, numbers can repeat";

/// The command `store recover` follows this text.
pub(crate) const REMEDY: &str =
    "to recover, or to declare with --nothing-was-lost that it has every write, run";
