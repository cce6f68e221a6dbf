//! Decides how a connection is protected: whether it uses TLS, and how the server is verified.
//!
//! Users paste addresses that were written for other client libraries, and each library has its own
//! names for the TLS options. This module reduces them all to one `Level`. From the weakest to the
//! strongest:
//!
//! - `Off`: plain text.
//! - `Preferred`: TLS if the server offers it. This is the default for SQL servers.
//! - `Encrypted`: TLS is required, but any certificate is accepted.
//! - `VerifiedAuthority`: a trusted certificate authority (CA) must have signed the certificate.
//! - `VerifiedName`: the certificate must also match the host name.
//!
//! The level starts at the *mode*, which is an option such as `sslmode`, or the URL scheme for
//! servers other than SQL. A mode can have three origins:
//!
//! 1. A mode in the address takes precedence.
//! 2. Otherwise, an environment variable such as `PGSSLMODE` applies, or else the default.
//! 3. A mode in libpq's service file can raise the result of step 2, but cannot lower it.
//!
//! Other settings, such as `useSSL=true` or a CA file, can then raise the level, but never lower
//! it.
//!
//! Invariant: a setting that asks for protection is honoured or rejected. The one exception is a
//! TLS detail, such as a variable's CA file, if the mode itself accepts plain text. libpq does the
//! same.

use std::path::{Path, PathBuf};

use idgen_core::environment::Environment;

use crate::escapes::{letters, name_and_value};
use crate::home::user_file;
use crate::kind::{Kind, has_tls};
use crate::pem;
use crate::secrecy::shown_name;
use crate::settings::{Origin, Setting, Settings};
use crate::table::{Effect, Level};
use crate::warning::Warning;

/// An unknown option whose name contains one of these is assumed to ask for protection.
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

/// The digits in the names of TLS 1.2 and its predecessors. Python has numbers for them.
const BEFORE_TLS_1_3: [&str; 7] = ["1", "10", "11", "12", "769", "770", "771"];

/// The suffix, in lower case, of the `sslfactory` class that makes pgJDBC accept any certificate.
const LENIENT_FACTORY: &str = "nonvalidatingfactory";

/// The resolved TLS settings of one address. `authority`, `certificate` and `key` each hold the
/// path of a PEM file, or its content.
#[derive(Clone, Default)]
#[cfg_attr(not(all(feature = "postgres", feature = "tls")), allow(dead_code))]
pub(crate) struct Protection {
    pub(crate) level: Level,
    /// The level that the address's own options demand, if its mode is weaker.
    pub(crate) raised_to: Option<Level>,
    /// The CA certificates to trust. `None` selects those of the operating system.
    pub(crate) authority: Option<String>,
    pub(crate) certificate: Option<String>,
    pub(crate) key: Option<String>,
    /// Files and folders that contain certificate revocation lists.
    pub(crate) revocations: Vec<PathBuf>,
    pub(crate) needs_tls_1_3: bool,
    /// The description of a setting that cannot be honoured on a Unix socket, for the error
    /// message.
    pub(crate) needs_tcp: Option<String>,
    /// Whether `sslfactory` makes pgJDBC accept any certificate. It does not lower the level.
    pub(crate) has_lenient_factory: bool,
    pub(crate) warnings: Vec<Warning>,
}

/// The inputs from which a `Protection` is computed.
pub(crate) struct Request<'a> {
    pub(crate) scheme: &'a str,
    pub(crate) settings: &'a Settings,
    pub(crate) environment: &'a Environment,
}

impl Request<'_> {
    /// Chooses the level, then the TLS files, and then checks the remaining settings against the
    /// final level. The order matters, because a CA file can still raise the level.
    pub(crate) fn protection(&self) -> Result<Protection, String> {
        let mut protection = Protection {
            certificate: self.path(Effect::Certificate),
            key: self.path(Effect::Key),
            ..Protection::default()
        };

        self.choose_level(&mut protection)?;
        if self.kind() == Some(Kind::Postgres) {
            self.choose_certificate(&mut protection);
        }
        if self.is_sql() {
            self.choose_authority(&mut protection)?;
            self.choose_revocations(&mut protection)?;
        }
        for setting in self.settings.in_force().filter(|setting| !setting.value.is_empty()) {
            self.honour_detail(setting, &mut protection)?;
        }
        Ok(protection)
    }

    /// Rejects an option that is not in the option table, if its name suggests that it asks for
    /// protection and `level` does not already verify the server.
    pub(crate) fn check_unknown(
        &self,
        option: &str,
        passwords: &[&str],
        level: Level,
    ) -> Result<(), String> {
        let (name, value) = name_and_value(option);
        let word = letters(name);
        let is_about_protection =
            STEMS.iter().any(|stem| word.contains(stem)) || ["ca", "cafile"].contains(&&*word);
        let negations = ["insecur", "skip", "trust", "allow", "accept", "disab", "ignor", "no"];
        // `useTLS=false` leaves protection optional, and `insecure=false` does not.
        let is_optional =
            is_off(value) && !negations.iter().any(|negation| word.contains(negation));

        if is_about_protection && !is_optional && level < Level::VerifiedAuthority {
            return Err(self.no_effect(&format!("the option '{}'", shown_name(name, passwords))));
        }
        Ok(())
    }

    /// Sets the level from the mode, and raises it to the highest level that any setting demands.
    fn choose_level(&self, protection: &mut Protection) -> Result<(), String> {
        // `own` is the mode in the address itself, if it has one.
        let own = self.mode(Origin::Address)?;
        protection.level = match own {
            Some(level) => level,
            // For compatibility, the service file can only raise the level. Earlier releases did
            // not read it, so with `PGSSLMODE=require` and a service that says `sslmode=disable`,
            // an upgrade would otherwise turn TLS off.
            None => {
                let of_variable = self.mode(Origin::Variable)?.unwrap_or_default();
                of_variable.max(self.mode(Origin::Service)?.unwrap_or(Level::Off))
            }
        };

        let has_mode = own.is_some() || self.settings.get(Effect::Mode).is_some();
        for setting in self.settings.in_force() {
            // libpq reads this variable only in place of a mode.
            if setting.name == "PGREQUIRESSL" && has_mode {
                continue;
            }
            let demand = self.demand(setting, own)?;
            if demand < Level::Encrypted {
                continue;
            }

            if own == Some(Level::Off) {
                let subject = setting.subject();
                return Err(match self.is_sql() {
                    true => format!("{subject} needs TLS, which the mode disables; remove one"),
                    false => self.no_effect(&subject),
                });
            }

            protection.level = protection.level.max(demand);
            if setting.origin == Origin::Address && Some(demand) > own {
                protection.raised_to = protection.raised_to.max(Some(demand));
            }
        }
        Ok(())
    }

    /// Returns the last mode that `origin` sets. For servers other than SQL, the URL scheme (such
    /// as `rediss`) sets the mode, whatever `origin` is.
    fn mode(&self, origin: Origin) -> Result<Option<Level>, String> {
        if !self.is_sql() {
            let accepts_any = self.settings.with(Effect::Verification).any(is_lenient);
            return Ok(Some(match has_tls(self.scheme) {
                false => Level::Off,
                true if accepts_any => Level::Encrypted,
                true => Level::VerifiedName,
            }));
        }

        let mut modes = self.settings.with(Effect::Mode);
        let mode = modes.rfind(|setting| setting.origin == origin && !is_foreign_mode(setting));
        mode.map(|setting| Level::of_mode(&setting.url_value).ok_or_else(|| self.unknown(setting)))
            .transpose()
    }

    /// Returns the minimum level that a setting demands, or `Off` if it demands nothing. Where
    /// client libraries interpret a setting differently, the strictest interpretation applies.
    ///
    /// `own` is the mode in the address. In comparisons, `None` is less than every level.
    fn demand(&self, setting: &Setting, own: Option<Level>) -> Result<Level, String> {
        let value = letters(&setting.url_value);

        // The first matching arm wins. The arms above `is_off` apply even if the value looks like
        // "off". `Switch`, `Demands` and `Verification` come before `(_, "")`, so a bare option
        // such as `?ssl` counts as true. For the effects below it, an empty value demands nothing.
        Ok(match (setting.row.effect, &*value) {
            (Effect::Verification, _) if is_lenient(setting) => Level::Off,
            // The system's CAs sign certificates for any domain owner, so the name must match too.
            (Effect::Authority, "system") if self.kind() == Some(Kind::Postgres) => {
                let is_weak = own.is_some_and(|own| own < Level::VerifiedName);
                if is_weak && setting.origin == Origin::Address {
                    return Err("sslrootcert=system needs sslmode=verify-full".into());
                }
                Level::VerifiedName
            }
            // On Redis, a CA file overrides `ssl_cert_reqs=none`.
            (Effect::Authority, _) if own == Some(Level::Encrypted) && !self.is_sql() => {
                Level::VerifiedName
            }
            _ if is_off(&value) => Level::Off,
            (Effect::Mode, _) if is_foreign_mode(setting) => self.named_level(setting, own)?,
            // `ssl=true` alone verifies the server. Next to a mode, it only requires TLS.
            (Effect::Switch, "true" | "1" | "") if own.is_none() => Level::VerifiedName,
            (Effect::Switch, "true" | "1" | "" | "rejectunauthorizedfalse") => Level::Encrypted,
            // This is `ssl={"rejectUnauthorized":true}`, after `letters` has removed the
            // punctuation.
            (Effect::Switch, "rejectunauthorizedtrue") => Level::VerifiedName,
            (Effect::Switch, _) => self.named_level(setting, own)?,
            // The default of `sslnegotiation`.
            (Effect::Demands(_), "postgres") => Level::Off,
            (Effect::Demands(level), _) => level,
            (Effect::Verification, _) => Level::VerifiedName,
            (_, "") => Level::Off,
            // sqlx does not support channel binding. Verifying the host name prevents the same
            // man-in-the-middle attack.
            (Effect::ChannelBinding, _) => Level::VerifiedName,
            (Effect::Ciphers, _) => Level::Encrypted,
            _ => Level::Off,
        })
    }

    /// Parses a setting's value as the name of a mode. An unknown name is tolerated only if `own`,
    /// the mode in the address, already verifies the server.
    fn named_level(&self, setting: &Setting, own: Option<Level>) -> Result<Level, String> {
        match Level::of_mode(&letters(&setting.url_value)) {
            Some(level) => Ok(level),
            None if own >= Some(Level::VerifiedAuthority) => Ok(Level::Off),
            None => Err(self.unknown(setting)),
        }
    }

    /// Chooses the client certificate and its key for PostgreSQL.
    ///
    /// As in libpq, a missing certificate file is not an error unless the address itself names it.
    /// Container images often set the variable for a file that may or may not be mounted.
    fn choose_certificate(&self, protection: &mut Protection) {
        let setting = self.settings.get(Effect::Certificate);
        let Some(setting) =
            setting.filter(|setting| setting.origin == Origin::Address || has_pem(setting))
        else {
            protection.certificate = None;
            protection.key = None;
            return;
        };

        protection.key = self.path_or_default(Effect::Key, "postgresql.key");
        if protection.key.is_none() && protection.level > Level::Off {
            let fact = format!("{} has no effect", setting.subject());
            protection.warnings.push(Warning::new(fact, "add sslkey"));
        }
    }

    /// Chooses the CA file. As in libpq and MySQL's client, a mode that only requires TLS also
    /// verifies the certificate if a CA file is configured.
    fn choose_authority(&self, protection: &mut Protection) -> Result<(), String> {
        let setting = self.settings.get(Effect::Authority);
        let own = setting.filter(|setting| setting.origin == Origin::Address);

        // A CA file in the address requires TLS, unless a mode says otherwise.
        if let Some(own) = own
            && protection.level < Level::Encrypted
        {
            if self.settings.get(Effect::Mode).is_some() {
                let mode = Level::VerifiedName.option(self.kind());
                return Err(format!("{} would have no effect; add {mode}, or remove it", own.name));
            }
            protection.level = Level::VerifiedAuthority;
            protection.raised_to = Some(Level::VerifiedAuthority);
        }

        let authority = self.path_or_default(Effect::Authority, "root.crt");
        let Some(authority) = authority.filter(|authority| authority != "system") else {
            return Ok(());
        };

        // libpq ignores a missing file, unless the mode verifies.
        if protection.level == Level::Encrypted && (own.is_some() || Path::new(&authority).exists())
        {
            protection.level = Level::VerifiedAuthority;
        }
        protection.authority = (protection.level >= Level::VerifiedAuthority).then_some(authority);
        Ok(())
    }

    /// Chooses the certificate revocation lists. They apply only if the certificate is verified, so
    /// at a lower level, a list in the address causes an error.
    fn choose_revocations(&self, protection: &mut Protection) -> Result<(), String> {
        let effects = [Effect::RevocationFile, Effect::RevocationFolder];
        let mut lists = effects.into_iter().filter_map(|effect| self.settings.get(effect));
        if protection.level >= Level::VerifiedAuthority {
            protection.revocations = lists.map(|list| list.path().into()).collect();
            if protection.revocations.is_empty() && protection.authority.is_some() {
                protection.revocations.extend(self.default_file("root.crl"));
            }
        } else if let Some(list) = lists.find(|list| list.origin == Origin::Address) {
            let remedy = "add sslmode=verify-full, or remove it";
            return Err(format!("{} would have no effect; {remedy}", list.subject()));
        }
        Ok(())
    }

    /// Honours or refuses a setting that does not change the level.
    fn honour_detail(&self, setting: &Setting, protection: &mut Protection) -> Result<(), String> {
        let subject = setting.subject();
        let is_required = protection.level >= Level::Encrypted;
        let value = letters(&setting.url_value);

        match setting.row.effect {
            Effect::Unsupported(harmless)
                if !harmless.split(' ').any(|allowed| allowed == value) =>
            {
                return Err(self.no_effect(&subject));
            }
            Effect::OtherAuthority if self.lacks_authority(&value, protection.level) => {
                return Err(self.no_effect(&subject));
            }
            Effect::OtherAuthority => {
                protection.has_lenient_factory |= value.ends_with(LENIENT_FACTORY);
            }
            Effect::OldestVersion if is_required && rules_out_tls_1_2(&setting.url_value) => {
                if self.kind() != Some(Kind::Postgres) {
                    return Err(format!(
                        "{subject} would have no effect; idgen also accepts TLS 1.2"
                    ));
                }
                protection.needs_tls_1_3 = true;
            }
            Effect::ServerKey if !is_required => return Err(self.no_effect(&subject)),
            Effect::Peer => protection.needs_tcp = Some(subject),
            Effect::ChannelBinding if !is_off(&value) => protection.needs_tcp = Some(subject),
            Effect::Ciphers => {
                let fact = format!("{subject} has no effect on idgen's ciphers");
                protection.warnings.push(Warning::without_advice(fact));
            }
            Effect::Verification if is_lenient(setting) && protection.level > Level::Encrypted => {
                let why = "another option makes idgen verify the certificate";
                let fact = format!("{subject} has no effect, because {why}");
                protection.warnings.push(Warning::without_advice(fact));
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns whether to reject an option that names CAs in a form that idgen cannot read, such as
    /// a Java trust store. It is accepted if the server is verified against an equivalent that
    /// idgen can read, or if the option asks for no verification.
    fn lacks_authority(&self, value: &str, level: Level) -> bool {
        // pgJDBC's own factories trust any server, the system, or the file in `sslrootcert`.
        let is_replaced =
            value.ends_with("defaultjavasslfactory") || value.ends_with("libpqfactory");
        let is_verified = level >= Level::VerifiedAuthority;
        let has_own = self.settings.get(Effect::Authority).is_some();
        !(value.ends_with(LENIENT_FACTORY) || is_verified && (has_own || is_replaced))
    }

    /// Returns the path in the setting that has this effect, if there is one.
    fn path(&self, effect: Effect) -> Option<String> {
        self.settings.get(effect).map(Setting::path)
    }

    /// Like `path`, but falls back on libpq's file with the name `default`.
    fn path_or_default(&self, effect: Effect, default: &str) -> Option<String> {
        self.path(effect).or_else(|| Some(self.default_file(default)?.to_str()?.to_owned()))
    }

    /// One of libpq's files in `~/.postgresql`, if it exists.
    fn default_file(&self, name: &str) -> Option<PathBuf> {
        let path = user_file(self.environment, &format!(".postgresql/{name}"), name)?;
        (self.kind() == Some(Kind::Postgres) && path.exists()).then_some(path)
    }

    fn kind(&self) -> Option<Kind> {
        Kind::of_scheme(self.scheme)
    }

    fn is_sql(&self) -> bool {
        matches!(self.kind(), Some(Kind::Postgres | Kind::MySql))
    }

    /// Returns the error for an unknown value. It omits the value, because a missing `&` can put a
    /// password there.
    fn unknown(&self, setting: &Setting) -> String {
        format!("{} has an unknown value; {}", setting.subject(), self.advice())
    }

    fn no_effect(&self, subject: &str) -> String {
        format!("{subject} would have no effect; {}", self.advice())
    }

    /// How to ask for TLS.
    fn advice(&self) -> &'static str {
        match self.kind() {
            Some(Kind::Postgres) => {
                "the options for TLS are sslmode (such as verify-full), sslrootcert, sslcert and \
                 sslkey"
            }
            Some(Kind::MySql) => {
                "the options for TLS are ssl-mode (such as VERIFY_IDENTITY), ssl-ca, ssl-cert and \
                 ssl-key"
            }
            Some(Kind::Sqlite) => "a file does not use TLS",
            Some(Kind::Redis) if self.scheme.ends_with("unix") => "a socket does not use TLS",
            Some(Kind::Redis) => {
                "for TLS, begin with rediss://; its options are ssl-ca, ssl-cert and ssl-key"
            }
            Some(Kind::Etcd) => {
                "for TLS, begin with etcds://; its options are ssl-ca, ssl-cert and ssl-key"
            }
            Some(Kind::Kubernetes) => {
                "for TLS, begin with kubernetess://; its options are ssl-ca, ssl-cert and ssl-key"
            }
            Some(Kind::ZooKeeper) | None => "idgen does not support TLS for this kind of server",
        }
    }
}

/// Returns whether the setting holds PEM data, or the path of a file that exists.
fn has_pem(setting: &Setting) -> bool {
    let path = setting.path();
    pem::is_inline(&path) || Path::new(&path).exists()
}

/// Whether a value leaves protection optional.
pub(crate) fn is_off(value: &str) -> bool {
    ["false", "0", "no", "off"].contains(&&*letters(value))
        || Level::of_mode(value).is_some_and(|level| level < Level::Encrypted)
}

/// Returns whether the address spells the mode option as another library does, such as `sslMode`.
/// For compatibility, such an option can only raise the level: earlier releases did not read it.
fn is_foreign_mode(setting: &Setting) -> bool {
    setting.origin == Origin::Address && !setting.row.has_name(&setting.name)
}

/// Whether this is the option with which Redis' clients accept any certificate.
pub(crate) fn accepts_any_certificate(name: &str, value: &str) -> bool {
    name == "ssl_cert_reqs" && ["none", "certnone"].contains(&&*letters(value))
}

/// Returns whether the setting turns off certificate verification on Redis.
fn is_lenient(setting: &Setting) -> bool {
    accepts_any_certificate(&setting.name, &setting.value)
}

/// `versions` is the oldest accepted version, or a list of all.
fn rules_out_tls_1_2(versions: &str) -> bool {
    for version in versions.split(',') {
        let digits: String = version.chars().filter(char::is_ascii_digit).collect();
        if BEFORE_TLS_1_3.contains(&&*digits) {
            return false;
        }
    }
    true
}
