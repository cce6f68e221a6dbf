# The manual as a book: the part of the step `docs` that builds it, and the steps `book` and `sessions`.
# Sourced by scripts/test.

# Installs the programs of scripts/book/tools.txt, and sets `programs` to their folder. Without
# micromamba, it compiles them.
need_book_tools() {
    local tools
    mapfile -t tools <scripts/book/tools.txt
    if command -v micromamba >/dev/null; then
        from_conda "${tools[@]}"
    else
        run cargo install --locked --root "$target_dir/book-tools" "${tools[@]/=/@}"
        programs=$target_dir/book-tools/bin
    fi
}

# Builds the book in $scratch/book. It has copies of the files that it links to.
build_book() {
    need_debian python3 python3
    need_book_tools
    IDGEN_BOOK_REPOSITORY='' run "$programs/mdbook" build docs --dest-dir "$scratch/book"
}

# Checks the links and their anchors, in the book and in every Markdown file of the repository.
check_book() {
    local pages programs
    build_book
    mapfile -t pages < <(git ls-files '*.md')
    run "$programs/lychee" --offline --include-fragments --no-progress --exclude-path '404\.html$' \
        "${pages[@]}" "$scratch/book/**/*.html"
}

step_book() {
    local folder=$scratch/browser port programs
    need_node
    need_debian chromium chromium
    build_book
    mkdir "$folder"
    cp scripts/book/browse.mjs testing/apps/monitor/package.json "$folder"
    (cd "$folder" && run npm install --no-audit --no-fund --no-package-lock --loglevel=error)
    port=$(free_port)
    start book python3 -m http.server --bind 127.0.0.1 --directory "$scratch/book" "$port"
    wait_for book listens "$port"
    run node "$folder/browse.mjs" "http://127.0.0.1:$port" "$(command -v chromium)" "$target_dir/book-screenshots"
}

step_sessions() {
    need_debian postgresql '/usr/lib/postgresql/*/bin/initdb'
    need_debian curl curl
    need_debian openssl openssl
    enter_redis
    build_with_tests
    PATH=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1):$target_dir/debug:$PATH
    mkdir -m 755 "$scratch/sessions"
    IDGEN_TEST_DISK=$target_dir run python3 testing/fleet/guides.py "$scratch/sessions"
}
