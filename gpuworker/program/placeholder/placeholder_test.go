package placeholder

import (
	"os/exec"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"hone/api/spec"
)

// execute fills a command, and returns its output.
func execute(t rapid.TB, line string, values map[string]string) (string, error) {
	script, err := Parse(line).Fill(values)
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("/bin/sh", "-ec", script).CombinedOutput() //nolint:noctx // the commands end at once
	return string(out), err
}

// arguments runs printf with the given words, and returns its arguments, each in brackets.
func arguments(t rapid.TB, words, value string) string {
	out, err := execute(t, "printf '[%s]' "+words, map[string]string{"x": value})
	if err != nil {
		t.Fatalf("%s: %v: %s", words, err, out)
	}
	return out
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
		`sh -c "render {dir}"`:                   true,
		`submit "render {dir}"`:                  true,
		`python3 -c "save('{dir}/a.png')"`:       true,
		`node -e 'const {dir} = unit'`:           false,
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

func TestValueIsTextInNestedShells(t *testing.T) {
	// Like the real programs, these join or pick their arguments, and give them to a shell.
	const launchers = `ssh() { shift; sh -c "$*"; }; sbatch() { sh -c "${1#--wrap=}"; }; `
	lines := []string{
		`sh -c "printf '[%s]' {x} 'a {x}' \"b {x}\""`,
		`timeout 9 /bin/sh -e -c 'printf "[%s]" {x} "a {x}" b\ {x}'`,
		`ssh node printf "'[%s]'" {x} "'a {x}'" '"b {x}"'`,
		`ssh node "cd . && sh -c 'printf \"[%s]\" {x} \"a {x}\" b\\ {x}'"`,
		`sh -ce "cd ${HOME:?} && printf '[%s]' {x} 'a {x}' \"b {x}\""`,
		`eval printf "'[%s]'" {x} "'a {x}'" '"b {x}"'`,
		`sbatch --wrap="printf '[%s]' {x} 'a {x}' \"b {x}\""`,
	}
	pieces := []string{" ", "'", `"`, `\`, "$HOME", "$(echo no)", "`echo no`", "*", ";", "\n", "{x}", "~", "é", "#"}

	rapid.Check(t, func(t *rapid.T) {
		line := rapid.SampledFrom(lines).Draw(t, "line")
		value := strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 4).Draw(t, "pieces"), "")

		got, err := execute(t, launchers+line, map[string]string{"x": value})

		if want := strings.ReplaceAll("[V][a V][b V]", "V", value); got != want || err != nil {
			t.Fatalf("got %s, %v; want %s", got, err, want)
		}
	})
}

func TestOrdinaryArgumentsAreNotTakenForCode(t *testing.T) {
	for _, line := range []string{
		`./render.sh -c {x}`,
		`render --wrap {x} --expr {x} --eval {x}/val`,
		`awk -v name={x} 'BEGIN { print name }'`,
		`bash -c "cat <(date)" {x}`,
		`awk -v "name=a {x}" 'BEGIN {depth=0}'`,
		`draw prompt="{x} on a child's desk"`,
		`draw prompt="a child's {x} on a man's desk"`,
		`draw "the graph of f'(t) in {x}"`,
		`echo "drawing {x} into {dir}" | tee log`,
		`draw {x} "--out={dir}/a {x}.png"`,
		`draw --protocol ssh --colour {x}`,
	} {
		script, err := Parse(line).Fill(map[string]string{"x": "dark red", "dir": "d"})

		if err != nil || !strings.HasPrefix(script, "hone_0='dark red'; ") {
			t.Errorf("%s: got %s, %v", line, script, err)
		}
	}
}

func TestValueThatWouldChangeOtherCodeIsRefused(t *testing.T) {
	for _, c := range []struct{ line, safe, unsafe string }{
		{`python3 -c "draw('{x}')"`, "red car", "it's"},
		{`python3 -u -c 'draw({x})'`, "-0.5", "1); stop("},
		{`blender -b --python-expr "draw('{x}')"`, "Größe 1", `a\`},
		{`train 'data.name="{x}"'`, "a, b (c)", "${oc.env:HOME}"},
		{`submit "render --out {dir} --name {x}"`, "car", "red car"},
		{`sh -c 'echo "$(echo {x})"'`, "car", "a; b"},
		{`sh -c 'draw "{x}" $(date)'`, "a child's toy", "$HOME"},
		{`sh -c 'sh -c "draw {x}" $(date)'`, "car", "a; b"},
		{`draw 'prompt="a photo of {x}"'`, `a child's $5 \frac{a}{b}`, `a 5" nail`},
		{`draw "names=['a', '{x}']"`, `a 5" nail`, "it's"},
		{`python3 -c 'draw("{x}")'`, "it's {$5}", `5"`},
		{`python3 -c 'draw(f"a {x}")'`, "it's", "{a}"},
		{`python3 -c "draw('''{x}''')"`, "it's", "boys'"},
		{`python3 -c "loads('[\"{x}\"]')"`, "red car", `5"`},
		{`python3 -c 'draw(size={x})'`, "(640, 480)", "1), (2"},
		{`perl -e 'print "{x}"'`, "it's", "$5"},
		{`echo "draw {dir} {x}" | sh`, "car", "red car"},
	} {
		if _, err := Parse(c.line).Fill(map[string]string{"x": c.safe, "dir": "d"}); err != nil {
			t.Errorf("%s: %v", c.line, err)
		}

		_, err := Parse(c.line).Fill(map[string]string{"x": c.unsafe, "dir": "d"})
		if err == nil || !strings.Contains(err.Error(), "{x} is inside quotes") {
			t.Errorf("%s with %q: got %v", c.line, c.unsafe, err)
		}
	}
}

func TestPathInACommandSubstitutionIsAnArgument(t *testing.T) {
	for line, want := range map[string]string{
		`echo $(basename {data} | cat)`:         "it's here\n",
		`echo "named $(basename {data} | cat)"`: "named it's here\n",
		`echo name="$(basename "{data}")"`:      "name=it's here\n",
	} {
		if got, err := execute(t, line, map[string]string{"data": "/a b/it's here"}); got != want {
			t.Errorf("%s: got %q, %v", line, got, err)
		}
	}
}

func TestConditionalTextIsOmittedWhileTheValueIsOff(t *testing.T) {
	for value, want := range map[string]string{
		"true":    "[--on][--size][true][end]",
		"a b":     "[--on][--size][a b][end]",
		"0":       "[--size][0][end]",
		"":        "[end]",
		"False":   "[end]",
		"no":      "[end]",
		"off":     "[end]",
		"none":    "[end]",
		"nothing": "[--on][--size][nothing][end]",
	} {
		if got := arguments(t, "{x?--on} {x?--size {x}} end", value); got != want {
			t.Errorf("%q: got %s, want %s", value, got, want)
		}
	}
}

func TestMisspelledSwitchIsAnError(t *testing.T) {
	_, err := Parse("render {shadwo?--shadow}").Fill(map[string]string{"shadow": "on"})
	if err == nil || !strings.Contains(err.Error(), "{shadwo}") {
		t.Error(err)
	}
}

func TestFailureBeforeAPipeFailsTheCommand(t *testing.T) {
	for line, wantFailure := range map[string]bool{
		`false | cat`: true,
		`echo y | sh -c 'exit 3' 2>&1 | cat; true`:       true,
		`(echo a; false) | cat && true`:                  true,
		`if true; then false | cat; fi`:                  true,
		`exec false | cat`:                               true,
		`false | cat || exit 1`:                          true,
		"sh <<END | cat\nexit 4\nEND":                    true,
		`sh -c 'echo a; exit 1' | head -n 3`:             true,
		`sh -c 'yes; kill -9 $$' | head -n 1`:            true,
		`sh -c 'seq 5; exit 1' crashes.py | head -n 1`:   true,
		`sh -c 'echo a; sleep .1; exit 1' | grep -m 1 a`: true,
		`yes | sh -c 'exit 2' | cat`:                     true,
		`diff missing /dev/null | cat`:                   true,
		`echo a | diff - /dev/null | cat`:                false,
		`sh -c 'yes; exit 120' lines.py | head -n 1`:     false,
		`sh -c 'yes; exit 1' 2>&1 | cat | sed 3q`:        false,
		`true | cat`:                                false,
		`yes | head -n 1`:                           false,
		`echo a | grep b | cat`:                     false,
		`false | cat || true`:                       false,
		`if false | cat; then true; fi`:             false,
		`echo "$(false | cat)" 'quoted | false'`:    false,
		"cat <<END | cat\nhere\nEND\necho | cat -n": false,
	} {
		if out, err := execute(t, line, nil); (err != nil) != wantFailure {
			t.Errorf("%s: got %v: %s", line, err, out)
		}
	}
}

func TestPipeInANestedShellIsReported(t *testing.T) {
	for line, want := range map[string]bool{
		`sh -c "train | tee log"`:               true,
		`ssh node 'train 2>&1 | tee log'`:       true,
		`bash -o pipefail -c "train | tee log"`: false,
		`sh -c "train" | tee log`:               false,
	} {
		if got := HidesFailures(line); got != want {
			t.Errorf("%s: got %v", line, got)
		}
	}
}

func TestCheckSpace(t *testing.T) {
	space, err := spec.ParseSpace([]byte(`
name: s
factors:
  - {name: light, levels: [low, day]}
  - {name: glove, levels: [bare, "it's on"]}
  - {name: size, range: [1, 2], when: {glove: bare}}
derived: [{name: visible, rules: [{when: {light: low}, level: "no"}], otherwise: "yes"}]
`))
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct{ line, want string }{
		"a factor may act through others":  {`render {dir} {visible?--lit} {size}`, ""},
		"a table has all factors":          {`render {scenarios}`, ""},
		"unused factors are named":         {`render {dir} {glove}`, "does not depend on light, size."},
		"a switch may be always on":        {`render {dir} {size} {light?--dark}`, "does not depend on light."},
		"an inner shell splits no level":   {`sh -c 'render {dir} {light} {glove} "{size}"'`, `"it's on" of {glove} as one argument`},
		"an inner shell omits no argument": {`sh -c 'render {dir} {light} {size}'`, `"" of {size} as one argument`},
		"an inner shell splits a variable": {`sh -c 'v={glove}; render {dir} {light} $v "{size}"'`, ""},
		"every level must stay text":       {`python3 -c "draw('{dir}', '{glove}')"`, `"it's on" would not stay text`},
	} {
		got, err := Parse(c.line).CheckSpace(&space, "d")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestCodeInQuotesIsNoFileMapping(t *testing.T) {
	c := Parse(`awk 'BEGIN {depth=0.5}' {mask=ids}; sh -c "draw {image=a.png}"`)

	if c.line != `awk 'BEGIN {depth=0.5}'; sh -c "draw"` || len(c.Files) != 2 {
		t.Errorf("got %+v", c)
	}
}
