// A program that opts out of json/v2 cannot import it.

//go:build goexperiment.jsonv2

package idgen

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// UnmarshalJSONFrom reads the same values as [ID.UnmarshalJSON]. Null has the same effect as on an
// int64: json/v2 sets the id to 0, and encoding/json leaves it unchanged.
func (id *ID) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	return decodeJSON(decoder, id, id.UnmarshalJSON)
}

// UnmarshalJSONFrom reads the same values as [ID.UnmarshalJSONFrom].
func (id *AnyID) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	return decodeJSON(decoder, id, id.UnmarshalJSON)
}

// UnmarshalJSONFrom reads a string or a whole number, and treats null like [ID.UnmarshalJSONFrom].
func (n *TextOrNumber[T]) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	return decodeJSON(decoder, n, n.UnmarshalJSON)
}

// UnmarshalJSONFrom reads what [Layout.MarshalJSON] writes, and treats null like
// [ID.UnmarshalJSONFrom].
func (l *Layout) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	return decodeJSON(decoder, l, l.UnmarshalJSON)
}

// decodeJSON passes the next value to `read`, unless it is null.
func decodeJSON[T any](decoder *jsontext.Decoder, target *T, read func(data []byte) error) error {
	data, err := decoder.ReadValue()
	if err != nil {
		return err
	}
	if data.Kind() != jsontext.KindNull {
		return read(data)
	}

	if keepsValue, _ := jsonv2.GetOption(decoder.Options(), json.MergeWithLegacySemantics); !keepsValue {
		var zero T
		*target = zero
	}
	return nil
}
