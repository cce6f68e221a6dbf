package idgen

import (
	"math/rand/v2"
	"strings"
	"testing"
)

const (
	oldKey = "000102030405060708090a0b0c0d0e0f"
	newKey = "101112131415161718191a1b1c1d1e1f"
)

func TestPropPublicAndPrefixedIDsReadBack(t *testing.T) {
	numbers := must(NewPublicIDs[AnyID]("order", oldKey))
	uuids := must(NewPublicIDs[UUID]("order", oldKey))
	for range 1000 {
		number := AnyID(rand.Uint64())
		equal(t, must(numbers.Decode(must(numbers.Encode(number)))), number)
		equal(t, must(ParsePrefixed[AnyID](must(FormatPrefixed("order", number)), "order")), number)

		id := NewUUIDv4()
		equal(t, must(uuids.Decode(must(uuids.Encode(id)))), id)
		equal(t, must(ParsePrefixed[UUID](must(FormatPrefixed("order", id)), "order")), id)
	}
}

func TestAnOldKeyStillDecodes(t *testing.T) {
	link := must(must(NewPublicIDs[ID]("order", oldKey)).Encode(42))

	t.Setenv("IDGEN_PUBLIC_KEYS", newKey+", "+oldKey)
	rotated := must(PublicIDsFromEnv[ID]("order"))
	equal(t, must(rotated.Decode(link)), 42)
	equal(t, must(rotated.Encode(42)) == link, false)
}

// Each id has one public string, so digits that overflow must not wrap around to a valid one.
func TestDigitsThatOverflowAreRefused(t *testing.T) {
	largest := string(appendBase62(nil, fromWords(1<<64-1, 1<<64-1), tailDigits))
	_, ok := readBase62(largest)
	equal(t, ok, true)
	_, ok = readBase62(largest[:tailDigits-1] + "8") // it ends in 7
	equal(t, ok, false)

	ids := must(NewPublicIDs[UUID]("order", oldKey))
	link := must(ids.Encode(UUID{}))
	head, _, _ := ids.split(link)
	wrapped := appendBase62([]byte("order_"), fromWords(1, head), headDigits)
	_, err := ids.Decode(string(wrapped) + link[len(wrapped):])
	equal(t, err, errPublicID)
}

func TestWrongArgumentsOfPublicIDsAreRefusedWithoutQuotingAKey(t *testing.T) {
	for _, arguments := range [][2]string{{"", oldKey}, {oldKey, "order"}, {"order", ""}, {"order", oldKey[2:]}, {"order", oldKey + ","}} {
		_, err := NewPublicIDs[ID](arguments[0], arguments[1])
		wraps(t, err, ErrInvalid)
		equal(t, strings.Contains(err.Error(), oldKey[2:]), false)
	}

	t.Setenv("IDGEN_PUBLIC_KEYS", "")
	_, err := PublicIDsFromEnv[ID]("order")
	wraps(t, err, ErrInvalid)
}

func TestANegativeIDHasNoPublicOrPrefixedForm(t *testing.T) {
	_, err := must(NewPublicIDs[ID]("order", oldKey)).Encode(-1)
	wraps(t, err, ErrInvalid)
	_, err = FormatPrefixed("order", ID(-1))
	wraps(t, err, ErrInvalid)
}
