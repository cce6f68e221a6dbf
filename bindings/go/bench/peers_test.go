package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"reflect"
	"testing"
	"time"

	"github.com/bwmarrin/snowflake"
	"github.com/google/uuid"
	"github.com/oklog/ulid/v2"
	"github.com/sony/sonyflake"
	sonyflakev2 "github.com/sony/sonyflake/v2"
	"idgen.invalid/idgen"
)

// The guide tells the users of these libraries which scheme has their layout.
func TestReferenceLayoutsOfOtherLibraries(t *testing.T) {
	start := time.Now()
	node := must(snowflake.NewNode(709))
	sony := must(sonyflake.New(sonyflake.Settings{MachineID: func() (uint16, error) { return 709, nil }}))
	sonyV2 := must(sonyflakev2.New(sonyflakev2.Settings{MachineID: func() (int, error) { return 709, nil }}))
	for id, layout := range map[idgen.AnyID]idgen.Layout{
		idgen.AnyID(node.Generate()):       idgen.Twitter,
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

func same(t *testing.T, ours, theirs any) {
	t.Helper()
	if !reflect.DeepEqual(ours, theirs) {
		t.Errorf("we have %v, and the other library has %v", ours, theirs)
	}
}

func throughGob[T any](t *testing.T, value any) (read T) {
	var stream bytes.Buffer
	same(t, gob.NewEncoder(&stream).Encode(value), nil)
	same(t, gob.NewDecoder(&stream).Decode(&read), nil)
	return read
}

func TestABinaryULIDIsStoredAsOklogStoresIt(t *testing.T) {
	for range 100 {
		theirs := ulid.Make()
		ours := idgen.BinaryULID(theirs)
		same(t, ours.String(), theirs.String())
		same(t, ours.Time(), theirs.Timestamp().UTC())
		same(t, must(ours.Value()), must(theirs.Value()))
		same(t, throughGob[idgen.BinaryULID](t, theirs), ours)
		same(t, throughGob[ulid.ULID](t, ours), theirs)
	}
}

func TestUUIDsAreStoredAsGoogleStoresThem(t *testing.T) {
	for range 100 {
		theirs := uuid.New()
		ours := idgen.BinaryUUID(theirs)
		same(t, must(idgen.UUID(ours).Value()), must(theirs.Value()))
		same(t, throughGob[idgen.BinaryUUID](t, theirs), ours)
		same(t, throughGob[uuid.UUID](t, ours), theirs)
		same(t, uuid.UUID(idgen.NewUUIDv5(idgen.UUID(ours), "größe")), uuid.NewSHA1(theirs, []byte("größe")))
	}
	same(t, []uuid.UUID{uuid.UUID(idgen.NamespaceDNS), uuid.UUID(idgen.NamespaceURL), uuid.UUID(idgen.NamespaceOID), uuid.UUID(idgen.NamespaceX500)},
		[]uuid.UUID{uuid.NameSpaceDNS, uuid.NameSpaceURL, uuid.NameSpaceOID, uuid.NameSpaceX500})
}

// The guide warns of this. If a later version follows RFC 9562, name that version there.
func TestOnlyGoogleReadsTheTimeOfItsUUIDv6(t *testing.T) {
	start := time.Now()
	id := idgen.UUID(must(uuid.NewV6()))
	if ours, _ := id.Timestamp(); ours.Year() < 1610 || ours.Year() > 1620 {
		t.Errorf("%v has the time %v", id, ours)
	}
	// The version overwrites four bits of the time.
	const slack = 7 * time.Millisecond
	theirs := time.Unix(uuid.UUID(id).Time().UnixTime())
	if theirs.Before(start.Add(-slack)) || theirs.After(time.Now().Add(slack)) {
		t.Errorf("the other library reads %v as %v", id, theirs)
	}
}
