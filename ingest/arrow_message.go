package ingest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"hone/internal/flatbuffer"
)

// maxMetadata bounds the metadata of one Arrow message, in bytes.
const maxMetadata = 1 << 20

// messageReader reads the messages of an Arrow IPC stream and validates their metadata before the Arrow library sees
// it. As of arrow-go 18.9.0, the library allocates slices of whatever length the metadata declares (metadataFromFB,
// fieldFromFB), so a few hundred bytes can cause a fatal, unrecoverable error. TestLibraryBelievesClaims fails once
// that is fixed, and the validation can then be removed. messageReader also rejects features that outcomes never need:
// nested types, delta dictionaries and big-endian numbers. It may panic on out-of-bounds offsets; the caller recovers.
type messageReader struct {
	r       io.Reader
	maxRows int64
	// allocator limits the decompressed size of buffers.
	allocator *limitedAllocator
	// scratch accounts for reading the body of a message.
	scratch scratch
	// maxColumns is the maximum number of columns.
	maxColumns int
	// schema is the layout that each record batch must have. viewDictionaries holds the IDs of the dictionaries of
	// string views.
	schema           batchLayout
	viewDictionaries map[int64]bool
	// count is the number of messages read; ended is set at the end-of-stream marker.
	count int
	ended bool
}

// Retain does nothing: memory managed by Go needs no reference counting.
func (m *messageReader) Retain() {}

// Release does nothing; see Retain.
func (m *messageReader) Release() {}

func (m *messageReader) malformed(format string, args ...any) error {
	return malformedf(fmt.Sprintf("message %d", m.count), format, args...)
}

// Message reads the next message. It returns io.EOF at the end-of-stream marker.
func (m *messageReader) Message() (*ipc.Message, error) {
	m.count++

	// A message is a continuation marker (0xFFFFFFFF), the metadata's length, the metadata and the body. A length of
	// zero marks the end of the stream.
	var prefix [8]byte
	if n, err := io.ReadFull(m.r, prefix[:]); err != nil {
		if n == 0 && m.count == 1 {
			return nil, m.malformed("the body is empty")
		}
		return nil, m.readError(err, "the stream has no end marker (close the writer)")
	}

	if binary.LittleEndian.Uint32(prefix[:4]) != 0xFFFFFFFF {
		return nil, m.malformed(
			"not an Arrow IPC stream (an Arrow or Feather file is not one: write it with a stream writer)")
	}
	length := binary.LittleEndian.Uint32(prefix[4:])
	if length == 0 {
		m.ended = true
		return nil, io.EOF
	}
	if length > maxMetadata {
		return nil, m.malformed("%d bytes of metadata; at most %d are allowed", length, maxMetadata)
	}

	meta := make([]byte, length)
	if _, err := io.ReadFull(m.r, meta); err != nil {
		return nil, m.readError(err, "the stream is truncated")
	}
	size, err := m.checkMessage(meta)
	if err != nil {
		return nil, err
	}

	// Allocate as bytes arrive, not by the declared size.
	content, err := m.scratch.readAll(io.LimitReader(m.r, size))
	if err != nil {
		return nil, m.readError(err, "the stream is truncated")
	}
	if int64(len(content)) < size {
		return nil, m.malformed("the stream is truncated: %d of %d bytes", len(content), size)
	}
	return ipc.NewMessage(memory.NewBufferBytes(meta), memory.NewBufferBytes(content)), nil
}

// readError turns an unexpected end of the stream into a *malformedError with the message, and returns other errors
// unchanged.
func (m *messageReader) readError(err error, message string) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return m.malformed("%s", message)
	}
	return err
}

// batchLayout is what the library reads from a batch without bounds checks: the number of nodes, of buffers, and of
// view columns, each of which has a count of variadic buffers.
type batchLayout struct{ nodes, buffers, views int }

// Column types as numbered in Schema.fbs, grouped by their number of buffers. Views also have variadic buffers. The
// types with two are Int, FloatingPoint, Bool and Decimal.
var (
	twoBuffers   = []byte{2, 3, 6, 7}
	threeBuffers = []byte{utf8Type, largeUTF8Type}
)

const (
	utf8Type      = 5
	largeUTF8Type = 20
	utf8ViewType  = 24
)

// add counts a column whose type has the number kind. A dictionary-encoded column stores integer indices, so it has two
// buffers whatever the type of its values.
//
// The null type has no buffers. Types that outcomes never use add none either: they are rejected
// before any batch is read.
func (l *batchLayout) add(kind byte, dictionary bool) {
	l.nodes++
	switch {
	case dictionary || slices.Contains(twoBuffers, kind):
		l.buffers += 2
	case slices.Contains(threeBuffers, kind):
		l.buffers += 3
	case kind == utf8ViewType:
		l.buffers += 2
		l.views++
	}
}

// The kinds of message header, as Message.fbs numbers them.
const (
	schemaHeader = iota + 1
	dictionaryHeader
	recordHeader
)

// zstdCodec is the highest compression codec number in Message.fbs; the only other codec is lz4.
const zstdCodec = 1

// checkMessage checks a message's metadata and returns the length of its body. In this method and those that it calls,
// the number passed to a flatbuffer accessor is the field's slot in Arrow's Message.fbs or Schema.fbs.
func (m *messageReader) checkMessage(meta []byte) (int64, error) {
	// The slots of Message: 1 header_type, 2 header, 3 bodyLength, 4 custom_metadata.
	message := flatbuffer.Root(meta)
	bodySize := message.Int64(3)
	if bodySize < 0 || bodySize > 1<<40 {
		return 0, m.malformed("a body of %d bytes", bodySize)
	}

	kind := message.Byte(1)
	header, ok := message.Table(2)
	if !ok {
		return 0, m.malformed("no header")
	}

	// Strings in a flatbuffer can share bytes. Their total length may not exceed the metadata's; see checkKeyValues.
	budget := len(meta)
	if err := m.checkKeyValues(message, 4, &budget); err != nil {
		return 0, err
	}

	switch {
	case kind == schemaHeader && m.count == 1:
		if bodySize != 0 {
			return 0, m.malformed("a schema with a body")
		}
		return 0, m.checkSchema(header, &budget)
	case m.count == 1:
		return 0, m.malformed("the first message is not a schema")
	case kind == recordHeader:
		return bodySize, m.checkBatch(header, bodySize, m.maxRows, m.schema)
	case kind == dictionaryHeader:
		// The slots of DictionaryBatch: 0 id, 1 data, 2 isDelta.
		if header.Byte(2) != 0 {
			return 0, m.malformed("delta dictionaries are not accepted (send whole dictionaries, or plain text)")
		}

		values, ok := header.Table(1)
		if !ok {
			return 0, m.malformed("a dictionary without values")
		}

		// A dictionary's values are a batch of one column: strings (validity, offsets, data) or string views.
		want := batchLayout{nodes: 1, buffers: 3}
		if m.viewDictionaries[header.Int64(0)] {
			want = batchLayout{nodes: 1, buffers: 2, views: 1}
		}

		// Every dictionary value takes some bytes, so the byte budget bounds their number.
		return bodySize, m.checkBatch(values, bodySize, m.allocator.budget, want)
	}

	return 0, m.malformed("messages of kind %d are not accepted", kind)
}

// checkSchema checks the stream's schema, and records in m.schema the layout that its batches must have.
//
// The slots of Schema: 0 endianness, 1 fields, 2 custom_metadata. The slots of Field: 0 name, 2 type_type, 4
// dictionary, 5 children, 6 custom_metadata.
func (m *messageReader) checkSchema(schema flatbuffer.Table, budget *int) error {
	if at, ok := schema.Field(0); ok && binary.LittleEndian.Uint16(schema.Bytes[at:]) != 0 {
		return m.malformed("big-endian numbers are not accepted")
	}
	if err := m.checkKeyValues(schema, 2, budget); err != nil {
		return err
	}

	_, columns := schema.Vector(1)
	if columns > m.maxColumns {
		return m.malformed("%d columns; at most %d are allowed", columns, m.maxColumns)
	}

	for i := range columns {
		field := schema.Element(1, i)
		name := field.Text(0)
		*budget -= len(name)
		if *budget < 0 {
			return m.malformed("the metadata repeats itself")
		}
		if _, children := field.Vector(5); children > 0 {
			return m.malformed(
				"column %s is nested (only text, numbers, booleans and dictionaries of text are accepted)", quote(name))
		}
		if err := m.checkKeyValues(field, 6, budget); err != nil {
			return err
		}

		// For a dictionary-encoded column, kind is the type of the dictionary's values.
		kind := field.Byte(2)
		encoding, dictionary := field.Table(4)
		if dictionary && kind != utf8Type && kind != largeUTF8Type && kind != utf8ViewType {
			return m.malformed("column %s is a dictionary of something other than text", quote(name))
		}

		if dictionary && kind == utf8ViewType {
			if m.viewDictionaries == nil {
				m.viewDictionaries = make(map[int64]bool)
			}
			m.viewDictionaries[encoding.Int64(0)] = true // slot 0 of DictionaryEncoding is the ID
		}
		m.schema.add(kind, dictionary)
	}

	return nil
}

// checkKeyValues rejects key-value pairs that share bytes, so that copies of them cannot exceed the message's size.
// budget is the number of bytes of the message that no string has used yet.
func (m *messageReader) checkKeyValues(t flatbuffer.Table, slot int, budget *int) error {
	_, n := t.Vector(slot)
	for i := range n {
		// The slots of KeyValue: 0 key, 1 value. The 8 bytes make even an empty pair use up some of the budget.
		pair := t.Element(slot, i)
		*budget -= 8 + len(pair.Text(0)) + len(pair.Text(1))
		if *budget < 0 {
			return m.malformed("the metadata repeats itself")
		}
	}
	return nil
}

// checkBatch checks a record batch's declared lengths against its body, and that it has every node and buffer that the
// library will read.
func (m *messageReader) checkBatch(batch flatbuffer.Table, bodySize, maxRows int64, want batchLayout) error {
	// The slots of RecordBatch: 0 length, 1 nodes, 2 buffers, 3 compression, 4 variadicBufferCounts.
	if compression, ok := batch.Table(3); ok && compression.Byte(0) > zstdCodec {
		return m.malformed("buffers that are compressed by neither lz4 nor zstd")
	}

	rows := batch.Int64(0)
	if rows < 0 {
		return m.malformed("%d rows", rows)
	}
	if rows > maxRows {
		return errTooManyRows
	}

	// Each column has a node of 16 bytes: its length and its number of nulls.
	nodes, n := batch.Vector(1)
	if n != want.nodes {
		return m.malformed("a batch has %d columns, expected %d", n, want.nodes)
	}

	for i := range n {
		node := batch.Bytes[nodes+16*i:]
		length := int64(binary.LittleEndian.Uint64(node))
		nulls := int64(binary.LittleEndian.Uint64(node[8:]))
		if length != rows || nulls < 0 || nulls > length {
			return m.malformed("column %d has %d values and %d nulls in a batch of %d rows", i+1, length, nulls, rows)
		}
	}

	// Each buffer has an entry of 16 bytes: its offset and its length in the body.
	buffers, bufferCount := batch.Vector(2)
	for i := range bufferCount {
		buffer := batch.Bytes[buffers+16*i:]
		offset := int64(binary.LittleEndian.Uint64(buffer))
		length := int64(binary.LittleEndian.Uint64(buffer[8:]))
		if offset < 0 || length < 0 || offset > bodySize || length > bodySize-offset {
			return m.malformed("buffer %d lies outside of its body", i+1)
		}
		if offset%8 != 0 {
			return m.malformed("buffer %d is not aligned to 8 bytes", i+1)
		}
	}

	// Each column of string views declares how many more buffers it has.
	variadic, viewColumns := batch.Vector(4)
	if viewColumns != want.views {
		return m.malformed("%d counts of buffers for %d columns of views", viewColumns, want.views)
	}

	buffersNeeded := int64(want.buffers)
	for i := range viewColumns {
		extra := int64(binary.LittleEndian.Uint64(batch.Bytes[variadic+8*i:]))
		if extra < 0 || extra > int64(bufferCount) {
			return m.malformed("a column with %d buffers, of %d", extra, bufferCount)
		}
		buffersNeeded += extra
	}

	if int64(bufferCount) < buffersNeeded {
		return m.malformed("%d buffers, expected %d", bufferCount, buffersNeeded)
	}
	return nil
}
