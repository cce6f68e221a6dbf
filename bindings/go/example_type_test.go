//go:build goexperiment.jsonv2

package idgen_test

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"log"

	"idgen.invalid/idgen"
)

// OrderID is an integer, because GORM would read a struct as a condition instead of a key.
type OrderID idgen.ID

func (id OrderID) MarshalText() ([]byte, error)     { return idgen.ID(id).MarshalText() }
func (id *OrderID) UnmarshalText(text []byte) error { return (*idgen.ID)(id).UnmarshalText(text) }
func (id *OrderID) UnmarshalJSONFrom(decoder *jsontext.Decoder) error {
	return (*idgen.ID)(id).UnmarshalJSONFrom(decoder)
}

func ExampleID_integerType() {
	orders := []OrderID{1, 2, 3}
	if err := json.Unmarshal([]byte(`["794354201395228673", 7, null]`), &orders); err != nil {
		log.Fatal(err)
	}
	text, err := json.Marshal(orders)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(string(text))
	// Output: ["794354201395228673","7","0"]
}
