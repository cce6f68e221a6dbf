package idgen

import (
	"database/sql/driver"
	"fmt"
	"time"
)

// UUID and ULID must not get MarshalBinary: gob would then refuse what it has written for them.

// BinaryULID is a [ULID] that is stored as 16 bytes in SQL, and by gob, go-redis and other users of
// [encoding.BinaryMarshaler]. In JSON it is a string. Its encodings match those of oklog/ulid.
//
// You can convert between the two types, as in BinaryULID(NewULID()).
type BinaryULID [16]byte

// Time is [ULID.Time].
func (id BinaryULID) Time() time.Time { return ULID(id).Time() }

// IsZero is [ULID.IsZero].
func (id BinaryULID) IsZero() bool { return ULID(id).IsZero() }

// Compare is [ULID.Compare].
func (id BinaryULID) Compare(other BinaryULID) int { return ULID(id).Compare(ULID(other)) }

// String is [ULID.String].
func (id BinaryULID) String() string { return ULID(id).String() }

// Set is [ULID.Set].
func (id *BinaryULID) Set(text string) error { return (*ULID)(id).Set(text) }

// MarshalText is [ULID.MarshalText].
func (id BinaryULID) MarshalText() ([]byte, error) { return ULID(id).MarshalText() }

// AppendText is [ULID.AppendText].
func (id BinaryULID) AppendText(buffer []byte) ([]byte, error) { return ULID(id).AppendText(buffer) }

// UnmarshalText is [ULID.UnmarshalText].
func (id *BinaryULID) UnmarshalText(text []byte) error { return (*ULID)(id).UnmarshalText(text) }

// MarshalBinary returns the 16 bytes.
func (id BinaryULID) MarshalBinary() ([]byte, error) { return id[:], nil }

// UnmarshalBinary reads 16 bytes.
func (id *BinaryULID) UnmarshalBinary(data []byte) error { return readBinary((*[16]byte)(id), data) }

// Value returns the 16 bytes, for database/sql.
func (id BinaryULID) Value() (driver.Value, error) { return id[:], nil }

// Scan reads 16 bytes or a string. For a nullable column, use *BinaryULID.
func (id *BinaryULID) Scan(source any) error {
	if source == nil {
		return invalidColumn(nil, "BinaryULID")
	}
	return (*ULID)(id).Scan(source)
}

// BinaryUUID is a [UUID] that is stored as 16 bytes in SQL, and by gob, go-redis and other users of
// [encoding.BinaryMarshaler]. In JSON it is a string. Its binary encoding matches that of
// google/uuid, but in SQL that package writes a string, as UUID does.
//
// You can convert between the two types, as in BinaryUUID(NewUUIDv7()).
type BinaryUUID [16]byte

// Time is [UUID.Time].
func (id BinaryUUID) Time() (made time.Time, ok bool) { return UUID(id).Time() }

// IsZero is [UUID.IsZero].
func (id BinaryUUID) IsZero() bool { return UUID(id).IsZero() }

// Compare is [UUID.Compare].
func (id BinaryUUID) Compare(other BinaryUUID) int { return UUID(id).Compare(UUID(other)) }

// String is [UUID.String].
func (id BinaryUUID) String() string { return UUID(id).String() }

// Set is [UUID.Set].
func (id *BinaryUUID) Set(text string) error { return (*UUID)(id).Set(text) }

// MarshalText is [UUID.MarshalText].
func (id BinaryUUID) MarshalText() ([]byte, error) { return UUID(id).MarshalText() }

// AppendText is [UUID.AppendText].
func (id BinaryUUID) AppendText(buffer []byte) ([]byte, error) { return UUID(id).AppendText(buffer) }

// UnmarshalText is [UUID.UnmarshalText].
func (id *BinaryUUID) UnmarshalText(text []byte) error { return (*UUID)(id).UnmarshalText(text) }

// MarshalBinary returns the 16 bytes.
func (id BinaryUUID) MarshalBinary() ([]byte, error) { return id[:], nil }

// UnmarshalBinary reads 16 bytes.
func (id *BinaryUUID) UnmarshalBinary(data []byte) error { return readBinary((*[16]byte)(id), data) }

// Value returns the 16 bytes, for database/sql.
func (id BinaryUUID) Value() (driver.Value, error) { return id[:], nil }

// Scan reads 16 bytes or a string. For a nullable column, use *BinaryUUID.
func (id *BinaryUUID) Scan(source any) error {
	if source == nil {
		return invalidColumn(nil, "BinaryUUID")
	}
	return (*UUID)(id).Scan(source)
}

func readBinary(id *[16]byte, data []byte) error {
	if len(data) != len(id) {
		return fmt.Errorf("%w: expected 16 bytes for a binary id, found %d", ErrInvalid, len(data))
	}
	*id = [16]byte(data)
	return nil
}
