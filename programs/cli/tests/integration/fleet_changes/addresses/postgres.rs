//! Two PostgreSQL servers, and addresses that `psql` and idgen both get as they are.

use std::fs;

use idgen_rig::{Postgres, free_port, shell_as_server};
use tempfile::TempDir;

use super::super::machine::Machine;
use super::certificates_for_localhost;
use super::comparison::{Case, Dice, Difference, Log, Login, PASSWORD, Servers, escaped};

const USERS: [&str; 2] = ["app", "other"];
const DATABASES: [&str; 6] = ["shop", "shop", "shop", "shop#1", "a+b", "a b"];
const MODES: [&str; 8] =
    ["disable", "allow", "prefer", "require", "require", "verify-ca", "verify-full", "verify-full"];

/// Options, their variables and their values. `@` stands for the folder of the certificates.
const EXTRAS: [(&str, &str, &[&str]); 16] = [
    ("sslrootcert", "PGSSLROOTCERT", &["@/ca.pem", "@/other.pem"]),
    ("sslcrl", "PGSSLCRL", &["@/empty.crl", "@/revoked.crl"]),
    ("sslcrldir", "PGSSLCRLDIR", &["@/empty", "@/revoked"]),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", &["TLSv1.2", "TLSv1.3"]),
    ("sslsni", "PGSSLSNI", &["1", "0"]),
    ("channel_binding", "PGCHANNELBINDING", &["require", "prefer", "disable"]),
    ("gssencmode", "PGGSSENCMODE", &["require", "prefer", "disable"]),
    ("requiressl", "PGREQUIRESSL", &["1"]),
    ("requirepeer", "PGREQUIREPEER", &["stranger"]),
    ("service", "PGSERVICE", &["verified", "elsewhere"]),
    ("hostaddr", "PGHOSTADDR", &["127.0.0.1"]),
    ("connect_timeout", "PGCONNECT_TIMEOUT", &["60"]),
    ("application_name", "PGAPPNAME", &["worker#1", "a;b", "a+b@c"]),
    ("application_name", "PGAPPNAME", &["worker#1"]),
    ("target_session_attrs", "PGTARGETSESSIONATTRS", &["any", "read-write"]),
    ("options", "PGOPTIONS", &["-c search_path=ids"]),
];

/// Options that stay together, so that a list of hosts never loses its ports.
type Group = Vec<(&'static str, String)>;

pub(super) struct Pair {
    /// The first has no TLS. The second has TLS 1.2, and a certificate for `localhost`.
    pub(super) ports: [u16; 2],
    pub(super) closed: u16,
    logs: [Log; 2],
    _servers: [Postgres; 2],
    /// It also has the sockets of both servers.
    folder: TempDir,
}

impl Pair {
    /// `machine` creates the stores, so that a released command can read them.
    pub(super) fn start(machine: &Machine) -> Self {
        let folder = certificates_for_localhost();
        let at = folder.path().display().to_string();
        let tls = format!(
            "-c ssl=on -c ssl_cert_file={at}/own.pem -c ssl_key_file={at}/own.key \
             -c ssl_max_protocol_version=TLSv1.2"
        );
        let servers = [("plain", ""), ("tls", &*tls)].map(|(name, settings)| {
            let server = Postgres::start();
            server.run(&format!(
                r#"for user in app other; do psql -c "CREATE ROLE $user SUPERUSER LOGIN PASSWORD '{PASSWORD}'"; done
                for name in shop 'shop#1' a+b 'a b'; do createdb "$name"; done
                psql shop -c 'CREATE SCHEMA ids'
                stop; sed -i s/trust/scram-sha-256/ data/pg_hba.conf
                pg_ctl start -l {at}/{name}.log -o '-h localhost -k {at} -c log_connections=on {settings}'"#
            ));
            let store = format!("postgres://app:{}@127.0.0.1:{}/shop", escaped(PASSWORD), server.port);
            machine.ok(&format!("sequence create in_public --first 1 --store {store}"));
            machine.ok(&format!("sequence create in_ids --first 1 --store {store}?options[search_path]=ids"));
            server
        });
        let ports = servers.each_ref().map(|server| server.port);
        let services = format!(
            "[verified]\nsslmode=verify-full\nsslrootcert={at}/ca.pem\n\
             [elsewhere]\nhost=localhost\nport={}\ndbname=a b\nuser=other\n",
            ports[1]
        );
        fs::write(folder.path().join("pg_service.conf"), services).unwrap();
        let script = format!(
            r"for home in ca other revoked; do mkdir -p home-$home/.postgresql; done
            cp ca.pem home-ca/.postgresql/root.crt; cp other.pem home-other/.postgresql/root.crt
            cp ca.pem home-revoked/.postgresql/root.crt; cp revoked.crl home-revoked/.postgresql/root.crl
            umask 077; echo '*:*:*:*:{}' >passfile",
            PASSWORD.replace(':', r"\:")
        );
        shell_as_server(folder.path(), &script);
        let logs = ["plain.log", "tls.log"].map(|name| Log::of(&folder.path().join(name)));
        Self { ports, closed: free_port(), logs, _servers: servers, folder }
    }

    pub(super) fn folder(&self) -> String {
        self.folder.path().display().to_string()
    }

    /// A case whose variables lead to one of our servers, whatever the address leaves out.
    pub(super) fn case_at(&self, host: &str, port: u16, address: &str) -> Case {
        let at = self.folder();
        let variables = vec![
            ("PGHOST", host.into()),
            ("PGPORT", port.to_string()),
            ("PGUSER", "app".into()),
            ("PGDATABASE", "shop".into()),
            ("PGSYSCONFDIR", at.clone()),
            ("SSL_CERT_FILE", format!("{at}/other.pem")),
            ("HOME", at),
        ];
        let query = "SELECT 'in_' || current_schema()";
        let arguments = ["-XwAtc", query, address.trim_start_matches("jdbc:")];
        let arguments = arguments.map(String::from).into();
        Case { address: address.into(), arguments, variables, needs_tls: false }
    }

    fn host(&self, dice: &mut Dice) -> String {
        dice.pick(&["localhost", "localhost", "localhost", "127.0.0.1", &self.folder()]).into()
    }

    fn port(&self, dice: &mut Dice) -> u16 {
        self.ports[usize::from(!dice.one_in(3))]
    }

    /// The options of an address, and variables for it.
    fn options(&self, dice: &mut Dice) -> (Vec<Group>, Group) {
        let at = self.folder();
        let mut groups = Vec::new();
        let mut variables = Vec::new();
        let (host, port) = (self.host(dice), self.port(dice));
        match dice.pick(&["one", "one", "one", "one", "two", "none"]) {
            "one" => groups.push(vec![("host", host), ("port", port.to_string())]),
            "two" => groups.push(vec![
                ("host", format!("127.0.0.1,{host}")),
                ("port", format!("{},{port}", self.closed)),
            ]),
            _ => {}
        }
        let mut chosen = vec![
            ("user", "PGUSER", dice.pick(&USERS).to_owned()),
            ("dbname", "PGDATABASE", dice.pick(&DATABASES).to_owned()),
            match dice.one_in(5) {
                true => ("passfile", "PGPASSFILE", format!("{at}/passfile")),
                false => ("password", "PGPASSWORD", PASSWORD.to_owned()),
            },
        ];
        if !dice.one_in(4) {
            chosen.push(("sslmode", "PGSSLMODE", dice.pick(&MODES).into()));
            if dice.one_in(2) {
                chosen.push(("sslrootcert", "PGSSLROOTCERT", format!("{at}/ca.pem")));
            }
        }
        for _ in 0..dice.pick(&[0, 1, 1, 2, 3]) {
            let (name, variable, values) = dice.pick(&EXTRAS);
            chosen.push((name, variable, dice.pick(values).replace("@/", &format!("{at}/"))));
        }
        for (name, variable, value) in chosen {
            match dice.one_in(4) {
                true => variables.push((variable, value)),
                false => groups.push(vec![(name, value)]),
            }
        }
        if dice.one_in(4) {
            let home = dice.pick(&["ca", "ca", "other", "revoked"]);
            variables.push(("HOME", format!("{at}/home-{home}")));
        }
        dice.shuffle(&mut groups);
        (groups, variables)
    }
}

impl Servers for Pair {
    const CLIENT: &str = "psql";
    const COMMANDS: &[&str] = &["sequence list --store", "migrate status --database"];
    const DIFFERENCES: &[Difference] = &[
        // idgen verifies the server's name in place of channel binding.
        Difference { asked: "channel_binding", error: "certificate" },
        Difference { asked: "PGCHANNELBINDING", error: "certificate" },
        // psql ignores an authority or a list that the mode does not use.
        Difference { asked: "sslrootcert", error: "would have no effect" },
        Difference { asked: "sslrootcert", error: "does not support TLS" },
        Difference { asked: "sslrootcert", error: "certificate" },
        Difference { asked: "sslcrl", error: "would have no effect" },
        // Of two demands, idgen takes the stricter, and psql the later.
        Difference { asked: "requiressl", error: "TLS" },
        Difference { asked: "requiressl", error: "certificate" },
        // psql takes a mode behind a wrong separator for a part of another value.
        Difference { asked: "", error: "write & before the option" },
    ];

    fn case(&self, dice: &mut Dice) -> Case {
        let (groups, variables) = self.options(dice);
        let address = if dice.one_in(3) { keywords(dice, &groups) } else { url(dice, groups) };
        let mut case = self.case_at(&self.host(dice), self.port(dice), &address);
        case.variables.extend(variables);
        case
    }

    fn login(&self, output: &str) -> Option<Login> {
        let lines = self.logs.each_ref().map(|log| log.last_after("connection authorized: "));
        let (server, line) = lines.into_iter().enumerate().find_map(|(at, it)| Some((at, it?)))?;
        let end = [" application_name=", " SSL enabled"].iter().find_map(|it| line.find(it));
        let login = &line[..end.unwrap_or(line.len())];
        Some(Login {
            place: format!("server {server} {login}"),
            schema: ["in_public", "in_ids"].into_iter().find(|name| output.contains(name)),
            is_encrypted: line.contains(" SSL enabled"),
        })
    }
}

/// Joins options. Now and then, a wrong separator follows a value that is not a host or a port.
fn joined(
    dice: &mut Dice,
    groups: &[Group],
    right: &str,
    write: fn(&mut Dice, &str) -> String,
) -> String {
    let mut text = String::new();
    let mut separator = "";
    for (name, value) in groups.iter().flatten() {
        text += &format!("{separator}{name}={}", write(dice, value));
        let may_slip = ["user", "dbname", "application_name", "sslmode"].contains(name);
        separator =
            if may_slip && dice.one_in(12) { dice.pick(&[";", ",", "?", "#"]) } else { right };
    }
    text
}

fn keywords(dice: &mut Dice, groups: &[Group]) -> String {
    let quoted = |dice: &mut Dice, value: &str| match value.contains(' ') || dice.one_in(8) {
        true => format!("'{value}'"),
        false => value.into(),
    };
    format!("{} keepalives=1", joined(dice, groups, " ", quoted)).trim().into()
}

fn url(dice: &mut Dice, mut groups: Vec<Group>) -> String {
    let mut take = |name| {
        let at = groups.iter().position(|group| group[0].0 == name).filter(|_| !dice.one_in(3))?;
        Some(groups.remove(at).into_iter().map(|(_, value)| value).collect::<Vec<_>>())
    };
    let user = take("user").map(|it| it.concat());
    let password = user.as_ref().and_then(|_| take("password"));
    let password = password.map(|it| format!(":{}", escaped(&it[0]))).unwrap_or_default();
    let login = user.map(|user| format!("{user}{password}@")).unwrap_or_default();
    let hosts = take("host").map(|lists| {
        let pairs = lists[0].split(',').zip(lists[1].split(','));
        pairs.map(|(host, port)| format!("{}:{port}", escaped(host))).collect::<Vec<_>>().join(",")
    });
    let database = take("dbname").map(|it| it.concat()).unwrap_or_default();
    let written = |dice: &mut Dice, value: &str| match value.contains([' ', '@']) || dice.one_in(2)
    {
        true => escaped(value),
        false => value.into(),
    };
    let scheme = dice.pick(&["postgres", "postgresql", "postgresql", "jdbc:postgresql"]);
    let place =
        format!("{scheme}://{login}{}/{}", hosts.unwrap_or_default(), written(dice, &database));
    format!("{place}?{}", joined(dice, &groups, "&", written)).trim_end_matches('?').into()
}
