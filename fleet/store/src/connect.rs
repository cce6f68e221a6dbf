//! Chooses the client for an address or a pool.

#[cfg(feature = "zookeeper")]
use idgen_connect::Parts;
use idgen_connect::{Address, Kind};
use idgen_lease::StoreError;

use crate::{Fault, RemoteStore};

impl RemoteStore {
    /// Creates a store for the server at this address. [The crate's page](crate) lists the kinds of
    /// addresses. Sends nothing yet.
    ///
    /// # Errors
    /// If the address is invalid, or the Cargo feature for its kind of server is not enabled.
    ///
    /// # Example
    /// ```
    /// let unknown = idgen_store::RemoteStore::connect("gopher://host").unwrap_err();
    /// assert!(unknown.to_string().contains("gopher"));
    /// ```
    pub fn connect(address: &str) -> Result<Self, StoreError> {
        let scheme = address.split(':').next().unwrap_or_default();
        if Self::is_lender(address) {
            return Err(StoreError::needs_real_store(&format!("{}:…", scheme.trim())));
        }

        if is_misspelt_this_machine(address) {
            let why = "the store that keeps its records in this machine's state folder is called \
                this-machine; use it only if no other machine generates these ids, or they can repeat";
            return Err(StoreError::Unsupported { why: why.into() });
        }

        let store = Address::read(address).map_err(Fault::from);
        store.and_then(Self::of_address).map_err(|source| {
            // Keep passwords out of the error. For a URL, show only the scheme. If the text is not
            // a URL, show none of it, because a password could be anywhere.
            let is_url =
                scheme != address && scheme.chars().all(|c| c.is_alphanumeric() || c == '+');
            let place = if is_url { format!("{scheme}:…") } else { "this address".into() };
            StoreError::Server { doing: "use the store", place, source }
        })
    }

    /// Whether this is the address of an `idgen serve` that lends node ids.
    #[doc(hidden)]
    #[must_use]
    pub fn is_lender(address: &str) -> bool {
        let scheme = address.trim_start().split_once("://").map_or("", |(scheme, _)| scheme);
        scheme.eq_ignore_ascii_case("http") || scheme.eq_ignore_ascii_case("https")
    }

    /// The labels of the lender at `place`, as a store has them.
    #[doc(hidden)]
    pub fn labels_of_lender(place: &str) -> Result<Vec<String>, StoreError> {
        Ok(Address::read(place).map_err(|why| StoreError::Unsupported { why })?.labels())
    }

    /// Stands for the store behind the lender at `place`. Each request fails, and says that it needs
    /// the real store.
    #[doc(hidden)]
    pub fn behind_lender(place: &str) -> Result<Self, StoreError> {
        let address = Address::read(place).map_err(|why| StoreError::Unsupported { why })?;
        let place = place.to_owned();
        Ok(Self::new(address, move |_| Err(StoreError::needs_real_store(&place).into())))
    }

    fn of_address(address: Address) -> Result<Self, Fault> {
        let Some(kind) = address.kind() else {
            let mut prefixes: Vec<_> = Kind::ALL.iter().map(|kind| kind.prefix()).collect();
            let last = prefixes.pop().unwrap_or_default();
            let others = prefixes.join(", ");
            return Err(format!("the address must begin with {others} or {last}").into());
        };

        match kind {
            #[cfg(feature = "postgres")]
            Kind::Postgres => {
                Self::of_database::<sqlx::Postgres>(address, crate::sql::postgres_host)
            }
            #[cfg(feature = "mysql")]
            Kind::MySql => Self::of_database::<sqlx::MySql>(address, |address| {
                // Report an unreadable file now.
                idgen_connect::mysql::options(address)?;
                let address = address.clone();
                Ok(std::sync::Arc::new(move |_| Box::pin(connect_to_mysql(address.clone()))))
            }),
            #[cfg(feature = "sqlite")]
            Kind::Sqlite => Self::of_sqlite(address),
            #[cfg(feature = "redis")]
            Kind::Redis => Ok(Self::new(address, crate::redis::RedisClient::connect)),
            #[cfg(feature = "etcd")]
            Kind::Etcd => {
                let http = http(address.scheme(), "etcds");
                Ok(Self::new(address, move |address| crate::etcd::Etcd::connect(http, address)))
            }
            #[cfg(feature = "zookeeper")]
            Kind::ZooKeeper => Ok(Self::new(address, |address| {
                let Parts { login, hosts, path } = address.parts();
                crate::zookeeper::ZooKeeper::connect(hosts, path, login, address.prefix())
            })),
            // As in `https`, a final `s` in the scheme asks for TLS.
            #[cfg(feature = "kubernetes")]
            Kind::Kubernetes => {
                let http = http(address.scheme(), "kubernetess");
                Ok(Self::new(address, move |address| {
                    crate::kubernetes::Kubernetes::connect(http, address)
                }))
            }
            _ => {
                let feature = kind.name();
                let way = format!("build the program with idgen's `store-{feature}` feature");
                Err(format!("it needs the feature `{feature}` of idgen-store; {way}").into())
            }
        }
    }

    #[cfg(feature = "sqlite")]
    fn of_sqlite(address: Address) -> Result<Self, Fault> {
        // Connections are opened later, and again in a forked child. If the working directory has
        // changed by then, a relative name would lead to a second store.
        let file = sqlite_file(&address)?;
        let file_for_closure = file.clone();

        let store = Self::of_database::<sqlx::Sqlite>(address, move |address| {
            let mut options: sqlx::sqlite::SqliteConnectOptions = address.url().parse()?;
            if let Some(file) = &file_for_closure {
                options = options.filename(file);
            }

            let options = options
                // A commit deletes the journal, and only this setting syncs that. Otherwise the
                // journal could return after a power failure, and undo a granted window.
                .synchronous(sqlx::sqlite::SqliteSynchronous::Extra)
                // On macOS, a plain fsync leaves the data in the disk's cache.
                .pragma("fullfsync", "ON")
                // How long SQLite waits for another process's lock. A long wait does no harm,
                // because each request also has its own timeout.
                .busy_timeout(core::time::Duration::from_secs(60));
            Ok(crate::sql::direct::<sqlx::Sqlite>(options))
        })?;
        Ok(Self { file, ..store })
    }
}

/// Opens a connection with new options, so that it reads the TLS files again.
#[cfg(feature = "mysql")]
async fn connect_to_mysql(address: Address) -> sqlx::Result<sqlx::MySqlConnection> {
    let options = idgen_connect::mysql::options(&address).map_err(sqlx::Error::Configuration)?;
    // Vitess rejects both modes, and no statement of the store needs them.
    let options = options.pipes_as_concat(false).no_engine_substitution(false);
    idgen_connect::mysql::connect(&options).await
}

/// The absolute path of the file that a SQLite address names, with its symlinks unresolved. Returns
/// `None` for an in-memory or temporary database, and for a `file:` URI.
#[cfg(feature = "sqlite")]
fn sqlite_file(address: &Address) -> Result<Option<std::sync::Arc<std::path::Path>>, Fault> {
    let options: sqlx::sqlite::SqliteConnectOptions = address.url().parse()?;
    let path = options.get_filename();

    let name = path.to_string_lossy();
    let is_in_memory = name == ":memory:" || address.option("mode").as_deref() == Some("memory");
    if is_in_memory || name.is_empty() || name.starts_with("file:") {
        return Ok(None);
    }

    // The working directory may be gone, or may not be in UTF-8 as sqlx requires. The relative path
    // is then the only one to try.
    match std::path::absolute(path) {
        Ok(absolute) if absolute.to_str().is_some() => Ok(Some(absolute.into())),
        _ => Ok(Some(path.into())),
    }
}

/// Returns `https` if `scheme` equals `encrypted`, and `http` otherwise.
#[cfg(feature = "http")]
fn http(scheme: &str, encrypted: &str) -> &'static str {
    if scheme == encrypted { "https" } else { "http" }
}

#[cfg(any(feature = "postgres", feature = "mysql", feature = "sqlite"))]
mod databases {
    use idgen_connect::Address;
    use idgen_lease::PerProcess;
    use sqlx::{Connection, Pool};

    use crate::RemoteStore;
    use crate::sql::{
        Connections, Dialect, Engine, Location, OpenConnection, SqlClient, direct, qualified_prefix,
    };

    impl RemoteStore {
        /// Creates a store that uses the program's existing PostgreSQL connection pool. After a
        /// fork, the child process opens a connection of its own instead.
        ///
        /// In an asynchronous program, start leases with `Lease::start_async`. `Lease::start` would
        /// block the runtime that drives the pool's connections.
        ///
        /// # Example
        /// ```no_run
        /// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
        /// use idgen_core::generator::Builder;
        /// use idgen_lease::Lease;
        /// use idgen_snowflake::Snowflake;
        /// use idgen_store::RemoteStore;
        ///
        /// let pool = sqlx::PgPool::connect("postgres://app@db.example.org/shop").await?;
        /// let ids = Lease::of::<Snowflake>(RemoteStore::postgres(&pool))
        ///     .start_async(|settings| Builder::<Snowflake>::new().settings(settings).shared())
        ///     .await?;
        /// # Ok(())
        /// # }
        /// ```
        #[cfg(feature = "postgres")]
        #[must_use]
        pub fn postgres(pool: &sqlx::PgPool) -> Self {
            Self::on_pool(pool)
        }

        /// A store that uses the program's pool of connections to MariaDB or MySQL, as
        /// [`postgres`](Self::postgres) does.
        #[cfg(feature = "mysql")]
        #[must_use]
        pub fn mysql(pool: &sqlx::MySqlPool) -> Self {
            Self::on_pool(pool)
        }

        /// A store that uses the program's pool of connections to SQLite, as
        /// [`postgres`](Self::postgres) does. Each of its writes waits for the disk, whatever
        /// `PRAGMA synchronous` the pool has. The program gets the connection back with its own
        /// setting.
        #[cfg(feature = "sqlite")]
        #[must_use]
        pub fn sqlite(pool: &sqlx::SqlitePool) -> Self {
            Self::on_pool(pool)
        }

        fn on_pool<DB: Engine>(pool: &Pool<DB>) -> Self
        where
            <DB::Connection as Connection>::Options: Clone,
        {
            let address = Address::named(&format!("{} (a pool of the program)", DB::NAME));
            let options = pool.connect_options();
            // A forked child must not use the parent's connections, and finds `None` here.
            let pool = PerProcess::of(Some(pool.clone()));

            Self::new(address, move |address| {
                let connections = match pool.try_here(|| Ok::<_, crate::Fault>(None))? {
                    Some(pool) => Connections::of_pool(pool.clone()),
                    None => Connections::new(direct::<DB>((*options).clone())),
                };
                let prefix = match qualified_prefix(address) {
                    Some(_) if DB::DIALECT != Dialect::Postgres => {
                        return Err(crate::deployment::NO_SCHEMAS.into());
                    }
                    Some(prefix) => prefix,
                    None => address.prefix().into(),
                };

                // The program has configured its pool, so the session's schema is its own choice.
                let is_schema_explicit = true;
                Ok(SqlClient::create(connections, Location::fixed(&prefix, is_schema_explicit)))
            })
        }

        /// A store with its own connection. `host` turns an address into a function that connects.
        pub(super) fn of_database<DB: Engine>(
            address: Address,
            host: impl Fn(&Address) -> Result<OpenConnection<DB>, crate::Fault> + Send + Sync + 'static,
        ) -> Result<Self, crate::Fault> {
            // Report an invalid address now, instead of at the first request.
            host(&address)?;

            Ok(Self::new(address, move |address| {
                let Some(prefix) = qualified_prefix(address) else {
                    let is_schema_explicit = address.search_path().is_some();
                    let location = Location::fixed(address.prefix(), is_schema_explicit);
                    return Ok(SqlClient::<DB>::create(Connections::new(host(address)?), location));
                };

                // The address names a schema. PgBouncer refuses a login that sets the search path, so
                // the schema goes into the tables' names instead.
                let plain_login = host(&address.without_schema())?;

                // For compatibility: earlier releases sent the schema at login, unless it came
                // after a `#` in the address. Their tables may therefore be in another schema, so
                // `Location` repeats that login to find them.
                let earlier_login =
                    if address.is_schema_cut_off() { plain_login.clone() } else { host(address)? };
                let location = Location::with_fallback(&prefix, earlier_login);
                Ok(SqlClient::<DB>::create(Connections::new(plain_login), location))
            }))
        }
    }
}

/// Whether the text differs from `this-machine` only in its separator or its letter case.
fn is_misspelt_this_machine(address: &str) -> bool {
    let letters = address.replace(['-', '_', ' '], "");
    address != "this-machine" && letters.eq_ignore_ascii_case("thismachine")
}
