package tabletext

import (
	"bufio"
	"bytes"
	"io"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// Text is a reader that converts text in any common encoding to UTF-8 with "\n" line endings, and removes
// byte-order marks and NULs. Its memory use is bounded.
type Text struct {
	in  *bufio.Reader
	out []byte // converted bytes that have not been read yet
	raw []byte // the buffer for one block of input
	err error  // the input's error, returned once out is empty
	// isWindows1252 is set if some input was invalid UTF-8 and was decoded as Windows-1252, which includes the printable
	// part of Latin-1.
	isWindows1252 bool
	afterCR       bool // whether the last byte was a carriage return
}

// NewText detects the encoding from the first bytes.
func NewText(r io.Reader) *Text {
	in := bufio.NewReaderSize(r, 64<<10)
	head, _ := in.Peek(1 << 10) // a later read returns the error again
	t := &Text{in: in, raw: make([]byte, 64<<10)}
	if order, ok := DetectUTF16(head); ok {
		t.in = bufio.NewReaderSize(unicode.UTF16(order, unicode.UseBOM).NewDecoder().Reader(in), 64<<10)
		head, _ = t.in.Peek(3)
	}
	if bytes.HasPrefix(head, []byte("\xef\xbb\xbf")) { // the byte-order mark of UTF-8
		_, t.err = t.in.Discard(3)
	}
	return t
}

// Notes says if the text so far, from the file of that name, was not Unicode.
func (t *Text) Notes(name string) []string {
	if !t.isWindows1252 {
		return nil
	}
	return []string{name + " is not UTF-8; it is decoded as Windows-1252 (Latin-1)."}
}

// DetectUTF16 detects UTF-16 by its byte-order mark, or by the zero in every other byte of Latin text.
func DetectUTF16(head []byte) (order unicode.Endianness, ok bool) {
	switch {
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}):
		return unicode.LittleEndian, true
	case bytes.HasPrefix(head, []byte{0xfe, 0xff}):
		return unicode.BigEndian, true
	case len(head) < 4:
		return unicode.LittleEndian, false
	}

	// Count the zeros at even and at odd offsets. In UTF-16 they must all be on one side, and make up more than 80% of
	// it, which is 2/5 of all bytes.
	var zeros [2]int
	for i, b := range head {
		if b == 0 {
			zeros[i%2]++
		}
	}

	switch threshold := len(head) * 2 / 5; {
	case zeros[1] > threshold && zeros[0] == 0:
		return unicode.LittleEndian, true
	case zeros[0] > threshold && zeros[1] == 0:
		return unicode.BigEndian, true
	}
	return unicode.LittleEndian, false
}

// Read implements io.Reader.
func (t *Text) Read(p []byte) (int, error) {
	for len(t.out) == 0 {
		if t.err != nil {
			return 0, t.err
		}
		t.fill()
	}
	n := copy(p, t.out)
	t.out = t.out[n:]
	return n, nil
}

// fill reads one block of input and converts it into t.out, which may stay empty.
func (t *Text) fill() {
	n, err := t.in.Read(t.raw)
	block := t.raw[:n]

	// Complete a rune that is split at the end of the block.
	for cut := partialRuneLength(block); err == nil && cut > 0; cut = partialRuneLength(block) {
		var b byte
		b, err = t.in.ReadByte()
		if err == nil {
			block = append(block, b)
		}
	}

	t.err = err
	if !utf8.Valid(block) {
		t.isWindows1252 = true
		block = repairUTF8(block)
	}
	if bytes.IndexByte(block, 0) >= 0 {
		block = bytes.ReplaceAll(block, []byte{0}, nil)
	}
	t.out = t.normaliseNewlines(block)
}

// partialRuneLength returns the length of the partial rune at the end of block, or 0.
func partialRuneLength(block []byte) int {
	for n := 1; n < utf8.UTFMax && n <= len(block); n++ {
		if b := block[len(block)-n]; utf8.RuneStart(b) {
			if b >= utf8.RuneSelf && !utf8.FullRune(block[len(block)-n:]) {
				return n
			}
			return 0
		}
	}
	return 0
}

// repairUTF8 decodes each byte that is not valid UTF-8 as Windows-1252.
func repairUTF8(block []byte) []byte {
	out := make([]byte, 0, len(block)+len(block)/8)
	for len(block) > 0 {
		r, n := utf8.DecodeRune(block)
		if r == utf8.RuneError && n == 1 {
			r = charmap.Windows1252.DecodeByte(block[0])
		}
		out = utf8.AppendRune(out, r)
		block = block[n:]
	}
	return out
}

// normaliseNewlines normalises line endings to "\n".
func (t *Text) normaliseNewlines(block []byte) []byte {
	if len(block) == 0 {
		return nil
	}
	if t.afterCR && block[0] == '\n' { // "\r\n" was split between blocks, and its "\r" has already become "\n"
		block = block[1:]
	}

	t.afterCR = len(block) > 0 && block[len(block)-1] == '\r'
	if bytes.IndexByte(block, '\r') < 0 {
		return block
	}
	block = bytes.ReplaceAll(block, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(block, []byte("\r"), []byte("\n"))
}
