package idgen

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestABubbleMakesIDsWithForTestAndWithItsOwnTime(t *testing.T) {
	before := NewULID()
	synctest.Test(t, func(t *testing.T) {
		ids := ForTest(1)
		for range 5000 {
			must(ids.Generate(t.Context()))
		}
		equal(t, NewULID().Compare(before), 1)
		equal(t, must(NewULIDAt(time.Now())).Time(), time.Now().UTC())
	})
}

func TestAGeneratorFromOutsideFailsAtOnceInABubble(t *testing.T) {
	for _, ids := range []*Generator[AnyID]{openFixed(t, tiny, 1), newPuppet(t, tiny, time.Hour).open(t)} {
		before := must(ids.Generate(background))
		ids.Health() // closes the run, which would still serve the bubble
		synctest.Test(t, func(t *testing.T) {
			_, err := ids.Generate(t.Context())
			wraps(t, err, ErrInvalid)
			wraps(t, ids.Health().Err, ErrInvalid)
		})
		equal(t, must(ids.Generate(background)) > before, true)
	}
}

func TestAGeneratorThatIsOpenedInABubbleFollowsItsClock(t *testing.T) {
	lender := newPuppet(t, tiny, time.Hour)
	synctest.Test(t, func(t *testing.T) {
		_, err := OpenFixed(1)
		wraps(t, err, ErrRefused) // the bubble begins in the year 2000

		for _, ids := range []*Generator[AnyID]{openFixed(t, tiny, 1), lender.open(t)} {
			checkUnique(t, 10, ids)
			before := ids.Time(must(ids.Generate(t.Context())))
			time.Sleep(time.Minute)
			equal(t, ids.Time(must(ids.Generate(t.Context()))).Sub(before), time.Minute)
		}
	})
}
