package wire

import (
	"errors"
	"fmt"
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

func TestEveryPermittedGeneratorMayDeclareOutputs(t *testing.T) {
	for count, wantProblem := range map[int]string{maxGenerators: "", maxGenerators + 1: "1 to 256 are allowed"} {
		hello := Hello{Name: "box", Process: "p", Instance: strings.Repeat("a", 26), Slots: 1, Outputs: map[string][]string{}}
		for i := range count {
			name := fmt.Sprint("g", i)
			hello.Generators = append(hello.Generators, Generator{Name: name, Version: "1"})
			hello.Outputs[name] = []string{"image.png"}
		}

		frame, err := Decode(Encode(Frame{Hello: &hello}))
		if err == nil {
			_, err = frame.Hello.Parse()
		}
		if (err == nil) != (wantProblem == "") || !strings.Contains(fmt.Sprint(err), wantProblem) {
			t.Errorf("%d generators: got %v, want %q", count, err, wantProblem)
		}
	}
}
