# Runs steps in queues, and cleans up after them. Sourced by scripts/test.
# shellcheck shell=bash disable=SC2154,SC2030,SC2031 # scripts/test sets variables; subshells are meant

# Prints the folder for temporary files. Tests and databases write many small files and wait for the
# disk. So this prefers /dev/shm, if it has 8 GB free and allows programs to run.
temporary_folder() {
    local memory=/dev/shm free options
    free=$(df --output=avail -k "$memory" 2>/dev/null | tail -n 1) || free=0
    options=$(findmnt -n -T "$memory" -o OPTIONS 2>/dev/null) || options=noexec
    if ((free > 8000000)) && [[ ,$options, != *,noexec,* ]]; then
        echo "$memory"
    else
        echo "${TMPDIR:-/tmp}"
    fi
}

# prepare: makes a scratch folder. When the script exits, `finish` stops all servers and removes the
# folder. Each step gets its own `scratch`, and `common` is the folder that all steps share.
prepare() {
    started=()
    groups=()
    scratch=$(mktemp -d -p "$(temporary_folder)")
    common=$scratch
    # Database servers run as an unprivileged user, which must be able to enter these folders.
    chmod 711 "$scratch"
    export TMPDIR=$scratch/tmp
    mkdir -m 1777 "$TMPDIR"
    # Tests must not use the user's state folder, store or database.
    export IDGEN_STORE=this-machine IDGEN_STATE=$scratch/state
    unset IDGEN_NEXT_STORE IDGEN_NODE IDGEN_DATABASE IDGEN_METRICS
    # Python keeps its bytecode outside the checkout. Many images forbid writing it, and each of the tests'
    # interpreters would then compile every module again, including the standard library.
    export PYTHONPYCACHEPREFIX=$common/pycache
    unset PYTHONDONTWRITEBYTECODE
    at_exit finish
}

at_exit() {
    # shellcheck disable=SC2064 # the argument is the command
    trap "$1" EXIT
    trap 'exit 129' HUP
    trap 'exit 130' INT
    trap 'exit 141' PIPE
    trap 'exit 143' TERM
}

# locked NAME COMMAND...: runs the command in a subshell, while no other step holds this lock.
locked() (
    exec 9>"$common/$1.lock"
    flock 9
    "${@:2}" 9>&-
)

# once FUNCTION: calls the function in a subshell, unless a step of this run has done so.
once() {
    locked "$1" unless_done "$1"
}

unless_done() {
    [[ -e $common/$1.done ]] || "$1"
    touch "$common/$1.done"
}

# run_steps NAME...
run_steps() {
    local queue name picked filled=() rest=()
    printf '%s\n' "$@" >"$common/chosen"
    for queue in "${queues[@]}"; do
        picked=''
        for name in $queue; do
            [[ " $* " != *" $name "* ]] || picked+=" $name"
        done
        [[ -z $picked ]] || ((thorough)) || filled+=("$picked")
    done
    for name; do
        [[ "${filled[*]} " == *" $name "* ]] || rest+=("$name")
    done
    run_queues "${filled[@]}"
    run_queues "${rest[*]}"
    [[ ! -e $common/failed ]]
}

# run_queues "NAME..."...: runs queues side by side, until all are done or one ends with a failure.
run_queues() {
    local queue pid running=() is_alone=$(($# == 1))
    for queue; do
        # Each queue is a process group, so that `finish` can end all that it has started.
        set -m
        run_queue "$queue" </dev/null &
        set +m
        groups+=("$!")
        running[$!]=$!
    done
    while ((${#running[@]})); do
        sleep 1
        for pid in "${running[@]}"; do
            ! kill -0 "$pid" 2>/dev/null || continue
            wait "$pid"
            unset "running[pid]"
        done
    done
}

# run_queue "NAME...": beside other queues, the output of a step appears when the step ends.
run_queue() {
    local name began status log
    set +m
    own_scratch "queue-$BASHPID"
    at_exit clean_up
    for name in $1; do
        began=$SECONDS log=$scratch/step.log
        if [[ " $sql_steps " == *" $name "* ]]; then
            start_postgres
            start_mariadb
        fi
        heading "$(printf '%s\n' "${known[@]}" | grep "^$name ")"
        # An `if` or `||` around the step would turn `set -e` off inside it.
        set +e
        if ((is_alone)); then run_step "$name"; else run_step "$name" >"$log" 2>&1; fi
        status=$?
        set -e
        locked output report "$name" "$status" $((SECONDS - began))
        ((status == 0 || keep_going)) || exit "$status"
    done
}

# report NAME STATUS SECONDS
report() {
    local verdict=ok
    ((is_alone)) || { heading "the output of $1" && cat "$log"; }
    (($2 == 0)) || verdict="FAILED with status $2. Run it alone: scripts/test $(form '' '--thorough ')$1"
    (($2 == 0)) || record_failure "$1"
    echo "==== $1: $verdict ($3 s)"
    printf '%5d s  %-10s %s\n' "$3" "$1" "$verdict" >>"$common/summary"
}

# record_failure NAME: keeps the step's panics and last lines for the end, where other output cannot bury them.
record_failure() {
    touch "$common/failed"
    ((is_alone)) || {
        heading "from the output of $1"
        grep -a -m 5 -A 4 'panicked at' "$log" || true
        tail -n 15 "$log"
    } | cut -c -500 >>"$common/failed"
}

# run_step NAME: runs a step in a subshell, with its own variables and scratch folder.
run_step() (
    set -e
    own_scratch "$1"
    export IDGEN_STATE=$scratch/state
    # Steps that compute leave the processors to those that must keep up with a clock.
    self=$BASHPID
    ((is_alone)) || [[ " ${queues[0]} " != *" $1 "* ]] || renice -n 10 -p "$self" >/dev/null || true
    # A step that ends in its middle has failed, even with status 0.
    complete=0
    trap 'status=$?; clean_up; exit $((status ? status : !complete))' EXIT
    trap 'exit 143' TERM
    "step_$1"
    check_ignored "$1"
    # shellcheck disable=SC2034 # the trap reads it
    complete=1
)

own_scratch() {
    started=()
    scratch=$common/$1
    mkdir -m 711 "$scratch"
}

clean_up() {
    local pid
    for pid in "${started[@]}"; do
        stop "$pid"
    done
    rm -rf "$scratch"
}

finish() {
    local status=$? group
    # The servers must stop even if the reader of the output has ended, as `tee` does at Ctrl-C.
    trap '' EXIT PIPE
    set +e
    # An interrupted installation would leave Debian's packages in a broken state.
    exec 9>"$common/apt.lock"
    flock 9
    for group in "${groups[@]}"; do
        stop "-$group"
    done
    [[ ! -e $common/chosen ]] || print_results
    clean_up
    exit "$status"
}

print_results() {
    local name
    [[ ! -e $common/failed ]] || cat "$common/failed"
    heading "$SECONDS s in all, the slowest step first"
    touch "$common/summary"
    sort -rn "$common/summary"
    while read -r name; do
        grep -qE "^ *[0-9]+ s  $name " "$common/summary" || printf '%7s  %-10s %s\n' - "$name" 'not finished'
    done <"$common/chosen"
}
