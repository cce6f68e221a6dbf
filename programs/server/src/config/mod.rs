//! Reads the configuration file. A running server can reload it.

mod limits;
mod sequences;
pub(crate) mod text;
mod tls;
mod tokens;

use std::collections::BTreeMap;
use std::path::Path;

use idgen_lease::remote::TicketKeys;
use serde::Deserialize;
use toml::de::{DeTable, DeValue};

use crate::access::{Access, Caller};
use crate::arguments::Arguments;
use crate::borrowers::LeaseRight;
use crate::error::Error;
use sequences::SequenceSettings;
use tokens::Context;

pub(crate) use limits::{Limits, MAX_ID_BYTES};

/// A checked configuration.
pub(crate) struct Config {
    pub(crate) limits: Limits,
    pub(crate) access: Access,
    pub(crate) tls: Option<tls::Identity>,
    pub(crate) sequences: SequenceSettings,
    /// `None` if the server does not lend node ids.
    pub(crate) ticket_keys: Option<TicketKeys>,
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
    /// defaults. Each caller keeps the counts and the rate limit debt that it has in `old`.
    pub(crate) fn read(arguments: &Arguments, old: Option<&Self>) -> Result<Self, Error> {
        let path = arguments.config.as_deref();
        let File { limits, tokens, anonymous, tls, sequences } =
            path.map(File::read).transpose()?.unwrap_or_default();

        let folder = path.and_then(Path::parent).unwrap_or(Path::new(""));
        let old = old.map(|old| &old.access);
        let access =
            Context { limits: &limits, arguments, folder, old }.access(tokens, anonymous)?;
        let tls = tls.map(|tls| tls.identity(folder)).transpose()?;
        let ticket_keys = read_ticket_keys(arguments, &access)?;

        Ok(Self { limits, access, tls, sequences, ticket_keys })
    }

    /// The callers that may borrow node ids. There are none if the server does not lend.
    pub(crate) fn borrowing(&self) -> impl Iterator<Item = (&Caller, &LeaseRight)> {
        let callers = self.ticket_keys.is_some().then(|| self.access.callers());
        callers.into_iter().flatten().filter_map(|caller| Some((&**caller, caller.lease.as_ref()?)))
    }

    pub(crate) fn certificate_problem(&self) -> Option<&'static str> {
        let has_expired = self.tls.as_ref().is_some_and(tls::Identity::has_expired);
        has_expired.then_some("the certificate has expired; replace its file, and reload")
    }

    /// Returns a warning if the certificate has expired, or soon will.
    pub(crate) fn certificate_warning(&self) -> Option<String> {
        self.certificate_problem().map(String::from).or_else(|| self.tls.as_ref()?.expiry_warning())
    }

    /// Rejects the changes that a running server cannot make.
    pub(crate) fn check_change(&self, new: &Self) -> Result<(), Error> {
        if self.tls.is_some() != new.tls.is_some() {
            return Err(Error::data("switching TLS on or off needs a restart"));
        }
        if new.certificate_problem().is_some() && self.certificate_problem().is_none() {
            return Err(Error::data(
                "the new certificate has expired, but the current one is still valid",
            ));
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

fn read_ticket_keys(arguments: &Arguments, access: &Access) -> Result<Option<TicketKeys>, Error> {
    const FIRST: &str = "--lend-key-file";
    const SECOND: &str = "--lend-second-key-file";

    let fault = |flag: &str, message: &str| Error::data(format!("{flag}: {message}"));
    let read = |flag, path: Option<&Path>| {
        path.map(text::read_unnamed).transpose().map_err(|error| fault(flag, &error))
    };

    let Some(first) = read(FIRST, arguments.lend_key_file.as_deref())? else { return Ok(None) };
    if access.tokens.is_empty() {
        return Err(Error::usage(
            "--lend-key-file needs a token, because the server lends nothing to anonymous clients; \
             set IDGEN_TOKEN, or give a token lease = N in --config",
        ));
    }

    let second = read(SECOND, arguments.lend_second_key_file.as_deref())?;
    // A key is the whole text, which may have several lines.
    let second = second.as_deref().map(str::trim).filter(|secret| !secret.is_empty());
    let secrets = [Some(first.trim()), second].into_iter().flatten();

    for (flag, secret) in [FIRST, SECOND].into_iter().zip(secrets.clone()) {
        if access.tokens.iter().any(|(token, _)| token == secret) {
            return Err(fault(flag, "the key is also a token, so its clients could forge tickets"));
        }
        if TicketKeys::new([secret]).is_none() {
            let rule =
                "a key needs 32 or more characters; `idgen generate uuid-v4` prints a good key";
            return Err(fault(flag, rule));
        }
    }

    Ok(TicketKeys::new(secrets))
}

/// Checks the keys and values in a file for `--config`. It reads no secret and no certificate.
///
/// # Errors
/// If the file cannot be read or is invalid. The error describes the first problem.
pub fn check_file(path: &Path) -> Result<(), Error> {
    File::read(path).map(drop)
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

/// Describes a TOML error by its line, key and message. Displaying `error` itself would quote the
/// whole line, which may contain a secret.
fn explained(text: &str, error: &toml::de::Error) -> String {
    if text.parse::<toml::Table>().is_ok_and(|table| table.contains_key("scheme")) {
        return "this file describes a scheme; pass it to --generator instead".into();
    }

    let start = error.span().map_or(0, |span| span.start);
    let line = text.get(..start).unwrap_or_default().matches('\n').count() + 1;
    let key = DeTable::parse(text).ok().and_then(|table| key_at(table.get_ref(), start));
    let key = key.map(|key| format!(", key {key}")).unwrap_or_default();

    let wanted = match error.message().rsplit_once(", expected ") {
        Some((_, "a nonzero u64")) => "a whole number above 0, without quotes",
        Some((_, "u64" | "usize")) => "a whole number, without quotes",
        Some((found, wanted)) if found.starts_with("invalid type") => wanted,
        _ => return format!("line {line}{key}: {}", error.message()),
    };
    format!("line {line}{key}: expected {wanted}")
}

/// The whole key of the value that contains this byte, such as `limits.rate`.
fn key_at(table: &DeTable<'_>, byte: usize) -> Option<String> {
    table.iter().find_map(|(key, value)| match value.get_ref() {
        DeValue::Table(inner) => Some(format!("{}.{}", key.get_ref(), key_at(inner, byte)?)),
        _ => value.span().contains(&byte).then(|| key.get_ref().to_string()),
    })
}
