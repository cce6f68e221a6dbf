# The step `go` tests the package for Go. Sourced by scripts/test.

staticcheck=honnef.co/go/tools/cmd/staticcheck@v0.8.2

enter_go() {
    need_go
    export GOTOOLCHAIN=local GOWORK=off GOFLAGS=-buildvcs=false
}

# need_idgen: builds the command, unless IDGEN_TEST_PROGRAM names one, and exports that variable.
need_idgen() {
    [[ -n ${IDGEN_TEST_PROGRAM:-} ]] || build_with_tests
    export IDGEN_TEST_PROGRAM=${IDGEN_TEST_PROGRAM:-$target_dir/debug/idgen}
}

step_go() {
    enter_go
    need_idgen
    GOBIN=$scratch run go install "$staticcheck"
    [[ $(go -C bindings/go list -m all) == idgen.invalid/idgen ]] || fail "the package for Go has a dependency"
    check_go_module bindings/go
    check_go_module bindings/go/bench
    # Only the race detector needs cgo. The tests of each fleet mostly wait, so all may run at once.
    CGO_ENABLED=1 CC=cc run go -C bindings/go test -race -count 1 -parallel 16 -tags checkout ./...
    run go -C bindings/go/bench test ./...
    go_page
    ((thorough)) || return 0
    in_shop go test idgen.invalid/idgen
    # These platforms read the clock in another way, or have words of 32 bits.
    GOOS=windows GOARCH=arm64 run go -C bindings/go vet ./...
    GOARCH=386 CGO_ENABLED=0 run go -C bindings/go test -count 1 ./...
    go_benchmark
}

check_go_module() {
    [[ -z $(gofmt -l "$1") ]] || fail "the Go code is not formatted:" "$(gofmt -d "$1")"
    run go -C "$1" vet -tags checkout ./...
    run env -C "$1" "$scratch/staticcheck" -tags checkout ./...
}

# Makes a module outside the checkout from the lines of the manual. It gets the package from a git URL.
go_page() {
    local program licence repository=$scratch/git/idgen
    mkdir -p "$scratch/shop" "$scratch/tools" "$repository/bindings"
    cp -R bindings/go "$repository/bindings"
    git -C "$repository" init -q
    git -C "$repository" add .
    git -C "$repository" -c user.name=test -c user.email=test@git.invalid commit -q -m test
    git clone -q --bare "$repository" "$repository.git"
    cat >"$scratch/gitconfig" <<TEXT
[url "file://$scratch/git/"]
    insteadOf = https://git.invalid/
[protocol]
    allow = never
[protocol "file"]
    allow = always
TEXT
    for program in go git sh; do
        ln -s "$(command -v "$program")" "$scratch/tools"
    done
    first_block go docs/guides/go.md >"$scratch/shop/main.go"
    first_block sh docs/guides/go.md >"$scratch/lines.sh"
    in_shop sh -e "$scratch/lines.sh" | grep -E '^[0-9]{18} ' || fail "the program of the manual printed no id"
    # Go leaves symbolic links out of a module, so it has copies of the licences.
    for licence in LICENSE-MIT LICENSE-APACHE; do
        cmp "$licence" "$(in_shop go list -m -f '{{.Dir}}' idgen.invalid/idgen)/$licence"
    done
}

# in_shop COMMAND...: runs the command in the module of go_page, with no programs but Go, git and a shell.
in_shop() {
    run env -C "$scratch/shop" PATH="$scratch/tools" REPOSITORY=git.invalid/idgen.git GIT_CONFIG_GLOBAL="$scratch/gitconfig" \
        GOMODCACHE="$scratch/modules" GOFLAGS="$GOFLAGS -modcacherw" GOPROXY=off CGO_ENABLED=0 "$@"
}

go_benchmark() {
    start_lender measured --generator bindings/roomy.toml
    run "$IDGEN_TEST_PROGRAM" sequence create calls --store "sqlite:$scratch/measured.db"
    run go -C bindings/go/bench run .
}
