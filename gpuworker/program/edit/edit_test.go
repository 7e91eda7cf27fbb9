package edit

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// load writes a project into a new working directory, and loads its edits.
func load(t *testing.T, edits string, files map[string]string) (*Set, error) {
	t.Helper()
	project := filepath.Join(t.TempDir(), "project")
	files["hone.yaml"] = "edit: " + edits
	for name, content := range files {
		path := filepath.Join(project, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(project)
	return Load("", "hone.yaml")
}

var values = map[string]any{
	"blur": 0.00001, "size": 12.0, "word": "it's \"é\"\n", "no": "no", "code": "007", "plain": "a b", "absent": nil,
}

func TestAnEditChangesOnlyItsValue(t *testing.T) {
	for name, c := range map[string]struct{ file, before, edits, after string }{
		"JSON keeps its layout and large numbers": {
			"a.json", "\uFEFF{\"id\": 12345678901234567890,\r\n \"a.b\": [1, {\"c\": \"#}\"}]}",
			`{a.b.1.c: "{word}", a.b.0: "{blur}"}`,
			"\uFEFF{\"id\": 12345678901234567890,\r\n \"a.b\": [0.00001, {\"c\": \"it's \\\"é\\\"\\n\"}]}",
		},
		"a level is text, unless it replaces a number or a boolean": {
			"a.json", `{"s": "", "t": "", "n": [1], "b": true}`,
			`{s: "{code}", t: "{no}", n: ["{code}"], b: "{no}"}`,
			`{"s": "007", "t": "no", "n": [7], "b": false}`,
		},
		"a placeholder within text gives text, and one without quotes is understood": {
			"a.json", `{"a": 1, "b": 2, "c": ""}`,
			`{a: "{size}px", b: {size}, c: "${home}/{{size}}"}`,
			`{"a": "12px", "b": 12, "c": "${home}/{size}"}`,
		},
		"an absent factor leaves the value": {"a.json", `{"a": 1}`, `{a: "{absent}"}`, `{"a": 1}`},
		"TOML has tables, arrays of tables and inline tables": {
			"a.toml", "path = 'C:\\'\n[[step]]\nk = 1\n[[step]] # blur\nk = 2 # old\n[step.\"x y\"]\nr = {low = 1, high = [\n 2, # ]\n 3]}\n",
			`{step.1.k: "{size}", step.1.x y.r.high.1: "{blur}"}`,
			"path = 'C:\\'\n[[step]]\nk = 1\n[[step]] # blur\nk = 12 # old\n[step.\"x y\"]\nr = {low = 1, high = [\n 2, # ]\n 0.00001]}\n",
		},
		"INI has sections and continued lines": {
			"a.ini", "top=1\r\n[a]\r\nk = 1\r\n[b]\r\n; k = 0\r\nk: x\r\n  y\r\nz = 3\r\n",
			`{top: "{size}", b.k: "{plain}"}`,
			"top=12\r\n[a]\r\nk = 1\r\n[b]\r\n; k = 0\r\nk: a b\r\nz = 3\r\n",
		},
		"Python has constants among other statements": {
			"a.py", "\"\"\"\nA = 0\n\"\"\"\nA: str = (\n  'x'  # :)\n); B = False\ndef f():\n    A = 2\nR = (1, 2)\nD = {'k': [1]}\n",
			`{A: "{word}", B: "{no}", R: ["{size}"], D.k.0: "{size}"}`,
			"\"\"\"\nA = 0\n\"\"\"\nA: str = \"it's \\\"\\u00e9\\\"\\n\"; B = False\ndef f():\n    A = 2\nR = (12,)\nD = {'k': [12]}\n",
		},
		"Python has names in functions, classes and blocks": {
			"a.py", "a = 0\nclass C:\n  def f(self, n: int = 3):\n# note\n    a = uniform(1, 2)\n    self.b, c = 1, 2\nif a:\n  d = 1\n",
			`{C.f.a: "{size}", C.f.n: 4, C.f.self.b: 5, d: 6}`,
			"a = 0\nclass C:\n  def f(self, n: int = 4):\n# note\n    a = 12\n    self.b, c = 5, 2\nif a:\n  d = 6\n",
		},
		"Python calls are named as the unedited file has them": {
			"a.py", "def f():\n  g('r(1, 2)', r(1, 2), r(1, 2) ** 2, r(1, 2))\nmake(9, to='x')\nwhile i < 9:\n  h(\n n=1)\n",
			`{"f.r(1, 2)#1": 7, "f.r(1, 2)#2": -8, "make(9, to='x').0": 1, "make(9, to='x').to": y, while i <: 2, h(...).n: 3}`,
			"def f():\n  g('r(1, 2)', 7, (-8) ** 2, r(1, 2))\nmake(1, to=\"y\")\nwhile i < 2:\n  h(\n n=3)\n",
		},
		"a Python edit may continue an earlier one": {"a.py", "A = None", `{A: [1, 2], A.1: 3}`, "A = [1, 3]"},
		"YAML keeps the spelling of other scalars": {
			"a.yaml", "upper: no\nfloor: 1.0e-05\nword: x\nsize: !!python/tuple [1, 2]\n",
			`{word: "{no}", size.0: "{blur}"}`,
			"upper: no\nfloor: 1.0e-05\nword: \"no\"\nsize: !!python/tuple [0.00001, 2]\n",
		},
		"an edit behind a YAML alias or merge key leaves the original": {
			"a.yml", "a: &a {k: 1}\nb: *a\nc: {<<: *a}\nd: {<<: *a}\n",
			`{b.k: 2, c.k: 3}`,
			"a: &a {k: 1}\nb: {k: 2}\nc: {k: 3}\nd: {<<: *a}\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			set, err := load(t, "{"+c.file+": "+c.edits+"}", map[string]string{c.file: c.before})
			if err != nil {
				t.Fatal(err)
			}

			got, err := set.files[0].edited(values)

			if err != nil || string(got) != c.after {
				t.Errorf("got %q, %v\nwant %q", got, err, c.after)
			}
		})
	}
}

func TestAnEditThatCannotWorkIsRefusedWithItsCause(t *testing.T) {
	files := map[string]string{
		"a.yaml": "blur: {sigma: 1}", "a.py": "A = 1\nA = 2\nB = C = 3\ndef f():\n    D = g(4)\nE = 1\nif A:\n\n  E = 2\n", "a.json": "{", "a.xml": "",
	}
	for edits, want := range map[string]string{
		`{a.yaml: {blur.simga: 1}}`:     "has no simga; it has sigma there",
		`{a.yaml: {blur.sigma.0: 1}}`:   "has no 0",
		`{a.py: {A: 1}}`:                "several times",
		`{a.py: {E: 1}}`:                "several times",
		`{a.py: {B: 1}}`:                "another name too",
		`{a.py: {D: 1}}`:                "has no D",
		`{a.py: {f.d: 1}}`:              "it has f.D there",
		`{a.py: {f.D: 1, f.g(4).0: 1}}`: "replace the same code",
		`{a.json: {a: 1}}`:              "not valid JSON",
		`{a.xml: {a: 1}}`:               "only these files",
		`{b.yaml: {a: 1}}`:              "no such file",
		`{../a.yaml: {a: 1}}`:           "outside the project",
		`[a.yaml]`:                      "write FILE: {KEY: VALUE}",
	} {
		if _, err := load(t, edits, files); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", edits, err, want)
		}
	}
}

func TestEveryListedValueCanBeEdited(t *testing.T) {
	for file, text := range map[string]string{
		"a.py":   "def f(blur): pass\nf((1, 2))\nx = g().h(3)\nx = {k: 1 for k in y}\nz = {1, 2}\n",
		"a.yaml": "a: &a {blur: [1, 2]}\nb: *a\n",
		"a.json": `{"a": [{"blur": [1, 2]}]}`,
		"a.toml": "[a]\nblur = [1, 2]\n",
		"a.ini":  "[a]\nblur = [1, 2]\n",
	} {
		load(t, "{}", map[string]string{file: text})

		hasRange := false
		for _, v := range Values(file) {
			hasRange = hasRange || (v.Name == "blur" && strings.Join(v.Items, " ") == "1 2")
			if _, err := languages[filepath.Ext(file)](text, v.Key, func(kind) any { return true }); err != nil {
				t.Errorf("%s: %s: %v", file, v.Key, err)
			}
		}
		if !hasRange {
			t.Errorf("%s: blur is not among %+v", file, Values(file))
		}
	}
}

func TestALevelThatAnINIFileCannotHoldIsRefused(t *testing.T) {
	set, err := load(t, `{a.ini: {k: "{level}"}}`, map[string]string{"a.ini": "k = 1\n"})
	if err != nil {
		t.Fatal(err)
	}

	for _, level := range []string{"a\nb = 1", "50%", "a ; b", " a"} {
		if got, err := set.files[0].edited(map[string]any{"level": level}); err == nil {
			t.Errorf("%q gives %q", level, got)
		}
	}
}
