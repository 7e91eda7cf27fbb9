package wire

import (
	"errors"
	"strings"
	"testing"
)

func TestClipKeepsText(t *testing.T) {
	for text, want := range map[string]string{
		"short":                            "short",
		"caf\xe9 in Latin-1":               "caf\uFFFD in Latin-1",
		strings.Repeat("字", maxText):       strings.Repeat("字", maxText/3),
		"a" + strings.Repeat("é", maxText): "a" + strings.Repeat("é", (maxText-1)/2),
		strings.Repeat("a\xff", maxText/2): strings.Repeat("a\uFFFD", maxText/4),
	} {
		if got := Clip(text); got != want {
			t.Errorf("%.20q: %.20q of %d bytes, want %d bytes", text, got, len(got), len(want))
		}
		if _, err := Decode(Encode(Frame{Error: FaultOf(errors.New(text), false)})); err != nil {
			t.Errorf("%.20q: %v", text, err)
		}
	}
}
