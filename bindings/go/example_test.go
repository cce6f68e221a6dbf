package idgen_test

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"time"

	"idgen.invalid/idgen"
)

func Example() {
	ids, err := idgen.OpenFixed(7) // no other process may have this node id
	if err != nil {
		log.Fatal(err)
	}
	defer ids.Close()

	id, err := ids.Generate(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(id.Node(), id.Time().After(idgen.Snowflake.Epoch))
	// Output: 7 true
}

func ExampleOpenFixedAs() {
	discord := idgen.Layout{
		Epoch:        time.Date(2015, 1, 1, 0, 0, 0, 0, time.UTC),
		Tick:         time.Millisecond,
		TickMask:     0xffff_ffff_ffc0_0000,
		NodeMask:     0x3f_f000,
		SequenceMask: 0xfff,
	}
	ids, err := idgen.OpenFixedAs[idgen.AnyID](discord, 33)
	if err != nil {
		log.Fatal(err)
	}
	defer ids.Close()

	id, err := ids.Generate(context.Background())
	fmt.Println(discord.Node(id), err)
	fmt.Println(discord.Time(175928847299117063))
	// Output:
	// 33 <nil>
	// 2016-04-30 11:18:25.796 +0000 UTC
}

// This example needs a lender in IDGEN_STORE, and its token in IDGEN_TOKEN.
func ExampleOpen() {
	ctx := context.Background()
	ids, err := idgen.Open(ctx, "snowflake")
	if err != nil {
		log.Fatal(err)
	}
	defer ids.Close()
	fmt.Println(ids.Generate(ctx))
}

func ExampleForTest() {
	fmt.Println(idgen.ForTest(7).Generate(context.Background()))
	// Output: 794354201395228672 <nil>
}

// A type of your own keeps the methods of ID only if it embeds it.
func ExampleID_ownType() {
	type Embedded struct{ idgen.ID }
	type Defined idgen.ID

	id := idgen.MustParseID("794354201395228672")
	text, err := json.Marshal([]any{id, Embedded{id}, Defined(id)})
	fmt.Println(string(text), err)
	// Output: ["794354201395228672","794354201395228672",794354201395228672] <nil>
}

func ExampleID_Int64() {
	id := idgen.ID(255)
	fmt.Printf("%x is the number, and %x is its text\n", id.Int64(), id)
	// Output: ff is the number, and 323535 is its text
}

func ExampleID_Set() {
	var order idgen.ID
	flags := flag.NewFlagSet("refund", flag.ExitOnError)
	flags.Var(&order, "order", "the order to refund")
	_ = flags.Parse([]string{"-order", "794354201395228672"})
	fmt.Println(order.Time())
	// Output: 2026-01-01 00:00:00 +0000 UTC
}

func ExampleIDRange() {
	day := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	fmt.Println(idgen.IDRange(day, day.AddDate(0, 0, 1)))
	// Output: 794354201395200000 794716589260799999 <nil>
}

func ExampleNewUUIDv5() {
	fmt.Println(idgen.NewUUIDv5(idgen.NamespaceDNS, "www.example.com"))
	// Output: 2ed6657d-e927-568b-95e1-2665a8aea6a2
}

func ExampleBinaryULID() {
	id := idgen.BinaryULID(idgen.MustParseULID("01ARZ3NDEKTSV4RRFFQ69G5FAV"))
	column, _ := id.Value()
	fmt.Printf("%v is stored as %x\n", id, column)
	// Output: 01ARZ3NDEKTSV4RRFFQ69G5FAV is stored as 01563e3ab5d3d6764c61efb99302bd5b
}
