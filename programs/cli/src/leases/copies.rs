//! Looks for evidence that the command runs in one of several copies of a machine or container.
//!
//! Each copy has its own state folder, so two of them can take the same node id or issue the same
//! number. Without evidence, the command assumes an ordinary machine, and uses the folder.

use std::io::Write as _;
use std::path::Path;
use std::{env, fs};

use idgen::uuid::{Namespace, UuidV5};
use idgen::{STORE_VARIABLE, THIS_MACHINE};

use crate::exit::Failure;

/// Variables of platforms that run replicas. `/.dockerenv` is no evidence, because lasting machines have it too.
const PLATFORMS: [(&str, &str); 13] = [
    ("KUBERNETES_SERVICE_HOST", "Kubernetes"),
    ("AWS_LAMBDA_FUNCTION_NAME", "AWS Lambda"),
    ("ECS_CONTAINER_METADATA_URI", "Amazon ECS"),
    ("ECS_CONTAINER_METADATA_URI_V4", "Amazon ECS"),
    ("K_SERVICE", "Cloud Run or Knative"),
    ("CLOUD_RUN_JOB", "Cloud Run"),
    ("CLOUD_RUN_WORKER_POOL", "Cloud Run"),
    ("CONTAINER_APP_NAME", "Azure Container Apps"),
    ("CONTAINER_APP_JOB_NAME", "Azure Container Apps"),
    ("WEBSITE_INSTANCE_ID", "Azure App Service"),
    ("NOMAD_ALLOC_ID", "Nomad"),
    ("FLY_MACHINE_ID", "Fly.io"),
    ("DYNO", "Heroku"),
];

/// The file in the state folder that identifies the first machine on which the command used it. No
/// namespace can have this name.
const MACHINE_FILE: &str = "machine.id";

/// Stored text: format 1, for a machine without an id. An image has none while it is built.
const NO_MACHINE_ID: &str = "1 none\n";

/// Podman and CRI-O create this file in each container. LXC's lasting machines do not have it.
const PODMAN_FILE: &str = "/run/.containerenv";

/// Fails if there is evidence that other copies of this machine have their own `folder`.
pub(crate) fn refuse_copy(folder: &Path) -> Result<(), Failure> {
    let Some(evidence) = evidence(folder) else { return Ok(()) };
    let if_moved = if is_from_other_machine(folder) {
        format!(
            "; only if you have moved the folder here and retired that machine, delete {}, or ids \
             can repeat",
            folder.join(MACHINE_FILE).display()
        )
    } else {
        String::new()
    };

    Err(Failure::usage(format!(
        "no store is set, and {evidence}, so other copies may generate the same ids"
    ))
    .tip(format!(
        "set {STORE_VARIABLE} to a store that all copies share, such as postgres://app@db/shop; \
         only if every process that generates these ids uses this very folder, set \
         {STORE_VARIABLE}={THIS_MACHINE}, or ids can repeat{if_moved}"
    )))
}

fn evidence(folder: &Path) -> Option<String> {
    let shown = folder.display();
    if let Some((variable, platform)) =
        PLATFORMS.iter().find(|(variable, _)| env::var_os(variable).is_some())
    {
        return Some(format!("{variable} shows that the command runs on {platform}"));
    }
    if let Some(kind) = passing_file_system(folder) {
        return Some(format!("the state folder {shown} is on {kind}, as in a container"));
    }
    if Path::new(PODMAN_FILE).exists() && is_on_root_mount(folder) {
        return Some(format!(
            "{PODMAN_FILE} shows a container, in which the state folder {shown} is on no volume"
        ));
    }

    is_from_other_machine(folder)
        .then(|| format!("another machine has used the state folder {shown}"))
}

fn is_from_other_machine(folder: &Path) -> bool {
    let Ok(first) = fs::read_to_string(folder.join(MACHINE_FILE)) else { return false };
    // An empty file is still being written. Without an id, this may be a container on the first
    // machine, with the folder as its volume.
    !first.is_empty() && machine_record().is_some_and(|own| own != first)
}

/// Records this machine in a folder that exists and names no machine yet.
pub(crate) fn record_machine(folder: &Path) {
    let record = machine_record().unwrap_or_else(|| NO_MACHINE_ID.into());
    // The record is only evidence for later commands, so this one need not fail without it.
    if let Ok(mut file) = fs::File::create_new(folder.join(MACHINE_FILE)) {
        _ = file.write_all(record.as_bytes());
    }
}

/// Returns the contents of the file for this machine, if it has a machine id.
fn machine_record() -> Option<String> {
    // An image has an empty file, or the word `uninitialized`.
    let id = fs::read_to_string("/etc/machine-id").ok().filter(|id| id.trim().len() == 32)?;

    // Stored text: format 1. The machine id is confidential, so the file has only a hash of it.
    let hash = UuidV5::of_name(Namespace::OID, format!("idgen {}", id.trim()).as_bytes());
    Some(format!("1 {hash}\n"))
}

/// Returns the kind of the folder's file system, if that ends with its container or with a reboot.
#[cfg(target_os = "linux")]
fn passing_file_system(folder: &Path) -> Option<&'static str> {
    // The folder may not exist yet. The numbers are those of statfs(2).
    let found = folder.ancestors().find_map(|path| rustix::fs::statfs(path).ok())?;
    match i128::from(found.f_type) & 0xffff_ffff {
        0x794c_7630 => Some("overlayfs"),
        0x0102_1994 => Some("tmpfs"),
        0x8584_58f6 => Some("ramfs"),
        _ => None,
    }
}

#[cfg(not(target_os = "linux"))]
const fn passing_file_system(_: &Path) -> Option<&'static str> {
    None
}

/// Returns whether the folder is on the same mount as `/`, and so on no volume.
#[cfg(target_os = "linux")]
fn is_on_root_mount(folder: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;

    use rustix::fs::{AtFlags, CWD, StatxFlags, statx};

    // A volume can be on the root's own file system, so the device does not suffice. Only before
    // Linux 5.8, which has no ids of mounts, does it decide alone.
    let mount_of = |path: &Path| {
        let device = path.metadata().ok()?.dev();
        let found = statx(CWD, path, AtFlags::empty(), StatxFlags::MNT_ID);
        Some((device, found.map_or(0, |found| found.stx_mnt_id)))
    };

    // The folder may not exist yet.
    folder.ancestors().find_map(mount_of) == mount_of(Path::new("/"))
}

#[cfg(not(target_os = "linux"))]
const fn is_on_root_mount(_: &Path) -> bool {
    false
}
