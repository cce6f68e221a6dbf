package idgen

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"idgen.invalid/idgen/internal/clock"
)

// tiny has four ids in a millisecond, and counts from 1970.
var tiny = Layout{Epoch: time.Unix(0, 0), Tick: time.Millisecond, TickMask: 1<<63 - 1<<12, NodeMask: 0xffc, SequenceMask: 3}

func at(millis time.Duration) clock.Instant {
	return clock.Instant{Wall: millis * time.Millisecond, Monotonic: millis * time.Millisecond}
}

func tinyGrant(now time.Duration, windows ...window) grant {
	return grant{ticket: "t", layout: tiny, now: now * time.Millisecond, again: 5 * time.Second, windows: windows}
}

func startedBorrower(windows ...window) *borrower {
	b := newBorrower(1, nil, at(0))
	b.request(at(0))
	b.receive(at(0), tinyGrant(0, windows...), nil)
	return b
}

func TestASlowAnswerDoesNotSetTheTimeBack(t *testing.T) {
	b := startedBorrower(window{7, 0, 10_000})
	b.request(at(5000))
	b.next(at(6500))
	b.receive(at(6500), tinyGrant(5001, window{7, 0, 15_000}), nil)
	if got := b.next(at(6501)); got.id != tiny.build(position{tick: 6501}, 7) {
		t.Errorf("got %+v", got)
	}
}

func TestAWaitEndsExactlyWhenAnIDCanBeMade(t *testing.T) {
	b := startedBorrower(window{7, 100, 200})
	now := at(3)
	now.Monotonic += 250 * time.Microsecond
	if got := b.next(now); got.wait != 96750*time.Microsecond {
		t.Errorf("got %+v", got)
	}
}

func TestHealthCountsOnlyWindowsWithoutAGap(t *testing.T) {
	b := startedBorrower(window{7, 0, 100}, window{8, 100, 200}, window{9, 300, 400})
	if got := b.health(at(40)); got != (Health{Left: 160 * time.Millisecond, Node: 7}) {
		t.Errorf("got %+v", got)
	}
	if got := b.health(at(250)); got.Left != 0 || !errors.Is(got.Err, ErrUnavailable) {
		t.Errorf("got %+v in the gap", got)
	}
}

func TestDriftBetweenTheClocksIsNoRestore(t *testing.T) {
	b := startedBorrower(window{7, 0, 10_000})
	for round := time.Duration(1); round < 100; round++ {
		now := at(5000 * round)
		now.Wall += round * 100 * time.Millisecond
		if due, _ := b.request(now); due.ticket == "" {
			t.Fatalf("the ticket was dropped in round %d", round)
		}
		b.receive(now, tinyGrant(5000*round), nil)
	}
}

func TestAWideLayoutIsRefusedAndReleased(t *testing.T) {
	b := newBorrower(1, nil, at(0))
	due, _ := b.request(at(0))
	body := `{"ticket": "t", "nonce": "` + due.nonce + `", "layout": {"bits": 128}, "again_ms": 1, "windows": []}`
	reply(b, at(0), 200, 0, []byte(body))
	if got := b.next(at(0)); !errors.Is(got.err, ErrRefused) || b.release(at(0)) != "t" {
		t.Errorf("got %+v", got)
	}
}

func TestAnEndedLayoutIsRefusedAtOnce(t *testing.T) {
	b := newBorrower(1, nil, at(0))
	b.request(at(0))
	reply(b, at(0), 410, 0, refusalBody("exhausted", "refused", "the layout of baidu has ended"))
	wraps(t, b.next(at(0)).err, ErrRefused)
}

func TestARevokedTokenNeedsAnOperator(t *testing.T) {
	b := startedBorrower(window{7, 0, 10_000})
	for _, refusal := range []failure{{status: 503, code: "busy"}, {status: 401, code: "unauthorized"}} {
		refusal.cause = errors.New(refusal.code)
		b.request(at(9000))
		b.receive(at(9000), grant{}, &refusal)
		wraps(t, b.health(at(9000)).Err, refusal.cause)
		equal(t, errors.Is(b.health(at(9000)).Err, ErrUnavailable), refusal.status == 503)
		equal(t, errors.Is(b.hindrance(at(9000)), ErrRefused), refusal.status == 401)
		equal(t, b.furtherWait() == openWait, refusal.status == 503)
	}
}

func TestAStartOutlastsTheWaitAfterAFailover(t *testing.T) {
	b := newBorrower(1, nil, at(0))
	b.request(at(0))
	reply(b, at(0), 503, 0, []byte(`{"error": {"code": "none_free", "window_ms": 60000}}`))
	equal(t, b.furtherWait(), 65*time.Second)
}

// Whatever the lender answers and the clocks show, ids rise and lie in the last answer's windows.
func TestPropIDsRiseInsideTheirWindows(t *testing.T) {
	made := 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		now := at(1000)
		b := newBorrower(2, nil, now)
		var granted []window
		var last uint64
		for range 2000 {
			switch random.IntN(40) {
			case 0:
				now.Wall += time.Second
				granted = nil
			case 1, 2, 3, 4, 5, 6:
				step := time.Duration(random.Int64N(int64(20 * time.Millisecond)))
				now.Monotonic += step
				now.Wall += step
			case 7, 8, 9, 10:
				if _, wait := b.request(now); wait == 0 {
					granted = answerAtRandom(b, random, now, granted)
				}
			default:
				result := b.next(now)
				if !result.isMade {
					continue
				}
				if result.id <= last || !isInside(result.id, granted) {
					t.Fatalf("seed %d: %x follows %x, with the windows %v", seed, result.id, last, granted)
				}
				last = result.id
				made++
			}
		}
	}
	if made < 10_000 {
		t.Errorf("only %d ids were made", made)
	}
}

// answerAtRandom returns the windows that the borrower may use afterwards.
func answerAtRandom(b *borrower, random *rand.Rand, now clock.Instant, before []window) []window {
	if random.IntN(4) == 0 {
		code := []string{"", "ticket_refused", "busy"}[random.IntN(3)]
		b.receive(now, grant{}, &failure{code: code, cause: errors.New(code)})
		return before
	}
	store := uint64(now.Monotonic.Milliseconds()) + random.Uint64N(20)
	answer := tinyGrant(time.Duration(store))
	answer.again = 0
	for end := store - 20; len(answer.windows) < 3; {
		from := end + random.Uint64N(10)
		end = from + random.Uint64N(60)
		answer.windows = append(answer.windows, window{random.Uint64N(3), from, end})
	}
	b.receive(now, answer, nil)
	return answer.windows
}

func isInside(id uint64, windows []window) bool {
	for _, w := range windows {
		if id>>2&0x3ff == w.node && w.from <= id>>12 && id>>12 < w.until {
			return true
		}
	}
	return false
}
