//! The client and its builder.

use core::fmt;
use core::ops::RangeInclusive;
use core::time::Duration;
use std::sync::Arc;

use idgen_core::clock::{Clock, SystemClock};
use idgen_core::{IdScheme, Scheme};
use idgen_lease::Store;

use crate::error::Error;
use crate::fallback::{Fallback, Unstarted};
use crate::ids::Ids;
use crate::sequence::Sequence;
use crate::settings::Settings;
use crate::source::Upstream;
use crate::status::ServerStatus;
use crate::supply::Supply;
use crate::transport::{Credentials, Transport};

/// A client for the replicas of one idgen service. Clones share connections and circuit breakers.
///
/// All replicas must use the same store or state folder. Otherwise they would issue the same ids.
/// The client sends no request until one of its buffers is first used.
#[derive(Clone)]
pub struct Client {
    transport: Arc<Transport>,
    settings: Settings,
}

impl Client {
    /// Creates a client with default settings. An address has the form `http://host:7474`, and may
    /// end in the path under which a proxy offers the server.
    ///
    /// # Errors
    /// If there is no address, or an address has another form.
    pub fn new(addresses: impl IntoIterator<Item = impl AsRef<str>>) -> Result<Self, Error> {
        Self::builder(addresses).build()
    }

    /// Returns a builder, for a client with non-default settings.
    ///
    /// # Example
    /// ```
    /// use std::time::Duration;
    ///
    /// let client = idgen_client::Client::builder("http://a:7474,http://b:7474".split(','))
    ///     .token("from the secret store")
    ///     .max_age(Duration::from_secs(1))
    ///     .build()?;
    /// assert_eq!(client.servers()[1].address, "http://b:7474");
    /// # Ok::<(), idgen_client::Error>(())
    /// ```
    pub fn builder(addresses: impl IntoIterator<Item = impl AsRef<str>>) -> Builder {
        let addresses = addresses.into_iter().map(|address| address.as_ref().into()).collect();
        Builder { addresses, credentials: Credentials::default(), settings: Settings::default() }
    }

    /// Creates a buffer of ids from the namespace that is named after the scheme `S`.
    #[must_use]
    pub fn ids<S: IdScheme>(&self) -> Ids<S> {
        self.ids_in(S::NAME)
    }

    /// A new buffer of ids from this namespace. It takes ids only from servers on which the
    /// namespace has the layout, epoch and tick length of `S`.
    #[must_use]
    pub fn ids_in<S: IdScheme>(&self, namespace: &str) -> Ids<S> {
        self.new_ids(namespace, None)
    }

    /// Like [`ids_in`](Self::ids_in), with a local generator as a fallback. The fallback generates
    /// ids while the buffer is empty and the servers fail or are [late](Builder::fallback_after).
    ///
    /// This call blocks until the store has leased a node id to the generator. The lease ends when
    /// the buffer is dropped.
    ///
    /// **`store` must be the store or state folder of the servers.** Another store could give the
    /// generator the node id of a server, and both would then issue the same ids.
    ///
    /// # Errors
    /// If the store grants no node id, or the scheme has random bits.
    pub fn ids_with_fallback<S: IdScheme>(
        &self,
        namespace: &str,
        store: impl Store + 'static,
    ) -> Result<Ids<S>, Error> {
        let fallback = Unstarted::new(Scheme::of::<S>(), namespace, store)?.start()?;
        Ok(self.new_ids(namespace, Some(fallback.into())))
    }

    /// [`ids_with_fallback`](Self::ids_with_fallback) for any asynchronous runtime.
    ///
    /// # Errors
    /// Those of [`ids_with_fallback`](Self::ids_with_fallback).
    pub async fn ids_with_fallback_async<S: IdScheme>(
        &self,
        namespace: &str,
        store: impl Store + 'static,
    ) -> Result<Ids<S>, Error> {
        let fallback = Unstarted::new(Scheme::of::<S>(), namespace, store)?.start_async().await?;
        Ok(self.new_ids(namespace, Some(fallback.into())))
    }

    /// A new buffer of numbers from the sequence with this name.
    #[must_use]
    pub fn sequence(&self, name: &str) -> Sequence {
        let settings = Settings { max_age: Duration::MAX, ..self.settings.clone() };
        let transport = Arc::clone(&self.transport);
        Sequence::new(Supply::new(transport, settings, Upstream::sequence(name), None))
    }

    /// What this process knows about each server, in the order of the addresses.
    #[must_use]
    pub fn servers(&self) -> Vec<ServerStatus> {
        let now = SystemClock.monotonic();
        let status = |(index, address): (usize, &String)| {
            let contact = self.transport.contact(index);
            ServerStatus {
                address: address.clone(),
                answered: contact.answered,
                failures: contact.breaker.failures,
                circuit_open: contact.breaker.is_open(now),
            }
        };
        self.transport.addresses.iter().enumerate().map(status).collect()
    }

    fn new_ids<S: IdScheme>(&self, namespace: &str, fallback: Option<Arc<Fallback>>) -> Ids<S> {
        let watched = fallback.as_ref().map(Arc::downgrade).unwrap_or_default();
        let source = Upstream::ids::<S>(namespace, watched);
        Ids::new(Supply::new(Arc::clone(&self.transport), self.settings.clone(), source, fallback))
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client")
            .field("addresses", &self.transport.addresses)
            .field("settings", &self.settings)
            .finish_non_exhaustive()
    }
}

/// The settings of a [`Client`].
#[derive(Clone)]
#[must_use]
pub struct Builder {
    addresses: Vec<String>,
    credentials: Credentials,
    settings: Settings,
}

impl Builder {
    /// The token to send with each request. White space around it is ignored.
    pub fn token(mut self, token: impl Into<String>) -> Self {
        self.credentials.token = Some(token.into());
        self
    }

    /// Trusts these certificates, in PEM, instead of those that the operating system trusts.
    #[cfg(feature = "tls")]
    pub fn root_certificates(mut self, pem: impl Into<Vec<u8>>) -> Self {
        self.credentials.roots_pem = Some(pem.into());
        self
    }

    /// Sets the smallest and the largest batch size. Both must be between 1 and 1,000,000, and the
    /// default is `16..=100_000`. Within these limits, the client requests about as many values as
    /// the program uses in a second.
    pub fn batch_sizes(mut self, sizes: RangeInclusive<usize>) -> Self {
        self.settings.batch_sizes = sizes;
        self
    }

    /// How long an id may stay in the buffer: at least 10 ms, and 5 s by default. With
    /// `Duration::MAX` ids never expire.
    pub fn max_age(mut self, age: Duration) -> Self {
        self.settings.max_age = age;
        self
    }

    /// Sets how long a call waits if the buffer is empty, including all retries.
    ///
    /// The default is 30 s. That is long enough for the servers to recover from a crash of their
    /// store: they issue no ids for 12 s after the store comes back.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.settings.max_wait = wait;
        self
    }

    /// The time limit for each of three steps: connecting, receiving the headers of the answer, and
    /// receiving its body. From 1 ms to an hour, and 1 s by default.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.settings.request_timeout = timeout;
        self
    }

    /// Sets how long calls wait for a requested batch before they use the fallback generator. The
    /// default is 100 ms.
    ///
    /// The fallback is used only while the buffer is empty. If all servers have already failed,
    /// calls use the fallback without waiting.
    pub fn fallback_after(mut self, delay: Duration) -> Self {
        self.settings.fallback_after = delay;
        self
    }

    /// Creates the client, without sending a request.
    ///
    /// # Errors
    /// If an address, the token or a certificate is malformed, or a setting is out of its range.
    pub fn build(self) -> Result<Client, Error> {
        let Self { addresses, credentials, settings } = self;
        settings.check()?;
        let transport = Transport::new(&addresses, &credentials, settings.request_timeout)?;
        Ok(Client { transport: Arc::new(transport), settings })
    }
}

impl fmt::Debug for Builder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Builder").field("settings", &self.settings).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_out_of_range_is_named_in_the_error() {
        let builder = || Client::builder(["http://host"]);
        for (builder, name) in [
            (Client::builder([""; 0]), "address"),
            (builder().batch_sizes(0..=5), "batch_sizes"),
            (builder().batch_sizes(RangeInclusive::new(6, 5)), "batch_sizes"),
            (builder().batch_sizes(1..=usize::MAX), "batch_sizes"),
            (builder().max_age(Duration::ZERO), "max_age"),
            (builder().request_timeout(Duration::MAX), "request_timeout"),
            (builder().token("\n"), "token"),
            #[cfg(feature = "tls")]
            (builder().root_certificates("ca.pem"), "root_certificates"),
        ] {
            assert!(builder.build().unwrap_err().to_string().contains(name), "{name}");
        }
    }

    #[test]
    fn debug_output_hides_the_token() {
        let builder = Client::builder(["http://host"]).token("secret");
        assert!(!format!("{builder:?} {:?}", builder.clone().build()).contains("secret"));
    }
}
