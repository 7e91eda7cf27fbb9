package history

import (
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
)

// columnReader returns the columns of a batch in order. If one has another type, err is set, and no result may be used.
type columnReader struct {
	batch    arrow.RecordBatch
	position int
	err      error
}

type booleans = *array.Boolean

func nextColumn[T any](c *columnReader) (T, bool) {
	column := c.batch.Column(c.position)
	c.position++
	typed, ok := column.(T)
	if !ok {
		c.err = fmt.Errorf("history: column %d has the type %s", c.position, column.DataType())
	}
	return typed, ok
}

func (c *columnReader) booleans() booleans {
	column, _ := nextColumn[booleans](c)
	return column
}

func (c *columnReader) integers() []int64 { return nextValues[int64](c) }

// nextValues returns a column of numbers, which must have no NULL.
func nextValues[T any](c *columnReader) []T {
	if column, ok := nextColumn[interface{ Values() []T }](c); ok {
		return column.Values()
	}
	return nil
}

// texts is a column of strings or of an enum. Its strings are valid only as long as its batch.
type texts struct {
	values array.StringLike
	// indices is nil unless values are those of an enum.
	indices *array.Dictionary
}

func (c *columnReader) texts() (t texts) {
	if enum, ok := c.batch.Column(c.position).(*array.Dictionary); ok {
		if values, ok := enum.Dictionary().(array.StringLike); ok {
			c.position++
			return texts{values, enum}
		}
	}
	t.values, _ = nextColumn[array.StringLike](c)
	return t
}

// index returns the position of a row's string in values, or -1 for NULL.
func (t texts) index(row int) int {
	switch {
	case t.indices == nil && t.values.IsValid(row):
		return row
	case t.indices != nil && t.indices.IsValid(row):
		return t.indices.GetValueIndex(row)
	}
	return -1
}

// at returns a row's string, or "" for NULL.
func (t texts) at(row int) string {
	if i := t.index(row); i >= 0 {
		return t.values.Value(i)
	}
	return ""
}
