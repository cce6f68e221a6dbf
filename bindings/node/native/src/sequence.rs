//! The handle of a named sequence.

use idgen_binding::{Run, SequenceHandle, batch_size};
use napi::Env;
use napi::bindgen_prelude::{BigInt, Object};
use napi_derive::napi;

use crate::background::promise;
use crate::slot::Slot;
use crate::value::{Id, Variables, rejection, unsigned};

#[napi]
pub struct NativeSequence {
    slot: Slot<SequenceHandle>,
}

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
    promise(env, call.within(variables.into()), |sequence| NativeSequence {
        slot: Slot::new(sequence),
    })
}

#[napi]
impl NativeSequence {
    #[napi(catch_unwind)]
    pub fn try_take(&self, count: i64) -> Option<Vec<Id>> {
        let count = batch_size(count).ok().filter(|&count| count > 0)?;
        self.slot.get().ok()?.try_take(count as u64).map(numbers)
    }

    #[napi(catch_unwind)]
    pub fn try_take_texts(&self, count: i64) -> Option<Vec<String>> {
        self.slot.get().ok()?.try_take_texts(batch_size(count).ok()?)
    }

    #[napi(catch_unwind)]
    pub fn take<'env>(&self, env: &'env Env, count: i64) -> napi::Result<Object<'env>> {
        self.slot.promise(env, |sequence| Ok(sequence.take(batch_size(count)? as u64)), numbers)
    }

    #[napi(catch_unwind)]
    pub fn take_texts<'env>(&self, env: &'env Env, count: i64) -> napi::Result<Object<'env>> {
        self.slot.promise(
            env,
            |sequence| Ok(sequence.take_texts(batch_size(count)?)),
            |texts| texts,
        )
    }

    #[napi(catch_unwind)]
    pub fn close<'env>(&self, env: &'env Env) -> napi::Result<Object<'env>> {
        self.slot.close(env, SequenceHandle::close)
    }
}

fn numbers(run: Run) -> Vec<Id> {
    run.numbers().map(|number| Id::Number(number.into())).collect()
}
