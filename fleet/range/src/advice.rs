//! Suggests fixes for errors, both as values and as commands that an operator can paste.

use idgen_lease::shell::quoted;
use idgen_lease::{ErrorKind, Remedy, StoreError};

use crate::error::{Error, Loss, StoreArgument};

impl Error {
    /// What the caller can do about the error.
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        match self {
            Self::BadName { .. } | Self::BadValue { .. } | Self::Unknown { .. } => {
                ErrorKind::Invalid
            }
            Self::Unavailable(cause) => match cause.downcast_ref::<StoreError>() {
                Some(error) => error.kind(),
                None => ErrorKind::Unavailable,
            },
            Self::NoneFree { .. } => ErrorKind::Unavailable,
            _ => ErrorKind::Refused,
        }
    }

    /// Returns the fixes for the error. The one that is always safe comes first.
    #[must_use]
    pub fn ways_out(&self) -> Vec<Remedy> {
        match self.clone() {
            Self::Unknown { name } => vec![Remedy::Create(name)],
            Self::Stopped { loss: Loss::Unconfirmed, .. } => vec![Remedy::Recover, Remedy::Confirm],
            Self::Stopped { .. } | Self::TooLow { .. } => vec![Remedy::Recover],
            Self::Exists { name }
            | Self::WiderStride { name, .. }
            | Self::InFolder { name, .. } => vec![Remedy::Set(name)],
            Self::Moved => vec![Remedy::Redeploy, Remedy::FinishMove],
            Self::Unavailable(cause) => match cause.downcast_ref::<StoreError>() {
                Some(error) => Vec::from_iter(error.way_out()),
                None => vec![Remedy::Wait],
            },
            Self::NoneFree { .. } => vec![Remedy::Wait],
            _ => Vec::new(),
        }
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
        self.message_with_commands(StoreArgument {
            flag: &format!("{flag} {}", quoted(place)),
            place: &quoted(place),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_odd_names_and_addresses_as_they_are() {
        let error = Error::InFolder { name: "-it's".into(), folder: "a".into(), next: None };
        let message = error.message_for("--store", "x://h?a&b");
        assert!(
            message.contains("`idgen sequence set --store 'x://h?a&b' -- '-it'\\''s' N`"),
            "{message}"
        );
        assert!(message.contains("`idgen store move a 'x://h?a&b'`"), "{message}");
    }
}
