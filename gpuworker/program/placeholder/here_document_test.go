package placeholder

import (
	"strings"
	"testing"
)

func TestQuotesInAHereDocumentAreText(t *testing.T) {
	for line, want := range map[string]string{
		"cat <<END\npart = '{x}'\nEND":                       "part = 'a $b'\n",
		"cat <<END\npart = \"{x}\"\nEND\n":                   "part = \"a $b\"\n",
		"cat <<END\n# the scene's part\n{x}s\nEND\necho {x}": "# the scene's part\na $bs\na $b\n",
		"cat <<-END | cat\n\t'{x}' {{x}}\n\tEND":             "'a $b' {x}\n",
		"echo \"$(cat <<END\nit's {x}\nEND\n) {x}\"":         "it's a $b a $b\n",
		"cat <<END\n'$(printf '[%s]' {x} '{x}')' {x}\nEND":   "'[a $b][a $b]' a $b\n",
		"cat <<'END'\nit's {{x}}\nEND\necho {x}":             "it's {x}\na $b\n",
	} {
		got, err := execute(t, line, map[string]string{"x": "a $b"})

		if err != nil || got != want {
			t.Errorf("%q: got %q, %v; want %q", line, got, err, want)
		}
	}
}

func TestAValueThatAHereDocumentWouldChangeIsRefused(t *testing.T) {
	for line, want := range map[string]string{
		"cat <<'END'\n{x}\nEND":              "quoted delimiter",
		"cat <<\\END\n{x}\nEND":              "quoted delimiter",
		"python3 - <<END\nprint('{x}')\nEND": "would not stay text",
	} {
		_, err := Parse(line).Fill(map[string]string{"x": "it's"})

		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}
