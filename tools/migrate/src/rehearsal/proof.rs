//! Proves that a copy is not the real database under another address, and that no app uses it.

use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::time::Duration;

use crate::Error;
use crate::engine::dialect;
use crate::session::{Session, file_of};

/// How long a change may take to reach another writable node of a cluster.
const REPLICATION: Duration = Duration::from_secs(1);

/// How long a server may keep listing a client that has left.
const DISCONNECTING: Duration = Duration::from_secs(1);

/// Fails unless the addresses lead to different databases. Writes nothing through `real`.
pub(super) async fn check_apart(real: &str, copy: &str) -> Result<(), Error> {
    let refuse = |what: &str| Err(Error::Schema(what.into()));

    // Merely opening a file under a second name can damage its write-ahead log.
    let is_same = if let Some((real, copy)) = file_of(real).zip(file_of(copy)) {
        identity(&real)? == identity(&copy)?
    } else {
        let mut real = Session::connect(real).await?;
        let mut copy = Session::connect(copy).await?;
        if real.engine() != copy.engine() {
            return refuse(
                "the copy uses a different engine from the real database; rehearse on a copy of \
                 that database",
            );
        }

        let is_replica = dialect(real.engine()).facts().rehearsing.is_replica;
        if real.number(is_replica, &[]).await? + copy.number(is_replica, &[]).await? > 0 {
            return refuse(
                "one of the databases is read-only, so it may be a replica of the other; pass the \
                 real database's primary, and a copy that does not replicate from any server",
            );
        }
        is_same_on_servers(&mut real, &mut copy).await?
    };

    match is_same {
        true => {
            refuse("--on names the real database, and a rehearsal cannot be undone; make a copy")
        }
        false => Ok(()),
    }
}

/// Fails if the copy has other clients. The operator may then have exchanged the two addresses.
pub(super) async fn check_unused(copy: &str) -> Result<(), Error> {
    let mut session = Session::connect(copy).await?;
    let has_other_clients = session.sql().facts().rehearsing.has_other_clients;
    if !has_other_clients(&mut session).await? {
        return Ok(());
    }

    // The client that has made the copy may still be disconnecting.
    tokio::time::sleep(DISCONNECTING).await;
    if !has_other_clients(&mut session).await? {
        return Ok(());
    }
    Err(Error::Schema(
        "the database of --on has other clients, so it may be the real one, and a rehearsal cannot \
         be undone; check that the two addresses are not exchanged, and disconnect from the copy"
            .into(),
    ))
}

/// Whether two sessions are connected to the same database. There are two tests:
///
/// - Both sessions try to take the same named lock. In one database, only one can get it.
/// - The nodes of a cluster share no locks. So an empty table is created in the copy, and must not
///   appear in the real database.
async fn is_same_on_servers(real: &mut Session, copy: &mut Session) -> Result<bool, Error> {
    // A random name, so that no other client has this lock or this table.
    let name = format!("idgen_migrate_rehearsal_{:x}", RandomState::new().hash_one(0));
    if real.try_lock_or_get_holder(&name).await?.is_some()
        || copy.try_lock_or_get_holder(&name).await?.is_some()
    {
        return Ok(true);
    }

    copy.run(&format!("CREATE TABLE {name} (n INT PRIMARY KEY)")).await?;
    tokio::time::sleep(REPLICATION).await;
    let seen = real.run(&format!("SELECT n FROM {name}")).await;
    copy.run(&format!("DROP TABLE {name}")).await?;

    match seen {
        Err(error) if error.is_no_table() => Ok(false),
        seen => seen.map(|()| true),
    }
}

/// Returns a value that is equal for all links to a file.
fn identity(path: &Path) -> Result<impl Eq, Error> {
    // On Unix, closing another descriptor of the file would release SQLite's locks.
    #[cfg(unix)]
    let found = std::fs::metadata(path).map(|file| {
        use std::os::unix::fs::MetadataExt as _;
        (file.dev(), file.ino())
    });
    #[cfg(not(unix))]
    let found = same_file::Handle::from_path(path);
    found.map_err(|error| Error::database(format!("cannot read {}", path.display()))(error.into()))
}
