// Package idgen generates unique ids in-process, without cgo.
//
// A [Generator] produces 64-bit ids that sort by time. Each id contains a node id (worker ID),
// which no other process may use at the same time. With [OpenFixed], you choose the node id and
// need no server:
//
//	ids, err := idgen.OpenFixed(7)
//	if err != nil {
//		return err
//	}
//	defer ids.Close()
//	id, err := ids.Generate(ctx)
//
// [Open] instead borrows a node id from a lender, which is `idgen serve --lend-key-file FILE`. Its
// ids stay unique even if clocks are wrong. A [Sequence] takes plain numbers from the same servers.
//
// [NewUUIDv7], [NewUUIDv4], [NewULID] and [ForTest] need neither a node id nor a server. These
// functions, generators and sequences are all safe for concurrent use.
//
// The manual is docs/guides/go.md in the repository, and the protocol is fleet/client/PROTOCOL.md.
package idgen
