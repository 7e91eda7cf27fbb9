//go:build linux

package program

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/gpuworker/program/isolation"
	"hone/tests/long"
)

// These are the steps of generated scripts. FILE and FOLDER stand for paths, and n is the call's seed.
var (
	stepsBeforeImport = []string{
		`pass`,
		`os.environ["STYLE"] = "night"`,
		`sys.argv.append("--fast")`,
	}
	scriptSteps = []string{
		`say(sorted(os.listdir(FOLDER)))`,
		`say(sorted((top, sorted(names)) for top, _, names in os.walk(FOLDER)))`,
		`say(sorted((e.name, e.is_symlink(), e.is_dir()) for e in os.scandir(FOLDER)))`,
		`say(read(FILE))`,
		`say(library.STYLE, library.FLAGS, os.environ.get("STYLE"))`,
		`with open(FILE, "a") as f: print(n, file=f)`,
		`with open(FILE, "w") as f: print(n, file=f)`,
		`text = read(FILE); pathlib.Path(FILE + "~").write_text(f"{text} {n}"); os.replace(FILE + "~", FILE)`,
		`os.makedirs(FOLDER + "/cache", exist_ok=True); open(f"{FOLDER}/cache/{n}", "w").close()`,
		`shutil.rmtree(FOLDER + "/cache", ignore_errors=True)`,
		`os.path.lexists("data/flag") and os.remove("data/flag")`,
		`os.symlink(os.path.abspath(FILE), "link~"); os.replace("link~", "data/current"); say(read("data/current"))`,
		`os.link("assets/sky/b.txt", "hard~"); say(read("hard~")); os.remove("hard~")`,
		`left_open = open(FILE, "a"); left_open.write("open")`,
		// Python closes files at exit in no defined order, so only one of the two may have unwritten text then.
		`library.kept = open(sys.argv[1] + "/a.txt", "a"); out.reconfigure(line_buffering=True); library.kept.write("kept")`,
		`db = sqlite3.connect("data/rows.db", isolation_level=None); db.execute("pragma journal_mode=wal"); ` +
			`db.execute("create table if not exists t(n)"); say(db.execute("insert into t values(1)").lastrowid)`,
	}
	scriptFiles   = []string{"notes.txt", "data/table.csv", "data/flag", "data/new.txt", "assets/sky/a.txt", "above", "beside/c.txt"}
	scriptFolders = []string{"assets", "assets/sky", "data", "beside"}
	usersFiles    = []string{"notes.txt", "data/table.csv", "data/flag", "assets/sky/a.txt", "assets/sky/b.txt", "../above", "../beside/c.txt"}
)

// generateScript returns a script whose first two calls do nothing, so that the later ones start warm.
func generateScript(random *rand.Rand) string {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	step := func(steps []string, conditions ...string) string {
		paths := strings.NewReplacer("FILE", "'"+pick(scriptFiles...)+"'", "FOLDER", "'"+pick(scriptFolders...)+"'")
		return "if " + pick(conditions...) + ":\n    " + paths.Replace(pick(steps...)) + "\n"
	}

	script := "import os, sys\nn = int(sys.argv[2])\n" + step(stepsBeforeImport, "n == 4") + `import library, pathlib, shutil, sqlite3
print("call:" + ("warm" if library.importer != os.getpid() else "cold"), flush=True)
out = open(sys.argv[1] + "/a.txt", "a")
def say(*values): print(*values, file=out)
def read(path): return pathlib.Path(path).read_text() if os.path.exists(path) else None
`
	for range 8 {
		script += step(scriptSteps, "n > 1", "n > 1", "n in (3, 5)", "n == 2", "n > 3")
	}
	return script + fmt.Sprintf("say(n, n == 6 and [read(path) for path in %q.split()])\n", strings.Join(scriptFiles, " "))
}

func enterProjectWith(t *testing.T, script string) {
	dir := filepath.Join(t.TempDir(), "project")
	putFile(t, dir+"/draw.py", script)
	t.Chdir(dir)
	for _, name := range usersFiles {
		putFile(t, name, "mine\n")
	}
	putFile(t, "data/rows.db", "")
	os.Symlink("../above", "above")
	os.Symlink("../beside", "beside")
}

func TestGeneratedScriptsGiveTheSamplesThatTheyGiveWithoutHoneC42(t *testing.T) {
	long.Medium(t)
	const calls = 7
	seeds := 2
	if long.Exhaustive() {
		seeds = 60
	}
	pythonProject(t, "import sys\nSTYLE = os.environ.get('STYLE')\nFLAGS = sys.argv[3:]\n", "")

	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			script := generateScript(rand.New(rand.NewPCG(uint64(seed), 42)))
			enterProjectWith(t, script)
			var want []string
			for n := range calls {
				dir := t.TempDir()
				if output, err := exec.Command("python3", "draw.py", dir, fmt.Sprint(n)).CombinedOutput(); err != nil {
					t.Fatalf("%s\nfails without Hone: %s", script, output)
				}
				sample, _ := os.ReadFile(dir + "/a.txt")
				want = append(want, string(sample))
			}

			for _, method := range []string{"", "copy"} {
				for _, start := range []string{" {warm=false}", ""} {
					t.Setenv(isolation.Variable, method)
					enterProjectWith(t, script)

					got := runPython(t.Context(), t, warmCommand+" {seed}"+start, 0, calls)

					t.Log(method, start, got.calls)
					if start == "" && !strings.HasPrefix(got.calls, comparedTwice+" warm") {
						t.Errorf("the calls start %s:\n%s", got.calls, got.log)
					}
					if !slices.Equal(got.samples, want) {
						t.Fatalf("%s\nwith the method %q%s gives\n%q, and not\n%q\n%s", script, method, start, got.samples, want, got.log)
					}
					for _, name := range usersFiles {
						if content, _ := os.ReadFile(name); string(content) != "mine\n" {
							t.Fatalf("%s\nwith the method %q changes %s", script, method, name)
						}
					}
				}
			}
		})
	}
}
