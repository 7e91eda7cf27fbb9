package flatbuffer

import "encoding/binary"

// Table is a table within the buffer Bytes.
type Table struct {
	Bytes []byte
	at    int // the table's position in Bytes
}

// Root returns the root table of a buffer.
func Root(b []byte) Table { return Table{Bytes: b}.follow(0) }

func (t Table) uint32(at int) int { return int(binary.LittleEndian.Uint32(t.Bytes[at:])) }

// follow returns the table or vector to which the offset at position at points. An offset has 4 bytes and counts from
// its own position. A vector is a 4-byte length, followed by the elements; a string is a vector of bytes.
func (t Table) follow(at int) Table { return Table{t.Bytes, at + t.uint32(at)} }

// Field returns the position of a field in Bytes, and whether the field is present. An entry that the vtable's size
// cuts in half counts as present, as in the Arrow library: validation must see everything that the library sees.
func (t Table) Field(slot int) (at int, ok bool) {
	// A table starts with the distance back to its vtable. The vtable has its own size and the table's, in 2 bytes
	// each, and then a 2-byte offset for each slot.
	vtable := t.at - int(int32(t.uint32(t.at)))
	entry := 4 + 2*slot
	if entry >= int(binary.LittleEndian.Uint16(t.Bytes[vtable:])) {
		return 0, false
	}
	offset := int(binary.LittleEndian.Uint16(t.Bytes[vtable+entry:]))
	return t.at + offset, offset != 0
}

// Has reports whether a field is present.
func (t Table) Has(slot int) bool {
	_, ok := t.Field(slot)
	return ok
}

// Byte returns a field of one byte, or 0 if it is absent.
func (t Table) Byte(slot int) byte {
	if at, ok := t.Field(slot); ok {
		return t.Bytes[at]
	}
	return 0
}

// Int64 returns a field of eight bytes, or 0 if it is absent.
func (t Table) Int64(slot int) int64 {
	if at, ok := t.Field(slot); ok {
		return int64(binary.LittleEndian.Uint64(t.Bytes[at:]))
	}
	return 0
}

// Table returns a field that is a table, and whether it is present.
func (t Table) Table(slot int) (Table, bool) {
	if at, ok := t.Field(slot); ok {
		return t.follow(at), true
	}
	return Table{}, false
}

// Len returns the declared length of a vector, or 0 if it is absent.
func (t Table) Len(slot int) int {
	if vector, ok := t.Table(slot); ok {
		return t.uint32(vector.at)
	}
	return 0
}

// Vector returns the position in Bytes of a vector's first element, and the vector's length.
func (t Table) Vector(slot int) (at, n int) {
	vector, ok := t.Table(slot)
	if !ok {
		return 0, 0
	}
	at = vector.at + 4
	n = t.uint32(vector.at)
	_ = t.Bytes[:at+n] // bounds check: every element takes at least one byte
	return at, n
}

// Element returns element i of a vector of tables.
func (t Table) Element(slot, i int) Table {
	at, _ := t.Vector(slot)
	return t.follow(at + 4*i)
}

// Text returns a field that is a string, or "" if it is absent.
func (t Table) Text(slot int) string {
	at, n := t.Vector(slot)
	return string(t.Bytes[at : at+n])
}
