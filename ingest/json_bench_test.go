package ingest

import (
	"bytes"
	"io"
	"strconv"
	"testing"

	"github.com/go-json-experiment/json/jsontext"
)

// BenchmarkScan compares the cursor with jsontext, the scanner of encoding/json/v2, on the rows of BenchmarkDecode.
// Both validate every token, locate every string and parse every number. jsontext runs without allocations: it reuses
// one decoder, reads the input in place, and neither checks for duplicate names nor unquotes strings.
func BenchmarkScan(b *testing.B) {
	var (
		decoder jsontext.Decoder
		input   bytes.Buffer
		options = jsontext.AllowDuplicateNames(true)
	)

	body := benchNDJSON()
	for _, c := range []struct {
		name string
		scan func(line []byte) error
	}{
		{"cursor", func(line []byte) error {
			c := scanner{data: line}
			if err := c.skip(0); err != nil {
				return err
			}
			return c.expectEnd()
		}},
		{"jsontext", func(line []byte) error {
			input = *bytes.NewBuffer(line)
			decoder.Reset(&input, options)
			for {
				var err error
				switch decoder.PeekKind() {
				case '"':
					_, err = decoder.ReadValue() // unlike a token, a value gives the bytes without allocating
				case '0':
					var number jsontext.Value
					if number, err = decoder.ReadValue(); err == nil {
						_, err = strconv.ParseFloat(string(number), 64)
					}
				default:
					_, err = decoder.ReadToken()
				}

				if err == io.EOF {
					return nil
				}
				if err != nil {
					return err
				}
			}
		}},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.SetBytes(int64(len(body)))
			b.ReportAllocs()
			for b.Loop() {
				for line := range bytes.Lines(body) {
					if err := c.scan(line); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
