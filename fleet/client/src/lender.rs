//! Lets a process generate ids locally without access to the real store. It borrows its node id and
//! time windows from the replicas of `idgen serve` (the *lender*), over HTTP. `Lender` presents
//! those replicas to a lease as a store.
//!
//! | module | job |
//! |---|---|
//! | `address`, `token`, `connections`, `replicas` | where requests go, and how they are sent |
//! | `answer`, `borrower` | the protocol, without sockets, threads or clocks |
//! | `loan` | runs a borrower on the system's clock and on the replicas |
//! | `hold`, `node_ids` | give a loan's windows to a lease |
//! | `simulation` | the simulator's clock and network, in place of the system's |
//! | `sequences` | numbers from the replicas' routes for sequences |

mod address;
mod answer;
mod borrower;
mod connections;
mod hold;
mod loan;
mod node_ids;
mod replicas;
#[cfg(feature = "sequence")]
mod sequences;
#[cfg(feature = "simulation")]
mod simulation;
mod token;

use core::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use self::address::{Address, is_exposed};
use self::hold::Spare;
use self::replicas::Replicas;
#[cfg(feature = "simulation")]
pub use self::simulation::Simulation;
use self::token::Token;
use crate::error::Error;

/// The default length of a store's longest window. It is assumed until a lender has answered.
const USUAL_WINDOW_MILLIS: u64 = 10_000;

/// The replicas of an `idgen serve` that lends node ids, as a [`Store`](idgen_lease::Store). Ids are
/// generated in this process, which needs no connection to the real store. Clones share their
/// connections.
///
/// A lender has no reserve, and lends no fixed node ids and no blocks. Its schemes must have a time.
///
/// # Example
/// ```no_run
/// use idgen_core::generator::{Builder, Generator};
/// use idgen_snowflake::Snowflake;
///
/// let lender = idgen_client::Lender::at("https://ids-1:7474,ids-2:7474")?;
/// let ids = idgen_lease::Lease::of::<Snowflake>(lender)
///     .start(|settings| Builder::<Snowflake>::new().settings(settings).shared())?;
/// println!("{}", ids.generate()?);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone)]
pub struct Lender {
    replicas: Arc<Replicas>,
    spare: Arc<Spare>,
    /// The store's longest window, as reported when a node id was last borrowed. Relaxed ordering
    /// is enough, because the value guards no other memory.
    window_millis: Arc<AtomicU64>,
    #[cfg(feature = "sequence")]
    ranges: Arc<sequences::RangeCeiling>,
}

impl Lender {
    /// The lender at this address, with the token in `IDGEN_TOKEN`, or in the file that
    /// `IDGEN_TOKEN_FILE` names. The call sends no request.
    ///
    /// An address has the form `https://ids-1:7474,ids-2:7474`. It can end with the options
    /// `ssl-ca=FILE`, for a private certificate authority, and `password-file=FILE`, for the token.
    ///
    /// # Errors
    /// If the address or one of its files cannot be read, or there is no token.
    pub fn at(address: &str) -> Result<Self, Error> {
        let address = Address::parse(address)?;
        let token = address.token_file.clone().map_or_else(Token::from_env, Token::in_file)?;
        Self::of(&address, token)
    }

    /// Like [`at`](Self::at), with this token.
    ///
    /// # Errors
    /// If the address or its certificates cannot be read, or the token is empty.
    pub fn with_token(address: &str, token: &str) -> Result<Self, Error> {
        Self::of(&Address::parse(address)?, Token::new(token)?)
    }

    /// The lender at this address, in a simulation.
    ///
    /// # Errors
    /// If the address cannot be read.
    #[cfg(feature = "simulation")]
    #[doc(hidden)]
    pub fn simulated(address: &str, simulation: Arc<dyn Simulation>) -> Result<Self, Error> {
        let replicas = Replicas::new(&Address::parse(address)?, Token::new("simulated")?)?;
        Ok(Self::over(replicas.in_simulation(simulation)))
    }

    /// What an operator should know about the address. The call sends no request.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        let exposed = self.replicas.addresses().iter().filter(|replica| is_exposed(replica));
        let warning = |replica| format!("the token is sent to {replica} unencrypted; use https://");
        exposed.map(warning).collect()
    }

    /// Returns a string that identifies the lender's fleet, or `None` if no replica answers, or if
    /// they are too old to tell.
    #[doc(hidden)]
    #[must_use]
    pub fn fleet_identity(&self) -> Option<String> {
        let read = |answer: &serde_json::Value| answer["identity"].as_str().map(String::from);
        self.replicas.round((&ureq::http::Method::GET, "/v1/fleet"), None, read, |_| false).ok()
    }

    fn of(address: &Address, token: Token) -> Result<Self, Error> {
        Replicas::new(address, token).map(Self::over)
    }

    fn over(replicas: Replicas) -> Self {
        Self {
            replicas: Arc::new(replicas),
            spare: Arc::default(),
            window_millis: Arc::new(AtomicU64::new(USUAL_WINDOW_MILLIS)),
            #[cfg(feature = "sequence")]
            ranges: Arc::default(),
        }
    }
}

/// The addresses of the replicas, without options.
impl fmt::Display for Lender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.replicas.place)
    }
}

impl fmt::Debug for Lender {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Lender").field(&self.replicas.place).finish()
    }
}
