//! With no setting, the command works on an ordinary machine, and refuses in one of several copies.
//!
//! Mount namespaces stand in for machines and containers. The build folder must be on a disk.

use tempfile::TempDir;

use crate::chroot::Chroot;
use crate::program::{self, Ended, Run};

const FIRST_MACHINE: &str = "0123456789abcdef0123456789abcdef";
const SECOND_MACHINE: &str = "fedcba9876543210fedcba9876543210";

fn disk() -> TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap()
}

/// Runs a script in `disk`, on a machine with this id. Its home is the folder `home`, and `idgen` is
/// the command.
fn on_machine(disk: &TempDir, machine_id: &str, script: &str) -> Ended {
    let script = format!(
        "set -e; idgen() {{ \"$0\" \"$@\"; }}; mount -t tmpfs none /etc; \
         echo {machine_id} >/etc/machine-id; mkdir -p home; {script}"
    );
    let mut unshare = std::process::Command::new("unshare");
    unshare.args(["--map-root-user", "--mount", "sh", "-c", &script, program::PATH]);
    unshare.env_clear().env("PATH", std::env::var_os("PATH").unwrap());
    unshare.env("HOME", disk.path().join("home")).current_dir(disk.path()).run()
}

/// Runs a script in a container whose image is the folder `image`.
fn in_container(disk: &TempDir, script: &str) -> Ended {
    let overlay = "mkdir -p image layers; mount -t tmpfs none layers; mkdir layers/upper layers/work; \
         mount -t overlay none -o lowerdir=image,upperdir=layers/upper,workdir=layers/work home";
    on_machine(disk, "", &format!("{overlay}; {script}"))
}

#[track_caller]
fn assert_refused(ended: &Ended, evidence: &str) {
    assert_eq!((ended.code, &*ended.stdout), (2, ""), "{ended:?}");
    assert!(ended.stderr.contains(evidence), "{ended:?}");
    assert!(ended.stderr.contains("IDGEN_STORE=this-machine") && !ended.stderr.contains("--node"));
}

#[test]
#[ignore = "needs mount namespaces: scripts/test lease"]
fn a_plain_machine_needs_no_flag() {
    let disk = disk();
    on_machine(&disk, FIRST_MACHINE, "idgen generate; idgen sequence create orders").ok();
    let again = "idgen generate >/dev/null; idgen store check >&2; idgen sequence next orders";
    assert_eq!(on_machine(&disk, FIRST_MACHINE, again).ok(), "1\n");
}

#[test]
#[ignore = "needs mount namespaces: scripts/test lease"]
fn a_container_is_refused_unless_its_folder_is_on_a_volume() {
    let disk = disk();
    for command in ["idgen generate", "idgen sequence create orders"] {
        assert_refused(&in_container(&disk, command), "is on overlayfs");
    }
    for kind in ["tmpfs", "ramfs"] {
        let script = format!("mount -t {kind} none home; idgen generate");
        assert_refused(&on_machine(&disk, FIRST_MACHINE, &script), &format!("is on {kind}"));
    }

    let volume =
        "mkdir -p volume home/.local/state; mount --bind volume home/.local/state; idgen generate";
    let [first, second] = [(); 2].map(|()| in_container(&disk, volume).ok());
    assert!(first < second);
}

#[test]
#[ignore = "needs mount namespaces: scripts/test lease"]
fn a_container_can_declare_its_folder_and_needs_none_for_uuids() {
    let script = "idgen generate uuid-v7; idgen node list; idgen sequence list; idgen generate --node 7; \
         idgen generate --store this-machine; IDGEN_STORE=this-machine idgen generate";
    in_container(&disk(), script).ok();
}

#[test]
#[ignore = "needs mount namespaces: scripts/test lease"]
fn copies_of_an_image_with_a_used_folder_are_refused() {
    let disk = disk();
    on_machine(
        &disk,
        FIRST_MACHINE,
        "idgen generate; idgen sequence create orders; cp -a home image",
    )
    .ok();

    for command in ["idgen generate", "idgen sequence next orders"] {
        assert_refused(&in_container(&disk, command), "is on overlayfs");
        assert_refused(&on_machine(&disk, SECOND_MACHINE, command), "another machine has used");
    }

    // A declaration holds for one command, and leaves the evidence.
    on_machine(&disk, SECOND_MACHINE, "idgen generate --store this-machine").ok();
    let refused = on_machine(&disk, SECOND_MACHINE, "idgen generate");
    assert_refused(&refused, "another machine has used");

    // The folder has moved, and its first machine is retired.
    let (_, advised) = refused.stderr.split_once("retired that machine, delete ").unwrap();
    let file = advised.split(',').next().unwrap();
    on_machine(&disk, SECOND_MACHINE, &format!("rm {file}; idgen generate")).ok();
}

/// Podman's vfs driver gives each container a plain copy of its image.
#[test]
#[ignore = "needs user namespaces: scripts/test lease"]
fn podman_is_refused_on_any_file_system_but_a_lasting_machine_is_not() {
    let disk = disk();
    let root = Chroot::create(disk.path());
    root.write(".dockerenv", "");
    root.command("generate").env("container", "lxc").run().ok();

    root.write("run/.containerenv", "");
    assert_refused(&root.command("generate").run(), "/run/.containerenv");
    root.command("generate --store this-machine").run().ok();
}

#[test]
#[ignore = "needs user namespaces: scripts/test lease"]
fn clones_of_an_image_that_was_built_without_a_machine_id_are_refused() {
    let disk = disk();
    let root = Chroot::create(disk.path());
    for unset in ["", "uninitialized\n", ""] {
        root.write("etc/machine-id", unset);
        root.command("generate").run().ok();
    }

    root.write("etc/machine-id", FIRST_MACHINE);
    assert_refused(&root.command("generate").run(), "another machine has used");
}

#[test]
fn a_platform_for_replicas_is_refused() {
    for variable in [
        "KUBERNETES_SERVICE_HOST",
        "AWS_LAMBDA_FUNCTION_NAME",
        "K_SERVICE",
        "CLOUD_RUN_WORKER_POOL",
        "CONTAINER_APP_JOB_NAME",
    ] {
        let mut command = program::process();
        command.env_remove("IDGEN_STORE").env(variable, "1").arg("generate");
        assert_refused(&command.run(), &format!("{variable} shows"));
    }
}
