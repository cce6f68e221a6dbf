# The step `api`: programs written for the release still compile. Sourced by scripts/test.

# The releases whose commands run beside this one, the oldest first. The API is compared with the
# last, and with the paths of all releases in released-paths.txt. All but the first have packages.
releases=(c8a9c35 ec6ade7 5182362f 1cded443 4708cc9d d2df35aa e5e33c1a dbfbc0b4 db01e95a edd34119 112c07c9)

# Changes that the check reports, but that break no program. A reported line is ignored if it begins
# with one of these entries. Give the reason for each entry in a comment.
harmless=(
    "idgen_sim " # a tool of this workspace, which no other program uses
)

# unpack_release COMMIT FOLDER: replaces the folder with the files of a release.
unpack_release() {
    need_debian git git
    git cat-file -e "$1^{commit}" 2>/dev/null ||
        fail "this clone lacks the commit $1 of a release; for a shallow clone run:" "git fetch --unshallow"
    rm -rf "$2"
    mkdir -p "$2"
    git archive "$1" | tar -xC "$2"
}

# clean_our_crates WORKSPACE TARGET_FOLDER: removes what was built from the members of the workspace, and keeps
# their dependencies. The releases' crates have equal names and versions, so Cargo would mistake them for each other.
clean_our_crates() {
    run cargo clean --locked --workspace --manifest-path "$1/Cargo.toml" --target-dir "$2"
}

step_api() {
    local released=${releases[-1]} old=$target_dir/api/released library line start count=0 lost=()
    need_debian python3 python3
    unpack_release "$released" "$old"
    need_cargo cargo-semver-checks semver-checks
    describe "$old" "$scratch/released"
    describe . "$scratch/present"
    run python3 scripts/steps/names.py check "$scratch/released" "$scratch/present" >"$scratch/breaks"
    for library in "$scratch"/released/*.json; do
        compare "$(basename "$library" .json)" >>"$scratch/breaks"
        count=$((count + 1))
    done
    while IFS= read -r line; do
        # An item that has left the documentation still compiles.
        [[ $line != *_now_doc_hidden:* ]] || continue
        for start in "${harmless[@]}"; do
            [[ $line != "$start"* ]] || continue 2
        done
        lost+=("$line")
    done <"$scratch/breaks"
    ((${#lost[@]} == 0)) || fail "programs written for a release may no longer compile:" "${lost[@]}"
    echo "$count libraries still have everything that they had at $released"
}

# record_paths COMMIT: adds the paths that a release documents to released-paths.txt.
record_paths() {
    unpack_release "$1" "$target_dir/api/released"
    describe "$target_dir/api/released" "$scratch/released"
    run python3 scripts/steps/names.py record "$scratch/released"
}

# compare LIBRARY: prints the reports of cargo-semver-checks, as `LIBRARY LINT: ITEM`.
compare() {
    local report=$scratch/report status=0
    # Skip a library that was removed; names.py reports it.
    [[ -f $scratch/present/$1.json ]] || return 0
    # Compare as a minor release, which may add items.
    run cargo semver-checks --color never --release-type minor --baseline-rustdoc "$scratch/released/$1.json" \
        --current-rustdoc "$scratch/present/$1.json" >"$report" 2>&1 || status=$?
    awk -v library="$1" '
        /^--- / { lint = $2 == "failure" ? $3 : "" }
        !/^  / { listed = /^Failed in:/ }
        listed && lint && /^  / { sub(/^ +/, ""); print library, lint, $0; found = 1 }
        END { exit !found }' "$report" ||
        ((status == 0)) || fail "cargo-semver-checks failed:" "$(<"$report")"
}

# describe WORKSPACE FOLDER: writes the public items of each library, as rustdoc's JSON. This takes
# one build for all libraries. Left to itself, cargo-semver-checks would build the dependencies
# again for each library.
describe() {
    local libraries packages
    need_debian jq jq
    # The libraries that other programs use: not those of the bindings, the benchmarks or our own tests.
    cargo metadata --locked --no-deps --format-version 1 --manifest-path "$1/Cargo.toml" |
        jq -r '.workspace_root as $root | .packages[] | select(.manifest_path | ltrimstr($root) |
            test("^/(benches|bindings|examples|testing/(databases|features|fuzz|models|rig|wasm))/") | not) |
            .name as $package | .targets[] | select(.kind == ["lib"]) | "\($package) \(.name)"' >"$scratch/libraries"
    libraries=$(cut -d ' ' -f 2 "$scratch/libraries" | paste -sd,)
    mapfile -t packages < <(sed 's/^/--package=/; s/ .*//' "$scratch/libraries")
    [[ -n $libraries ]] || fail "cargo metadata names no library in $1"
    rm -rf "$target_dir/api/doc"
    clean_our_crates "$1" "$target_dir/api"
    # The JSON is an unstable option of rustdoc. Only these libraries may use unstable options;
    # dependencies are built as usual.
    RUSTC_BOOTSTRAP=$libraries RUSTDOCFLAGS='-Z unstable-options --output-format=json --document-private-items
        --document-hidden-items --cap-lints=allow' \
        run cargo doc --locked --manifest-path "$1/Cargo.toml" --target-dir "$target_dir/api" \
        --all-features --no-deps --lib "${packages[@]}"
    mv "$target_dir/api/doc" "$2"
}
