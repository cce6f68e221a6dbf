package main

import (
	"context"
	"testing"
	"time"

	"github.com/bwmarrin/snowflake"
	"github.com/sony/sonyflake"
	sonyflakev2 "github.com/sony/sonyflake/v2"
	"idgen.invalid/idgen"
)

// The guide tells the users of these libraries which scheme has their layout.
func TestReferenceLayoutsOfOtherLibraries(t *testing.T) {
	start := time.Now()
	bwmarrin := must(snowflake.NewNode(709))
	sony := must(sonyflake.New(sonyflake.Settings{MachineID: func() (uint16, error) { return 709, nil }}))
	sonyV2 := must(sonyflakev2.New(sonyflakev2.Settings{MachineID: func() (int, error) { return 709, nil }}))
	for id, layout := range map[idgen.AnyID]idgen.Layout{
		idgen.AnyID(bwmarrin.Generate()):   idgen.Twitter,
		idgen.AnyID(must(sony.NextID())):   idgen.Sonyflake,
		idgen.AnyID(must(sonyV2.NextID())): idgen.SonyflakeV2,
	} {
		made := layout.Time(id)
		if layout.Node(id) != 709 || made.Before(start.Add(-2*layout.Tick)) || made.After(time.Now()) {
			t.Errorf("%v has the node id %d and the time %v in the layout with %v", id, layout.Node(id), made, layout)
		}
	}
}

func TestTheTypeOfBwmarrinReadsOurIDs(t *testing.T) {
	ids := idgen.ForTestAs[snowflake.ID](idgen.Twitter, 709)
	id := must(ids.Generate(context.Background()))
	if id.Node() != 709 || id.Time() != ids.Time(id).UnixMilli() {
		t.Errorf("%v has the node id %d and the time %d", id, id.Node(), id.Time())
	}
}
