//! The functions of `idgen_ids`.

use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::time::Duration;

use idgen_binding::{Error, Ids, State, guard};

use crate::boundary::{
    Array, Failure, Id, IdText, Message, Out, Status, Text, answer, deep, free, handle, low_half,
    required, status,
};

/// `IDGEN_SPREAD`.
const SPREAD: u32 = 1;

/// `idgen_options`.
#[repr(C)]
struct Options {
    store: Text,
    has_node: bool,
    node: u64,
    max_wait_ms: u32,
}

/// `idgen_health`.
#[repr(C)]
struct Health {
    state: c_int,
    has_node: bool,
    has_reserve: bool,
    node: u64,
    reserve_ms: u64,
    message: Message,
}

#[unsafe(no_mangle)]
extern "C" fn idgen_open(
    scheme: Text,
    options: Option<&Options>,
    ids: Out<'_, Option<Box<Ids>>>,
    error: Out<'_, Failure>,
) -> Status {
    idgen_open_with_flags(scheme, options, 0, ids, error)
}

#[unsafe(no_mangle)]
extern "C" fn idgen_open_with_flags(
    scheme: Text,
    options: Option<&Options>,
    flags: u32,
    ids: Out<'_, Option<Box<Ids>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(ids, error, || {
        if flags & !SPREAD != 0 {
            return Err(Error::invalid(format_args!("flags is {flags}; use 0 or IDGEN_SPREAD")));
        }

        let mut all = idgen_binding::Options::of(scheme.required("scheme")?);
        all.spread = flags & SPREAD != 0;
        if let Some(options) = options {
            all.store = options.store.optional("store")?.map(String::from);
            all.node = options.has_node.then_some(options.node);
            let max_wait = Duration::from_millis(options.max_wait_ms.into());
            all.max_wait = (!max_wait.is_zero()).then_some(max_wait);
        }

        Ids::open(all).block()
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_open_for_test(
    scheme: Text,
    seed: u64,
    ids: Out<'_, Option<Box<Ids>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(ids, error, || Ids::for_test(scheme.required("scheme")?, seed))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_generate64(
    ids: Option<&Ids>,
    id: Out<'_, u64>,
    error: Out<'_, Failure>,
) -> Status {
    one(ids, id, error, true, |_, id| low_half(id))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_generate(
    ids: Option<&Ids>,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    one(ids, id, error, false, |_, id| id.into())
}

#[unsafe(no_mangle)]
extern "C" fn idgen_generate_text(
    ids: Option<&Ids>,
    text: Out<'_, IdText>,
    error: Out<'_, Failure>,
) -> Status {
    one(ids, text, error, false, |ids, id| ids.text(id).into())
}

#[unsafe(no_mangle)]
extern "C" fn idgen_try_generate(ids: Option<&Ids>, id: Out<'_, Id>) -> bool {
    let (Some(ids), Some(mut out)) = (ids, id) else { return false };
    let made = guard::<_, Error>(|| Ok(ids.try_generate()));
    made.ok().flatten().map(|id| out.write(id.into())).is_some()
}

#[unsafe(no_mangle)]
extern "C" fn idgen_fill64(
    ids: Option<&Ids>,
    out: Array<MaybeUninit<u64>>,
    count: usize,
    error: Out<'_, Failure>,
) -> Status {
    status(error, || fill(checked(ids, true)?, &out, count, low_half))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_fill(
    ids: Option<&Ids>,
    out: Array<MaybeUninit<Id>>,
    count: usize,
    error: Out<'_, Failure>,
) -> Status {
    status(error, || fill(checked(ids, false)?, &out, count, Id::from))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_generate64_for(
    ids: Option<&Ids>,
    shard: u64,
    id: Out<'_, u64>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || one_for(checked(ids, true)?, shard).map(low_half))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_generate_for(
    ids: Option<&Ids>,
    shard: u64,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || one_for(checked(ids, false)?, shard).map(Id::from))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_with_field(
    ids: Option<&Ids>,
    name: Text,
    value: u64,
    made: Out<'_, Option<Box<Ids>>>,
    error: Out<'_, Failure>,
) -> Status {
    handle(made, error, || required(ids, "ids")?.with_field(name.required("name")?, value))
}

#[unsafe(no_mangle)]
extern "C" fn idgen_observe(ids: Option<&Ids>, id: Id, error: Out<'_, Failure>) -> Status {
    status(error, || {
        let ids = required(ids, "ids")?;
        if ids.try_observe(id.into())? { Ok(()) } else { deep(|| ids.observe(id.into()).block()) }
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_get_health(
    ids: Option<&Ids>,
    health: Out<'_, Health>,
    error: Out<'_, Failure>,
) -> Status {
    answer(health, error, || {
        let health = required(ids, "ids")?.health()?;
        Ok(Health {
            state: match health.state {
                State::Good => 0,
                State::Degraded => 1,
                State::Homeless => 2,
            },
            has_node: health.node.is_some(),
            has_reserve: health.reserve.is_some(),
            node: health.node.unwrap_or(0),
            reserve_ms: low_half(health.reserve.unwrap_or_default().as_millis()),
            message: Message::new(&health.message),
        })
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_can_generate(ids: Option<&Ids>) -> bool {
    guard::<_, Error>(|| Ok(ids.is_some_and(Ids::can_generate))).unwrap_or(false)
}

#[unsafe(no_mangle)]
extern "C" fn idgen_clock_gap(
    ids: Option<&Ids>,
    gap_ms: Out<'_, i64>,
    error: Out<'_, Failure>,
) -> Status {
    answer(gap_ms, error, || required(ids, "ids")?.clock_gap_millis())
}

#[unsafe(no_mangle)]
extern "C" fn idgen_close(ids: Option<&Ids>) {
    status(None, || deep(|| ids.map_or(Ok(()), Ids::close)));
}

#[unsafe(no_mangle)]
extern "C" fn idgen_free(ids: Option<Box<Ids>>) {
    free(ids);
}

/// Generates one id, converts it, and writes it to `out`. `is_narrow` requires a 64-bit scheme.
#[inline(always)]
fn one<T>(
    ids: Option<&Ids>,
    out: Out<'_, T>,
    error: Out<'_, Failure>,
    is_narrow: bool,
    convert: impl FnOnce(&Ids, u128) -> T,
) -> Status {
    status(error, || {
        let ids = checked(ids, is_narrow)?;
        let mut out = required(out, "the pointer for the result")?;

        match ids.try_generate() {
            Some(id) => out.write(convert(ids, id)),
            None => out.write(convert(ids, wait(ids)?)),
        }
        Ok(())
    })
}

#[inline(always)]
fn one_for(ids: &Ids, shard: u64) -> Result<u128, Error> {
    ids.try_generate_for(shard).map_or_else(|| deep(|| ids.generate_for(shard).block()), Ok)
}

#[cold]
#[inline(never)]
fn wait(ids: &Ids) -> Result<u128, Error> {
    deep(|| ids.generate().block())
}

#[inline(always)]
fn checked(ids: Option<&Ids>, is_narrow: bool) -> Result<&Ids, Error> {
    let ids = required(ids, "ids")?;
    if is_narrow && ids.bits() != 64 { Err(too_wide(ids)) } else { Ok(ids) }
}

#[cold]
#[inline(never)]
fn too_wide(ids: &Ids) -> Error {
    let scheme = ids.scheme();
    let name = scheme.name();
    Error::invalid(format_args!("{name} ids have 128 bits; use idgen_generate or idgen_fill"))
}

fn fill<T>(
    ids: &Ids,
    out: &Array<MaybeUninit<T>>,
    count: usize,
    convert: impl Fn(u128) -> T,
) -> Result<(), Error> {
    // SAFETY: the header asks for room for `count` items, which no other thread uses meanwhile.
    let out = unsafe { std::slice::from_raw_parts_mut(out.start(count, "out")?, count) };

    let mut filled = 0;
    let write = |made: &[u128]| {
        for (place, &id) in out[filled..].iter_mut().zip(made) {
            place.write(convert(id));
        }
        filled += made.len();
        Ok(())
    };
    ids.fill(count, write, |pending| deep(|| pending.block()))
}
