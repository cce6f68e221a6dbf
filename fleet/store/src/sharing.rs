//! Gives all handles of a store in one process the same client, and so the same connection.

use core::time::Duration;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

use idgen_connect::Address;
use idgen_core::clock::{Clock, SystemClock};
use idgen_core::environment::Environment;
use idgen_fork::IgnorePoison;
use idgen_lease::PerProcess;

use crate::client::{Fault, StoreClient};
use crate::request::LastSuccess;
use crate::runtime;

/// Creates a client for an address. The calling thread must have entered the async runtime.
pub(crate) type Connect = dyn Fn(&Address) -> Result<Arc<dyn StoreClient>, Fault> + Send + Sync;

/// The minimum interval between two checks of whether the server is a replica.
const ROLE_EVERY: Duration = Duration::from_secs(1);

/// How long the last message of a connection may take. The server does not answer it.
const QUIT_WITHIN: Duration = Duration::from_millis(100);

/// The clients that this process uses. A connection ends with the last handle of its store.
static CLIENTS: PerProcess<Mutex<Clients>> = PerProcess::new();

type Clients = Vec<(Key, Weak<SharedClient>)>;

/// Everything that determines a connection's server and login. Equal keys share a client.
#[derive(PartialEq, Eq)]
struct Key {
    place: String,
    label: String,
    /// The password's file, or else the URL with the password.
    login: String,
    environment: Environment,
}

impl Key {
    /// Returns `None` for a program's pool and for SQLite. Equal addresses of those can mean
    /// different databases, as after a change of the working directory.
    fn of(address: &Address) -> Option<Self> {
        let url = address.url();
        if url.is_empty() || url.starts_with("sqlite:") {
            return None;
        }

        Some(Self {
            place: address.place(),
            label: address.label(),
            login: address.options.password_file.clone().unwrap_or_else(|| url.into()),
            environment: address.environment.clone(),
        })
    }
}

/// The client of one store. It is made at the first request, and again if a secret has changed.
#[derive(Default)]
pub(crate) struct SharedClient {
    connected: Mutex<Option<Connected>>,
    pub(crate) last_success: Arc<LastSuccess>,
    /// When the server was last asked for its role, by the monotonic clock.
    role_asked: Mutex<Option<Duration>>,
    /// When the server last showed settings that lose no write, by the same clock.
    pub(crate) found_safe: Mutex<Option<Duration>>,
}

/// A client, with the secrets from which it was made.
struct Connected {
    client: Arc<dyn StoreClient>,
    address: Address,
    secrets: Vec<Vec<u8>>,
    /// A failed request ends its connection, and the next one may need a rotated secret.
    has_failed: bool,
}

impl SharedClient {
    /// The client for a new handle with this address.
    pub(crate) fn for_address(address: &Address) -> Arc<Self> {
        let Some(key) = Key::of(address) else { return Arc::default() };
        let mut clients = CLIENTS.here().lock().ignore_poison();
        clients.retain(|(_, client)| client.strong_count() > 0);

        for (existing_key, existing) in clients.iter() {
            if *existing_key == key
                && let Some(existing) = existing.upgrade()
            {
                // A new handle examines the server again, as a new process would.
                if let Some(connected) = &*existing.connected() {
                    connected.client.clear_cache();
                }
                return existing;
            }
        }

        let new = Arc::default();
        clients.push((key, Arc::downgrade(&new)));
        new
    }

    /// Returns the client. After a failed request, replaces it if a password or certificate has changed.
    pub(crate) fn get(
        &self,
        address: &Address,
        connect: &Connect,
    ) -> Result<Arc<dyn StoreClient>, Fault> {
        let mut connected = self.connected();
        if let Some(old) = connected.as_ref().filter(|old| !old.has_failed) {
            return Ok(Arc::clone(&old.client));
        }

        // This is the first request, or the last one has failed. Read the secrets' files again.
        let address = connected.as_ref().map_or(address, |old| &old.address).reread();
        let secrets = address.secrets();
        let _entered = runtime::enter()?;
        let client = match &*connected {
            Some(old) if old.secrets == secrets => Arc::clone(&old.client),
            Some(old) => {
                let new = connect(&address)?;
                new.inherit(&*old.client);
                new
            }
            None => connect(&address)?,
        };

        let new = connected.insert(Connected { client, address, secrets, has_failed: false });
        Ok(Arc::clone(&new.client))
    }

    /// Limits how often the server is asked whether it is a replica. Returns `true`, and notes the
    /// time, if the caller may ask now.
    pub(crate) fn claim_role_check(&self) -> bool {
        let mut asked = self.role_asked.lock().ignore_poison();
        let now = SystemClock.monotonic();
        let is_due = asked.is_none_or(|asked| now >= asked + ROLE_EVERY);
        if is_due {
            *asked = Some(now);
        }
        is_due
    }

    pub(crate) fn note_failure(&self) {
        if let Some(connected) = &mut *self.connected() {
            connected.has_failed = true;
        }
    }

    /// Removes the current password from an error. It may have been rotated since `address` was
    /// read, so `address` is used only if there is no client yet.
    pub(crate) fn without_password(&self, address: &Address, fault: Fault) -> Fault {
        match &*self.connected() {
            Some(connected) => connected.address.without_password(fault),
            None => address.without_password(fault),
        }
    }

    /// Ends an idle connection in the way that its server expects. A later request opens another.
    fn quit(&self) {
        let client = self.connected().as_ref().map(|connected| Arc::clone(&connected.client));
        if let Some(request) = client.and_then(StoreClient::quit) {
            // The connection ends either way.
            _ = runtime::wait_for(QUIT_WITHIN, request);
        }
    }

    fn connected(&self) -> MutexGuard<'_, Option<Connected>> {
        self.connected.lock().ignore_poison()
    }
}

impl Drop for SharedClient {
    fn drop(&mut self) {
        self.quit();
    }
}

/// Ends the idle connections of all stores, for a process that exits without dropping its handles.
#[doc(hidden)]
pub fn quit_idle_connections() {
    let clients = CLIENTS.here().lock().ignore_poison();
    let in_use: Vec<_> = clients.iter().filter_map(|(_, client)| client.upgrade()).collect();
    drop(clients);
    in_use.iter().for_each(|client| client.quit());
}
