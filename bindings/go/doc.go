// Package idgen makes unique ids inside your process, without cgo.
//
// A [Generator] makes 64-bit ids that sort by time. It borrows a node id and windows of time from
// a lender, which is `idgen serve --lend-key-file FILE`, so no process needs a node id in its
// configuration. The variables IDGEN_STORE and IDGEN_TOKEN say where the lender is.
//
//	ids, err := idgen.Open(ctx, "snowflake")
//	if err != nil {
//		return err
//	}
//	defer ids.Close()
//	id, err := ids.Generate(ctx)
//
// A [Sequence] takes plain numbers from the same servers. [NewUUIDv7], [NewUUIDv4], [NewULID] and
// [ForTest] need no server. Any number of goroutines may use all of them at once.
//
// The manual is docs/guides/go.md in the repository, and the protocol is docs/reference/lending.md.
package idgen
