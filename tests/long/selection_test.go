package long

import "testing"

func TestSelection(t *testing.T) {
	for _, c := range []struct{ mode, arg, want string }{
		{"", "-test.v", "test.skip ^Test(A|B)$"},
		{"1", "-test.v", "test.run ^Test(A|B)$"},
		{"all", "-test.v", " "},
		{"", "-test.run=TestA", " "},
		{"1", "-test.skip=TestA", " "},
	} {
		if name, value := selection([]string{"A", "B"}, c.mode, []string{c.arg}); name+" "+value != c.want {
			t.Errorf("HONE_LONG=%s and %s give %s %s, want %q", c.mode, c.arg, name, value, c.want)
		}
	}
}
