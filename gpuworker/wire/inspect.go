package wire

import (
	"encoding/binary"

	"hone/internal/flatbuffer"
)

// maxTags limits the key-value pairs in any custom metadata.
const maxTags = 64

// Field positions in the tables Message, RecordBatch, Schema and Field of Arrow's Message.fbs and Schema.fbs.
const (
	messageHeaderType = 1
	messageHeader     = 2
	messageBodyLength = 3
	messageMetadata   = 4

	batchCompression = 3

	schemaFields   = 1
	schemaMetadata = 2

	fieldType       = 2
	fieldDictionary = 4
	fieldChildren   = 5
	fieldMetadata   = 6
)

// inspect validates the structure of an Arrow stream before Arrow's reader sees it, and returns the problem or
// "". It reads the few fields that it needs directly from the flatbuffers, and panics on an invalid offset.
//
// It guards against lengths that the reader would allocate unchecked: a few hundred bytes of schema can demand
// 30 GB of custom metadata, which kills the process instead of failing the call.
// ingest.TestLibraryBelievesClaims fails once a release of arrow-go fixes this; 18.9.0 does not.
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
		b = b[message.Int64(messageBodyLength):]
	}

	return ""
}

func inspectMessage(message flatbuffer.Table) string {
	if message.Len(messageMetadata) > maxTags {
		return "too much custom metadata"
	}

	header, ok := message.Table(messageHeader)
	if !ok {
		return "a message without a header"
	}

	const schema = 1
	const recordBatch = 3
	switch message.Byte(messageHeaderType) {
	case schema:
		return inspectSchema(header)
	case recordBatch:
		if header.Has(batchCompression) {
			return "a compressed body"
		}
		return ""
	default:
		return "neither a schema nor a record batch"
	}
}

func inspectSchema(schema flatbuffer.Table) string {
	if schema.Len(schemaMetadata) > maxTags {
		return "too much custom metadata"
	}

	n := schema.Len(schemaFields)
	if n != rowSchema.NumFields() {
		return "another number of columns"
	}

	for i := range n {
		field := schema.Element(schemaFields, i)
		const integer = 2
		const fixedSizeBinary = 15
		if kind := field.Byte(fieldType); kind != integer && kind != fixedSizeBinary {
			return "a column of another type"
		}

		switch {
		case field.Has(fieldDictionary):
			return "a column with a dictionary"
		case field.Len(fieldChildren) != 0:
			return "a nested column"
		case field.Len(fieldMetadata) > maxTags:
			return "too much custom metadata"
		}
	}

	return ""
}
