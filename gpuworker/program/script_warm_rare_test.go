//go:build linux

package program

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/warm"
	"hone/tests/long"
)

// rareCall is an action that only one call of a script takes, after the two that are compared.
type rareCall struct{ name, code string }

// branches returns code that takes each action at its own seed.
func branches(calls []rareCall) string {
	var code strings.Builder
	for i, c := range calls {
		fmt.Fprintf(&code, "if sys.argv[2] == '%d':\n    %s\n", 2+i, strings.ReplaceAll(c.code, "\n", "\n    "))
	}
	return code.String()
}

// maxUnaudited calls follow the compared ones without an audit.
const maxUnaudited = 7

// wantColdBytes runs the rare calls and a last, common one, both warm and cold. It returns the warm run.
func wantColdBytes(t *testing.T, calls []rareCall) warmRun {
	t.Helper()
	got := runPython(t.Context(), t, warmCommand+" {seed}", 0, len(calls)+3)
	want := runPython(child.WithColdStart(t.Context()), t, warmCommand+" {seed}", 2, len(calls))
	for i, c := range calls {
		if got.samples[2+i] != want.samples[i] {
			t.Errorf("%s: warm %q, cold %q", c.name, got.samples[2+i], want.samples[i])
		}
	}
	return got
}

func TestACallThatCouldAffectItsLibrariesStartsColdC45(t *testing.T) {
	long.Large(t)
	const library = `import math, random, sys
options = getattr(sys.modules.get("options"), "values", None)
seen = repr([os.getenv("LIGHT"), math.pi, os.path.exists("flag"), "--night" in sys.argv, options, "src" in sys.path])`

	for calls := range slices.Chunk([]rareCall{
		{"a variable", "os.environ['LIGHT'] = 'night'"},
		{"a default of a variable", "os.environ.setdefault('LIGHT', 'night')"},
		{"putenv", "os.putenv('LIGHT', 'night')"},
		{"an argument", "sys.argv.append('--night')"},
		{"an operator in place", "words = sys.argv\nwords += ['--night']"},
		{"the working directory", "os.chdir('/')"},
		{"the search path", "sys.path.append('src')"},
		{"a new file", "pathlib.Path(sys.argv[1], 'b.txt').write_text('b')"},
		{"a seed", "random.seed(1)"},
		{"a patch", "math.pi = 3"},
		{"a library's setting", "import options\noptions.values['light'] = 'night'"},
		{"a library's function", "import options\noptions.choose('night')"},
		{"another order", "import library"},
		{"an omitted library", "needs_options = False"},
	}, maxUnaudited) {
		t.Run(calls[0].name, func(t *testing.T) {
			packages := pythonProject(t, library, "")
			putFile(t, packages+"/options.py", "values = {}\ndef choose(light): values.update(light=light)")
			putFile(t, "draw.py", "import math, os, pathlib, random, sys\nneeds_options = True\n"+branches(calls)+
				"if needs_options: import options\n"+warmScript+"print(library.seen, random.random(), file=out)")

			r := wantColdBytes(t, calls)
			if r.calls != comparedTwice+strings.Repeat(" cold", len(calls))+" warm" || strings.Count(r.log, "start cold") != 1 {
				t.Errorf("calls %s:\n%s", r.calls, r.log)
			}
		})
	}
}

func TestACallStartsColdIfALibraryWouldReadSomethingElse(t *testing.T) {
	long.Medium(t)
	for name, c := range map[string]struct{ library, prefix string }{
		"an argument": {"import sys\nis_rare = '2' in sys.argv", ""},
		"a variable":  {"is_rare = 'RARE' in os.environ", "[ {seed} != 2 ] || export RARE=1; "},
		"a file":      {"is_rare = os.path.exists('rare')", "[ {seed} != 2 ] || touch rare; "},
		"a module":    {"import importlib.util as u\nis_rare = bool(u.find_spec('rare'))", "[ {seed} != 2 ] || touch rare.py; "},
	} {
		t.Run(name, func(t *testing.T) {
			pythonProject(t, c.library, "out.write(str(library.is_rare))")
			r := runPython(t.Context(), t, c.prefix+warmCommand+" {seed}", 0, 3)
			if r.calls != comparedTwice+" cold" || r.samples[2] != "True" {
				t.Errorf("samples %q:\n%s", r.samples, r.log)
			}
		})
	}
}

func TestCommonCodeBeforeTheImportsKeepsCallsWarm(t *testing.T) {
	long.Medium(t)
	packages := pythonProject(t, "", "")
	putFile(t, packages+"/optional.py", "")
	putFile(t, "settings.json", "{}")
	putFile(t, "src/own.py", "import dataclasses, logging\nlog = logging.getLogger(__name__)\n"+
		"@dataclasses.dataclass\nclass Box:\n    size: int = 1\n")
	putFile(t, "draw.py", `import argparse, json, os, pathlib, sys, warnings
warnings.filterwarnings("ignore")
os.environ["THREADS"] = "1"
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "src"))
parser = argparse.ArgumentParser()
parser.add_argument("words", nargs=2)
seed = int(parser.parse_args().words[1])
with open("settings.json") as file:
    settings = json.load(file)
import dataclasses
@dataclasses.dataclass
class Options:
    size: int = 1
import own, library
if seed == 0:
    import optional
`+warmScript+"print('optional' in sys.modules, file=out)")

	if r := runPython(t.Context(), t, "THREADS=1 "+warmCommand+" {seed}", 0, 3); r.calls != comparedTwice+" warm" {
		t.Errorf("calls %s:\n%s", r.calls, r.log)
	}
}

func TestAWarmCallEndsAsTheInterpreterDoesC45(t *testing.T) {
	long.Medium(t)
	const library = `class Writer:
    def __init__(self, path): self.path = path
    def __del__(self, open=open):
        with open(self.path, "ab") as file: file.write(b"deleted")`
	const script = `import atexit, csv, ctypes, gzip, threading
path = out.name
out.write("begun ")
out.close()
def write(open=open, path=path):
    with open(path, "ab") as file: file.write(b"written")
`
	for calls := range slices.Chunk([]rareCall{
		{"an open file", "file = open(path, 'a')\nfile.write('text')"},
		{"gzip", "file = gzip.GzipFile(path, 'a', mtime=0)\nfile.write(b'text')"},
		{"csv", "table = csv.writer(open(path, 'a'))\ntable.writerow('ab')"},
		{"C", "c = ctypes.CDLL(None)\nc.fopen.restype = ctypes.c_void_p\nc.fputs(b'text', ctypes.c_void_p(c.fopen(path.encode(), b'a')))"},
		{"a library's file", "library.file = open(path, 'a')\nlibrary.file.write('text')"},
		{"a cycle", "cycle = [open(path, 'a')]\ncycle.append(cycle)\ncycle[0].write('text')"},
		{"standard output", "os.dup2(os.open(path, os.O_WRONLY), 1)\nos.closerange(3, 9)\nfile = open(1, 'w')\nfile.write('text')"},
		{"an exit handler", "atexit.register(write)"},
		{"a library's finaliser", "writer = library.Writer(path)"},
		{"a generator", "def rows():\n    try: yield\n    finally: write()\npending = rows()\nnext(pending)"},
		{"a thread", "threading.Thread(target=lambda: (threading.main_thread().join(), write())).start()"},
		{"an exit", "file = open(path, 'a')\nfile.write('text')\nsys.exit()"},
		{"an immediate exit", "file = open(path, 'a')\nfile.write('text')\nos._exit(0)"},
	}, maxUnaudited) {
		t.Run(calls[0].name, func(t *testing.T) {
			pythonProject(t, library, script+branches(calls))
			if r := wantColdBytes(t, calls); r.calls != comparedTwice+strings.Repeat(" warm", len(calls)+1) {
				t.Errorf("calls %s:\n%s", r.calls, r.log)
			}
		})
	}
}

func TestAWarmCallFinalisesTheObjectsThatALibraryHasCreatedOnImport(t *testing.T) {
	pythonProject(t, `class Log(list):
    def __del__(self, open=open):
        for path in self:
            with open(path, "wb") as file: file.write(b"saved")
log = Log()
log.own = log`, "out.close()\nlibrary.log.append(out.name)")
	if r := runPython(t.Context(), t, warmCommand, 0, 3); r.calls != comparedTwice+" warm" || r.samples[2] != "saved" {
		t.Errorf("samples %q:\n%s", r.samples, r.log)
	}
}

// Unloading the libraries can take several times as long as the call.
func TestAWarmCallWithoutFinalisersUnloadsNoModules(t *testing.T) {
	pythonProject(t, "import atexit\nrows = (n for n in (1, 2))\nnext(rows)\natexit.register(rows.close)", "out.close()")
	r := runPython(t.Context(), t, "python3 -v draw.py {dir} 2>&1 | grep -e ^call: -e 'cleanup.* removing library'", 0, 2)
	if r.calls != comparedTwice || strings.Count(r.log, "removing library") != 2 {
		t.Errorf("calls %s:\n%s", r.calls, r.log)
	}
}

func TestAWarmCallHasTheInterpretersExitStatus(t *testing.T) {
	long.Medium(t)
	pythonProject(t, "", branches([]rareCall{
		{"a number", "sys.exit(7)"},
		{"no integer", "out.close()\nsys.exit(0.0)"},
		{"an exception", "raise ValueError"},
		{"a signal", "os.kill(os.getpid(), 15)"},
	}))
	r := runPython(t.Context(), t, "s=0; "+warmCommand+" {seed} || s=$?; printf $s >{dir}/a.txt", 0, 6)
	if got := strings.Join(r.samples, " "); got != "0 0 7 1 1 143" || !strings.HasSuffix(r.calls, "warm") {
		t.Errorf("statuses %s:\n%s", got, r.log)
	}
}

func TestACallThatUsesTheNetworkIsNeverRepeatedC45(t *testing.T) {
	long.Medium(t)
	for name, c := range map[string]struct {
		hasNewLevel bool
		status      int
	}{"an audited call": {true, 0}, "a failed call": {false, 1}} {
		t.Run(name, func(t *testing.T) {
			service, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer service.Close()
			bill := t.TempDir() + "/bill"
			pythonProject(t, "", fmt.Sprintf(`out.write("text")
if sys.argv[2] == "2":
    import socket
    socket.create_connection(("127.0.0.1", %d))
    print("paid", file=open(%q, "a"), flush=True)
    sys.exit(%d)`, service.Addr().(*net.TCPAddr).Port, bill, c.status))

			_ = makeAfterComparisons(t, openPython(t), c.hasNewLevel)
			if got, _ := os.ReadFile(bill); string(got) != "paid\n" {
				t.Errorf("the bill has %q", got)
			}
		})
	}
}

func TestACallWhoseWorkerUsesTheNetworkIsNeverRepeatedC45(t *testing.T) {
	long.Medium(t)
	service, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	bill := t.TempDir() + "/bill"
	pythonProject(t, "", "")
	putFile(t, "draw.py", fmt.Sprintf(`import multiprocessing, socket, sys, library
def pay():
    socket.create_connection(("127.0.0.1", %d))
    print("paid", file=open(%q, "a"), flush=True)
if __name__ == "__main__":
    open(sys.argv[1] + "/a.txt", "w").write("text")
    if sys.argv[2] == "2":
        with multiprocessing.get_context("forkserver").Pool(1) as pool:
            pool.apply(pay)`, service.Addr().(*net.TCPAddr).Port, bill))

	_ = makeAfterComparisons(t, openPython(t), true)
	if got, _ := os.ReadFile(bill); string(got) != "paid\n" {
		t.Errorf("the bill has %q", got)
	}
}

func openPython(t *testing.T) *Generator {
	t.Helper()
	g, err := OpenGenerator(t.Context(), Options{Name: "script", Command: warmCommand + " {seed}", Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	return g
}

// makeAfterComparisons makes three samples, and returns them.
func makeAfterComparisons(t *testing.T, g *Generator, lastHasNewLevel bool) []string {
	t.Helper()
	u := seededUnit(0, 3)
	if lastHasNewLevel {
		second, third := &u.Samples[1].Scenario, &u.Samples[2].Scenario
		*second, *third = *third, *second
		second.Fractions[1]++ // it now has the levels of the first, and another number
	}
	samples, _ := makeUnit(t.Context(), g, u)
	return samples
}

func TestTheFirstCallOfALevelIsAudited(t *testing.T) {
	pythonProject(t, "", "print(is_warm and sys.argv[2] == '2', file=out)")
	if got := makeAfterComparisons(t, openPython(t), true); len(got) != 3 || !strings.Contains(got[2], "False") {
		t.Errorf("got %q", got)
	}
}

func TestAFailedAuditInvalidatesTheUnitsOfWarmCallsC45(t *testing.T) {
	long.Medium(t)
	pythonProject(t, "", "print(is_warm and int(sys.argv[2]) > 1, file=out)")
	g := openPython(t)
	compared := seededUnit(0, 2)
	unaudited := seededUnit(2, 2)
	audited := seededUnit(4, 14)
	for _, u := range []Unit{compared, unaudited} {
		if _, err := makeUnit(t.Context(), g, u); err != nil {
			t.Fatal(err)
		}
	}

	_, err := makeUnit(t.Context(), g, audited)
	difference, ok := errors.AsType[*warm.DifferenceError](err)
	if !ok {
		t.Fatalf("got %v", err)
	}
	if got := difference.TakeInvalidUnits(); !slices.Equal(got, []string{unaudited.ID}) {
		t.Errorf("the invalid units are %q", got)
	}
	if again, err := makeUnit(t.Context(), g, unaudited); err != nil || strings.Contains(fmt.Sprint(again), "True") {
		t.Errorf("got %q and %v, want cold samples", again, err)
	}
}
