//! Measures how often swapped UUIDs are noticed, and how often correct ones are doubted.

use idgen_core::text::Form;
use idgen_guess::{Guesser, Spelling, Swap, SwapEvidence};

use crate::samples::Random;
use crate::{NOW, NOW_MILLIS};

/// A version of UUIDs. 0 stands for ULIDs.
type Version = u128;

/// Returns an id from the last ten years.
fn id(random: &mut Random, version: Version) -> u128 {
    let millis = u128::from(NOW_MILLIS) - random.below(315_576_000_000);
    let ticks = (millis + 12_219_292_800_000) * 10_000 + random.below(10_000);

    let word = match version {
        0 => return millis << 80 | random.bits(80),
        1 => {
            let fields = (ticks & 0xffff_ffff) << 32 | (ticks >> 32 & 0xffff) << 16 | ticks >> 48;
            fields << 64 | random.bits(64)
        }
        2 => random.bits(128) & !(0xfe << 48),
        6 => (ticks >> 12) << 80 | (ticks & 0xfff) << 64 | random.bits(64),
        7 => millis << 80 | random.bits(80),
        _ => random.bits(128),
    };
    word & !(0xf << 76 | 0b11 << 62) | version << 76 | 0b10 << 62
}

fn swap_of(words: impl IntoIterator<Item = u128>) -> Option<Swap> {
    let mut evidence = SwapEvidence::at(NOW);
    words.into_iter().for_each(|word| evidence.see(word));
    evidence.swap()
}

/// Returns the percentage of single ids that look swapped.
fn doubted(version: Version, swap: Option<Swap>, count: u32) -> f64 {
    let mut random = Random::new(1);
    let words = (0..count).map(|_| id(&mut random, version));
    let stored = words.map(|word| swap.map_or(word, |swap| swap.apply(word)));
    let percent =
        100.0 * stored.filter(|&word| swap_of([word]).is_some()).count() as f64 / f64::from(count);

    println!("version {version}, {swap:?}: {percent:.3} %");
    percent
}

#[test]
fn most_single_swapped_uuids_are_noticed() {
    for (version, least) in [(1, 95.0), (7, 90.0), (4, 70.0)] {
        for swap in [Swap::Microsoft, Swap::Mysql] {
            assert!(doubted(version, Some(swap), 2_000) >= least);
        }
    }
}

#[test]
fn at_most_one_correct_id_in_a_thousand_is_doubted() {
    for version in 0..=8 {
        assert!(doubted(version, None, 30_000) <= 0.1);
    }
}

#[test]
fn a_swapped_file_is_noticed_with_its_order_and_so_is_a_swapped_part() {
    let mut random = Random::new(2);
    for version in [1, 3, 4, 5, 6, 7, 8] {
        let correct = Vec::from_iter((0..5_000).map(|_| id(&mut random, version)));
        assert_eq!(swap_of(correct.iter().copied()), None, "{version}");

        for swap in Swap::ALL {
            let swapped = correct[..20].iter().map(|&word| swap.apply(word));
            assert_eq!(swap_of(swapped.clone()), Some(swap), "{version}");
            assert_eq!(swap_of(correct.iter().copied().chain(swapped)), Some(swap), "{version}");
        }
    }
}

#[test]
fn hashes_and_placeholders_are_not_called_swapped() {
    let mut random = Random::new(3);
    for count in [20, 100, 5_000] {
        assert_eq!(swap_of((0..count).map(|_| random.bits(128))), None);
    }

    let placeholder = Swap::Microsoft.apply(0x550e_8400_e29b_41d4_a716_4466_5544_0000);
    let with_placeholders =
        (0..50).flat_map(|_| [id(&mut random, 4), id(&mut random, 4), placeholder]);
    assert_eq!(swap_of(with_placeholders.chain([0, u128::MAX])), None);
}

#[test]
fn an_id_that_the_guesser_reads_as_swapped_is_doubted() {
    let guesser = Guesser::at(NOW);
    let mut random = Random::new(4);

    for swap in Swap::ALL {
        let mut guessed = 0;
        let mut missed = 0;
        for version in [1, 4, 7].repeat(100) {
            let word = swap.apply(id(&mut random, version));
            let ranked = guesser.rank(Form::Hex.encode(word).as_str().into());
            if matches!(ranked[0].spelling, Spelling::Swapped(..)) {
                guessed += 1;
                missed += u32::from(swap_of([word]).is_none());
            }
        }

        // The guesser also calls a UUID swapped if a backfill has given it an unusual time.
        assert!(guessed > 200 && missed <= 5, "{swap:?}: {missed} of {guessed}");
    }
}
