package idgen

import (
	"fmt"
	"math"
	"math/big"
	"time"
)

// IDRange returns the smallest and the largest [ID] with from <= time < to. Use them as bounds in a
// query such as `WHERE id BETWEEN $1 AND $2`, and never as new ids.
//
// If no id has such a time, first is greater than last, so the query finds nothing. The error wraps
// [ErrInvalid] if `to` is before `from`.
func IDRange(from, to time.Time) (first, last ID, err error) {
	least, most, err := snowflake.Range(from, to)
	return ID(least), ID(most), err
}

// ULIDRange is like [IDRange], for ULIDs.
func ULIDRange(from, to time.Time) (first, last ULID, err error) {
	least, most, err := millisFirst.Range(from, to)
	if err != nil || least > most {
		return fromWords(0, 1), ULID{}, err
	}
	return fromWords(uint64(least), 0), fromWords(uint64(most), math.MaxUint64), nil
}

// UUIDv7Range is like [IDRange], for UUIDv7s.
func UUIDv7Range(from, to time.Time) (first, last UUID, err error) {
	least, most, err := millisFirst.Range(from, to)
	if err != nil || least > most {
		return fromWords(0, 1), UUID{}, err
	}
	return withVersion(7, uint64(least), 0), withVersion(7, uint64(most), math.MaxUint64), nil
}

// Range is like [IDRange], for ids with this layout. It also fails if they do not sort by time.
func (l Layout) Range(from, to time.Time) (first, last AnyID, err error) {
	belowTick := l.TickMask&-l.TickMask - 1
	switch {
	case !l.isValid() || (l.NodeMask|l.SequenceMask)&^belowTick != 0:
		return 1, 0, fmt.Errorf("%w: ids do not sort by time in this layout: %v", ErrInvalid, l)
	case to.Before(from):
		return 1, 0, fmt.Errorf("%w: the range ends at %v, before its start at %v", ErrInvalid, to, from)
	}
	firstTick := l.ticksBefore(from)
	lastTick := l.ticksBefore(to)
	lastTick.Sub(lastTick, big.NewInt(1))
	if end := new(big.Int).SetUint64(greatest(l.TickMask)); lastTick.Cmp(end) > 0 {
		lastTick = end
	}
	if firstTick.Cmp(lastTick) > 0 {
		return 1, 0, nil
	}
	first = AnyID(l.build(position{tick: firstTick.Uint64()}, 0))
	last = AnyID(l.build(position{tick: lastTick.Uint64()}, 0) | belowTick)
	return first, last, nil
}

// millisFirst is the layout of the first 64 bits of a ULID, and of a UUID of version 7.
var millisFirst = Layout{Epoch: time.Unix(0, 0), Tick: time.Millisecond, TickMask: (1<<48 - 1) << 16}

// ticksBefore returns how many ticks begin before a time. A Duration would end after 292 years.
func (l Layout) ticksBefore(at time.Time) *big.Int {
	if !at.After(l.Epoch) {
		return new(big.Int)
	}
	nanos := new(big.Int).Sub(big.NewInt(at.Unix()), big.NewInt(l.Epoch.Unix()))
	nanos.Mul(nanos, big.NewInt(1e9))
	nanos.Add(nanos, big.NewInt(int64(at.Nanosecond()-l.Epoch.Nanosecond())))
	nanos.Add(nanos, big.NewInt(int64(l.Tick-1))) // rounds up
	return nanos.Div(nanos, big.NewInt(int64(l.Tick)))
}
