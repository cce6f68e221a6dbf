//! The kinds of servers, and the schemes that name them.

/// A kind of server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// PostgreSQL.
    Postgres,
    /// MariaDB or MySQL.
    MySql,
    /// A SQLite file.
    Sqlite,
    /// Redis or Valkey.
    Redis,
    /// etcd.
    Etcd,
    /// ZooKeeper.
    ZooKeeper,
    /// The Kubernetes API server.
    Kubernetes,
}

/// Schemes that mean the same, and the port that they imply.
pub(crate) const SYNONYMS: [([&str; 2], u16); 4] = [
    (["postgres", "postgresql"], 5_432),
    (["mysql", "mariadb"], 3_306),
    (["redis", "valkey"], 6_379),
    (["rediss", "valkeys"], 6_379),
];

impl Kind {
    /// Every kind. An address of a kind that is missing here is refused.
    #[doc(hidden)]
    pub const ALL: &[Self] = &[
        Self::Postgres,
        Self::MySql,
        Self::Sqlite,
        Self::Redis,
        Self::Etcd,
        Self::ZooKeeper,
        Self::Kubernetes,
    ];

    /// How its addresses usually begin.
    #[doc(hidden)]
    #[must_use]
    pub const fn prefix(self) -> &'static str {
        match self {
            Self::Postgres => "postgres://",
            Self::MySql => "mysql://",
            Self::Sqlite => "sqlite:",
            Self::Redis => "redis://",
            Self::Etcd => "etcd://",
            Self::ZooKeeper => "zookeeper://",
            Self::Kubernetes => "kubernetes:",
        }
    }

    /// Its usual scheme, which is also the name of its Cargo feature in `idgen-store`.
    #[doc(hidden)]
    #[must_use]
    pub fn name(self) -> &'static str {
        self.prefix().trim_end_matches([':', '/'])
    }

    pub(crate) fn of_scheme(scheme: &str) -> Option<Self> {
        match scheme {
            "postgresql" => Some(Self::Postgres),
            "mariadb" => Some(Self::MySql),
            _ if is_redis(scheme) => Some(Self::Redis),
            "etcds" => Some(Self::Etcd),
            "kubernetess" => Some(Self::Kubernetes),
            _ => Self::ALL.iter().copied().find(|kind| kind.name() == scheme),
        }
    }
}

/// Whether this is `redis` or `valkey`, perhaps with `s` for TLS and a suffix such as `+sentinel`.
fn is_redis(scheme: &str) -> bool {
    let (server, suffix) = scheme.split_once(['+', '-']).unwrap_or((scheme, ""));
    let is_server = ["redis", "rediss", "valkey", "valkeys"].contains(&server);
    scheme == "unix" || (is_server && ["", "sentinel", "cluster", "unix"].contains(&suffix))
}

/// Whether the scheme itself asks for TLS.
pub(crate) fn has_tls(scheme: &str) -> bool {
    let server = scheme.split(['+', '-']).next().unwrap_or_default();
    ["rediss", "valkeys", "etcds", "kubernetess"].contains(&server)
}

#[cfg(test)]
mod tests {
    use idgen_lease::folder_name::is_address;

    use super::*;

    /// `idgen-lease` does not depend on this crate, so it has its own list of the schemes.
    #[test]
    fn no_address_is_taken_for_a_state_folder() {
        let usual = Kind::ALL.iter().map(|kind| kind.prefix().to_owned());
        let synonyms =
            SYNONYMS.iter().flat_map(|(names, _)| names).map(|name| format!("{name}://"));
        for prefix in usual.chain(synonyms) {
            let address = format!("{prefix}host");
            assert!(is_address(address.as_ref()), "add {prefix} to SCHEMES in folder_name.rs");
        }
    }
}
