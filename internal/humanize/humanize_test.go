package humanize

import (
	"strings"
	"testing"
)

func TestWords(t *testing.T) {
	for _, c := range [][2]string{
		{Plural(1, "copy"), "copy"},
		{Plural(0, "copy"), "copies"},
		{Plural(1.5, "day"), "days"},
		{Optional(" by %s", "ann"), " by ann"},
		{Optional(" in round %d", 0), ""},
		{strings.Join(Abbreviate([]string{"a", "b"}, 2), ", "), "a, b"},
		{strings.Join(Abbreviate([]string{"a", "b", "c"}, 1), ", "), "a, and 2 more"},
		{Clip("añb", 2), "a"},
		{Clip("añb", 9), "añb"},
		{UTC("2026-03-01T01:30:00.5+02:00"), "2026-02-28 23:30:00Z"},
		{UTC(""), ""},
		{Edge(1e6), "1000000"},
		{Edge(1e-7), "1e-07"},
	} {
		if c[0] != c[1] {
			t.Errorf("%q, want %q", c[0], c[1])
		}
	}
}

func TestParseShare(t *testing.T) {
	for text, want := range map[string]float64{"25%": .25, " 25 % ": .25, ".25": .25, "": 0, "%": 0, "a quarter": 0} {
		if got, err := ParseShare(text); got != want || (err != nil) != (want == 0) {
			t.Errorf("%q: %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestNumbers(t *testing.T) {
	for got, want := range map[string]string{
		Thousands(12345):     "12,345",
		Thousands(-123456):   "-123,456",
		Thousands(uint64(0)): "0",
		Percent(0):           "0.0%",
		Percent(.9996):       "99.9%",
		Percent(1 - 1e-15):   "100.0%",
		Percent(.4567):       "45.7%",
		Percent(.0999999):    "10.0%",
		Percent(.04567):      "4.57%",
		Percent(.0000456):    "0.0046%",
		Size(1023):           "1023 bytes",
		Size(1 << 10):        "1.00 KiB",
		Size(5 << 29):        "2.50 GiB",
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestTruncateKeepsWholeCharacters(t *testing.T) {
	for text, want := range map[string]string{"four": "four", "fives": "five...", "字字": "字..."} {
		if got := Truncate(text, 4, "..."); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestPrintable(t *testing.T) {
	if got := Printable("a\tb\n\x1b[31mc\x7f\u009bd 🙂"); got != "a b [31mcd 🙂" {
		t.Errorf("%q", got)
	}
}

func TestShellWord(t *testing.T) {
	for word, want := range map[string]string{"a/b-1.csv": "a/b-1.csv", "field 1.csv": "'field 1.csv'", "it's": `'it'\''s'`, "": "''"} {
		if got := ShellQuote(word); got != want {
			t.Errorf("%q is typed as %s, want %s", word, got, want)
		}
	}
}
