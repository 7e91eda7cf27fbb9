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
func (w *dictBuilder) add(text string) (isNew bool) {
	if len(w.values) == 0 || w.values[w.last] != text {
		n, known := w.indexOf[text]
		if !known {
			n = int32(len(w.values))
			w.indexOf[text] = n
			w.values = append(w.values, text)
		}
		w.last = n
		isNew = !known
	}

	w.row(w.last)
	return isNew
}

// row appends a row with the string at index n.
func (w *dictBuilder) row(n int32) {
	w.rows = append(w.rows, n)
	if w.valid != nil {
		w.valid = append(w.valid, true)
	}
}

// null appends a null row.
func (w *dictBuilder) null() {
	for len(w.valid) < len(w.rows) {
		w.valid = append(w.valid, true)
	}
	w.rows = append(w.rows, 0)
	w.valid = append(w.valid, false)
}

// level appends a row for a factor's level code. The string is looked up only once per code.
func (w *dictBuilder) level(code int, text string) (isNew bool) {
	if code >= len(w.levels) {
		w.levels = append(w.levels, make([]int32, code+1-len(w.levels))...)
	}

	if n := w.levels[code]; n > 0 {
		w.last = n - 1
		w.row(w.last)
		return false
	}
	isNew = w.add(text)
	w.levels[code] = w.last + 1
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
func (w *dictBuilder) array() arrow.Array {
	indices := array.NewInt32Builder(memory.DefaultAllocator)
	defer indices.Release()

	indices.AppendValues(w.rows, w.valid)
	rows := indices.NewInt32Array()
	defer rows.Release()

	values := array.NewStringBuilder(memory.DefaultAllocator)
	defer values.Release()

	useDictionary := rows.Len() >= minDictRows && len(w.values) > 0 && len(w.values) <= maxDictSize
	if useDictionary {
		values.AppendValues(w.values, nil)
	} else {
		for i := range rows.Len() {
			if rows.IsNull(i) {
				values.AppendNull()
			} else {
				values.Append(w.values[rows.Value(i)])
			}
		}
	}

	clear(w.indexOf)
	clear(w.levels)
	w.values = w.values[:0]
	w.last = 0
	w.rows = w.rows[:0]
	w.valid = nil
	all := values.NewArray()
	if !useDictionary {
		return all
	}
	defer all.Release()

	return array.NewDictionaryArray(&arrow.DictionaryType{
		IndexType: rows.DataType(),
		ValueType: all.DataType(),
	}, rows, all)
}
