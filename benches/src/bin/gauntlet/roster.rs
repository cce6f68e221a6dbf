//! Lists the generators under test.

use crate::subject::Subject;
use crate::{ours, peers};

/// All generators: one for each scheme of our catalog, and those of the other libraries.
pub fn subjects() -> Vec<Subject> {
    let mut all = ours::subjects();
    all.extend(peers::subjects());
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scheme_that_makes_ids_has_exactly_one_row() {
        let mut names: Vec<_> = subjects().into_iter().map(|subject| subject.name).collect();
        for entry in idgen::catalog().iter().filter(|entry| entry.makes_ids()) {
            let name = format!("idgen {}", entry.scheme.name);
            assert!(names.contains(&name), "{name} has no row");
        }
        assert!(names.iter().any(|name| name == "idgen hlc") && names.len() > 30, "{names:?}");
        names.sort();
        let all = names.len();
        names.dedup();
        assert_eq!(names.len(), all);
    }
}
