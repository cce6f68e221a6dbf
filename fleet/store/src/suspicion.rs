//! Records a *suspicion* that the server was recovered from a backup.
//!
//! Such a recovery can look the same as a failover that lost nothing. With `durable=true`,
//! sequences continue in either case, so an operator has to be told. The first write after the
//! event opens a note, and each starting process warns until `idgen store recover` closes it.
//! Server restarts leave the note as it is.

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
