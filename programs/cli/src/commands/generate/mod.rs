//! `idgen generate`: prints ids as fast as the pipe and the layout allow.

mod backdated;
mod data;

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use clap::Args;
use idgen::catalog::Entry;
use idgen::catalog::Overrides;
use idgen::generator::ErasedGenerator;
use idgen::lease::Realm;
use idgen::typed::Prefix;
use idgen::{AnyIds, Recipe, Scheme};
use idgen_loops::{Line, optimised};
use indicatif::ProgressBar;

use self::backdated::Backdated;
use self::data::DataFlags;
use crate::exit::Failure;
use crate::leases::state;
use crate::output::stdout;
use crate::scheme::arguments::{
    Custom, SchemeNames, form, form_names, grouped, has_ended, is_preset, names,
};
use crate::scheme::choice;

/// The number of ids that are generated in one batch.
const BATCH: usize = 8_192;

/// Output is buffered until it reaches this many bytes, or until the generator has to wait.
const CHUNK: usize = 64 * 1_024;

/// This many ids or more get a progress bar.
const LONG_WORK: u64 = 1_000_000;

pub(crate) const EXAMPLES: &str = "\
Examples:
  idgen generate
  idgen generate uuid-v7 -n 5
  idgen generate twitter -n 3 --node 378 --form base32
  idgen generate -n 100000 --node 7 --json
  idgen generate --layout 41:5:5:12 --epoch 2024-01-01 --tick 1ms --namespace demo
  idgen generate sharded --shard 42 --namespace photos
  idgen generate --node 32 --block 5 -n 3
  idgen generate uuid-v7 --prefix order
  idgen generate ulid --at 2024-01-01 -n 3
  printf '2024-01-01 09:30\\n' | idgen generate uuid-v7 --times --zone UTC
  idgen generate uuid-v7 --times --column created_at --zone UTC orders.csv
  idgen generate -n 5 --store postgres://app@db/shop

If the scheme has node ids, each process locks one in the state folder: the one that --node names, \
or any free one. Before the process issues ids, it records an upper bound for them. No other \
process or later run can then repeat an id, even if the clock is set back. A node id is unique \
only within its folder. To share node ids among several machines or containers, use a server that \
they can all reach: \
--store redis://cache, or IDGEN_STORE in the environment.

Exit codes:
  0  success
  1  data: a bad file, or a timeout
  2  usage: a bad flag or value";

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    /// Scheme of the ids [default: snowflake]
    #[arg(value_parser = SchemeNames(|| names(is_offered, is_preset)), conflicts_with_all = ["config", "layout"])]
    pub(crate) scheme: Option<String>,
    /// Number of ids
    #[arg(short = 'n', long, value_name = "N", default_value_t = 1, value_parser = grouped)]
    pub(crate) count: u64,
    /// Node id (worker ID) of this generator [default: a free one from the state folder]
    #[arg(long, value_name = "N")]
    pub(crate) node: Option<u64>,
    #[command(flatten)]
    data_flags: DataFlags,
    /// Use a block of 2^BITS node ids, which yields up to 2^BITS times as many ids
    #[arg(long, value_name = "BITS")]
    pub(crate) block: Option<u32>,
    /// Use a layout with a 41-bit tick, N bits of node id and 22 - N bits of sequence
    #[arg(long, value_name = "N", conflicts_with_all = ["config", "layout"],
          value_parser = clap::value_parser!(u8).range(1..=21))]
    pub(crate) node_bits: Option<u8>,
    /// Text form of the ids; native is the scheme's default
    #[arg(long, value_name = "FORM", default_value = "native", value_parser = form_names())]
    pub(crate) form: String,
    /// Print typed ids with this prefix, such as order_01h455vb4pex5vsknk084sn02q (TypeID)
    #[arg(long, value_name = "PREFIX", conflicts_with = "form")]
    pub(crate) prefix: Option<String>,
    /// Print one JSON object per line: scheme and id
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten)]
    pub(crate) custom: Custom,
    /// How far ids may run ahead of the clock, such as 10ms
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_duration)]
    pub(crate) max_drift: Option<Duration>,
    /// How long to wait for an id, such as 1s
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_duration)]
    pub(crate) max_wait: Option<Duration>,
    /// Distribute `id % n` evenly at any rate, for sharding
    #[arg(long)]
    pub(crate) spread: bool,
    /// Maximum window length in a state folder, from 1s to 1h [default: 2s]
    #[arg(long, value_name = "DURATION", value_parser = idgen::config::parse_window)]
    pub(crate) window: Option<Duration>,
    #[command(flatten)]
    pub(crate) state: state::StoreFlags,
    /// Record nothing. The ids are then unique only if no other process uses the same node id, and
    /// if the clock is never set back between runs
    #[arg(long, conflicts_with_all = ["store", "state", "replica", "namespace", "window"])]
    pub(crate) stateless: bool,
    #[command(flatten)]
    backdated: Backdated,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let prefix = arguments.prefix.as_deref().map(Prefix::try_new).transpose();
    let prefix = prefix.map_err(|error| Failure::Usage(format!("--prefix: {error}")))?;
    let (mut recipe, original) = recipe(arguments)?;
    let scheme = recipe.scheme;
    let mut line = Line::new(&scheme, form(&arguments.form), arguments.json);
    line.prefix = prefix;

    if arguments.backdated.is_wanted()? {
        let way = "--at and --times cannot fill data fields; omit them, and pass --shard or --data";
        choice::refuse_data(&scheme, way)?;
        return arguments.backdated.run(&scheme, arguments.count, &line, arguments.json);
    }

    arguments.data_flags.check(&scheme)?;
    if arguments.stateless {
        recipe.settings.node = stateless_node(&recipe)?;
    }

    // Report mistakes before the command waits for a node id or records anything.
    recipe.check_settings().map_err(|error| choice::failure(&scheme, error))?;
    if arguments.count == 0 {
        return Ok(());
    }
    stdout::check()?;

    let ids = if arguments.stateless || !recipe.needs_node() {
        // This generator records nothing, so reject flags such as `--store`.
        arguments.state.refuse(&scheme)?;
        AnyIds::without_lease(recipe).map_err(|error| state::failed_start(&scheme, error))?
    } else {
        crate::leases::namespace::lease(recipe, original, &arguments.state, arguments.window)?
    };
    let ids = arguments.data_flags.apply(ids)?;

    #[cfg(all(unix, feature = "stores"))]
    let _ending = arguments.state.address().map(|_| crate::leases::signals::close_on_signal(&ids));

    let progress = progress(arguments.count);
    let done =
        write_ids(optimised(&ids), arguments.count, &line, &mut stdout::Lines::new(), &progress);
    progress.finish_and_clear();
    done
}

/// Returns whether the help lists this scheme for `idgen generate`.
fn is_offered(entry: &Entry) -> bool {
    !choice::is_from_names(entry) && !has_ended(&entry.scheme)
}

/// Returns the requested scheme and settings, in the same form as [`choice::recipe`].
fn recipe(arguments: &Arguments) -> Result<(Recipe, Option<Scheme>), Failure> {
    let name = arguments.scheme.as_deref().unwrap_or("snowflake");
    let (mut recipe, mut original) = choice::recipe(name, &arguments.custom)?;
    let custom = &arguments.custom;
    if custom.sets_time() && !custom.has_scheme() && recipe.scheme.layout.tick_bits() == 0 {
        return Err(Failure::usage(format!("{name} ids have no timestamp"))
            .tip(format!("omit {}", custom.time_flags())));
    }

    if let Some(bits) = arguments.node_bits {
        if recipe.scheme.timebase.is_none() {
            return Err(Failure::usage(format!(
                "{name} ids have no timestamp, so --node-bits does not apply"
            ))
            .tip("omit --node-bits"));
        }
        if let Some(field) = recipe.scheme.layout.data_fields().next() {
            return Err(Failure::usage(format!(
                "--node-bits would remove the field '{}' from {name} ids",
                field.name()
            ))
            .tip(format!(
                "replace the scheme and --node-bits with --layout and --epoch; `idgen schemes \
                 {name}` shows their current values"
            )));
        }

        original.get_or_insert(recipe.scheme);
        let layout = format!("41:{bits}:{}", 22 - bits).parse();
        recipe.scheme.layout = layout.map_err(|error| Failure::Usage(format!("{error}")))?;
        recipe.scheme.name = choice::CUSTOM;
    }

    recipe.settings = recipe.settings.overridden_by(Overrides {
        node: arguments.node,
        block_bits: arguments.block,
        max_drift: arguments.max_drift,
        max_wait: arguments.max_wait,
        spread: arguments.spread.then_some(true),
    });
    Ok((recipe, original))
}

/// Returns the node id to use with `--stateless`. The user must supply it, unless the layout has
/// only one node id.
fn stateless_node(recipe: &Recipe) -> Result<Option<u64>, Failure> {
    let scheme = &recipe.scheme;
    let node = recipe.settings.node;
    if node.is_some() || !recipe.needs_node() {
        return Ok(node);
    }

    match Realm::of(*scheme).last_node() {
        0 => Ok(Some(0)),
        last => Err(Failure::usage("--stateless needs --node").tip(format!(
            "pass --node N, with a node id from 0 to {last} that no other process uses"
        ))),
    }
}

/// Writes `count` lines. If the generator fails, writes the ids that it has generated so far.
fn write_ids(
    ids: &dyn ErasedGenerator,
    count: u64,
    line: &Line<'_>,
    out: &mut impl Write,
    progress: &ProgressBar,
) -> Result<(), Failure> {
    let mut words = [0; BATCH];
    let mut text = Vec::with_capacity(2 * CHUNK);
    let mut left = count;

    while left > 0 {
        let batch = usize::try_from(left).map_or(BATCH, |left| left.min(BATCH));
        let made = match ids.try_fill_words(&mut words[..batch]) {
            Ok(made) => made,
            Err(_) => {
                // The generator has to wait, so flush the ids that we already have.
                write_out(&mut text, out)?;
                words[0] = ids.generate_word().map_err(|error| {
                    let made = count - left;
                    let error = error.dated(ids.scheme().timebase);
                    Failure::Data(format!("stopped after {made} of {count} ids: {error}"))
                })?;
                1
            }
        };

        line.append_all(&words[..made], &mut text);
        left -= made as u64;
        progress.inc(made as u64);
        if text.len() >= CHUNK || left == 0 {
            write_out(&mut text, out)?;
        }
    }
    Ok(())
}

/// Writes the text, then clears it.
fn write_out(text: &mut Vec<u8>, out: &mut impl Write) -> io::Result<()> {
    out.write_all(text)?;
    text.clear();
    out.flush()
}

/// Returns a progress bar. It is visible only if there are many ids, they go to a file or a pipe,
/// and standard error is a terminal.
fn progress(count: u64) -> ProgressBar {
    if count < LONG_WORK || !io::stderr().is_terminal() || io::stdout().is_terminal() {
        return ProgressBar::hidden();
    }
    let template = "{wide_bar} {human_pos} of {human_len} ids, {rate}, {eta} left";
    ProgressBar::new(count).with_style(crate::output::progress::style(template))
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use idgen::{FillError, GenerateError, Stall};

    use super::*;

    const STALL: Stall = Stall::WindowEnded { now: 2, end: 1 };

    /// A fake generator that returns three ids immediately, and has to wait for each further id. At
    /// each wait, it records how many lines have been written. It fails after `waits` waits.
    struct Slow {
        scheme: Scheme,
        made: Mutex<u128>,
        waits: usize,
        out: Out,
        written: Mutex<Vec<usize>>,
    }

    #[derive(Clone, Default)]
    struct Out(std::sync::Arc<Mutex<Vec<u8>>>);

    impl Write for Out {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl ErasedGenerator for Slow {
        fn scheme(&self) -> &Scheme {
            &self.scheme
        }

        fn try_fill_words(&self, out: &mut [u128]) -> Result<usize, Stall> {
            let mut made = self.made.lock().unwrap();
            if *made >= 3 {
                return Err(STALL);
            }
            out[..3].copy_from_slice(&[0, 1, 2]);
            *made = 3;
            Ok(3)
        }

        fn fill_words(&self, out: &mut [u128]) -> Result<(), FillError> {
            for (filled, word) in out.iter_mut().enumerate() {
                let mut made = self.made.lock().unwrap();
                let lines =
                    self.out.0.lock().unwrap().iter().filter(|&&byte| byte == b'\n').count();
                let mut written = self.written.lock().unwrap();
                written.push(lines);
                if written.len() > self.waits {
                    let error =
                        GenerateError::from_stall(self.scheme.name, STALL, Default::default());
                    return Err(FillError::new(filled, 1, error));
                }
                *word = *made;
                *made += 1;
            }
            Ok(())
        }
    }

    /// Writes `count` ids from a generator that fails at its third wait. Returns the result, the
    /// output, and how many lines had been written at each wait.
    fn write(count: u64) -> (Result<(), Failure>, String, Vec<usize>) {
        let scheme = idgen::find("snowflake").unwrap().scheme;
        let mut out = Out::default();
        let slow = Slow {
            scheme,
            made: Mutex::default(),
            waits: 2,
            out: out.clone(),
            written: Mutex::default(),
        };
        let line = Line::new(&scheme, None, false);
        let done = write_ids(&slow, count, &line, &mut out, &ProgressBar::hidden());
        let text = String::from_utf8(out.0.lock().unwrap().clone()).unwrap();
        (done, text, slow.written.into_inner().unwrap())
    }

    #[test]
    fn ids_are_written_before_the_generator_waits() {
        let (done, text, written) = write(5);
        assert!(done.is_ok());
        assert_eq!(text, "0\n1\n2\n3\n4\n");
        assert_eq!(written, [3, 4]);
    }

    #[test]
    fn ids_are_written_before_an_error_is_reported() {
        let (done, text, _) = write(9);
        assert_eq!(text, "0\n1\n2\n3\n4\n");
        let Err(Failure::Data(message)) = done else { panic!("{done:?}") };
        assert!(message.contains("and now is "), "{message}");
        assert!(message.starts_with("stopped after 5 of 9 ids: "), "{message}");
    }
}
