package ingest

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/pqarrow"
	"github.com/klauspost/compress/zstd"
)

const (
	// parquetRows is how many rows of a Parquet file are decoded at a time.
	parquetRows = 8192
	// allocationFactor bounds the total allocations for decoding pages, as a multiple of the limit on uncompressed
	// bytes.
	allocationFactor = 4
	// footerGrowth is the assumed ratio of a footer's decoded size to its encoded size.
	footerGrowth = 64
)

// init replaces the library's zstd codec by exactZstd. The library has only this global registry.
func init() {
	codec, _ := compress.GetCodec(compress.Codecs.Zstd)
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecodeAllCapLimit(true))
	compress.RegisterCodec(compress.Codecs.Zstd, exactZstd{codec, codec.(compress.StreamingCodec), decoder})
}

// exactZstd decompresses a page only into the buffer provided. As of arrow-go 18.9.0, the library's codec grows the
// buffer to the decompressed size, which can be thousands of times the input.
type exactZstd struct {
	compress.Codec
	compress.StreamingCodec
	decoder *zstd.Decoder
}

// DecodeWithError is the method that the library calls to decompress a page.
func (z exactZstd) DecodeWithError(dst, src []byte) ([]byte, error) {
	return z.decoder.DecodeAll(src, dst[:0])
}

// decodeParquet reads a Parquet file, whose columns mean what they do in an Arrow stream. Its
// errors are those of decodeArrow.
func decodeParquet(r io.Reader, b *builder) (err error) {
	malformed := func(cause any) error { return malformedf("body", "not a valid Parquet file: %v", cause) }
	allocator := &limitedAllocator{budget: allocationFactor * b.maxDecompressed(), charge: b.charge}

	// The library may panic on a malformed file.
	defer func() {
		recovered := recover()
		switch {
		case allocator.err != nil: // takes precedence over the library's error
			err = allocator.err
		case recovered != nil:
			err = malformed(recovered)
		}
	}()

	// b.charge counts memory against the server's limit for posts, and fails if that is exceeded.
	// The footer is at the end of the file, so read all of it first.
	buffers := scratch{charge: b.charge}
	content, err := buffers.readAll(r)
	if err != nil {
		return err
	}

	// The file ends with the footer's length (4 bytes) and "PAR1". Charge for the decoded footer before it is parsed.
	if lengthAt := len(content) - 8; lengthAt > 0 && string(content[lengthAt+4:]) == "PAR1" {
		footerLength := min(int64(binary.LittleEndian.Uint32(content[lengthAt:])), int64(lengthAt))
		if err := buffers.reserve(footerLength * footerGrowth); err != nil {
			return err
		}
	}

	f, err := file.NewParquetReader(bytes.NewReader(content),
		file.WithReadProps(parquet.NewReaderProperties(allocator)))
	if err != nil {
		return malformed(err)
	}
	defer f.Close()

	// Reject a file whose declared sizes exceed the limits. The allocator stops a file that understates them.
	if f.NumRows() > int64(b.maxRows) {
		return errTooManyRows
	}

	size := int64(0)
	for i := range f.NumRowGroups() {
		size += f.MetaData().RowGroup(i).TotalByteSize()
	}

	if size > b.maxDecompressed() {
		return errTooLarge
	}
	reader, err := pqarrow.NewFileReader(f, pqarrow.ArrowReadProperties{BatchSize: parquetRows}, allocator)
	if err != nil {
		return malformed(err)
	}

	schema, err := reader.Schema()
	if err != nil {
		return malformed(err)
	}
	columns := bindSchema(schema, b)
	if columns == nil {
		return nil // bindSchema has recorded the errors; every row would only repeat them
	}

	batches, err := reader.GetRecordReader(context.Background(), nil, nil)
	if err != nil {
		return malformed(err)
	}
	defer batches.Release()

	for {
		batch, err := batches.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return malformed(err)
		}
		if err := readBatch(batch, columns, b); err != nil {
			return err
		}
	}
}
