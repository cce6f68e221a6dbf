//! Writes SQL functions from an id to its time, and from a time to its first id.

use idgen_core::layout::{Kind, Parts};
use idgen_core::{Scheme, Word};

use super::error::SqlError;
use super::postgres::{micros, only_field};
use super::text::{fill, identifier, unquoted};

/// A 128-bit id must have its tick in the 48 bits above this one, as UUIDv7 and ULID do.
const WIDE_SHIFT: u32 = 80;

/// A builder for a script that creates two SQL functions, for a scheme whose ids sort by time:
///
/// - `idgen_NAME_time(id)` returns an id's timestamp, like [`Scheme::time`].
/// - `idgen_NAME_first(time)` returns the smallest id whose timestamp is at or after `time`, like
///   the start of [`Scheme::words_between`].
///
/// A 64-bit id is a BIGINT. A UUIDv7 or a ULID is a UUID on PostgreSQL, and BINARY(16) on MySQL.
///
/// # Example
/// ```
/// # #[cfg(feature = "snowflake")] {
/// let scheme = idgen::Scheme::of::<idgen::snowflake::Snowflake>();
/// let script = idgen::sql::Times::of(scheme)?.postgres("app")?;
/// assert!(script.contains(r#""app"."idgen_snowflake_time"(id bigint)"#));
/// # }
/// # Ok::<(), idgen::sql::SqlError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Times {
    scheme: Scheme,
    /// The numbers for the templates, by the names of their placeholders.
    values: Vec<(&'static str, String)>,
}

impl Times {
    /// Creates a script builder for the given scheme.
    ///
    /// # Errors
    /// Returns an error if the ids do not sort by time, or if they have 128 bits but do not start
    /// with a 48-bit tick.
    pub fn of(scheme: Scheme) -> Result<Self, SqlError> {
        let Scheme { name, layout, timebase, .. } = scheme;
        let base = timebase.ok_or(SqlError::NoTime { scheme: name })?;
        let unsuitable = || SqlError::Unsorted { scheme: name };
        let tick = only_field(layout.fields(), Kind::Tick).flatten().ok_or_else(unsuitable)?;
        let least = *scheme.words_at(base.epoch()).map_err(|_| unsuitable())?.start();

        // The first ids of two ticks show at which bit the tick begins.
        let word = |tick| scheme.pack(Parts { tick, ..Parts::default() });
        let shift = (word(1)? - word(0)?).trailing_zeros();
        if layout.width() > 64 && (shift != WIDE_SHIFT || tick.max().count_ones() != 48) {
            return Err(unsuitable());
        }

        let (epoch_micros, tick_micros) = micros(name, &base)?;
        // The allowed range of the hex digit that holds a UUID's version. Other UUID versions do
        // not have this timestamp, while a ULID can have any digit there.
        let versions = match least >> 76 & 0xf {
            0 => "0 AND 15".into(),
            version => format!("{version} AND {version}"),
        };

        let values = vec![
            ("scheme", name.to_string()),
            ("epoch_micros", epoch_micros.to_string()),
            ("tick_micros", tick_micros.to_string()),
            ("shift", shift.to_string()),
            ("weight", (1_u128 << shift).to_string()),
            ("tick_mask", tick.max().to_string()),
            ("least", least.halves()[1].to_string()),
            ("least_hex", format!("{:020x}", least % (1 << WIDE_SHIFT))),
            ("versions", versions),
        ];
        Ok(Self { scheme, values })
    }

    /// Returns the PostgreSQL script, which creates the functions in the given database schema.
    ///
    /// # Errors
    /// Returns an error if PostgreSQL would reject or truncate a name.
    pub fn postgres(&self, schema: &str) -> Result<String, SqlError> {
        let schema = identifier(&unquoted(schema.into()))?;
        let name =
            |suffix| Ok::<_, SqlError>(format!("{schema}.{}", identifier(&self.name(suffix))?));
        let templates =
            [include_str!("times/postgres_64.sql"), include_str!("times/postgres_128.sql")];
        Ok(self.filled(templates, name("time")?, name("first")?))
    }

    /// Returns the MariaDB and MySQL script, which creates the functions in the current database.
    #[must_use]
    pub fn mysql(&self) -> String {
        let name = |suffix| format!("`{}`", self.name(suffix));
        let templates = [include_str!("times/mysql_64.sql"), include_str!("times/mysql_128.sql")];
        self.filled(templates, name("time"), name("first"))
    }

    fn name(&self, suffix: &str) -> String {
        format!("idgen_{}_{suffix}", self.scheme.name.as_str().replace('-', "_"))
    }

    fn filled(&self, [narrow, wide]: [&str; 2], time: String, first: String) -> String {
        let template = if self.scheme.layout.width() > 64 { wide } else { narrow };
        fill(template, &[&self.values[..], &[("time", time), ("first", first)]].concat())
    }
}
