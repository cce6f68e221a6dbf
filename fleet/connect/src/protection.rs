//! What the options for TLS demand. Each client library has its own names for them.
//!
//! Invariant: an option that asks for protection is honoured or refused. It is ignored only if the
//! address already verifies the server's certificate.

use crate::escapes::{decoded, letters, name_and_value};
use crate::kind::Kind;

/// An unknown option that contains one of these asks for protection.
const STEMS: [&str; 12] = [
    "ssl",
    "tls",
    "cert",
    "verif",
    "crypt",
    "secur",
    "trust",
    "keystore",
    "channelbinding",
    "gssenc",
    "requireauth",
    "requirepeer",
];

/// The names under which sqlx reads the mode.
const MODES: [&str; 2] = ["sslmode", "ssl-mode"];

/// How well a connection is protected, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Off,
    Preferred,
    Encrypted,
    VerifiedAuthority,
    VerifiedName,
}

impl Level {
    /// Reads the name of a mode, as libpq, MySQL, MariaDB, Prisma or Go's driver spells it.
    fn of_mode(mode: &str) -> Option<Self> {
        Some(match &*letters(mode) {
            "disable" | "disabled" => Self::Off,
            "allow" | "prefer" | "preferred" => Self::Preferred,
            "require" | "required" | "trust" | "skipverify" | "acceptinvalidcerts" => {
                Self::Encrypted
            }
            "verifyca" => Self::VerifiedAuthority,
            "verifyfull" | "verifyidentity" | "strict" => Self::VerifiedName,
            _ => return None,
        })
    }

    /// The option for sqlx that demands this level, which must be at least `Encrypted`.
    const fn option(self, kind: Kind) -> &'static str {
        match (kind, self) {
            (Kind::Postgres, Self::VerifiedName) => "sslmode=verify-full",
            (Kind::Postgres, Self::VerifiedAuthority) => "sslmode=verify-ca",
            (Kind::Postgres, _) => "sslmode=require",
            (_, Self::VerifiedName) => "ssl-mode=VERIFY_IDENTITY",
            (_, Self::VerifiedAuthority) => "ssl-mode=VERIFY_CA",
            (_, _) => "ssl-mode=REQUIRED",
        }
    }
}

/// The protection of one address.
pub(crate) struct Protection {
    /// The kind of server, if it is a SQL server, whose addresses have a mode.
    sql: Option<Kind>,
    /// The level that the client library reads from the address.
    given: Option<Level>,
    /// The highest level that an option of another library asks for.
    demanded: Level,
}

impl Protection {
    pub(crate) fn of(scheme: &str, query: &str) -> Self {
        let sql = Kind::of_scheme(scheme).filter(|it| matches!(it, Kind::Postgres | Kind::MySql));
        let mut options = query.rsplit('&').map(name_and_value);
        let given = match scheme.split('+').next() {
            Some("rediss" | "valkeys") if options.any(turns_verification_off) => {
                Some(Level::Encrypted)
            }
            Some("rediss" | "valkeys" | "etcds" | "kubernetess") => Some(Level::VerifiedName),
            // The last mode counts.
            _ => sql
                .and_then(|_| options.find(|(name, _)| MODES.contains(name)))
                .and_then(|(_, mode)| Level::of_mode(mode)),
        };
        Self { sql, given, demanded: Level::Off }
    }

    /// Takes an option that the client library does not know. Returns whether it is honoured, and
    /// otherwise it is harmless. `advice` says how to ask the library for TLS.
    pub(crate) fn take(&mut self, name: &str, value: &str, advice: &str) -> Result<bool, String> {
        let word = letters(name);
        let is_about_protection =
            STEMS.iter().any(|stem| word.contains(stem)) || ["ca", "cafile"].contains(&&*word);
        if !is_about_protection
            || self.given >= Some(Level::VerifiedAuthority)
            || demands_nothing(name, value)
        {
            return Ok(false);
        }
        match self.sql.and_then(|_| self.demand(&word, &decoded(value))) {
            Some(_) if self.given == Some(Level::Off) => {
                Err(format!("the option '{name}' needs TLS, which the mode disables; remove one"))
            }
            Some(level) => {
                self.demanded = self.demanded.max(level);
                Ok(true)
            }
            None => Err(format!("the option '{name}' would have no effect; {advice}")),
        }
    }

    /// The level that an option demands. Where libraries differ, the strictest reading counts.
    fn demand(&self, name: &str, value: &str) -> Option<Level> {
        match (name, &*letters(value)) {
            // sqlx cannot bind the login to the channel. A verified name defeats the same attack.
            ("channelbinding", "require") | ("ssl", "rejectunauthorizedtrue") => {
                Some(Level::VerifiedName)
            }
            ("ssl" | "tls", "true" | "1") if self.given.is_none() => Some(Level::VerifiedName),
            ("ssl" | "tls" | "usessl" | "requiressl", "true" | "1") => Some(Level::Encrypted),
            ("verifyservercertificate", "true") => Some(Level::VerifiedAuthority),
            ("ssl" | "tls" | "sslmode" | "sslaccept", mode) => Level::of_mode(mode),
            _ => None,
        }
    }

    /// Raises the mode among the client library's options to the highest demand.
    pub(crate) fn apply(&self, options: &mut Vec<String>) {
        let Some(kind) = self.sql else { return };
        if self.demanded >= Level::Encrypted && Some(self.demanded) > self.given {
            options.retain(|option| !MODES.contains(&name_and_value(option).0));
            options.push(self.demanded.option(kind).into());
        }
    }
}

/// Whether this is the option with which Redis' clients accept any certificate.
pub(crate) fn turns_verification_off((name, value): (&str, &str)) -> bool {
    name == "ssl_cert_reqs" && ["none", "certnone"].contains(&&*letters(value))
}

/// Whether an option leaves protection optional, as `useSSL=false` does. `insecure=false` does not.
fn demands_nothing(name: &str, value: &str) -> bool {
    let negations = ["insecur", "skip", "trust", "allow", "accept", "disab", "ignor", "no"];
    let is_optional = ["false", "0", "no", "off"].contains(&&*value.to_lowercase())
        || Level::of_mode(value).is_some_and(|level| level < Level::Encrypted);
    is_optional && !negations.iter().any(|negation| name.to_lowercase().contains(negation))
}
