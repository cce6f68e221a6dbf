//! The queries of a rehearsal.

use crate::Error;
use crate::engine::rehearsing::{Blocking, Rehearsing};
use crate::session::Session;

pub(super) const QUERIES: Rehearsing = Rehearsing {
    is_replica: "SELECT 0",
    has_other_clients: |session| Box::pin(has_other_clients(session)),
    database_name: "SELECT file FROM pragma_database_list WHERE name = 'main'",
    // A renamed column comes back in quotes, so the strings are compared without them.
    objects: "
SELECT type || ' ' || name AS what, NULL AS owning_column,
    replace(replace(replace(replace(sql, '\"', ''), '`', ''), '[', ''), ']', '') AS definition
    FROM sqlite_schema WHERE type IN ('view', 'trigger');
SELECT 'options of ' || name AS what, NULL AS owning_column,
    type || iif(wr, ' WITHOUT ROWID', '') || iif(strict, ' STRICT', '') AS definition
    FROM pragma_table_list WHERE schema = 'main' AND name NOT GLOB 'sqlite_*';
SELECT 'index ' || i.name AS what, NULL AS owning_column,
    t.name || iif(i.\"unique\", ' UNIQUE', '') || iif(partial, ' partial', '') || ' ('
    || (SELECT group_concat(coalesce(name, 'expression') || iif(desc, ' DESC', '') || iif(coll = 'BINARY', '', ' ' || coll), ', ')
        FROM pragma_index_xinfo(i.name) WHERE key) || ')' AS definition
    FROM sqlite_schema t, pragma_index_list(t.name) i WHERE t.type = 'table' AND origin = 'c'",
    callables: "
SELECT 'view ' || name AS what, printf('SELECT * FROM \"%w\"', name) AS call_sql, 0 AS argument_count
    FROM sqlite_schema WHERE type = 'view' ORDER BY 1",
    blocking: |session, _| Box::pin(blocking(session)),
};

/// In WAL mode, each client that has read the database holds a shared lock until it closes the file.
/// In the other modes, only a transaction shows a client.
async fn has_other_clients(session: &mut Session) -> Result<bool, Error> {
    let locked = session.run("PRAGMA locking_mode = EXCLUSIVE; BEGIN EXCLUSIVE; COMMIT").await;
    // The exclusive lock ends with the first read in the normal mode.
    session.run("PRAGMA locking_mode = NORMAL; SELECT count(*) FROM sqlite_schema").await?;
    match locked {
        Err(error) if error.is_lock_timeout() => Ok(true),
        locked => locked.map(|()| false),
    }
}

const BLOCKING: &str = "
SELECT type || ' ' || name AS what, printf('DROP %s \"%w\"', type, name) AS \"drop\", sql AS \"create\" FROM sqlite_schema
WHERE type IN ('view', 'trigger') AND name NOT GLOB 'idgen_migrate_*' ORDER BY type DESC, rowid";

async fn blocking(session: &mut Session) -> Result<Vec<Blocking>, Error> {
    session.rows_as(BLOCKING, &[]).await
}
