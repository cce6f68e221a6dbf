//! Why an operation on a store failed, and what the operator can do.

use std::io;
use std::path::{Path, PathBuf};

use idgen_core::{Name, UnixTime};

use super::Refusal;
use crate::text::folder_name::shown;
use crate::{DatedTick, Remedy};

/// Why an operation on a store failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The operating system reports an error.
    #[error(
        "cannot {doing} {path}: {source}{owner}{advice}",
        path = shown(.path), owner = Self::note_on_owner(.path, .source), advice = Self::advice_on_limit(.source)
    )]
    Io {
        /// What the store was doing.
        doing: &'static str,
        /// The file or folder.
        path: PathBuf,
        /// The error.
        source: io::Error,
    },
    /// The store's second folder, meant for copies of the records, is the same as its first.
    #[error(
        "the second folder {second} is the same as the first, {first}; put the second folder on \
         another disk, or use only one",
        second = .second.display(), first = .first.display()
    )]
    SameFolder {
        /// The path of the first folder.
        first: PathBuf,
        /// The path of the second folder, which leads to the same folder.
        second: PathBuf,
    },
    /// Another process holds the node id.
    #[error(
        "{what} of {namespace} is held by another process{pid} ({place}); wait for that process, \
         or choose another node id that no other machine uses; only if all machines share this \
         store, leave it unset to get a free one, or ids can repeat{advice}",
        pid = .process.map(|process| format!(", {process}")).unwrap_or_default(),
        advice = advice_if_own(*.process)
    )]
    Held {
        /// The node id, or the block.
        what: String,
        /// The namespace.
        namespace: Name,
        /// The process that holds the node id, if the store knows the process.
        process: Option<u32>,
        /// Where the store saw that the node id is held, such as the path of a lock file.
        place: String,
    },
    /// No node id is free. Each one is either held by a process or has an unreadable record.
    #[error(
        "all node ids of {namespace} are held{} ({place}); wait until one of the processes exits, \
         or use a layout with more node bits from `idgen plan --successor-of`; any other new \
         layout can repeat the old ids",
        except_damaged(*.damaged)
    )]
    NoneFree {
        /// The namespace.
        namespace: Name,
        /// How many records cannot be read.
        damaged: usize,
        /// Where the store looked for a free node id.
        place: String,
    },
    /// A record cannot be read.
    #[error(
        "the record {path} is damaged: {why}; copy it from the second folder if there is one and \
         every run has used it (an older copy repeats ids), or {remedy}",
        path = .path.display(), remedy = remedy_for_damage(.path)
    )]
    Damaged {
        /// The record.
        path: PathBuf,
        /// What is wrong with it.
        why: String,
    },
    /// The namespace belongs to a scheme with another layout, epoch or tick.
    #[error(
        "namespace {namespace} has {theirs} ({}), not {ours}; restore the earlier layout, epoch \
         and tick, and to replace them, pass those to `idgen plan --successor-of`; the ids of two namespaces \
         can repeat each other, so only if they are never mixed, use another namespace",
        .path.display()
    )]
    Foreign {
        /// The namespace.
        namespace: Name,
        /// The scheme, layout, epoch and tick in the namespace's record.
        theirs: String,
        /// The scheme, layout, epoch and tick of the caller.
        ours: String,
        /// The record.
        path: PathBuf,
    },
    /// A node id cannot be released, because its record has reserved ticks that are still in the
    /// future. Ids with those ticks may exist, and the next holder could repeat them.
    #[error(
        "{what} may have issued ids up to {until}, which is ahead of the clock; until then, use \
         another node id that no other machine uses; those ids can repeat if you forget them, so \
         only if they were never used, run `idgen node release {release} --yes --forget`"
    )]
    Ahead {
        /// The node id, or the block.
        what: String,
        /// The high-water mark of the node id.
        until: DatedTick,
        /// Arguments for `idgen node release`: the node id, scheme, namespace and folders.
        release: String,
    },
    /// The requested window breaks one of the store's rules for granting windows.
    #[error(
        "{what}: {refusal}{}; {}",
        .times
            .map(|(starts, now)| format!(": it starts at {starts}, and the time is now {now}"))
            .unwrap_or_default(),
        .refusal.advice()
    )]
    Refused {
        /// The node id, or the block.
        what: String,
        /// Why the window was refused.
        refusal: Refusal,
        /// The time at which the window would start, and the store's current time. `None` if the
        /// scheme's ids contain no time.
        times: Option<(UnixTime, UnixTime)>,
    },
    /// The lease had to change its node id and found a free one, but cannot issue ids with it yet.
    #[error("another node id is free, but nothing can be issued with it yet: {why}")]
    NotStarted {
        /// The error from the attempt to start with that node id.
        why: String,
    },
    /// The process no longer holds the node id: another process has taken the node id, or the
    /// record or lock file is gone.
    #[error("{what} is lost: {why}")]
    Lost {
        /// The node id, or the block.
        what: String,
        /// What the process found.
        why: String,
    },
    /// A server refuses, or does not answer.
    #[error("cannot {doing} at {place}: {source}")]
    Server {
        /// What the store was doing.
        doing: &'static str,
        /// The server's address, without a password.
        place: String,
        /// The client library's error.
        source: Box<dyn std::error::Error + Send + Sync>,
    },
    /// The folder's recorded creation time is far in the future. A folder never grants ticks that
    /// lie before its creation time, so no ids can be issued.
    #[error(
        "the folder {} was created at {created}, but the clock shows {now}; if the clock is wrong \
         now, correct it (date -u); if it was wrong when the folder was created, repair the \
         folder with `idgen node release {release} --yes --forget`",
        .path.display()
    )]
    CreatedAhead {
        /// The namespace's folder.
        path: PathBuf,
        /// When the folder was created, by the clock of the process that created it.
        created: UnixTime,
        /// The time of the clock.
        now: UnixTime,
        /// Arguments for the `idgen node release` command that repairs the folder. With `--forget`,
        /// that command resets the folder's creation time to now. It needs some node id to release,
        /// so these arguments name an unused one.
        release: String,
    },
    /// The store is sealed, because its fleet has [moved](crate::moving).
    #[error(
        "{place} is sealed, because its fleet has moved to {to}; use the full address that the \
         move printed (IDGEN_STORE, --store), or run `idgen store move` again if it was interrupted"
    )]
    Moved {
        /// The folder, or the server's address without a password.
        place: String,
        /// The address of the fleet's new store, without login and options.
        to: String,
    },
    /// The store's [record of its fleet](crate::fleet) does not allow the request.
    #[error("{place} {why}")]
    Fleet {
        /// The folder, or the server's address without a password.
        place: String,
        /// What the record says, and what to do.
        why: String,
        /// The step that `why` advises, if a [`Remedy`] can name it.
        remedy: Option<Remedy>,
    },
    /// A [change of configuration](crate::change) ends the namespace.
    #[error(
        "{namespace} grants no ticks from {at} on, when its configuration {number} begins; a \
         process that cannot follow needs the settings that `idgen fleet status` shows"
    )]
    Replaced {
        /// The namespace.
        namespace: Name,
        /// The number of the configuration that replaces it.
        number: u32,
        /// The time of the change.
        at: UnixTime,
    },
    /// The store goes on with another node id, as planned. The lease takes that one, and reports
    /// no failure.
    #[error("the store has given this process another node id in place of {what}")]
    Reassigned {
        /// The node id.
        what: String,
    },
    /// The process is a forked child, and its first request for a node id is still running.
    #[error("{}", self.in_short())]
    Forked,
    /// A lender refuses this process until an operator acts.
    #[error("{place} lends no node id: {why}")]
    Declined {
        /// The lender's address.
        place: String,
        /// The lender's reason.
        why: String,
        /// The text for [`in_short`](Self::in_short).
        in_short: &'static str,
    },
    /// The store cannot serve this kind of request, or a setting for it is wrong.
    #[error("{why}")]
    Unsupported {
        /// What is wrong, and what to do.
        why: String,
    },
}

impl StoreError {
    /// The `doing` of an [`Io`](Self::Io) error for a folder that could not be created.
    pub const MAKING_FOLDER: &str = "create the folder";

    /// Creates a [`Fleet`](Self::Fleet) error without a remedy.
    #[doc(hidden)]
    pub fn fleet(place: &str, why: impl Into<String>) -> Self {
        Self::Fleet { place: place.into(), why: why.into(), remedy: None }
    }

    /// The error for a request that needs the records behind the lender at `place`.
    #[doc(hidden)]
    #[must_use]
    pub fn needs_real_store(place: &str) -> Self {
        let why = format!(
            "{place} is a lender, but this needs the real store; use the address that was passed \
             to the lender's `idgen serve`"
        );
        Self::Unsupported { why }
    }

    /// Whether the node id is lost for good, so that the process has to take another.
    #[must_use]
    pub const fn is_lost(&self) -> bool {
        matches!(self, Self::Lost { .. } | Self::Reassigned { .. })
    }

    pub(crate) const fn is_replaced(&self) -> bool {
        matches!(self, Self::Replaced { .. })
    }

    /// Returns whether this process, or the machine, has reached its limit of open files. In that
    /// case, trying another state folder would not help.
    #[must_use]
    pub fn is_limit_on_files(&self) -> bool {
        matches!(self, Self::Io { source, .. } if is_limit_on_files(source))
    }

    /// The end of a message about this error. It is empty unless too many files are open.
    #[doc(hidden)]
    #[must_use]
    pub fn advice_on_limit(error: &io::Error) -> String {
        if is_limit_on_files(error) { format!("; {RAISE_LIMIT}") } else { String::new() }
    }

    /// The part of a message that names the user who owns `path`, or the folder that hides it. It is
    /// empty unless access to another user's file was denied.
    #[doc(hidden)]
    #[must_use]
    #[cfg_attr(not(unix), allow(unused_variables, reason = "only Unix has user ids"))]
    pub fn note_on_owner(path: &Path, error: &io::Error) -> String {
        #[cfg(unix)]
        if error.kind() == io::ErrorKind::PermissionDenied
            && let Some(existing) = path.ancestors().find(|ancestor| ancestor.exists())
            && let Ok(file) = rustix::fs::stat(existing)
            && file.st_uid != rustix::process::geteuid().as_raw()
        {
            let owner = match file.st_uid {
                0 => "root".into(),
                uid => format!("user id {uid}"),
            };
            return format!(" ({} belongs to {owner})", shown(existing));
        }
        String::new()
    }

    /// Returns whether the error is about a state folder that is missing or empty. Only then is it safe
    /// to advise another folder: one that this user cannot write to may be in use by another user.
    #[doc(hidden)]
    #[must_use]
    pub fn is_about_unused_folder(&self) -> bool {
        use io::ErrorKind::{NotADirectory, NotFound};

        let Self::Io { doing: Self::MAKING_FOLDER, path: subfolder, .. } = self else {
            return false;
        };
        match subfolder.parent().unwrap_or(subfolder).read_dir() {
            Ok(mut entries) => entries.next().is_none(),
            Err(error) => matches!(error.kind(), NotFound | NotADirectory),
        }
    }

    /// Returns advice for the operator if this is an I/O error. Returns `None` for all other
    /// errors, because their messages already include advice.
    #[must_use]
    pub fn remedy(&self) -> Option<&'static str> {
        let Self::Io { source, .. } = self else { return None };
        Some(match source.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                "free some space (df -h; df -i for inodes)"
            }
            io::ErrorKind::ReadOnlyFilesystem => "make it writable",
            io::ErrorKind::PermissionDenied => "make it writable for this user",
            _ if self.is_limit_on_files() => RAISE_LIMIT,
            _ => "check the disk for errors",
        })
    }

    /// Returns a closure for `map_err` that adds the action and the path to an I/O error.
    pub(crate) fn io(
        doing: &'static str,
        path: impl Into<PathBuf>,
    ) -> impl FnOnce(io::Error) -> Self {
        let path = path.into();
        move |source| Self::Io { doing, path, source }
    }
}

const RAISE_LIMIT: &str = "raise the limit on open files (ulimit -n)";

#[cfg(unix)]
fn is_limit_on_files(error: &io::Error) -> bool {
    use rustix::io::Errno;

    matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
}

#[cfg(not(unix))]
fn is_limit_on_files(_: &io::Error) -> bool {
    false
}

/// Returns the clause that the `NoneFree` message adds if some node ids have damaged records.
fn except_damaged(records: usize) -> String {
    match records {
        0 => String::new(),
        1 => " except one whose record is damaged, which `idgen node release` frees".into(),
        _ => {
            format!(" except {records} whose records are damaged, which `idgen node release` frees")
        }
    }
}

/// Returns advice for a damaged record that has no copy in a second folder. The advice depends on
/// whether `path` is the record of a node id or of the namespace.
fn remedy_for_damage(path: &Path) -> &'static str {
    if path.ends_with("namespace.json") {
        "stop all processes that use the folder, make sure that the clock is right, and remove \
         the record; ids then begin one longest window later"
    } else {
        "use another node id that no other machine uses, or release this one with `idgen node \
         release`"
    }
}

/// Advice if this process seems to hold the node id. A process of another container can have the same
/// number.
fn advice_if_own(process: Option<u32>) -> &'static str {
    if process == Some(std::process::id()) {
        ". That is this process, so it may already have a handle that you can share"
    } else {
        ""
    }
}

#[cfg(all(test, unix))]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn errors_of_the_operating_system_name_their_remedy() {
        for (errno, remedy, in_short) in [
            (Errno::MFILE, "(ulimit -n)", "too many files are open"),
            (Errno::NOSPC, "df -i for inodes", "df -i for inodes"),
            (Errno::ACCESS, "make it writable for this user", "this user may not write"),
            (Errno::IO, "check the disk for errors", "the lease's health has the details"),
        ] {
            let error = StoreError::io("write", "node-7.json")(errno.into());
            assert!(error.remedy().unwrap().contains(remedy), "{error}: {:?}", error.remedy());
            assert!(error.in_short().contains(in_short), "{error}: {}", error.in_short());
        }
    }
}
