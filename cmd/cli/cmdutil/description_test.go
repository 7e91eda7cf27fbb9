package cmdutil

import (
	"strings"
	"testing"

	"hone/server/report/describe"
)

func TestASectionHasNoControlCharacters(t *testing.T) {
	const text = "a\x1b[2J\rb"
	d := describe.New("id", text)
	kinds := []describe.Kind{describe.Heading, describe.Paragraph, describe.Note, describe.Item, describe.Code}
	for _, kind := range kinds {
		d.Add(kind, text)
	}
	d.AddTable(text, text).AddRow(text)

	var out strings.Builder
	WriteSection(&out, d)
	if strings.ContainsAny(out.String(), "\x1b\r") {
		t.Errorf("%q", &out)
	}
}
