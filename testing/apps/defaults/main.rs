//! An ordinary app that uses rustls itself. Cargo unites its features with idgen's, and rustls panics
//! if that gives it two providers of ciphers.
//!
//! usage: app [--own-provider] ADDRESS...
//!
//! It makes an id with each store. With the flag, it first installs a provider, which each address
//! must then use. `scripts/test defaults` builds it outside the workspace: with rustls' default
//! provider, with the feature `ring`, and with the feature `plain`, which has no TLS.

use std::error::Error;

use idgen::prelude::*;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1).peekable();
    #[cfg(not(feature = "plain"))]
    let tls = tls::Tls::new(arguments.next_if_eq("--own-provider").is_some())?;
    arguments.peek().ok_or("pass an address")?;

    for address in arguments {
        let ids = Ids::<Snowflake>::open_async(&address).await?;
        println!("{} from {address}", ids.generate()?);
        #[cfg(not(feature = "plain"))]
        tls.check_connection();
    }

    #[cfg(not(feature = "plain"))]
    #[allow(deprecated, reason = "apps still call it, and it panics if there are two providers")]
    let _ = rustls::ClientConfig::builder();
    #[cfg(not(any(feature = "plain", feature = "ring")))]
    reqwest::Client::builder().build()?;
    Ok(())
}

#[cfg(not(feature = "plain"))]
#[allow(deprecated, reason = "rustls advises against ring")]
mod tls {
    use std::sync::atomic::{AtomicUsize, Ordering};

    #[cfg(not(feature = "ring"))]
    use rustls::crypto::aws_lc_rs::default_provider;
    #[cfg(feature = "ring")]
    use rustls::crypto::ring::default_provider;
    use rustls::crypto::{CryptoProvider, GetRandomFailed, SecureRandom};

    /// How often the app's provider was asked for random bytes. It guards no other memory.
    static DRAWS: AtomicUsize = AtomicUsize::new(0);

    #[derive(Debug)]
    struct Counted;

    impl SecureRandom for Counted {
        fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
            DRAWS.fetch_add(1, Ordering::Relaxed);
            default_provider().secure_random.fill(bytes)
        }
    }

    pub struct Tls {
        has_provider: bool,
    }

    impl Tls {
        pub fn new(has_provider: bool) -> Result<Self, &'static str> {
            if has_provider {
                let provider = CryptoProvider { secure_random: &Counted, ..default_provider() };
                provider.install_default().or(Err("a provider was already installed"))?;
            }
            Ok(Self { has_provider })
        }

        /// Checks that the last connection has used the app's provider, or has installed none.
        pub fn check_connection(&self) {
            let has_drawn = DRAWS.swap(0, Ordering::Relaxed) > 0;
            assert_eq!(has_drawn, self.has_provider, "the app's provider");
            let is_installed = CryptoProvider::get_default().is_some();
            assert_eq!(is_installed, self.has_provider, "idgen has installed one");
        }
    }
}
