//! The flags of the server.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::builder::BoolishValueParser;
use idgen::config::parse_window;

use crate::names::built_in_named;

/// The text that follows the flags in `--help`.
pub const EXAMPLES: &str = "\
Examples:
  idgen serve --state ./ids
  idgen serve --state ./ids --redis 6380
  idgen serve --state ./ids --generator uuid-v7 --generator orders.toml
  idgen serve --listen 0.0.0.0:7474 --store redis://cache --config server.toml
  idgen serve --state ./ids --listen 7475 --gossip 7474

Then `curl localhost:7474/v1/ids` prints an id, and http://localhost:7474 shows the dashboard. \
A flag takes priority over its environment variable. IDGEN_TOKEN sets a token with full permissions. \
SIGHUP reloads the configuration. SIGTERM finishes in-flight requests and stops the server.

Exit codes:
  0  success
  1  data: a bad file, or an address that is in use
  2  usage: a bad flag or value";

/// The flags of the server, for a command line that is built with clap.
#[derive(clap::Args, Clone, Debug)]
#[group(id = "server")]
#[command(mut_args = |flag| flag.hide_env_values(true))]
pub struct Arguments {
    /// Address to serve HTTP on. A port alone means 127.0.0.1, and port 0 picks a free port
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7474", value_parser = address)]
    #[arg(env = "IDGEN_LISTEN")]
    pub(crate) listen: SocketAddr,
    /// Also serve the Redis protocol on this address. A port alone means 127.0.0.1
    #[arg(long, value_name = "ADDRESS", value_parser = address, env = "IDGEN_REDIS")]
    pub(crate) redis: Option<SocketAddr>,
    /// Store that all replicas share, such as redis://cache or postgres://app@db/shop. For a
    /// single machine, this-machine means its state folder [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL", conflicts_with = "state")]
    pub(crate) store: Option<String>,
    /// Folder for node ids and sequences, if every process that generates these ids uses it
    #[arg(long, value_name = "DIR")]
    pub(crate) state: Option<PathBuf>,
    /// Maximum window length in a state folder, from 1s to 1h [default: 2s]
    #[arg(long, value_name = "DURATION", value_parser = parse_window, env = "IDGEN_WINDOW")]
    pub(crate) window: Option<Duration>,
    /// TOML file with limits, tokens and TLS certificates
    #[arg(long, value_name = "FILE", env = "IDGEN_CONFIG")]
    pub(crate) config: Option<PathBuf>,
    /// Generator to start with the server: a scheme's name, or its TOML file. Repeat the flag or
    /// use commas for several; the first one serves /v1/ids. Other schemes start when a client asks
    /// for them [default: snowflake]
    #[arg(long = "generator", value_name = "SCHEME|FILE", env = "IDGEN_GENERATOR")]
    #[arg(alias = "scheme")]
    generators: Vec<String>,
    /// Accept clients without a token, even on an address that other machines can reach
    #[arg(long, value_parser = BoolishValueParser::new(), env = "IDGEN_ALLOW_ANONYMOUS")]
    pub(crate) allow_anonymous: bool,
    /// File containing a token with full permissions, like $IDGEN_TOKEN
    #[arg(long, value_name = "FILE", env = "IDGEN_TOKEN_FILE")]
    pub(crate) token_file: Option<PathBuf>,
    /// Lend node ids to clients whose token has the lease permission. The file contains a secret of
    /// 32 or more characters, the same on all replicas
    #[arg(long, value_name = "FILE", env = "IDGEN_LEND_KEY_FILE")]
    pub(crate) lend_key_file: Option<PathBuf>,
    /// File containing a second key to accept during key rotation. It may be empty
    #[arg(long, value_name = "FILE", requires = "lend_key_file")]
    #[arg(env = "IDGEN_LEND_SECOND_KEY_FILE")]
    pub(crate) lend_second_key_file: Option<PathBuf>,
    /// Host names under which clients without a token may reach the server, separated by commas.
    /// Addresses and localhost always work [default: any name can request ids]
    #[arg(long = "allow-host", value_name = "NAMES", value_delimiter = ',', value_parser = host)]
    #[arg(env = "IDGEN_ALLOW_HOST")]
    pub(crate) allowed_hosts: Vec<String>,
    /// Node id of all generators, such as a StatefulSet pod ordinal [default: a free one]
    #[arg(long, value_name = "N", env = "IDGEN_NODE")]
    pub(crate) node: Option<u64>,
    /// Renew all leases even while the server is idle, so that no request has to wait for the store
    #[arg(long, value_parser = BoolishValueParser::new(), env = "IDGEN_ALWAYS_RENEW")]
    pub(crate) always_renew: bool,
    /// Gossip with these seed members to detect duplicate node ids and clock skew:
    /// HOST:PORT, separated by commas. The list may include this server. A port alone means 127.0.0.1
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', env = "IDGEN_GOSSIP")]
    pub(crate) gossip: Vec<String>,
    /// UDP address to receive gossip on [default: same as --listen]
    #[arg(long, value_name = "ADDRESS", value_parser = address, requires = "gossip")]
    #[arg(env = "IDGEN_GOSSIP_LISTEN")]
    pub(crate) gossip_listen: Option<SocketAddr>,
    /// Address at which the other members reach this one [default: same as --gossip-listen; for
    /// 0.0.0.0, this machine's address on the route to them]
    #[arg(long, value_name = "ADDRESS", value_parser = address, requires = "gossip")]
    #[arg(env = "IDGEN_GOSSIP_ADVERTISE")]
    pub(crate) gossip_advertise: Option<SocketAddr>,
    /// File with the secret that all members share. Gossip beyond loopback needs a secret
    /// [default: the secret is $IDGEN_GOSSIP_SECRET]
    #[arg(long, value_name = "FILE", requires = "gossip", env = "IDGEN_GOSSIP_SECRET_FILE")]
    pub(crate) gossip_secret_file: Option<PathBuf>,
    /// Number of worker threads [default: one per CPU]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    #[arg(env = "IDGEN_THREADS")]
    pub(crate) threads: Option<u16>,
    /// Minimum log level
    #[arg(long, value_name = "LEVEL", value_enum, default_value_t, env = "IDGEN_LOG_LEVEL")]
    pub(crate) log_level: LogLevel,
    /// Log format
    #[arg(long, value_name = "FORMAT", value_enum, default_value_t, env = "IDGEN_LOG_FORMAT")]
    pub(crate) log_format: LogFormat,
    /// Log every request, regardless of the log level. This makes the server slower
    #[arg(long, value_parser = BoolishValueParser::new(), env = "IDGEN_ACCESS_LOG")]
    pub(crate) access_log: bool,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug, Default)]
pub(crate) enum LogLevel {
    Error,
    Warn,
    #[default]
    Info,
    Debug,
}

#[derive(clap::ValueEnum, Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LogFormat {
    #[default]
    Text,
    Json,
}

impl Arguments {
    /// Returns the values of `--generator`.
    ///
    /// A value is split at commas only if each part is a scheme or a file. A file name may therefore
    /// contain a comma, and an error quotes an invalid value whole, so that a password can be hidden.
    pub(crate) fn generators(&self) -> Vec<&str> {
        let is_scheme = |part: &str| idgen_guess::own_name(part).and_then(built_in_named).is_some();
        let is_known = |part: &str| is_scheme(part) || Path::new(part).exists();

        let values = self.generators.iter().flat_map(|value| {
            let max_parts = if value.split(',').all(is_known) { usize::MAX } else { 1 };
            value.splitn(max_parts, ',')
        });
        values.collect()
    }

    pub(crate) const fn names_generator(&self) -> bool {
        !self.generators.is_empty()
    }

    /// The first address that other machines may be able to reach.
    pub(crate) fn public_address(&self) -> Option<SocketAddr> {
        let mut addresses = [self.listen].into_iter().chain(self.redis);
        addresses.find(|address| !address.ip().to_canonical().is_loopback())
    }
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    match text.strip_prefix("localhost:").unwrap_or(text).parse::<u16>() {
        Ok(port) => Ok((Ipv4Addr::LOCALHOST, port).into()),
        Err(_) => text.parse().or(Err(
            "expected a port up to 65535 or an address, such as 7474, 0.0.0.0:7474 or [::]:7474",
        )),
    }
}

fn host(text: &str) -> Result<String, &'static str> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:[]".contains(&byte);
    match !text.is_empty() && text.bytes().all(is_allowed) {
        true => Ok(text.into()),
        false => {
            Err("expected a host name with an optional port, such as ids.example.com or ids:8080")
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command};

    #[test]
    fn every_flag_has_a_variable_with_its_name() {
        for flag in super::Arguments::augment_args(Command::new("serve")).get_arguments() {
            let name = flag.get_long().unwrap().to_uppercase().replace('-', "_");
            // The library reads these two, for all commands.
            let expected = (name != "STORE" && name != "STATE").then(|| format!("IDGEN_{name}"));
            assert_eq!(flag.get_env().and_then(|name| name.to_str()), expected.as_deref());
        }
    }
}
