//! The handle that generates ids.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use idgen_binding::{Error, Ids, Options, Pending, batch_size};
use napi::Env;
use napi::bindgen_prelude::{BigInt, Object};
use napi_derive::napi;

use crate::background::promise;
use crate::direct::{Call, Table, Value};
use crate::next::Next;
use crate::opaque::{Borrowed, Opaque};
use crate::scheme::NativeScheme;
use crate::slot::Slot;
use crate::value::{Code, Id, Variables, out_of_range, rejection, throwing, unsigned};

pub struct NativeIds {
    slot: Rc<Slot<Ids>>,
    is_bigint: bool,
}

type Handle = Borrowed<NativeIds>;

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
    promise(env, call, move |ids| handle_of(ids, is_bigint))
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
pub fn random_ids(scheme: String) -> napi::Result<Opaque<NativeIds>, Code> {
    throwing(|| Ok(handle_of(Ids::open(Options::of(scheme)).block()?, false)))
}

#[napi]
pub fn ids_for_test(
    scheme: String,
    seed: BigInt,
    is_bigint: bool,
) -> napi::Result<Opaque<NativeIds>, Code> {
    throwing(|| Ok(handle_of(Ids::for_test(&scheme, unsigned("the seed", &seed)?)?, is_bigint)))
}

#[napi(catch_unwind)]
pub fn generate_function(handle: Handle) -> Next {
    Next { slot: Rc::clone(&handle.slot), is_bigint: handle.is_bigint }
}

/// Throws if the handle is closed, or a batch of this size is too large.
#[napi]
pub fn check_batch(handle: Handle, count: i64) -> napi::Result<(), Code> {
    throwing(|| handle.slot.get().and_then(|_| batch_size(count)).map(drop))
}

#[napi(catch_unwind)]
pub fn generate_batch_async(env: &Env, handle: Handle, count: i64) -> napi::Result<Object<'_>> {
    let is_bigint = handle.is_bigint;
    let call = |ids: &Ids| -> Result<_, Error> {
        let ids = ids.clone();
        let words = ids.generate_batch(batch_size(count)?);
        Ok(Pending::new(async move { Ok(values(&ids, words.await?, is_bigint)) }))
    };
    handle.slot.promise(env, call, |values| values)
}

#[napi]
pub fn with_field(
    handle: Handle,
    name: String,
    value: BigInt,
) -> napi::Result<Opaque<NativeIds>, Code> {
    let ids = throwing(|| handle.slot.get()?.with_field(&name, unsigned(&name, &value)?))?;
    let slot = Slot::derived(ids, &handle.slot);
    Ok(Opaque(NativeIds { slot: Rc::new(slot), is_bigint: handle.is_bigint }))
}

#[napi]
pub fn observe(handle: Handle, id: BigInt) -> napi::Result<(), Code> {
    throwing(|| handle.slot.get()?.observe(unsigned("the id", &id)?).block())
}

#[napi(catch_unwind)]
pub fn observe_async(env: &Env, handle: Handle, id: BigInt) -> napi::Result<Object<'_>> {
    handle.slot.promise(env, |ids| Ok(ids.observe(unsigned("the id", &id)?)), |()| ())
}

#[napi(catch_unwind)]
pub fn scheme_of(handle: Handle) -> Opaque<NativeScheme> {
    Opaque(NativeScheme::of_handle(Rc::clone(&handle.slot), handle.is_bigint))
}

#[napi]
pub fn health(handle: Handle) -> napi::Result<Health, Code> {
    let health = throwing(|| handle.slot.get()?.health())?;
    Ok(Health {
        state: health.state.name(),
        message: health.message,
        node: health.node.map(u128::from),
        reserve: health.reserve.map(|left| (left.as_secs_f64() * 1e3).floor()),
    })
}

#[napi(catch_unwind)]
pub fn can_generate(handle: Handle) -> bool {
    handle.slot.get().is_ok_and(|ids| ids.can_generate())
}

#[napi(catch_unwind)]
pub fn is_open(handle: Handle) -> bool {
    handle.slot.get().is_ok_and(|ids| !ids.is_closed())
}

#[napi]
pub fn clock_gap(handle: Handle) -> napi::Result<i64, Code> {
    throwing(|| handle.slot.get()?.clock_gap_millis())
}

#[napi(catch_unwind)]
pub fn close_ids(env: &Env, handle: Handle) -> napi::Result<Object<'_>> {
    handle.slot.close(env, Ids::close)
}

pub(crate) const FUNCTIONS: Table = &[
    (c"tryGenerate", try_generate),
    (c"generateFor", generate_for),
    (c"tryGenerateFor", try_generate_for),
    (c"tryObserve", try_observe),
];

fn try_generate(call: &Call) -> Result<Value, Error> {
    let handle: &NativeIds = call.opaque(0)?;
    let id = handle.slot.with(|ids| Some(value(ids, ids.try_generate()?, handle.is_bigint)));
    Ok(call.make(id.ok().flatten()))
}

fn generate_for(call: &Call) -> Result<Value, Error> {
    let handle: &NativeIds = call.opaque(0)?;
    handle.slot.with(|ids| {
        let shard = call.narrow_bigint(1).ok_or_else(|| out_of_range::<u64>("shard"))?;
        let id = match ids.try_generate_for(shard) {
            Some(id) => id,
            None => ids.generate_for_without_store(shard)?,
        };
        Ok(call.make(value(ids, id, handle.is_bigint)))
    })?
}

fn try_generate_for(call: &Call) -> Result<Value, Error> {
    let handle: &NativeIds = call.opaque(0)?;
    let id = handle.slot.with(|ids| {
        Some(value(ids, ids.try_generate_for(call.narrow_bigint(1)?)?, handle.is_bigint))
    });
    Ok(call.make(id.ok().flatten()))
}

fn try_observe(call: &Call) -> Result<Value, Error> {
    let handle: &NativeIds = call.opaque(0)?;
    handle.slot.with(|ids| Ok(call.make(ids.try_observe(call.id(1, &ids.scheme())?)?)))?
}

fn handle_of(ids: Ids, is_bigint: bool) -> Opaque<NativeIds> {
    // `generate` cannot wait for a lease to wake up.
    ids.never_rest();
    Opaque(NativeIds { slot: Rc::new(Slot::new(ids)), is_bigint })
}

fn value(ids: &Ids, id: u128, is_bigint: bool) -> Id {
    if is_bigint { Id::Number(id) } else { Id::Text(ids.text(id)) }
}

fn values(ids: &Ids, words: Vec<u128>, is_bigint: bool) -> Vec<Id> {
    words.into_iter().map(|id| value(ids, id, is_bigint)).collect()
}
