# The step `packages`: what people install and depend on. Sourced by scripts/test.

step_packages() {
    run scripts/outside
    # Run the README's install command, with this clone as the repository.
    run cargo install --locked --git "file://$PWD" --root "$scratch/installed" idgen-command
    run "$scratch/installed/bin/idgen" generate -n 5
    # Valgrind removes the kernel's clock functions (the vDSO), which a library may still look for.
    need_debian valgrind valgrind
    run valgrind -q --tool=none "$scratch/installed/bin/idgen" generate uuid-v7
    need_python
    need_node
    need_java
    run scripts/package --try linux python node java
}
