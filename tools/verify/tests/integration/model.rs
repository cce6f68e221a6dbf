//! Compares the checker with a simple model that keeps every id in memory. The checker gets so
//! little memory that it writes nearly everything to disk.

#![expect(clippy::cast_possible_truncation, reason = "a bad record may have any bytes")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use idgen_core::layout::Parts;
use idgen_core::{Scheme, UnixTime};
use idgen_snowflake::Snowflake;
use idgen_uuid::{UuidV1, UuidV4};
use idgen_verify::{Checker, Format, Location, Options, Report, Span};
use proptest::prelude::*;

/// The content of a file: ids, and some bad records.
type File = (Format, Vec<Option<u128>>);

/// The place of a record: the file, and the record's number from 1 on.
type At = (usize, u64);

/// The expected results, computed in a simple way.
#[derive(Debug, Default, PartialEq)]
struct Model {
    files: Vec<Counts>,
    distinct: u64,
    /// The places of each id that occurs more than once.
    duplicates: BTreeMap<(u64, u128), Vec<At>>,
    bad: Vec<At>,
    /// For each id that is smaller than its node's previous id: the place, the id, the previous id.
    inversions: Vec<(At, u128, u128)>,
    nodes: BTreeMap<u64, NodeModel>,
    ticks: Option<Stretch>,
}

#[derive(Debug, Default, PartialEq)]
struct Counts {
    ids: u64,
    bad: u64,
    inversions: u64,
    inversions_of_nodes: u64,
}

#[derive(Debug, Default, PartialEq)]
struct NodeModel {
    ids: u64,
    inversions: u64,
    left_out: u64,
    zeros: u64,
    ticks: Option<Stretch>,
}

/// A summary of the ticks from the first id to the last.
///
/// - `ticks` is the number of ticks that have ids.
/// - `empty` is the number of ticks that have none.
/// - `widest` is the longest run of empty ticks, as `(length, tick before the run)`. If there is a
///   tie, it is the earliest such run.
#[derive(Debug, PartialEq)]
struct Stretch {
    first: u64,
    last: u64,
    ticks: u64,
    empty: u64,
    widest: Option<(u64, u64)>,
}

impl Stretch {
    fn from_ticks(ticks: &BTreeSet<u64>) -> Option<Self> {
        let (first, last, all) = (*ticks.first()?, *ticks.last()?, Vec::from_iter(ticks));
        let gaps = all.windows(2).map(|pair| (pair[1] - pair[0] - 1, *pair[0]));
        let gaps = gaps.filter(|&(wide, _)| wide > 0);
        let empty = gaps.clone().map(|(wide, _)| wide).sum();
        // `max_by_key` returns the last of equal values, so search from the end.
        let widest = gaps.rev().max_by_key(|&(wide, _)| wide);
        Some(Self { first, last, ticks: all.len() as u64, empty, widest })
    }

    fn reported(scheme: &Scheme, span: &Span) -> Self {
        let tick = |time: Option<UnixTime>| scheme.timebase.unwrap().nearest_tick(time.unwrap());
        Self {
            first: tick(span.from),
            last: tick(span.to),
            ticks: span.ticks,
            empty: span.empty,
            widest: span.widest.as_ref().map(|gap| (gap.ticks, tick(gap.after))),
        }
    }
}

fn model(scheme: &Scheme, files: &[File]) -> Model {
    let mut model = Model::default();
    let key = |word| (scheme.layout.unpack(word).tick, word);
    let mut places: BTreeMap<(u64, u128), Vec<At>> = BTreeMap::new();
    for (file, (_, records)) in files.iter().enumerate() {
        let (mut counts, mut last, mut last_of) = (Counts::default(), None, BTreeMap::new());
        for (record, number) in records.iter().zip(1..) {
            let Some(word) = *record else {
                counts.bad += 1;
                model.bad.push((file, number));
                continue;
            };
            let id = scheme.layout.unpack(word).node;
            let node = model.nodes.entry(id).or_default();
            counts.ids += 1;
            node.ids += 1;
            counts.inversions += u64::from(last > Some(key(word)));
            last = Some(key(word));
            if let Some(before) = last_of.insert(id, word).filter(|&before| key(before) > key(word))
            {
                counts.inversions_of_nodes += 1;
                node.inversions += 1;
                model.inversions.push(((file, number), word, before));
            }
            places.entry(key(word)).or_default().push((file, number));
        }
        model.files.push(counts);
    }
    let parts = |&(_, word): &(u64, u128)| scheme.layout.unpack(word);
    for (&id, node) in &mut model.nodes {
        let parts: Vec<_> = places.keys().map(parts).filter(|parts| parts.node == id).collect();
        node.ticks = Stretch::from_ticks(&parts.iter().map(|parts| parts.tick).collect());
        node.zeros = parts.iter().filter(|parts| parts.sequence == 0).count() as u64;
        for pair in parts.windows(2).filter(|pair| pair[0].tick == pair[1].tick) {
            node.left_out += pair[1].sequence - pair[0].sequence - 1;
        }
    }
    model.ticks = Stretch::from_ticks(&places.keys().map(|&(tick, _)| tick).collect());
    model.distinct = places.len() as u64;
    places.retain(|_, places| places.len() > 1);
    model.duplicates = places;
    model
}

/// Converts the checker's report to a `Model`, for comparison with the expected one. Also asserts
/// that the report's totals agree with its details.
fn reported(scheme: &Scheme, report: &Report) -> Model {
    let at =
        |place: &Location| (place.file.rsplit('-').next().unwrap().parse().unwrap(), place.record);
    let word = |id: &str| scheme.parse(id).unwrap();
    let duplicates = report.duplicates.first.iter().map(|duplicate| {
        let places: Vec<_> = duplicate.places.iter().map(at).collect();
        assert_eq!(duplicate.times, places.len() as u64);
        assert_eq!(word(&duplicate.id), duplicate.word);
        ((scheme.layout.unpack(duplicate.word).tick, duplicate.word), places)
    });
    let nodes = report.nodes.iter().map(|node| {
        let ticks = node.span.as_ref().map(|span| Stretch::reported(scheme, span));
        let (ids, inversions, left_out) = (node.ids, node.inversions, node.left_out.unwrap_or(0));
        let zeros = node.sequence_zeros.unwrap_or(0);
        (node.node, NodeModel { ids, inversions, left_out, zeros, ticks })
    });
    let files = report.files.iter().map(|file| Counts {
        ids: file.ids,
        bad: file.bad,
        inversions: file.inversions,
        inversions_of_nodes: file.inversions_of_nodes,
    });
    let inversions = report.order.first.iter();
    let model = Model {
        files: files.collect(),
        distinct: report.distinct,
        duplicates: duplicates.collect(),
        bad: report.bad.first.iter().map(|bad| at(&bad.place)).collect(),
        inversions: inversions
            .map(|found| (at(&found.place), word(&found.id), word(&found.before)))
            .collect(),
        nodes: nodes.collect(),
        ticks: report.span.as_ref().map(|span| Stretch::reported(scheme, span)),
    };
    let sum = |count: fn(&Counts) -> u64| model.files.iter().map(count).sum::<u64>();
    assert_eq!(report.ids, sum(|file| file.ids));
    assert_eq!(report.bad.records, sum(|file| file.bad));
    assert_eq!(report.order.of_files, sum(|file| file.inversions));
    assert_eq!(report.order.of_nodes, sum(|file| file.inversions_of_nodes));
    assert_eq!(report.duplicates.ids, model.duplicates.len() as u64);
    assert_eq!(report.duplicates.further, report.ids - report.distinct);
    model
}

/// The bytes of a file. A bad record is an invalid line, or an integer with its highest bit set.
fn write(scheme: &Scheme, (format, records): &File) -> Vec<u8> {
    let mut bytes = Vec::new();
    for record in records {
        let word = record.unwrap_or(u128::MAX);
        let narrow = word as u64;
        match *format {
            Format::Text(form) => {
                let text = record.map(|word| scheme.format_as(word, form).to_string());
                bytes.extend(text.unwrap_or_else(|| "no id".into()).bytes());
                bytes.push(b'\n');
            }
            Format::U64_LE => bytes.extend(narrow.to_le_bytes()),
            Format::U64_BE => bytes.extend(narrow.to_be_bytes()),
            Format::U128_LE => bytes.extend(word.to_le_bytes()),
            Format::U128_BE => bytes.extend(word.to_be_bytes()),
        }
    }
    bytes
}

fn options(memory_bytes: usize) -> Options {
    let mut options = Options::default();
    options.memory_bytes = memory_bytes;
    options.folder = env!("CARGO_TARGET_TMPDIR").into();
    options.listed = usize::MAX;
    options
}

fn check(scheme: &Scheme, files: &[File], memory_bytes: usize) -> Report {
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut checker = Checker::new(*scheme, options(memory_bytes));
    for (i, file) in files.iter().enumerate() {
        let name = format!("file-{i}");
        let bytes = write(scheme, file);
        // Use files and piped input in turn.
        if i % 2 == 0 {
            let path = folder.path().join(name);
            fs::write(&path, bytes).unwrap();
            checker.check_file(path, file.0).unwrap();
        } else {
            checker.check_reader(&name, &*bytes, file.0).unwrap();
        }
    }
    checker.finish().unwrap()
}

fn formats(width: u8) -> impl Strategy<Value = Format> {
    let mut names = vec!["decimal", "hex", "base58", "uuid", "u128le", "u128be"];
    if width == 64 {
        names.extend(["u64le", "u64be"]);
    }
    prop::sample::select(names).prop_map(|name| name.parse().unwrap())
}

/// Generates files whose ids use only a few ticks, nodes and sequence numbers, so that there are
/// many duplicates. About half of the files are sorted.
fn files(scheme: Scheme) -> impl Strategy<Value = Vec<File>> {
    let parts = (0..40_u64, 0..4_u64, 0..40_u64);
    let record = prop::option::weighted(0.99, parts);
    let file =
        (formats(scheme.layout.width()), prop::collection::vec(record, 0..1_500), any::<bool>());
    let file = file.prop_map(move |(format, mut records, sorted)| {
        if sorted {
            records.sort_unstable();
        }
        let word = |(tick, node, sequence)| {
            // Spread the ticks beyond 2^32. Only then does the numeric order of UUIDv1 differ from
            // its order by time.
            let tick = tick * 0x3FFF_FFFF;
            scheme.pack(Parts { tick, node, sequence, payload: 0 }).unwrap()
        };
        (format, records.into_iter().map(|parts| parts.map(word)).collect())
    });
    prop::collection::vec(file, 1..4)
}

/// The node id lies below the sequence, so the ids of several nodes alternate within a tick.
fn node_last() -> Scheme {
    Scheme { layout: "tick=41:sequence=12:node=10".parse().unwrap(), ..Scheme::of::<Snowflake>() }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    #[test]
    fn prop_the_report_agrees_with_a_simple_model(
        files in files(Scheme::of::<Snowflake>()), memory in 0..40_000_usize,
    ) {
        let scheme = Scheme::of::<Snowflake>();
        let report = check(&scheme, &files, memory);
        prop_assert_eq!(reported(&scheme, &report), model(&scheme, &files));
    }

    #[test]
    fn prop_nodes_that_alternate_agree_with_the_model(files in files(node_last())) {
        let scheme = node_last();
        prop_assert_eq!(reported(&scheme, &check(&scheme, &files, 1 << 20)), model(&scheme, &files));
    }

    #[test]
    fn prop_ids_that_do_not_sort_by_time_agree_with_the_model(
        files in files(Scheme::of::<UuidV1>()), memory in 0..40_000_usize,
    ) {
        let scheme = Scheme::of::<UuidV1>();
        let report = check(&scheme, &files, memory);
        prop_assert_eq!(reported(&scheme, &report), model(&scheme, &files));
    }
}

/// Each file is so long that the checker sorts it separately, and then has to merge the files. With
/// more ids in a tick (`in_a_tick`), the merge takes longer runs from each file. Two of the files
/// use the same node id, and some records are missing or invalid.
#[test]
fn long_interleaved_files_agree_with_the_model() {
    let scheme = Scheme::of::<Snowflake>();
    for (in_a_tick, memory) in [(1, 1 << 30), (9, 1 << 30), (2_000, 1 << 30), (9, 1 << 17)] {
        let files = [(0, 7), (1, 11), (1, 2), (2, 500)].map(|(node, missing)| {
            let records = (0..9_000).filter(|number| number % missing != 1).map(|number| {
                let (tick, sequence) = (number / in_a_tick, number % in_a_tick);
                let word = scheme.pack(Parts { tick, node, sequence, payload: 0 }).unwrap();
                (number % 4_400 != 0).then_some(word)
            });
            (Format::U64_LE, records.collect())
        });
        assert_eq!(reported(&scheme, &check(&scheme, &files, memory)), model(&scheme, &files));
    }
}

/// With the least possible memory, the checker writes so many sorted pieces to disk that it cannot
/// merge them all in one pass.
#[test]
fn a_hundred_pieces_on_disk() {
    let scheme = Scheme::of::<Snowflake>();
    let mut word = 1_u64;
    let records = (0..60_000).map(|_| {
        word = word.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        Some(u128::from(word >> 44))
    });
    let files = [(Format::U64_LE, records.collect())];
    let report = check(&scheme, &files, 0);
    assert!(report.spilled > 50_000, "{}", report.spilled);
    assert_eq!(reported(&scheme, &report), model(&scheme, &files));
}

#[test]
fn random_ids_have_no_order_and_no_gaps() {
    let scheme = Scheme::of::<UuidV4>();
    let id = |payload| scheme.pack(Parts { payload, ..Parts::default() }).unwrap();
    let files = [(Format::U128_LE, [9, 7, 8, 7].map(id).map(Some).to_vec())];
    let report = check(&scheme, &files, 0);
    assert_eq!((report.ids, report.distinct, report.duplicates.ids), (4, 3, 1));
    assert!(report.is_ordered() && report.span.is_none() && report.nodes.is_empty());
}

#[test]
fn an_incomplete_word_is_a_bad_record() {
    let mut checker = Checker::new(Scheme::of::<Snowflake>(), options(0));
    let bytes = [5_u64, 9].map(u64::to_le_bytes).concat();
    checker.check_reader("torn", &bytes[..11], Format::U64_LE).unwrap();
    checker.check_reader("wide", &*(1_u128 << 64).to_le_bytes().to_vec(), Format::U128_LE).unwrap();
    let report = checker.finish().unwrap();
    assert_eq!((report.ids, report.bad.records), (1, 2));
    let [torn, wide] = &*report.bad.first else { panic!("{:?}", report.bad) };
    assert_eq!((torn.place.record, &*torn.found), (2, "090000"));
    assert_eq!(torn.fault, "incomplete record: a 64-bit integer needs 8 bytes");
    assert!(wide.fault.contains("64 bits"), "{}", wide.fault);
}

#[test]
fn long_lines_and_a_last_line_without_an_end() {
    let mut text = b"1\n".to_vec();
    text.extend(std::iter::repeat_n(b'9', 3 << 20));
    text.extend(b"\n\n2\r\n1");
    let mut checker = Checker::new(Scheme::of::<Snowflake>(), options(0));
    checker.check_reader("text", &*text, "decimal".parse().unwrap()).unwrap();
    let report = checker.finish().unwrap();
    assert_eq!((report.ids, report.distinct, report.bad.records), (3, 2, 1));
    assert_eq!(report.bad.first[0].place.record, 2);
    assert!(report.bad.first[0].fault.contains("limit of 1 MiB"));
    let places: Vec<_> = report.duplicates.first[0].places.iter().map(|at| at.record).collect();
    assert_eq!(places, [1, 5]);
}

#[test]
fn only_the_lines_with_invalid_text_are_bad_records() {
    let mut checker = Checker::new(Scheme::of::<Snowflake>(), options(0));
    let text = b"1\n2\n\xff42\n3\n\xc3";
    checker.check_reader("text", &text[..], "decimal".parse().unwrap()).unwrap();
    let report = checker.finish().unwrap();
    assert_eq!((report.ids, report.bad.records), (3, 2));
    let records: Vec<_> = report.bad.first.iter().map(|bad| bad.place.record).collect();
    assert_eq!(records, [3, 5]);
}

#[test]
fn a_missing_temporary_folder_is_named() {
    let mut options = options(0);
    options.folder = "/nowhere/at/all".into();
    let mut checker = Checker::new(Scheme::of::<Snowflake>(), options);
    let error = checker.check_reader("pipe", &b"1"[..], Format::U64_LE).unwrap_err();
    assert!(error.to_string().contains("/nowhere/at/all"), "{error}");
    let error = checker.check_file("/nowhere/ids", Format::U64_LE).unwrap_err();
    assert!(error.to_string().starts_with("cannot read /nowhere/ids: "), "{error}");
}

#[test]
fn a_check_finishes_on_the_only_thread_of_a_pool() {
    let pool = rayon_core::ThreadPoolBuilder::new().num_threads(1).build().unwrap();
    let distinct = pool.install(|| {
        let mut checker = Checker::new(Scheme::of::<Snowflake>(), Options::default());
        let words = [5_u64, 9, 7, 9].map(u64::to_le_bytes).concat();
        checker.check_reader("words", &*words, Format::U64_LE).unwrap();
        checker.finish().unwrap().distinct
    });
    assert_eq!(distinct, 3);
}
