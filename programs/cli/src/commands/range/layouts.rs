//! Finds the ids from a period of time, when an old layout and its successor share a column.

use std::ops::RangeInclusive;

use idgen::Scheme;
use idgen::succession::Succession;

/// The smallest id that is negative when read as a signed number.
const SIGN: u128 = 1 << 63;

/// Returns the first and last id of each range, in ascending order. `words` gives the ids of the
/// requested time in one scheme.
///
/// Old generators may keep running for a while after the change, so a period can have ids of both
/// layouts. The two ranges are merged only if no id from another time lies between them.
pub(super) fn ranges<E>(
    both: &Succession,
    words: impl Fn(&Scheme) -> Result<Option<RangeInclusive<u128>>, E>,
) -> Result<Vec<[u128; 2]>, E> {
    let mut parts: Vec<_> = both.parts().collect();
    parts.sort_by_key(|(_, ids)| *ids.start());

    let mut ranges: Vec<[u128; 2]> = Vec::new();
    // Whether the last range reaches the end of the previous part.
    let mut is_open = false;
    for (scheme, ids) in parts {
        let (least, greatest) = ids.into_inner();
        let found =
            words(&scheme)?.map(|range| [least.max(*range.start()), greatest.min(*range.end())]);
        let found = found.filter(|[first, last]| first <= last);
        match (found, ranges.last_mut()) {
            (Some([first, last]), Some(range)) if is_open && first == least => range[1] = last,
            _ => ranges.extend(found),
        }
        is_open = found.is_some_and(|[_, last]| last == greatest);
    }

    // A signed column sorts the ids from 2^63 on before all others.
    let crosses = |&[first, last]: &[u128; 2]| first < SIGN && SIGN <= last;
    if both.predecessor().is_signed
        && let Some(at) = ranges.iter().position(crosses)
    {
        ranges.insert(at + 1, [SIGN, ranges[at][1]]);
        ranges[at][1] = SIGN - 1;
    }
    Ok(ranges)
}
