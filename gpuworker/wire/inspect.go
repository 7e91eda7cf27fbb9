package wire

import (
	"encoding/binary"

	"hone/internal/flatbuffer"
)

// maxTags limits the key-value pairs in any custom metadata.
const maxTags = 64

// inspect validates the structure of an Arrow stream before Arrow's reader sees it, and returns the problem or
// "". It reads the few fields that it needs directly from the flatbuffers, and panics on an invalid offset.
//
// It guards against lengths that the reader would allocate unchecked: a few hundred bytes of schema can demand
// 30 GB of custom metadata, which kills the process instead of failing the call.
// ingest.TestLibraryBelievesClaims fails once a release of arrow-go fixes this; 18.9.0 does not.
//
// The numbers passed to a flatbuffer.Table are field positions in Arrow's Message.fbs and Schema.fbs:
//
//	Message      1 header type, 2 header, 3 body length, 4 custom metadata
//	RecordBatch  3 compression
//	Schema       1 fields, 2 custom metadata
//	Field        2 type, 4 dictionary, 5 children, 6 custom metadata
func inspect(b []byte) string {
	for len(b) >= 8 {
		// A message begins with its size, after a continuation marker unless it has the legacy format.
		size := binary.LittleEndian.Uint32(b)
		head := 4
		if size == 0xFFFFFFFF {
			size = binary.LittleEndian.Uint32(b[4:])
			head = 8
		}
		if size == 0 {
			return "" // the end of the stream
		}

		message := flatbuffer.Root(b[head : head+int(size)])
		if problem := inspectMessage(message); problem != "" {
			return problem
		}
		b = b[head+int(size):]
		b = b[message.Int64(3):] // the body
	}

	return ""
}

func inspectMessage(message flatbuffer.Table) string {
	if message.Len(4) > maxTags {
		return "too much custom metadata"
	}

	header, ok := message.Table(2)
	if !ok {
		return "a message without a header"
	}

	const schema = 1
	const recordBatch = 3
	switch message.Byte(1) {
	case schema:
		return inspectSchema(header)
	case recordBatch:
		if header.Has(3) {
			return "a compressed body"
		}
		return ""
	default:
		return "neither a schema nor a record batch"
	}
}

func inspectSchema(schema flatbuffer.Table) string {
	if schema.Len(2) > maxTags {
		return "too much custom metadata"
	}

	n := schema.Len(1)
	if n != rowSchema.NumFields() {
		return "another number of columns"
	}

	for i := range n {
		field := schema.Element(1, i)
		const integer = 2
		const fixedSizeBinary = 15
		if kind := field.Byte(2); kind != integer && kind != fixedSizeBinary {
			return "a column of another type"
		}

		switch {
		case field.Has(4):
			return "a column with a dictionary"
		case field.Len(5) != 0:
			return "a nested column"
		case field.Len(6) > maxTags:
			return "too much custom metadata"
		}
	}

	return ""
}
