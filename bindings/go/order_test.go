package idgen

import (
	"slices"
	"strings"
	"testing"
	"uuid"
)

const sortedCount = 10_000

func checkSorted[T any](t *testing.T, generate func() T, compare func(a, b T) int) {
	t.Helper()
	ids := make([]T, sortedCount)
	for i := range ids {
		ids[i] = generate()
	}
	if !slices.IsSortedFunc(ids, compare) {
		t.Errorf("ids of the type %T do not sort in their order of generation", ids[0])
	}
}

// checkSortedWithPrefix checks the ids, and their prefixed strings.
func checkSortedWithPrefix[T Bits](t *testing.T, generate func() T, compare func(a, b T) int) {
	t.Helper()
	checkSorted(t, generate, compare)
	checkSorted(t, func() string { return must(FormatPrefixed("order", generate())) }, strings.Compare)
}

func TestIDsOf64BitsSortInTheirOrderOfGeneration(t *testing.T) {
	snowflakes := ForTest(7)
	checkSortedWithPrefix(t, func() ID { return must(snowflakes.Generate(background)) }, ID.Compare)
	for _, layout := range layouts {
		ids := ForTestAs[AnyID](layout, 7)
		checkSortedWithPrefix(t, func() AnyID { return must(ids.Generate(background)) }, AnyID.Compare)
	}
}

func TestIDsOf128BitsSortInTheirOrderOfGeneration(t *testing.T) {
	checkSortedWithPrefix(t, NewUUIDv7, UUID.Compare)
	checkSorted(t, func() BinaryUUID { return BinaryUUID(NewUUIDv7()) }, BinaryUUID.Compare)
	checkSorted(t, func() uuid.UUID { return uuid.UUID(NewUUIDv7()) }, uuid.UUID.Compare)
	checkSorted(t, func() string { return NewUUIDv7().String() }, strings.Compare)

	checkSortedWithPrefix(t, NewULID, ULID.Compare)
	checkSorted(t, func() BinaryULID { return BinaryULID(NewULID()) }, BinaryULID.Compare)
	checkSorted(t, func() uuid.UUID { return uuid.UUID(NewULID()) }, uuid.UUID.Compare)
	checkSorted(t, func() string { return NewULID().String() }, strings.Compare)
}
