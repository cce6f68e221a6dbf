//! The flags of the server.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use idgen::config::parse_window;

/// The text that follows the flags in `--help`.
pub const EXAMPLES: &str = "\
Examples:
  idgen serve
  idgen serve --redis 6380
  idgen serve --generator uuid-v7 --generator orders.toml
  idgen serve --listen 0.0.0.0:7474 --store redis://cache --config server.toml
  idgen serve --listen 7475 --gossip 7474

Then `curl localhost:7474/v1/ids` prints an id, and http://localhost:7474 shows the dashboard. \
IDGEN_TOKEN in the environment sets a token with all rights. SIGHUP reads the configuration again. \
SIGTERM finishes the open requests and stops the server.

Exit codes:
  0  success
  1  data: a bad file, or an address that is in use
  2  usage: a bad flag or value";

/// The flags of the server, for a command line that is built with clap.
#[derive(clap::Args, Clone, Debug)]
#[group(id = "server")]
pub struct Arguments {
    /// Address to serve HTTP on. A port alone means 127.0.0.1, and port 0 picks a free port
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7474", value_parser = address)]
    pub(crate) listen: SocketAddr,
    /// Also serve the Redis protocol on this address. A port alone means 127.0.0.1
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) redis: Option<SocketAddr>,
    /// Store that all replicas share, such as redis://cache or postgres://app@db/shop
    /// [default: $IDGEN_STORE]
    #[arg(long, value_name = "URL", conflicts_with = "state")]
    pub(crate) store: Option<String>,
    /// Folder for node ids and sequences [default: $IDGEN_STATE, $XDG_STATE_HOME/idgen or
    /// ~/.local/state/idgen]
    #[arg(long, value_name = "DIR")]
    pub(crate) state: Option<PathBuf>,
    /// Longest window in a state folder, from 1s to 1h [default: 2s]
    #[arg(long, value_name = "DURATION", value_parser = parse_window)]
    pub(crate) window: Option<Duration>,
    /// TOML file with limits, tokens and TLS certificates
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
    /// Generator to start with the server: a scheme's name, or its TOML file. If you give several,
    /// the first one answers /v1/ids. Other schemes start when a client asks for them
    /// [default: snowflake]
    #[arg(long = "generator", value_name = "SCHEME|FILE")]
    pub(crate) generators: Vec<String>,
    /// Answer clients that have no token, even on an address that other machines can reach
    #[arg(long)]
    pub(crate) allow_anonymous: bool,
    /// Node id of all generators, such as the index of a StatefulSet's pod [default: a free one]
    #[arg(long, value_name = "N")]
    pub(crate) node: Option<u64>,
    /// Renew all leases even while the server is idle, so that no request has to wait for the store
    #[arg(long)]
    pub(crate) always_renew: bool,
    /// Gossip with these members and all that they know, to find doubled node ids and wrong clocks:
    /// HOST:PORT, separated by commas. The list may include this server. A port alone means 127.0.0.1
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',')]
    pub(crate) gossip: Vec<String>,
    /// UDP address to receive gossip on [default: that of --listen]
    #[arg(long, value_name = "ADDRESS", value_parser = address, requires = "gossip")]
    pub(crate) gossip_listen: Option<SocketAddr>,
    /// Address at which the other members reach this one [default: that of --gossip-listen; for
    /// 0.0.0.0, this machine's address on the route to them]
    #[arg(long, value_name = "ADDRESS", value_parser = address, requires = "gossip")]
    pub(crate) gossip_advertise: Option<SocketAddr>,
    /// File with the secret that all members share. Gossip beyond loopback needs a secret
    /// [default: the secret is $IDGEN_GOSSIP_SECRET]
    #[arg(long, value_name = "FILE", requires = "gossip")]
    pub(crate) gossip_secret_file: Option<PathBuf>,
    /// Threads that answer requests [default: one for each processor]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1_024))]
    pub(crate) threads: Option<u16>,
}

impl Arguments {
    /// The first address that other machines may be able to reach.
    pub(crate) fn public_address(&self) -> Option<SocketAddr> {
        let mut addresses = [self.listen].into_iter().chain(self.redis);
        addresses.find(|address| !address.ip().to_canonical().is_loopback())
    }
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    match text.strip_prefix("localhost:").unwrap_or(text).parse::<u16>() {
        Ok(port) => Ok((Ipv4Addr::LOCALHOST, port).into()),
        Err(_) => text.parse().or(Err("give a port or an address: 7474, 0.0.0.0:7474, [::]:7474")),
    }
}
