package tabletext

import (
	"bufio"
	"io"
)

// ValidJSON replaces NaN and Infinity, which Python writes into JSON, with empty strings.
func ValidJSON(text io.Reader) io.Reader { return &nonFiniteFilter{in: bufio.NewReader(text)} }

// nonFiniteFilter is a reader that replaces NaN and Infinity, which Python writes although they are invalid JSON, with
// "". It preserves byte offsets.
type nonFiniteFilter struct {
	in              *bufio.Reader
	quoted, escaped bool // whether the reader is inside a string, and just after a backslash in it
	letters         int  // letters of NaN or Infinity seen so far
}

// Read implements io.Reader.
func (p *nonFiniteFilter) Read(b []byte) (int, error) {
	n, err := p.in.Read(b)
	for i, c := range b[:n] {
		switch {
		// Inside a string, only look for the closing quote. Outside, N or I starts NaN or Infinity. The word's first
		// two letters become quotes, and the other letters become spaces.
		case p.quoted:
			p.quoted = p.escaped || c != '"'
			p.escaped = !p.escaped && c == '\\'
		case c == '"':
			p.quoted = true
		case c == '-': // -"" would be invalid, so the sign of -Infinity becomes a space
			next := b[i+1 : n]
			if len(next) == 0 {
				next, _ = p.in.Peek(1) // an error ends the JSON anyway
			}
			if len(next) > 0 && next[0] == 'I' {
				b[i] = ' '
			}
		case p.letters == 0 && (c == 'N' || c == 'I'), p.letters == 1:
			b[i] = '"'
			p.letters++
		case p.letters > 1 && ((c >= 'a' && c <= 'z') || c == 'N'):
			b[i] = ' '
		default:
			p.letters = 0
		}
	}

	return n, err
}
