//! Checks that this crate has no circular imports, direct or indirect. The check covers the
//! top-level modules, and the modules within each folder.
//!
//! The test reads the paths in the sources, so that it needs no compiler.

#![allow(clippy::unwrap_used, clippy::panic, reason = "a test ends where it fails")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

/// Maps each module in a folder to the sibling modules that it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

#[test]
fn no_module_imports_one_that_imports_it() {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let folders = folders(&src);
    let (mut modules, mut found) = (0, 0);
    for folder in &folders {
        let path = folder.strip_prefix(&src).unwrap();
        let path: Vec<_> = path.iter().map(|part| part.to_str().unwrap()).collect();
        let imports = imports(folder, &path);
        modules += imports.len();
        found += imports.values().map(BTreeSet::len).sum::<usize>();
        if let Some(cycle) = cycle(&imports) {
            panic!(
                "these modules in src/{} import each other: {}",
                path.join("/"),
                cycle.join(" -> ")
            );
        }
    }
    assert!(modules > 80 && found > 200, "{found} imports of {modules} modules were read");
}

#[test]
fn a_cycle_is_found_and_named() {
    let module = |name: &str, imports: &[&str]| {
        (name.to_owned(), imports.iter().map(|&name| name.to_owned()).collect())
    };
    let mut imports = Imports::from([module("a", &["b"]), module("b", &["c"]), module("c", &[])]);
    assert_eq!(cycle(&imports), None);
    imports.extend([module("c", &["b"])]);
    assert_eq!(cycle(&imports).unwrap(), ["b", "c", "b"]);
}

#[test]
fn paths_are_read_from_groups_and_in_code() {
    let text = "use crate::{\n    Error, one::{A, B},\n    two,\n};\n\
        // crate::comment\nlet a = crate::three::f(crate::four);\nuse super::super::five::C;\n";
    assert_eq!(names(text, &[], 2), ["Error", "one", "two", "three", "four", "five"]);
    let text = "use crate::one::{two, three::A};\nuse crate::four;\nuse super::five;\n";
    assert_eq!(names(text, &["one"], 1), ["two", "three", "five"]);
    assert_eq!(names(text, &["one"], 2), ["two", "three"]);
}

/// The folders with modules: `src` and all below it.
fn folders(folder: &Path) -> Vec<PathBuf> {
    let below = entries(folder).into_iter().filter(|path| path.is_dir());
    [folder.to_owned()].into_iter().chain(below.flat_map(|path| folders(&path))).collect()
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect()
}

/// Finds which modules in a folder import each other. A module's imports include those of its
/// submodules. `path` is the module path of the folder.
fn imports(folder: &Path, path: &[&str]) -> Imports {
    let root = folder.join(if path.is_empty() { "lib.rs" } else { "mod.rs" });
    let root_text = fs::read_to_string(&root).unwrap();
    let mut imports = Imports::new();
    let mut named = Vec::new();
    for entry in entries(folder).into_iter().filter(|entry| *entry != root) {
        let module = entry.file_stem().unwrap().to_str().unwrap().to_owned();
        for (file, depth) in sources(&entry, 1) {
            let names = names(&fs::read_to_string(&file).unwrap(), path, depth);
            named.extend(names.into_iter().map(|name| (module.clone(), name)));
        }
        imports.insert(module, BTreeSet::new());
    }
    let reexported = reexported(&root_text, &imports);
    for (module, name) in named {
        let from = if imports.contains_key(&name) { Some(&name) } else { reexported.get(&name) };
        match from {
            Some(from) if *from != module => {
                imports.get_mut(&module).unwrap().insert(from.clone());
            }
            Some(_) => {}
            // The name is neither a sibling module nor a re-export, so the folder's root module
            // must define it.
            None => assert!(root_text.contains(&name), "{module} imports {name} from nowhere"),
        }
    }
    imports
}

/// Lists the source files of a module, each with its depth. The depth is how many times code in
/// that file must write `super::` to reach the folder being checked.
fn sources(entry: &Path, depth: usize) -> Vec<(PathBuf, usize)> {
    if !entry.is_dir() {
        return vec![(entry.to_owned(), depth)];
    }
    let below = entries(entry).into_iter().flat_map(|below| match below.ends_with("mod.rs") {
        true => vec![(below, depth)],
        false => sources(&below, depth + 1),
    });
    below.collect()
}

/// Maps each name that a folder's root module re-exports to the submodule that defines it.
fn reexported(text: &str, modules: &Imports) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for line in text.split("\nuse ").chain(text.split(" use ")).skip(1) {
        let Some((module, names)) = line.split_once("::") else { continue };
        if modules.contains_key(module) {
            let names = names.split(';').next().unwrap();
            found.extend(first_names(names).into_iter().map(|name| (name, module.to_owned())));
        }
    }
    found
}

/// Returns the names that a source file imports from the module `path`. The file can reach that
/// module in two ways: as `crate::` followed by `path`, or as `super::` repeated `depth` times.
fn names(text: &str, path: &[&str], depth: usize) -> Vec<String> {
    let whole: String = ["crate"].iter().chain(path).map(|part| format!("{part}::")).collect();
    let relative = "super::".repeat(depth);
    let code = text.lines().map(|line| line.split("//").next().unwrap());
    let code = code.collect::<Vec<_>>().join("\n");
    // Skip the `tests` module, where paths have one more `super`.
    let code = code.split("#[cfg(test)]\nmod tests").next().unwrap();
    let by_whole_path = code.split(whole.as_str()).skip(1);
    let by_super = code.match_indices(relative.as_str()).filter_map(|(at, _)| {
        let (before, after) = (&code[..at], &code[at + relative.len()..]);
        (!before.ends_with("super::") && !after.starts_with("super::")).then_some(after)
    });
    by_whole_path.chain(by_super).flat_map(first_names).collect()
}

/// Returns the first segment of a path, or of each path in a `{…}` group.
fn first_names(path: &str) -> Vec<String> {
    let Some(group) = path.strip_prefix('{') else { return vec![identifier(path)] };
    let (mut names, mut depth, mut begin) = (Vec::new(), 0, 0);
    for (at, sign) in group.char_indices() {
        match sign {
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            ',' | '}' if depth == 0 => {
                names.push(identifier(group[begin..at].trim()));
                begin = at + 1;
                if sign == '}' {
                    break;
                }
            }
            _ => {}
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

fn identifier(text: &str) -> String {
    text.chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect()
}

/// Finds a cycle of imports, as a path from a module back to itself.
fn cycle(imports: &Imports) -> Option<Vec<String>> {
    let mut done = BTreeSet::new();
    imports.keys().find_map(|module| search(module, imports, &mut Vec::new(), &mut done))
}

fn search(
    module: &str,
    imports: &Imports,
    path: &mut Vec<String>,
    done: &mut BTreeSet<String>,
) -> Option<Vec<String>> {
    if let Some(begin) = path.iter().position(|before| before == module) {
        return Some([&path[begin..], &[module.to_owned()]].concat());
    }
    if done.contains(module) {
        return None;
    }
    path.push(module.to_owned());
    let found = imports[module].iter().find_map(|next| search(next, imports, path, done));
    path.pop();
    done.insert(module.to_owned());
    found
}
