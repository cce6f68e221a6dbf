//! Finds namespaces of one store whose ids can be equal.
//!
//! Each namespace leases its node ids separately. That is intended if the user named the namespace.
//! But a namespace is also chosen by a scheme's name or by flags, and then two can arise by mistake.

use core::ops::RangeInclusive;
use core::time::Duration;

use idgen_address::stem;
use idgen_core::Name;
use idgen_core::layout::{Layout, Parts};

use super::{Contents, Records};
use crate::StoreError;
use crate::rules::margins::after;
use crate::rules::stored_scheme::{is_same_space, namespace_by_layout, scheme_in, time_in};

/// A namespace counts as out of use if none of its records was written for this long.
const OUT_OF_USE: Duration = Duration::from_secs(7 * 86_400);

/// Returns a warning for each pair of namespaces whose ids can be equal, or only for the pairs that
/// include the namespace `subject`. Each warning is a fact and its advice. Writes nothing.
///
/// `is_built_in` says whether a name is that of a built-in scheme. These pairs get no warning:
///
/// - The user named one of the namespaces, or they belong to two schemes of the user's own.
/// - One has never granted a node id.
/// - Both are built-in schemes, and their epochs or ticks differ.
/// - Their ids have the same layout and time, and one has been out of use for a week.
///
/// # Errors
/// If the store cannot be reached.
pub fn overlaps(
    store: &dyn Records,
    subject: Option<Name>,
    is_built_in: &dyn Fn(&str) -> bool,
) -> Result<Vec<[String; 2]>, StoreError> {
    Ok(overlapping_pairs(store, subject, is_built_in)?.iter().map(Pair::warning).collect())
}

/// Like [`overlaps`] for the namespace `subject`, but merges all its warnings into one line.
#[doc(hidden)]
pub fn overlap_summary(
    store: &dyn Records,
    subject: Name,
    is_built_in: &dyn Fn(&str) -> bool,
) -> Result<Option<String>, StoreError> {
    let pairs = overlapping_pairs(store, Some(subject), is_built_in)?;

    // Shared node ids can repeat an id at any moment, so their advice matters most.
    let sharing_pair = pairs.iter().find(|pair| pair.shares_node_ids);
    let Some(worst) = sharing_pair.or(pairs.first()) else {
        return Ok(None);
    };
    let [mut fact, advice] = worst.warning();

    let others = pairs.iter().filter(|pair| pair.first != worst.first);
    let others: Vec<_> = others.map(|pair| pair.first.as_str()).collect();
    if !others.is_empty() {
        fact += &format!(", and {subject} ids can also equal those of {}", others.join(", "));
    }
    Ok(Some(format!("{fact}; {advice}")))
}

/// Reads the namespaces that may overlap another, sorted by name.
fn read_candidates(
    store: &dyn Records,
    subject: Option<Name>,
    is_built_in: &dyn Fn(&str) -> bool,
) -> Result<Vec<Candidate>, StoreError> {
    let all = if subject.is_some() { store.used_namespaces()? } else { store.namespaces()? };

    // Read only the namespaces that can be in a pair. A flag that changes a scheme gives a name
    // such as `orders-1a2b3c4d`: a stem, which may be truncated, and a fingerprint. So a candidate
    // is a built-in scheme, such a name, or the scheme from which such a name was derived.
    let stems: Vec<_> = all.iter().filter_map(|name| stem(name.as_str(), "-")).collect();
    let is_candidate = |name: &str| {
        is_built_in(name)
            || stem(name, "-").is_some()
            || stems.iter().any(|stem| name.starts_with(stem))
    };
    let names: Vec<_> = all.iter().copied().filter(|name| is_candidate(name.as_str())).collect();
    if names.len() < 2 || subject.is_some_and(|subject| !names.contains(&subject)) {
        return Ok(Vec::new());
    }

    let read = |names: &[Name]| {
        let all = names.iter().zip(store.contents_of_each(names)?);
        let found =
            all.filter_map(|(&name, contents)| Candidate::new(name, contents?, is_built_in));
        Ok::<_, StoreError>(Vec::from_iter(found))
    };
    let others: Vec<_> = names.into_iter().filter(|&name| Some(name) != subject).collect();
    let mut candidates = read(&others)?;

    // The caller's own namespace can have thousands of records, and usually no other is in use. So
    // read it last, and only if there is one to compare it with.
    if !candidates.is_empty()
        && let Some(subject) = subject
    {
        candidates.extend(read(&[subject])?);
    }

    candidates.sort_by(|a, b| a.name.as_str().cmp(b.name.as_str()));
    Ok(candidates)
}

/// The pairs of namespaces whose ids can be equal, or only those that include `subject`.
fn overlapping_pairs(
    store: &dyn Records,
    subject: Option<Name>,
    is_built_in: &dyn Fn(&str) -> bool,
) -> Result<Vec<Pair>, StoreError> {
    let candidates = read_candidates(store, subject, is_built_in)?;

    let mut pairs = Vec::new();
    for (index, later) in candidates.iter().enumerate() {
        for earlier in &candidates[..index] {
            // A warning advises using its first namespace, so the caller's own comes second.
            let (first, second) =
                if subject == Some(earlier.name) { (later, earlier) } else { (earlier, later) };
            let is_requested = subject.is_none_or(|subject| subject == second.name);
            if is_requested && first.overlaps(second) {
                let shares_node_ids = is_same_space(&first.contents.realm, &second.contents.realm);
                pairs.push(Pair { first: first.name, second: second.name, shares_node_ids });
            }
        }
    }
    Ok(pairs)
}

/// A namespace whose name the user did not choose with `--namespace`.
struct Candidate {
    name: Name,
    contents: Contents,
    layout: Layout,
    /// The name of the scheme, if the user defined it.
    user_scheme: Option<String>,
    /// Whether this is a built-in scheme that no flag has changed.
    is_built_in: bool,
}

impl Candidate {
    /// Returns `None` if the user named the namespace, or if it has never granted a node id.
    fn new(name: Name, contents: Contents, is_built_in: &dyn Fn(&str) -> bool) -> Option<Self> {
        let scheme = scheme_in(&contents.realm);
        let has_scheme_name = name.as_str() == scheme;
        let is_named_by_user =
            !has_scheme_name && Some(name) != namespace_by_layout(&contents.realm);
        if contents.nodes.is_empty() || is_named_by_user {
            return None;
        }

        // `--layout` alone leads to the scheme `custom`.
        let is_idgen_scheme = is_built_in(scheme) || (!has_scheme_name && scheme == "custom");
        let user_scheme = if is_idgen_scheme { None } else { Some(scheme.into()) };
        let layout = contents.layout()?;
        let is_built_in = has_scheme_name && is_idgen_scheme;
        Some(Self { name, contents, layout, user_scheme, is_built_in })
    }

    fn overlaps(&self, other: &Self) -> bool {
        let ours = &self.contents.realm;
        let theirs = &other.contents.realm;
        let are_presets_with_other_times =
            self.is_built_in && other.is_built_in && time_in(ours) != time_in(theirs);
        // These schemes differ by the user's own choice, and not by a forgotten flag.
        if self.user_scheme != other.user_scheme || are_presets_with_other_times {
            return false;
        }

        if is_same_space(ours, theirs) && self.contents.has_time() {
            // Equal ids would need the same tick, so both namespaces must be used at the same time.
            return self.is_in_use() && other.is_in_use();
        }

        // Otherwise one namespace may issue an id that the other issues at another time.
        let our_ids = self.future_ids();
        let their_ids = other.future_ids();
        let ranges_meet = our_ids.start() <= their_ids.end() && their_ids.start() <= our_ids.end();

        // If a bit is always 0 in one layout and always 1 in the other, no ids are equal.
        // `stamp(0)` gives the values of a layout's constant bits.
        let constant_in_both = constant_bits(&self.layout) & constant_bits(&other.layout);
        let constants_agree =
            (self.layout.stamp(0) ^ other.layout.stamp(0)) & constant_in_both == 0;

        self.layout.width() == other.layout.width() && constants_agree && ranges_meet
    }

    fn is_in_use(&self) -> bool {
        let Contents { nodes, now, .. } = &self.contents;
        let mut records = nodes.iter().map(|node| node.record);
        records.any(|record| record.has_holder() || after(record.written, OUT_OF_USE) > *now)
    }

    /// Bounds on the ids that the namespace has yet to issue.
    fn future_ids(&self) -> RangeInclusive<u128> {
        // Each node id continues at its mark, the end of its last window.
        let tick = self.contents.nodes.iter().map(|node| node.record.mark).min().unwrap_or(0);
        let first = match self.layout.pack(Parts { tick, ..Parts::default() }) {
            Ok(first) if self.layout.is_time_ordered() => first,
            // The tick gives no lower bound, or lies past the layout's end.
            _ => 0,
        };
        first..=self.layout.stamp(u128::MAX)
    }
}

/// The bits that are the same in all ids of a layout.
fn constant_bits(layout: &Layout) -> u128 {
    // `stamp` overwrites the constant bits of a word, and leaves the others.
    !(layout.stamp(0) ^ layout.stamp(u128::MAX))
}

/// Two namespaces whose ids can be equal.
struct Pair {
    first: Name,
    second: Name,
    /// Whether both have the same layout, epoch and tick.
    shares_node_ids: bool,
}

impl Pair {
    /// The fact and the advice.
    fn warning(&self) -> [String; 2] {
        let Self { first, second, shares_node_ids } = self;
        let (cause, remedy) = match shares_node_ids {
            true => ("lease the same node ids", format!("use only one (--namespace {first})")),
            false => (
                "differ in layout or epoch",
                "keep using the layout and epoch of the first ids".into(),
            ),
        };
        [
            format!("the namespaces {first} and {second} {cause}, so their ids can be equal"),
            format!(
                "if they are stored together, as in one table, {remedy}; otherwise you can ignore this"
            ),
        ]
    }
}
