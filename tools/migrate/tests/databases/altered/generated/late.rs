//! A client that commits after the last gate, and before a step of the last phase takes its lock.

use std::sync::{Arc, Mutex};

use idgen_migrate::Failpoints;
use idgen_migrate::session::Session;
use idgen_testkit::SplitMix64;

use super::app::App;
use super::model::{Table, on_old};
use super::pick;
use crate::triggers::{before_step, lose};

#[derive(Clone, Debug)]
pub(super) struct LateWriter {
    /// How many steps it lets pass.
    step: usize,
    /// The table that loses its triggers just before the writes.
    unwatched: Option<&'static str>,
    writes: Vec<String>,
}

pub(super) struct AtWork {
    pub(super) failpoints: Failpoints,
    committed: Arc<Mutex<Vec<String>>>,
}

impl LateWriter {
    pub(super) fn random(tables: &[&Table], random: &mut SplitMix64) -> Self {
        let table = pick(random, &tables[1..]);
        let writes = vec![
            tables[0].insert(20),
            table.insert(20),
            on_old(&format!("UPDATE {} SET {} = 20 WHERE k = 1", table.name, table.ids().name)),
            "UPDATE users SET k = 21 WHERE k = 20".into(),
            format!("DELETE FROM {} WHERE k = 2", table.name),
        ];
        let unwatched = pick(random, &[None, None, Some("users"), Some(table.name)]);
        Self { step: pick(random, &[0, 0, 0, 1, 1, 2, 4, 7]), unwatched, writes }
    }

    pub(super) fn at_work(&self, app: &App) -> AtWork {
        let committed = Arc::<Mutex<Vec<String>>>::default();
        let (writer, log) = (self.clone(), Arc::clone(&committed));
        let failpoints = before_step(&app.trial, self.step, async move |session: &mut Session| {
            if let Some(table) = writer.unwatched {
                lose(session, table, "drop", None).await;
            }
            // A write by an old id may fail, once the last phase has begun.
            for write in &writer.writes {
                if session.run(write).await.is_ok() {
                    log.lock().unwrap().push(write.clone());
                }
            }
        });
        AtWork { failpoints, committed }
    }
}

impl AtWork {
    pub(super) fn committed(&self) -> Vec<String> {
        self.committed.lock().unwrap().clone()
    }
}
