package idgen

import (
	"testing"
	"time"
)

func spreadLine() func(millis time.Duration) attempt {
	layout := Snowflake
	layout.Epoch = time.Unix(0, 0)
	l, next := scriptedLine(layout, position{}, at(0))
	l.spread = must(newSpread(settings{isSpread: true}, layout))
	return func(millis time.Duration) attempt { return next(at(millis)) }
}

func TestRareIDsWithASpreadFillAllShards(t *testing.T) {
	next := spreadLine()
	var shards [64]int
	for millis := range time.Duration(64 * 200) {
		shards[next(millis+1).id%64]++
	}
	// The bounds are more than 7 standard deviations from the mean.
	for shard, count := range shards {
		if count < 100 || count > 320 {
			t.Errorf("shard %d has %d ids", shard, count)
		}
	}
}

func TestABusyGeneratorWithASpreadKeepsItsCapacity(t *testing.T) {
	next := spreadLine()
	for millis := time.Duration(1); millis < 4; millis++ {
		count := 0
		for next(millis).isMade {
			count++
		}
		equal(t, count == 4096 || millis == 1 && count > 2048, true)
	}
}

func TestABorrowerSpreadsItsVeryFirstID(t *testing.T) {
	oneTick := Layout{Epoch: endless.Epoch, Tick: endless.Tick, TickMask: 1 << 62, NodeMask: 0xff << 20, SequenceMask: 1<<20 - 1}
	lender := newPuppet(t, oneTick, time.Hour)
	sequences := map[uint64]bool{}
	for range 6 {
		sequences[oneTick.Sequence(must(lender.open(t, WithSpread()).Generate(background)))] = true
	}
	equal(t, len(sequences) > 1, true)

	lender = newPuppet(t, Sonyflake, time.Hour)
	_, err := OpenAs[AnyID](background, "sonyflake", append(lender.options(), WithSpread())...)
	wraps(t, err, ErrInvalid)
	equal(t, lender.released.Load(), "1")
}
