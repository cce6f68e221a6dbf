//! Checks that no crate has circular imports, direct or indirect. The check covers the top-level
//! modules, and the modules within each folder. A module's imports include those of its submodules.
//!
//! A module may use what its parent module defines. Tests may import anything.

use std::collections::BTreeMap;
use std::path::Path;

use super::circles::{Imports, circles};
use super::{checked_crates, in_workspace, read};

/// A path from the root of a crate, without `crate::`.
type Segments = Vec<String>;

/// Maps each module that has its own file to the paths that its code names.
type Modules = BTreeMap<Segments, Paths>;

#[derive(Debug, Default)]
struct Paths {
    /// The paths that begin with `crate` or `super`.
    named: Vec<Segments>,
    /// The names that the module imports, each with the path as it is written in the `use`.
    imported: BTreeMap<String, Segments>,
}

#[test]
fn no_module_imports_one_that_imports_it() {
    let (mut found, mut report) = (0, String::new());
    for member in checked_crates() {
        let roots = ["lib.rs", "main.rs", "bin/gauntlet/main.rs"]
            .map(|root| in_workspace(&member).join("src").join(root));
        assert!(roots.iter().any(|root| root.exists()), "{member} has no sources");
        for root in roots.iter().filter(|root| root.exists()) {
            let mut modules = Modules::new();
            read_module(root, root.parent().unwrap(), &[], &mut modules);
            for (parent, imports) in imports(&modules) {
                found += imports.values().map(BTreeMap::len).sum::<usize>();
                report += &describe(&format!("{member}/src/{}", parent.join("/")), &imports);
            }
        }
    }
    assert!(found > 1000, "only {found} imports were read");
    assert!(report.is_empty(), "these modules import each other:\n{report}");
}

#[test]
fn paths_are_read_from_groups_and_in_code() {
    let text = "use crate::{\n    Error, one::{self, A as B},\n};\n// crate::comment\n\
        let a = crate::two::f::<u8>(super::three);\nuse super::super::four::C;\n\
        mod inline {\n    use super::Own;\n}\n\
        #[cfg(all(test, unix))]\nmod tests {\n    use crate::five;\n}\n";
    let paths = paths(&code(text), &["a".to_owned(), "b".to_owned()]);
    let named: Vec<_> = paths.named.iter().map(|path| path.join("::")).collect();
    assert_eq!(named, ["Error", "one", "one::A", "two::f", "a::three", "four::C", "a::b::Own"]);
    assert_eq!(paths.imported["B"], ["crate", "one", "A"]);
}

#[test]
fn an_import_through_a_parent_counts_for_the_module_that_defines_the_name() {
    let sources =
        [("", "pub use a::A;\npub struct Own;"), ("a", ""), ("b", "use crate::{A, Own};")];
    let modules = sources.map(|(module, text)| {
        let module: Segments = module.split_terminator("::").map(str::to_owned).collect();
        (module.clone(), paths(text, &module))
    });
    let imports = imports(&modules.into());
    assert_eq!(format!("{imports:?}"), r#"{[]: {"b": {"a": {"A"}}}}"#);
}

/// Lists each circle among the modules of a folder, with the names that each import uses.
fn describe(folder: &str, imports: &Imports) -> String {
    let mut text = String::new();
    for circle in circles(imports) {
        text += &format!("{folder}: {} -> {}\n", circle.join(" -> "), circle[0]);
        for (&from, &to) in circle.iter().zip(circle.iter().cycle().skip(1)) {
            let names: Vec<_> = imports[from][to].iter().map(String::as_str).collect();
            text += &format!("    {from} uses {} from {to}\n", names.join(", "));
        }
    }
    text
}

/// Reads a module and those that it declares. Their files are in `folder`.
fn read_module(file: &Path, folder: &Path, module: &[String], modules: &mut Modules) {
    let code = code(&read(file));
    let (found, known) = (paths(&code, module), modules.entry(module.to_vec()).or_default());
    known.named.extend(found.named);
    known.imported.extend(found.imported);
    // Attributes can give a module another file for each processor.
    let mut files = Vec::new();
    for line in code.lines() {
        if line.starts_with("#[")
            && let Some((_, path)) = line.split_once("path = \"")
        {
            files.push(file.with_file_name(path.split('"').next().unwrap()));
        }
        let Some(name) = declared_module(line).and_then(|rest| rest.strip_suffix(';')) else {
            continue;
        };
        let below = folder.join(name);
        if files.is_empty() {
            let file = Some(below.join("mod.rs")).filter(|file| file.exists());
            files.push(file.unwrap_or_else(|| below.with_extension("rs")));
        }
        for file in files.drain(..) {
            read_module(&file, &below, &[module, &[name.to_owned()]].concat(), modules);
        }
    }
}

/// If the line declares a module at the top level of a file, returns what follows `mod`.
fn declared_module(line: &str) -> Option<&str> {
    let line = if line.starts_with("pub") { line.split_once(' ')?.1 } else { line };
    line.strip_prefix("mod ")
}

/// Removes the comments, and the modules that only tests have.
fn code(text: &str) -> String {
    let mut lines = text.lines().map(|line| line.split("//").next().unwrap().trim_end());
    let (mut code, mut only_tests) = (String::new(), false);
    while let Some(line) = lines.next() {
        match declared_module(line) {
            Some(rest) if only_tests && rest.ends_with('{') => _ = lines.find(|&line| line == "}"),
            Some(_) if only_tests => {}
            _ => code.extend([line, "\n"]),
        }
        only_tests &= line.starts_with("#[");
        only_tests |= line.starts_with("#[cfg(test") || line.starts_with("#[cfg(all(test");
    }
    code
}

/// Reads the paths in the code of `module`.
fn paths(code: &str, module: &[String]) -> Paths {
    let (mut paths, mut inline, mut at) = (Paths::default(), None, 0);
    while at < code.len() {
        let (before, rest) = code.split_at(at);
        if before.is_empty() || before.ends_with('\n') {
            let line = rest.lines().next().unwrap();
            inline = declared_module(line).and_then(|rest| rest.strip_suffix(" {")).or(inline);
            inline = inline.filter(|_| line != "}");
        }
        let is_import = before.ends_with("use ") && inline.is_none();
        let begins = !before.ends_with(|sign| is_in_name(sign) || sign == '$');
        if !(is_import || begins && (rest.starts_with("crate::") || rest.starts_with("super::"))) {
            at += rest.chars().next().unwrap().len_utf8();
            continue;
        }
        let (tree, after) = tree(rest);
        at = (code.len() - after.len()).max(at + rest.chars().next().unwrap().len_utf8());
        let module: Segments = module.iter().cloned().chain(inline.map(str::to_owned)).collect();
        for (path, name) in tree {
            paths.named.extend(from_root(&path, &module));
            if is_import {
                paths.imported.insert(name, path);
            }
        }
    }
    paths
}

/// Reads a path, which may end in a `{…}` group. Returns each whole path with the name that a `use`
/// gives it, and the remaining text.
fn tree(text: &str) -> (Vec<(Segments, String)>, &str) {
    if let Some(mut rest) = text.strip_prefix('{') {
        let mut paths = Vec::new();
        loop {
            let (more, after) = tree(rest.trim_start());
            paths.extend(more);
            match after.trim_start().strip_prefix(',') {
                Some(after) => rest = after,
                None => return (paths, after.trim_start().strip_prefix('}').unwrap_or(after)),
            }
        }
    }
    let (name, rest) = identifier(text);
    if name.is_empty() {
        return (Vec::new(), rest);
    }
    let own: Segments = Some(name.to_owned()).filter(|name| name != "self").into_iter().collect();
    match rest.strip_prefix("::").map(tree) {
        Some((below, rest)) if !below.is_empty() => {
            let whole = |(path, name): (Segments, _)| ([own.clone(), path].concat(), name);
            (below.into_iter().map(whole).collect(), rest)
        }
        _ => {
            let (name, rest) = rest.strip_prefix(" as ").map_or((name, rest), identifier);
            (vec![(own, name.to_owned())], rest)
        }
    }
}

fn identifier(text: &str) -> (&str, &str) {
    text.split_at(text.find(|sign| !is_in_name(sign)).unwrap_or(text.len()))
}

fn is_in_name(sign: char) -> bool {
    sign.is_alphanumeric() || sign == '_'
}

/// Turns a path that `module` writes with `crate` or `super` into one from the root of the crate.
fn from_root(path: &[String], module: &[String]) -> Option<Segments> {
    match path.iter().take_while(|&segment| segment == "super").count() {
        0 => (path.first()? == "crate").then(|| path[1..].to_vec()),
        up => Some([&module[..module.len() - up], &path[up..]].concat()),
    }
}

/// Finds which modules import each other, for the submodules of each module.
fn imports(modules: &Modules) -> BTreeMap<Segments, Imports> {
    let mut all = BTreeMap::<Segments, Imports>::new();
    for (module, paths) in modules {
        for path in &paths.named {
            let Some((depth, sibling)) = sibling(modules, module, path) else { continue };
            let used = all.entry(module[..depth].to_vec()).or_default();
            let used = used.entry(module[depth].clone()).or_default().entry(sibling).or_default();
            used.insert(path.last().unwrap().clone());
        }
    }
    all
}

/// If `path` leads into a sibling of `module` or of one of its parents, returns the sibling's depth
/// and name. A name that a parent re-exports leads to the module that defines it.
fn sibling(modules: &Modules, module: &[String], path: &[String]) -> Option<(usize, String)> {
    let depth = module.iter().zip(path).take_while(|(own, other)| own == other).count();
    let (parent, name) = (&module[..depth], path.get(depth).filter(|_| depth < module.len())?);
    if modules.contains_key(&path[..=depth]) {
        return Some((depth, name.clone()));
    }
    let source = modules[parent].imported.get(name)?;
    let source = from_root(source, parent).unwrap_or_else(|| [parent, source].concat());
    // `use log::log` names another crate, and would lead to itself.
    (source.get(depth) != Some(name)).then(|| sibling(modules, module, &source))?
}
