//! The rows of the table, for each kind of server.
//!
//! Sources: libpq 18 and pgJDBC; the clients of MySQL and MariaDB, and both Connector/J; redis-cli,
//! redis-py and Lettuce. The remaining names are those of sqlx, Prisma, Rails and Go's drivers.

use super::Effect::*;
use super::Level::{Encrypted, VerifiedAuthority, VerifiedName};
use super::{Effect, Row};

const fn row(names: &'static str, variable: &'static str, effect: Effect) -> Row {
    Row { names, variable, effect }
}

/// The settings of an app's connection pool.
const POOL: Row = row(
    "pool pool_size pool_timeout connection_limit max_connections socket_timeout timeout pgbouncer",
    "",
    Harmless,
);

const CONNECT_TIMEOUT: Row = row("connect_timeout", "", ConnectTimeout);

pub(super) const POSTGRES: &[Row] = &[
    row("host", "PGHOST", Host),
    row("hostaddr", "PGHOSTADDR", HostAddress),
    row("port", "PGPORT", Port),
    row("dbname", "PGDATABASE", Database),
    row("user", "PGUSER", User),
    row("password", "PGPASSWORD", Password),
    row("passfile", "PGPASSFILE", Passfile),
    row("service", "PGSERVICE", Service),
    row("options", "PGOPTIONS", Arguments),
    row("schema currentSchema search_path schema_search_path", "", AppData),
    row("application_name", "PGAPPNAME", Driver),
    row("statement-cache-capacity", "", Driver),
    row("sslmode ssl-mode", "PGSSLMODE", Mode),
    row("ssl tls sslaccept", "", Switch),
    row("requiressl useSSL", "PGREQUIRESSL", Demands(Encrypted)),
    row("sslnegotiation", "PGSSLNEGOTIATION", Demands(Encrypted)),
    row("verifyServerCertificate", "", Demands(VerifiedAuthority)),
    row("channel_binding", "PGCHANNELBINDING", ChannelBinding),
    row("sslrootcert ssl-root-cert ssl-ca", "PGSSLROOTCERT", Authority),
    row("sslcert ssl-cert", "PGSSLCERT", Certificate),
    row("sslkey ssl-key", "PGSSLKEY", Key),
    row("sslcrl", "PGSSLCRL", RevocationFile),
    row("sslcrldir", "PGSSLCRLDIR", RevocationFolder),
    row("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", OldestVersion),
    row("requirepeer", "PGREQUIREPEER", Peer),
    row("require_auth", "PGREQUIREAUTH", Unsupported("")),
    row("gssencmode", "PGGSSENCMODE", Unsupported("disable allow prefer")),
    row("sslcertmode", "PGSSLCERTMODE", Unsupported("disable allow")),
    row("sslfactory", "", OtherAuthority),
    row("target_session_attrs", "PGTARGETSESSIONATTRS", Role("any read-write primary")),
    row("targetServerType", "", Role("any primary master preferPrimary")),
    row("replication sslhostnameverifier socketFactory", "", Unread),
    row("scram_client_key scram_server_key", "", Unread),
    row("oauth_issuer oauth_client_id oauth_client_secret oauth_scope", "", Unread),
    row("connect_timeout", "PGCONNECT_TIMEOUT", ConnectTimeout),
    row("client_encoding", "PGCLIENTENCODING", Harmless),
    row("load_balance_hosts", "PGLOADBALANCEHOSTS", Harmless),
    row("min_protocol_version", "PGMINPROTOCOLVERSION", Harmless),
    row("max_protocol_version", "PGMAXPROTOCOLVERSION", Harmless),
    row("ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", Harmless),
    row("sslsni", "PGSSLSNI", Harmless),
    row("sslcompression", "PGSSLCOMPRESSION", Harmless),
    row("krbsrvname", "PGKRBSRVNAME", Harmless),
    row("gsslib", "PGGSSLIB", Harmless),
    row("gssdelegation", "PGGSSDELEGATION", Harmless),
    row("", "PGDATESTYLE", Harmless),
    row("", "PGTZ", Harmless),
    row("", "PGGEQO", Harmless),
    row("", "PGLOCALEDIR", Harmless),
    row("fallback_application_name sslpassword sslkeylogfile", "", Harmless),
    row("keepalives keepalives_idle keepalives_interval keepalives_count", "", Harmless),
    row("tcp_user_timeout tcpKeepAlive tcpNoDelay loginTimeout", "", Harmless),
    row("sslResponseTimeout sslpasswordcallback sslfactoryarg", "", Harmless),
    row("prepareThreshold preferQueryMode reWriteBatchedInserts stringtype", "", Harmless),
    row("defaultRowFetchSize binaryTransfer assumeMinServerVersion", "", Harmless),
    POOL,
];

pub(super) const MYSQL: &[Row] = &[
    row("", "MYSQL_HOST", Host),
    row("", "MYSQL_TCP_PORT", Port),
    row("socket", "", Socket),
    row("user password", "", Login),
    row("unix_socket socketPath", "", AppData),
    row("charset", "", Driver),
    row("collation", "", Driver),
    row("timezone time-zone", "", Driver),
    row("statement-cache-capacity", "", Driver),
    row("ssl-mode sslmode", "", Mode),
    row("ssl tls sslaccept", "", Switch),
    row("useSSL requireSSL", "", Demands(Encrypted)),
    row("verifyServerCertificate ssl_verify_cert", "", Demands(VerifiedAuthority)),
    row("ssl-verify-server-cert ssl_verify_identity ssl_check_hostname", "", Demands(VerifiedName)),
    row("ssl-ca sslca serverSslCert", "", Authority),
    row("ssl-capath trustCertificateKeyStoreUrl trustStore", "", OtherAuthority),
    row("ssl-cert sslcert", "", Certificate),
    row("ssl-key sslkey", "", Key),
    row("tls-version tlsVersions enabledTLSProtocols enabledSslProtocolSuites", "", OldestVersion),
    row("ssl-cipher tls-ciphersuites enabledSSLCipherSuites", "", Ciphers),
    row("ssl-crl ssl-crlpath ssl-fp ssl-fplist", "", Unsupported("")),
    row("server-public-key-path serverRSAPublicKeyFile", "", ServerKey),
    row("restrictedAuth disabledAuthenticationPlugins", "", Unsupported("")),
    row("ssl-fips-mode fipsCompliantJsse", "", Unsupported("off false")),
    row("host port database protocol localSocket pipe socketFactory", "", Unread),
    row("defaults-file defaults-extra-file read_default_file login-path", "", Unread),
    row("init-command sessionVariables", "", Unread),
    row("", "MYSQL_PWD", Harmless),
    row("", "MYSQL_UNIX_PORT", Harmless),
    row("connect-timeout", "", ConnectTimeout),
    row("read_timeout write_timeout reconnect autoReconnect", "", Harmless),
    row("compress useCompression max-allowed-packet tcpKeepAlive", "", Harmless),
    row("default-character-set characterEncoding useUnicode encoding", "", Harmless),
    row("serverTimezone connectionTimeZone parseTime loc zeroDateTimeBehavior", "", Harmless),
    row("cachePrepStmts useServerPrepStmts rewriteBatchedStatements", "", Harmless),
    row("get-server-public-key allowPublicKeyRetrieval tls-sni-servername", "", Harmless),
    row("clientCertificateKeyStoreUrl clientCertificateKeyStoreType keyStore", "", Harmless),
    row("clientCertificateKeyStorePassword keyStorePassword keyStoreType", "", Harmless),
    row("trustCertificateKeyStoreType trustCertificateKeyStorePassword", "", Harmless),
    row("trustStoreType trustStorePassword", "", Harmless),
    POOL,
];

pub(super) const REDIS: &[Row] = &[
    row("protocol", "", Driver),
    row("db user pass", "", OfSocket),
    row("database", "", AppData),
    row("ssl tls startTls", "", Demands(Encrypted)),
    row("ssl_check_hostname", "", Demands(VerifiedName)),
    row("ssl_cert_reqs", "", Verification),
    row("ssl-ca ssl_ca_certs cacert", "", Authority),
    row("ssl_ca_path ssl_ca_data cacertdir", "", OtherAuthority),
    row("ssl-cert ssl_certfile", "", Certificate),
    row("ssl-key ssl_keyfile", "", Key),
    row("ssl_min_version", "", OldestVersion),
    row("ssl_ciphers tls-ciphers tls-ciphersuites", "", Ciphers),
    row("ssl_validate_ocsp ssl_validate_ocsp_stapled", "", Unsupported("false 0")),
    row("ssl_ocsp_expected_cert ssl_include_verify_flags", "", Unsupported("")),
    row("username password sentinelMasterId sni", "", Unread),
    row("", "REDISCLI_AUTH", Harmless),
    row("client_name ssl_password decode_responses encoding", "", Harmless),
    CONNECT_TIMEOUT,
    row("socket_connect_timeout socket_keepalive health_check_interval", "", Harmless),
    row("retry_on_timeout max_retries dial_timeout read_timeout write_timeout", "", Harmless),
    POOL,
];

pub(super) const SQLITE: &[Row] = &[row("mode cache immutable vfs", "", Driver)];

/// etcd and Kubernetes.
pub(super) const HTTP: &[Row] = &[
    row("ssl-ca", "", Authority),
    row("ssl-cert", "", Certificate),
    row("ssl-key", "", Key),
    CONNECT_TIMEOUT,
];

pub(super) const ZOOKEEPER: &[Row] = &[CONNECT_TIMEOUT];
