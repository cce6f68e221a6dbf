/** Snowflakes, UUIDs, ULIDs and sequences that never repeat. Begin with {@link idgen.Ids}. */
module idgen {
    exports idgen;
}
