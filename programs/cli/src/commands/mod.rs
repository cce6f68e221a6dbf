//! The subcommands, one module each. Each has its `Arguments`, the `EXAMPLES` of its help, and `run`.

pub(crate) mod bench;
pub(crate) mod convert;
#[cfg(feature = "stores")]
pub(crate) mod fleet;
pub(crate) mod generate;
pub(crate) mod inspect;
#[cfg(feature = "man")]
pub(crate) mod man;
#[cfg(feature = "migrate")]
pub(crate) mod migrate;
pub(crate) mod name;
pub(crate) mod nodes;
pub(crate) mod plan;
pub(crate) mod public;
pub(crate) mod range;
pub(crate) mod schemes;
#[cfg(feature = "stores")]
pub(crate) mod sequence;
pub(crate) mod serve;
pub(crate) mod sql;
#[cfg(feature = "stores")]
pub(crate) mod store;
#[cfg(unix)]
pub(crate) mod torture;
pub(crate) mod validate;
pub(crate) mod verify;
