//! Works out what the TLS options require. Each client library has its own names for them.
//!
//! Invariant: a setting that asks for protection is honoured or refused. The one exception is a
//! detail of TLS, such as an authority, if the mode itself accepts plain text. libpq does the same.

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

/// The digits in the names of TLS 1.2 and its predecessors. Python has numbers for them.
const BEFORE_TLS_1_3: [&str; 7] = ["1", "10", "11", "12", "769", "770", "771"];

/// How the name of the factory ends with which pgJDBC accepts any certificate.
const LENIENT_FACTORY: &str = "nonvalidatingfactory";

/// The protection of one address. Each text is the path of a PEM file, or its content.
#[derive(Clone, Default)]
#[cfg_attr(not(all(feature = "postgres", feature = "tls")), allow(dead_code))]
pub(crate) struct Protection {
    pub(crate) level: Level,
    /// The level that the address's own options demand, if its mode is weaker.
    pub(crate) raised_to: Option<Level>,
    /// `None` stands for the system's authorities.
    pub(crate) authority: Option<String>,
    pub(crate) certificate: Option<String>,
    pub(crate) key: Option<String>,
    /// Files and folders with lists of revoked certificates.
    pub(crate) revocations: Vec<PathBuf>,
    pub(crate) needs_tls_1_3: bool,
    /// Names a setting that cannot be honoured on a socket.
    pub(crate) needs_tcp: Option<String>,
    /// Whether `sslfactory` makes pgJDBC accept any certificate. It does not lower the level.
    pub(crate) has_lenient_factory: bool,
    pub(crate) warnings: Vec<Warning>,
}

/// What the protection of an address follows from.
pub(crate) struct Request<'a> {
    pub(crate) scheme: &'a str,
    pub(crate) settings: &'a Settings,
    pub(crate) environment: &'a Environment,
    /// Released migrations accepted an authority beside any mode, and released stores did not.
    pub(crate) is_store: bool,
}

impl Request<'_> {
    pub(crate) fn protection(&self) -> Result<Protection, String> {
        let path = |effect| self.settings.get(effect).map(Setting::path);
        let mut protection = Protection {
            certificate: path(Effect::Certificate),
            key: path(Effect::Key),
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

    /// Refuses an option outside the table if it seems to ask for more than `level` gives.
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

    fn choose_level(&self, protection: &mut Protection) -> Result<(), String> {
        let own = self.mode(Origin::Address)?;
        protection.level = match own {
            Some(level) => level,
            // A service only raises the level, because released programs did not read it.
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

    /// The mode from one origin. The last one counts. Other servers have it in their scheme.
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

    /// The level that a setting demands. Where libraries differ, the strictest reading counts.
    fn demand(&self, setting: &Setting, own: Option<Level>) -> Result<Level, String> {
        let value = letters(&setting.url_value);
        let named = || match Level::of_mode(&value) {
            Some(level) => Ok(level),
            None if own >= Some(Level::VerifiedAuthority) => Ok(Level::Off),
            None => Err(self.unknown(setting)),
        };

        Ok(match (setting.row.effect, &*value) {
            (Effect::Verification, _) if is_lenient(setting) => Level::Off,
            (Effect::Authority, "system") if self.kind() == Some(Kind::Postgres) => {
                let is_weak = own.is_some_and(|own| own < Level::VerifiedName);
                if is_weak && self.is_store && setting.origin == Origin::Address {
                    return Err("sslrootcert=system needs sslmode=verify-full".into());
                }
                Level::VerifiedName
            }
            (Effect::Authority, _) if own == Some(Level::Encrypted) && !self.is_sql() => {
                Level::VerifiedName
            }
            _ if is_off(&value) => Level::Off,
            (Effect::Mode, _) if is_foreign_mode(setting) => named()?,
            (Effect::Switch, "true" | "1" | "") if own.is_none() => Level::VerifiedName,
            (Effect::Switch, "true" | "1" | "" | "rejectunauthorizedfalse") => Level::Encrypted,
            (Effect::Switch, "rejectunauthorizedtrue") => Level::VerifiedName,
            (Effect::Switch, _) => named()?,
            // The default of `sslnegotiation`.
            (Effect::Demands(_), "postgres") => Level::Off,
            (Effect::Demands(level), _) => level,
            (Effect::Verification, _) => Level::VerifiedName,
            (_, "") => Level::Off,
            // sqlx cannot bind the login to the channel. A verified name defeats the same attack.
            (Effect::ChannelBinding, _) => Level::VerifiedName,
            (Effect::Ciphers, _) => Level::Encrypted,
            _ => Level::Off,
        })
    }

    /// As in libpq, a missing certificate is not an error unless the address itself names it.
    /// Container images often set the variable for a file that may be mounted.
    fn choose_certificate(&self, protection: &mut Protection) {
        let is_wanted = |setting: &&Setting| {
            let path = setting.path();
            setting.origin == Origin::Address || pem::is_inline(&path) || Path::new(&path).exists()
        };
        let Some(setting) = self.settings.get(Effect::Certificate).filter(is_wanted) else {
            protection.certificate = None;
            protection.key = None;
            return;
        };

        let default = || Some(self.default_file("postgresql.key")?.to_str()?.to_owned());
        protection.key = protection.key.take().or_else(default);
        if protection.key.is_none() && protection.level > Level::Off {
            let fact = format!("{} has no effect", setting.subject());
            protection.warnings.push(Warning::new(fact, "add sslkey"));
        }
    }

    /// As in libpq and MySQL's client, a mode that requires TLS verifies an authority that is given.
    fn choose_authority(&self, protection: &mut Protection) -> Result<(), String> {
        let setting = self.settings.get(Effect::Authority);
        let own = setting.filter(|setting| setting.origin == Origin::Address);
        if let Some(own) = own
            && protection.level < Level::Encrypted
        {
            let mode = Level::VerifiedName.option(self.kind());
            let remedy = format!("add {mode}, or remove it");
            if self.is_store {
                return Err(format!("{} would have no effect; {remedy}", own.name));
            }
            if self.settings.get(Effect::Mode).is_some() {
                let fact = format!("{} has no effect", own.subject());
                protection.warnings.push(Warning::new(fact, remedy));
                return Ok(());
            }
            protection.level = Level::Encrypted;
        }

        let default = || Some(self.default_file("root.crt")?.to_str()?.to_owned());
        let authority = setting.map(Setting::path).or_else(default);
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
            if self.is_store || protection.level == Level::Encrypted {
                return Err(format!("{} would have no effect; {remedy}", list.subject()));
            }
            let fact = format!("{} has no effect", list.subject());
            protection.warnings.push(Warning::new(fact, remedy));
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

    /// Whether idgen would trust others than the authorities that `value` names in a foreign form.
    fn lacks_authority(&self, value: &str, level: Level) -> bool {
        // pgJDBC's own factories trust any server, the system, or the file in `sslrootcert`.
        let is_replaced =
            value.ends_with("defaultjavasslfactory") || value.ends_with("libpqfactory");
        let is_verified = level >= Level::VerifiedAuthority;
        let has_own = self.settings.get(Effect::Authority).is_some();
        !(value.ends_with(LENIENT_FACTORY) || is_verified && (has_own || is_replaced))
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

    /// The value is not shown, because a missing `&` can put a password there.
    fn unknown(&self, setting: &Setting) -> String {
        format!("{} has an unknown value; {}", setting.subject(), self.advice())
    }

    fn no_effect(&self, subject: &str) -> String {
        format!("{subject} would have no effect; {}", self.advice())
    }

    /// How to ask for TLS.
    fn advice(&self) -> String {
        let begin = |scheme| {
            format!("for TLS, begin with {scheme}://; its options are ssl-ca, ssl-cert and ssl-key")
        };
        let options = |list| format!("the options for TLS are {list}");
        match self.kind() {
            Some(Kind::Postgres) => {
                options("sslmode (such as verify-full), sslrootcert, sslcert and sslkey")
            }
            Some(Kind::MySql) => {
                options("ssl-mode (such as VERIFY_IDENTITY), ssl-ca, ssl-cert and ssl-key")
            }
            Some(Kind::Sqlite) => "a file does not use TLS".into(),
            Some(Kind::Redis) if self.scheme.ends_with("unix") => {
                "a socket does not use TLS".into()
            }
            Some(Kind::Redis) => begin("rediss"),
            Some(Kind::Etcd) => begin("etcds"),
            Some(Kind::Kubernetes) => begin("kubernetess"),
            Some(Kind::ZooKeeper) | None => {
                "idgen does not support TLS for this kind of server".into()
            }
        }
    }
}

/// Whether a value leaves protection optional.
pub(crate) fn is_off(value: &str) -> bool {
    ["false", "0", "no", "off"].contains(&&*letters(value))
        || Level::of_mode(value).is_some_and(|level| level < Level::Encrypted)
}

/// Whether this is the mode in another library's spelling, such as `sslMode`. It never lowers the
/// level, because released programs did not read it.
fn is_foreign_mode(setting: &Setting) -> bool {
    setting.origin == Origin::Address && !setting.row.has_name(&setting.name)
}

/// Whether this is the option with which Redis' clients accept any certificate.
pub(crate) fn accepts_any_certificate(name: &str, value: &str) -> bool {
    name == "ssl_cert_reqs" && ["none", "certnone"].contains(&&*letters(value))
}

fn is_lenient(setting: &Setting) -> bool {
    accepts_any_certificate(&setting.name, &setting.value)
}

/// `versions` is the oldest accepted version, or a list of all.
fn rules_out_tls_1_2(versions: &str) -> bool {
    let digits = |version: &str| version.replace(|c: char| !c.is_ascii_digit(), "");
    !versions.split(',').any(|version| BEFORE_TLS_1_3.contains(&&*digits(version)))
}
