package usertext

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

const table = "example,label\r\n1.png,nut\r\n2.png,pièce\r\n3.png,5 µm at 20 °C for 3 €\r\n"

func encode(t *testing.T, e encoding.Encoding, text string) []byte {
	t.Helper()
	content, err := e.NewEncoder().Bytes([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func TestUnicodeIsReadAsItWasWritten(t *testing.T) {
	for name, e := range map[string]encoding.Encoding{
		"R and pandas":                     unicode.UTF8,
		"Excel's CSV UTF-8":                unicode.UTF8BOM,
		"PowerShell, Excel's Unicode text": unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"Java":                             unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		for _, want := range []string{table, "", "a", "a replaced \uFFFD", strings.Repeat("a,b\n", 50_000) + "é"} {
			content := encode(t, e, want)
			if got, err := Decode(content); err != nil || string(got) != want {
				t.Errorf("%s: Decode gives %.80q, %v", name, got, err)
			}
			got, err := io.ReadAll(NewReader(iotest.HalfReader(bytes.NewReader(content))))
			if err != nil || string(got) != want {
				t.Errorf("%s: NewReader gives %.80q, %v", name, got, err)
			}
		}
	}
}

func TestOtherEncodingsAreRefusedWithTheLineAndTheRemedy(t *testing.T) {
	unmarked := unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	for name, c := range map[string]struct {
		content []byte
		line    string
	}{
		"Excel's default CSV":      {encode(t, charmap.Windows1252, table), "line 3 "},
		"one accent, at the end":   {[]byte(strings.Repeat("a,b\n", 50_000) + "caf\xe9"), "line 50001 "},
		"UTF-16 without a mark":    {encode(t, unmarked, "a,b\n"), "line 1 "},
		"UTF-16 appended to UTF-8": {append([]byte("a,b\n"), encode(t, unmarked, "1,2\n")...), "line 2 "},
		"Latin-1 after a mark":     {[]byte("\ufeffa\n\xe9\n"), "line 2 "},
	} {
		_, whole := Decode(c.content)
		reader := NewReader(bytes.NewReader(c.content))
		_, streamed := io.ReadAll(reader)
		_, again := reader.Read(make([]byte, 1))
		for _, err := range []error{whole, streamed, again} {
			if !errors.Is(err, ErrEncoding) || !strings.HasPrefix(err.Error(), c.line) {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestARefusedTextStillShowsItsFormat(t *testing.T) {
	if got, _ := Decode([]byte("\ufeff{\"caf\xe9\": 1}")); string(got) != "{\"caf\xe9\": 1}" {
		t.Errorf("got %q", got)
	}
}
