package tracker

import (
	"encoding/binary"
	"iter"
	"math"

	"google.golang.org/protobuf/encoding/protowire"
)

// message is an encoded message of Protocol Buffers, or the value of one of its fields.
type message []byte

// all yields the values of a field, without any length in front. So a packed list of one number equals that number.
func (m message) all(field protowire.Number) iter.Seq[message] {
	return func(yield func(message) bool) {
		for rest := m; len(rest) > 0; {
			number, kind, length := protowire.ConsumeField(rest)
			if length < 0 {
				return
			}
			_, _, tagLength := protowire.ConsumeTag(rest)
			value := rest[tagLength:length]
			if kind == protowire.BytesType {
				value, _ = protowire.ConsumeBytes(value)
			}

			if number == field && !yield(value) {
				return
			}
			rest = rest[length:]
		}
	}
}

// get returns a field's value, or nil.
func (m message) get(field protowire.Number) message {
	for value := range m.all(field) {
		return value
	}
	return nil
}

// integer decodes a varint. A missing one is 0.
func (m message) integer() uint64 {
	value, _ := protowire.ConsumeVarint(m)
	return value
}

// float decodes a number of single or double precision.
func (m message) float() (float64, bool) {
	switch len(m) {
	case 4:
		return widen(math.Float32frombits(binary.LittleEndian.Uint32(m))), true
	case 8:
		return math.Float64frombits(binary.LittleEndian.Uint64(m)), true
	}
	return 0, false
}
