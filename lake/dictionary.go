package lake

import (
	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// dictBuilder dictionary-encodes a low-cardinality string column, such as the levels of a factor. Each distinct string
// is stored once, and each row holds its index.
type dictBuilder struct {
	numbers map[string]int32
	texts   []string
	// rows holds the index of each row's string. known marks the non-null rows; nil means all.
	rows  []int32
	known []bool
	// last is the index of the latest string, which adjacent rows often share.
	last int32
	// levels maps a factor's level code to its string's index plus one; 0 means not seen yet.
	levels []int32
}

func newDictBuilder() *dictBuilder {
	return &dictBuilder{numbers: map[string]int32{}}
}

// add appends a row and reports whether its string is new.
func (w *dictBuilder) add(text string) (fresh bool) {
	if len(w.texts) == 0 || w.texts[w.last] != text {
		n, known := w.numbers[text]
		if !known {
			n = int32(len(w.texts))
			w.numbers[text], w.texts = n, append(w.texts, text)
		}
		w.last, fresh = n, !known
	}
	w.row(w.last)
	return fresh
}

// row appends a row with the string at index n.
func (w *dictBuilder) row(n int32) {
	w.rows = append(w.rows, n)
	if w.known != nil {
		w.known = append(w.known, true)
	}
}

// null appends a null row.
func (w *dictBuilder) null() {
	for len(w.known) < len(w.rows) {
		w.known = append(w.known, true)
	}
	w.rows, w.known = append(w.rows, 0), append(w.known, false)
}

// level appends a row for a factor's level code. The string is looked up only once per code.
func (w *dictBuilder) level(code int, text string) (fresh bool) {
	if code >= len(w.levels) {
		w.levels = append(w.levels, make([]int32, code+1-len(w.levels))...)
	}
	if n := w.levels[code]; n > 0 {
		w.last = n - 1
		w.row(w.last)
		return false
	}
	fresh = w.add(text)
	w.levels[code] = w.last + 1
	return fresh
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
	numbers := array.NewInt32Builder(memory.DefaultAllocator)
	defer numbers.Release()
	numbers.AppendValues(w.rows, w.known)
	rows := numbers.NewInt32Array()
	defer rows.Release()
	texts := array.NewStringBuilder(memory.DefaultAllocator)
	defer texts.Release()
	few := rows.Len() >= minDictRows && len(w.texts) > 0 && len(w.texts) <= maxDictSize
	if few {
		texts.AppendValues(w.texts, nil)
	} else {
		for i := range rows.Len() {
			if rows.IsNull(i) {
				texts.AppendNull()
			} else {
				texts.Append(w.texts[rows.Value(i)])
			}
		}
	}
	clear(w.numbers)
	clear(w.levels)
	w.texts, w.last, w.rows, w.known = w.texts[:0], 0, w.rows[:0], nil
	all := texts.NewArray()
	if !few {
		return all
	}
	defer all.Release()
	return array.NewDictionaryArray(&arrow.DictionaryType{IndexType: rows.DataType(), ValueType: all.DataType()}, rows, all)
}
