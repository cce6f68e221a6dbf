//! Reads the configuration file. A running server can reload it.

mod limits;
mod sequences;
pub(crate) mod text;
mod tls;
mod tokens;

use std::collections::BTreeMap;
use std::path::Path;

use serde::Deserialize;
use tokio_rustls::TlsAcceptor;

use crate::access::Access;
use crate::arguments::Arguments;
use crate::error::Error;
use sequences::SequenceSettings;

pub(crate) use limits::{Limits, MAX_ID_BYTES};

/// A checked configuration.
pub(crate) struct Config {
    pub(crate) limits: Limits,
    pub(crate) access: Access,
    pub(crate) tls: Option<TlsAcceptor>,
    pub(crate) sequences: SequenceSettings,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct File {
    limits: Limits,
    tokens: BTreeMap<String, tokens::Rights>,
    anonymous: Option<tokens::Rights>,
    tls: Option<tls::Tls>,
    sequences: SequenceSettings,
}

impl Config {
    /// Reads the file of `--config` and the files that it names. Without the flag, returns the
    /// defaults.
    pub(crate) fn read(arguments: &Arguments) -> Result<Self, Error> {
        let path = arguments.config.as_deref();
        let File { limits, tokens, anonymous, tls, sequences } =
            path.map(File::read).transpose()?.unwrap_or_default();
        let folder = path.and_then(Path::parent).unwrap_or(Path::new(""));
        let access = tokens::access(tokens, anonymous, &limits, arguments, folder)?;
        let tls = tls.map(|tls| tls.acceptor(folder)).transpose()?;
        Ok(Self { limits, access, tls, sequences })
    }

    /// Rejects the changes that a running server cannot make.
    pub(crate) fn check_change(&self, new: &Self) -> Result<(), Error> {
        if self.tls.is_some() != new.tls.is_some() {
            return Err(Error::data("switching TLS on or off needs a restart"));
        }
        // An editor or a deployment may leave the file empty for a moment. A reload at that moment
        // must not open the server to all clients.
        if !self.access.tokens.is_empty() && new.access.tokens.is_empty() {
            return Err(Error::data("removing the last token needs a restart"));
        }
        if !self.sequences.can_become(new.sequences) {
            return Err(Error::data("in [sequences], only create can change without a restart"));
        }
        Ok(())
    }
}

impl File {
    fn read(path: &Path) -> Result<Self, Error> {
        let text = text::read(path)?;
        let file: Self =
            toml::from_str(&text).map_err(|error| text::fault(path, explained(&text, &error)))?;
        file.limits.check().map_err(|message| text::fault(path, message))?;
        Ok(file)
    }
}

/// Describes a TOML error by its line number and message. Displaying `error` itself would quote the
/// whole line, which may contain a secret.
fn explained(text: &str, error: &toml::de::Error) -> String {
    if text.parse::<toml::Table>().is_ok_and(|table| table.contains_key("scheme")) {
        return "this file describes a scheme; give it with --generator instead".into();
    }
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let line = before.matches('\n').count() + 1;
    match error.message().rsplit_once(", expected ") {
        Some((found, wanted)) if found.starts_with("invalid type") => {
            format!("line {line}: expected {wanted}")
        }
        _ => format!("line {line}: {}", error.message()),
    }
}
