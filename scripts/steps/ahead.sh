# Builds the programs for later steps in the background, while earlier steps mostly wait for clocks
# and servers. Sourced by scripts/test.

# build_ahead: starts the builds in the background, at the lowest priority. Their errors are ignored
# here. Each step still runs its own build command, which either finds everything built or reports
# the error.
build_ahead() {
    # `set -m` puts the builds in their own process group, so that `stop_building` can kill the
    # compilers too.
    set -m
    (
        set +m
        self=$BASHPID
        chrt --idle --pid 0 "$self" || renice 19 -p "$self"
        light_command
        build_bindings
        loom_tests --no-run
        model_tests --no-run
        build_simulator
        scripts/fuzz --build
        on_benches build --release --bins
        on_benches clippy --all-targets -- -D warnings
    ) </dev/null >"$scratch/ahead.log" 2>&1 &
    building=$!
    set +m
}

stop_building() {
    # Kill only if the job still runs. Otherwise its process id may belong to another process.
    if [[ -n ${building:-} ]] && grep -qx "$building" <<<"$(jobs -rp)"; then
        kill -- "-$building" 2>/dev/null || true
    fi
}
