//! Finds out how much memory the process may still use. Only Linux reports that.

use std::fs;
use std::path::Path;

/// The bytes that the process can still take, by each kind of limit. `None` means no known limit.
#[derive(Debug, PartialEq, Eq)]
pub struct FreeMemory {
    /// The machine's free memory.
    pub machine: Option<usize>,
    /// The tightest limit of the process's control group, or of a group above it.
    pub group: Option<usize>,
    /// The tighter of `ulimit -v` and `ulimit -d`.
    pub addresses: Option<usize>,
}

/// For cgroup v2 and v1: the file with the limit, the file with the usage, and the key of the page
/// cache in `memory.stat`.
const GROUP_FILES: [[&str; 3]; 2] = [
    ["memory.max", "memory.current", "inactive_file"],
    ["memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"],
];

impl FreeMemory {
    /// Reads `proc` and `sys` below this folder.
    pub fn below(root: &Path) -> Self {
        let free = number(&read(root, "proc/meminfo"), "MemAvailable:");
        let groups = read(root, "proc/self/cgroup");
        Self {
            machine: free.map(|kilobytes| kilobytes.saturating_mul(1_024)),
            group: groups.lines().filter_map(|line| in_groups(root, line)).min(),
            addresses: in_address_space(root),
        }
    }
}

/// Returns the memory left under the tighter of `ulimit -v` and `ulimit -d`.
fn in_address_space(root: &Path) -> Option<usize> {
    let limits = read(root, "proc/self/limits");
    let status = read(root, "proc/self/status");

    let kinds = [("Max address space", "VmSize:"), ("Max data size", "VmData:")];
    let left = kinds.into_iter().filter_map(|(limit, used)| {
        let used = number(&status, used).unwrap_or(0).saturating_mul(1_024);
        Some(number(&limits, limit)?.saturating_sub(used))
    });
    left.min()
}

/// Returns the memory left in the groups on one line of `/proc/self/cgroup`, such as `0::/a/b`.
///
/// A container may see only the end of that path, as the root of the mount. So the root counts too,
/// and missing folders are skipped.
fn in_groups(root: &Path, line: &str) -> Option<usize> {
    let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
    let (mount, files) = match controllers {
        "" => ("sys/fs/cgroup", GROUP_FILES[0]),
        "memory" => ("sys/fs/cgroup/memory", GROUP_FILES[1]),
        _ => return None,
    };

    let mount = root.join(mount);
    let groups = Path::new(path.trim_start_matches('/')).ancestors();
    groups.filter_map(|group| in_group(&mount.join(group), files)).min()
}

/// Returns the memory left in the group that has this folder.
fn in_group(folder: &Path, [limit, used, cache]: [&str; 3]) -> Option<usize> {
    // The kernel drops cached files before it kills a process.
    let cache = number(&read(folder, "memory.stat"), cache).unwrap_or(0);
    let used = number(&read(folder, used), "").unwrap_or(0).saturating_sub(cache);
    Some(number(&read(folder, limit), "")?.saturating_sub(used))
}

/// Returns the text of a file, or an empty string if it cannot be read.
fn read(folder: &Path, file: &str) -> String {
    fs::read_to_string(folder.join(file)).unwrap_or_default()
}

/// The number after `name` at the start of a line; `None` for `max` and `unlimited`.
fn number(text: &str, name: &str) -> Option<usize> {
    text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn room(files: &[(&str, &str)]) -> FreeMemory {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        FreeMemory::below(root.path())
    }

    #[test]
    fn the_tightest_group_counts_without_its_cache() {
        let found = room(&[
            ("proc/meminfo", "MemTotal: 9 kB\nMemAvailable:   8 kB\n"),
            ("proc/self/cgroup", "0::/pod/app\n"),
            ("sys/fs/cgroup/pod/app/memory.max", "max\n"),
            ("sys/fs/cgroup/pod/memory.max", "5000\n"),
            ("sys/fs/cgroup/pod/memory.current", "3000\n"),
            ("sys/fs/cgroup/pod/memory.stat", "anon 1000\ninactive_file 2000\n"),
            ("sys/fs/cgroup/memory.max", "7000\n"),
        ]);
        assert_eq!(found, FreeMemory { machine: Some(8_192), group: Some(4_000), addresses: None });
    }

    #[test]
    fn a_container_of_version_1_sees_its_group_as_the_root() {
        let found = room(&[
            ("proc/self/cgroup", "5:cpu:/docker/1\n4:memory:/docker/1\n"),
            ("sys/fs/cgroup/memory/memory.limit_in_bytes", "5000\n"),
            ("sys/fs/cgroup/memory/memory.usage_in_bytes", "1000\n"),
            (
                "proc/self/limits",
                "Max data size  unlimited  unlimited\nMax address space  4096  9999",
            ),
            ("proc/self/status", "VmSize:\t 1 kB\n"),
        ]);
        assert_eq!(found, FreeMemory { machine: None, group: Some(4_000), addresses: Some(3_072) });
    }
}
