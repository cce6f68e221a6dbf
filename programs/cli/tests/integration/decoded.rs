//! Doubts about values are judged on their decoded bits, in any notation and over the whole input.

use idgen::text::Form;
use idgen_guess::{Codec, Swap};
use idgen_testkit::SplitMix64;

use crate::input::expect;
use crate::rows::run;

const BINARY: &str = r#"{"_id":{"$binary":{"base64":"bxwqNBERQiKDM0REVVVmZg==","subType":"04"}}}"#;

fn lines(items: impl IntoIterator<Item = impl ToString>) -> String {
    items.into_iter().map(|item| item.to_string() + "\n").collect()
}

fn random_uuids(count: usize) -> Vec<u128> {
    let layout = idgen::Scheme::of::<idgen::uuid::UuidV4>().layout;
    let mut random = SplitMix64::new(1);
    let mut bits = || u128::from(random.next_u64()) << 64 | u128::from(random.next_u64());
    (0..count).map(|_| layout.stamp(bits())).collect()
}

#[test]
fn a_swapped_uuid_is_refused_even_if_it_has_a_valid_version() {
    let convert = "convert hex uuid 11F00E1A99AB37E69AB60242AC110002";
    expect(convert, "", 1, "--from-bytes mysql");
    expect(&format!("{convert} --from-bytes mysql"), "", 0, "99ab37e6-0e1a-11f0-9ab6-0242ac110002");
}

#[test]
fn swapped_uuids_are_refused_in_each_notation_and_order() {
    let uuids = random_uuids(50);
    let correct = lines(uuids.iter().map(|&word| Form::Uuid.encode(word)));

    for notation in ["uuid", "hex", "decimal", "base32", "base62", "base64", "base57"] {
        let write = |word: u128| match Codec::find(notation) {
            Some(codec) => codec.write(word, 0),
            None => notation.parse::<Form>().unwrap().encode(word).to_string(),
        };
        let convert = format!("convert {notation} uuid");
        assert_eq!(run(&convert, &lines(uuids.iter().copied().map(write))).ok(), correct);

        for swap in Swap::ALL {
            let stored = lines(uuids.iter().map(|&word| write(swap.apply(word))));
            let flag = format!("--from-bytes {}", swap.name());

            let refused = run(&convert, &stored).exits(1);
            assert!(refused.stdout.is_empty() && refused.stderr.contains(&flag), "{refused:?}");
            assert_eq!(run(&format!("{convert} {flag}"), &stored).ok(), correct);
        }
    }
}

#[test]
fn swapped_uuids_are_refused_after_many_correct_ones() {
    let stored = |(at, word)| if at < 5_000 { word } else { Swap::Microsoft.apply(word) };
    let ids = lines((0..).zip(random_uuids(5_020)).map(stored).map(|word| Form::Hex.encode(word)));
    for target in ["uuid", "ulid"] {
        expect(&format!("convert hex {target}"), &ids, 1, "--from-bytes microsoft");
    }

    // That advice would swap the correct ones.
    for swap in Swap::ALL {
        let convert = format!("convert hex uuid --from-bytes {}", swap.name());
        expect(&convert, &ids, 1, "already in the usual byte order");
    }
}

#[test]
fn inspect_knows_each_order_that_convert_does() {
    let uuid = 0x99ab_37e6_0e1a_11f0_9ab6_0242_ac11_0002;
    for swap in Swap::ALL {
        expect("inspect", Form::Hex.encode(swap.apply(uuid)).as_str(), 0, swap.explanation());
    }
}

#[test]
fn rounded_ids_are_refused_wherever_they_are() {
    let intact = |row: u64| 1_724_551_110_456_397_824 + row * 4_194_304_977_001;
    let rounded_where = |is_rounded: fn(u64) -> bool| {
        (0..1_000).map(
            move |row| if is_rounded(row) { intact(row) / 10_000 * 10_000 } else { intact(row) },
        )
    };

    for is_rounded in [|row| row >= 200, |row| row >= 990, |row| row % 50 == 49] {
        for command in ["convert twitter hex", "public encode order"] {
            let refused = run(command, &lines(rounded_where(is_rounded))).exits(1);
            assert!(refused.stderr.contains("rounded by a spreadsheet"), "{}", refused.stderr);
        }
    }

    let hex = lines(rounded_where(|row| row >= 200).map(|word| Form::Hex.encode(word)));
    assert_eq!(run("convert hex twitter", &hex).exits(1).stdout, "");
    run("convert hex twitter --exact", &hex).exits(0);
    run("convert twitter hex", &lines(rounded_where(|_| false))).exits(0);
}

#[test]
fn binary_data_of_mongodb_is_a_uuid_if_its_order_is_known() {
    let convert = "convert uuid uuid --key _id";
    assert_eq!(run(convert, BINARY).ok(), "6f1c2a34-1111-4222-8333-444455556666\n");
    expect("verify --key _id", lines([BINARY; 2]), 1, "2 times");

    let legacy = BINARY.replace("04", "03");
    expect(convert, &legacy, 1, "--from-bytes");
    expect("verify --key _id", &legacy, 1, "--from-bytes");
    expect(&format!("{convert} --exact"), &legacy, 0, "6f1c2a34-1111-4222-8333-444455556666");

    let java = format!("{convert} --from-bytes java");
    expect(&java, &legacy, 0, "22421111-342a-1c6f-6666-555544443383");
    expect(&java, lines([&*legacy, BINARY]), 1, "export each subtype on its own");
}

#[test]
fn a_tsid_may_be_a_decimal_number() {
    let hex = format!("{:016x}\n", 145_116_207_513_612_345_u64);
    assert_eq!(run("convert tsid hex 145116207513612345", "").ok(), hex);
    expect("convert hex tsid 145116207513612345", "", 1, "is not a valid");
}

#[test]
fn only_the_first_errors_get_a_guess_at_their_cause() {
    let folder = tempfile::tempdir().unwrap();
    let [first, second] = ["first", "second"].map(|name| folder.path().join(name));
    std::fs::write(&first, lines(["QGfDWE7iR_ialOPoq3Nzjw"; 200])).unwrap();
    std::fs::write(&second, "QGfDWE7iR_ialOPoq3Nzjw\n").unwrap();

    let mut command = crate::program::command();
    command.args(["convert", "uuid", "hex"]).args([first, second]);
    let errors = crate::program::Run::run(&mut command).exits(1).stderr;
    assert_eq!(errors.matches("is not a valid uuid id").count(), 6, "{errors}");
    assert_eq!(errors.matches("it may be base64url").count(), 5, "{errors}");
}
