package idgen

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// seedLife is how much wall time a seed serves. A restore of a snapshot moves the wall clock by
// more, so each copy gets its own seed before its first id, even if nothing signals the restore.
const seedLife = time.Millisecond

// counterBits is the width of the counter that orders the ids of one millisecond (RFC 9562, section
// 6.2, method 1). It starts in the lower half of its range, so at least 2^25 ids fit.
const counterBits = 26

// entropy is the source of all UUIDs, ULIDs and nonces.
var entropy randomSource

// randomSource makes random bits with ChaCha8, a cryptographically strong generator.
type randomSource struct {
	mutex    sync.Mutex
	stream   rand.ChaCha8
	seed     [32]byte // a field, because a local buffer would escape to the heap
	seededAt time.Duration
	isSeeded bool
	restores uint64

	// The start of the last id that has a time.
	millis  uint64
	counter uint64
}

// words returns 128 random bits.
func (r *randomSource) words() (high, low uint64) {
	wall := clock.Wall()
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.refresh(wall)
	return r.stream.Uint64(), r.stream.Uint64()
}

// rising returns a pair of time and counter that is greater than all before it, and 64 random bits.
// If the wall clock goes back, the time stays and the counter goes on.
func (r *randomSource) rising() (millis, counter, random uint64) {
	wall := clock.Wall()
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.refresh(wall)
	r.counter++
	if now := uint64(max(wall.Milliseconds(), 0)); now > r.millis || r.counter>>counterBits != 0 {
		r.millis = max(now, r.millis+1)
		r.counter = r.stream.Uint64() >> (64 - counterBits + 1)
	}
	return r.millis, r.counter, r.stream.Uint64()
}

func (r *randomSource) refresh(wall time.Duration) {
	count := restores.Load()
	if r.isSeeded && r.restores == count && (wall-r.seededAt).Abs() < seedLife {
		return
	}
	if _, err := cryptorand.Read(r.seed[:]); err != nil {
		panic("idgen: cannot get random bytes from the operating system: " + err.Error())
	}
	// The kernel's generator may be cloned too, so the seed also depends on the time.
	binary.LittleEndian.PutUint64(r.seed[:], binary.LittleEndian.Uint64(r.seed[:])^uint64(wall))
	r.stream.Seed(r.seed)
	clear(r.seed[:])
	r.seededAt = wall
	r.restores = count
	r.isSeeded = true
}
