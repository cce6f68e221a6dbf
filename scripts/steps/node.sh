# The steps `node` and `browser`: build the package for Node, and test it outside the checkout.
# Sourced by scripts/test.

step_node() {
    start_redis
    start_postgres
    build_with_tests
    node_project test
    node_platform_project "$scratch/test"
    local tools=$scratch/test/node_modules/.bin
    (cd bindings/node && run "$tools/biome" ci --error-on-warnings --colors off . \
        ../../testing/fleet/{,services/}*.mjs ../../testing/apps/orm/drizzle)
    run "$tools/biome" lint --error-on-warnings --colors off \
        programs/server/dashboard/*.js testing/apps/monitor/{pages,strangers}.mjs testing/apps/clients/typed.ts
    run "$tools/tsc" --noEmit --strict --checkJs --module node16 --types node bindings/node/build.mjs
    node_page "$scratch/test"
    node_block web.mjs >"$scratch/test/web.mjs"
    run node "$scratch/test/web.mjs" | grep 2026-01-01 ||
        fail "the manual's program for browsers printed no time"
    node_tests "$scratch/test"
    ((thorough)) || return 0
    node_from_git
    node_benchmark
}

step_browser() {
    need_debian chromium chromium
    mkdir "$scratch/page"
    cp bindings/node/test/{chromium,questions}.js testing/apps/monitor/package.json "$scratch/page"
    install_for_node "$scratch/page"
    export IDGEN_TEST_VECTORS=$PWD/bindings/vectors.json
    (cd "$scratch/page" && run timeout --foreground 600 node chromium.js "$(command -v chromium)")
}

# node_tests PROJECT: compiles and runs the project's tests.
node_tests() (
    export IDGEN_TEST_VECTORS=$PWD/bindings/vectors.json IDGEN_TEST_COMMAND=$target_dir/debug/idgen
    # The test of Drizzle imports the guide's schema.
    node_block schema.ts >"$1/schema.ts"
    cd "$1"
    run node_modules/.bin/tsc
    # The tests mostly wait, so all files run at once.
    printf '%s\n' ./*.test.js ./*.test.cjs | run timeout --foreground 600 xargs -P 0 -n 1 node --test
)

# node_platform_project PROJECT: installs the layout of scripts/package --all, with only that project's library.
node_platform_project() {
    local built=$scratch/platforms machine
    machine=$(node -p '`${process.platform}-${process.arch}`')
    export IDGEN_TEST_PLATFORM_PROJECT=$scratch/platform-project
    mkdir -p "$built/$machine" "$IDGEN_TEST_PLATFORM_PROJECT"
    run strip -o "$built/$machine/libidgen_node.so" "$1/node_modules/idgen/bindings/node/dist/"*.node
    cp bindings/node/LICENSE-LIBRARIES "$scratch/node-licences"
    IDGEN_PLATFORMS=$built IDGEN_LICENCES=$scratch/node-licences run bindings/node/package "$scratch/node-packages"
    (
        cd "$IDGEN_TEST_PLATFORM_PROJECT"
        mkdir vendor && cp "$scratch"/node-packages/idgen-rs-*.tgz vendor
        npm_install --offline --package-lock "idgen@file:$(echo ./vendor/idgen-rs-[0-9]*.tgz)"
        npm_install --offline --package-lock --save-optional ./vendor/idgen-rs-*-*.tgz
    )
}

# node_block FILE: prints the block of the manual that begins with this name in a comment.
node_block() {
    sed -n "\#^// $1\$#,/^\`\`\`\$/{/^\`\`\`/!p}" docs/guides/node.md
}

# install_for_node FOLDER: builds the package, and installs it into the folder's project.
install_for_node() {
    local package
    need_node
    share_native_libraries
    package=$(run bindings/node/package "$scratch")
    [[ $(tar -xzOf "$package" package/package.json) != *'"scripts"'* ]] || fail "npm would ask to approve a script"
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
    run node "$scratch/bench/generate.js" "$PWD/bindings/roomy.toml"
    run node "$scratch/bench/calls.js" "$PWD/bindings/roomy.toml"
    (
        cd "$scratch/bench"
        first_uuid 'node -e "require(\"idgen\").uuid7()"' 'node -e "require(\"node:crypto\").randomUUIDv7()"'
    )
}
