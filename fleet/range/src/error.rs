//! The errors of named sequences.

use core::fmt;
use core::time::Duration;
use std::path::PathBuf;
use std::sync::Arc;

use idgen_core::UnixTime;
use idgen_lease::Remedy;
use idgen_lease::verdict::Verdict;

use crate::stride::Stride;

/// Why a call failed. Its [`kind`](Self::kind) says whether it is worth retrying.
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
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
    Unknown {
        /// The sequence.
        name: String,
    },
    /// A sequence of this name exists already.
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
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
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
    TooLow {
        /// The sequence.
        name: String,
        /// Why the sequence is stopped.
        loss: Loss,
    },
    /// The new stride has numbers that the old stride leaves to other stores. See
    /// [`Sequences::change_stride`](crate::Sequences::change_stride).
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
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
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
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
    #[error("{}", self.message_with_commands(StoreArgument::UNKNOWN))]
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
    /// The store is an idgen server, and the call needs direct access to the server's own store, or
    /// a permission that the token lacks. Also used for any other refusal by the server that fits
    /// no other variant.
    #[error("{why}")]
    Refused {
        /// The cause, and a suggested fix.
        why: String,
    },
}

/// How the commands in a message name the store.
#[derive(Clone, Copy)]
pub(crate) struct StoreArgument<'a> {
    /// The option with its value, such as `--store URL`.
    pub(crate) flag: &'a str,
    /// The value alone.
    pub(crate) place: &'a str,
}

impl StoreArgument<'_> {
    /// For `Display`, which does not know the store.
    const UNKNOWN: Self = Self { flag: "", place: "URL" };
}

impl Error {
    /// Wraps the error of a store.
    pub fn unavailable(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self::Unavailable(cause.into().into())
    }

    /// The message, with commands that act on this store.
    pub(crate) fn message_with_commands(
        &self,
        StoreArgument { flag, place }: StoreArgument<'_>,
    ) -> String {
        let set =
            |name: &str, options: &str| Remedy::Set(name.into()).text(&format!("{options}{flag}"));
        let create = |name: &str, options: &str| {
            Remedy::Create(name.into()).text(&format!("{options}{flag}"))
        };
        let recover = Remedy::Recover.text(flag);
        let check_and_recover = format!("check that this is the right store, and run {recover}");
        let is_place_known = place != StoreArgument::UNKNOWN.place;
        let searched = if is_place_known { format!(" in {place}") } else { String::new() };

        match self {
            Self::Unknown { name } => {
                format!(
                    "there is no sequence '{name}'{searched}; check that this is the right store, \
                     because a second sequence repeats numbers; only if it is new, create it with {}",
                    create(name, "")
                )
            }
            Self::Exists { name } => {
                format!(
                    "the sequence '{name}' already exists; to change its next number, use {}",
                    set(name, "")
                )
            }
            Self::Stopped { name, loss: loss @ Loss::Reported } => format!(
                "the sequence '{name}' is stopped, because {loss}; run {} on the server's own store",
                Remedy::Recover.text("")
            ),
            Self::Stopped { name, loss: loss @ Loss::Unconfirmed } => {
                format!("there is no sequence '{name}'{searched}, and {loss}; {check_and_recover}")
            }
            Self::Stopped { name, loss: Loss::PossiblyForgotten } => format!(
                "there is no sequence '{name}'{searched}, and it cannot be created, because the \
                 store may have lost records; {check_and_recover}"
            ),
            Self::Stopped { name, loss } => {
                format!("the sequence '{name}' is stopped, because {loss}; {check_and_recover}")
            }
            Self::TooLow { name, .. } => format!(
                "the sequence '{name}' is stopped, and this number is too low; find the greatest \
                 issued number in your data, and run {recover}"
            ),
            Self::WiderStride { name, old, wanted } => format!(
                "the sequence '{name}' has the stride {old}, and another site may have issued numbers \
                 of {wanted}; to change it, choose one number above the greatest that any site has \
                 reserved or will reserve before its own change, and set every site to that number \
                 and its new stride with {} (over HTTP: change_stride=true)",
                set(name, &format!("--stride {wanted} --change-stride "))
            ),
            Self::InFolder { name, folder, next } => {
                let start = match next {
                    Some(next) => format!("at their next number, {next},"),
                    None => "above all numbers that they issued".into(),
                };
                format!(
                    "the sequence '{name}' is in the folder {folder}, so a new one in this store \
                     would repeat its numbers; move the folder's records with `idgen store move \
                     {quoted_folder} {place}`; or stop the folder's programs, and continue {start} \
                     with {set}; or, if the two sequences are unrelated, run {create}",
                    folder = folder.display(),
                    quoted_folder = idgen_lease::shell::quoted(&folder.to_string_lossy()),
                    set = set(name, ""),
                    create = create(name, "--unrelated "),
                )
            }
            // `Display` calls this function only for the variants above, so this does not recurse.
            _ => self.to_string(),
        }
    }

    /// Why the sequence is stopped, if that is the error.
    pub(crate) const fn loss(&self) -> Option<Loss> {
        if let Self::Stopped { loss, .. } = self { Some(*loss) } else { None }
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
    /// The store has no sequence of this name, and nothing shows whether the store is new or was
    /// emptied. See [`Sequences::confirm`](crate::Sequences::confirm).
    Unconfirmed,
    /// The store has evidence that it was restored from a backup, or copied, since the record was
    /// written.
    Restored,
    /// The store's server was recovered to a point in time since the record was written.
    Rewound,
    /// The store was declared durable, but its server has restarted, and its settings before or after
    /// that can lose writes.
    UnsafeSettings,
    /// The store is an idgen server, which has stopped the sequence for one of the other signs, or
    /// because its own store has moved.
    Reported,
}

impl Loss {
    /// Why a sequence with this verdict stops, if it does.
    pub(crate) const fn from_verdict(verdict: Verdict) -> Option<Self> {
        match verdict {
            Verdict::Kept | Verdict::Trusted => None,
            Verdict::Unknown => Some(Self::NewIncarnation),
            Verdict::Unsafe => Some(Self::UnsafeSettings),
            Verdict::Restored => Some(Self::Restored),
            _ => Some(Self::Forgotten),
        }
    }

    /// Whether the store may still have all writes, so that an operator may declare that it has.
    pub(crate) const fn is_unproven(self) -> bool {
        self.is_suspected() || matches!(self, Self::Restored | Self::UnsafeSettings)
    }

    /// Whether only the server's state shows the loss, and no process has missed a write. The record
    /// is then as its last write has left it.
    pub(crate) const fn is_inferred(self) -> bool {
        self.is_unproven() || matches!(self, Self::Rewound)
    }

    /// Whether the only evidence of the loss is a restart or a failover of the server.
    pub(crate) const fn is_suspected(self) -> bool {
        matches!(self, Self::NewIncarnation)
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NewIncarnation => "the store was restarted or replaced and may have lost writes",
            Self::Forgotten => "the store has forgotten numbers that were reserved",
            Self::Damaged => "its record is damaged",
            Self::PossiblyForgotten => "the store has no record of it and may have lost records",
            Self::Unconfirmed => "nothing shows whether the store is new or was emptied",
            Self::Restored => "the store was restored or copied and may lack the latest numbers",
            Self::Rewound => "the store was recovered to a point in time and lacks later numbers",
            Self::UnsafeSettings => {
                "the store was restarted and has run with settings that can lose writes"
            }
            Self::Reported => {
                "the server reports that its store may have lost writes, or has moved"
            }
        })
    }
}
