//! The methods behind the classes `Scheme`, `PublicIds` and `Uuids`.

use idgen_binding::{Error, Form, Inspection, Language, PublicIds, Scheme, seconds_and_nanos};
use jni::objects::{JByteArray, JClass, JLongArray, JString};
use jni::sys::{jint, jlong};
use jni::{Env, EnvUnowned, jni_mangle};

use crate::call::{Failure, Strings, halves, longs, optional_text, run, strings, text, whole};
use crate::handle::{Address, Handle};

const NANOS_PER_SECOND: i128 = 1_000_000_000;

/// The index of the first field in [`InspectedNumbers`].
const FIRST_FIELD: usize = 6;

/// The constants of the enum `Form`, in its order.
const FORMS: [Form; 6] =
    [Form::Decimal, Form::Hex, Form::Base32, Form::Base58, Form::Base62, Form::Uuid];

#[jni_mangle("idgen.Native")]
pub fn find_scheme(env: EnvUnowned<'_>, _: JClass<'_>, scheme: JString<'_>) -> Address {
    run(env, |env| Ok(Address::of(Handle::Scheme(Scheme::find(&text(env, &scheme)?)?))))
}

#[jni_mangle("idgen.Native")]
pub fn scheme_names<'local>(env: EnvUnowned<'local>, _: JClass<'local>) -> Strings<'local> {
    run(env, |env| strings(env, Scheme::names().map(|name| Some(name.into())).collect()))
}

#[jni_mangle("idgen.Native")]
pub fn name<'local>(env: EnvUnowned<'local>, _: JClass<'local>, of: Address) -> JString<'local> {
    run(env, |env| Ok(env.new_string(of.scheme()?.name())?))
}

#[jni_mangle("idgen.Native")]
pub fn bits(env: EnvUnowned<'_>, _: JClass<'_>, of: Address) -> jint {
    run(env, |_| Ok(of.scheme()?.bits().into()))
}

/// Writes the id's halves and returns null, or else returns why the string is invalid. Java throws
/// that exception itself in a third of the time.
#[jni_mangle("idgen.Native")]
pub fn parse<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    id: JString<'local>,
    form: jint,
    out: JLongArray<'local>,
) -> JString<'local> {
    run(env, |env| match of.scheme()?.parse(&text(env, &id)?, form_at(form)) {
        Ok(id) => Ok(out.set_region(env, 0, &halves(id)).map(|()| JString::null())?),
        Err(error) => Ok(env.new_string(error.message_in(Language::Java))?),
    })
}

#[jni_mangle("idgen.Native")]
pub fn format<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    high: jlong,
    low: jlong,
    form: jint,
) -> JString<'local> {
    run(env, |env| {
        let text = of.scheme()?.format(whole(high, low), form_at(form))?;
        Ok(env.new_string(text.as_str())?)
    })
}

#[jni_mangle("idgen.Native")]
pub fn format_prefixed<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    prefix: JString<'local>,
    high: jlong,
    low: jlong,
) -> JString<'local> {
    run(env, |env| {
        let text = of.scheme()?.format_prefixed(&text(env, &prefix)?, whole(high, low))?;
        Ok(env.new_string(&*text)?)
    })
}

/// If `prefix` is null, any prefix is accepted.
#[jni_mangle("idgen.Native")]
pub fn parse_prefixed<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    id: JString<'local>,
    prefix: JString<'local>,
) -> JLongArray<'local> {
    run(env, |env| {
        let prefix = optional_text(env, &prefix)?;
        let id = of.scheme()?.parse_prefixed(&text(env, &id)?, prefix.as_deref())?;
        longs(env, &halves(id))
    })
}

/// Throws if the number is not an id of the scheme. Java then converts it to or from bytes itself.
#[jni_mangle("idgen.Native")]
pub fn check(env: EnvUnowned<'_>, _: JClass<'_>, of: Address, high: jlong, low: jlong) {
    run(env, |_| Ok(of.scheme()?.to_bytes(whole(high, low)).map(drop)?));
}

/// Returns the seconds and the nanoseconds of an id's time.
#[jni_mangle("idgen.Native")]
pub fn time_of<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    high: jlong,
    low: jlong,
) -> JLongArray<'local> {
    run(env, |env| instant(env, of.scheme()?.time(whole(high, low))?))
}

/// Returns the seconds and the nanoseconds of a UUID's time.
#[jni_mangle("idgen.Native")]
pub fn time_of_uuid<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    high: jlong,
    low: jlong,
) -> JLongArray<'local> {
    run(env, |env| instant(env, idgen_binding::time_of_uuid(whole(high, low))?))
}

#[jni_mangle("idgen.Native")]
pub fn at<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    seconds: jlong,
    nanos: jint,
) -> JLongArray<'local> {
    run(env, |env| longs(env, &halves(of.scheme()?.at(unix_nanos(seconds, nanos))?)))
}

/// Writes an id's [numbers](inspected_numbers), and returns the names of its scheme and its fields.
#[jni_mangle("idgen.Native")]
pub fn inspect<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    high: jlong,
    low: jlong,
    numbers: JLongArray<'local>,
) -> Strings<'local> {
    run(env, |env| {
        let found = of.scheme()?.inspect(whole(high, low))?;
        let values = inspected_numbers(&found).ok_or_else(too_late)?;
        numbers.set_region(env, 0, &values)?;

        let mut names = vec![Some(found.scheme_name().to_owned())];
        names.extend(found.names().map(|name| Some(name.to_string())));
        strings(env, names)
    })
}

/// Returns the halves of the first and the last id, or an empty array.
#[jni_mangle("idgen.Native")]
pub fn between<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    of: Address,
    from_seconds: jlong,
    from_nanos: jint,
    to_seconds: jlong,
    to_nanos: jint,
) -> JLongArray<'local> {
    run(env, |env| {
        let range = of
            .scheme()?
            .between(unix_nanos(from_seconds, from_nanos), unix_nanos(to_seconds, to_nanos))?;
        let ends = range.iter().flat_map(|range| [*range.start(), *range.end()]);
        longs(env, &ends.flat_map(halves).collect::<Vec<_>>())
    })
}

#[jni_mangle("idgen.Native")]
pub fn shard_of_key(env: EnvUnowned<'_>, _: JClass<'_>, of: Address, key: JByteArray<'_>) -> jlong {
    run(env, |env| Ok(of.scheme()?.shard_of_key(&env.convert_byte_array(&key)?)?.cast_signed()))
}

#[jni_mangle("idgen.Native")]
pub fn uuid_of_name<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    version: jint,
    namespace: JString<'local>,
    name: JByteArray<'local>,
) -> JLongArray<'local> {
    run(env, |env| {
        let namespace = text(env, &namespace)?;
        let name = env.convert_byte_array(&name)?;
        let uuid = idgen_binding::uuid_of_name(version.cast_unsigned(), &namespace, &name)?;
        longs(env, &halves(uuid))
    })
}

#[jni_mangle("idgen.Native")]
pub fn public_ids(
    env: EnvUnowned<'_>,
    _: JClass<'_>,
    prefix: JString<'_>,
    scheme: JString<'_>,
    keys: JString<'_>,
) -> Address {
    run(env, |env| {
        let keys = optional_text(env, &keys)?;
        let ids = PublicIds::open(&text(env, &prefix)?, &text(env, &scheme)?, keys.as_deref())?;
        Ok(Address::of(Handle::Public(ids.into())))
    })
}

#[jni_mangle("idgen.Native")]
pub fn encode<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
    high: jlong,
    low: jlong,
) -> JString<'local> {
    run(env, |env| Ok(env.new_string(ids.public()?.encode(whole(high, low))?)?))
}

#[jni_mangle("idgen.Native")]
pub fn decode<'local>(
    env: EnvUnowned<'local>,
    _: JClass<'local>,
    ids: Address,
    shown: JString<'local>,
) -> JLongArray<'local> {
    run(env, |env| {
        // An unpaired surrogate gets the same error as any other invalid public id.
        let id = ids.public()?.decode(&text(env, &shown).unwrap_or_default())?;
        longs(env, &halves(id))
    })
}

/// The array that `Inspection.of` reads.
pub(crate) type InspectedNumbers = [jlong; FIRST_FIELD + Inspection::MAX_FIELDS];

/// Returns the scheme's key; which of the time, the node id and the sequence the id has, as the
/// lowest three bits; the seconds and the nanoseconds; the node id; the sequence; and each field's
/// value. Returns `None` if the time does not fit.
#[inline]
pub(crate) fn inspected_numbers(found: &Inspection) -> Option<InspectedNumbers> {
    let (seconds, nanos) = seconds_and_nanos(found.time().unwrap_or(0))?;
    let present = jlong::from(found.time().is_some())
        | jlong::from(found.node().is_some()) << 1
        | jlong::from(found.sequence().is_some()) << 2;

    let mut numbers: InspectedNumbers = [0; _];
    let (first, fields) = numbers.split_at_mut(FIRST_FIELD);
    first.copy_from_slice(&[
        found.scheme_key() as jlong,
        present,
        seconds,
        nanos.into(),
        found.node().unwrap_or(0).cast_signed(),
        found.sequence().unwrap_or(0).cast_signed(),
    ]);
    for (out, value) in fields.iter_mut().zip(found.values()) {
        *out = value.cast_signed();
    }
    Some(numbers)
}

/// Converts the two parts of an `Instant` to nanoseconds since 1970.
pub(crate) fn unix_nanos(seconds: jlong, nanos: jint) -> i128 {
    i128::from(seconds) * NANOS_PER_SECOND + i128::from(nanos)
}

/// Converts nanoseconds since 1970 to the two arguments of `Instant.ofEpochSecond`.
fn instant<'local>(env: &mut Env<'local>, time: i128) -> Result<JLongArray<'local>, Failure> {
    let (seconds, nanos) = seconds_and_nanos(time).ok_or_else(too_late)?;
    longs(env, &[seconds, nanos.into()])
}

fn too_late() -> Error {
    Error::invalid("the id's time is too large for an Instant")
}

/// Returns the form with this ordinal. A negative one means the scheme's default.
pub(crate) fn form_at(ordinal: jint) -> Option<Form> {
    FORMS.get(usize::try_from(ordinal).ok()?).copied()
}
