//! `idgen public`: encrypts ids for use in URLs, and decrypts them.

use clap::{Args, Subcommand};
use idgen::Scheme;
use idgen::input::excerpt;
use idgen::public::{Error, KEYS_VARIABLE, Numbers, PublicIds};
use idgen::typed::Prefix;
use idgen_loops::doubts::Doubts;

use crate::exit::Failure;
use crate::input::rows::{NewColumn, Rows};
use crate::input::spelling::{Unread, word_of};
use crate::input::{self, InputFlags};
use crate::output::stdout;
use crate::scheme::arguments::{Custom, scheme_or_other};
use crate::scheme::choice;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen public key

encode and decode take their keys only from IDGEN_PUBLIC_KEYS: separated by commas, the newest first.

Exit codes:
  0  success
  1  data: a bad id or text
  2  usage: a bad flag, prefix or key";

/// The minimum length of a key, in hex digits.
const KEY_DIGITS: usize = 32;

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print a new secret key
    Key,
    /// Encrypt ids into public ids
    Encode(Conversion),
    /// Decrypt public ids
    Decode(Conversion),
}

#[derive(Args, Debug)]
struct Conversion {
    /// The kind of entity, such as order
    prefix: String,
    /// Ids, public ids or files; defaults to standard input
    #[arg(allow_negative_numbers = true, conflicts_with_all = ["column", "key", "encoding"])]
    ids: Vec<String>,
    /// Scheme of the ids, or its file; uuid accepts every version [default: decimal, up to 64 bits]
    #[arg(long, value_name = "NAME", value_parser = scheme_or_other)]
    #[arg(conflicts_with_all = ["config", "layout"])]
    scheme: Option<String>,
    #[command(flatten)]
    custom: Custom,
    #[command(flatten)]
    source: InputFlags,
    #[command(flatten)]
    new_column: NewColumn,
    /// Declare that the ids are intact, even if they look rounded
    #[arg(long)]
    exact: bool,
    /// Print one JSON object per line: id and text
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(Arguments { action }: &Arguments) -> Result<(), Failure> {
    let (Action::Encode(given) | Action::Decode(given)) = action else { return print_key() };
    if has_key(given) {
        return Err(Failure::usage("an argument looks like a secret key").tip(format!(
            "put the key in {KEYS_VARIABLE}; it is never read from the command line"
        )));
    }

    let output = given.new_column.output(given.json, !given.ids.is_empty())?;
    if given.prefix.starts_with(|first: char| first.is_ascii_digit()) {
        return Err(Failure::usage(
            "the first argument must be a prefix, such as order, but it starts with a digit",
        )
        .tip("put the prefix before the ids, as in `idgen public encode order 42`"));
    }

    if let Some(prefix) = prefix_of_public_id(&given.prefix) {
        let failure = "the first argument must be a prefix, but it looks like a public id";
        return Err(Failure::usage(failure).tip(format!(
            "put the prefix before the ids, as in `idgen public decode {prefix} {}`",
            given.prefix
        )));
    }

    let public = PublicIds::<Numbers>::from_env(&given.prefix).map_err(setup_failure)?;
    let name = given.scheme.as_deref().unwrap_or("number");
    let scheme = match idgen_guess::find(name).and_then(|format| format.scheme) {
        _ if given.custom.has_scheme() => choice::recipe(name, &given.custom)?.0.scheme,
        Some(scheme) => scheme,
        None => idgen::Recipe::load_with_data(name).map_err(Failure::usage)?.scheme,
    };

    let doubts = match given.exact {
        true => Doubts::default(),
        false => Doubts::default().about_rounding(scheme.layout),
    };
    let converter = Converter { public: &public, scheme: &scheme, given, doubts: &doubts };
    let convert = |id: &input::Id| match action {
        Action::Encode(_) => converter.encode(id),
        _ => converter.decode(id),
    };

    let is_encoding = matches!(action, Action::Encode(_));
    let rows = Rows {
        output,
        scheme: is_encoding.then_some(scheme),
        doubts: Some(&|has_ended| doubts.find(has_ended)),
        advice: "check the prefix, --scheme and --column",
        ..Rows::default()
    };
    rows.each_id(&given.ids, &given.source, |ids| ids.iter().copied().map(convert).collect())
}

/// Turns each id into its line of output, or into the reason why it is invalid.
struct Converter<'a> {
    public: &'a PublicIds<Numbers>,
    scheme: &'a Scheme,
    given: &'a Conversion,
    doubts: &'a Doubts,
}

impl Converter<'_> {
    fn encode(&self, id: &input::Id) -> Result<String, String> {
        let word = word_of(id, self.scheme, false).map_err(|why| self.explain(id, why))?;
        self.doubts.see(word);
        let text = idgen_loops::public::encode(self.public, self.scheme, word);
        Ok(self.line(&id.text, &text, &text))
    }

    fn decode(&self, id: &input::Id) -> Result<String, String> {
        let word = idgen_loops::public::decode(self.public, self.scheme, &id.text);
        let word = word.map_err(|error| {
            let prefix = &self.given.prefix;
            format!(
                "{error}; the prefix '{prefix}', the keys in {KEYS_VARIABLE} and the scheme must \
                 be the same as when it was encoded"
            )
        })?;
        let decoded = self.scheme.format(word);
        Ok(self.line(decoded.as_str(), &id.text, decoded.as_str()))
    }

    /// Returns a line with the `result`, or a JSON object with the `id` and its public `text`.
    fn line(&self, id: &str, text: &str, result: &str) -> String {
        match self.given.json {
            true => input::json_line(&serde_json::json!({ "id": id, "text": text })),
            false => format!("{result}\n"),
        }
    }

    /// Explains why an id cannot be read.
    fn explain(&self, id: &input::Id, why: Unread) -> String {
        let has_chosen_scheme = self.given.scheme.is_some() || self.given.custom.has_scheme();
        match why {
            Unread::MayBeHex => format!(
                "'{}' may be hex or decimal; add 0x for hex, or remove the leading zeros for \
                 decimal",
                excerpt(&id.text)
            ),
            Unread::Invalid(error) if has_chosen_scheme => error.to_string(),
            Unread::Invalid(error) => {
                format!("{error}; if the ids are not decimal numbers, pass --scheme")
            }
        }
    }
}

/// Returns the prefix, if the argument is a whole public id such as `order_6Wv55a04TMYr74DVOtZhnq`.
fn prefix_of_public_id(argument: &str) -> Option<&str> {
    /// A shorter suffix is more likely part of a mistyped prefix, as in `order_v2`.
    const MIN_DIGITS: usize = 11;

    let (prefix, digits) = argument.rsplit_once('_')?;
    let is_random = digits.len() >= MIN_DIGITS
        && digits.bytes().all(|byte| byte.is_ascii_alphanumeric())
        && !digits.bytes().all(|byte| byte.is_ascii_lowercase());
    (is_random && Prefix::try_new(prefix).is_ok()).then_some(prefix)
}

/// Explains why the keys or the prefix cannot be used. The message never quotes a key.
fn setup_failure(error: Error) -> Failure {
    let number = match error {
        Error::Key(number) => number,
        Error::Prefix => {
            return Failure::usage("the prefix is invalid")
                .tip("use 1 to 63 lower-case letters, with underscores only between them");
        }
        _ => return Failure::usage(error),
    };

    let problem = match std::env::var_os(KEYS_VARIABLE) {
        None => format!("{KEYS_VARIABLE} is not set"),
        Some(keys) if keys.is_empty() => format!("{KEYS_VARIABLE} is empty"),
        Some(_) => format!(
            "key {number} in {KEYS_VARIABLE} is invalid: expected at least {KEY_DIGITS} hex \
             digits, two for each byte"
        ),
    };
    Failure::usage(problem).tip(format!(
        "set {KEYS_VARIABLE} to your key; only if you have published no id, create a \
            key with `idgen public key`, or those ids are lost"
    ))
}

/// Returns whether an argument contains a key. Error messages quote arguments, so they would leak
/// it.
fn has_key(given: &Conversion) -> bool {
    let keys = std::env::var(KEYS_VARIABLE).unwrap_or_default();
    let is_ours = |text: &str| {
        keys.split(',').map(str::trim).any(|key| key.len() >= KEY_DIGITS && text.contains(key))
    };
    let is_hex = |text: &str| {
        text.split(|other: char| !other.is_ascii_hexdigit()).any(|run| run.len() >= KEY_DIGITS)
    };

    // An id or a file path may have as many hex digits as a key, so compare those with the real
    // keys.
    given.source.selection().into_iter().chain([&*given.prefix]).any(is_hex)
        || given.ids.iter().chain(&given.scheme).any(|text| is_ours(text))
        || given.custom.config.iter().any(|file| is_ours(&file.to_string_lossy()))
}

fn print_key() -> Result<(), Failure> {
    let mut key = [0; 32];
    getrandom::fill(&mut key).map_err(|error| {
        Failure::Data(format!("cannot get random bytes from the system: {error}"))
    })?;
    stdout::print(key.map(|byte| format!("{byte:02x}")).concat() + "\n")
}
