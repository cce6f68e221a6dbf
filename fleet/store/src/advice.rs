//! Tells the operator what to do about a failed request.
//!
//! Each client library has its own errors, and several pass on only the server's text. So the kind
//! of a failure is found by phrases.

use idgen_connect::{Address, Kind};

use crate::answer::Fault;

/// Phrases in lower case, and the advice for a failure that contains one. The first match counts.
const ADVICE: &[(&[&str], &str)] = &[
    // The text has the host's name, which may contain one of the other phrases.
    (&["connection refused"], UNREACHED),
    (
        &["unable to open database file"],
        "correct the path; `idgen store setup` creates a new file, and so does ?mode=rwc",
    ),
    (
        &["unsupportedcertversion"],
        "a certificate of X.509 version 1 cannot be verified; issue one with a subjectAltName",
    ),
    (
        &["causedasendentity"],
        "the server's certificate is an authority itself; issue one with basicConstraints=CA:FALSE, \
         or on PostgreSQL name it in sslrootcert",
    ),
    (&["which cannot be read"], "correct the path, or the rights on that file"),
    (
        &["commonname of client sending a request against gateway"],
        "if etcd has authentication enabled, its gateway takes only a client's certificate without a \
         common name; issue one with a subject such as /O=shop, and put a user and a password into \
         the address",
    ),
    (
        &["mysql_cleartext_plugin"],
        "this login sends the password itself, so the server must be verified; add \
         ssl-mode=VERIFY_IDENTITY",
    ),
    (
        &["not allowed from script"],
        "idgen's scripts need TIME and INFO, which this service forbids there, so use another store",
    ),
    (
        &["'info'", "can't run this command or subcommand script"],
        "allow the user +info and +time, and +hget +hset +hmget +hgetall on idgen's keys: INFO shows \
         whether the server has restarted, and so may have lost writes",
    ),
    (&["'select' command"], "allow the user +select, which every database but 0 needs"),
    (&["db index is out of range"], "correct the number of the database in the address"),
    (&["row-level security"], ROW_SECURITY),
    (
        &["no available hosts"],
        "check the server and the network; if ZooKeeper runs, raise its maxClientCnxns, which \
         allows 60 connections from each machine by default",
    ),
    (
        &["max number of clients"],
        "the server has reached its limit on connections; raise maxclients, or end other clients",
    ),
    (
        &["too many connections for"],
        "raise the CONNECTION LIMIT of that role or database, or end other clients",
    ),
    (&["max_user_connections"], "raise the user's max_user_connections, or end other clients"),
    (
        &["too many connections", "too many clients", "remaining connection slots"],
        "the server has reached its limit on connections; raise max_connections, or end other \
         clients",
    ),
    (&["noreplicas"], NO_REPLICAS),
    (&["database space exceeded"], NO_SPACE),
    (&["exceeded quota"], "raise the limit on leases in the namespace's ResourceQuota"),
    (&["429 too many requests"], "the server is overloaded, and limits requests; try again later"),
    (
        &["each host is read-only"],
        "add the primary to the address; if it is there, turn its default_transaction_read_only off",
    ),
    (
        &["moved: ", "crossslot"],
        "the server belongs to a cluster; begin the address with redis+cluster://",
    ),
    (
        &["readonly", "read only", "read-only", "during recovery"],
        "the server accepts no writes; use the address of the primary",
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
        "check the user and the password",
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
        RIGHTS,
    ),
    (
        // sqlx 0.8 should accept this with verify-ca, but does not know the error of today's rustls.
        &["not valid for name"],
        "use one of the certificate's names as the host, also with VERIFY_CA, or on a SQL server \
         encrypt without any check: sslmode=require or ssl-mode=REQUIRED, and no authority",
    ),
    (
        &["unknownissuer", "certificate", "badsignature"],
        "check the certificates: ssl-ca names a private authority, and ssl-cert and ssl-key are \
         the client's own",
    ),
    (&["does not exist", "unknown database"], "correct the name in the address"),
    (
        &[
            "returned from database",
            "400 bad request",
            "422 unprocessable",
            "'maxmemory'",
            "misconf",
        ],
        REFUSED,
    ),
];

const UNREACHED: &str = "check the server and the network";

/// At its limit, Redis closes a connection before the client has read the reason.
const CLOSED_BY_REDIS: &str = "check the server and the network; if Redis closes each new \
    connection at once, raise maxclients";

/// These three send the operator to the check, which must say more: see [`Advised::remedy`].
const RIGHTS: &str = "give the user the rights that `idgen store check` lists";
const REFUSED: &str = "the server has refused the request; see `idgen store check`";
const ROW_SECURITY: &str =
    "row security keeps this role from idgen's tables; `idgen store check` names the remedy";

pub(crate) const NO_REPLICAS: &str = "connect replicas to this server with REPLICAOF, or lower its \
    min-replicas-to-write";

pub(crate) const NO_SPACE: &str = "compact and defragment etcd, or raise its --quota-backend-bytes; \
    then run `etcdctl alarm disarm`";

/// The advice for a failure with this text.
fn for_failure(text: &str) -> &'static str {
    let text = text.to_lowercase();
    let matches = |(phrases, _): &&(&[&str], _)| phrases.iter().any(|phrase| text.contains(phrase));
    ADVICE.iter().find(matches).map_or(UNREACHED, |(_, advice)| advice)
}

fn is_closed(text: &str) -> bool {
    let text = text.to_lowercase();
    ["broken pipe", "connection reset", "end of file"].iter().any(|phrase| text.contains(phrase))
}

/// What the user of this address must be allowed to do.
pub(crate) fn rights(address: &Address) -> String {
    let prefix = address.prefix();
    match address.kind() {
        Some(Kind::Redis) => {
            let commands = "+eval +evalsha +script|load +hget +hset +hmget +hgetall +info +time \
                +scan +select +role +asking";
            let scheme = address.scheme();
            let keys = match scheme.ends_with("cluster") {
                true => format!("{{{prefix}}}:*"),
                false => format!("{prefix}:*"),
            };
            let on_sentinels = match scheme.ends_with("sentinel") {
                true => ", and on each Sentinel +sentinel|get-master-addr-by-name +sentinel|master",
                false => "",
            };
            format!("give the user {commands} on the keys {keys}{on_sentinels}")
        }
        Some(Kind::Etcd) => format!("grant the user's role readwrite on the prefix {prefix}/"),
        Some(Kind::ZooKeeper) => format!(
            "use the login that created the nodes {prefix}, {prefix}.fleet.d and \
             {prefix}.sequences.d, or give this one all rights on them with `setAcl -R`"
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
    /// The advice as the check gives it, which never names the check.
    pub(crate) remedy: String,
}

impl Advised {
    /// `text` is the error as the library has reported it, and `fault` the same without a password.
    pub(crate) fn new(text: &str, fault: Fault, address: &Address) -> Self {
        let advice = match for_failure(text) {
            UNREACHED if address.kind() == Some(Kind::Redis) && is_closed(text) => CLOSED_BY_REDIS,
            advice => advice,
        };
        let remedy = match advice {
            RIGHTS => rights(address),
            REFUSED => "remove the cause that the server names; its log may say more".into(),
            ROW_SECURITY => "permit every row of idgen's tables, or disable row security".into(),
            _ => advice.into(),
        };
        Self { fault, advice, remedy }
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
