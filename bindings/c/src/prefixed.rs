//! Prefixed ids and TypeIDs.

use idgen_binding::Scheme;

use crate::boundary::{Chars, Failure, Id, Out, Status, Text, answer, required};

/// `IDGEN_PREFIX_SIZE` bytes.
type Prefix = Chars<64>;

/// `IDGEN_PREFIXED_TEXT_SIZE` bytes: a prefix of up to 63, `_`, 26 digits and the end.
type PrefixedText = Chars<91>;

#[unsafe(no_mangle)]
extern "C" fn idgen_format_prefixed(
    scheme: Option<&Scheme>,
    prefix: Text,
    id: Id,
    text: Out<'_, PrefixedText>,
    error: Out<'_, Failure>,
) -> Status {
    answer(text, error, || {
        let text =
            required(scheme, "scheme")?.format_prefixed(prefix.required("prefix")?, id.into())?;
        Ok(PrefixedText::new(&text))
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_parse_prefixed(
    scheme: Option<&Scheme>,
    text: Text,
    prefix: Text,
    id: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(id, error, || {
        let prefix = Some(prefix.required("prefix")?);
        required(scheme, "scheme")?.parse_prefixed(text.required("text")?, prefix).map(Id::from)
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_format_typeid(
    prefix: Text,
    uuid: Id,
    text: Out<'_, PrefixedText>,
    error: Out<'_, Failure>,
) -> Status {
    answer(text, error, || {
        Ok(PrefixedText::new(&idgen_binding::typeid(prefix.required("prefix")?, uuid.into())?))
    })
}

#[unsafe(no_mangle)]
extern "C" fn idgen_parse_typeid(
    text: Text,
    prefix: Out<'_, Prefix>,
    uuid: Out<'_, Id>,
    error: Out<'_, Failure>,
) -> Status {
    answer(uuid, error, || {
        let mut prefix = required(prefix, "prefix")?;
        let (found, uuid) = idgen_binding::parse_typeid(text.required("text")?, None)?;

        prefix.write(Prefix::new(found));
        Ok(uuid.into())
    })
}
