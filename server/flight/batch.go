package flight

import (
	"iter"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/ipc"
)

// maxBatch bounds the bytes of a batch that is sent. By default gRPC clients accept messages of
// 4 MiB, and ADBC of 16 MiB.
const maxBatch = 3 << 20

// split yields the rows of a batch, in order, in slices of at most limit bytes. A larger row is
// a slice of its own. The caller releases each.
func split(batch arrow.RecordBatch, limit int64) iter.Seq[arrow.RecordBatch] {
	return func(yield func(arrow.RecordBatch) bool) {
		// cut halves the rows from..to-1 until each part fits, and reports whether to continue.
		var cut func(from, to int64) bool
		cut = func(from, to int64) bool {
			slice := batch.NewSlice(from, to)
			if to-from <= 1 || encodedSize(slice) <= limit {
				return yield(slice)
			}
			slice.Release()
			middle := (from + to) / 2
			return cut(from, middle) && cut(middle, to)
		}
		cut(0, batch.NumRows())
	}
}

// encodedSize returns the size of a batch's IPC message without copying its values. Buffer sizes would be wrong,
// because a slice shares its parent's buffers.
func encodedSize(batch arrow.RecordBatch) int64 {
	payload, err := ipc.GetRecordBatchPayload(batch)
	if err != nil {
		return 0 // sending it reports the error
	}
	defer payload.Release()
	var n byteCounter
	_, _ = payload.WritePayload(&n)
	return int64(n)
}

// byteCounter counts the bytes that are written to it.
type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
