//! The token that a borrower sends, and where it comes from.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard};

use idgen_core::environment::variable;
use idgen_fork::IgnorePoison;
use idgen_lease::{PerProcess, saved};
use ureq::http::HeaderValue;

use crate::error::Error;
use crate::transport::bearer;

pub(super) struct Token {
    first: HeaderValue,
    file: Option<PathBuf>,
    /// What the file contained when this process last read it.
    latest: PerProcess<Mutex<Option<HeaderValue>>>,
}

impl Token {
    pub(super) fn new(token: &str) -> Result<Self, Error> {
        Ok(Self { first: bearer(token)?, file: None, latest: PerProcess::new() })
    }

    pub(super) fn in_file(file: PathBuf) -> Result<Self, Error> {
        Ok(Self { first: read(&file)?, file: Some(file), latest: PerProcess::new() })
    }

    pub(super) fn from_env() -> Result<Self, Error> {
        let value = |name| variable(name).filter(|value| !value.is_empty());
        match (value("IDGEN_TOKEN"), value("IDGEN_TOKEN_FILE")) {
            (Some(token), None) => Self::new(&token.to_string_lossy()),
            (None, Some(file)) => Self::in_file(file.into()),
            (Some(_), Some(_)) => Err(Error::Setting(
                "IDGEN_TOKEN and IDGEN_TOKEN_FILE are both set; remove one of them".into(),
            )),
            (None, None) => Err(Error::Setting(
                "a lender needs a token; set IDGEN_TOKEN or IDGEN_TOKEN_FILE".into(),
            )),
        }
    }

    /// The value of the `Authorization` header. A forked child reads the file again, because its
    /// parent may have started long ago.
    pub(super) fn header(&self) -> HeaderValue {
        let in_file = || self.in_file_now().unwrap_or_else(|| self.first.clone());
        self.latest().get_or_insert_with(in_file).clone()
    }

    /// Reads the file again after a lender has rejected this header, because an operator may have
    /// replaced the token. Returns the new header, if there is one.
    pub(super) fn replacement(&self, rejected: &HeaderValue) -> Option<HeaderValue> {
        let header = self.in_file_now().filter(|header| header != rejected)?;
        Some(self.latest().insert(header).clone())
    }

    fn in_file_now(&self) -> Option<HeaderValue> {
        read(self.file.as_deref()?).ok()
    }

    fn latest(&self) -> MutexGuard<'_, Option<HeaderValue>> {
        self.latest.here().lock().ignore_poison()
    }
}

fn read(file: &Path) -> Result<HeaderValue, Error> {
    let failed = |why: &dyn core::fmt::Display| {
        Error::Setting(format!("cannot read the token in {}: {why}", file.display()))
    };
    let text = saved::read_text(file).map_err(|error| failed(&error))?;
    bearer(&text).map_err(|error| failed(&error))
}
