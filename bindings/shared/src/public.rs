//! `PublicIds`: encrypts the ids of one kind of entity.

use idgen::public::{self, KEYS_VARIABLE, Numbers};

use crate::{Environment, Error, Scheme};

/// [`idgen::public::PublicIds`] for a scheme that is chosen at run time.
#[derive(Debug)]
pub struct PublicIds {
    ids: public::PublicIds<Numbers>,
    /// The scheme of the ids.
    pub scheme: Scheme,
}

impl PublicIds {
    /// The scheme may also be `number` or `uuid`. Without keys, reads `IDGEN_PUBLIC_KEYS`.
    ///
    /// # Errors
    /// If the prefix, the scheme or a key is wrong.
    pub fn open(prefix: &str, scheme: &str, keys: Option<&str>) -> Result<Self, Error> {
        let ids = keys.map_or_else(
            || public::PublicIds::from_env(prefix),
            |keys| public::PublicIds::new(prefix, keys),
        );
        let ids = ids.map_err(|error| match error {
            public::Error::Key(_) if keys.is_none() && !has_keys_variable() => {
                Error::invalid(format_args!(
                    "{KEYS_VARIABLE} is not set; set it to the output of `idgen public key`"
                ))
            }
            _ => Error::invalid(error),
        })?;
        let scheme = match scheme {
            "number" => Scheme::new(&Numbers::SCHEME, None),
            "uuid" => Scheme::any_uuid(),
            // The usual error would quote a key that was passed in the wrong place.
            _ if public::PublicIds::<Numbers>::new(prefix, scheme).is_ok() => {
                return Err(Error::invalid("the scheme looks like a key; swap the arguments"));
            }
            _ => Scheme::find(scheme)?,
        };
        Ok(Self { ids, scheme })
    }

    /// Encrypts an id, and returns its public string.
    ///
    /// # Errors
    /// Returns an error if the number is not a valid id of the scheme.
    pub fn encode(&self, id: u128) -> Result<String, Error> {
        Ok(self.ids.encode_as(self.scheme.scheme_of(id)?, id))
    }

    /// Decrypts a public string. The id may belong to the scheme's predecessor.
    ///
    /// # Errors
    /// Returns the same error for every invalid string.
    pub fn decode(&self, text: &str) -> Result<u128, Error> {
        let id = match self.scheme.bits() {
            64 => self.ids.decode::<u64>(text).map(u128::from),
            _ => self.ids.decode(text),
        };
        id.ok()
            .filter(|&id| self.scheme.is_valid(id))
            .ok_or_else(|| Error::invalid(public::Error::Text))
    }
}

fn has_keys_variable() -> bool {
    Environment::current().text(KEYS_VARIABLE).is_some()
}
