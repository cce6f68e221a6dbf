//! The handle that generates ids.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use idgen_binding::{Error, Ids, Options, Pending, batch_size, guard};
use napi::Env;
use napi::bindgen_prelude::{BigInt, Object};
use napi_derive::napi;

use crate::background::promise;
use crate::next::Next;
use crate::scheme::NativeScheme;
use crate::slot::Slot;
use crate::value::{Code, Id, Variables, rejection, throwing, unsigned};

#[napi]
pub struct NativeIds {
    slot: Rc<Slot<Ids>>,
    is_bigint: bool,
}

#[napi(object, object_from_js = false)]
pub struct Health {
    pub state: &'static str,
    pub message: String,
    pub node: Option<u128>,
    pub reserve: Option<f64>,
}

#[napi(object, object_to_js = false)]
pub struct Settings {
    pub store: Option<String>,
    pub node: Option<BigInt>,
    pub max_wait: Option<u32>,
    pub spread: bool,
    pub declines_reserve: bool,
    pub is_bigint: bool,
    /// Handles with the same key are one handle.
    pub key: Option<String>,
}

#[napi(catch_unwind)]
pub fn open_ids(
    env: &Env,
    scheme: String,
    settings: Settings,
    variables: Variables,
) -> napi::Result<Object<'_>> {
    let Settings { store, node, max_wait, spread, declines_reserve, is_bigint, key } = settings;
    let node = node.map(|node| unsigned("the node id", &node)).transpose();
    let options = Options {
        store,
        node: node.map_err(|error| rejection(*env, error))?,
        max_wait: max_wait.map(|millis| Duration::from_millis(millis.into())),
        spread,
        declines_reserve,
        ..Options::of(scheme)
    };

    let mut call = Ids::open(options).within(variables.into());
    if let Some(key) = key {
        call = shared(key, call);
    }
    promise(env, call, move |ids| NativeIds::new(ids, is_bigint))
}

/// Returns the process-wide handle with this key. It is kept in native code, because a hot reload
/// or a test runner discards all JavaScript state.
fn shared(key: String, open: Pending<Ids>) -> Pending<Ids> {
    type Entry = Arc<futures::lock::Mutex<Option<Ids>>>;
    static HANDLES: Mutex<BTreeMap<String, Entry>> = Mutex::new(BTreeMap::new());

    let mut handles = HANDLES.lock().unwrap_or_else(PoisonError::into_inner);
    let entry = Arc::clone(handles.entry(key).or_default());
    Pending::new(async move {
        let mut entry = entry.lock().await;
        match entry.clone().filter(|ids| !ids.is_closed()) {
            Some(ids) => Ok(ids),
            None => Ok(entry.insert(open.await?).clone()),
        }
    })
}

#[napi(catch_unwind)]
pub fn after_restore() {
    idgen_binding::after_restore();
}

#[napi(catch_unwind)]
pub fn close_all() {
    idgen_binding::close_all();
}

#[napi(catch_unwind)]
pub fn metrics() -> String {
    idgen_binding::metrics()
}

#[napi(catch_unwind)]
pub fn prometheus_metrics() -> String {
    idgen_binding::prometheus_metrics()
}

/// Opens a built-in scheme that needs no node id, and so never waits.
#[napi]
pub fn random_ids(scheme: String) -> napi::Result<NativeIds, Code> {
    throwing(|| Ok(NativeIds::new(Ids::open(Options::of(scheme)).block()?, false)))
}

#[napi]
pub fn ids_for_test(
    scheme: String,
    seed: BigInt,
    is_bigint: bool,
) -> napi::Result<NativeIds, Code> {
    throwing(|| {
        Ok(NativeIds::new(Ids::for_test(&scheme, unsigned("the seed", &seed)?)?, is_bigint))
    })
}

#[napi]
impl NativeIds {
    #[napi(catch_unwind)]
    pub fn generate_function(&self) -> Next {
        Next { slot: Rc::clone(&self.slot), is_bigint: self.is_bigint }
    }

    #[napi]
    pub fn generate_batch(&self, env: &Env, count: i64) -> napi::Result<Vec<Id>> {
        guard(|| {
            let ids = self.slot.get()?;
            let count = batch_size(count)?;

            // Wait for one id, and then take as many more as are available.
            let mut words = vec![0; count];
            let mut made = 0;
            while made < count {
                words[made] = ids.generate_without_store()?;
                made += 1 + ids.try_fill(&mut words[made + 1..]);
            }
            Ok(values(&ids, words, self.is_bigint))
        })
        .map_err(|error| rejection(*env, error))
    }

    #[napi(catch_unwind)]
    pub fn try_generate(&self) -> Option<Id> {
        let ids = self.slot.handle.borrow();
        let ids = ids.as_ref()?;
        Some(value(ids, ids.try_generate()?, self.is_bigint))
    }

    #[napi(catch_unwind)]
    pub fn generate_batch_async<'env>(
        &self,
        env: &'env Env,
        count: i64,
    ) -> napi::Result<Object<'env>> {
        let is_bigint = self.is_bigint;
        let call = |ids: &Ids| -> Result<_, Error> {
            let ids = ids.clone();
            let words = ids.generate_batch(batch_size(count)?);
            Ok(Pending::new(async move { Ok(values(&ids, words.await?, is_bigint)) }))
        };
        self.slot.promise(env, call, |values| values)
    }

    #[napi]
    pub fn generate_for(&self, env: &Env, shard: BigInt) -> napi::Result<Id> {
        guard(|| {
            let ids = self.slot.get()?;
            let shard = unsigned("shard", &shard)?;
            let id = match ids.try_generate_for(shard) {
                Some(id) => id,
                None => ids.generate_for_without_store(shard)?,
            };
            Ok(value(&ids, id, self.is_bigint))
        })
        .map_err(|error| rejection(*env, error))
    }

    #[napi(catch_unwind)]
    pub fn try_generate_for(&self, shard: BigInt) -> Option<Id> {
        let ids = self.slot.get().ok()?;
        Some(value(&ids, ids.try_generate_for(unsigned("shard", &shard).ok()?)?, self.is_bigint))
    }

    #[napi]
    pub fn with_field(&self, name: String, value: BigInt) -> napi::Result<NativeIds, Code> {
        let ids = throwing(|| self.slot.get()?.with_field(&name, unsigned(&name, &value)?))?;
        let slot = Slot::derived(ids, &self.slot);
        Ok(Self { slot: Rc::new(slot), is_bigint: self.is_bigint })
    }

    #[napi]
    pub fn try_observe(&self, id: BigInt) -> napi::Result<bool, Code> {
        throwing(|| self.slot.get()?.try_observe(unsigned("the id", &id)?))
    }

    #[napi]
    pub fn observe(&self, id: BigInt) -> napi::Result<(), Code> {
        throwing(|| self.slot.get()?.observe(unsigned("the id", &id)?).block())
    }

    #[napi(catch_unwind)]
    pub fn observe_async<'env>(&self, env: &'env Env, id: BigInt) -> napi::Result<Object<'env>> {
        self.slot.promise(env, |ids| Ok(ids.observe(unsigned("the id", &id)?)), |()| ())
    }

    #[napi(catch_unwind)]
    pub fn scheme(&self) -> NativeScheme {
        NativeScheme::of_handle(Rc::clone(&self.slot))
    }

    #[napi]
    pub fn health(&self) -> napi::Result<Health, Code> {
        let health = throwing(|| self.slot.get()?.health())?;
        Ok(Health {
            state: health.state.name(),
            message: health.message,
            node: health.node.map(u128::from),
            reserve: health.reserve.map(|left| (left.as_secs_f64() * 1e3).floor()),
        })
    }

    #[napi(catch_unwind)]
    pub fn can_generate(&self) -> bool {
        self.slot.get().is_ok_and(|ids| ids.can_generate())
    }

    #[napi(catch_unwind)]
    pub fn is_open(&self) -> bool {
        self.slot.get().is_ok_and(|ids| !ids.is_closed())
    }

    #[napi]
    pub fn clock_gap(&self) -> napi::Result<i64, Code> {
        throwing(|| self.slot.get()?.clock_gap_millis())
    }

    #[napi(catch_unwind)]
    pub fn close<'env>(&self, env: &'env Env) -> napi::Result<Object<'env>> {
        self.slot.close(env, Ids::close)
    }
}

impl NativeIds {
    fn new(ids: Ids, is_bigint: bool) -> Self {
        // `generate` cannot wait for a lease to wake up.
        ids.never_rest();
        Self { slot: Rc::new(Slot::new(ids)), is_bigint }
    }
}

fn value(ids: &Ids, id: u128, is_bigint: bool) -> Id {
    if is_bigint { Id::Number(id) } else { Id::Text(ids.text(id)) }
}

fn values(ids: &Ids, words: Vec<u128>, is_bigint: bool) -> Vec<Id> {
    words.into_iter().map(|id| value(ids, id, is_bigint)).collect()
}
