package idgen

import (
	"database/sql"
	"math"
	"strings"
	"testing"
	"time"
)

// checkColumnValues reads NULL, values of the wrong type, and the given values that are out of range.
func checkColumnValues[T comparable](t *testing.T, outOfRange ...any) {
	t.Helper()
	db := sql.OpenDB(echo{})
	defer db.Close()

	var id T
	var pointer *T
	var nullable sql.Null[T]
	err := db.QueryRow("", nil).Scan(&id)
	wraps(t, err, ErrInvalid)
	equal(t, strings.Contains(err.Error(), "NULL"), true)
	equal(t, db.QueryRow("", nil).Scan(&pointer), nil)
	equal(t, pointer, nil)
	equal(t, db.QueryRow("", nil).Scan(&nullable), nil)
	equal(t, nullable.Valid, false)

	wrongTypes := []any{7.5, true, "", "abc", []byte{}, []byte{1, 2}, time.Unix(7, 0)}
	for _, value := range append(wrongTypes, outOfRange...) {
		for _, target := range []any{&id, &pointer, &nullable} {
			wraps(t, db.QueryRow("", value).Scan(target), ErrInvalid)
		}
	}
}

func TestNoColumnTypeTurnsAnotherValueIntoAnID(t *testing.T) {
	checkColumnValues[ID](t, -1, math.MinInt32, "9223372036854775808")
	checkColumnValues[AnyID](t, -1, "18446744073709551616")

	tooLong := make([]byte, 17)
	checkColumnValues[UUID](t, 7, tooLong)
	checkColumnValues[BinaryUUID](t, 7, tooLong)
	checkColumnValues[ULID](t, 7, tooLong, strings.Repeat("Z", 26))
	checkColumnValues[BinaryULID](t, 7, tooLong, strings.Repeat("Z", 26))
}
