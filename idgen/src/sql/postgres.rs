//! Writes a PL/pgSQL function that generates a scheme's ids inside PostgreSQL.
//!
//! **Invariant:** two calls of the function never get the same pair of tick and sequence. The proof
//! is in the script itself, `postgres.sql`, where its users can read it.

use core::time::Duration;

use idgen_core::generator::wait::DEFAULT_MAX_WAIT;
use idgen_core::layout::{Field, Kind, Parts};
use idgen_core::{Name, Scheme, Timebase};

use super::column::ColumnDefault;
use super::error::SqlError;
use super::text::{delimiter, fill, identifier, literal, table_name, unquoted};

/// The script. Names in double braces are replaced by values.
const TEMPLATE: &str = include_str!("postgres.sql");

/// The check that runs before the script replaces a function. It recognises an unchanged layout by
/// the values `tick_arithmetic` and `id_expression` in the old function, so keep their spelling.
const REPLACEMENT_TEMPLATE: &str = include_str!("replacement.sql");

/// The query for the ids that a column must be able to hold.
const SAMPLES_TEMPLATE: &str = include_str!("samples.sql");

/// The first of the advisory lock's two keys: the bytes of `idgn`. The second key is the OID of the
/// sequence that stores the last position.
const LOCK_CLASS: u32 = u32::from_be_bytes(*b"idgn");

/// A builder for a script that creates a PostgreSQL function for generating a scheme's ids.
///
/// The function returns BIGINT and takes no argument, so it can be the default of a column. Its ids
/// are distinct and increasing across all sessions, regardless of transactions, rollbacks and
/// changes of the clock. This holds as long as no other generator uses the same node id, and the
/// function's two database sequences are not reset.
///
/// The script needs PostgreSQL 10 or later, but no extension and no special role. It works for
/// every 64-bit scheme that has only tick, node and sequence fields.
///
/// The script is safe to run again. If it would replace a working function that has a different
/// layout, epoch or tick length, it fails unless ids would keep increasing.
///
/// | setting | default |
/// |---|---|
/// | [`schema`](Self::schema) | `public` |
/// | [`column`](Self::column) | none: no default is set |
/// | [`max_drift`](Self::max_drift) | 10 ms |
/// | [`max_wait`](Self::max_wait) | 1 s, and at least two ticks |
/// | [`clock`](Self::clock) | `clock_timestamp()` |
///
/// # Example
/// ```
/// use std::time::Duration;
/// use idgen::sql::Postgres;
/// use idgen::text::Form;
/// use idgen::{Name, Scheme, Timebase, UnixTime};
///
/// let epoch = UnixTime::from_seconds(1_704_067_200);
/// let scheme = Scheme {
///     name: Name::new("photo"),
///     layout: "tick=41:shard(node)=13:sequence=10".parse()?,
///     timebase: Some(Timebase::new(epoch, Duration::from_millis(1))),
///     text: Form::Decimal,
/// };
/// let function = Postgres::new(scheme, 1_341).schema("app").column("photos", "id");
/// assert_eq!(function.name()?, r#""app"."idgen_photo_1341""#);
/// let script = function.script()?;
/// assert!(script.contains(r#"ALTER TABLE "photos" ALTER COLUMN "id" SET DEFAULT"#));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// # Source
/// The idea of generating such ids in the database comes from *Sharding & IDs at Instagram*,
/// Instagram Engineering, 2012. The function in that article reads its counter and the clock
/// separately, so it repeats ids under load.
#[derive(Clone, Debug)]
#[must_use = "settings do nothing before `script` is called"]
pub struct Postgres {
    scheme: Scheme,
    node: u64,
    schema: String,
    column: Option<(String, String)>,
    max_drift: Duration,
    max_wait: Duration,
    clock: String,
    spread: bool,
    allows_shared_ids: bool,
    predecessor: Option<Scheme>,
}

impl Postgres {
    /// Creates the settings for a function that generates this scheme's ids with this node id. The
    /// node id must not be used by any other database or program. Use 0 for a layout without a node
    /// field.
    pub fn new(scheme: Scheme, node: u64) -> Self {
        Self {
            scheme,
            node,
            schema: "public".into(),
            column: None,
            max_drift: Duration::from_millis(10),
            max_wait: DEFAULT_MAX_WAIT,
            clock: "pg_catalog.clock_timestamp()".into(),
            spread: false,
            allows_shared_ids: false,
            predecessor: None,
        }
    }

    /// Sets the database schema in which to create the function and its sequences. It must already
    /// exist.
    pub fn schema(mut self, schema: impl Into<String>) -> Self {
        self.schema = unquoted(schema.into());
        self
    }

    /// Sets the column whose default value will call the function. The column should be a BIGINT.
    ///
    /// The script fails if the column's type would reject or change today's ids, and warns if only
    /// future ids are affected. Read a new row's id with `RETURNING`, because `lastval()` does not
    /// return it.
    ///
    /// Write the table as `orders` or `shop.orders`. If a name contains a dot, put it in quotes:
    /// `shop."orders.2024"`. Names keep their letter case.
    pub fn column(mut self, table: impl Into<String>, column: impl Into<String>) -> Self {
        self.column = Some((table.into(), unquoted(column.into())));
        self
    }

    /// Sets how far ids may run ahead of the clock. The value is rounded down to whole ticks.
    pub fn max_drift(mut self, drift: Duration) -> Self {
        self.max_drift = drift;
        self
    }

    /// Sets how long a call may wait for the clock to catch up before it raises an error. The
    /// minimum is two ticks.
    pub fn max_wait(mut self, wait: Duration) -> Self {
        self.max_wait = wait;
        self
    }

    /// Distributes `id % n` evenly at low rates, like
    /// [`Builder::spread`](crate::generator::Builder::spread).
    pub fn spread(mut self, spread: bool) -> Self {
        self.spread = spread;
        self
    }

    /// Declares that ids need only be unique within each table, as serial keys are. Otherwise the script
    /// fails if a migration or another function uses the same node id, layout and epoch for another table.
    pub fn allow_shared_ids(mut self, allowed: bool) -> Self {
        self.allows_shared_ids = allowed;
        self
    }

    /// Declares that the scheme was planned as the successor of `predecessor`. The script then does
    /// not warn if the column's old default uses that layout.
    pub fn successor_of(mut self, predecessor: Scheme) -> Self {
        self.predecessor = Some(predecessor);
        self
    }

    /// Sets the SQL expression that reads the clock. It must have the type TIMESTAMPTZ, and is
    /// copied into the script as it is. Tests use this to control the time.
    pub fn clock(mut self, expression: impl Into<String>) -> Self {
        self.clock = expression.into();
        self
    }

    /// Returns the function's quoted, schema-qualified name.
    ///
    /// # Errors
    /// Returns an error if the database schema's name is invalid.
    pub fn name(&self) -> Result<String, SqlError> {
        self.object("")
    }

    /// Returns the SQL script that creates the function.
    ///
    /// # Errors
    /// Returns an error if the scheme is not supported, the node id is out of range, or a name is
    /// invalid.
    pub fn script(&self) -> Result<String, SqlError> {
        let mut values = self.values()?;
        let shared_ids_check = self.shared_ids_check(&values)?;
        let mut check = fill(REPLACEMENT_TEMPLATE, &values);
        if self.column.is_none() {
            check += &shared_ids_check;
        }
        values.push(("replacement_check", check.trim_end().into()));
        let script = fill(TEMPLATE, &values);

        let Some((table, column)) = &self.column else { return Ok(script) };
        let default = ColumnDefault {
            scheme: self.scheme.name.as_str(),
            function: &self.name()?,
            expression: &format!("{}({}())", self.object("_lastval")?, self.name()?),
            id_type: "bigint",
            cast_back: "bigint",
            samples: &fill(SAMPLES_TEMPLATE, &values),
            predecessor: &self.predecessor_arithmetic().unwrap_or_default(),
            shared_ids_check: &shared_ids_check,
        };
        let has_node = self.scheme.layout.node_bits() > 0;
        let statement = default.statement(table, column, has_node.then_some(self.node))?;
        Ok(format!("{script}\n{}\n{statement}", fill(include_str!("lastval.sql"), &values)))
    }

    /// Returns the block that fails if another table could get this function's ids. It is empty if the
    /// caller allows that.
    fn shared_ids_check(&self, values: &[(&'static str, String)]) -> Result<String, SqlError> {
        let Scheme { layout, timebase, .. } = self.scheme;
        if self.allows_shared_ids || layout.node_bits() == 0 {
            return Ok(String::new());
        }

        let own_table = match &self.column {
            Some((table, _)) => literal(&table_name(table)?),
            None => "NULL".into(),
        };
        let further = [
            ("node", self.node.to_string()),
            ("own_table_literal", own_table),
            ("tick_nanos", timebase.map_or(0, |base| base.tick_nanos()).to_string()),
            ("sequence_bits", layout.sequence_bits().to_string()),
        ];
        Ok(fill(include_str!("shared_ids.sql"), &[values, &further].concat()))
    }

    /// The values for the templates, by the names of their placeholders.
    fn values(&self) -> Result<Vec<(&'static str, String)>, SqlError> {
        let Scheme { name, layout, .. } = self.scheme;
        let plan = Arithmetic::compute(self)?;
        let per_tick = plan.per_tick;
        let function = self.name()?;
        let position = self.object("_position")?;
        let era = self.object("_era")?;
        let echo = self.object("_echo")?;

        // Words for the script's comments.
        let has_node = layout.node_bits() > 0;
        let holder = if has_node { format!("node {}", self.node) } else { "this scheme".into() };
        let of_node = if has_node { format!(" of {holder}") } else { String::new() };
        let comment = format!("{name} ids{of_node}, distinct and increasing over all sessions");

        // `date_part` computes in floating point, and so is faster than `extract`. Rounding gives
        // the exact microsecond until the year 2106, and is at most a few microseconds off later.
        let micros = format!("(pg_catalog.date_part('epoch', {}) * 1000000)::bigint", self.clock);
        let tick_arithmetic = plan.tick_arithmetic();

        let texts = [self.schema.as_str(), self.clock.as_str()];
        Ok(vec![
            ("offset", self.spread_offset(per_tick)?),
            ("scheme", name.to_string()),
            ("mark", delimiter("idgen", &texts)),
            ("outer_mark", delimiter("idgen_install", &texts)),
            ("of_node", of_node),
            ("holder", holder),
            ("layout", layout.to_string()),
            ("signature_literal", literal(&format!("{function}()"))),
            ("function", function),
            ("schema", identifier(&self.schema)?),
            ("position_name", position.clone()),
            ("position_literal", literal(&position)),
            ("position", position),
            ("era_literal", literal(&era)),
            ("era", era),
            ("echo_literal", literal(&echo)),
            ("echo", echo),
            ("lastval", self.object("_lastval")?),
            ("comment_literal", literal(&comment)),
            ("clock_tick", format!("({micros} {tick_arithmetic}")),
            ("tick_arithmetic", tick_arithmetic),
            ("epoch_micros", plan.epoch_micros.to_string()),
            ("lock_class", LOCK_CLASS.to_string()),
            ("per_tick", per_tick.to_string()),
            ("sequence_mask", (per_tick - 1).to_string()),
            ("last_tick", plan.last_tick.to_string()),
            ("last_position", (plan.last_tick * per_tick + (per_tick - 1)).to_string()),
            ("drift", plan.drift.to_string()),
            ("max_lead", plan.max_lead.to_string()),
            ("max_wait_millis", plan.max_wait_millis.to_string()),
            ("id_expression", plan.id_expression),
        ])
    }

    /// Returns the source fragments by which the script recognises the predecessor's function.
    fn predecessor_arithmetic(&self) -> Option<String> {
        // If this fails, the predecessor cannot have had a function.
        let plan = Arithmetic::compute(&Self::new(self.predecessor?, 0)).ok()?;
        Some(format!("{}; {};", plan.tick_arithmetic(), plan.id_expression))
    }

    /// The SQL term that starts a tick at a random sequence number, unless the previous tick was nearly full.
    fn spread_offset(&self, per_tick: u64) -> Result<String, SqlError> {
        if !self.spread {
            return Ok(String::new());
        }

        let count = self.scheme.spread_offsets().map_err(SqlError::Spread)?;
        let random = format!("pg_catalog.floor(pg_catalog.random() * {count})::bigint");
        Ok(format!(" + CASE WHEN last >= tick * {per_tick} - {count} THEN 0 ELSE {random} END"))
    }

    /// The quoted name of the function or of one of its sequences.
    fn object(&self, suffix: &str) -> Result<String, SqlError> {
        let scheme = self.scheme.name.as_str().replace('-', "_");
        let name = format!("idgen_{scheme}_{}{suffix}", self.node);
        Ok(format!("{}.{}", identifier(&self.schema)?, identifier(&name)?))
    }
}

/// The numbers in the script. All of them fit a BIGINT.
struct Arithmetic {
    per_tick: u64,
    last_tick: u64,
    drift: u64,
    /// If ids are more than this many ticks ahead of the clock, the function fails at once, because
    /// the clock cannot catch up within the allowed wait.
    max_lead: u64,
    max_wait_millis: i64,
    epoch_micros: i64,
    tick_micros: u64,
    /// The SQL expression that makes an id from the script's variable `claimed`, which holds a
    /// position (tick and sequence as one integer).
    id_expression: String,
}

impl Arithmetic {
    /// The end of the SQL expression that turns microseconds since 1970 into a tick.
    fn tick_arithmetic(&self) -> String {
        format!("- ({})) / {}", self.epoch_micros, self.tick_micros)
    }

    fn compute(function: &Postgres) -> Result<Self, SqlError> {
        let Scheme { name, layout, timebase, .. } = function.scheme;
        let base = timebase.ok_or(SqlError::NoTime { scheme: name })?;
        if layout.width() != 64 || !layout.is_positional() {
            return Err(SqlError::NotPositional { scheme: name });
        }

        let scattered = SqlError::Scattered { scheme: name };
        only_field(layout.fields(), Kind::Tick).flatten().ok_or(scattered.clone())?;
        let sequence = only_field(layout.fields(), Kind::Sequence).ok_or(scattered)?;

        let negative = SqlError::Negative { scheme: name };
        let signed = |tick, sequence| {
            let parts = Parts { tick, node: function.node, sequence, ..Parts::default() };
            i64::try_from(function.scheme.pack(parts)?).map_err(|_| negative.clone())
        };

        // The script computes an id by multiplying the tick and the sequence number by constants.
        // Find these constants by packing sample ids, so that this code need not repeat the
        // layout's bit shifts.
        let node = signed(0, 0)?;
        let tick_weight = signed(1, 0)? - node;

        // The script stores each position (`tick * per_tick + sequence`) in the database as a
        // BIGINT, so every position must fit that type.
        let per_tick = match sequence {
            Some(field) => field.max().checked_add(1).ok_or(negative.clone())?,
            None => 1,
        };
        let last_time = function.scheme.capacity().last_signed.ok_or(negative.clone())?;
        let last_tick = base.tick_at(last_time).map_err(|_| negative.clone())?;
        let positions = (u128::from(last_tick) + 1) * u128::from(per_tick);
        if positions - 1 > i64::MAX.unsigned_abs().into() || i64::try_from(per_tick).is_err() {
            return Err(negative);
        }

        let mut id_expression = format!("{node} + (claimed / {per_tick}) * {tick_weight}");
        if sequence.is_some() {
            id_expression += &match signed(0, 1)? - node {
                1 => format!(" + claimed % {per_tick}"),
                weight => format!(" + (claimed % {per_tick}) * {weight}"),
            };
        }

        let (epoch_micros, tick_micros) = micros(name, &base)?;
        let max_wait = function.max_wait.max(base.tick() * 2);
        let drift = base.ticks_in(function.max_drift).min(last_tick);
        Ok(Self {
            per_tick,
            last_tick,
            drift,
            max_lead: drift.saturating_add(base.ticks_in(max_wait)).min(last_tick),
            max_wait_millis: i64::try_from(max_wait.as_millis()).unwrap_or(i64::MAX),
            epoch_micros,
            tick_micros,
            id_expression,
        })
    }
}

/// Finds the only field of this kind. Returns `Some(None)` if there is no such field, and `None` if
/// there are several.
pub(super) fn only_field(fields: &[Field], kind: Kind) -> Option<Option<&Field>> {
    let mut found = fields.iter().filter(|field| field.kind() == kind);
    let first = found.next();
    found.next().is_none().then_some(first)
}

/// Epoch and tick length in microseconds, which is PostgreSQL's resolution.
pub(super) fn micros(scheme: Name, base: &Timebase) -> Result<(i64, u64), SqlError> {
    let epoch = base.epoch().as_nanos();
    let tick = base.tick_nanos();
    if epoch % 1_000 != 0 || !tick.is_multiple_of(1_000) {
        return Err(SqlError::TooFine { scheme });
    }

    let epoch = i64::try_from(epoch / 1_000).map_err(|_| SqlError::TooFine { scheme })?;
    Ok((epoch, tick / 1_000))
}
