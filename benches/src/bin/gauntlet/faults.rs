//! Runs generators under faults, such as a clock that jumps, and checks their ids.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use idgen::clock::{Clock, SystemClock};

use crate::clock;
use crate::made::{Made, check_no_reissue, copies};
use crate::process::{in_child, on_both_sides};
use crate::roster::subjects;
use crate::subject::{Copying, End, Next, Subject};

/// The name and description of each fault. Each is a column in the table of results.
pub const FAULTS: [(&str, &str); 10] = [
    ("back", "the clock steps back six times by 50 ms under load"),
    (
        "forward",
        "the clock steps 10 s forward; the program measures how far ids lag behind it after one \
         second and after three; a generator that returns errors is retried for up to 10 s",
    ),
    ("frozen", "the clock stands still for 300 ms under load, and then continues"),
    ("restart", "the process ends, and starts again with the clock set back by 200 ms"),
    (
        "fork",
        "the process forks, and parent and child make ids at the same moment while the wall clock \
         stands still; this is done ten times",
    ),
    (
        "exhaust",
        "for 300 ms, ids are requested faster than the layout allows; then the process restarts",
    ),
    (
        "overflow",
        "the clock steps past the last time that fits in an id; idgen's generators ignore a step \
         of centuries, so their clock starts 100 s before that time and advances in small steps",
    ),
    (
        "clone",
        "the generator (or the state that its caller keeps) is copied, and both copies make ids in \
         the same tick; *not cloneable* means that the compiler does not allow a copy, which the \
         program asserts",
    ),
    ("node", "the generator is given a node id that is one above the maximum"),
    ("counter", "the processor's counter jumps, stands still, and differs between processors"),
];

/// The result of running one generator under one fault. The generator handled the fault, or it
/// failed, or the run was inconclusive. Each variant contains the text for the table's cell.
pub enum Finding {
    Passed(String),
    Failed(String),
    Inconclusive(String),
}

use Finding::{Failed, Inconclusive, Passed};

/// The result, or an error that counts as a failure.
type Verdict = Result<Finding, String>;

/// How long to keep asking a generator that returns errors instead of ids.
const PATIENCE: Duration = Duration::from_secs(10);

/// The result if the generator returns an error at its start.
const REFUSES: &str = "refuses to start";

const UNSEEN: &str = "does not look at the clock";

/// Runs a generator under a fault. Prints the result as `well`, `badly` or `nothing`, with an
/// explanation.
pub fn meet(subject: &str, fault: &str, folder: &Path) -> ExitCode {
    std::panic::set_hook(Box::new(|_| ()));
    let subject = subjects().into_iter().find(|known| known.name == subject).expect("a subject");
    if let Some(begins) = subject.begins {
        clock::set(begins);
    }
    let met = catch_unwind(AssertUnwindSafe(|| run(&subject, fault, folder)));
    match met {
        Ok(Ok(Passed(how))) => println!("well {how}"),
        Ok(Ok(Inconclusive(why))) => println!("nothing {why}"),
        // If a generator refuses to start, it never meets the fault, so the run is inconclusive.
        // For idgen's own supported setups (`promised`), a refusal counts as a failure instead.
        Ok(Err(refuses)) if refuses == REFUSES && !subject.promised => {
            println!("nothing {refuses}")
        }
        Ok(Ok(Failed(how)) | Err(how)) => println!("badly {how}"),
        Err(_) => println!("badly panics"),
    }
    // Exit explicitly, because another library's ticker thread might run forever.
    std::process::exit(0)
}

fn run(subject: &Subject, fault: &str, folder: &Path) -> Verdict {
    match fault {
        "back" => back(subject, folder),
        "forward" => forward(subject, folder),
        "frozen" => frozen(subject, folder),
        "restart" => restart(subject, folder),
        "fork" => fork(subject, folder),
        "exhaust" => exhaust(subject, folder),
        "overflow" => overflow(subject, folder),
        "clone" => copy(subject, folder),
        "node" => node(subject, folder),
        #[cfg(target_arch = "x86_64")]
        "counter" => counter(subject, folder),
        _ => Ok(Inconclusive("not applicable".into())),
    }
}

/// Builds a generator, and lets it make its first ids.
fn started(subject: &Subject, folder: &Path) -> Result<(Next, Made), String> {
    let mut next = (subject.build)(None, folder).map_err(|_| REFUSES.to_owned())?;
    let mut made = Made::by(subject);
    made.ask(&mut next, 1_000, Duration::from_secs(1));
    Ok((next, made))
}

/// Runs a generator under a clock fault. If the generator does not read the clock meanwhile, the
/// run shows nothing about the generator.
fn under_clock_fault(
    subject: &Subject,
    folder: &Path,
    fault: impl FnOnce(&mut Made, &mut Next),
) -> Verdict {
    let (mut next, mut made) = started(subject, folder)?;
    let reads = clock::reads();
    fault(&mut made, &mut next);
    let seen = clock::reads() > reads;
    made.ask_again(&mut next, PATIENCE);
    let how = made.verdict()?;
    Ok(if seen || subject.millis.is_none() { Passed(how) } else { Inconclusive(UNSEEN.into()) })
}

fn back(subject: &Subject, folder: &Path) -> Verdict {
    under_clock_fault(subject, folder, |made, next| {
        for _ in 0..6 {
            clock::step(-50);
            made.ask(next, 200_000, Duration::from_millis(100));
        }
    })
}

fn frozen(subject: &Subject, folder: &Path) -> Verdict {
    under_clock_fault(subject, folder, |made, next| {
        clock::freeze(true);
        // Unfreeze the clock from another thread, because the generator may block until the clock
        // advances.
        std::thread::spawn(|| {
            SystemClock.wait(Duration::from_millis(300));
            clock::freeze(false);
        });
        made.ask(next, 2_000_000, Duration::from_millis(400));
        made.ask(next, 1_000, Duration::from_millis(100));
    })
}

#[cfg(target_arch = "x86_64")]
fn counter(subject: &Subject, folder: &Path) -> Verdict {
    let (mut next, mut made) = started(subject, folder)?;
    for fault in 0..crate::counter::FAULTS.len() {
        let mut late = Ok(0);
        let work = || made.ask(&mut next, 500, Duration::from_millis(100));
        if crate::counter::with_fault(fault, work) == 0 {
            return Ok(Inconclusive("does not read it".into()));
        }
        if let Some(millis) = &subject.millis {
            crate::counter::with_fault(fault, || late = lateness(&mut made, &mut next, millis));
        }
        if late? > 1_500 {
            return Err("the time stands still".into());
        }
    }
    made.verdict().map(Passed)
}

fn forward(subject: &Subject, folder: &Path) -> Verdict {
    let Some(millis) = &subject.millis else { return Ok(Inconclusive("no time".into())) };
    let (mut next, mut made) = started(subject, folder)?;
    clock::step(10_000);
    made.ask(&mut next, 1_000, Duration::from_millis(100));
    made.ask_again(&mut next, PATIENCE);
    SystemClock.wait(Duration::from_secs(1));
    let late = lateness(&mut made, &mut next, millis)?;
    if late.abs() <= 1_000 {
        return made.verdict().map(Passed);
    }
    // The generator might still be catching up with the clock, so measure again after two seconds.
    let start = clock::monotonic();
    SystemClock.wait(Duration::from_secs(2));
    let later = lateness(&mut made, &mut next, millis)?;
    let how = made.verdict()?;
    let passed = i64::try_from(clock::since(start).as_millis()).expect("seconds");
    let percent = ((late - later) as f64 * 100.0 / passed as f64).round();
    if percent < 5.0 {
        return Err(format!("{:.1} s behind", later as f64 / 1e3));
    }
    let refused = if how.is_empty() { how } else { format!("{how}, then ") };
    Ok(Passed(format!("{refused}{:.1} s behind, catches up at {percent} %", later as f64 / 1e3)))
}

/// Returns how far the time in new ids is behind the wall clock, in milliseconds.
///
/// An id records only the start of its tick. With ticks of a second, even an up-to-date id could
/// seem almost a second behind. So the measurement starts just after a new tick has begun.
fn lateness(made: &mut Made, next: &mut Next, millis: &dyn Fn(u128) -> i64) -> Result<i64, String> {
    let start = clock::monotonic();
    let (mut first, mut least, mut samples) = (None, i64::MAX, 0);
    loop {
        made.ask(next, 1, Duration::ZERO);
        made.ask_again(next, PATIENCE);
        let now = clock::millis();
        let last = millis(*made.words.last().ok_or("made nothing")?);
        if last > *first.get_or_insert(last) || clock::since(start) > Duration::from_secs(2) {
            // Take the smallest of several differences, because this process may be paused between
            // making an id and reading the clock.
            least = least.min(now - last);
            samples += 1;
            if samples == 10 {
                return Ok(least);
            }
        }
        SystemClock.wait(Duration::from_micros(200));
    }
}

/// Checks that a restart with the clock set back repeats no id.
///
/// A forked child generates ids, and exits without releasing anything, as in a crash. The parent, which
/// has made no ids yet, then sets the clock back and acts as the restarted program.
fn restart(subject: &Subject, folder: &Path) -> Verdict {
    let before = in_child(|| {
        let (mut next, mut made) = started(subject, folder)?;
        made.ask(&mut next, 100_000, Duration::from_millis(100));
        Ok(made.words)
    })?;
    clock::step(-200);
    let (made, how) = start_again(subject, folder, Duration::from_millis(400))?;
    check_no_reissue(&before, &made.words)?;
    Ok(Passed(how))
}

fn exhaust(subject: &Subject, folder: &Path) -> Verdict {
    let before = in_child(|| {
        let (mut next, mut made) = started(subject, folder)?;
        made.ask(&mut next, 2_000_000, Duration::from_millis(300));
        made.fault().map_or(Ok(made.words), Err)
    })?;
    let ahead = subject.millis.as_ref().and_then(|millis| before.last().map(|&word| millis(word)));
    let ahead = ahead.map_or(0, |last| last - clock::millis());
    let (made, how) = start_again(subject, folder, Duration::from_millis(200))?;
    check_no_reissue(&before, &made.words)?;
    Ok(Passed(if ahead > 20 { format!("runs {ahead} ms ahead") } else { how }))
}

/// Starts the generator again. Returns its ids, and a short description of its behaviour.
fn start_again(subject: &Subject, folder: &Path, time: Duration) -> Result<(Made, String), String> {
    let start = clock::monotonic();
    let (mut next, mut made) = started(subject, folder)?;
    let took = clock::since(start);
    made.ask(&mut next, 2_000_000, time);
    made.ask_again(&mut next, PATIENCE);
    let how = made.verdict()?;
    let late = took > Duration::from_millis(150) && how.is_empty();
    Ok((made, if late { format!("starts after {} ms", took.as_millis()) } else { how }))
}

fn fork(subject: &Subject, folder: &Path) -> Verdict {
    const TRIES: usize = 10;
    let (mut next, mut made) = started(subject, folder)?;
    let (mut all_ids, mut refusals) = (Vec::new(), 0);
    for _ in 0..TRIES {
        clock::freeze(true);
        // Make one id before the fork, so that parent and child both start in the current tick.
        made.ask(&mut next, 1, Duration::ZERO);
        let (parent_ids, child_ids) = on_both_sides(|is_child| {
            let mut made = if is_child { Made::by_child(subject) } else { Made::by(subject) };
            made.ask(&mut next, 300, Duration::from_secs(1));
            made.fault().map_or(Ok(made.words), Err)
        })?;
        clock::freeze(false);
        refusals += usize::from(child_ids.is_empty());
        made.words.extend(parent_ids);
        all_ids.extend(child_ids);
        // Stop after two refusals to save time, because a generator waits before each refusal.
        if refusals == 2 {
            break;
        }
    }
    made.ask_again(&mut next, PATIENCE);
    made.verdict()?;
    all_ids.extend(&made.words);
    match copies(&all_ids) {
        0 if refusals > 0 => Ok(Passed("the child refuses".into())),
        0 => Ok(Passed(String::new())),
        twice => Err(format!("{twice} of {} ids duplicated", all_ids.len())),
    }
}

fn overflow(subject: &Subject, folder: &Path) -> Verdict {
    let Some(millis) = &subject.millis else { return Ok(Inconclusive("no time".into())) };
    let year = 31_556_952_000;
    let (steps, step) = match subject.ends {
        End::At(end) => {
            clock::set(end - 100_000);
            (26, 4_000)
        }
        End::Before(ends) => (1, (ends - 2026) * year),
    };
    let (mut next, mut made) = started(subject, folder)?;
    if made.words.is_empty() {
        return Err("makes nothing before the end".into());
    }
    let reads = clock::reads();
    for _ in 0..steps {
        clock::step(step);
        SystemClock.wait(Duration::from_millis(50)); // time for a ticker thread
        made.error = None;
        made.ask(&mut next, 5_000, Duration::from_millis(100));
    }
    let seen = clock::reads() > reads;
    made.verdict()?;
    if made.error.is_some() {
        return Ok(Passed("refuses".into()));
    }
    if !seen {
        return Ok(Inconclusive(UNSEEN.into()));
    }
    let last = millis(*made.words.last().ok_or("made nothing")?);
    let (off, off_true) = (clock::millis() - last, clock::machine_millis() - last);
    if off.abs() < 10_000 {
        return Ok(Passed("continues".into()));
    }
    // The clock was moved forward to make the generator run out of time bits. If the ids still show
    // the real time, the generator ignored the jump and never ran out, so the run is inconclusive.
    if off_true.abs() < 10_000 {
        return Ok(Inconclusive("ignores the step".into()));
    }
    Err(format!("ids dated {} years too early", off / year))
}

fn copy(subject: &Subject, folder: &Path) -> Verdict {
    let [mut one, mut other] = match &subject.copying {
        Copying::Made(copies) => copies(folder),
        Copying::Refused => return Ok(Passed("not cloneable".into())),
        Copying::NoGenerator => return Ok(Inconclusive("no generator to copy".into())),
    };
    let mut made = Made::by_copies(subject);
    clock::freeze(true);
    made.ask(&mut one, 1_000, Duration::from_millis(100));
    made.ask(&mut other, 1_000, Duration::from_millis(100));
    made.verdict().map(Passed)
}

fn node(subject: &Subject, folder: &Path) -> Verdict {
    let Some(nodes) = &subject.node else { return Ok(Inconclusive("not applicable".into())) };
    let beyond = nodes.greatest + 1;
    let built = catch_unwind(AssertUnwindSafe(|| (subject.build)(Some(beyond), folder)));
    let Ok(built) = built else { return Ok(Passed("panics when built".into())) };
    let Ok(mut next) = built else { return Ok(Passed("refuses".into())) };
    match catch_unwind(AssertUnwindSafe(&mut *next)) {
        Ok(Ok(word)) => Err(format!("node {beyond} becomes {}", (nodes.read)(word))),
        Ok(Err(_)) => Ok(Passed("refuses".into())),
        Err(_) => Err("panics".into()),
    }
}
