/** Snowflakes, UUIDs, ULIDs and sequences that never repeat. Start with {@link idgen.Ids}. */
module idgen {
    exports idgen;
}
