//! Chosen addresses of libpq, each with its result for a store and for a migration.

use super::super::machine::Machine;
use super::comparison::{PASSWORD, Servers};
use super::postgres::Pair;

/// An address, a variable, and what must happen. The test fills in the words in capitals.
const TABLE: [(&str, &str, Expected); 28] = [
    // Protection is never dropped.
    ("PLAIN?application_name=worker#1&sslmode=verify-full", "", Fails("does not support TLS")),
    ("PLAIN?%73slmode=require", "", Fails("does not support TLS")),
    ("PLAIN?connect_timeout=5;sslmode=require", "", Fails("write & before the option sslmode")),
    ("PLAIN", "PGCHANNELBINDING=require", Fails("does not support TLS")),
    ("PLAIN", "PGSSLMODE=verify_ful", Fails("PGSSLMODE has an unknown value")),
    ("PLAIN?service=verified", "", Fails("does not support TLS")),
    ("VERIFIED&sslcrl=FOLDER/revoked.crl", "", Fails("Revoked")),
    ("VERIFIED&sslcrl=FOLDER/empty.crl", "", Encrypts),
    ("VERIFIED&sslcrldir=FOLDER/revoked", "", Fails("Revoked")),
    ("VERIFIED&sslcrl=FOLDER/missing.crl", "", Fails("missing.crl, which cannot be read")),
    ("VERIFIED&ssl_min_protocol_version=TLSv1.3", "", Fails("ProtocolVersion")),
    ("VERIFIED&require_auth=gss", "", Fails("would have no effect")),
    ("SECURE?sslmode=require", "HOME=FOLDER/home-other", Fails("authority")),
    ("SECURE?sslmode=verify-full", "HOME=FOLDER/home-revoked", Fails("Revoked")),
    // The password stays out of errors.
    ("dbname=shop;user=app;password=Zq7", "", Fails("the password is joined")),
    ("postgres://app:Zq7/shop", "", Fails("not a number")),
    // psql accepts these.
    ("SECURE?sslsni=1&ssl_min_protocol_version=TLSv1.2", "", Encrypts),
    ("connect_timeout=5 host=localhost port=TLS_PORT", "", Encrypts),
    ("postgres:///shop?host=127.0.0.1,localhost&port=CLOSED,TLS_PORT", "", Encrypts),
    ("host=localhost hostaddr=127.0.0.1 port=TLS_PORT service=verified", "", Encrypts),
    ("SECURE?passfile=FOLDER/passfile", "PGPASSWORD=", Encrypts),
    ("host=FOLDER port=TLS_PORT sslmode=require", "", Reaches("server 1 user=app database=shop")),
    ("SECURE?sslmode=verify-full", "HOME=FOLDER/home-ca", Encrypts),
    ("PLAIN", "PGSSLCERT=FOLDER/missing.pem", Reaches("server 0 user=app database=shop")),
    ("service=elsewhere", "", Reaches("server 1 user=other database=a b")),
    // Errors name the way out.
    ("SECURE?sslmode=verify-full", "", Fails("private certificate authority")),
    ("postgres://127.0.0.1:CLOSED/shop", "", Fails("127.0.0.1:CLOSED: Connection refused")),
    ("mysql://127.0.0.1:CLOSED/shop", "", Fails("127.0.0.1:CLOSED: Connection refused")),
];

#[derive(Debug)]
enum Expected {
    Encrypts,
    Reaches(&'static str),
    Fails(&'static str),
}

use Expected::{Encrypts, Fails, Reaches};

pub(super) fn filled(pair: &Pair, text: &str) -> String {
    text.replace("VERIFIED", "SECURE?sslmode=verify-full&sslrootcert=FOLDER/ca.pem")
        .replace("SECURE", "postgres://localhost:TLS_PORT/shop")
        .replace("PLAIN", &format!("postgres://localhost:{}/shop", pair.ports[0]))
        .replace("TLS_PORT", &pair.ports[1].to_string())
        .replace("CLOSED", &pair.closed.to_string())
        .replace("FOLDER", &pair.folder())
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn each_address_has_its_result() {
    let machine = Machine::new();
    let pair = Pair::start(&machine);
    let mut wrong = Vec::new();
    for (address, variable, expected) in &TABLE {
        let mut case = pair.case_at("localhost", pair.ports[0], &filled(&pair, address));
        case.variables.push(("PGPASSWORD", PASSWORD.into()));
        case.variables.extend(variable.split_once('=').map(|it| (it.0, filled(&pair, it.1))));
        for line in Pair::COMMANDS {
            let outcome = pair.idgen(&machine, line, &case);
            let is_right = match (expected, &outcome.login) {
                (Encrypts, Some(login)) => login.is_encrypted,
                (Reaches(place), Some(login)) => login.place == *place,
                (Fails(words), None) => outcome.output.contains(&filled(&pair, words)),
                _ => false,
            };
            if !is_right || outcome.output.contains("Zq7") {
                wrong.push(format!("{line} {address} {variable}: {expected:?}, but {outcome:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    super::variables::check_each(&pair, None);
}
