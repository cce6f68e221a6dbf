//! Measures how fast ids are decoded (as in `idgen inspect`) and compared (as in `idgen verify`).
//! The ids are binary integers (`words` in the case names) or lines of text.
//!
//! The baselines are what a programmer would write by hand, and check less.

use std::fs;
use std::hint::black_box;
use std::sync::Arc;

use idgen::generator::{Builder, Generator};
use idgen::layout::Parts;
use idgen::snowflake::Snowflake;
use idgen::text::Form;
use idgen::uuid::UuidV7;
use idgen::{Id, IdScheme, Scheme, Word};
use idgen_bench::{Contender, look, timed};
use idgen_verify::{Checker, Format, Options};
use tempfile::TempDir;

use crate::case::Case;

const COUNT: usize = 4_096;

/// Number of files to verify. Each file has the ids of one node, and all cover the same period.
const FILES: u64 = 8;

/// Number of ids in a file.
const IDS_A_FILE: u64 = 1 << 16;

/// Number of ids that each node makes per tick. The value is typical of a busy generator.
const IDS_A_TICK: u64 = 1_000;

pub fn cases() -> Vec<Case> {
    let ids = Builder::<Snowflake>::new().node(7).shared().expect("a generator");
    let snowflakes: Vec<u64> =
        ids.generate_batch(COUNT).expect("ids").into_iter().map(u64::from).collect();
    let ids = UuidV7::generator().expect("a generator");
    let uuids: Vec<u128> =
        ids.generate_batch(COUNT).expect("ids").into_iter().map(u128::from).collect();
    let mut cases = vec![
        words::<Snowflake>("snowflake/inspect/words/idgen", &snowflakes),
        words::<UuidV7>("uuid-v7/inspect/words/idgen", &uuids),
        words_at_run_time::<Snowflake>("snowflake/inspect/words/idgen-run-time", &snowflakes),
        lines::<Snowflake>("snowflake/inspect/lines/idgen", &snowflakes, Form::Decimal),
        lines::<Snowflake>("snowflake/inspect/lines-base32/idgen", &snowflakes, Form::Base32),
        lines::<UuidV7>("uuid-v7/inspect/lines/idgen", &uuids, Form::Uuid),
        shifts("snowflake/inspect/words/shifts", &snowflakes),
        parsed("snowflake/inspect/lines/std", &snowflakes, Form::Decimal, |line| {
            line.parse().expect("a number")
        }),
        parsed("uuid-v7/inspect/lines/uuid", &uuids, Form::Uuid, |line| {
            uuid::Uuid::try_parse(line).expect("a UUID").as_u128()
        }),
    ];
    cases.extend(verified("snowflake/verify/words", Format::U64_LE, IDS_A_TICK));
    // With only one id per tick, merging the files has to switch to another file after every id.
    cases.extend(verified("snowflake/verify/words-sparse", Format::U64_LE, 1));
    cases.extend(verified("snowflake/verify/lines", Format::Text(Form::Decimal), IDS_A_TICK));
    cases
}

/// Decodes an id: validates the integer, and reads its tick, node and sequence.
fn fold<S: IdScheme>(word: S::Word) -> u64 {
    let parts = Id::<S>::from_word(word).expect("an id").parts();
    parts.tick ^ parts.node ^ parts.sequence
}

fn words<S: IdScheme>(name: &str, words: &[S::Word]) -> Case {
    let (own, checked) = (words.to_vec(), words.to_vec());
    let contender = Contender::timing(name, COUNT as u64, move |calls| {
        timed(|| {
            for _ in 0..calls {
                let all = black_box(&own).iter().fold(0, |all, &word| all ^ fold::<S>(word));
                black_box(all);
            }
        })
    });
    let carries = "validates a binary id, and splits it into tick, node and sequence";
    Case::new(contender, carries, move || {
        let wrong = checked.iter().find(|&&word| {
            let parts = Scheme::of::<S>().layout.unpack(word.into());
            fold::<S>(word) != parts.tick ^ parts.node ^ parts.sequence
        });
        wrong.map_or(Ok(()), |word| Err(format!("{word} was misread")))
    })
}

fn words_at_run_time<S: IdScheme<Word = u64>>(name: &str, words: &[u64]) -> Case {
    let (own, checked) = (words.to_vec(), words.to_vec());
    let take_apart = |scheme: &Scheme, words: &[u64]| {
        words.iter().fold(0, |all, &word| {
            scheme.layout.check(word.into()).expect("an id");
            let parts = scheme.layout.unpack(word.into());
            all ^ parts.tick ^ parts.node ^ parts.sequence
        })
    };
    let contender = Contender::timing(name, COUNT as u64, move |calls| {
        let scheme = black_box(Scheme::of::<S>());
        timed(|| (0..calls).for_each(|_| _ = black_box(take_apart(&scheme, black_box(&own)))))
    });
    Case::new(contender, "like `idgen`, but the layout is known only at run time", move || {
        let all = checked.iter().fold(0, |all, &word| all ^ fold::<S>(word));
        same(take_apart(&Scheme::of::<S>(), &checked), all)
    })
}

fn lines<S: IdScheme>(name: &str, words: &[S::Word], form: Form) -> Case {
    let text = lines_of(words, form);
    let checked = words.to_vec();
    let read = move |text: &str| {
        text.lines()
            .fold(0, |all, line| all ^ fold::<S>(form.decode::<S::Word>(line).expect("an id")))
    };
    let own = text.clone();
    let contender = Contender::timing(name, COUNT as u64, move |calls| {
        timed(|| (0..calls).for_each(|_| _ = black_box(read(black_box(&own)))))
    });
    let carries =
        "parses a line of text, validates the id, and splits it into tick, node and sequence";
    Case::new(contender, carries, move || {
        let all = checked.iter().fold(0, |all, &word| all ^ fold::<S>(word));
        same(read(&text), all)
    })
}

fn shifts(name: &str, words: &[u64]) -> Case {
    let split = |words: &[u64]| {
        words.iter().fold(0, |all, word| all ^ (word >> 22) ^ (word >> 12 & 1_023) ^ (word & 4_095))
    };
    let (own, checked) = (words.to_vec(), words.to_vec());
    let contender = Contender::timing(name, COUNT as u64, move |calls| {
        timed(|| (0..calls).for_each(|_| _ = black_box(split(black_box(&own)))))
    });
    Case::new(contender, "baseline: splits a binary id, and validates nothing", move || {
        same(split(&checked), checked.iter().fold(0, |all, &word| all ^ fold::<Snowflake>(word)))
    })
}

fn parsed<W: Word>(
    name: &str,
    words: &[W],
    form: Form,
    parse: impl Fn(&str) -> W + 'static,
) -> Case {
    let text = lines_of(words, form);
    let is_right = text.lines().map(&parse).eq(words.iter().copied());
    let contender = Contender::timing(name, COUNT as u64, move |calls| {
        let read = || black_box(&text).lines().for_each(|line| look(&parse(line)));
        timed(|| (0..calls).for_each(|_| read()))
    });
    Case::new(contender, "baseline: only parses a line of text", move || {
        is_right.then_some(()).ok_or_else(|| "a text was misread".into())
    })
}

fn lines_of<W: Word>(words: &[W], form: Form) -> String {
    words.iter().map(|&word| form.encode(word).as_str().to_owned() + "\n").collect()
}

fn same(read: u64, expected: u64) -> Result<(), String> {
    if read == expected { Ok(()) } else { Err(format!("{read} was read for {expected}")) }
}

/// A case that verifies files, and its baseline. It checks that all ids belong to the scheme and are
/// distinct, and finds their order and gaps.
fn verified(group: &str, format: Format, ids_a_tick: u64) -> [Case; 2] {
    fn check(folder: &TempDir, format: Format) -> idgen_verify::Report {
        let mut checker = Checker::new(Scheme::of::<Snowflake>(), Options::default());
        for file in 0..FILES {
            let path = folder.path().join(file.to_string());
            checker.check_file(path, format).expect("a file that can be read");
        }
        checker.finish().expect("a check to its end")
    }
    let folder = Arc::new(tempfile::tempdir().expect("a folder"));
    for node in 0..FILES {
        fs::write(folder.path().join(node.to_string()), file_of(node, format, ids_a_tick))
            .expect("a file");
    }
    let baseline = sorted(&format!("{group}/sort"), Arc::clone(&folder), format);
    let measured = Arc::clone(&folder);
    let contender = Contender::timing(format!("{group}/idgen"), FILES * IDS_A_FILE, move |calls| {
        timed(|| (0..calls).for_each(|_| _ = black_box(check(&measured, format))))
    });
    let carries = "reads eight files on all processors; checks that the ids are valid and \
        distinct, and reports their order and gaps";
    let ours = Case::new(contender, carries, move || {
        let report = check(&folder, format);
        if report.is_clean() { Ok(()) } else { Err(format!("{report:?}")) }
    });
    [ours, baseline]
}

fn sorted(name: &str, folder: Arc<TempDir>, format: Format) -> Case {
    let count_distinct = move || {
        let mut ids = Vec::<u64>::new();
        for file in 0..FILES {
            let bytes = fs::read(folder.path().join(file.to_string())).expect("a file");
            if let Format::Text(_) = format {
                let lines = str::from_utf8(&bytes).expect("text").lines();
                ids.extend(lines.map(|line| line.parse::<u64>().expect("a number")));
            } else {
                ids.extend(bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes));
            }
        }
        ids.sort();
        ids.dedup();
        ids.len() as u64
    };
    let measured = count_distinct.clone();
    let contender = Contender::timing(name, FILES * IDS_A_FILE, move |calls| {
        timed(|| (0..calls).for_each(|_| _ = black_box(measured())))
    });
    let carries = "baseline: reads eight files on one processor, sorts their ids, and counts the \
        distinct ones";
    Case::new(contender, carries, move || same(count_distinct(), FILES * IDS_A_FILE))
}

/// The ids of one node, in order.
fn file_of(node: u64, format: Format, ids_a_tick: u64) -> Vec<u8> {
    let scheme = Scheme::of::<Snowflake>();
    let mut bytes = Vec::new();
    for number in 0..IDS_A_FILE {
        let (tick, sequence) = (1_000_000 + number / ids_a_tick, number % ids_a_tick);
        let parts = Parts { tick, node, sequence, payload: 0 };
        let word = scheme.pack(parts).expect("parts of an id");
        match format {
            Format::Text(form) => {
                bytes.extend_from_slice(scheme.format_as(word, form).to_string().as_bytes());
                bytes.push(b'\n');
            }
            _ => bytes.extend_from_slice(&u64::try_from(word).expect("64 bits").to_le_bytes()),
        }
    }
    bytes
}
