package idgen

import (
	"math/rand/v2"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// openFixed makes the process forget the node id after the test, because tests move the clock.
func openFixed(t *testing.T, layout Layout, node uint64, options ...Option) *Generator[AnyID] {
	ids := must(OpenFixedAs[AnyID](layout, node, append(options, quiet)...))
	t.Cleanup(func() {
		_ = ids.Close()
		delete(fixedNodes.entries, keyOf(layout, node))
	})
	return ids
}

// scriptedLine returns a line with the node id 7, and a function that makes an id as Generate does.
func scriptedLine(layout Layout, last position, opened clock.Instant) (*line, func(clock.Instant) attempt) {
	l := &line{}
	l.start(must(newFixedNode(layout, 7, last, opened)), new(run))
	l.timer = time.NewTimer(forever) // serves no waiter, so nothing reads the real clock
	return l, func(now clock.Instant) attempt {
		if id, ok := l.run.take(now.Wall); ok {
			return attempt{id: id, isMade: true}
		}
		l.closeRun()
		return l.try(now)
	}
}

func TestAFixedNodeBeginsAtTheNextTickAndWaitsWhenItIsFull(t *testing.T) {
	_, next := scriptedLine(tiny, position{}, at(100))
	equal(t, next(at(100)), attempt{wait: time.Millisecond})
	for sequence := range uint64(4) {
		equal(t, next(at(101)).id, tiny.build(position{101, sequence}, 7))
	}
	equal(t, next(at(101)), attempt{wait: time.Millisecond})
}

func TestAfterAStepBackAFixedNodeGoesOnAndLetsTheClockCatchUp(t *testing.T) {
	_, next := scriptedLine(tiny, position{}, at(1000))
	behind := func(millis time.Duration) clock.Instant {
		now := at(millis)
		now.Wall -= 500 * time.Millisecond
		return now
	}
	next(at(1001))
	for _, want := range []position{{1001, 1}, {1001, 2}, {1001, 3}, {1002, 0}, {1002, 1}, {1002, 2}, {1002, 3}} {
		equal(t, next(behind(1100)).id, tiny.build(want, 7))
	}
	equal(t, next(behind(1100)), attempt{wait: time.Millisecond})
	equal(t, next(behind(1101)).id, tiny.build(position{1003, 0}, 7))
	equal(t, next(behind(1600)).id, tiny.build(position{1100, 0}, 7))
}

// Odd seeds set the clock back. With even seeds, a restart forgets the last id.
func TestPropFixedIDsRiseThroughStepsAndRestarts(t *testing.T) {
	splitTick := tiny
	splitTick.TickMask = 1<<63 - 1<<12 - 1<<14
	made := 0
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 1))
		layout := []Layout{tiny, splitTick}[random.IntN(2)]
		stepsBack := seed%2 == 1
		now := at(1_000_000)
		l, next := scriptedLine(layout, position{}, now)
		var last uint64
		for range 2000 {
			switch random.IntN(40) {
			case 0:
				now.Wall += time.Duration(random.Int64N(int64(time.Second)) >> random.IntN(12))
			case 1:
				if stepsBack {
					now.Wall -= time.Duration(random.Int64N(int64(time.Second)) >> random.IntN(12))
				}
			case 2:
				var remembered position
				if l.closeRun(); stepsBack {
					remembered = l.issuer.(*fixedNode).last
				}
				l, next = scriptedLine(layout, remembered, now)
			case 3, 4, 5, 6, 7, 8, 9:
				step := time.Duration(random.Int64N(int64(2 * time.Millisecond)))
				now.Wall += step
				now.Monotonic += step
			default:
				result := next(now)
				if !result.isMade {
					equal(t, result.err == nil && 0 < result.wait && result.wait <= layout.Tick, true)
					continue
				}
				tick, _, _ := layout.tickAt(now.Wall)
				madeIn := layout.position(result.id).tick
				if result.id <= last || layout.Node(AnyID(result.id)) != 7 || madeIn < tick || madeIn > tick && !stepsBack {
					t.Fatalf("seed %d: %x follows %x in the tick %x", seed, result.id, last, tick)
				}
				last = result.id
				made++
			}
		}
	}
	equal(t, made > 50_000, true)
}

func TestAFixedNodeStopsAtTheEndOfItsLayout(t *testing.T) {
	short := tiny
	short.TickMask = 0xf000
	_, next := scriptedLine(short, position{}, at(13))
	equal(t, next(at(14)).isMade && next(at(15)).isMade, true)
	wraps(t, next(at(16)).err, ErrRefused)
}

func TestFixedIDsAreUniqueOverGoroutines(t *testing.T) {
	mastodon := Layout{Epoch: time.Unix(0, 0), Tick: time.Millisecond, TickMask: 1<<64 - 1<<16, SequenceMask: 0xffff}
	checkUnique(t, 2000, openFixed(t, Snowflake, 0), openFixed(t, Snowflake, 1023, WithSpread()))
	checkUnique(t, 100, openFixed(t, Sonyflake, 0xffff), openFixed(t, tiny, 3), openFixed(t, mastodon, 0))
}

func TestACopyOfAGeneratorSharesItsIDs(t *testing.T) {
	ids := openFixed(t, Snowflake, 1)
	for range 10 {
		must(ids.Generate(background))
		must(ids.Generate(background))
		copied := *ids
		equal(t, must(ids.Generate(background)) < must(copied.Generate(background)), true)
	}
}

func TestAFixedNodeIDIsOpenOnceAndContinuesWhenReopened(t *testing.T) {
	ids := openFixed(t, Twitter, 5)
	before := must(ids.Generate(background))
	sameLayout := Twitter
	sameLayout.Epoch = sameLayout.Epoch.In(time.FixedZone("east", 3600))
	_, err := OpenFixedAs[int64](sameLayout, 5)
	wraps(t, err, ErrRefused)

	before = max(before, must(ids.Generate(background)))
	equal(t, ids.Close(), nil)
	_, err = ids.Generate(background)
	wraps(t, err, ErrClosed)

	clock.Shift(-time.Hour)
	defer clock.Shift(time.Hour)
	equal(t, must(openFixed(t, Twitter, 5).Generate(background)) > before, true)
	// A second Close of the old generator does not free the new one's node id.
	equal(t, ids.Close(), nil)
	_, err = OpenFixedAs[int64](Twitter, 5)
	wraps(t, err, ErrRefused)
}

func TestAFixedNodeStopsAfterASignalledRestore(t *testing.T) {
	ids := openFixed(t, Snowflake, 5)
	must(ids.Generate(background))
	equal(t, ids.Health(), Health{Left: forever, Node: 5})
	AfterRestore()
	_, err := ids.Generate(background)
	wraps(t, err, ErrRefused)
	wraps(t, ids.Health().Err, ErrRefused)
}

func TestAFixedNodeReportsAJumpOfTheClockAndGoesOn(t *testing.T) {
	l, next := scriptedLine(tiny, position{}, at(0))
	jumps := 0
	l.issuer.(*fixedNode).onJump = func() { jumps++ }
	now := at(1)
	next(now)
	now.Wall += restoreGain
	equal(t, next(now).isMade, true)
	equal(t, jumps, 1)
}

func TestWrongArgumentsOfOpenFixedAreRefused(t *testing.T) {
	noEpoch, future, ended := Snowflake, Snowflake, Snowflake
	noEpoch.Epoch = time.Time{}
	future.Epoch = time.Now().AddDate(1, 0, 0)
	ended.TickMask = 0xff << 22
	for _, wrong := range []struct {
		layout Layout
		node   uint64
		option Option
		want   error
	}{
		{Snowflake, 1024, quiet, ErrInvalid},
		{Layout{}, 0, quiet, ErrInvalid},
		{noEpoch, 0, quiet, ErrInvalid},
		{Snowflake, 0, WithLayout(Twitter), ErrInvalid},
		{Sonyflake, 0, WithSpread(), ErrInvalid},
		{future, 0, quiet, ErrRefused},
		{ended, 0, quiet, ErrRefused},
	} {
		_, err := OpenFixedAs[AnyID](wrong.layout, wrong.node, wrong.option)
		wraps(t, err, wrong.want)
	}
	_, err := OpenFixedAs[ID](Twitter, 0)
	wraps(t, err, ErrInvalid)
}
