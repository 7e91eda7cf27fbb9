package placeholder

import (
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// arguments runs printf with the given words, and returns its arguments, each in brackets.
func arguments(t rapid.TB, words, value string) string {
	script, err := Parse("printf '[%s]' " + words).Fill(map[string]string{"x": value})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("/bin/sh", "-c", script).CombinedOutput() //nolint:noctx // printf ends at once
	if err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

func TestValueIsTextInEveryKindOfQuotes(t *testing.T) {
	pieces := []string{" ", "'", `"`, `\`, "$HOME", "$(echo no)", "`echo no`", "*", ";", "\n", "{x}", "~", "é", "-n", "#"}
	rapid.Check(t, func(t *rapid.T) {
		value := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 4).Draw(t, "pieces"), "")
		got := arguments(t, `{x} "a {x}" 'b {x}' --c={x} \"{x} 'd\'{x} \'{x} "it's {x}"`, value)
		want := strings.ReplaceAll(`[V][a V][b V][--c=V]["V][d\V]['V][it's V]`, "V", value)
		if got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

func TestOtherBracesStay(t *testing.T) {
	got := arguments(t, `{{x}} '{"a":{"b":1}}' '{print $1}' '{}' "${unset_variable:-y}" '${x}' '{0}'`, "v")
	want := `[{x}][{"a":{"b":1}}][{print $1}][{}][y][${x}][{0}]`
	if got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPasses(t *testing.T) {
	for line, want := range map[string]bool{
		`render --out {dir}`:                     true,
		`render --out={dir}/a.png`:               true,
		`render "{dir}/a b.png"`:                 true,
		`render >'{dir}'/a.txt`:                  true,
		`render '--out={dir}'`:                   true,
		`render ${dir}`:                          false,
		`render {{dir}}`:                         false,
		`render --pattern {seed}.png`:            false,
		`python3 -c 'print(f"{dir}/a.png")'`:     false,
		`python3 -c "print(f'{dir}/image.png')"`: false,
	} {
		if got := Parse(line).Passes("dir"); got != want {
			t.Errorf("%s: got %v", line, got)
		}
	}
}

func TestUnknownPlaceholderListsTheKnownOnes(t *testing.T) {
	_, err := Parse("render {ligth}").Fill(map[string]string{"light": "low", "dir": "d"})
	if err == nil || !strings.Contains(err.Error(), "{ligth}") || !strings.Contains(err.Error(), "{dir}, {light}") {
		t.Error(err)
	}
}
