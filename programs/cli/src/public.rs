//! `idgen public`: encrypted texts of ids.

use std::io::{self, Write};

use clap::{Args, Subcommand};
use idgen::public::{Numbers, PublicIds};

use crate::exit::Failure;
use crate::input::{self, Source};

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen public key

encode and decode take their keys only from IDGEN_PUBLIC_KEYS: separated by commas, the newest first.

Exit codes:
  0  success
  1  data: a bad id or text
  2  usage: a bad flag, prefix or key";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Print a new secret key
    Key,
    /// Print the public text of each id
    Encode(Conversion),
    /// Print the id in each public text
    Decode(Conversion),
}

#[derive(Args, Debug)]
struct Conversion {
    /// The kind of entity, such as order
    prefix: String,
    /// Ids or texts; without any, reads them from standard input
    #[arg(conflicts_with_all = ["column", "key", "encoding"])]
    ids: Vec<String>,
    /// Scheme of the ids, or its file; uuid accepts every version [default: decimal, up to 64 bits]
    #[arg(long, value_name = "NAME")]
    scheme: Option<String>,
    #[command(flatten)]
    source: Source,
}

pub(crate) fn run(Arguments { action }: &Arguments) -> Result<(), Failure> {
    let (Action::Encode(given) | Action::Decode(given)) = action else { return print_key() };
    let usage = |error: &dyn std::error::Error| Failure::Usage(error.to_string());
    let public = PublicIds::<Numbers>::from_env(&given.prefix).map_err(|error| usage(&error))?;
    let name = given.scheme.as_deref().unwrap_or("number");
    let scheme = match idgen_guess::find(name).and_then(|format| format.scheme) {
        Some(scheme) => scheme,
        None => idgen::Recipe::load(name).map_err(|error| usage(&error))?.scheme,
    };
    let hint = if given.scheme.is_none() { "; ids that are not decimal need --scheme" } else { "" };
    let convert = |id: &input::Id| match action {
        Action::Encode(_) => {
            let word = scheme.parse_as(&id.text, id.form.unwrap_or(scheme.text));
            Ok(public.encode_as(&scheme, word.map_err(|error| format!("{error}{hint}"))?) + "\n")
        }
        _ => {
            let word =
                public.decode_as(&scheme, &id.text).map_err(|error| format!("{error}{hint}"))?;
            Ok(format!("{}\n", scheme.format(word)))
        }
    };
    // A missing line would put each later text beside the wrong row.
    input::each_batch(&given.ids, &given.source, None, "\n", |ids| {
        ids.iter().map(convert).collect()
    })
}

fn print_key() -> Result<(), Failure> {
    let mut key = [0; 32];
    getrandom::fill(&mut key).map_err(|error| Failure::Data(format!("no random bits: {error}")))?;
    Ok(writeln!(io::stdout(), "{}", key.map(|byte| format!("{byte:02x}")).concat())?)
}
