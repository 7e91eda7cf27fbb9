package ingest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// maxDepth bounds nesting. A row needs two levels.
const maxDepth = 16

// scanner is a strict JSON (RFC 8259) scanner: it rejects invalid UTF-8, lone surrogates and deep nesting. It allocates
// only for strings with escapes. Its methods skip leading white space and advance past what they read.
//
// It is faster than jsontext, the scanner of encoding/json/v2. In CPU time, jsontext takes about 1.2 times as long to
// scan the same rows (BenchmarkScan), and BenchmarkDecode takes at least 1.4 times as long with a scanner built on it.
type scanner struct {
	data []byte
	pos  int // the offset of the next unread byte
}

func (c *scanner) skipSpace() {
	for c.pos < len(c.data) {
		switch c.data[c.pos] {
		case ' ', '\t', '\r', '\n':
			c.pos++
		default:
			return
		}
	}
}

// peek is the next byte, or 0 at the end.
func (c *scanner) peek() byte {
	c.skipSpace()
	if c.pos == len(c.data) {
		return 0
	}
	return c.data[c.pos]
}

// syntaxError returns a syntax error that names the expected token.
func (c *scanner) syntaxError(expected string) error {
	got := "the end of the line"
	if c.pos < len(c.data) {
		r, _ := utf8.DecodeRune(c.data[c.pos:])
		if r == 'N' || r == 'I' {
			return fmt.Errorf("NaN and Infinity are not JSON at byte %d (write null where there is no number)", c.pos+1)
		}
		got = strconv.QuoteRune(r)
	}
	return fmt.Errorf("not JSON: expected %s but got %s at byte %d", expected, got, c.pos+1)
}

// expect reads one byte of punctuation.
func (c *scanner) expect(b byte) error {
	if c.peek() != b {
		return c.syntaxError(strconv.QuoteRune(rune(b)))
	}
	c.pos++
	return nil
}

// more reads a comma or the closing byte of an object or array, and reports whether another element follows.
func (c *scanner) more(closing byte) (bool, error) {
	switch c.peek() {
	case ',':
		c.pos++
		return true, nil
	case closing:
		c.pos++
		return false, nil
	}
	return false, c.syntaxError("',' or " + strconv.QuoteRune(rune(closing)))
}

// open reads an opening byte and reports whether anything is inside.
func (c *scanner) open(opening, closing byte) (bool, error) {
	if err := c.expect(opening); err != nil {
		return false, err
	}
	if c.peek() == closing {
		c.pos++
		return false, nil
	}
	return true, nil
}

// str reads a string. The result may alias the input line.
func (c *scanner) str() ([]byte, error) {
	if c.peek() != '"' {
		return nil, c.syntaxError("a string")
	}

	start := c.pos
	c.pos++

	escaped := false
	ascii := true
	for c.pos < len(c.data) {
		switch b := c.data[c.pos]; {
		case b == '"':
			c.pos++
			raw := c.data[start+1 : c.pos-1]
			if !ascii && !utf8.Valid(raw) {
				return nil, fmt.Errorf("not valid UTF-8 in the string at byte %d", start+1)
			}
			if escaped {
				return unescape(c.data[start:c.pos], start)
			}
			return raw, nil
		case b < 0x20:
			return nil, c.syntaxError("a string without control characters")
		case b == '\\':
			escaped = true
			c.pos++ // an escaped byte cannot end the string; unescape validates it
		case b >= utf8.RuneSelf:
			ascii = false
		}
		c.pos++
	}

	c.pos = len(c.data)
	return nil, c.syntaxError("the end of a string")
}

// unescape reads a quoted string with escapes. offset is its position in the input, for error messages.
func unescape(quoted []byte, offset int) ([]byte, error) {
	var s string
	if err := json.Unmarshal(quoted, &s); err != nil {
		return nil, fmt.Errorf("not JSON: a bad escape in the string at byte %d", offset+1)
	}

	// encoding/json replaces a lone surrogate with U+FFFD. Reject that, but accept a literal U+FFFD.
	if i := strings.IndexRune(s, utf8.RuneError); i >= 0 && loneSurrogate(quoted) {
		return nil, fmt.Errorf("not JSON: half a surrogate pair in the string at byte %d", offset+1+i)
	}
	return []byte(s), nil
}

// loneSurrogate reports whether a valid quoted string escapes half of a
// surrogate pair.
func loneSurrogate(quoted []byte) bool {
	for i := 0; i < len(quoted); i++ {
		if quoted[i] != '\\' {
			continue
		}

		i++
		if quoted[i] != 'u' {
			continue
		}

		// i is at the u of \uXXXX. Read the UTF-16 code unit, and move to its last digit.
		unit, _ := strconv.ParseUint(string(quoted[i+1:i+5]), 16, 16)
		i += 4

		// Surrogates are 0xD800 to 0xDFFF. A high one, below 0xDC00, must be followed by the escape of a low one.
		if unit < 0xD800 || unit > 0xDFFF {
			continue
		}
		if unit >= 0xDC00 || i+6 >= len(quoted) || quoted[i+1] != '\\' || quoted[i+2] != 'u' {
			return true
		}

		// Read the next escape, whose six bytes follow i.
		second, _ := strconv.ParseUint(string(quoted[i+3:i+7]), 16, 16)
		if second < 0xDC00 || second > 0xDFFF {
			return true
		}
		i += 6
	}

	return false
}

// number reads a number; overflow gives an infinity.
func (c *scanner) number() (float64, error) {
	c.skipSpace()
	start := c.pos

	// digits consumes a run of digits, and accept one of the given bytes. Both report whether they consumed anything.
	digits := func() bool {
		from := c.pos
		for c.pos < len(c.data) && c.data[c.pos] >= '0' && c.data[c.pos] <= '9' {
			c.pos++
		}
		return c.pos > from
	}

	accept := func(options string) bool {
		if c.pos == len(c.data) {
			return false
		}
		for _, o := range []byte(options) {
			if c.data[c.pos] == o {
				c.pos++
				return true
			}
		}
		return false
	}

	// The grammar is -?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?, which is stricter than ParseFloat's.
	accept("-")
	if !accept("0") && !digits() {
		return 0, c.syntaxError("a number")
	}

	if accept(".") && !digits() {
		return 0, c.syntaxError("a digit")
	}

	if accept("eE") {
		accept("+-")
		if !digits() {
			return 0, c.syntaxError("a digit")
		}
	}

	v, err := strconv.ParseFloat(string(c.data[start:c.pos]), 64)
	if err != nil && !errors.Is(err, strconv.ErrRange) {
		return 0, c.syntaxError("a number")
	}
	return v, nil
}

// literal reads true, false or null.
func (c *scanner) literal(word string) error {
	c.skipSpace()
	if len(c.data)-c.pos < len(word) || string(c.data[c.pos:c.pos+len(word)]) != word {
		return c.syntaxError(word)
	}
	c.pos += len(word)
	return nil
}

// skip reads any value and discards it. depth is the number of objects and arrays that enclose the value.
func (c *scanner) skip(depth int) error {
	switch first := c.peek(); first {
	case '"':
		_, err := c.str()
		return err
	case 't':
		return c.literal("true")
	case 'f':
		return c.literal("false")
	case 'n':
		return c.literal("null")
	case '{', '[':
		if depth >= maxDepth {
			return fmt.Errorf("nested more than %d deep at byte %d", maxDepth, c.pos+1)
		}

		closing := first + 2 // in ASCII, '}' is '{' + 2 and ']' is '[' + 2
		hasNext, err := c.open(first, closing)
		for ; hasNext && err == nil; hasNext, err = c.more(closing) {
			if first == '{' {
				_, err = c.str()
				if err == nil {
					err = c.expect(':')
				}
			}

			if err == nil {
				err = c.skip(depth + 1)
			}
			if err != nil {
				return err
			}
		}

		return err
	default:
		_, err := c.number()
		return err
	}
}
