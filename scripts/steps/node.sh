# The step `node`: builds the package for Node, and tests it outside the checkout. Sourced by
# scripts/test.

step_node() {
    start_redis
    start_postgres
    node_project test
    local tools=$scratch/test/node_modules/.bin
    (cd bindings/node && run "$tools/biome" ci --error-on-warnings --colors off . ../fleet/member.mjs ../../scripts/orm/drizzle)
    run "$tools/tsc" --noEmit --strict --checkJs --module node16 --types node bindings/node/build.mjs
    node_page "$scratch/test"
    export IDGEN_TEST_VECTORS=$PWD/bindings/vectors.json
    (
        cd "$scratch/test"
        run "$tools/tsc"
        # The tests mostly wait, so all files run at once.
        printf '%s\n' ./*.test.js ./*.test.cjs | run timeout --foreground 600 xargs -P 0 -n 1 node --test
    )
    ((thorough)) || return 0
    node_from_git
    node_benchmark
}

# install_for_node FOLDER: builds the package, and installs it into the folder's project.
install_for_node() {
    local package
    need_debian nodejs node
    need_debian npm npm
    package=$(run bindings/node/package "$scratch")
    (cd "$1" && npm_install "idgen@file:$package")
}

# node_project NAME: copies a folder of bindings/node to $scratch, and installs what it needs.
node_project() {
    cp -r "bindings/node/$1" "$scratch/$1"
    install_for_node "$scratch/$1"
}

npm_install() {
    run npm install --prefix . --no-audit --no-fund --no-package-lock --loglevel=error "$@"
}

# node_page FOLDER: runs the first program of the manual in this project.
node_page() {
    first_block js docs/guides/node.md >"$1/first.mjs"
    run node "$1/first.mjs" | grep -E '[0-9]{18}' || fail "the program of the manual printed no id"
}

# node_from_git: installs the last commit from a git URL, which compiles everything again.
node_from_git() {
    local checkout=$PWD
    mkdir "$scratch/git"
    (
        cd "$scratch/git"
        unset CARGO_TARGET_DIR
        npm_install "idgen@git+file://$checkout#$(git -C "$checkout" rev-parse HEAD)"
    )
    node_page "$scratch/git"
}

node_benchmark() {
    node_project bench
    run node "$scratch/bench/compare.js" "$PWD/bindings/roomy.toml"
}
