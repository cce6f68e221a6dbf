//! The errors of named sequences.

use core::fmt;
use core::time::Duration;
use std::path::PathBuf;
use std::sync::Arc;

use idgen_core::UnixTime;

use crate::stride::Stride;

/// Why a call failed. Only [`Unavailable`](Self::Unavailable) and [`NoneFree`](Self::NoneFree) are
/// worth retrying.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The text cannot name a sequence: see [`check_name`](crate::check_name).
    #[error("the name of a sequence {why}")]
    BadName {
        /// The rule that the name breaks.
        why: String,
    },
    /// A count, a number or a stride is out of range, or does not suit the sequence.
    #[error("{why}")]
    BadValue {
        /// The value, and what is allowed.
        why: String,
    },
    /// The store has no sequence of this name.
    #[error("there is no sequence '{name}'; create it with `idgen sequence create`")]
    Unknown {
        /// The sequence.
        name: String,
    },
    /// A sequence of this name exists already.
    #[error("the sequence '{name}' exists already; move it with `idgen sequence set`")]
    Exists {
        /// The sequence.
        name: String,
    },
    /// The caller tried to set a sequence that is not stopped to a number that may have been issued already.
    #[error(
        "the sequence '{name}' cannot go back, since numbers would repeat; use {least} or more"
    )]
    Backwards {
        /// The sequence.
        name: String,
        /// The smallest next number that is accepted.
        least: u64,
    },
    /// The caller tried to set a stopped sequence to a number that may have been issued. The
    /// error names no better number, because the store does not know one.
    #[error(
        "the sequence '{name}' is stopped, because {loss}, and this number is too low; the store \
         cannot tell which numbers are safe, so find the greatest issued number in your data, and \
         add a wide margin for numbers that were reserved but not used; then {}",
        loss.remedy()
    )]
    TooLow {
        /// The sequence.
        name: String,
        /// Why the sequence is stopped.
        loss: Loss,
    },
    /// The new stride has numbers that the old stride leaves to other stores. See
    /// [`Sequences::change_stride`](crate::Sequences::change_stride).
    #[error(
        "the sequence '{name}' has the stride {old}, and another site may have issued numbers of \
         {wanted}; to change it, choose one number above the greatest that any site has reserved \
         or will reserve before its own change, and set every site to that number and its new \
         stride with `idgen sequence set --stride {wanted} --change-stride` (over HTTP: change_stride=true)"
    )]
    WiderStride {
        /// The sequence.
        name: String,
        /// The recorded stride.
        old: Stride,
        /// The stride that the caller asked for.
        wanted: Stride,
    },
    /// The store has no sequence of this name, but the machine's state folder has. See
    /// [`Sequences::after_folder`](crate::Sequences::after_folder).
    #[error(
        "the sequence '{name}' is in the folder {}, so a new one in this store would repeat its \
         numbers; move the folder's records with `idgen store move {} URL`; or stop the folder's \
         programs, and continue {} with `idgen sequence set`; or, if the two sequences are \
         unrelated, run `idgen sequence create --unrelated`",
        folder.display(),
        idgen_lease::shell::quoted(&folder.to_string_lossy()),
        next.map_or("above all numbers that they issued".into(), |next| format!("at their next number, {next},"))
    )]
    InFolder {
        /// The sequence.
        name: String,
        /// The state folder.
        folder: PathBuf,
        /// The first number that the folder has not reserved; `None` if it may have lost writes.
        next: Option<u64>,
    },
    /// Too few numbers are left below the limit.
    #[error("the sequence '{name}' has too few numbers left up to its limit of {limit}")]
    Exhausted {
        /// The sequence.
        name: String,
        /// The greatest number that the sequence may issue.
        limit: u64,
    },
    /// The store may have forgotten numbers that were issued. An operator has to set the next
    /// number.
    #[error("the sequence '{name}' is stopped, because {loss}; {}", loss.remedy())]
    Stopped {
        /// The sequence.
        name: String,
        /// What shows that the store may have lost writes.
        loss: Loss,
    },
    /// The store was sealed, because its sequences move to another store: see
    /// [`moving`](crate::moving).
    #[error(
        "the sequences of this store have moved to another store; use that store, or run `idgen \
         store move` again if it was interrupted"
    )]
    Moved,
    /// A later version of idgen wrote the record.
    #[error("the record {key} has format {format}, which is too new; update this program")]
    NewerFormat {
        /// The record's key in the store.
        key: String,
        /// The number of the record's format.
        format: u32,
    },
    /// The store failed, or did not answer in time.
    #[error(transparent)]
    Unavailable(Arc<dyn std::error::Error + Send + Sync>),
    /// The next numbers of a cycle are still waiting, or a dated sequence has reached its limit for
    /// this period.
    #[error("the sequence '{name}' has too few free numbers until {until}; try again in {wait:?}")]
    NoneFree {
        /// The sequence.
        name: String,
        /// The store's time from which the numbers are free.
        until: UnixTime,
        /// How long that is from now.
        wait: Duration,
    },
}

impl Error {
    /// Wraps the error of a store.
    pub fn unavailable(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self::Unavailable(cause.into().into())
    }

    /// The message, with the sequence's name and the store in each command that it advises. Without
    /// a store, a command would act on the operator's default folder.
    ///
    /// `flag` is `--store` or `--state`, and `place` is the flag's value.
    ///
    /// ```
    /// let unknown = idgen_range::Error::Unknown { name: "orders".into() };
    /// let message = unknown.message_for("--store", "redis://cache?idgen=shop");
    /// assert!(message.ends_with("`idgen sequence create orders --store 'redis://cache?idgen=shop'`"));
    /// ```
    #[must_use]
    pub fn message_for(&self, flag: &str, place: &str) -> String {
        let name = match self {
            Self::Unknown { name }
            | Self::Exists { name }
            | Self::TooLow { name, .. }
            | Self::WiderStride { name, .. }
            | Self::InFolder { name, .. }
            | Self::Stopped { name, .. } => name,
            _ => "NAME",
        };
        crate::advice::completed(&self.to_string(), name, flag, place)
    }

    pub(crate) fn stopped(name: &str, loss: Loss) -> Self {
        Self::Stopped { name: name.into(), loss }
    }
}

/// A sign that a store may have forgotten reserved ranges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Loss {
    /// The store's server may have lost data since the record was written, for example in a crash
    /// or a failover. (A period without such an event is called an *incarnation*.)
    NewIncarnation,
    /// The record is missing, or does not show a range that a process is known to have reserved.
    Forgotten,
    /// The record fails its checksum, or belongs to another sequence.
    Damaged,
    /// The store has no sequence of this name, but the store may have lost writes. The sequence may
    /// therefore have existed and been forgotten.
    PossiblyForgotten,
    /// The store has evidence that it was restored from a backup, or copied, since the record was
    /// written.
    Restored,
}

impl Loss {
    /// Whether the store may still have all writes, so that an operator may declare that it has.
    pub(crate) const fn is_unproven(self) -> bool {
        matches!(self, Self::NewIncarnation | Self::Restored)
    }

    const fn remedy(self) -> &'static str {
        match self {
            Self::PossiblyForgotten => {
                "set its next number with `idgen sequence set`, and give its --stride and --limit \
                 again if it had any, and the flags of its kind; only if no sequence is missing, \
                 use `idgen sequence confirm --none-missing`, after which a missing one would \
                 begin at 1 again"
            }
            Self::NewIncarnation => {
                "use `idgen sequence set` to continue above all numbers that were reserved; only \
                 after a clean restart or a failover without loss, use `idgen sequence resume \
                 --nothing-was-lost`, which repeats numbers after a restored backup"
            }
            Self::Forgotten | Self::Damaged | Self::Restored => {
                "use `idgen sequence set` to continue above all numbers that were reserved"
            }
        }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NewIncarnation => "the store was restarted or replaced and may have lost writes",
            Self::Forgotten => "the store has forgotten numbers that were reserved",
            Self::Damaged => "its record is damaged",
            Self::PossiblyForgotten => "the store has no record of it and may have lost records",
            Self::Restored => "the store was restored or copied and may lack the latest numbers",
        })
    }
}
