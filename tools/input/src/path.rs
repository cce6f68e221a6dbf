//! Chooses the JSON path that has the values, and notices a second path that would fit too.
//!
//! A path lists the keys from the outermost object inwards, separated by dots, as in `order.id`.
//! Arrays add nothing to a path, so `id` matches both in `{"id": 1}` and in `[{"id": 1}]`.

use crate::error::Error;
use crate::name::{Fit, Key, is_same_name, last_part};

/// The paths to try if the caller selects no key. `id_str` comes first, because an `id` that is a
/// JSON number may have been rounded. The paths with a dot are where web services usually put a list
/// of results.
const USUAL_PATHS: [&str; 10] = [
    "id_str",
    "id",
    "ids",
    "data.id",
    "items.id",
    "results.id",
    "records.id",
    "rows.id",
    "value.id",
    "tweet.id_str",
];

/// An error lists this many paths.
const LISTED_PATHS: usize = 31;

/// The ranks of the paths that fit a key. The smallest rank wins.
const EXACT: usize = Fit::Exact as usize;
const NESTED: usize = Fit::Nested as usize;

/// What a scalar is to the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Value,
    /// Its path is the chosen one in another spelling. It is a value if its object has no other.
    Substitute,
    Other,
}

/// Where a scalar is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position<'a> {
    pub(crate) path: &'a [u8],
    /// Whether an array encloses the scalar's object, and whether any array encloses the scalar.
    pub(crate) has_listed_object: bool,
    pub(crate) is_listed: bool,
}

/// The choice of a path.
#[derive(Clone, Debug, Default)]
pub(crate) struct Choice {
    /// The key that the caller selects.
    key: Option<Key>,
    /// The chosen path. Until one is found, it is the name for messages.
    pub(crate) path: String,
    rank: Option<usize>,
    /// Whether an array encloses the objects of the chosen path.
    has_listed_objects: bool,
    /// Another path that fits as well as the chosen one.
    rival: Option<String>,
    /// Without a key, the paths with ids that came before the choice. Each says if it is a list.
    earlier: Vec<(String, bool)>,
    /// Without a key, a list of ids inside the object of the chosen path.
    inner_list: Option<String>,
    /// The first paths, for the error if none fits.
    seen: Vec<String>,
}

impl Choice {
    /// Creates a choice for the caller's key, or for the usual paths of ids.
    pub(crate) fn new(key: Option<&str>) -> Self {
        Self { key: key.map(Key::new), path: key.unwrap_or("id").into(), ..Self::default() }
    }

    /// Creates a choice that is already made.
    pub(crate) fn fixed(key: &str) -> Self {
        Self { rank: Some(EXACT), path: Key::new(key).path, ..Self::new(Some(key)) }
    }

    fn is_made(&self) -> bool {
        self.rank.is_some()
    }

    /// Whether no later path could be a better choice.
    pub(crate) fn is_final(&self) -> bool {
        self.is_made() && (self.path == "id" || self.rank == Some(EXACT))
    }

    pub(crate) fn has_inner_list(&self) -> bool {
        self.inner_list.is_some()
    }

    /// Considers a path during the preview, in which a better path replaces the chosen one.
    pub(crate) fn preview(&mut self, position: Position<'_>) {
        let path = String::from_utf8_lossy(position.path);
        self.list(&path);
        if let Some(rank) = self.rank_of(&path)
            && self.rank.is_none_or(|best| rank < best)
        {
            self.choose(&path, rank, position);
        }
    }

    /// Returns the role of a scalar. If it has none, checks whether its path is a rival.
    #[inline(always)]
    pub(crate) fn role(&mut self, position: Position<'_>) -> Role {
        match self.rank {
            Some(_) if position.path == self.path.as_bytes() => return Role::Value,
            Some(_) if self.is_substitute(position.path) => return Role::Substitute,
            Some(EXACT) if self.key.is_some() => {}
            Some(_) if !self.may_be_rival(position) => {}
            Some(_) => self.compare(position),
            None => return if self.search(position) { Role::Value } else { Role::Other },
        }
        Role::Other
    }

    /// Whether the path is the chosen one in another spelling, and no rival of it.
    #[inline]
    fn is_substitute(&self, path: &[u8]) -> bool {
        // Comparing the first and the last letter rules out most paths.
        let chosen = self.path.as_bytes();
        let ends = |path: &[u8]| Some([path.first()? | 0x20, path.last()? | 0x20]);
        if ends(path) != ends(chosen) || (self.key.is_some() && self.rank != Some(EXACT)) {
            return false;
        }

        // A document of MongoDB often has an `id` of its own beside `_id`.
        let is_private = |path: &str| last_part(path).starts_with('_');
        str::from_utf8(path).is_ok_and(|path| {
            is_same_name(path, &self.path) && is_private(path) == is_private(&self.path)
        })
    }

    /// Fails if a second path fits.
    pub(crate) fn check(&self) -> Result<(), Error> {
        self.rival.as_ref().map_or(Ok(()), |rival| Err(self.ambiguity(rival)))
    }

    /// Fails if the input's only object may be a page of results, such as
    /// `{"id": 1, "items": [{"id": 2}]}`. The caller could mean the page's id or those of the items.
    pub(crate) fn check_only_object(&self) -> Result<(), Error> {
        self.inner_list.as_ref().map_or(Ok(()), |list| Err(self.ambiguity(list)))
    }

    /// Fails if there were keys, and none fits.
    pub(crate) fn check_found(&self) -> Result<(), Error> {
        if self.is_made() || self.seen.is_empty() {
            return Ok(());
        }
        Err(Error::Key { wanted: self.path.clone(), found: self.seen.clone() })
    }

    /// Chooses the first path that fits, because the preview had none.
    #[cold]
    fn search(&mut self, position: Position<'_>) -> bool {
        let path = String::from_utf8_lossy(position.path);
        self.list(&path);
        let Some(rank) = self.rank_of(&path) else {
            let is_new = self.earlier.len() < LISTED_PATHS
                && !self.earlier.iter().any(|(known, _)| *known == path);
            if self.key.is_none() && is_new && has_id_key(position.path) {
                self.earlier.push((path.into_owned(), position.is_listed));
            }
            return false;
        };

        self.choose(&path, rank, position);
        for (other, is_listed) in std::mem::take(&mut self.earlier) {
            self.compare_with_ids(other, is_listed);
        }
        true
    }

    fn choose(&mut self, path: &str, rank: usize, position: Position<'_>) {
        self.path = path.into();
        self.rank = Some(rank);
        self.has_listed_objects = position.has_listed_object;
    }

    /// A quick test of the last letter of the key, which rules out most paths.
    #[inline]
    fn may_be_rival(&self, position: Position<'_>) -> bool {
        let last = position.path.last().copied().unwrap_or_default();
        match self.key.as_ref().and_then(|key| key.written.as_bytes().last()) {
            Some(own) if own.is_ascii_alphanumeric() && last.is_ascii_alphanumeric() => {
                own.eq_ignore_ascii_case(&last)
            }
            Some(_) => true,
            None => has_id_key(position.path),
        }
    }

    fn compare(&mut self, position: Position<'_>) {
        let is_settled = self.has_listed_objects || self.inner_list.is_some();
        if self.key.is_none() && is_settled && position.path.starts_with(self.object().as_bytes()) {
            return;
        }

        let path = String::from_utf8_lossy(position.path);
        if self.key.is_none() {
            self.compare_with_ids(path.into_owned(), position.is_listed);
        } else if self.rank_of(&path).is_some_and(|rank| Some(rank) <= self.rank) {
            self.rival.get_or_insert(path.into_owned());
        }
    }

    /// Compares the chosen path with another path of ids. Inside a record, such ids are references.
    fn compare_with_ids(&mut self, other: String, is_listed: bool) {
        let is_usual_list = other.contains('.') && USUAL_PATHS.contains(&&*other);
        if !other.starts_with(self.object()) {
            self.rival.get_or_insert(other);
        } else if !self.has_listed_objects && (is_listed || is_usual_list) {
            self.inner_list.get_or_insert(other);
        }
    }

    /// Returns the chosen path without its last key.
    fn object(&self) -> &str {
        &self.path[..self.path.rfind('.').map_or(0, |dot| dot + 1)]
    }

    /// Returns how well a path fits, or `None` if it does not.
    fn rank_of(&self, path: &str) -> Option<usize> {
        let Some(key) = &self.key else {
            let usual = USUAL_PATHS.iter().position(|usual| is_same_name(usual, path))?;
            return Some(2 * usual + usize::from(USUAL_PATHS[usual] != path));
        };

        key.fit(path).map(|fit| fit as usize)
    }

    fn list(&mut self, path: &str) {
        if self.seen.len() < LISTED_PATHS && !self.seen.iter().any(|known| known == path) {
            self.seen.push(path.into());
        }
    }

    fn ambiguity(&self, other: &str) -> Error {
        // A leading dot selects a key of the outermost object, and no nested one.
        let key = self.key.as_ref().map(|key| &*key.written);
        let is_hidden = self.rank == Some(NESTED) && key == Some(other);
        let other = if is_hidden { format!(".{other}") } else { other.into() };
        let wanted = key.unwrap_or("id").into();
        Error::SeveralKeys { wanted, found: vec![self.path.clone(), other] }
    }
}

/// Whether the last key is `id`, `ids` or `id_str`, in any letter case. MongoDB's is `_id`.
#[inline]
fn has_id_key(path: &[u8]) -> bool {
    let stem = match path {
        [stem @ .., b'i' | b'I', b'd' | b'D'] | [stem @ .., b'i' | b'I', b'd' | b'D', b's'] => stem,
        [stem @ .., b'i', b'd', b'_', b's', b't', b'r'] => stem,
        _ => return false,
    };
    matches!(stem, [] | [b'_'] | [.., b'.'] | [.., b'.', b'_'])
}
