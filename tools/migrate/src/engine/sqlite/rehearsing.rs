//! The queries of a rehearsal.

use crate::Error;
use crate::engine::rehearsing::{Blocking, Rehearsing};
use crate::session::Session;

pub(super) const QUERIES: Rehearsing = Rehearsing {
    is_replica: "SELECT 0",
    // A renamed column comes back in quotes, so the texts are compared without them.
    objects: "
SELECT type || ' ' || name, replace(replace(replace(replace(sql, '\"', ''), '`', ''), '[', ''), ']', '')
    FROM sqlite_schema WHERE type IN ('view', 'trigger');
SELECT 'options of ' || name, type || iif(wr, ' WITHOUT ROWID', '') || iif(strict, ' STRICT', '')
    FROM pragma_table_list WHERE schema = 'main' AND name NOT GLOB 'sqlite_*';
SELECT 'index ' || i.name, t.name || iif(i.\"unique\", ' UNIQUE', '') || iif(partial, ' partial', '') || ' ('
    || (SELECT group_concat(coalesce(name, 'expression') || iif(desc, ' DESC', '') || iif(coll = 'BINARY', '', ' ' || coll), ', ')
        FROM pragma_index_xinfo(i.name) WHERE key) || ')'
    FROM sqlite_schema t, pragma_index_list(t.name) i WHERE t.type = 'table' AND origin = 'c'",
    questions: "
SELECT 'view ' || name, printf('SELECT * FROM \"%w\"', name), 0 FROM sqlite_schema WHERE type = 'view' ORDER BY 1",
    blocking: |session, _| Box::pin(blocking(session)),
};

const BLOCKING: &str = "
SELECT type || ' ' || name, printf('DROP %s \"%w\"', type, name), sql FROM sqlite_schema
WHERE type IN ('view', 'trigger') AND name NOT GLOB 'idgen_migrate_*' ORDER BY type DESC, rowid";

async fn blocking(session: &mut Session) -> Result<Vec<Blocking>, Error> {
    let mut found = Vec::new();
    for row in session.rows(BLOCKING, &[]).await? {
        found.push(Blocking { what: row.text(0)?, drop: row.text(1)?, create: row.text(2)? });
    }
    Ok(found)
}
