//! The handle of a named sequence.

use idgen_binding::{Error, MAX_BATCH, Run, SequenceHandle, batch_size};
use napi::Env;
use napi::bindgen_prelude::{BigInt, Object, ToNapiValue};
use napi_derive::napi;

use crate::background::promise;
use crate::direct::{Call, Table, Value};
use crate::opaque::{Borrowed, Opaque};
use crate::slot::Slot;
use crate::value::{Id, Variables, rejection, unsigned};

type NativeSequence = Slot<SequenceHandle>;

#[napi(catch_unwind)]
pub fn open_sequence(
    env: &Env,
    name: String,
    store: Option<String>,
    create_at: Option<BigInt>,
    variables: Variables,
) -> napi::Result<Object<'_>> {
    let first = create_at.map(|first| unsigned("the first number", &first)).transpose();
    let call = SequenceHandle::open(name, store, first.map_err(|error| rejection(*env, error))?);
    promise(env, call.within(variables.into()), |sequence| Opaque(Slot::new(sequence)))
}

#[napi(catch_unwind)]
pub fn take(env: &Env, sequence: Borrowed<NativeSequence>, count: i64) -> napi::Result<Object<'_>> {
    sequence.promise(env, |sequence| Ok(sequence.take(batch_size(count)? as u64)), numbers)
}

#[napi(catch_unwind)]
pub fn take_texts(
    env: &Env,
    sequence: Borrowed<NativeSequence>,
    count: i64,
) -> napi::Result<Object<'_>> {
    sequence.promise(env, |sequence| Ok(sequence.take_texts(batch_size(count)?)), |texts| texts)
}

#[napi(catch_unwind)]
pub fn close_sequence(env: &Env, sequence: Borrowed<NativeSequence>) -> napi::Result<Object<'_>> {
    sequence.close(env, SequenceHandle::close)
}

pub(crate) const FUNCTIONS: Table = &[
    (c"tryTake", |call| from_memory(call, |from, count| from.try_take(count as u64).map(numbers))),
    (c"tryTakeTexts", |call| from_memory(call, SequenceHandle::try_take_texts)),
];

/// Returns what `take` finds in memory, or else null. The call that waits then reports any error.
fn from_memory<T: ToNapiValue>(
    call: &Call,
    take: impl FnOnce(&SequenceHandle, usize) -> Option<Vec<T>>,
) -> Result<Value, Error> {
    let sequence: &NativeSequence = call.opaque(0)?;
    let taken = match call.count(1)? {
        count @ 1..=MAX_BATCH => sequence.with(|sequence| take(sequence, count)).ok().flatten(),
        _ => None,
    };
    Ok(call.make(taken))
}

fn numbers(run: Run) -> Vec<Id> {
    run.numbers().map(|number| Id::Number(number.into())).collect()
}
