//! The queries of a rehearsal.

use crate::engine::rehearsing::Rehearsing;

pub(super) const QUERIES: Rehearsing = Rehearsing {
    is_replica: "SELECT 0",
    objects: "SELECT type || ' ' || name, tbl_name FROM sqlite_schema WHERE sql IS NOT NULL",
    questions: "
SELECT 'view ' || name, printf('SELECT * FROM \"%w\"', name), 0 FROM sqlite_schema WHERE type = 'view' ORDER BY 1",
    blocking: Some("
SELECT type || ' ' || name, printf('DROP %s \"%w\"', type, name), sql FROM sqlite_schema
WHERE type IN ('view', 'trigger') AND name NOT GLOB 'idgen_migrate_*' ORDER BY type DESC, rowid"),
};
