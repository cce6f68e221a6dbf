//! Tells the operator what to do about a failed request.
//!
//! Each client library has its own errors, and several pass on only the server's text. So the kind
//! of a failure is found by phrases.

/// Phrases in lower case, and the advice for a failure that contains one. The first match counts.
const ADVICE: [(&[&str], &str); 20] = [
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
    (
        &["row-level security"],
        "row security keeps this role from idgen's tables; `idgen store check` names the remedy",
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
        "give the user the rights that `idgen store check` lists",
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
        "the server has refused the request; see `idgen store check`",
    ),
];

const UNREACHED: &str = "check the server and the network";

/// The advice for a failure with this text.
pub(crate) fn for_failure(text: &str) -> &'static str {
    let text = text.to_lowercase();
    let matches = |(phrases, _): &&(&[&str], _)| phrases.iter().any(|phrase| text.contains(phrase));
    ADVICE.iter().find(matches).map_or(UNREACHED, |(_, advice)| advice)
}

/// A client library's error, and the advice for it.
#[derive(Debug)]
pub(crate) struct Advised(
    pub(crate) Box<dyn std::error::Error + Send + Sync>,
    pub(crate) &'static str,
);

impl core::fmt::Display for Advised {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}; {}", self.0, self.1)
    }
}

impl std::error::Error for Advised {}
