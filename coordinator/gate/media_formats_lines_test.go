package gate

import (
	"strings"
	"testing"

	"hone/loop"
)

func TestRowsOfNumbersMustBeFiniteAndNetpbmImagesNotBlank(t *testing.T) {
	const header = "P5\n# grey\n4 4\n255\n"
	for _, c := range []struct{ name, content, want string }{
		{"labels.txt", "0 0.5 0.5 0.1 0.1\n0 -nan NaN 0.1 0.1\n", "has NaN values"},
		{"signal.csv", "t,volts\r\n1,inf\r\n", "has infinite values"},
		{"signal.csv", "t,info\n1,2\n", ""},
		{"caption.txt", "nan\nmy nan is 80\n", ""},
		{"right.pgm", header + strings.Repeat("\x00", 16), "is blank"},
		{"right.pgm", header + strings.Repeat("\x00", 15) + "\x09", ""},
	} {
		reading := readNatively(loop.Member{Ext: c.name, Bytes: []byte(c.content)})

		got := reading.Problem
		for _, finding := range reading.Findings {
			got += finding.Text
		}
		if got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.name, c.content, got, c.want)
		}
	}
}
