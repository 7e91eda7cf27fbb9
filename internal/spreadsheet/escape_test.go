package spreadsheet

import (
	"encoding/json"
	"os"
	"testing"

	"pgregory.net/rapid"
)

func TestOnlyFormulasAreEscaped(t *testing.T) {
	var cells struct{ Values, Formulas []string }
	content, _ := os.ReadFile("testdata/cells.json")
	if err := json.Unmarshal(content, &cells); err != nil {
		t.Fatal(err)
	}

	for _, value := range cells.Values {
		if Escape(value) != value || Unescape(value) != value {
			t.Errorf("the value %q is written as %q, and read as %q", value, Escape(value), Unescape(value))
		}
	}
	for _, formula := range cells.Formulas {
		if got := Escape(formula); got != "'"+formula {
			t.Errorf("the formula %q is written as %q", formula, got)
		}
	}
}

func TestUnescapeInvertsEscape(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`'{0,3}[-+=@\t\r]?[-+='(|!1aA. \n]{0,6}`).Draw(t, "text")
		if got := Unescape(Escape(text)); got != text {
			t.Fatalf("%q comes back as %q", text, got)
		}
	})
}
