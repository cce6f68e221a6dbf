//! An ordinary app, whose own dependencies have their default features. Cargo unites those with
//! idgen's, so rustls has two providers of ciphers here, and cannot choose one.
//!
//! usage: defaults [--own-provider] ADDRESS...
//!
//! It makes an id with each store. With the flag, it first installs a provider, which each address
//! must then use. `scripts/test defaults` builds it outside the workspace.

use std::error::Error;
use std::sync::atomic::{AtomicUsize, Ordering};

use idgen::prelude::*;
use rustls::crypto::{CryptoProvider, GetRandomFailed, SecureRandom, aws_lc_rs};

/// How often the app's provider was asked for random bytes. It guards no other memory.
static DRAWS: AtomicUsize = AtomicUsize::new(0);

#[derive(Debug)]
struct Counted;

impl SecureRandom for Counted {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        DRAWS.fetch_add(1, Ordering::Relaxed);
        aws_lc_rs::default_provider().secure_random.fill(bytes)
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1).peekable();
    let has_provider = arguments.next_if_eq("--own-provider").is_some();
    if has_provider {
        let provider = CryptoProvider { secure_random: &Counted, ..aws_lc_rs::default_provider() };
        provider.install_default().or(Err("a provider was already installed"))?;
    }
    for address in arguments {
        let draws = DRAWS.load(Ordering::Relaxed);
        let ids = Ids::<Snowflake>::open_async(&address).await?;
        println!("{} from {address}", ids.generate()?);
        assert_eq!(DRAWS.load(Ordering::Relaxed) > draws, has_provider, "the app's provider");
        assert_eq!(
            CryptoProvider::get_default().is_some(),
            has_provider,
            "idgen has installed one"
        );
    }
    reqwest::Client::builder().build()?;
    Ok(())
}
