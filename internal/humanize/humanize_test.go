package humanize

import "testing"

func TestNumbers(t *testing.T) {
	for got, want := range map[string]string{
		Thousands(12345):     "12,345",
		Thousands(-123456):   "-123,456",
		Thousands(uint64(0)): "0",
		Percent(0):           "0.0%",
		Percent(.4567):       "45.7%",
		Percent(.0999999):    "10.0%",
		Percent(.04567):      "4.57%",
		Percent(.0000456):    "0.0046%",
		Size(1023):           "1023 bytes",
		Size(1 << 10):        "1.0 KiB",
		Size(5 << 29):        "2.5 GiB",
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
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
		if got := ShellWord(word); got != want {
			t.Errorf("%q is typed as %s, want %s", word, got, want)
		}
	}
}
