package idgen

import (
	"fmt"
	"math"
	"math/bits"
	"time"
)

// Layout describes the fields of a 64-bit id. Each mask selects the bits of one field.
type Layout struct {
	Epoch        time.Time     // the start of tick 0
	Tick         time.Duration // the length of a tick
	TickMask     uint64
	NodeMask     uint64
	SequenceMask uint64
	Constant     uint64 // bits that are set in every id
}

// The layouts of some built-in schemes. [Generator.Layout] returns the layout of any other.
var (
	// Snowflake is the layout of the snowflake scheme, and of the [ID] type.
	Snowflake = snowflake
	// Twitter is the layout of the twitter scheme, and the default of bwmarrin/snowflake.
	Twitter = snowflakeFrom(time.UnixMilli(1288834974657).UTC())
	// Sonyflake is the layout of the sonyflake scheme, and the default of sony/sonyflake.
	Sonyflake = sonyflakeFrom(time.Date(2014, 9, 1, 0, 0, 0, 0, time.UTC))
	// SonyflakeV2 is the layout of the sonyflake-v2 scheme, and the default of sony/sonyflake/v2.
	SonyflakeV2 = sonyflakeFrom(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))
)

// The layout of the type ID, as constants that its methods can inline.
const (
	snowflakeEpochMillis = 1_577_836_800_000 // the start of 2020
	snowflakeTickShift   = 22
	snowflakeTickMask    = (1<<41 - 1) << snowflakeTickShift
	snowflakeNodeShift   = 12
	snowflakeNodeMask    = (1<<10 - 1) << snowflakeNodeShift
)

// The type ID relies on this copy, which a program cannot change.
var snowflake = snowflakeFrom(time.UnixMilli(snowflakeEpochMillis).UTC())

func snowflakeFrom(epoch time.Time) Layout {
	return Layout{Epoch: epoch, Tick: time.Millisecond, TickMask: snowflakeTickMask, NodeMask: snowflakeNodeMask, SequenceMask: 0xfff}
}

func sonyflakeFrom(epoch time.Time) Layout {
	return Layout{Epoch: epoch, Tick: 10 * time.Millisecond, TickMask: (1<<39 - 1) << 24, NodeMask: 0xffff, SequenceMask: 0xff0000}
}

// Time returns the timestamp of an id with this layout: the start of its tick, in UTC.
func (l Layout) Time(id AnyID) time.Time {
	// A Duration ends after 292 years, and some layouts last longer.
	high, low := bits.Mul64(extract(uint64(id), l.TickMask), uint64(l.Tick))
	// Dividing by a constant is several times as fast as Div64.
	seconds, nanos := low/1e9, low%1e9
	if high != 0 {
		seconds, nanos = bits.Div64(high%1e9, low, 1e9)
	}
	return time.Unix(l.Epoch.Unix()+int64(seconds), int64(l.Epoch.Nanosecond())+int64(nanos)).UTC()
}

// Node returns the node id in an id of this layout.
func (l Layout) Node(id AnyID) uint64 { return extract(uint64(id), l.NodeMask) }

// Sequence returns the sequence number of an id with this layout.
func (l Layout) Sequence(id AnyID) uint64 { return extract(uint64(id), l.SequenceMask) }

// Equal reports whether two layouts give each id the same meaning.
func (l Layout) Equal(other Layout) bool {
	sameEpoch := l.Epoch.Equal(other.Epoch)
	l.Epoch = other.Epoch
	return sameEpoch && l == other
}

// String returns a human-readable description of the layout.
func (l Layout) String() string {
	return fmt.Sprintf("ticks of %v since %s in the bits %#x, node id %#x, sequence %#x, constant %#x",
		l.Tick, l.Epoch.UTC().Format(time.RFC3339Nano), l.TickMask, l.NodeMask, l.SequenceMask, l.Constant)
}

// isValid reports whether time advances, and no bit belongs to two fields.
func (l Layout) isValid() bool {
	overlap := l.TickMask&l.NodeMask | (l.TickMask|l.NodeMask)&l.SequenceMask |
		(l.TickMask|l.NodeMask|l.SequenceMask)&l.Constant
	return l.Tick > 0 && l.TickMask != 0 && overlap == 0
}

func (l Layout) build(at position, node uint64) uint64 {
	return l.Constant | deposit(at.tick, l.TickMask) | deposit(node, l.NodeMask) | deposit(at.sequence, l.SequenceMask)
}

func (l Layout) position(id uint64) position {
	return position{tick: extract(id, l.TickMask), sequence: extract(id, l.SequenceMask)}
}

// tickAt returns the tick of a time since 1970, and how much of that tick is left. Before the epoch,
// ok is false and left is the time until the epoch.
func (l Layout) tickAt(now time.Duration) (tick uint64, left time.Duration, ok bool) {
	epoch := time.Duration(l.Epoch.UnixNano())
	if now < epoch {
		return 0, epoch - now, false
	}
	elapsed := uint64(now) - uint64(epoch)
	return elapsed / uint64(l.Tick), l.Tick - time.Duration(elapsed%uint64(l.Tick)), true
}

// span returns the length of some ticks, or about a century if they are longer.
func (l Layout) span(ticks uint64) time.Duration {
	return time.Duration(min(ticks, uint64(math.MaxInt64/3/l.Tick))) * l.Tick
}

// position orders the ids of a generator.
type position struct{ tick, sequence uint64 }

// greatest returns the greatest value that fits a mask.
func greatest(mask uint64) uint64 { return 1<<bits.OnesCount64(mask) - 1 }

// deposit puts the low bits of a value into the set bits of a mask.
func deposit(value, mask uint64) (word uint64) {
	for mask != 0 {
		run, shift := lowestRun(mask)
		word |= value << shift & run
		value >>= bits.OnesCount64(run)
		mask &^= run
	}
	return word
}

// extract is the inverse of deposit.
func extract(word, mask uint64) (value uint64) {
	for filled := 0; mask != 0; {
		run, shift := lowestRun(mask)
		value |= word & run >> shift << filled
		filled += bits.OnesCount64(run)
		mask &^= run
	}
	return value
}

// lowestRun returns the lowest group of adjacent set bits, and the index of its first bit.
func lowestRun(mask uint64) (run uint64, shift int) {
	shift = bits.TrailingZeros64(mask)
	return mask &^ (mask + 1<<shift), shift
}
