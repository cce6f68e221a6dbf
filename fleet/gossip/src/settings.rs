//! The settings of a member.

use core::fmt;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use idgen_metrics::Metrics;

use crate::seeds::{self, invalid, is_loopback};

/// The environment variable for the secret that all members share.
pub const SECRET_VARIABLE: &str = "IDGEN_GOSSIP_SECRET";

/// The shortest secret, in bytes. One captured datagram lets an attacker try secrets offline.
const MIN_SECRET: usize = 16;

/// The longest file of secrets, in bytes.
const MAX_FILE: u64 = 4_096;

/// A builder for a member of a fleet. [`join`](Self::join) starts the member.
#[derive(Clone)]
#[must_use = "nothing happens before `join` is called"]
pub struct Settings {
    pub(crate) listen: SocketAddr,
    pub(crate) advertise: Option<SocketAddr>,
    pub(crate) seeds: Vec<String>,
    pub(crate) secrets: Vec<Vec<u8>>,
    pub(crate) metrics: Option<Metrics>,
    pub(crate) log: Arc<dyn Fn(&str) + Send + Sync>,
}

impl Settings {
    /// A member that receives UDP datagrams at this address. Port 0 picks a free port.
    pub fn new(listen: SocketAddr) -> Self {
        // Unlike `eprintln!`, this does not panic if standard error is closed.
        let log = |line: &str| drop(io::stderr().write_all(format!("idgen: {line}\n").as_bytes()));
        Self {
            listen,
            advertise: None,
            seeds: Vec::new(),
            secrets: Vec::new(),
            metrics: None,
            log: Arc::new(log),
        }
    }

    /// Adds addresses to join, as `HOST:PORT`. One member that answers is enough, and the list may
    /// include this member. Names are looked up again every 30 s.
    pub fn seeds(mut self, seeds: impl IntoIterator<Item = impl ToString>) -> Self {
        self.seeds.extend(seeds.into_iter().map(|seed| seed.to_string()));
        self
    }

    /// Sets the address at which the others reach this member. The default is the address that it
    /// listens on. For `0.0.0.0` and `::`, it is this machine's address on the route to a seed.
    pub fn advertise(mut self, address: SocketAddr) -> Self {
        self.advertise = Some(address);
        self
    }

    /// Sets the secret that all members share: at least 16 bytes of text. If there are several
    /// lines, the first signs and all are accepted, so a fleet can change its secret while it runs.
    ///
    /// Without this setting, the secret comes from [`IDGEN_GOSSIP_SECRET`](SECRET_VARIABLE). A member
    /// needs none if it listens on loopback.
    pub fn secret(mut self, secret: impl AsRef<[u8]>) -> Self {
        let lines = secret.as_ref().trim_ascii().split(|&byte| byte == b'\n');
        self.secrets = lines.map(|line| line.trim_ascii().to_vec()).collect();
        self
    }

    /// Reads the [`secret`](Self::secret) from a file.
    ///
    /// # Errors
    /// If the file cannot be read, or has more than 4,096 bytes.
    pub fn secret_file(self, path: impl AsRef<Path>) -> io::Result<Self> {
        let mut secret = Vec::new();
        let length = std::fs::File::open(path)?.take(MAX_FILE + 1).read_to_end(&mut secret)?;
        if length as u64 > MAX_FILE {
            return Err(invalid(format!("the secret file is larger than {MAX_FILE} bytes")));
        }
        Ok(self.secret(secret))
    }

    /// Announces the rates of these metrics, and adds the figures of gossip to them. A conflict in
    /// which ids may have repeated counts as a collision in the meter of its namespace.
    pub fn metrics(mut self, metrics: &Metrics) -> Self {
        self.metrics = Some(metrics.clone());
        self
    }

    /// Receives each line for the operator, such as a [`Conflict`](crate::Conflict), on any thread.
    /// By default the lines go to standard error.
    pub fn log(mut self, log: impl Fn(&str) + Send + Sync + 'static) -> Self {
        self.log = Arc::new(log);
        self
    }

    /// Takes the secret from the environment if none is set, and checks the settings.
    pub(crate) fn completed(mut self) -> io::Result<Self> {
        if self.secrets.is_empty()
            && let Some(secret) = std::env::var_os(SECRET_VARIABLE)
        {
            self = self.secret(secret.as_encoded_bytes());
        }
        self.seeds.iter().try_for_each(|seed| seeds::check(seed))?;

        let remedy = "generate one with `openssl rand -hex 32`, and give it to all members";
        if self.secrets.iter().any(|secret| secret.len() < MIN_SECRET) {
            let message = format!("the gossip secret is shorter than {MIN_SECRET} bytes; {remedy}");
            return Err(invalid(message));
        }

        let mut own = [self.listen].into_iter().chain(self.advertise);
        if self.secrets.is_empty()
            && let Some(public) = own.find(|&address| !is_loopback(address))
        {
            return Err(invalid(format!(
                "other machines can reach {public}, so gossip needs a secret; {remedy} in \
                 {SECRET_VARIABLE} or in a file"
            )));
        }

        match self.advertise.filter(|address| address.ip().is_unspecified() || address.port() == 0)
        {
            Some(address) => Err(invalid(format!(
                "no member can reach {address}; advertise this machine's address, with a port"
            ))),
            None => Ok(self),
        }
    }
}

/// Omits the secret.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Settings");
        shown.field("listen", &self.listen).field("seeds", &self.seeds).finish_non_exhaustive()
    }
}
