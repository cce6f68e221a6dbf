//! Merges a few sorted lists that fit the cache, two at a time.
//!
//! Each step of a merge must wait for the previous comparison, to know which id to load. So a pair of
//! lists is merged from both ends at once, and the CPU overlaps the two chains of steps.

use std::hint::select_unpredictable;
use std::mem;

/// Sorted lists of ids, stored one after the other.
#[derive(Debug, Default)]
pub(crate) struct Shares<W> {
    words: Vec<W>,
    /// Where each list ends in `words`.
    ends: Vec<usize>,
    /// Receives the result of a round of merges.
    spare: Vec<W>,
}

impl<W: Copy + Default> Shares<W> {
    pub(crate) fn words(&self) -> &[W] {
        &self.words
    }

    pub(crate) fn clear(&mut self) {
        self.words.clear();
        self.ends.clear();
    }

    pub(crate) fn push(&mut self, sorted: &[W]) {
        if !sorted.is_empty() {
            self.words.extend_from_slice(sorted);
            self.ends.push(self.words.len());
        }
    }

    /// Merges all lists into one. They must be sorted by `key`.
    pub(crate) fn merge<K: Ord>(&mut self, key: impl Fn(W) -> K + Copy) {
        self.spare.resize(self.words.len(), W::default());
        while self.ends.len() > 1 {
            let mut start = 0;
            let merge = |ends: &[usize]| {
                let end = ends[ends.len() - 1];
                let out = &mut self.spare[start..end];
                merge_pair(&self.words[start..ends[0]], &self.words[ends[0]..end], out, key);
                start = end;
                end
            };
            self.ends = self.ends.chunks(2).map(merge).collect();
            mem::swap(&mut self.words, &mut self.spare);
        }
    }
}

/// Merges two sorted lists into `out`, which is as long as both together.
#[inline(never)]
fn merge_pair<W: Copy, K: Ord>(
    mut left: &[W],
    mut right: &[W],
    mut out: &mut [W],
    key: impl Fn(W) -> K,
) {
    while !left.is_empty() && !right.is_empty() {
        // Within this many steps, neither list runs out, and the front and the back never take the
        // same id.
        let steps = left.len().min(right.len());
        let (front, rest) = out.split_at_mut(steps);
        let (middle, back) = rest.split_at_mut(rest.len() - steps);
        let mut lefts = 0..left.len();
        let mut rights = 0..right.len();
        for (least, greatest) in front.iter_mut().zip(back.iter_mut().rev()) {
            let firsts = [left[lefts.start], right[rights.start]];
            let lasts = [left[lefts.end - 1], right[rights.end - 1]];

            let takes_right = key(firsts[1]) < key(firsts[0]);
            *least = select_unpredictable(takes_right, firsts[1], firsts[0]);
            lefts.start += usize::from(!takes_right);
            rights.start += usize::from(takes_right);

            let takes_left = key(lasts[1]) < key(lasts[0]);
            *greatest = select_unpredictable(takes_left, lasts[0], lasts[1]);
            lefts.end -= usize::from(takes_left);
            rights.end -= usize::from(!takes_left);
        }
        left = &left[lefts];
        right = &right[rights];
        out = middle;
    }
    out.copy_from_slice(if left.is_empty() { right } else { left });
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
           /// Different ids share a key here, so an id that both ends take would show.
           #[test]
           fn prop_a_merge_equals_a_stable_sort(mut lists in vec(vec(any::<u8>(), 0..30), 0..10)) {
               let key = |word: u8| word / 16;
               let mut shares = Shares::default();
               for list in &mut lists {
                   list.sort_unstable();
                   shares.push(list);
               }
               let mut all = lists.concat();
               all.sort_by_key(|&word| key(word));
               shares.merge(key);
    prop_assert_eq!(shares.words(), all);
           }
       }
}
