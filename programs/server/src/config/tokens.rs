//! The tables `[tokens.NAME]` and `[anonymous]`.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Deserialize;

use super::limits::Limits;
use super::text::read;
use crate::access::{Access, Caller};
use crate::arguments::Arguments;
use crate::error::Error;
use crate::rate::Rate;

/// The environment variable with a token that has all rights.
const TOKEN_VARIABLE: &str = "IDGEN_TOKEN";

const MIN_SECRET_CHARS: usize = 8;

/// A token and its rights, as the file describes them.
#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
#[serde(expecting = "a table with keys such as secret and namespaces")]
pub(super) struct Rights {
    secret: Option<String>,
    secret_file: Option<PathBuf>,
    namespaces: Vec<String>,
    rate: Option<NonZeroU64>,
    monitor: bool,
    admin: bool,
}

/// Builds the access rules from the tokens in the configuration file and in `IDGEN_TOKEN`. Relative
/// paths of secret files are resolved against `folder`.
pub(super) fn access(
    mut named: BTreeMap<String, Rights>,
    anonymous: Option<Rights>,
    limits: &Limits,
    arguments: &Arguments,
    folder: &Path,
) -> Result<Access, Error> {
    if let Some(secret) = std::env::var_os(TOKEN_VARIABLE).filter(|secret| !secret.is_empty()) {
        let secret = Some(secret.to_string_lossy().into_owned());
        named.insert(format!("${TOKEN_VARIABLE}"), Rights { secret, ..Rights::all() });
    }
    let mut tokens: Vec<(String, _)> = Vec::new();
    for (name, rights) in named {
        let fault = |message: String| Error::data(format!("token {name}: {message}"));
        let secret = rights.secret(folder).map_err(fault)?;
        if tokens.iter().any(|(other, _)| *other == secret) {
            return Err(fault("another token has the same secret".into()));
        }
        tokens.push((secret, rights.caller(limits).map_err(fault)?));
    }
    let public = arguments.public_address();
    let default = || Rights { admin: public.is_none(), ..Rights::all() };
    let Some(rights) = anonymous.or_else(|| tokens.is_empty().then(default)) else {
        return Ok(Access { tokens, anonymous: None });
    };
    if let Some(address) = public.filter(|_| !arguments.allow_anonymous) {
        return Err(Error::usage(format!(
            "other machines could use {address} without a token; require one with \
             {TOKEN_VARIABLE} or --config, or give --allow-anonymous"
        )));
    }
    let fault = |message: String| Error::data(format!("[anonymous]: {message}"));
    if rights.secret.is_some() || rights.secret_file.is_some() {
        return Err(fault("a secret belongs in a table [tokens.NAME]".into()));
    }
    Ok(Access { tokens, anonymous: Some(rights.caller(limits).map_err(fault)?) })
}

impl Rights {
    fn all() -> Self {
        Self { namespaces: vec!["*".into()], monitor: true, admin: true, ..Self::default() }
    }

    fn secret(&self, folder: &Path) -> Result<String, String> {
        let text = match (&self.secret, &self.secret_file) {
            (Some(secret), None) => secret.clone(),
            (None, Some(file)) => read(&folder.join(file)).map_err(|error| error.to_string())?,
            _ => return Err("give either secret or secret-file".into()),
        };
        let secret = text.trim();
        if secret.len() < MIN_SECRET_CHARS || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!(
                "a secret needs {MIN_SECRET_CHARS} or more ASCII characters and no space; \
                 `idgen generate uuid-v4` prints a good secret"
            ));
        }
        Ok(secret.into())
    }

    fn caller(self, limits: &Limits) -> Result<Arc<Caller>, String> {
        if self.namespaces.is_empty() && !self.monitor && !self.admin {
            return Err("it has no rights; add namespaces = [\"*\"], or a list of names".into());
        }
        let has_inner_star = |name: &&String| name.strip_suffix('*').unwrap_or(name).contains('*');
        if let Some(name) = self.namespaces.iter().find(has_inner_star) {
            return Err(format!("the * in '{name}' is only allowed at the end"));
        }
        Ok(Arc::new(Caller {
            namespaces: self.namespaces,
            may_monitor: self.monitor,
            is_admin: self.admin,
            rate: self.rate.or(limits.rate).map(Rate::new),
        }))
    }
}
