//! Tells the operator what to do about a failed request.
//!
//! Each client library has its own errors, and several pass on only the server's text. So the kind
//! of a failure is found by phrases.

use idgen_connect::{Address, Kind};

use self::Advice::{Missing, MissingRights, Refused, RowSecurity, Text, Unreached};
use crate::answer::Fault;

/// What to tell the operator about a failure.
#[derive(Clone, Copy, Debug)]
enum Advice {
    /// The server was not reached, or the cause is unknown.
    Unreached,
    /// The server has no database of this name.
    Missing,
    /// The user lacks a privilege.
    MissingRights,
    /// PostgreSQL's row security denies access.
    RowSecurity,
    /// The server has refused the request for another reason.
    Refused,
    /// This text, in an error as well as in `idgen store check`.
    Text(&'static str),
}

/// Phrases in lower case, and the advice for a failure that contains one. The first match counts.
const ADVICE: &[(&[&str], Advice)] = &[
    // This comes first, because the message includes the host's name, which may contain one of the
    // other phrases.
    (&["connection refused"], Unreached),
    (
        &["unable to open database file"],
        Text(
            "correct the path, and make it absolute; if the file is lost, run `idgen store \
             recover` with mode=rwc in the address; a second store repeats ids, so only for a new \
             fleet, create the folder, and use an address without fleet= and with ?mode=rwc",
        ),
    ),
    (
        &["unsupportedcertversion"],
        Text(
            "a certificate of X.509 version 1 cannot be verified; issue one with a subjectAltName",
        ),
    ),
    (
        &["causedasendentity"],
        Text(
            "the server's certificate is itself a CA certificate; issue one with \
             basicConstraints=CA:FALSE, or on PostgreSQL name it in sslrootcert",
        ),
    ),
    (&["which cannot be read"], Text("correct the path, or the permissions of that file")),
    (
        &["commonname of client sending a request against gateway"],
        Text(
            "if etcd has authentication enabled, its gateway accepts only a client certificate \
             without a common name; issue one with a subject such as /O=shop, and put a user and \
             a password in the address",
        ),
    ),
    (
        &["mysql_cleartext_plugin"],
        Text(
            "this login sends the password itself, so the server must be verified; add \
             ssl-mode=VERIFY_IDENTITY",
        ),
    ),
    (
        &["not allowed from script"],
        Text(
            "idgen's scripts need TIME and INFO, which this service forbids there, so use another \
             store",
        ),
    ),
    (
        &["'info'", "can't run this command or subcommand script"],
        Text(
            "allow the user +info and +time, and +hget +hset +hmget +hgetall on idgen's keys: INFO \
             shows whether the server has restarted, and so may have lost writes",
        ),
    ),
    (
        &["unknown command"],
        Text(
            "idgen needs this command, so remove its rename-command from the server's \
             configuration, or connect without the proxy that lacks it",
        ),
    ),
    (&["'select' command"], Text("allow the user +select, which every database but 0 needs")),
    (&["db index is out of range"], Text("correct the database number in the address")),
    (&["row-level security"], RowSecurity),
    (&["no available hosts"], Text(NO_HOSTS)),
    (
        &["max number of clients"],
        Text(
            "the server has reached its connection limit; raise maxclients, or disconnect other \
             clients",
        ),
    ),
    (
        &["too many connections for"],
        Text("raise the CONNECTION LIMIT of that role or database, or disconnect other clients"),
    ),
    (
        &["max_user_connections"],
        Text("raise the user's max_user_connections, or disconnect other clients"),
    ),
    (
        &["too many connections", "too many clients", "remaining connection slots"],
        Text(
            "the server has reached its connection limit; raise max_connections, or disconnect \
             other clients",
        ),
    ),
    (&["noreplicas"], Text(NO_REPLICAS)),
    (&["database space exceeded"], Text(NO_SPACE)),
    (&["exceeded quota"], Text("raise the limit on leases in the namespace's ResourceQuota")),
    (
        &["429 too many requests"],
        Text("the server is overloaded, and limits requests; try again later"),
    ),
    (
        &["each host is read-only"],
        Text(
            "add the primary to the address; if it is there, turn its \
             default_transaction_read_only off",
        ),
    ),
    (
        &["moved: ", "crossslot"],
        Text("the server belongs to a cluster; begin the address with redis+cluster://"),
    ),
    (
        &["readonly", "read only", "read-only", "during recovery"],
        Text("the server accepts no writes; use the address of the primary"),
    ),
    (
        &[
            "authentication failed",
            "authenticationfailed",
            "wrongpass",
            "noauth:",
            "authentication required",
            "(using password",
            "401 unauthorized",
            "user name is empty",
            "auth failed",
            "role \"",
        ],
        Text("check the user and the password"),
    ),
    (
        &[
            "permission denied",
            "noperm",
            "403 forbidden",
            "denied to user",
            "access denied",
            "not authorized",
        ],
        MissingRights,
    ),
    (
        // With verify-ca, a wrong host name should be accepted. But sqlx 0.8 does not recognise the
        // error that current rustls gives for it, and fails.
        &["not valid for name"],
        Text(
            "use one of the certificate's names as the host, also with VERIFY_CA, or on a SQL \
             server encrypt without any check: sslmode=require or ssl-mode=REQUIRED, without a CA \
             certificate",
        ),
    ),
    (
        &["unknownissuer", "certificate", "badsignature"],
        Text(
            "check the certificates: ssl-ca is for a private certificate authority, and ssl-cert \
             and ssl-key are the client's own",
        ),
    ),
    (&["does not exist", "unknown database"], Missing),
    (
        &[
            "returned from database",
            "400 bad request",
            "422 unprocessable",
            "'maxmemory'",
            "misconf",
        ],
        Refused,
    ),
];

/// At its limit, Redis closes a connection before the client has read the reason.
const CLOSED_BY_REDIS: &str = "check the server and the network; if Redis closes each new \
    connection at once, raise maxclients; if the address leads to a proxy such as twemproxy, which \
    closes it at a command that it lacks, connect to the server itself";

const NO_HOSTS: &str = "check the server and the network; if ZooKeeper runs, raise its \
    maxClientCnxns, which allows 60 connections from each machine by default";

const NO_GATEWAY: &str = "this port has no JSON gateway, which idgen needs; etcd's gRPC proxy lacks \
    it, so use the client ports of etcd's members, with --enable-grpc-gateway";

const SLOW_LOOKUP: &str = "check this machine's DNS servers, or wait longer by adding \
    connect_timeout=30 to the address";

pub(crate) const NO_REPLICAS: &str = "if a failover has replaced this server, use the new \
    primary; otherwise connect replicas to it with REPLICAOF; two primaries repeat ids, so only \
    if no replica can have been promoted, lower its min-replicas-to-write";

pub(crate) const NO_SPACE: &str = "compact and defragment etcd, or raise its --quota-backend-bytes; \
    then run `etcdctl alarm disarm`; start etcd with --auto-compaction-retention=1h, or it fills \
    up again";

impl Advice {
    /// The advice for a client library's error with this text.
    fn for_failure(text: &str, address: &Address) -> Self {
        if let Some(advice) = idgen_connect::mariadb_advice(address, text) {
            return Text(advice);
        }

        let text = text.to_lowercase();
        let mentions = |phrases: &[&str]| phrases.iter().any(|phrase| text.contains(phrase));

        let advice = match ADVICE.iter().find(|(phrases, _)| mentions(phrases)) {
            Some(&(_, advice)) => advice,
            None => Unreached,
        };

        let was_closed = mentions(&["broken pipe", "connection reset", "end of file"]);
        match advice {
            Unreached if was_closed && address.kind() == Some(Kind::Redis) => Text(CLOSED_BY_REDIS),
            Unreached if mentions(&["404 not found"]) && address.kind() == Some(Kind::Etcd) => {
                Text(NO_GATEWAY)
            }
            _ => advice,
        }
    }

    /// The wording for an error message, which may send the operator to `idgen store check`.
    const fn in_error(self) -> &'static str {
        match self {
            Unreached => "check the server and the network",
            Missing => "correct the name in the address",
            MissingRights => "grant the user the privileges that `idgen store check` lists",
            RowSecurity => {
                "row security blocks this role's access to idgen's tables; `idgen store check` \
                 shows how to fix that"
            }
            Refused => "the server has refused the request; see `idgen store check`",
            Text(text) => text,
        }
    }

    /// The wording for `idgen store check`, which must give the details itself.
    fn in_check(self, address: &Address) -> String {
        match self {
            MissingRights => rights(address),
            RowSecurity => "permit every row of idgen's tables, or disable row security".into(),
            Refused => "fix the cause that the server reports; its log may say more".into(),
            Unreached | Missing | Text(_) => self.in_error().into(),
        }
    }
}

/// What the user of this address must be allowed to do.
pub(crate) fn rights(address: &Address) -> String {
    let prefix = address.prefix();
    match address.kind() {
        Some(Kind::Redis) => {
            let commands = "+eval +evalsha +script|load +hget +hset +hmget +hgetall +info +time \
                +scan +select +role +asking +hscan";
            let scheme = address.scheme();
            let keys = if scheme.ends_with("cluster") {
                format!("{{{prefix}}}:*")
            } else {
                format!("{prefix}:*")
            };
            let on_sentinels = if scheme.ends_with("sentinel") {
                ", and on each Sentinel +sentinel|get-master-addr-by-name +sentinel|master"
            } else {
                ""
            };
            format!("give the user {commands} on the keys {keys}{on_sentinels}")
        }
        Some(Kind::Etcd) => format!("grant the user's role readwrite on the prefix {prefix}/"),
        Some(Kind::ZooKeeper) => format!(
            "use the login that created the nodes {prefix}, {prefix}.fleet.d and \
             {prefix}.sequences.d, or give this one all permissions on them with `setAcl -R`"
        ),
        Some(Kind::Kubernetes) => {
            "if the namespace is the right one, bind a Role there that allows \
            get, list, create and update of leases"
                .into()
        }
        _ => format!(
            "let the user connect to the database, and grant it SELECT, INSERT and UPDATE on the \
             tables {prefix}_*"
        ),
    }
}

/// A client library's error, and the advice for it.
#[derive(Debug)]
pub(crate) struct Advised {
    pub(crate) fault: Fault,
    advice: &'static str,
    /// The advice for the report of `idgen store check`, which cannot refer the reader to itself.
    pub(crate) remedy: String,
    /// Whether nothing has answered, or the database does not exist. A rejected login, for example,
    /// shows that a server is there.
    pub(crate) is_absent: bool,
    /// Whether a server has answered that the database does not exist.
    pub(crate) lacks_database: bool,
}

impl Advised {
    /// `text` is the error as the library has reported it, and `fault` the same without a password.
    pub(crate) fn new(text: &str, mut fault: Fault, address: &Address) -> Self {
        let mut advice = Advice::for_failure(text, address);
        let is_absent = matches!(advice, Unreached | Missing | Text(NO_HOSTS | CLOSED_BY_REDIS));
        let lacks_database = matches!(advice, Missing);
        if matches!(advice, Unreached)
            && let Some(host) = idgen_connect::lookup::slow_host(address)
        {
            fault = format!("{fault}, and the DNS lookup of {host} has not finished").into();
            advice = Text(SLOW_LOOKUP);
        }
        let remedy = advice.in_check(address);
        Self { fault, advice: advice.in_error(), remedy, is_absent, lacks_database }
    }
}

impl core::fmt::Display for Advised {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}; {}", self.fault, self.advice)
    }
}

impl std::error::Error for Advised {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_remedy_of_the_check_names_the_check() {
        let address = Address::read("redis://cache").unwrap();
        for phrase in ADVICE.iter().flat_map(|(phrases, _)| *phrases) {
            let Advised { remedy, .. } = Advised::new(phrase, (*phrase).into(), &address);
            assert!(!remedy.contains("store check"), "{phrase}: {remedy}");
        }
    }
}
