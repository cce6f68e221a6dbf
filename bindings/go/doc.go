// Package idgen makes unique ids inside your process, without cgo.
//
// A [Generator] makes 64-bit ids that sort by time. Each id contains a node id that no other process
// may use at the same time. With [OpenFixed], you choose that node id, and need no server:
//
//	ids, err := idgen.OpenFixed(7)
//	if err != nil {
//		return err
//	}
//	defer ids.Close()
//	id, err := ids.Generate(ctx)
//
// [Open] borrows the node id from a lender instead, which is `idgen serve --lend-key-file FILE`. Its
// ids stay unique whatever the clocks show. A [Sequence] takes plain numbers from the same servers.
//
// [NewUUIDv7], [NewUUIDv4], [NewULID] and [ForTest] need neither a node id nor a server. Any number
// of goroutines may use all of them at once.
//
// The manual is docs/guides/go.md in the repository, and the protocol is docs/reference/lending.md.
package idgen
