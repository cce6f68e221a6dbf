//! Reads the facts of the evidence from a server, as far as the server allows.
//!
//! A *fact* is a value that a restore or a failover changes, and a *probe* is the SQL that reads
//! it. The module `evidence` explains both.

use super::evidence::{Evidence, NOTE, Probe, Purpose, TOKEN};
use super::{Engine, Row, is_missing_table};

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
    pub(super) is_unchanged: String,
    /// Whether the facts were left unread, because of [`hides_token`].
    pub(super) hides_token: bool,
}

impl Facts {
    /// Reads all facts in one statement. If the server refuses that, finds the probes that it
    /// allows.
    pub(super) async fn take<DB: Engine>(
        connection: &mut DB::Connection,
        prefix: &str,
    ) -> sqlx::Result<Self> {
        let mut facts = Self { is_unchanged: "1 = 1".into(), ..Self::default() };
        (facts.product, facts.hides_token) = introduction::<DB>(connection, prefix).await?;
        let mut probes = DB::probes(prefix, &facts.product);
        if probes.is_empty() || facts.hides_token {
            return Ok(facts);
        }
        let token =
            Probe::new(TOKEN, Purpose::Both, format!("(SELECT token FROM {prefix}_server)"));
        facts.probes = probes.iter().cloned().chain([token.clone()]).collect();
        match facts.read::<DB>(connection, prefix).await {
            Err(error) if is_unavailable(&error) => {}
            result => return result.map(|()| facts),
        }
        // Managed services lack or forbid some functions. Go on with the others.
        facts.probes = vec![token];
        while let Some(probe) = probes.pop() {
            let sql = match probe.purpose {
                Purpose::Show => probe.sql.clone(),
                _ => format!("SELECT CONCAT({})", probe.sql),
            };
            match DB::rows(connection, &sql, &[]).await {
                Err(error) if is_unavailable(&error) => {}
                result => result.map(|_| facts.probes.push(probe))?,
            }
        }
        facts.read::<DB>(connection, prefix).await?;
        Ok(facts)
    }

    async fn read<DB: Engine>(
        &mut self,
        connection: &mut DB::Connection,
        prefix: &str,
    ) -> sqlx::Result<()> {
        let (shown, selected): (Vec<_>, Vec<_>) =
            self.probes.iter().partition(|probe| probe.purpose == Purpose::Show);
        let columns: Vec<_> = selected.iter().map(|it| format!("CONCAT({})", it.sql)).collect();
        let sql = format!(
            "SELECT (SELECT realm FROM {prefix}_namespaces WHERE namespace = '{NOTE}'), {}",
            columns.join(", ")
        );
        let all = [&sql].into_iter().chain(shown.iter().map(|probe| &probe.sql));
        let all: Vec<_> = all.map(|sql| (sql.as_str(), &[][..])).collect();
        let mut results = DB::batch(connection, &all).await?.into_iter();
        let row = results.next().and_then(|mut rows| rows.pop()).unwrap_or(Row(Vec::new()));
        self.note = row.text(0).map(Into::into);
        let mut conditions = Vec::new();
        for (i, (probe, column)) in selected.iter().zip(&columns).enumerate() {
            // The value becomes a literal in SQL and a word of the evidence.
            let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
            let value = row.text(i + 1).unwrap_or_default();
            if !value.chars().all(is_plain) {
                continue;
            }
            if !value.is_empty() {
                self.live.set(probe.fact, value);
            }
            if probe.is_guard() {
                conditions.push(format!("COALESCE({column}, '') = '{value}'"));
            }
        }
        self.is_unchanged = conditions.join(" AND ");
        for (probe, rows) in shown.into_iter().zip(results) {
            if let Some(value) = rows.first().and_then(|row| row.text(1)) {
                self.live.set(probe.fact, value);
            }
        }
        Ok(())
    }
}

/// Whether the client must not open the token's table, because this is a replica on which that
/// would log a write. See `EvidenceSource::harms_replica`.
pub(super) async fn hides_token<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> sqlx::Result<bool> {
    let Some(sql) = DB::harms_replica(prefix) else { return Ok(false) };
    match DB::rows(connection, &sql, &[]).await {
        Err(error) if is_unavailable(&error) => Ok(false),
        rows => Ok(!rows?.is_empty()),
    }
}

/// Returns the server's description of itself, in lower case.
pub(super) async fn product<DB: Engine>(connection: &mut DB::Connection) -> sqlx::Result<String> {
    let all: Vec<_> = DB::PRODUCT.iter().map(|&sql| (sql, &[][..])).collect();
    Ok(description(&DB::batch(connection, &all).await?))
}

/// Returns the results of [`product`] and [`hides_token`], if possible in one round trip.
async fn introduction<DB: Engine>(
    connection: &mut DB::Connection,
    prefix: &str,
) -> sqlx::Result<(String, bool)> {
    if let Some(harms) = DB::harms_replica(prefix) {
        let all = DB::PRODUCT.iter().copied().chain([harms.as_str()]);
        let all: Vec<_> = all.map(|sql| (sql, &[][..])).collect();
        match DB::batch(connection, &all).await {
            Err(error) if is_unavailable(&error) => {}
            results => {
                let mut results = results?;
                let hides_token = results.pop().is_some_and(|rows| !rows.is_empty());
                return Ok((description(&results), hides_token));
            }
        }
    }
    Ok((product::<DB>(connection).await?, false))
}

fn description(results: &[Vec<Row>]) -> String {
    let parts = results.iter().filter_map(|rows| rows.first()?.text(0));
    parts.collect::<String>().to_ascii_lowercase()
}

/// Whether the server lacks or forbids something that a statement uses. Errors that pass, such as
/// a shutdown or a cancelled query, must not count: the client would go on with less evidence.
pub(super) fn is_unavailable(error: &sqlx::Error) -> bool {
    let is_missing = is_missing_table(error);
    let Some(error) = error.as_database_error() else { return false };
    let code = error.code().unwrap_or_default();
    // These SQLSTATEs mean: unknown or forbidden, unsupported, wrong state, internal, and general.
    let is_lasting = ["42", "0A", "55000", "XX000", "HY000"].iter().any(|it| code.starts_with(it));
    // MySQL reports a missing system table with the same code as one of ours.
    let is_system_table = error.message().contains("global_status");
    is_lasting && (is_system_table || !is_missing)
}
