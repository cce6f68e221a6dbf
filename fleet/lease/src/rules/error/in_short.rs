//! The static text of each error, with which a generator explains why a call gets no id.

use std::error::Error;
use std::io;
use std::sync::Arc;

use idgen_address::password::without_password;
use idgen_fork::List;

use super::StoreError;

/// The most strings that a process keeps. Causes can contain times, so there is no other limit.
const MAX_TEXTS: usize = 1_024;

/// A longer cause is cut after this many characters.
const MAX_CAUSE_CHARS: usize = 400;

impl StoreError {
    /// This error, or an earlier one with the same message, as the source of a generator's error. It
    /// is never freed. Returns `None` if the process has kept too many.
    pub(crate) fn as_static_source(self: &Arc<Self>) -> Option<&'static (dyn Error + Send + Sync)> {
        static ERRORS: List<(String, Arc<StoreError>)> = List::new();

        let text = self.to_string();
        if let Some((_, error)) = ERRORS.iter().find(|(known, _)| *known == text) {
            return Some(&**error);
        }

        if ERRORS.iter().count() >= MAX_TEXTS {
            return None;
        }
        let (_, error) = ERRORS.get(ERRORS.push((text, Arc::clone(self))));
        Some(&**error)
    }

    /// Returns a short description of this error as a static string. Generators use it, because
    /// their errors can only hold static text.
    #[must_use]
    pub fn in_short(&self) -> &'static str {
        match self {
            Self::Io { source, .. } => match source.kind() {
                io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => {
                    "the disk with the state folder is full; free some space (df -h; df -i for \
                     inodes), and id generation will resume"
                }
                io::ErrorKind::ReadOnlyFilesystem => {
                    "the state folder is read-only; make it writable, and id generation will resume"
                }
                io::ErrorKind::PermissionDenied => {
                    "this user may not write to the state folder; make it writable, and id \
                     generation will resume"
                }
                _ if self.is_limit_on_files() => {
                    "windows cannot be recorded, because too many files are open; raise the limit \
                     (ulimit -n), and id generation will resume"
                }
                _ => "windows cannot be recorded; the lease's health has the details",
            },
            Self::Server { place, source, .. } => interned(&format!(
                "{place} grants no window: {}; a retry may help, or else check the server and the \
                 network",
                redacted(source)
            ))
            .unwrap_or("the server grants no window; the lease's health has the details"),
            Self::Damaged { .. } => {
                "the record of this node id is damaged; the lease's health has the details"
            }
            Self::CreatedAhead { .. } => {
                "the clock is far behind the time at which the folder was created; the lease's \
                 health has the details"
            }
            Self::Refused { .. } | Self::Ahead { .. } => {
                "the clock is far behind the last window of this node id; correct the clock"
            }
            Self::NotStarted { .. } => {
                "nothing can be issued yet with another node id; the lease's health has the details"
            }
            Self::Lost { .. } => {
                "the node id was lost to another process, or its folder was removed"
            }
            Self::Held { .. } | Self::NoneFree { .. } => "no node id is free for this process",
            Self::Moved { .. } | Self::Replaced { .. } => interned(&self.to_string())
                .unwrap_or("the fleet has changed; the lease's health has the details"),
            Self::Fleet { .. } => {
                "the store is being moved, or does not match this fleet; the lease's health has \
                 the details"
            }
            Self::Reassigned { .. } => "the process is changing to another node id",
            Self::Forked => "the store has not yet given this forked child its own node id",
            Self::Declined { in_short, .. } => interned(&redacted(self)).unwrap_or(in_short),
            Self::Unsupported { why } => interned(&redacted(why)).unwrap_or(
                "the store refuses this process's settings; the lease's health has the details",
            ),
            Self::Foreign { .. } => "the namespace belongs to another scheme",
            Self::SameFolder { .. } => "the second folder is the same as the first",
        }
    }
}

/// The text of a server's error. A client library may quote an address with its password.
fn redacted(cause: &dyn ToString) -> String {
    let words: Vec<_> = cause.to_string().split(' ').map(without_password).collect();
    words.join(" ").chars().take(MAX_CAUSE_CHARS).collect()
}

/// A copy of the text that is never freed. Equal strings share one copy. Returns `None` if the process
/// has too many.
fn interned(text: &str) -> Option<&'static str> {
    static TEXTS: List<String> = List::new();

    if let Some(known) = TEXTS.iter().find(|known| *known == text) {
        return Some(known);
    }

    if TEXTS.iter().count() >= MAX_TEXTS {
        return None;
    }
    Some(TEXTS.get(TEXTS.push(text.into())))
}
