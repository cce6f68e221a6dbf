# The steps `bindings`, `python`, `nogil`, `shipped` and `c`. Sourced by scripts/test.

# The other steps take the packages' native libraries from the build of the tests, which has further features.
# This step builds each package as a user does, and runs the first program of its guide.
step_bindings() {
    local name changed edges=(-e 'normal,build')
    for name in python node java c; do
        changed=$(comm -23 <(features_of "${edges[@]}" -p idgen-binding) <(features_of "${edges[@]}" -p "idgen-$name"))
        [[ -z $changed ]] || fail "idgen-$name adds features to these crates, so they and all that depends on" \
            "them are compiled again; enable the features in bindings/shared/Cargo.toml too:" "$changed"
    done

    local builds_apart=1 wheel jar
    export CARGO_TARGET_DIR=$target_dir/packages
    build_wheel
    new_venv "$scratch/venv" python3 "$wheel"
    python_page "$scratch/venv/bin/python"

    mkdir "$scratch/node"
    install_for_node "$scratch/node"
    node_page "$scratch/node"

    build_jar
    java_page

    enter_c
    first_block c docs/guides/c.md >"$scratch/first.c"
    compile_c "$scratch/first.c" $(pkg-config --libs idgen)
    run "$scratch/first"
}

# first_block LANGUAGE PAGE: prints the page's first block of code in this language.
first_block() {
    sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/{/^\`\`\`\$/q; /^\`\`\`/!p}" "$2"
}

# ---- Python --------------------------------------------------------------------------

# Builds the wheel in $scratch, and sets `wheel` to its path.
build_wheel() {
    need_python
    share_native_libraries
    wheel=$(run bindings/python/package "$scratch")
}

# Puts an environment with the wheel, the frameworks, the linters and the peers first in PATH.
enter_python() {
    need_python
    once install_wheel
}

install_wheel() {
    local wheel
    build_wheel
    run pip install --quiet --disable-pip-version-check --force-reinstall "$wheel"
}

# python_page PYTHON: runs the first program of the manual, outside the checkout.
python_page() {
    first_block python docs/guides/python.md >"$scratch/first.py"
    (cd "$scratch" && run "$1" first.py) | grep -E '[0-9]{18}' || fail "the program of the manual printed no id"
}

step_python() {
    need_debian redis-tools redis-check-rdb
    start_postgres
    start_mariadb
    enter_python
    python_page python
    build_with_tests
    export IDGEN_TEST_COMMAND=$target_dir/debug/idgen
    (
        cd bindings/python
        run ruff format --no-cache --diff --config pyproject.toml . ../c
        run ruff check --no-cache --config pyproject.toml . ../c
        run mypy --cache-dir "$scratch/mypy"
        IDGEN_TEST_HANDLES=${IDGEN_TEST_HANDLES:-$(form 100 1000)} run timeout --foreground 1800 pytest --quiet --numprocesses 3
    )
    ((thorough)) || return 0
    (cd "$scratch" && run python -m mypy.stubtest --concise idgen._native)
    python_benchmark
    # The README's line. It compiles the last commit from the beginning.
    (
        unset CARGO_TARGET_DIR
        new_venv "$scratch/git" python3 "git+file://$PWD@$(git rev-parse HEAD)#subdirectory=bindings/python"
    )
    python_page "$scratch/git/bin/python"
}

python_benchmark() {
    run python bindings/python/bench/generate.py
    run python bindings/python/bench/calls.py
    first_uuid --parameter-list module idgen,uuid,uuid_utils,fastuuidv7 'python -c "import {module}; {module}.uuid7()"'
}

# The same wheel and the same tests on free-threaded Python, without the frameworks.
step_nogil() {
    local programs wheel
    need_debian redis-tools redis-check-rdb
    build_wheel
    from_conda 'python=3.15.*=*_cp315t'
    new_venv "$scratch/venv" "$programs/python" -c bindings/python/requirements.txt pytest "$wheel"
    PYTHONPYCACHEPREFIX=$scratch/cache run timeout --foreground 600 "$scratch/venv/bin/pytest" --quiet \
        bindings/python/tests/test_{vectors,values,ids,exit,processes}.py
}

# PyInstaller needs a shared libpython. Debian 14 has one for Python 3.15, and conda-forge has none.
step_shipped() {
    local wheel
    build_wheel
    run pip wheel --quiet --wheel-dir "$scratch/wheels" -c bindings/python/requirements.txt \
        pytest pyinstaller==6.22.3 pyuwsgi==2.0.31 "$wheel"
    in_debian forky test_shipped
}

test_shipped() {
    need_debian binutils objdump
    need_debian libpython3.15 '/usr/lib/*/libpython3.15.so.1.0'
    need_debian python3.15-venv /usr/lib/python3.15/ensurepip
    new_venv "$scratch/venv" python3.15 --no-index "$scratch"/../wheels/*
    PYTHONPYCACHEPREFIX=$scratch/cache run "$scratch/venv/bin/pytest" --quiet bindings/python/shipped
}

# ---- C and Go ------------------------------------------------------------------------

# Installs the library in $scratch, where the compiler and programs then find it.
enter_c() {
    need_debian pkg-config pkg-config
    share_native_libraries
    run bindings/c/install "$scratch/prefix"
    export PKG_CONFIG_PATH=$scratch/prefix/lib/pkgconfig LD_LIBRARY_PATH=$scratch/prefix/lib
}

# compile_c SOURCE LINKER_ARGUMENT...: compiles with warnings denied, to $scratch/NAME.
# Debian 12's GCC knows C23 only as c2x.
compile_c() {
    run cc -std=c2x -O2 -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -pthread -I "$scratch" \
        $(pkg-config --cflags idgen) -o "$scratch/$(basename "$1" .c)" "$@"
}

step_c() {
    local schemes shared static
    need_debian cppcheck cppcheck
    need_debian python3 python3
    need_debian uuid-dev /usr/include/uuid/uuid.h
    enter_c
    read -ra shared <<<"$(pkg-config --libs idgen)"
    read -ra static <<<"$(pkg-config --static --libs idgen | sed 's/-lidgen/-l:libidgen.a/')"
    python3 bindings/c/tests/vectors.py >"$scratch/vectors.inc"
    first_block c docs/guides/c.md >"$scratch/first.c"
    run cppcheck --quiet --error-exitcode=1 --enable=warning,portability,performance \
        -I bindings/c/include -I "$scratch" bindings/c scripts/platforms "$scratch/first.c"
    run c++ -std=c++23 -fsyntax-only -Wall -Wextra -Wpedantic -Werror -x c++ bindings/c/include/idgen.h
    # The header declares exactly what each library exports.
    grep -oP '^\w.*?\b\Kidgen_\w+(?=\()' bindings/c/include/idgen.h | sort >"$scratch/declared"
    nm -jD --defined-only "$LD_LIBRARY_PATH/libidgen.so" | grep -v '^__st\(art\|op\)_' | sort | run diff "$scratch/declared" -
    nm -jg --defined-only "$LD_LIBRARY_PATH/libidgen.a" | grep '^\w*\w$' | sort | run diff "$scratch/declared" -
    lint_python bindings/c/tests/calls.py
    run python3 bindings/c/tests/calls.py

    compile_c "$scratch/first.c" "${static[@]}"
    LD_LIBRARY_PATH='' run "$scratch/first"
    compile_c bindings/c/tests/vectors.c "${shared[@]}"
    run "$scratch/vectors"
    compile_c bindings/c/tests/times.c "${shared[@]}"
    mapfile -t schemes < <(grep -oP '^repeatable\("\K[^"]+' "$scratch/vectors.inc")
    run timeout --foreground 300 "$scratch/times" "${schemes[@]}"
    compile_c bindings/c/tests/handles.c "${shared[@]}"
    run timeout --foreground 300 "$scratch/handles" "$IDGEN_STATE"
    compile_c bindings/c/tests/metrics.c "${shared[@]}"
    run "$scratch/metrics" "$IDGEN_STATE"
    c_borrows "${shared[@]}"
    compile_c bindings/c/bench/generate.c "${shared[@]}" -luuid
    c_from_go
    ((thorough)) || return 0
    need_debian valgrind valgrind
    run valgrind --quiet --error-exitcode=1 --leak-check=full --show-leak-kinds=definite \
        --errors-for-leak-kinds=definite "$scratch/vectors"
    c_benchmark
}

# Runs the Go program of the manual, and its tests.
c_from_go() (
    need_go
    mkdir "$scratch/go"
    first_block go bindings/c/README.md >"$scratch/go/main.go"
    cp bindings/c/tests/main_test.go "$scratch/go"
    cd "$scratch/go"
    export GOPATH=$scratch/go-path GOPROXY=off
    run sh -c "$(grep '^go mod init' "$OLDPWD/bindings/c/README.md")" | grep -E '[0-9]{18}'
    [[ -z $(gofmt -l .) ]] || fail "the Go code is not formatted:" "$(gofmt -d .)"
    run go vet .
    run go test .
)

c_benchmark() {
    local programs
    need_debian uuid-dev /usr/include/uuid/uuid.h
    compile_c bindings/c/bench/generate.c $(pkg-config --libs idgen uuid)
    run "$scratch/generate" bindings/roomy.toml 21

    # Debian's Boost is older than UUIDv7.
    from_conda libboost-headers=1.91
    run c++ -std=c++23 -O2 -Wall -Wextra -Wpedantic -Wconversion -Wshadow -Werror -isystem "${programs%/bin}/include" \
        -o "$scratch/calls" bindings/c/bench/calls.cpp $(pkg-config --cflags --libs idgen uuid)
    allow_new_sequences
    run "$scratch/calls" bindings/roomy.toml
}

# ---- all languages -------------------------------------------------------------------

# first_uuid HYPERFINE_ARGUMENT...: prints the CPU time of processes that generate one UUID and exit.
first_uuid() {
    need_debian hyperfine hyperfine
    run hyperfine --shell none --warmup 3 --runs 30 --style basic "$@" | grep -E '^Benchmark|User:'
}

# Lets a benchmark create its sequence in the step's state folder.
allow_new_sequences() {
    need_idgen
    run "$IDGEN_TEST_PROGRAM" sequence confirm --none-missing
}

step_figures() {
    IDGEN_PROFILE=dist
    (install_wheel && python_benchmark)
    (enter_c && c_benchmark)
    node_benchmark
    java_benchmark
    enter_go
    go_benchmark
}
