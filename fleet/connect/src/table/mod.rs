//! The one table of the options and variables that client libraries document, and what idgen does
//! with each. A test writes the manual's list from it.

#[cfg(test)]
mod manual;
mod rows;

use crate::escapes::{decoded, letters};
use crate::kind::Kind;

/// Options and a variable that mean the same to idgen.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// The names, with spaces between them.
    names: &'static str,
    /// Empty if the row has none.
    pub(crate) variable: &'static str,
    pub(crate) effect: Effect,
}

/// What idgen does with a [`Row`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Host,
    HostAddress,
    Port,
    Socket,
    Database,
    User,
    Password,
    /// The server's arguments, such as `-c search_path=ids`.
    Arguments,
    /// A setting of the driver, which neither selects nor protects anything.
    Driver,
    /// The database or login in the address of a Redis Unix socket.
    OfSocket,
    /// A login, which counts only if the address has none before its host.
    Login,
    /// Where an app keeps its own data.
    AppData,
    /// The path of libpq's password file.
    Passfile,
    /// The name of a section in libpq's service file.
    Service,
    /// The TLS mode, such as `sslmode`.
    Mode,
    /// Turns TLS on, or names a mode.
    Switch,
    /// If true, demands at least this level.
    Demands(Level),
    ChannelBinding,
    /// Whether Redis' clients check the certificate.
    Verification,
    /// The file with the trusted CA certificates.
    Authority,
    /// CA certificates in a form that idgen cannot read, such as a Java trust store.
    OtherAuthority,
    Certificate,
    Key,
    RevocationFile,
    RevocationFolder,
    /// The minimum TLS version, or a list of the accepted versions.
    OldestVersion,
    Ciphers,
    /// The key with which MySQL's clients encrypt a password on a connection without TLS.
    ServerKey,
    /// The user that must own the server's end of a socket.
    Peer,
    /// Protection that idgen cannot give. The listed values ask for none.
    Unsupported(&'static str),
    /// idgen always needs a server that accepts writes. The listed values agree with that.
    Role(&'static str),
    /// How long a store's first connection may take.
    ConnectTimeout,
    /// Ignored with a warning, because in other clients it can select another server or other data.
    Unread,
    /// Ignored without a warning.
    Harmless,
}

/// How well a connection is protected. Levels are compared, so the variants must stay in order from
/// the weakest to the strongest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    /// Plain text.
    Off,
    /// TLS is optional.
    #[default]
    Preferred,
    /// TLS is required, but any certificate is accepted.
    Encrypted,
    /// A trusted CA must have signed the server's certificate.
    VerifiedAuthority,
    /// The certificate must also match the host name.
    VerifiedName,
}

impl Row {
    pub(crate) fn all(kind: Option<Kind>) -> &'static [Self] {
        match kind {
            Some(Kind::Postgres) => rows::POSTGRES,
            Some(Kind::MySql) => rows::MYSQL,
            Some(Kind::Redis) => rows::REDIS,
            Some(Kind::Sqlite) => rows::SQLITE,
            Some(Kind::Etcd | Kind::Kubernetes) => rows::HTTP,
            Some(Kind::ZooKeeper) => rows::ZOOKEEPER,
            None => &[],
        }
    }

    /// Finds the row of an option. An exact match wins; otherwise case and punctuation are ignored.
    pub(crate) fn find(kind: Option<Kind>, name: &str) -> Option<&'static Self> {
        let word = letters(&decoded(name));
        let is_similar = |row: &&Self| row.names().any(|known| letters(known) == word);
        let rows = Self::all(kind);
        rows.iter().find(|row| row.has_name(name)).or_else(|| rows.iter().find(is_similar))
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.names.split_whitespace()
    }

    /// Whether the row has exactly this name.
    pub(crate) fn has_name(&self, name: &str) -> bool {
        let is_setting =
            name.starts_with("options[") || name.to_lowercase().starts_with("options%5b");
        self.names().any(|known| known == name) || (self.effect == Effect::Arguments && is_setting)
    }
}

impl Effect {
    /// Whether an option with this effect can ask for protection.
    pub(crate) const fn protects(self) -> bool {
        matches!(
            self,
            Self::Mode
                | Self::Switch
                | Self::Demands(_)
                | Self::ChannelBinding
                | Self::Verification
                | Self::Authority
                | Self::OtherAuthority
                | Self::RevocationFile
                | Self::RevocationFolder
                | Self::OldestVersion
                | Self::Ciphers
                | Self::ServerKey
                | Self::Peer
                | Self::Unsupported(_)
        )
    }
}

impl Level {
    /// Reads the name of a mode, as libpq, MySQL, MariaDB, Prisma, or Go's or Node's driver spells it.
    pub(crate) fn of_mode(mode: &str) -> Option<Self> {
        Some(match &*letters(mode) {
            "disable" | "disabled" => Self::Off,
            "allow" | "prefer" | "preferred" => Self::Preferred,
            "require" | "required" | "trust" | "skipverify" | "noverify" | "acceptinvalidcerts" => {
                Self::Encrypted
            }
            "verifyca" => Self::VerifiedAuthority,
            "verifyfull" | "verifyidentity" | "strict" => Self::VerifiedName,
            _ => return None,
        })
    }

    /// The option that demands this level, which must be at least `Encrypted`.
    pub(crate) const fn option(self, kind: Option<Kind>) -> &'static str {
        match (kind, self) {
            (Some(Kind::Postgres), Self::VerifiedName) => "sslmode=verify-full",
            (Some(Kind::Postgres), Self::VerifiedAuthority) => "sslmode=verify-ca",
            (Some(Kind::Postgres), _) => "sslmode=require",
            (_, Self::VerifiedName) => "ssl-mode=VERIFY_IDENTITY",
            (_, Self::VerifiedAuthority) => "ssl-mode=VERIFY_CA",
            (_, _) => "ssl-mode=REQUIRED",
        }
    }
}
