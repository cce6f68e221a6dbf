//! The subcommands and flags of similar tools, and their equivalents in idgen.
//!
//! They come from uuidgen, OSSP's uuid, the commands for ULIDs and NanoIDs, and snowflake libraries.

use self::Meaning::{Near, Nothing, Same, Scheme};
use crate::input::times::ONLY_UTC;

/// idgen's equivalent of another tool's word. In a replacement, `{}` stands for the value of that
/// tool's flag.
#[derive(Clone, Copy)]
pub(super) enum Meaning {
    /// The replacement means exactly the same, so the command runs with it.
    Same(&'static str),
    /// The replacement is close, so it is only suggested. The second string explains the
    /// difference.
    Near(&'static str, &'static str),
    /// The flag chooses this scheme.
    Scheme(&'static str),
    /// There is no replacement. The string says what to do instead.
    Nothing(&'static str),
}

/// The other tools' words, separated by commas, and their meaning.
pub(super) type Row = (&'static str, Meaning);

pub(super) const SUBCOMMANDS: &[Row] = &[
    ("gen, new, create, make", Same("generate")),
    ("decode, parse, explain, decompose, deconstruct", Same("inspect")),
    ("benchmark", Same("bench")),
    ("server", Same("serve")),
    ("version", Same("--version")),
    ("list, ls, types, formats", Near("schemes", "")),
    ("info, time, timestamp", Near("inspect", "")),
    ("check, audit", Near("verify", "")),
    (
        "dedupe, dedup, duplicates, dups, uniq, unique",
        Near("verify", "idgen finds duplicates, but removes none: compare their rows first"),
    ),
    ("sort", Nothing("idgen does not sort ids; `sort -n` puts decimal ids in time order")),
];

/// The first applicable row wins. A row applies only if the subcommand has the replacement flag.
///
/// A flag may be followed by the value that it must have. `N` is any number, `T` is a time, and `@` is
/// uuidgen's name of a namespace.
pub(super) const FLAGS: &[Row] = &[
    ("--num, --number, --amount, --quantity, -C, -c N", Same("--count {}")),
    ("--type, --kind, --algorithm", Same("--scheme {}")),
    ("--file", Same("--input {}")),
    ("--col, --field", Same("--column {}")),
    ("--format json, --form json, --output json, -o json, --format jsonl", Same("--json")),
    ("--format decimal, --format hex, --format uuid", Same("--form {}")),
    ("--format base32, --format base58, --format base62", Same("--form {}")),
    (UPPER_AS_FORM, Near("--upper", "")),
    (UPPER_AS_FORM, Nothing(UPPER)),
    ("--format", Nothing(OUTPUTS)),
    ("--output, -o, --out, --output-file", Nothing(OUTPUT_FILE)),
    ("--no-dashes, --no-hyphens, --simple, --compact, --hex", Near("--form hex", "")),
    ("--uppercase, -U", Same("--upper")),
    ("--uppercase, --upper, -U", Nothing(UPPER)),
    ("--braces", Nothing("pipe UUIDs through `idgen convert uuid uuid --braces`")),
    ("--lowercase, --lower", Nothing("UUIDs are in lower case; pipe ULIDs through tr A-Z a-z")),
    ("--monotonic", Near("", "time-based ids from one run are already in ascending order")),
    (
        "--port N, -p N",
        Near("--listen 127.0.0.1:{}", "to accept remote connections, listen on 0.0.0.0"),
    ),
    ("--port, -p", Near("--listen {}", "--listen takes the address and the port")),
    // Sequences, as SQL names their options.
    (
        "--start, --start-with, --min, --minvalue",
        Near("--first {}", "--first sets the first number"),
    ),
    ("--max, --maxvalue", Near("--limit {}", "--limit sets the greatest number")),
    // Only the user knows the offset. The placeholder does not parse, so no command is suggested.
    ("--step, --increment, --increment-by", Near("--stride OFFSET/{}", STRIDE)),
    // Times.
    ("--tz, --timezone, --time-zone", Same("--zone {}")),
    ("--tz, --timezone, --time-zone, --local, -l", Nothing(ONLY_UTC)),
    ("--timestamp, --date, --seed-time, --time T, -t T", Near("--at {}", "")),
    (
        "--duration",
        Near("--seconds {}", "--seconds and --minutes take a whole number, without a unit"),
    ),
    // Versions of UUIDs.
    ("--random, -r", Scheme("uuid-v4")),
    ("--time, -t", Scheme("uuid-v1")),
    ("--time-v6, -6", Scheme("uuid-v6")),
    ("--time-v7, -7", Scheme("uuid-v7")),
    ("--version N, -v N", Scheme("uuid-v{}")),
    ("--size, --length, --alphabet, -a, -s N", Nothing(NO_NANOID)),
    ("--md5, -m", Scheme("uuid-v3")),
    ("--sha1, -s", Scheme("uuid-v5")),
    ("--seed", Nothing("idgen takes no seed, because equal seeds would repeat ids")),
    // These decide whether ids are unique, so they never become aliases.
    ("-n @, --namespace @", Near("--namespace {}", "")),
    ("--ns, --biz-tag", Near("--namespace {}", "ids from two namespaces can be equal")),
    ("--worker-id, --worker, --workerId, --worker_id, -w", Near("--node {}", WHOLE_NODE)),
    ("--machine-id, --machine, --machineId, --instance", Near("--node {}", WHOLE_NODE)),
    ("--node-id, --nodeId", Near("--node {}", WHOLE_NODE)),
    ("--shard-id", Near("--shard {}", SHARDS)),
    ("--shard, --shard-id", Nothing(SHARDS)),
    ("--datacenter-id, --datacenter, --datacenterId, --dc, --process-id", Nothing(WHOLE_NODE)),
    ("--start-time, --custom-epoch, --twepoch, --base-time", Near("--epoch {}", ONE_EPOCH)),
];

/// The flags with which other tools pass a name to hash.
pub(super) const NAME_FLAGS: [&str; 2] = ["--name", "-N"];

/// `--hex` means the digits of the result in some tools, and those of the name in uuidgen.
pub(super) const HEX_NAME: Meaning = Nothing(
    "in uuidgen, --hex means that the name is written in hex, but `idgen name` hashes only text. \
     To print the UUID without hyphens, pass --form hex",
);

/// For `--from` and `--to` in `idgen convert`.
pub(super) const SIDES: Meaning =
    Near("", "the source and target schemes are the first two arguments, without flags");

const UPPER_AS_FORM: &str = "--format upper, --form upper, --format uppercase, --form uppercase";

const UPPER: &str = "pipe UUIDs through `idgen convert uuid uuid --upper`";

const OUTPUTS: &str = "idgen prints one id per line to standard output; pass --json for JSON, or \
    --form to choose the encoding";

const OUTPUT_FILE: &str = "idgen prints to standard output; to write a file, end the command with \
    > FILE. To change the format, pass --json or --form";

const SHARDS: &str = "in instagram ids, the shard is the node id, so pass --node; \
    --shard is for generating ids of the scheme sharded";

const NO_NANOID: &str = "idgen does not generate NanoIDs, or ids with a custom length or \
    alphabet; for a short random id, run `idgen generate uuid-v4 --form base62`";

const WHOLE_NODE: &str = "--node takes the whole node id, and a worker's number may be only a \
    part of it. In Twitter's layout, the node id is 32 times the datacenter, plus the worker";

const STRIDE: &str =
    "pass --stride OFFSET/STEP: 1/10 yields 1, 11, 21, and 10/10 yields 10, 20, 30";

const ONE_EPOCH: &str = "ids with different epochs can be equal, so never change a column's epoch";

/// Returns advice for a format that idgen can decode, but not generate.
pub(super) fn not_generated(name: &str) -> String {
    match name {
        "nanoid" => NO_NANOID.into(),
        _ => format!(
            "idgen can only decode {name} ids; for an id that sorts by time, run `idgen generate \
             ulid`"
        ),
    }
}
