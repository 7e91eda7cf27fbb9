package ingest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync"

	"hone/loop"
	"hone/loop/space"
)

// maxLine bounds a line of NDJSON, in bytes. A row of 256 factors needs some
// tens of thousands.
const maxLine = 1 << 20

// lineReaders pools buffered readers: allocating one dominated the cost of a single-row post.
var lineReaders = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, 64<<10) }}

// decodeNDJSON reads one row per line. Empty lines are allowed and counted, so that errors give the line number an
// editor shows. It returns the reader's error, errTooManyRows, or a *malformedError.
func decodeNDJSON(r io.Reader, b *builder) error {
	lines, _ := lineReaders.Get().(*bufio.Reader)
	lines.Reset(r)
	defer func() {
		lines.Reset(nil)
		lineReaders.Put(lines)
	}()

	var long []byte
	for line := 1; ; line++ {
		text, err := lines.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			// The line is longer than the reader's buffer: collect its pieces in long.
			long = append(long[:0], text...)
			for errors.Is(err, bufio.ErrBufferFull) && len(long) <= maxLine {
				text, err = lines.ReadSlice('\n')
				long = append(long, text...)
			}
			text = long
			if len(text) > maxLine {
				return malformedf(location(line, ""), "the line has more than %d bytes", maxLine)
			}
		}

		if err != nil && err != io.EOF {
			return err
		}

		c := scanner{data: text}
		c.skipSpace()
		if c.pos < len(c.data) { // the line is not blank
			if err := b.begin(line); err != nil {
				return err
			}
			isRow, err := readRow(&c, b)
			if err != nil {
				return malformedf(location(line, ""), "%s", err)
			}
			if isRow {
				b.end()
			}
		}

		if err == io.EOF {
			return nil
		}
	}
}

// readRow reads a line's object into the draft. Invalid JSON is returned as an error and aborts the post. Valid JSON
// that is not a valid row is recorded as a validation error. isRow is false if the line is not an object.
//
// The draft is the builder's current row. Its row fields are the built-in columns, such as example and correct.
func readRow(c *scanner, b *builder) (isRow bool, err error) {
	if c.peek() != '{' {
		if err := c.skip(0); err != nil {
			return false, err
		}
		b.addError("", nil, "a row is an object")
		return false, c.expectEnd()
	}

	hasNext, err := c.open('{', '}')
	for ; hasNext && err == nil; hasNext, err = c.more('}') {
		if err := readMember(c, b); err != nil {
			return false, err
		}
	}

	if err != nil {
		return false, err
	}
	return true, c.expectEnd()
}

// readMember reads one key of a row, and its value. The key names a row field, a metric or a factor. An entry of
// fieldSetAt or metricSetAt that equals the current row's number reveals a duplicate key.
func readMember(c *scanner, b *builder) error {
	key, err := c.str()
	if err != nil {
		return err
	}

	if index, ok := b.fields[string(key)]; ok {
		if b.fieldSetAt[index] == b.rowNumber {
			return fmt.Errorf("duplicate field %s", quote(string(key)))
		}

		b.fieldSetAt[index] = b.rowNumber
		if err := c.expect(':'); err != nil {
			return err
		}
		return readField(c, b, index)
	}

	if index, ok := b.metricSet.indexOf[string(key)]; ok {
		if b.metricSetAt[index] == b.rowNumber {
			return fmt.Errorf("duplicate metric %q", b.metricSet.all[index].Name)
		}

		b.metricSetAt[index] = b.rowNumber
		if err := c.expect(':'); err != nil {
			return err
		}
		return readMetric(c, b, index)
	}

	// Any other key is a factor or a validation error. The message is built only if it will be listed.
	f, isFactor := b.factors[string(key)]
	if !isFactor && b.invalidateAndCanList() {
		name := string(key)
		b.addError(shortName(name), nil, "%s", b.unknownColumn(name, b.fieldNames()))
	}

	if err := c.expect(':'); err != nil {
		return err
	}

	if isFactor { // a flat row, with factors outside the scenario object
		return b.readFactor(c, f)
	}
	return c.skip(0)
}

// expectEnd returns an error if data follows the row.
func (c *scanner) expectEnd() error {
	c.skipSpace()
	if c.pos < len(c.data) {
		return c.syntaxError("the end of the line")
	}
	return nil
}

// shortName truncates a name from the client for use in a message.
func shortName(name string) string {
	const maxBytes = 80
	return name[:min(len(name), maxBytes)]
}

// readField reads the value of a row field.
func readField(c *scanner, b *builder, index int) error {
	if c.peek() == 'n' { // null is the same as omitting the field
		return c.literal("null")
	}
	if index == b.scenarioIndex {
		return readScenario(c, b)
	}
	if b.isClass(index) {
		return readClass(c, b, index)
	}

	column := &b.columns[index]
	raw := &b.draft.raw[index]
	switch column.Type {
	case loop.OutcomeTruth:
		raw.Known = true // even if the type is wrong, so that correct is not also reported as missing
		switch c.peek() {
		case 't':
			raw.Truth = true
			return c.literal("true")
		case 'f':
			return c.literal("false")
		}
		return b.wrongType(c, column.Name, "true or false")
	case loop.OutcomeNumber, loop.OutcomeExact, loop.OutcomeWhole:
		if !c.atNumber() {
			return b.wrongType(c, column.Name, "a number")
		}
		v, err := c.number()
		*raw = loop.OutcomeValue{Number: v, Known: true}
		return err
	default:
		return readText(c, b, index)
	}
}

// readMetric reads the value of a metric. null means that it was not measured.
func readMetric(c *scanner, b *builder, index int) error {
	if c.peek() == 'n' {
		return c.literal("null")
	}
	if !c.atNumber() {
		b.draft.hasThresholdMetric = true // so that correct is not also reported as missing
		return b.wrongType(c, b.metricSet.all[index].Name, "a number")
	}

	v, err := c.number()
	if err == nil {
		b.setMetric(index, v)
	}
	return err
}

// atNumber reports whether the next value can only be a number: it does not start like a string, literal, object or
// array.
func (c *scanner) atNumber() bool {
	switch c.peek() {
	case '"', '{', '[', 't', 'f', 'n':
		return false
	}
	return true
}

// wrongType skips a value and records that it has the wrong type for the column.
func (b *builder) wrongType(c *scanner, column, wanted string) error {
	start := c.pos
	if err := c.skip(0); err != nil {
		return err
	}
	b.addError(column, string(c.data[start:c.pos]), "%s is not %s", shortName(string(c.data[start:c.pos])), wanted)
	return nil
}

// readText reads the value of a text field. It reuses the previous row's string if that is equal.
func readText(c *scanner, b *builder, index int) error {
	column := b.columns[index].Name
	if c.peek() != '"' {
		return b.wrongType(c, column, "a string")
	}

	text, err := c.str()
	if err != nil {
		return err
	}
	if len(text) == 0 {
		b.addError(column, "", "empty (leave it out where there is none)")
	}

	if last := b.lastStrings[index]; last == string(text) { // does not allocate
		b.setString(index, last)
	} else {
		b.setString(index, string(text))
	}
	return nil
}

// readScenario reads the values of factors: a level's name, a number, "absent",
// or null for unknown.
func readScenario(c *scanner, b *builder) error {
	if c.peek() != '{' {
		return b.wrongType(c, scenarioColumn, `an object such as {"light":"low"}`)
	}

	hasNext, err := c.open('{', '}')
	for ; hasNext && err == nil; hasNext, err = c.more('}') {
		key, err := c.str()
		if err != nil {
			return err
		}

		f, isFactor := b.factors[string(key)]
		if !isFactor && b.invalidateAndCanList() {
			name := string(key)
			b.addError(shortName(name), nil, "%s is not a factor of space %q%s",
				quote(name), b.space.Name, suggest(name, b.factorNames))
		}

		if err := c.expect(':'); err != nil {
			return err
		}

		if isFactor {
			err = b.readFactor(c, f)
		} else {
			err = c.skip(1) // the argument is the value's depth of nesting
		}
		if err != nil {
			return err
		}
	}

	return err
}

// readFactor reads a factor's value, inside or outside the scenario object.
func (b *builder) readFactor(c *scanner, f int) error {
	// Only a factor named label may occur twice, as in {"scenario":{"label":"cat"},"label":"cat","prediction":"dog"}.
	if b.factorSetAt[f] == b.rowNumber && b.factorNames[f] != labelColumn {
		return fmt.Errorf("duplicate factor %q", b.factorNames[f])
	}
	b.factorSetAt[f] = b.rowNumber

	// If the factor has a level already, it is that label, and its two values must agree.
	before := b.draft.codes[f]
	err := readFactorValue(c, b, f)
	if before != space.Unknown && before != b.draft.codes[f] {
		b.addError(labelColumn, nil, "the row and its scenario have different labels (leave one out)")
	}
	return err
}

// readFactorValue reads a level's name, a number, a boolean or null into factor f of the draft.
func readFactorValue(c *scanner, b *builder, f int) error {
	switch first := c.peek(); first {
	case 'n':
		return c.literal("null")
	case 't', 'f':
		value := first == 't'
		// If the factor has no level for a boolean, the value is reported below as having the wrong type.
		if b.setBool(f, value) {
			return c.literal(strconv.FormatBool(value))
		}
	case '"':
		name, err := c.str()
		if err != nil {
			return err
		}
		if code, ok := b.levels[f][string(name)]; ok { // does not allocate
			b.draft.codes[f] = code
			return nil
		}
		b.setLevel(f, string(name))
		return nil
	}

	if c.atNumber() {
		v, err := c.number()
		if err == nil {
			b.setNumber(f, v)
		}
		return err
	}
	return b.wrongType(c, b.factorNames[f], `a level's name, a number, "absent" or null`)
}
