//! Converts one id, for `idgen convert`.

use idgen::text::Form;
use idgen::uuid::{Carrier, UuidV1, UuidV6};
use idgen::{Id, Scheme, Word, typed};
use idgen_guess::{Codec, Swap};
use idgen_input::{is_plain, prefixed};

use crate::batch::Quick;
use crate::doubts::Doubts;

/// The format of the ids on one side of a conversion.
#[derive(Clone, Copy, Debug)]
pub struct Side {
    /// Their scheme, with the text form to use.
    pub scheme: Scheme,
    /// Their notation, if it is not that text form.
    pub codec: Option<Codec>,
    /// The order of their bytes, if it is not the standard one.
    pub swap: Option<Swap>,
}

/// What happens to the bits.
#[derive(Debug)]
pub enum Conversion {
    /// The bits stay the same.
    SameBits,
    /// A UUID of version 1 becomes one of version 6.
    V1ToV6,
    /// A UUID of version 6 becomes one of version 1.
    V6ToV1,
    /// A 64-bit id is embedded in a UUID of version 8.
    Wrap(Carrier),
    /// A 64-bit id is extracted from a UUID of version 8.
    Unwrap(Carrier),
}

/// Converts and writes ids.
#[derive(Debug)]
pub struct Converter {
    /// The format of the input ids.
    pub from: Side,
    /// The format of the output ids.
    pub to: Side,
    /// What happens between the two.
    pub conversion: Conversion,
    /// Whether to write upper case.
    pub upper: bool,
    /// Whether to write braces around an id.
    pub braces: bool,
    /// Sees each id that is converted.
    pub doubts: Doubts,
}

type Fault = Box<dyn std::error::Error>;

impl Converter {
    /// Appends the converted id, without a line end. [`Codec`] explains word and tail.
    ///
    /// # Errors
    /// Returns an error, and appends nothing, if the id does not fit one of the schemes.
    pub fn append(&self, given: u128, tail: u32, out: &mut Vec<u8>) -> Result<(), Fault> {
        let Self { from, to, .. } = self;
        self.doubts.see_inline(given);

        let word = from.swap.map_or(given, |swap| swap.undo(given));
        from.scheme.layout.check(word)?;
        let word = self.conversion.apply(word)?;
        if from.scheme.name != to.scheme.name {
            to.scheme.layout.check(word)?;
        }
        let word = to.swap.map_or(word, |swap| swap.apply(word));

        let start = out.len();
        if self.braces {
            out.push(b'{');
        }
        match &to.codec {
            Some(codec) => out.extend_from_slice(codec.write(word, tail).as_bytes()),
            None => out.extend_from_slice(to.scheme.format(word).as_bytes()),
        }
        if self.upper {
            out[start..].make_ascii_uppercase();
        }
        if self.braces {
            out.push(b'}');
        }
        Ok(())
    }
}

impl Quick for Converter {
    fn answer(&self, text: &str, form: Option<Form>, out: &mut Vec<u8>) -> bool {
        let Side { scheme, codec, .. } = &self.from;
        let form = form.unwrap_or(scheme.text);
        let id = match codec {
            Some(codec) => codec.parse(text).filter(|_| is_plain(text.trim_end_matches('='))),
            None if scheme.layout.width() == 64 => {
                decode::<u64>(text, form).map(|word| (word.into(), 0))
            }
            None => decode::<u128>(text, form).map(|word| (word, 0)),
        };

        let is_done = id.is_some_and(|(word, tail)| self.append(word, tail, out).is_ok());
        if is_done {
            out.push(b'\n');
        }
        is_done
    }
}

/// Decodes an id in this form, which may follow a prefix, or else a TypeID.
fn decode<W: Word>(text: &str, form: Form) -> Option<W> {
    // A decoder is slow to explain why it rejects a string, so look at the shape first.
    let separator = text.len().checked_sub(Form::Base32.max_width::<W>() + 1);
    if separator.is_some_and(|at| text.as_bytes()[at] == b'_')
        && let Ok((_, word)) = typed::decode(text)
    {
        return Some(word);
    }

    if text.len() <= form.max_width::<W>() {
        return form.decode(text).ok();
    }
    match prefixed(text) {
        Some((_, id, own_form)) if own_form == form => form.decode(id).ok(),
        _ => form.decode(text).ok(),
    }
}

impl Conversion {
    fn apply(&self, word: u128) -> Result<u128, Fault> {
        Ok(match self {
            Self::SameBits => word,
            Self::V1ToV6 => UuidV6::from_v1(Id::<UuidV1>::from_word(word)?).word(),
            Self::V6ToV1 => UuidV1::from_v6(Id::<UuidV6>::from_word(word)?).word(),
            Self::Wrap(carrier) => {
                carrier.wrap(u64::try_from(word).map_err(|_| "it has more than 64 bits")?).word()
            }
            Self::Unwrap(carrier) => carrier.unwrap(Id::from_word(word)?)?.into(),
        })
    }
}
