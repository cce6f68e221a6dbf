//! Two MariaDB servers. Their client takes no URL, so each address comes with the same as flags.

use idgen_rig::MySql;
use tempfile::TempDir;

use super::certificates_for_localhost;
use super::comparison::{Case, Dice, Difference, Log, Login, PASSWORD, Servers, escaped};

const VERIFY: &str = "--ssl-verify-server-cert";

/// Options, and the client's flag for each.
const MODES: [(&str, &str); 13] = [
    ("ssl-mode=DISABLED", "--skip-ssl"),
    ("ssl-mode=PREFERRED", ""),
    ("useSSL=false", "--skip-ssl"),
    ("ssl-mode=REQUIRED", "--ssl"),
    ("requireSSL=true", "--ssl"),
    ("sslMode=trust", "--ssl"),
    ("ssl-mode=VERIFY_IDENTITY", VERIFY),
    ("sslmode=verify_identity", VERIFY),
    ("sslMode=verify-full", VERIFY),
    ("ssl-verify-server-cert=1", VERIFY),
    ("ssl_verify_identity=true", VERIFY),
    ("tls=true", VERIFY),
    ("sslaccept=strict", VERIFY),
];

/// Options without a flag.
const EXTRAS: [&str; 6] =
    ["timezone=SYSTEM#1", "charset=utf8mb4#", "colour=a#b", "pool=5", "connectTimeout=9", "x=a;b"];

pub(super) struct Pair {
    /// The first has no TLS. The second has TLS 1.2, and a certificate for `localhost`.
    servers: [MySql; 2],
    logs: [Log; 2],
    folder: TempDir,
}

impl Pair {
    pub(super) fn start() -> Self {
        let folder = certificates_for_localhost();
        let at = folder.path().display();
        let tls = format!("--ssl-cert={at}/own.pem --ssl-key={at}/own.key --tls-version=TLSv1.2");
        let servers = [("plain", "--skip-ssl"), ("tls", &*tls)].map(|(name, settings)| {
            let flags = format!(
                "--bind-address=localhost --skip-name-resolve --general-log \
                 --general-log-file={at}/{name}.log {settings}"
            );
            let server = MySql::mariadb(&Vec::from_iter(flags.split(' ')));
            server.execute(&format!(
                "CREATE USER app IDENTIFIED BY '{PASSWORD}', other IDENTIFIED BY '{PASSWORD}';
                 GRANT ALL ON *.* TO app, other; CREATE DATABASE shop; CREATE DATABASE `a+b`"
            ));
            server
        });
        let logs = ["plain.log", "tls.log"].map(|name| Log::of(&folder.path().join(name)));
        let pair = Self { servers, logs, folder };
        // Skip the logins so far.
        pair.login("");
        pair
    }

    /// Options for TLS. Their flags go into `case`.
    fn protection(&self, dice: &mut Dice, case: &mut Case) -> Vec<String> {
        let at = self.folder.path().display();
        let (mode, flag) = dice.pick(&MODES);
        let mut options = vec![mode.to_owned()];
        case.needs_tls = ["--ssl", VERIFY].contains(&flag);
        case.arguments.extend((!flag.is_empty()).then(|| flag.into()));
        if flag != VERIFY {
            return options;
        }
        let mut add = |name: &str, flag: &str, value: String| {
            options.push(format!("{name}={value}"));
            case.arguments.push(format!("--{flag}={value}"));
        };
        let name = dice.pick(&["ssl-ca", "sslca", "ssl_ca", "serverSslCert"]);
        add(name, "ssl-ca", format!("{at}/{}.pem", dice.pick(&["ca", "ca", "ca", "other"])));
        if dice.one_in(5) {
            add("ssl-crl", "ssl-crl", format!("{at}/{}.crl", dice.pick(&["empty", "revoked"])));
        }
        if dice.one_in(4) {
            let name = dice.pick(&["tls-version", "tlsVersions"]);
            add(name, "tls-version", dice.pick(&["TLSv1.3", "TLSv1.2,TLSv1.3"]).into());
        }
        options
    }
}

impl Servers for Pair {
    const CLIENT: &str = "mariadb";
    const COMMANDS: &[&str] = &["sequence list --store", "migrate status --database"];
    const DIFFERENCES: &[Difference] = &[
        // sqlx takes no list of revoked certificates.
        Difference { asked: "ssl-crl", error: "would have no effect" },
        // The client gets flags, so it has no separator to mistake.
        Difference { asked: ";password=", error: "the password is joined" },
        Difference { asked: "", error: "write & before the option" },
    ];

    fn case(&self, dice: &mut Dice) -> Case {
        let host = dice.pick(&["localhost", "localhost", "localhost", "127.0.0.1"]);
        let port = self.servers[usize::from(!dice.one_in(3))].port;
        let user = dice.pick(&["app", "other"]);
        let database = dice.pick(&["shop", "a+b"]);
        let mut case = Case { arguments: flags(host, port, user, database), ..Case::default() };
        case.variables
            .push(("SSL_CERT_FILE", format!("{}/other.pem", self.folder.path().display())));
        let mut options = self.protection(dice, &mut case);
        for _ in 0..dice.pick(&[0, 1, 2]) {
            options.push(dice.pick(&EXTRAS).into());
        }
        let password = escaped(PASSWORD);
        let start = match dice.pick(&["mysql", "mariadb", "mysql2", "jdbc:mysql", "jdbc:mariadb"]) {
            scheme if scheme.starts_with("jdbc") => {
                options.push(format!(
                    "user={user}{}password={password}",
                    dice.pick(&["&", "&", "&", ";"])
                ));
                format!("{scheme}://")
            }
            scheme => format!("{scheme}://{user}:{password}@"),
        };
        dice.shuffle(&mut options);
        let mut query = options.join("&");
        if dice.one_in(8) {
            query = query.replacen("=5&ssl", "=5;ssl", 1).replacen("=9&ssl", "=9?ssl", 1);
        }
        Case { address: format!("{start}{host}:{port}/{database}?{query}"), ..case }
    }

    fn login(&self, _: &str) -> Option<Login> {
        let lines = self.logs.each_ref().map(|log| log.last_after(" Connect\t"));
        let (server, line) = lines.into_iter().enumerate().find_map(|(at, it)| Some((at, it?)))?;
        // The line is `USER@HOST on DATABASE using TRANSPORT`.
        let (user, rest) = line.split_once('@')?;
        let (database, transport) = rest.split_once(" on ")?.1.split_once(" using ")?;
        let place = format!("server {server} {user} {database}");
        Some(Login { place, schema: None, is_encrypted: transport.contains("TLS") })
    }
}

fn flags(host: &str, port: u16, user: &str, database: &str) -> Vec<String> {
    let line = format!(
        "--no-defaults --protocol=tcp --host={host} --port={port} --user={user} \
         --password={PASSWORD} --database={database} --execute=DO(1)"
    );
    line.split(' ').map(Into::into).collect()
}
