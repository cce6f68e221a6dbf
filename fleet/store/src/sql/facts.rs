//! Collects the facts that reveal data loss on a SQL server, skipping those that it refuses to
//! show.
//!
//! A *fact* is a value that a restore or a failover changes, and a *probe* is the SQL that reads
//! it. A *guard* is a fact that every later statement checks again. The *token* is the random number
//! in the table `PREFIX_server`. The module `evidence` explains them all.

use super::engine::NO_VALUES;
use super::evidence::{EVIDENCE_NOTE, Evidence, Probe, Purpose, TOKEN};
use super::{Engine, Row, Value, is_missing_table};

/// The facts and the stored evidence, as one statement saw them.
#[derive(Default)]
pub(super) struct Facts {
    /// The server's description of itself, in lower case.
    pub(super) product: String,
    /// The probes that the server allows.
    pub(super) probes: Vec<Probe>,
    /// The facts as they are now.
    pub(super) live: Evidence,
    /// The text of the evidence that a client has recorded earlier, if there is any.
    pub(super) note: Option<String>,
    /// An SQL condition that holds until a fact changes.
    pub(super) unchanged_condition: String,
    /// The same without the token, for a write of the token's table. MySQL rejects a subquery on the
    /// table that a statement writes (error 1093).
    pub(super) same_server_condition: String,
    /// Whether the facts were left unread, because of [`must_skip_token`].
    pub(super) must_skip_token: bool,
}

/// What a client must know before it chooses its probes. The fields are those of [`Facts`].
struct ServerInfo {
    product: String,
    must_skip_token: bool,
}

impl Facts {
    /// Reads all facts in one statement. If the server refuses that, finds the probes that it
    /// allows.
    pub(super) async fn collect<DB: Engine>(
        connection: &mut DB::Connection,
        prefix: &str,
    ) -> sqlx::Result<Self> {
        let ServerInfo { product, must_skip_token } = server_info::<DB>(connection, prefix).await?;
        let probes = DB::probes(prefix, &product);
        let mut facts = Self {
            product,
            must_skip_token,
            unchanged_condition: "1 = 1".into(),
            same_server_condition: "1 = 1".into(),
            ..Self::default()
        };
        if probes.is_empty() || facts.must_skip_token {
            return Ok(facts);
        }

        let token = Probe::new(
            TOKEN,
            Purpose::RecordAndGuard,
            format!("(SELECT token FROM {prefix}_server)"),
        );
        facts.probes = probes.iter().cloned().chain([token.clone()]).collect();
        match facts.run_probes::<DB>(connection, prefix).await {
            Ok(()) => return Ok(facts),
            Err(error) if is_unsupported_or_denied(&error) => {}
            Err(error) => return Err(error),
        }

        // Managed services lack or forbid some functions. Try each probe alone, and keep those that
        // work.
        facts.probes = vec![token];
        for probe in probes {
            if is_allowed::<DB>(connection, &probe).await? {
                facts.probes.push(probe);
            }
        }
        facts.run_probes::<DB>(connection, prefix).await?;
        Ok(facts)
    }

    /// Runs `self.probes` in one round trip, and fills in the facts.
    async fn run_probes<DB: Engine>(
        &mut self,
        connection: &mut DB::Connection,
        prefix: &str,
    ) -> sqlx::Result<()> {
        // One `SELECT` returns the stored evidence, and then each fact as a string. A probe that is a
        // `SHOW` statement follows separately.
        let (show_probes, select_probes): (Vec<_>, Vec<_>) =
            self.probes.iter().partition(|probe| probe.purpose == Purpose::Show);
        let columns: Vec<_> =
            select_probes.iter().map(|probe| format!("CONCAT({})", probe.sql)).collect();
        let sql = format!(
            "SELECT (SELECT realm FROM {prefix}_namespaces WHERE namespace = '{EVIDENCE_NOTE}'), {}",
            columns.join(", ")
        );
        let mut batch = vec![(sql.as_str(), NO_VALUES)];
        batch.extend(show_probes.iter().map(|probe| (probe.sql.as_str(), NO_VALUES)));

        let mut results = DB::batch(connection, &batch).await?.into_iter();
        let Row(values) = results.next().and_then(|mut rows| rows.pop()).unwrap_or_default();
        let mut values = values.iter();
        self.note = values.next().and_then(Value::text).map(Into::into);

        let mut conditions = Vec::new();
        let mut server_conditions = vec!["1 = 1".to_owned()];
        for (probe, column) in select_probes.iter().zip(&columns) {
            let value = values.next().and_then(Value::text).unwrap_or_default();

            // The value becomes a literal in SQL and a word of the evidence, so skip an unsafe one.
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
            if !value.chars().all(is_plain) {
                continue;
            }

            if !value.is_empty() {
                self.live.set(probe.fact, value);
            }
            if probe.is_guard() {
                let condition = format!("COALESCE({column}, '') = '{value}'");
                if probe.fact != TOKEN {
                    server_conditions.push(condition.clone());
                }
                conditions.push(condition);
            }
        }
        self.unchanged_condition = conditions.join(" AND ");
        self.same_server_condition = server_conditions.join(" AND ");

        for (probe, rows) in show_probes.into_iter().zip(results) {
            if let Some([_name, Some(value)]) = rows.first().map(Row::texts) {
                self.live.set(probe.fact, value);
            }
        }
        Ok(())
    }
}

/// Runs one probe alone, to see whether the server supports and permits it.
async fn is_allowed<DB: Engine>(
    connection: &mut DB::Connection,
    probe: &Probe,
) -> sqlx::Result<bool> {
    let sql = match probe.purpose {
        Purpose::Show => probe.sql.clone(),
        _ => format!("SELECT CONCAT({})", probe.sql),
    };
    match DB::rows(connection, &sql, &[]).await {
        Ok(_) => Ok(true),
        Err(error) if is_unsupported_or_denied(&error) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Whether the client must not open the token's table, because this is a replica on which that
/// would log a write. See `EvidenceSource::unsafe_token_read_query`.
pub(super) async fn must_skip_token<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> sqlx::Result<bool> {
    let Some(sql) = DB::unsafe_token_read_query(prefix) else { return Ok(false) };
    match DB::rows(connection, &sql, &[]).await {
        Err(error) if is_unsupported_or_denied(&error) => Ok(false),
        rows => Ok(!rows?.is_empty()),
    }
}

/// Returns the server's description of itself, in lower case.
pub(super) async fn product<DB: Engine>(connection: &mut DB::Connection) -> sqlx::Result<String> {
    let all: Vec<_> = DB::PRODUCT.iter().map(|&sql| (sql, NO_VALUES)).collect();
    Ok(description(&DB::batch(connection, &all).await?))
}

/// Returns the results of [`product`] and [`must_skip_token`], if possible in one round trip.
async fn server_info<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> sqlx::Result<ServerInfo> {
    if let Some(replica_query) = DB::unsafe_token_read_query(prefix) {
        let mut batch: Vec<_> = DB::PRODUCT.iter().map(|&sql| (sql, NO_VALUES)).collect();
        batch.push((&replica_query, NO_VALUES));

        match DB::batch(connection, &batch).await {
            Ok(mut results) => {
                let must_skip_token = results.pop().is_some_and(|rows| !rows.is_empty());
                return Ok(ServerInfo { product: description(&results), must_skip_token });
            }
            // Ask for the product alone.
            Err(error) if is_unsupported_or_denied(&error) => {}
            Err(error) => return Err(error),
        }
    }

    Ok(ServerInfo { product: product::<DB>(connection).await?, must_skip_token: false })
}

fn description(results: &[Vec<Row>]) -> String {
    let parts = results.iter().filter_map(|rows| rows.first()?.text(0));
    parts.collect::<String>().to_ascii_lowercase()
}

/// Whether the server lacks or forbids something that a statement uses. Temporary errors, such as
/// a shutdown or a cancelled query, must not count: the client would go on with less evidence.
pub(super) fn is_unsupported_or_denied(error: &sqlx::Error) -> bool {
    let is_missing = is_missing_table(error);
    let Some(error) = error.as_database_error() else { return false };
    let code = error.code().unwrap_or_default();

    // These SQLSTATEs mean: unknown or forbidden, unsupported, wrong state, internal, and general.
    let is_lasting =
        ["42", "0A", "55000", "XX000", "HY000"].iter().any(|start| code.starts_with(start));
    // If one of idgen's tables is missing, the caller must get that error and create it. MySQL uses
    // the same code for its system table `global_status`, which only one probe needs.
    let lacks_our_table = is_missing && !error.message().contains("global_status");
    is_lasting && !lacks_our_table
}
