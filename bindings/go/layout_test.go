package idgen

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestPropDepositAndExtractAgreeWithALoopOverBits(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	masks := []uint64{0, 1, 1 << 63, 1<<64 - 1}
	for range 5000 {
		masks = append(masks, random.Uint64(), random.Uint64()|random.Uint64()|random.Uint64())
	}
	for _, mask := range masks {
		value := random.Uint64() & greatest(mask)
		var want uint64
		rest := value
		for bit := range 64 {
			if mask>>bit&1 == 1 {
				want |= rest & 1 << bit
				rest >>= 1
			}
		}
		equal(t, deposit(value, mask), want)
		equal(t, extract(want|^mask, mask), value)
	}
}

func TestALayoutMayLastLongerThanADuration(t *testing.T) {
	equal(t, tiny.Time(1<<63-1).UnixMilli(), 1<<51-1)
}

func TestPropARangeHasExactlyTheIDsOfItsTimes(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 6))
	for _, layout := range []Layout{Snowflake, Twitter, Sonyflake, tiny} {
		for range 2000 {
			id := AnyID(random.Int64())
			made := layout.Time(id)
			from := made.Add(time.Duration(random.IntN(9)-6) * layout.Tick / 2)
			to := from.Add(time.Duration(random.IntN(9)) * layout.Tick / 2)
			first, last, err := layout.Range(from, to)
			equal(t, err, nil)
			equal(t, first <= id && id <= last, !made.Before(from) && made.Before(to))
		}
	}
}

func TestARangeEndsWithItsLayout(t *testing.T) {
	first, last, err := IDRange(time.Time{}, time.Date(1e6, 1, 1, 0, 0, 0, 0, time.UTC))
	equal(t, err, nil)
	equal(t, [2]ID{first, last}, [2]ID{0, 1<<63 - 1})

	least, most, err := UUIDv7Range(time.Time{}, time.Unix(0, 0))
	equal(t, err, nil)
	equal(t, least.Compare(most), 1)
}

func TestARangeNeedsAnOrder(t *testing.T) {
	nodeFirst := Layout{Tick: time.Second, NodeMask: 0xff00, TickMask: 0xff}
	_, _, err := nodeFirst.Range(time.Unix(0, 0), time.Unix(1, 0))
	wraps(t, err, ErrInvalid)
	_, _, err = ULIDRange(time.Unix(1, 0), time.Unix(0, 0))
	wraps(t, err, ErrInvalid)
}
