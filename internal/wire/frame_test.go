package wire

import (
	"errors"
	"strings"
	"testing"
)

func TestClipKeepsText(t *testing.T) {
	long := strings.Repeat("é", maxText)
	if got := Clip(long); len(got) > maxText || !strings.HasPrefix(long, got) || len(got)%2 != 0 {
		t.Errorf("%d bytes", len(got))
	}
	if _, err := Decode(Encode(Frame{Error: FaultOf(errors.New(long), false)})); err != nil {
		t.Error(err)
	}
}
