package lake

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// dictBuilder dictionary-encodes a low-cardinality string column, such as the levels of a factor. Each distinct string
// is stored once, and each row holds its index.
type dictBuilder struct {
	indexOf map[string]int32
	values  []string
	// rows holds the index of each row's string. valid marks the non-null rows; nil means all.
	rows  []int32
	valid []bool
	// last is the index of the latest string, which adjacent rows often share.
	last int32
	// levels maps a factor's level code to its string's index plus one; 0 means not seen yet.
	levels []int32
}

func newDictBuilder() *dictBuilder {
	return &dictBuilder{indexOf: map[string]int32{}}
}

// add appends a row and reports whether its string is new.
func (b *dictBuilder) add(text string) (isNew bool) {
	if len(b.values) == 0 || b.values[b.last] != text {
		n, known := b.indexOf[text]
		if !known {
			n = int32(len(b.values))
			b.indexOf[text] = n
			b.values = append(b.values, text)
		}
		b.last = n
		isNew = !known
	}

	b.row(b.last)
	return isNew
}

// row appends a row with the string at index n.
func (b *dictBuilder) row(n int32) {
	b.rows = append(b.rows, n)
	if b.valid != nil {
		b.valid = append(b.valid, true)
	}
}

// null appends a null row.
func (b *dictBuilder) null() {
	// valid is created at the first null, so mark the earlier rows now.
	for len(b.valid) < len(b.rows) {
		b.valid = append(b.valid, true)
	}
	b.rows = append(b.rows, 0)
	b.valid = append(b.valid, false)
}

// level appends a row for a factor's level code. The string is looked up only once per code.
func (b *dictBuilder) level(code int, text string) (isNew bool) {
	if code >= len(b.levels) {
		b.levels = append(b.levels, make([]int32, code+1-len(b.levels))...)
	}

	if n := b.levels[code]; n > 0 {
		b.last = n - 1
		b.row(b.last)
		return false
	}
	isNew = b.add(text)
	b.levels[code] = b.last + 1
	return isNew
}

// A column is passed to the encoder as a dictionary array only if it has at most maxDictSize distinct strings, because
// the encoder would keep them all in one page, and at least minDictRows rows, because the setup costs more than it
// saves for fewer.
const (
	maxDictSize = 4096
	minDictRows = 1000
)

// array returns the buffered rows and resets the builder.
func (b *dictBuilder) array() arrow.Array {
	indices := array.NewInt32Builder(memory.DefaultAllocator)
	defer indices.Release()

	indices.AppendValues(b.rows, b.valid)
	rows := indices.NewInt32Array()
	defer rows.Release()

	values := array.NewStringBuilder(memory.DefaultAllocator)
	defer values.Release()

	// values gets either the distinct strings, for a dictionary array, or every row's string, for a plain one.
	useDictionary := rows.Len() >= minDictRows && len(b.values) > 0 && len(b.values) <= maxDictSize
	if useDictionary {
		values.AppendValues(b.values, nil)
	} else {
		for i := range rows.Len() {
			if rows.IsNull(i) {
				values.AppendNull()
			} else {
				values.Append(b.values[rows.Value(i)])
			}
		}
	}

	clear(b.indexOf)
	clear(b.levels)
	b.values = b.values[:0]
	b.last = 0
	b.rows = b.rows[:0]
	b.valid = nil

	all := values.NewArray()
	if !useDictionary {
		return all
	}
	defer all.Release()

	kind := &arrow.DictionaryType{IndexType: rows.DataType(), ValueType: all.DataType()}
	return array.NewDictionaryArray(kind, rows, all)
}
