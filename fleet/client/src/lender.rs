//! `Lender`: the replicas of `idgen serve` as a store.

mod address;
mod replicas;
#[cfg(feature = "sequence")]
mod sequences;
mod token;

use core::fmt;
use std::sync::Arc;

use self::address::Address;
use self::replicas::Replicas;
use self::token::Token;
use crate::error::Error;

/// The replicas of an `idgen serve` that lends node ids. Clones share their connections.
#[derive(Clone)]
pub struct Lender {
    replicas: Arc<Replicas>,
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

    fn of(address: &Address, token: Token) -> Result<Self, Error> {
        Ok(Self {
            replicas: Arc::new(Replicas::new(address, token)?),
            #[cfg(feature = "sequence")]
            ranges: Arc::default(),
        })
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
