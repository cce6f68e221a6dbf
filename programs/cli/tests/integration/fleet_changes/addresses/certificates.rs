//! A PostgreSQL whose certificate changes with each case, and the files that people make for it.

use std::fs;

use idgen_rig::{Postgres, shell_as_server};
use tempfile::TempDir;

use super::super::machine::Machine;
use super::comparison::{Case, Dice, Difference, Log, Login, Servers};
use super::secrets;

/// Makes `NAME.pem` and `NAME.key` for each of [`SERVERS`] and [`CLIENTS`], and the files of authorities.
const SCRIPT: &str = r#"
    ec='-newkey ec -pkeyopt ec_paramgen_curve:P-256'; san='-addext subjectAltName=DNS:localhost'
    leaf='-addext basicConstraints=CA:FALSE'; by_ca='-CA ca.pem -CAkey ca.key'
    new() { $clock openssl req -x509 -nodes -subj /CN=$2 -keyout $1.key -out $1.pem ${@:3}; }
    version_1() { openssl req -new $ec -nodes -subj /CN=$2 -keyout $1.key | openssl x509 -req $by_ca -out $1.pem; }
    new signed localhost $ec $by_ca $leaf $san
    new ed25519 localhost -newkey ed25519 $by_ca $leaf $san
    new common_name localhost $ec $by_ca $leaf
    new common_ip 127.0.0.1 $ec $by_ca $leaf
    new other_name localhost $ec $by_ca $leaf -addext subjectAltName=DNS:db.example
    new signed_authority localhost $ec $by_ca $san
    new middle middle $ec $by_ca
    new chain localhost $ec -CA middle.pem -CAkey middle.key $leaf $san; cat middle.pem >>chain.pem
    new plain localhost -newkey rsa:2048
    new stranger localhost $ec
    new plain_san db $ec $san
    new plain_leaf localhost $ec $leaf $san
    new plain_client localhost $ec -addext extendedKeyUsage=clientAuth
    clock='faketime -f -90d' new plain_expired localhost $ec
    clock='faketime -f +90d' new plain_early localhost $ec
    version_1 version_1 localhost

    new client certified -newkey rsa:2048 $by_ca $leaf
    version_1 client_1 certified
    for form in der traditional joined marked; do cp client.pem client_$form.pem; done
    openssl pkcs8 -topk8 -nocrypt -in client.key -outform DER -out client_der.key
    openssl rsa -traditional -in client.key -out client_traditional.key
    cat client.key client.pem | tee client_joined.pem >client_joined.key
    mark() { printf '\xef\xbb\xbf'; sed 's/$/\r/' $1; }
    mark client.pem >client_marked.pem; mark client.key >client_marked.key

    for name in ca.pem stranger.pem plain*.pem; do
        mkdir -p ${name%.pem}/{clean,marked,bundle,dump}/.postgresql; cd ${name%.pem}
        cp ../$name clean/.postgresql/root.crt; mark ../$name >marked/.postgresql/root.crt
        cat ../other.pem ../$name >bundle/.postgresql/root.crt
        openssl x509 -text -in ../$name >dump/.postgresql/root.crt; cd ..
    done
    iconv -t UTF-16 plain.pem >wide.crt
    printf '%s\n' [ca] default_ca=own [own] database=index crlnumber=number default_md=sha256 >conf
    touch index; echo 01 >number
    ca() { $clock openssl ca -config conf -cert $1.pem -keyfile $1.key ${@:2}; }
    ca stranger -gencrl -crldays 2 -out forged.crl; ca plain -gencrl -crldays 2 -out empty.crl
    clock='faketime -f -9d' ca plain -gencrl -crldays 2 -out expired.crl
    ca plain -revoke plain.pem; ca plain -gencrl -crldays 2 -out revoked.crl
    cat expired.crl empty.crl >renewed.crl
    ca middle -gencrl -crldays 2 -out middle.crl
    clock='faketime -f -1h' ca ca -gencrl -crldays 2 -out older.crl
    ca ca -revoke signed.pem; ca ca -revoke middle.pem; ca ca -gencrl -crldays 2 -out newer.crl
    cat older.crl newer.crl >rising.crl; cat newer.crl older.crl >falling.crl
    cat older.crl middle.crl >chain_good.crl; cat newer.crl middle.crl >chain_revoked.crl
    printf '%s\n' '[keyed]' authorityKeyIdentifier=keyid >>conf
    new rekeyed middle $ec $by_ca; cp older.crl two_keys.crl
    for name in middle rekeyed; do ca $name -gencrl -crldays 2 -crlexts keyed >>two_keys.crl; done
    cat ca.pem middle.pem >both.pem
    chmod 600 *.key; cp signed.pem server.crt; cp signed.key server.key"#;

/// The server's certificates. Those whose name begins with `plain` have signed themselves.
const SERVERS: [&str; 15] = [
    "signed",
    "ed25519",
    "common_name",
    "common_ip",
    "other_name",
    "signed_authority",
    "chain",
    "version_1",
    "plain",
    "plain",
    "plain_san",
    "plain_leaf",
    "plain_client",
    "plain_expired",
    "plain_early",
];

const CLIENTS: [&str; 6] =
    ["client", "client_1", "client_der", "client_traditional", "client_joined", "client_marked"];

pub(super) struct Certified {
    server: Postgres,
    log: Log,
    folder: TempDir,
}

impl Certified {
    /// The user `certified` logs in by a certificate, and `idgen` without anything.
    pub(super) fn start() -> Self {
        let (folder, server) = (secrets(), Postgres::start());
        shell_as_server(folder.path(), SCRIPT);
        let at = folder.path().display();
        server.run(&format!(
            "psql -c 'CREATE ROLE certified SUPERUSER LOGIN'
             stop; sed -i '1i host all certified all reject' data/pg_hba.conf
             sed -i '1i hostssl all certified all cert' data/pg_hba.conf
             pg_ctl start -l {at}/log -o '-h localhost -k {at} -c log_connections=on -c ssl=on \
                 -c ssl_cert_file={at}/server.crt -c ssl_key_file={at}/server.key -c ssl_ca_file={at}/ca.pem'"
        ));
        // libpq reads a key only if its own user or root owns it.
        for client in CLIENTS {
            let key = folder.path().join(format!("{client}.key"));
            std::os::unix::fs::chown(key, Some(rustix::process::geteuid().as_raw()), None).unwrap();
        }
        Self { log: Log::of(&folder.path().join("log")), server, folder }
    }

    /// Gives the server this certificate. In the options and the variables, `@` stands for the folder.
    fn case_with(&self, shown: &str, options: &str, variables: &[(&'static str, String)]) -> Case {
        for (from, to) in [("pem", "server.crt"), ("key", "server.key")] {
            let content = fs::read(self.folder.path().join(format!("{shown}.{from}"))).unwrap();
            fs::write(self.folder.path().join(to), content).unwrap();
        }
        self.server.run("pg_ctl reload");
        let filled = |text: &str| text.replace('@', &self.folder.path().display().to_string());
        let port = self.server.port;
        let address = filled(&format!(
            "host=localhost port={port} user=idgen dbname=postgres application_name={shown} {options}"
        ));
        let usual = [("HOME", "@".into()), ("SSL_CERT_FILE", "@/other.pem".into())];
        let variables = usual.iter().chain(variables).map(|(name, value)| (*name, filled(value)));
        let arguments = ["-XwAtc", "SELECT 1", &address].map(String::from).into();
        Case { address, arguments, variables: variables.collect(), needs_tls: false }
    }
}

impl Servers for Certified {
    const CLIENT: &str = "psql";
    const COMMANDS: &[&str] = &["sequence list --store", "migrate status --database"];
    const DIFFERENCES: &[Difference] = &[
        Difference { asked: "version_1", error: "X.509 version 1" },
        Difference { asked: "signed_authority", error: "is itself a CA certificate" },
        Difference { asked: "sslcert=", error: "missing.pem, which cannot be read" },
    ];

    fn case(&self, dice: &mut Dice) -> Case {
        let shown = dice.pick(&SERVERS);
        let mode = dice.pick(&["require", "verify-ca", "verify-full", "verify-full"]);
        let mut options = format!("sslmode={mode} host={}", dice.pick(&["localhost", "127.0.0.1"]));
        let mut variables = Vec::new();
        let right = if shown.starts_with("plain") { shown } else { "ca" };
        let trusted = dice.pick(&[right, right, right, right, "stranger"]);
        let home = format!("@/{trusted}/{}", dice.pick(&["clean", "marked", "bundle", "dump"]));
        let mut chosen = Vec::new();
        match dice.pick(&["home", "home", "named", "named", "none"]) {
            "home" => variables.push(("HOME", home)),
            "named" => {
                chosen.push((
                    "sslrootcert",
                    "PGSSLROOTCERT",
                    format!("{home}/.postgresql/root.crt"),
                ));
                if dice.one_in(3) {
                    let list = dice.pick(&["empty", "revoked", "expired", "forged"]);
                    chosen.push(("sslcrl", "PGSSLCRL", format!("@/{list}.crl")));
                }
            }
            _ => {}
        }
        let client = match dice.pick(&["none", "none", "missing", "own", "own"]) {
            "own" => {
                options += " user=certified";
                Some(dice.pick(&CLIENTS))
            }
            "missing" => Some("missing"),
            _ => None,
        };
        if let Some(client) = client {
            chosen.push(("sslcert", "PGSSLCERT", format!("@/{client}.pem")));
            chosen.push(("sslkey", "PGSSLKEY", format!("@/{client}.key")));
        }
        for (name, variable, value) in chosen {
            match dice.one_in(2) {
                true => variables.push((variable, value)),
                false => options += &format!(" {name}={value}"),
            }
        }
        self.case_with(shown, &options, &variables)
    }

    fn login(&self, _: &str) -> Option<Login> {
        let line = self.log.last_after("connection authorized: ")?;
        let place = line.split(' ').next()?.into();
        Some(Login { place, schema: None, is_encrypted: line.contains(" SSL enabled") })
    }
}

/// With these options, idgen and not sqlx holds the server against the system's authorities.
const RELAYED: &str = "sslmode=verify-full ssl_min_protocol_version=TLSv1.3";

/// The server's certificate, options, a variable, and the words of the error if there is one.
const TABLE: [(&str, &str, &str, Option<&str>); 24] = [
    ("plain", "sslmode=require", "HOME=@/plain/clean", None),
    ("plain", "sslmode=verify-full sslrootcert=@/plain.pem", "", None),
    ("plain", "sslmode=verify-full sslrootcert=@/wide.crt", "", None),
    (
        "plain",
        "sslmode=verify-full sslrootcert=@/plain.pem host=127.0.0.1",
        "",
        Some("not valid for name"),
    ),
    (
        "stranger",
        "sslmode=require",
        "HOME=@/plain/clean",
        Some("is not in @/plain/clean/.postgresql/root.crt"),
    ),
    ("plain", "sslmode=verify-full", "SSL_CERT_FILE=@/plain.pem", Some("CaUsedAsEndEntity")),
    ("plain", RELAYED, "SSL_CERT_FILE=@/plain.pem", Some("is not in the system's authorities")),
    ("plain_expired", "sslmode=require sslrootcert=@/plain_expired.pem", "", Some("Expired")),
    ("plain", "sslmode=require sslrootcert=@/plain.pem sslcrl=@/empty.crl", "", None),
    ("plain", "sslmode=require sslrootcert=@/plain.pem sslcrl=@/revoked.crl", "", Some("Revoked")),
    (
        "plain",
        "sslmode=require sslrootcert=@/plain.pem sslcrl=@/expired.crl",
        "",
        Some("ExpiredRevocationList"),
    ),
    (
        "plain",
        "sslmode=require sslrootcert=@/plain.pem sslcrl=@/forged.crl",
        "",
        Some("UnknownRevocationStatus"),
    ),
    ("signed_authority", "sslmode=verify-full sslrootcert=@/signed_authority.pem", "", None),
    ("other_name", "sslmode=verify-full sslrootcert=@/ca.pem", "", Some("not valid for name")),
    ("common_name", RELAYED, "SSL_CERT_FILE=@/ca.pem", Some("not valid for name")),
    ("version_1", "sslmode=require", "", None),
    (
        "signed",
        "ssl=true sslfactory=org.postgresql.ssl.NonValidatingFactory",
        "",
        Some("ignores sslfactory"),
    ),
    (
        "signed",
        "ssl=true sslfactory=org.postgresql.ssl.NonValidatingFactory sslmode=require",
        "",
        None,
    ),
    (
        "version_1",
        "sslmode=require",
        "HOME=@/ca/clean",
        Some(
            "version 1, so idgen cannot check it against @/ca/clean/.postgresql/root.crt; issue one",
        ),
    ),
    ("signed", "", "PGSSLCERT=@/missing.pem", None),
    ("signed", "", "PGSSLKEY=@/missing.key", None),
    ("signed", "sslcert=@/missing.pem", "", Some("sslcert is @/missing.pem, which cannot be read")),
    ("signed", "user=certified sslcert=@/client.pem sslkey=@/client_der.key", "", None),
    (
        "signed",
        "sslcert=@/client.pem sslkey=@/plain.key",
        "",
        Some("belongs to another certificate"),
    ),
];

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn each_certificate_has_its_result() {
    let (server, machine) = (Certified::start(), Machine::new());
    let at = server.folder.path().display().to_string();
    let mut wrong = Vec::new();
    for (shown, options, variable, refusal) in TABLE {
        let variables = Vec::from_iter(variable.split_once('=').map(|it| (it.0, it.1.into())));
        let case = server.case_with(shown, options, &variables);
        for line in Certified::COMMANDS {
            let outcome = server.idgen(&machine, line, &case);
            let is_right = match (&outcome.login, refusal) {
                (Some(login), None) => login.is_encrypted,
                (None, Some(words)) => outcome.output.contains(&words.replace('@', &at)),
                _ => false,
            };
            if !is_right || outcome.output.contains("the network") {
                wrong.push(format!("{line} {shown} {options} {variable}: {outcome:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "needs PostgreSQL: scripts/test stores"]
fn lists_revoke_the_same_certificates_as_in_psql() {
    let server = Certified::start();
    let machine = Machine::new();
    for (shown, trusted, lists, is_accepted) in [
        ("signed", "ca", "older", true),
        ("signed", "ca", "rising", false),
        ("signed", "ca", "falling", false),
        ("ed25519", "both", "rising", true),
        ("plain", "plain", "renewed", true),
        ("chain", "both", "chain_good", true),
        ("chain", "both", "chain_revoked", false),
        ("chain", "ca", "chain_revoked", false),
        ("chain", "ca", "two_keys", true),
    ] {
        let options = format!("sslmode=verify-ca sslrootcert=@/{trusted}.pem sslcrl=@/{lists}.crl");
        let case = server.case_with(shown, &format!("{options} channel_binding=disable"), &[]);
        let psql = idgen_rig::isolated("psql").args(&case.arguments).output().unwrap();
        assert_eq!(psql.status.success(), is_accepted, "{shown} {options}: {psql:?}");
        let ours = server.idgen(&machine, Certified::COMMANDS[0], &case);
        let is_right =
            if is_accepted { ours.login.is_some() } else { ours.output.contains("Revoked") };
        assert!(is_right, "{shown} {options}: {ours:?}");
    }
}
