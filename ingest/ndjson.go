package ingest

import (
	"bufio"
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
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
	var decoder rowDecoder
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

		if len(bytes.TrimLeft(text, jsonSpace)) > 0 {
			if err := b.addJSONRow(&decoder, text, line); err != nil {
				return err
			}
		}

		if err == io.EOF {
			return nil
		}
	}
}

// addJSONRow adds the object of a line. Invalid JSON is returned as an error and aborts the post. Valid JSON that is
// not a valid row is recorded as a validation error.
//
// The draft is the builder's current row. Its row fields are the built-in columns, such as example and correct.
func (b *builder) addJSONRow(d *rowDecoder, text []byte, line int) error {
	if err := b.begin(line); err != nil {
		return err
	}
	d.begin(text)

	var err error
	isObject := d.PeekKind() == '{'
	if isObject {
		err = d.readObject(func(key []byte) error { return b.readMember(d, key) })
	} else {
		err = d.SkipValue()
	}
	if err == nil {
		err = d.expectEnd()
	}

	switch {
	case err != nil:
		return malformedf(location(line, ""), "%s", d.explain(err))
	case isObject:
		b.end()
	default:
		b.addError("", nil, "a row is an object")
	}
	return nil
}

// readMember reads the value of one key of a row. The key names a row field, a metric or a factor. An entry of
// fieldSetAt or metricSetAt that equals the current row's number reveals a duplicate key.
func (b *builder) readMember(d *rowDecoder, key []byte) error {
	if index, ok := b.fields[string(key)]; ok {
		if b.fieldSetAt[index] == b.rowNumber {
			return fmt.Errorf("duplicate field %s", quote(string(key)))
		}
		b.fieldSetAt[index] = b.rowNumber

		if index == b.scenarioIndex && d.PeekKind() == '{' {
			return d.readObject(func(factor []byte) error { return b.readScenarioMember(d, factor) })
		}
		value, err := d.ReadValue()
		if err == nil {
			b.setJSONField(index, value)
		}
		return err
	}

	if index, ok := b.metricSet.indexOf[string(key)]; ok {
		if b.metricSetAt[index] == b.rowNumber {
			return fmt.Errorf("duplicate metric %q", b.metricSet.all[index].Name)
		}
		b.metricSetAt[index] = b.rowNumber

		value, err := d.ReadValue()
		if err == nil {
			b.setJSONMetric(index, value)
		}
		return err
	}

	if f, isFactor := b.factors[string(key)]; isFactor { // a flat row, with factors outside the scenario object
		return b.readFactor(d, f)
	}
	return b.readUnknownMember(d, string(key))
}

// readUnknownMember reads the value of a key that names no row field, metric or factor. A number may be a figure.
func (b *builder) readUnknownMember(d *rowDecoder, name string) error {
	if kind := d.PeekKind(); kind == '{' || kind == '[' {
		b.addUnknownColumn(name)
		return d.SkipValue()
	}

	value, err := d.ReadValue()
	number, isNumber := resultOf(value)
	isMissing := value.Kind() == 'n'
	if b.takesEpochs() && (isNumber || isMissing) {
		b.addFigure(figure{name, number, isMissing})
	} else {
		b.addUnknownColumn(name)
	}
	return err
}

// shortName truncates a name from the client for use in a message.
func shortName(name string) string {
	const maxBytes = 80
	return name[:min(len(name), maxBytes)]
}

// setJSONField sets a row field.
func (b *builder) setJSONField(index int, value jsontext.Value) {
	kind := value.Kind()
	switch {
	case kind == 'n': // null is the same as omitting the field
		return
	case index == b.scenarioIndex:
		b.rejectType(scenarioColumn, value, `an object such as {"light":"low"}`)
		return
	case b.isClass(index):
		b.setJSONClass(index, value)
		return
	}

	column := &b.columns[index]
	raw := &b.draft.raw[index]
	switch column.Type {
	case loop.OutcomeTruth:
		raw.Known = true // even if the type is wrong, so that correct is not also reported as missing
		raw.Truth = kind == 't'
		if kind != 't' && kind != 'f' {
			b.rejectType(column.Name, value, "true or false")
		}
	case loop.OutcomeNumber, loop.OutcomeExact, loop.OutcomeWhole:
		number, isNumber := resultOf(value)
		if !isNumber {
			b.rejectType(column.Name, value, "a number")
			return
		}
		*raw = loop.OutcomeValue{Number: number, Known: true}
	default:
		b.setJSONText(index, value)
	}
}

// setJSONMetric sets a metric. null means that it was not measured.
func (b *builder) setJSONMetric(index int, value jsontext.Value) {
	number, isNumber := resultOf(value)
	switch {
	case value.Kind() == 'n':
	case isNumber:
		b.setMetric(index, number)
	default:
		b.draft.hasThresholdMetric = true // so that correct is not also reported as missing
		b.rejectType(b.metricSet.all[index].Name, value, "a number")
	}
}

// rejectType records that a value has the wrong type for its column.
func (b *builder) rejectType(column string, value jsontext.Value, wanted string) {
	b.addError(column, string(value), "%s is not %s", shortName(string(value)), wanted)
}

// setJSONText sets a text field. It reuses the previous row's string if that is equal.
func (b *builder) setJSONText(index int, value jsontext.Value) {
	column := b.columns[index].Name
	if value.Kind() != '"' {
		b.rejectType(column, value, "a string")
		return
	}

	text := unquote(value)
	if len(text) == 0 {
		b.addError(column, "", "empty (leave it out where there is none)")
	}
	if last := b.lastStrings[index]; last == string(text) { // does not allocate
		b.setString(index, last)
	} else {
		b.setString(index, string(text))
	}
}

// readScenarioMember reads the value of one key of the scenario.
func (b *builder) readScenarioMember(d *rowDecoder, key []byte) error {
	if f, isFactor := b.factors[string(key)]; isFactor {
		return b.readFactor(d, f)
	}
	if b.invalidateAndCanList() {
		name := string(key)
		b.addError(shortName(name), nil, "%s is not a factor of space %q%s",
			quote(name), b.space.Name, suggest(name, b.factorNames))
	}
	return d.SkipValue()
}

// readFactor reads a factor's value, inside or outside the scenario object.
func (b *builder) readFactor(d *rowDecoder, f int) error {
	// Only a factor named label may occur twice, as in {"scenario":{"label":"cat"},"label":"cat","prediction":"dog"}.
	if b.factorSetAt[f] == b.rowNumber && b.factorNames[f] != labelColumn {
		return fmt.Errorf("duplicate factor %q", b.factorNames[f])
	}
	b.factorSetAt[f] = b.rowNumber

	value, err := d.ReadValue()
	if err != nil {
		return err
	}

	// If the factor has a level already, it is that label, and its two values must agree.
	before := b.draft.codes[f]
	b.setJSONFactor(f, value)
	if before != space.Unknown && before != b.draft.codes[f] {
		b.addError(labelColumn, nil, "the row and its scenario have different labels (leave one out)")
	}
	return nil
}

// setJSONFactor sets factor f of the draft to a level's name, a number or a boolean. null means that it is unknown.
func (b *builder) setJSONFactor(f int, value jsontext.Value) {
	switch kind := value.Kind(); kind {
	case 'n':
		return
	case 't', 'f':
		if b.setBool(f, kind == 't') { // otherwise the factor has no level for a boolean
			return
		}
	case '"':
		name := unquote(value)
		if code, ok := b.levels[f][string(name)]; ok { // does not allocate
			b.draft.codes[f] = code
		} else {
			b.setLevel(f, string(name))
		}
		return
	case '0':
		b.setNumber(f, numberOf(value))
		return
	default: // an object or a list
	}
	b.rejectType(b.factorNames[f], value, `a level's name, a number, "absent" or null`)
}
