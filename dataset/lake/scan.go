package lake

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/lists"
	"hone/internal/partrow"
	"hone/loop"
)

// ScanPart calls visit with each live row of a part, in order. A missing or corrupt part is a *loop.Damage.
func (l *Lake) ScanPart(ctx context.Context, part *loop.Added, visit func(partrow.Row)) error {
	reader, err := l.openPart(ctx, part.Part.Object.Key)
	if err != nil {
		return partError(part, err)
	}
	defer reader.ParquetReader().Close()

	batches, err := reader.GetRecordReader(ctx, nil, nil)
	if err != nil {
		return partError(part, err)
	}
	defer batches.Release()

	row := &scannedRow{part: part}
	for {
		batch, err := batches.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return partError(part, err)
		}

		row.setBatch(batch)
		for row.index = range int(batch.NumRows()) {
			if _, isVoid := slices.BinarySearch(part.Part.Void, row.position); !isVoid {
				visit(row)
			}
			row.position++
		}
	}
}

// scannedRow is the row at an index of a batch.
type scannedRow struct {
	part     *loop.Added
	position uint32
	index    int
	// columns has the batch's columns by name, except the two that compaction adds, and names lists them in order.
	columns map[string]arrow.Array
	names   []string
	// sequences and times are nil unless the part is a compacted one.
	sequences *array.Uint64
	times     *array.Int64
}

func (r *scannedRow) setBatch(batch arrow.RecordBatch) {
	r.columns = map[string]arrow.Array{}
	for i, column := range batch.Columns() {
		switch name := batch.ColumnName(i); name {
		case loop.SequenceColumn:
			r.sequences = column.(*array.Uint64)
		case loop.AtColumn:
			r.times = column.(*array.Int64)
		default:
			r.columns[name] = column
		}
	}
	r.names = lists.SortedKeys(r.columns)
}

func (r *scannedRow) Position() uint32 { return r.position }

func (r *scannedRow) Origin() partrow.Origin {
	if r.sequences == nil {
		return partrow.Origin{Sequence: r.part.Reference, At: r.part.At}
	}
	return partrow.Origin{Sequence: r.sequences.Value(r.index), At: r.times.Value(r.index)}
}

func (r *scannedRow) Text(name string) string {
	column := r.columns[name]
	if column == nil || column.IsNull(r.index) {
		return ""
	}
	return strings.Clone(column.ValueStr(r.index)) // a string would point into the batch
}

// Digest leaves out nulls and ignores the order of columns, because a compaction adds the columns of other parts.
// Stored records of deletions depend on its result.
func (r *scannedRow) Digest(salt string) [8]byte {
	content := appendPrefixed(nil, salt)
	for _, name := range r.names {
		if column := r.columns[name]; !column.IsNull(r.index) {
			content = appendPrefixed(content, name)
			content = appendPrefixed(content, column.ValueStr(r.index))
		}
	}
	sum := sha256.Sum256(content)
	return [8]byte(sum[:])
}

// appendPrefixed appends a text after its length.
func appendPrefixed(b []byte, text string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(text))), text...)
}
