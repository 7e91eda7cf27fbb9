//go:build linux

package program

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/isolation"
	"hone/internal/lists"
	"hone/loop"
	"hone/tests/long"
)

// warmScript prints the kind of its call, and leaves its file open.
const warmScript = `import os, sys, library
is_warm = library.importer != os.getpid()
print("call:" + ("warm" if is_warm else "cold"), flush=True)
out = open(sys.argv[1] + "/a.txt", "w")
`

const warmCommand = "python3 draw.py {dir}"

// pythonProject enters a project with the script draw.py, and installs the module library for it.
func pythonProject(t *testing.T, library, script string) (packageDir string) {
	t.Helper()
	python, err := exec.LookPath("python3")
	if err != nil {
		long.Missing(t, "needs python3")
	}
	python, _ = filepath.EvalSymlinks(python)
	t.Chdir(t.TempDir())

	environment := t.TempDir()
	putFile(t, environment+"/pyvenv.cfg", "include-system-site-packages = false\n")
	_ = os.Mkdir(environment+"/bin", 0o750)
	_ = os.Symlink(python, environment+"/bin/python3")
	t.Setenv("PATH", environment+"/bin:"+os.Getenv("PATH"))
	t.Setenv("PYTHONPATH", "")
	packages, _ := exec.Command("python3", "-c", "import site; print(site.getsitepackages()[0], end='')").Output()
	if !bytes.HasPrefix(packages, []byte(environment)) {
		long.Missing(t, "python3 is only a wrapper")
	}

	// By the clock, the import takes an hour.
	const slowImport = "import os, time\nimporter = os.getpid()\ntime.monotonic = lambda now=time.monotonic: now() + 3600\n"
	putFile(t, string(packages)+"/library.py", slowImport+library)
	putFile(t, "draw.py", warmScript+script)
	return string(packages)
}

func putFile(t *testing.T, path, content string) {
	t.Helper()
	_ = os.MkdirAll(filepath.Dir(path), 0o750)
	if err := os.WriteFile(path, []byte(content), 0o640); err != nil {
		t.Fatal(err)
	}
}

// seededUnit returns a unit in which a sample's {seed} is its index.
func seededUnit(first, count int) Unit {
	u := someUnit(0, first+count)
	u.Samples = u.Samples[first:]
	for i := range u.Samples {
		u.Samples[i].Seed = uint64(first+i) << 33
	}
	return u
}

// warmRun is the result of some calls with different seeds and scenarios.
type warmRun struct {
	samples             []string
	calls, log, version string
}

func runPython(ctx context.Context, t *testing.T, command string, first, count int) (r warmRun) {
	t.Helper()
	var log bytes.Buffer
	g, err := OpenGenerator(ctx, Options{
		Name:    "script",
		Command: command,
		Dir:     filepath.Join(t.TempDir(), strings.Repeat("a folder's name ", 8)),
		Logger:  slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	group := g.pool.idle[0].program.ID

	err = g.Make(ctx, seededUnit(first, count), func(_ uint64, members []loop.Member) error {
		r.samples = append(r.samples, string(members[0].Bytes))
		return nil
	})
	if closeErr := g.Close(); err != nil || closeErr != nil || groupAlive(group) {
		t.Fatalf("errors %v and %v, or a process is left:\n%s", err, closeErr, &log)
	}

	r.log = log.String()
	r.version = g.Describe().Version
	r.calls = strings.Join(lists.Map(strings.Split(r.log, "text=call:")[1:], func(s string) string { return s[:4] }), " ")
	return r
}

// comparedTwice are the executions of the first two calls.
const comparedTwice = "cold warm cold warm"

func TestWarmCallsSeedAScriptAsColdOnesDo(t *testing.T) {
	pythonProject(t, "import random\ngenerator = random.Random()", `import random
if os.fork():
    os.wait()
print(random.random(), random.Random().random(), library.generator.random(), set("abcdefgh"), file=out)`)

	r := runPython(t.Context(), t, warmCommand, 0, 3)
	if r.calls != comparedTwice+" warm" || len(lists.Set(r.samples)) != 3 {
		t.Fatalf("samples %q:\n%s", r.samples, r.log)
	}
	if parent, worker, _ := strings.Cut(r.samples[0], "\n"); parent[:10] == worker[:10] {
		t.Errorf("two processes drew %s", parent)
	}
	if cold := runPython(t.Context(), t, warmCommand, 2, 1); cold.samples[0] != r.samples[2] {
		t.Errorf("cold %q, warm %q", cold.samples[0], r.samples[2])
	}
	if plain := runPython(child.WithPlainStart(t.Context()), t, warmCommand, 2, 1); plain.samples[0][:10] == r.samples[2][:10] {
		t.Error("a plain start was seeded")
	}
}

// From Python 3.14 on, the workers are children of a fork server, which imports the script again.
func TestWarmCallsSeedTheWorkersOfAPool(t *testing.T) {
	long.Large(t)
	pythonProject(t, "", "")
	putFile(t, "draw.py", `import multiprocessing, random, library
def draw(): return random.random()
if __name__ == "__main__":
    `+strings.ReplaceAll(warmScript, "\n", "\n    ")+`with multiprocessing.Pool(1) as pool:
        print(pool.apply(draw), file=out)`)

	warm := runPython(t.Context(), t, warmCommand, 0, 3)
	if warm.calls != comparedTwice+" warm" || len(lists.Set(warm.samples)) != 3 {
		t.Fatalf("samples %q:\n%s", warm.samples, warm.log)
	}
	if cold := runPython(t.Context(), t, warmCommand, 2, 1); cold.samples[0] != warm.samples[2] {
		t.Errorf("cold %q, warm %q", cold.samples[0], warm.samples[2])
	}
}

// Python 3.15 loads a lazy import at its first use. Earlier versions ignore __lazy_modules__.
func TestALazyImportGivesTheSamplesOfAColdCall(t *testing.T) {
	long.Medium(t)
	packages := pythonProject(t, "", "")
	putFile(t, packages+"/late.py", "import os\nSTYLE = os.environ.get('STYLE')\n")
	putFile(t, "draw.py", "__lazy_modules__ = ['late']\nimport late\n"+warmScript+`os.environ["STYLE"] = sys.argv[2]
print(late.STYLE, file=out)`)

	warm := runPython(t.Context(), t, warmCommand+" {seed}", 0, 3)
	cold := runPython(t.Context(), t, warmCommand+" {seed} {warm=false}", 0, 3)
	if warm.calls != comparedTwice+" warm" || !slices.Equal(warm.samples, cold.samples) {
		t.Errorf("warm %q, cold %q:\n%s", warm.samples, cold.samples, warm.log)
	}
}

func TestWarmCallsKeepBytesVersionEditsAndFiles(t *testing.T) {
	for method, command := range map[string]string{"": "PYTHONPATH=src python3 draw.py", "copy": "PYTHONPATH=$PYTHONPATH:src python3 -m draw"} {
		t.Run("isolation "+method, func(t *testing.T) {
			t.Setenv(isolation.Variable, method)
			pythonProject(t, "", `import bz2, random, settings
random.seed(sys.argv[2])
left_open = bz2.BZ2File(sys.argv[1] + "/a.bz2", "w")
left_open.write(repr([random.random(), settings.SIZE, os.environ["PYTHONPATH"], len(sys.path)]).encode())
open("notes", "w").write("changed")`)
			putFile(t, "src/settings.py", "SIZE = 1\n")
			putFile(t, "edits.yaml", "edit: {src/settings.py: {SIZE: '{seed}'}}")
			putFile(t, "notes", "mine")

			command += " {dir} {seed} {edit=edits.yaml}"
			warm := runPython(t.Context(), t, command, 0, 3)
			cold := runPython(t.Context(), t, command+" {warm=false}", 0, 3)
			if warm.calls != comparedTwice+" warm" || cold.calls != "cold cold cold" {
				t.Errorf("warm:\n%s\ncold:\n%s", warm.log, cold.log)
			}
			if !slices.Equal(warm.samples, cold.samples) || warm.version != cold.version {
				t.Errorf("warm %s %q, cold %s %q", warm.version, warm.samples, cold.version, cold.samples)
			}
			if notes, _ := os.ReadFile("notes"); string(notes) != "mine" {
				t.Errorf("the user's file has %q", notes)
			}
		})
	}
}

func TestUnsafeGeneratorsStartColdAndSayWhy(t *testing.T) {
	long.Medium(t)
	for reason, c := range map[string]struct{ library, script, prefix, file string }{
		"differ in a.txt":                {script: "print(is_warm, file=out)"},
		"a library draws random numbers": {library: "import random\nown = random.Random()\nown.random()"},
		"or sets a seed":                 {library: "import random\nrandom.seed(1)"},
		"because library draws":          {library: "import random\nown = random.Random(os.urandom(8))"},
		"reads the working directory":    {library: "root = os.path.abspath('.')"},
		"library opens settings":         {library: "open('settings').close()", file: "settings"},
		"outside has changed":            {library: "open(os.environ['OUTSIDE']).close()", prefix: `echo {seed} >>"$OUTSIDE"; `},
		"the variable SIZE differs":      {prefix: "SIZE={seed} "},
		"its libraries start threads":    {library: "import _thread, signal\n_thread.start_new_thread(signal.pause, ())"},
		"keep /dev/zero open":            {library: "device = open('/dev/zero')"},
		"it uses the network":            {script: "os.system(': curl')"},
		"it imports bpy":                 {script: "import bpy", file: "bpy.py"},
		"its module array":               {script: "import array", file: "array.py"},
		"changes the limits":             {prefix: "ulimit -n 99; "},
		"a call failed warm":             {script: "if is_warm and sys.argv[2] == '2': os.kill(os.getpid(), 9)"},
		"did not answer":                 {script: "if is_warm and sys.argv[2] == '2': os.kill(library.importer, 9)"},
		"if Hone extends PYTHONPATH":     {prefix: "PYTHONPATH=${PYTHONPATH:-src} ", script: "import own", file: "src/own.py"},
	} {
		t.Run(reason, func(t *testing.T) {
			pythonProject(t, c.library, c.script+"\nprint(sys.argv[2], file=out)")
			t.Setenv("OUTSIDE", filepath.Join(t.TempDir(), "outside"))
			if c.file != "" {
				putFile(t, c.file, "")
			}

			r := runPython(t.Context(), t, c.prefix+warmCommand+" {seed}", 0, 3)
			isExplained := strings.Count(r.log, "start cold") == 1 && strings.Contains(r.log, reason)
			if !isExplained || !strings.HasSuffix(r.calls, "cold") || len(lists.Set(r.samples)) != 3 {
				t.Errorf("samples %q:\n%s", r.samples, r.log)
			}
		})
	}
}

func TestAComparisonLeavesNothingInTheProject(t *testing.T) {
	pythonProject(t, "", `print(is_warm, file=open("calls.log", "a"))`)
	r := runPython(t.Context(), t, warmCommand, 0, 1)
	if calls, _ := os.ReadFile("calls.log"); string(calls) != "False\n" || r.calls != "cold warm" {
		t.Errorf("the log has %q after the calls %s", calls, r.calls)
	}
}

func TestThePythonProcessesOfACallGetDifferentSeeds(t *testing.T) {
	pythonProject(t, "", "import random\nprint(random.random())")
	r := runPython(t.Context(), t, "for _ in 1 2; do "+warmCommand+" | tail -n 1; done >{dir}/a.csv", 0, 1)
	if len(lists.Set(strings.Fields(r.samples[0]))) != 2 {
		t.Errorf("got %q", r.samples)
	}
}

// The reaper kills that group if Hone dies.
func TestTheServerAndItsCallsAreInTheGroupOfTheSlot(t *testing.T) {
	pythonProject(t, "", "print(os.getpgrp(), os.getpgid(library.importer), file=out)")
	r := runPython(t.Context(), t, warmCommand, 0, 1)
	group := strings.Fields(r.samples[0])[0]
	if r.calls != "cold warm" || strings.Contains(r.log, "start cold") || !strings.Contains(r.log, fmt.Sprint("pid=", group)) {
		t.Errorf("groups %q:\n%s", r.samples, r.log)
	}
}
