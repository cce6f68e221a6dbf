package idgen

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
)

const (
	// An offset takes at most half of a tick, and 64 shards need 64 offsets.
	fewestSpreadBits = 7
	// With 2^12 offsets, the remainders of any n up to 64 differ by less than 2 %.
	mostOffsetBits = 12
)

// spread begins each quiet tick at a random sequence number, so that id % n is even at low rates.
type spread struct {
	layout     Layout
	offsetMask uint64
	last       uint64 // the generator's last id
}

// newSpread returns nil unless the settings ask for a spread.
func newSpread(s settings, layout Layout) (*spread, error) {
	if !s.isSpread {
		return nil, nil
	}
	width := bits.TrailingZeros64(^layout.SequenceMask)
	if width < fewestSpreadBits {
		return nil, fmt.Errorf("%w: WithSpread needs ids that end in a sequence of at least %d bits, but the layout has %v",
			ErrInvalid, fewestSpreadBits, layout)
	}
	return &spread{layout: layout, offsetMask: 1<<min(width-1, mostOffsetBits) - 1}, nil
}

// apply moves the first id of a tick. After a tick that was nearly full there is no offset, so a busy
// generator loses no capacity.
func (s *spread) apply(id uint64) uint64 {
	at := s.layout.position(id)
	last := s.layout.position(s.last)
	isBusy := last.tick+1 == at.tick && last.sequence >= greatest(s.layout.SequenceMask)-s.offsetMask
	if at.sequence != 0 || isBusy {
		return id
	}
	return id | rand.Uint64()&s.offsetMask
}
