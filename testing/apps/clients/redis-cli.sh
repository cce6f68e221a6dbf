# Tests counters through redis-cli. The same test must pass on Redis and on idgen.
#
# Usage: bash redis-cli.sh URL
set -euo pipefail
url=$1 key=cli:$$:$RANDOM

# expect PATTERN ARGUMENT...: compares the output of redis-cli, with its lines joined by spaces.
expect() {
    local pattern=$1 output
    shift
    output=$(redis-cli --no-auth-warning -u "$url" "$@" 2>&1 | paste -s -d ' ')
    # shellcheck disable=SC2053
    [[ $output == $pattern ]] || { echo "redis-cli $*: '$output' is not '$pattern'" >&2 && exit 1; }
}

expect PONG ping
expect '' get "$key"
expect 1 incr "$key"
expect 11 INCRBY "$key" 10
expect '12 13 14' -3 -r 3 incr "$key"
expect 'ERR *' incrby "$key" ten
printf '%s\n' multi "incr $key" "get $key" exec | expect 'OK QUEUED QUEUED 15 15'
for _ in {1..5000}; do printf 'INCR %s\r\n' "$key"; done | expect '*errors: 0, replies: 5000' --pipe
expect 5015 get "$key"
echo "$(redis-cli --version): ok"
