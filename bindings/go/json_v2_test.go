//go:build goexperiment.jsonv2

package idgen

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"testing"
	"time"
)

func checkNull[T comparable](t *testing.T, id T) {
	t.Helper()
	var zero T
	row := struct{ Parent T }{id}

	equal(t, json.Unmarshal([]byte(`{"Parent":null}`), &row), nil)
	equal(t, row.Parent, id)

	equal(t, jsonv2.Unmarshal([]byte(`{"Parent":null}`), &row), nil)
	equal(t, row.Parent, zero)

	equal(t, jsonv2.Unmarshal(must(jsonv2.Marshal(id)), &row.Parent), nil)
	equal(t, row.Parent, id)
}

func TestNullHasTheSameEffectAsOnAnInt64(t *testing.T) {
	checkNull(t, int64(5))
	checkNull(t, ID(794354201395228673))
	checkNull(t, AnyID(1<<63))
	checkNull(t, TextOrNumber[ID]{5})
	checkNull(t, NewUUIDv7())
	checkNull(t, NewULID())
	checkNull(t, BinaryUUID(NewUUIDv7()))
	checkNull(t, BinaryULID(NewULID()))
	checkNull(t, Twitter)
}

func TestJSONv2RefusesANumberThatMayBeRounded(t *testing.T) {
	number := []byte("794354201395228673")
	wraps(t, jsonv2.Unmarshal(number, new(ID)), ErrInvalid)
	equal(t, jsonv2.Unmarshal(number, new(TextOrNumber[ID])), nil)
}

func TestBothVersionsOfJSONWriteHealthAndLayout(t *testing.T) {
	for want, value := range map[string]any{
		`{"Left":1000000000,"Node":7,"Err":null}`:   Health{Left: time.Second, Node: 7},
		`{"Left":0,"Node":0,"Err":"idgen: closed"}`: Health{Err: ErrClosed},

		`{"Epoch":"2020-01-01T00:00:00Z","Tick":1000000,"TickMask":9223372036850581504,` +
			`"NodeMask":4190208,"SequenceMask":4095,"Constant":0}`: Snowflake,
	} {
		equal(t, string(encode(value)), want)
		equal(t, string(must(jsonv2.Marshal(value))), want)
	}
}
