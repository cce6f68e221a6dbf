package idgen

import (
	"bytes"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding"
	"encoding/gob"
	"errors"
	"io"
	"testing"
)

// echo is a driver whose queries return their argument. So a test sees what database/sql does on its own.
type echo struct{ values []driver.Value }

func (echo) Connect(context.Context) (driver.Conn, error)     { return echo{}, nil }
func (echo) Driver() driver.Driver                            { return nil }
func (echo) Prepare(string) (driver.Stmt, error)              { return echo{}, nil }
func (echo) Begin() (driver.Tx, error)                        { return nil, errors.ErrUnsupported }
func (echo) Close() error                                     { return nil }
func (echo) NumInput() int                                    { return 1 }
func (echo) Exec([]driver.Value) (driver.Result, error)       { return nil, errors.ErrUnsupported }
func (echo) Query(values []driver.Value) (driver.Rows, error) { return &echo{values}, nil }
func (echo) Columns() []string                                { return []string{"id"} }

func (e *echo) Next(row []driver.Value) error {
	if copy(row, e.values) == 0 {
		return io.EOF
	}
	e.values = nil
	return nil
}

func checkNullable[T comparable](t *testing.T, id T) {
	db := sql.OpenDB(echo{})
	defer db.Close()
	var got *T
	equal(t, db.QueryRow("", &id).Scan(&got), nil)
	equal(t, *got, id)
	equal(t, db.QueryRow("", (*T)(nil)).Scan(&got), nil)
	equal(t, got, nil)
	equal(t, string(encode(got)), "null")
}

func TestAPointerServesAColumnThatMayBeNull(t *testing.T) {
	checkNullable(t, ID(5))
	checkNullable(t, AnyID(1<<63))
	checkNullable(t, NewUUIDv7())
	checkNullable(t, NewULID())
	checkNullable(t, BinaryUUID(NewUUIDv7()))
	checkNullable(t, BinaryULID(NewULID()))
}

func TestOnlyTheBinaryTypesWriteBytes(t *testing.T) {
	id := NewULID()
	equal[any](t, must(id.Value()), id.String())
	equal[any](t, must(UUID(id).Value()), UUID(id).String())
	for _, binary := range []interface {
		driver.Valuer
		encoding.BinaryMarshaler
	}{BinaryULID(id), BinaryUUID(id)} {
		equal(t, ULID(must(binary.Value()).([]byte)), id)
		equal(t, ULID(must(binary.MarshalBinary())), id)
	}
	wraps(t, new(BinaryULID).UnmarshalBinary(id[1:]), ErrInvalid)
	wraps(t, new(BinaryUUID).UnmarshalBinary([]byte(id.String())), ErrInvalid)
}

// Release 0.1.2 gave gob the plain integers and arrays.
func TestGobReadsAndWritesWhatItDidInTheRelease(t *testing.T) {
	type released struct {
		ID         int64
		AnyID      uint64
		UUID, ULID [16]byte
	}
	type present struct {
		ID    ID
		AnyID AnyID
		UUID  UUID
		ULID  ULID
	}
	old := released{5, 1 << 63, NewUUIDv7(), NewULID()}
	equal(t, throughGob[present](t, old), present{5, 1 << 63, old.UUID, old.ULID})
	equal(t, throughGob[released](t, throughGob[present](t, old)), old)
}

func throughGob[T any](t *testing.T, value any) (read T) {
	var stream bytes.Buffer
	equal(t, gob.NewEncoder(&stream).Encode(value), nil)
	equal(t, gob.NewDecoder(&stream).Decode(&read), nil)
	return read
}
