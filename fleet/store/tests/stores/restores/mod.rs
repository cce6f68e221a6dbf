//! Tests that a client notices when a server comes back with its records but without its latest
//! writes, and that routine work raises no alarm.

mod copies;
mod mysql;
mod postgres;
mod redis;
mod verdicts;

use std::sync::Arc;

use idgen_lease::Wanted;
use idgen_range::{Error, Loss, Options, SequenceStore, Sequences};
use idgen_rig::shell;
use idgen_store::RemoteStore;

use crate::server::sql;
use crate::{apart, ask, declared, node, now, take};

/// A server with idgen's records, and a sequence `orders`.
struct Shop {
    address: String,
}

impl Shop {
    fn open(address: &str) -> Self {
        let shop = Self { address: address.into() };
        declared(shop.store());
        shop.sequences().create("orders", 1).unwrap();
        shop
    }

    /// A client that remembers nothing, as in a process that has just started.
    fn store(&self) -> RemoteStore {
        apart(&self.address)
    }

    fn sequences(&self) -> Sequences {
        Sequences::new(Arc::new(self.store()), Options::new())
    }

    fn next(&self) -> Result<u64, Error> {
        self.sequences().take_unbuffered("orders", 1).map(|run| run.first)
    }

    /// Why `orders` is stopped.
    fn loss(&self) -> Option<Loss> {
        match self.sequences().list().unwrap().pop()?.error {
            Some(Error::Stopped { loss, .. }) => Some(loss),
            _ => None,
        }
    }

    /// The token is all that released programs know of the server's identity.
    fn token(&self) -> Option<String> {
        sql(&self.address, "SELECT CONCAT(token) FROM idgen_server").pop()
    }

    /// Checks that the event neither stops the sequence nor changes the token.
    #[track_caller]
    fn continues_after(&self, what: &str, event: impl FnOnce()) {
        let (before, token) = (self.next().unwrap(), self.token());
        event();
        assert_eq!(self.next().map_err(|it| it.to_string()), Ok(before + 1), "{what}");
        assert_eq!(self.token(), token, "{what}");
    }

    /// Checks that a new process refuses numbers, waits for lost windows, and tells released
    /// programs. Then does what an operator would do.
    #[track_caller]
    fn has_noticed(&self, what: &str, loss: Loss) {
        let token = self.token();
        assert!(token.is_some(), "{what}: the token must survive, or the test shows nothing");
        assert_eq!(self.loss(), Some(loss), "{what}");
        assert_eq!(self.token(), token, "{what}: a read must not write");
        let next = self.sequences().open("orders").and_then(|orders| orders.take(1));
        assert!(matches!(next, Err(Error::Stopped { .. })), "{what}: {next:?}");
        assert_ne!(self.token(), token, "{what}");
        assert_eq!(self.loss(), Some(loss), "{what}: with a new token");
        let before = now();
        let begins = take(&self.store(), Wanted::Any { bits: 0 }).begins();
        assert!(begins > before + 10_000, "{what}: windows begin at {begins}, it was {before}");
        self.sequences().set_next("orders", 1_000_000 + before % 1_000_000_000 * 100).unwrap();
        self.next().unwrap();
    }

    /// Checks that a restore between a client's read and its write fails the write. The records
    /// are the same before and after, so only the evidence can tell. The shop must be unused.
    fn refuses_writes_across(&self, restore: impl Fn()) {
        let (holder, writer) = (self.store(), self.store());
        let mut hold = take(&holder, Wanted::This(node(7)));
        hold.grant(ask()).unwrap();
        writer.replace(&writer.read("other").unwrap(), "first").unwrap();
        let read = writer.read("other").unwrap();
        restore();
        let token = self.token();
        assert!(!writer.replace(&read, "second").unwrap());
        // The other client may have replaced the token. Let the holder find out by itself.
        sql(&self.address, &format!("UPDATE idgen_server SET token = {}", token.unwrap()));
        let before = now();
        if let Ok(window) = hold.grant(ask()) {
            assert!(window.start() > before + 10_000, "{window:?} at {before}");
        }
    }
}
