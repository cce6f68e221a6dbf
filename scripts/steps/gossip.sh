# The step `gossip`: thirty servers in network namespaces. Sourced by scripts/test.

step_gossip() {
    need_debian python3 python3
    need_debian util-linux unshare
    need_debian mount mount
    need_debian iproute2 ip
    need_debian faketime faketime
    build_with_tests
    gossip_fleet "$target_dir/debug/idgen-server" $(form '' --thorough)
    ((!thorough)) || run_tests fleet/gossip/src/lib.rs --ignored --nocapture traffic_stops_growing
}

# gossip_fleet SERVER [--thorough]: the test gets a private network, private mounts and private
# process ids. So its namespaces, links and servers disappear when it ends, however it ends.
gossip_fleet() {
    run unshare --map-root-user --net --mount --pid --fork --kill-child --mount-proc \
        python3 testing/apps/gossip/fleet.py "$1" "$scratch" "${@:2}"
}
