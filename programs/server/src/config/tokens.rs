//! The `[tokens.NAME]` and `[anonymous]` tables of the configuration file.

use std::collections::BTreeMap;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Deserialize;

use super::limits::Limits;
use super::text::read_unnamed;
use crate::access::{Access, Anonymous, Caller};
use crate::arguments::Arguments;
use crate::borrowers::LeaseRight;
use crate::error::Error;
use crate::rate::Rate;

/// The environment variable with a token that has all permissions.
const TOKEN_VARIABLE: &str = "IDGEN_TOKEN";

/// The name of the caller without a token.
const ANONYMOUS: &str = "[anonymous]";

const MIN_SECRET_CHARS: usize = 8;

/// A token and its permissions, as the file describes them.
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
    lease: Option<NonZeroU64>,
    /// Whether the token may borrow node ids without a `lease` setting. The default cap then
    /// applies, which is half of all node ids. This is true for `IDGEN_TOKEN` and `--token-file`.
    #[serde(skip)]
    leases_half: bool,
}

/// What the access rules depend on, besides the file's tables.
pub(super) struct Context<'a> {
    pub(super) limits: &'a Limits,
    pub(super) arguments: &'a Arguments,
    /// Relative paths of secret files start here.
    pub(super) folder: &'a Path,
    /// The rules before a reload.
    pub(super) old: Option<&'a Access>,
}

impl Context<'_> {
    /// Builds the access rules from the file's tables, `IDGEN_TOKEN` and `--token-file`.
    pub(super) fn access(
        &self,
        mut named: BTreeMap<String, Rights>,
        anonymous: Option<Rights>,
    ) -> Result<Access, Error> {
        let with_all = |secret| Rights { secret: Some(secret), leases_half: true, ..Rights::all() };
        if let Some(secret) = std::env::var_os(TOKEN_VARIABLE).filter(|secret| !secret.is_empty()) {
            named.insert(format!("${TOKEN_VARIABLE}"), with_all(secret.to_string_lossy().into()));
        }
        if let Some(path) = &self.arguments.token_file {
            let unreadable = |error| Error::data(format!("--token-file: {error}"));
            let secret = read_unnamed(path).map_err(unreadable)?;
            named.insert(format!("${TOKEN_VARIABLE}_FILE"), with_all(secret));
        }

        // A deployment whose secret is missing sets an empty variable. That must not silently open
        // the server to all clients.
        if named.is_empty() && std::env::var_os(TOKEN_VARIABLE).is_some() {
            if !self.arguments.allow_anonymous {
                return Err(Error::data(format!(
                    "{TOKEN_VARIABLE} is empty; set it to the secret, or unset it to serve \
                     without a token"
                )));
            }
            tracing::warn!("{TOKEN_VARIABLE} is empty, so clients need no token");
        }

        let mut tokens: Vec<(String, _)> = Vec::new();
        for (name, rights) in named {
            let fault = |message: String| Error::data(format!("token {name}: {message}"));
            let secret = rights.secret(self.folder).map_err(fault)?;
            if tokens.iter().any(|(other, _)| *other == secret) {
                return Err(fault("another token has the same secret".into()));
            }
            tokens.push((secret, Arc::new(self.caller(&name, rights).map_err(fault)?)));
        }

        let anonymous = self.anonymous(anonymous, !tokens.is_empty())?;
        Ok(Access { tokens, anonymous })
    }

    fn anonymous(
        &self,
        table: Option<Rights>,
        has_tokens: bool,
    ) -> Result<Option<Anonymous>, Error> {
        // An `[anonymous]` table always applies. Without one, a server that has tokens refuses
        // clients without a token. A server that has none gives them all permissions except
        // admin. That holds on loopback too, where a proxy's clients look like local ones.
        let (rights, finish): (_, fn(_) -> _) = match table {
            Some(rights) => (rights, Anonymous::explicit),
            None if has_tokens => return Ok(None),
            None => (Rights { admin: false, ..Rights::all() }, Anonymous::implicit),
        };
        if let Some(address) = self.arguments.public_address()
            && !self.arguments.allow_anonymous
        {
            return Err(Error::usage(format!(
                "other machines could use {address} without a token; require one with \
                 {TOKEN_VARIABLE} or --config, or pass --allow-anonymous"
            )));
        }

        let fault = |message: String| Error::data(format!("{ANONYMOUS}: {message}"));
        if rights.secret.is_some() || rights.secret_file.is_some() {
            return Err(fault("a secret belongs in a [tokens.NAME] table".into()));
        }
        if rights.lease.is_some() {
            return Err(fault(
                "only a token can have the lease permission; move it to [tokens.NAME]".into(),
            ));
        }

        let caller = self.caller(ANONYMOUS, rights).map_err(fault)?;
        let usage = if has_tokens { caller.usage } else { None };
        Ok(Some(finish(Caller { has_token: false, usage, ..caller })))
    }

    fn caller(&self, name: &str, rights: Rights) -> Result<Caller, String> {
        let Rights { namespaces, rate, monitor, admin, lease, leases_half, .. } = rights;
        if namespaces.is_empty() && !monitor && !admin {
            return Err(
                "it has no permissions; add namespaces = [\"*\"], or a list of names".into()
            );
        }
        let has_inner_star = |name: &&String| name.strip_suffix('*').unwrap_or(name).contains('*');
        if let Some(name) = namespaces.iter().find(has_inner_star) {
            return Err(format!("the * in '{name}' is only allowed at the end"));
        }

        let old = self.old.and_then(|old| old.callers().find(|caller| caller.name == name));
        let old_rate = old.and_then(|old| old.rate.as_ref());
        let old_lease = old.and_then(|old| old.lease.as_ref());

        let may_lease = leases_half || lease.is_some();
        let rate = rate.or(self.limits.rate);
        Ok(Caller {
            name: name.into(),
            has_token: true,
            namespaces,
            may_monitor: monitor,
            is_admin: admin,
            lease: may_lease.then(|| LeaseRight::new(lease.map(u64::from), rate, old_lease)),
            restriction: None,
            max_range: self.limits.max_range,
            rate: rate.map(|rate| Rate::new(rate, old_rate)),
            usage: Some(old.and_then(|old| old.usage.clone()).unwrap_or_default()),
        })
    }
}

impl Rights {
    fn all() -> Self {
        Self { namespaces: vec!["*".into()], monitor: true, admin: true, ..Self::default() }
    }

    fn secret(&self, folder: &Path) -> Result<String, String> {
        let text = match (&self.secret, &self.secret_file) {
            (Some(secret), None) => secret.clone(),
            (None, Some(file)) => {
                read_unnamed(&folder.join(file)).map_err(|error| format!("secret-file: {error}"))?
            }
            _ => return Err("set exactly one of secret and secret-file".into()),
        };

        let secret = text.trim();
        if secret.len() < MIN_SECRET_CHARS || !secret.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!(
                "a secret needs {MIN_SECRET_CHARS} or more ASCII characters, without spaces; \
                 `idgen generate uuid-v4` prints a good secret"
            ));
        }
        Ok(secret.into())
    }
}
