//! A Redis with a plain port and one for TLS. `redis-cli` gets the URL, and its options as flags.

use idgen_rig::{Redis, free_port};
use tempfile::TempDir;

use super::super::machine::Machine;
use super::comparison::{Case, Dice, Difference, Login, PASSWORD, Servers, escaped};
use super::{certificates_for_localhost, redis_with_tls};

/// Options that mean nothing to `redis-cli`.
const EXTRAS: [&str; 5] = ["protocol=2", "db=2", "client_name=a#1", "socket_timeout=9", "x=a;b"];

pub(super) struct Ports {
    redis: Redis,
    tls: u16,
    folder: TempDir,
}

impl Ports {
    /// `machine` creates the stores, so that a released command can read them.
    pub(super) fn start(machine: &Machine) -> Self {
        let (folder, tls) = (certificates_for_localhost(), free_port());
        let redis = redis_with_tls(folder.path(), tls);
        for database in 0..3 {
            let name = format!("in_database_{database}");
            let store = machine.init(&format!("{}/{database}", redis.address()));
            machine.ok(&format!("sequence create {name} --store {store}"));
            redis.send(&format!("-n {database} SET name {name}"));
        }
        // Each user has its own password, so a login that succeeds names its user.
        redis.send(&format!("ACL SETUSER app on >{PASSWORD}app ~* +@all"));
        redis.send(&format!("ACL SETUSER default >{PASSWORD}"));
        Self { redis, tls, folder }
    }
}

impl Servers for Ports {
    const CLIENT: &str = "redis-cli";
    const COMMANDS: &[&str] = &["sequence list --store"];
    const DIFFERENCES: &[Difference] = &[
        // redis-cli does not check the certificate's name.
        Difference { asked: "rediss://", error: "not valid for name" },
        // idgen verifies an authority that is named.
        Difference { asked: "ssl_cert_reqs=none", error: "certificate" },
    ];

    fn case(&self, dice: &mut Dice) -> Case {
        let at = self.folder.path().display();
        let password = escaped(PASSWORD);
        let login = dice.pick(&[format!("default:{password}"), format!("app:{password}app")]);
        let host = dice.pick(&["localhost", "localhost", "127.0.0.1"]);
        let path = dice.pick(&["", "/", "/0", "/1", "/2"]);
        let mut options = vec![dice.pick(&EXTRAS).to_owned()];
        let mut flags = Vec::new();
        let (scheme, port) = match dice.one_in(4) {
            true => ("redis", self.redis.port),
            false => ("rediss", self.tls),
        };
        if scheme == "rediss" && !dice.one_in(4) {
            let file = format!("{at}/{}.pem", dice.pick(&["ca", "ca", "other"]));
            options.push(format!("{}={file}", dice.pick(&["ssl-ca", "ssl_ca_certs", "cacert"])));
            flags.extend(["--cacert".to_owned(), file]);
        }
        if scheme == "rediss" && dice.one_in(3) {
            options.push("ssl_cert_reqs=none".into());
            flags.push("--insecure".into());
        } else if scheme == "rediss" && dice.one_in(2) {
            options.push("ssl_cert_reqs=required".into());
        }
        dice.shuffle(&mut options);
        let place = format!("{scheme}://{login}@{host}:{port}{path}");
        let start = ["--no-auth-warning", "-e", "-u", &place].map(String::from);
        Case {
            address: format!("{place}?{}", options.join("&")),
            arguments: [&start[..], &flags, &["GET".into(), "name".into()]].concat(),
            variables: vec![("SSL_CERT_FILE", format!("{at}/other.pem"))],
            needs_tls: false,
        }
    }

    /// The port decides on TLS, so no login differs from another in that.
    fn login(&self, output: &str) -> Option<Login> {
        let place = output.split_whitespace().find(|word| word.starts_with("in_database_"))?;
        Some(Login { place: place.into(), schema: None, is_encrypted: false })
    }
}
