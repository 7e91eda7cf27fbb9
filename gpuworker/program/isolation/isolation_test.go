package isolation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/gpuworker/program/edit"
	"hone/gpuworker/program/placeholder"
	"hone/internal/filetree"
	"hone/internal/lists"
	"hone/internal/rescue"
	"hone/tests/long"
)

// fixture is a project in the working directory.
type fixture struct {
	*Project
	calls, executions atomic.Int64
	notices           sync.Map
}

// withEachMethod runs a test in a copy and, if this machine allows one, under an overlay.
func withEachMethod(t *testing.T, test func(t *testing.T, hasOverlay bool)) {
	t.Run("copy", func(t *testing.T) {
		t.Setenv(Variable, "copy")
		test(t, false)
	})
	t.Run("overlay", func(t *testing.T) {
		t.Setenv(Variable, "")
		if !newFixture(t, nil).method.overlay {
			t.Skip("this machine allows no overlay")
		}
		test(t, true)
	})
}

// newFixture writes files that are a day old. The content "-> TARGET" makes a link.
func newFixture(t testing.TB, files map[string]string) *fixture {
	t.Helper()
	root := filepath.Join(t.TempDir(), "my project, it's: #1")
	scratch := filepath.Join(root, ".hone", "units-1")
	os.MkdirAll(scratch, 0o755)
	t.Cleanup(func() { filetree.RemoveAll(scratch) })
	t.Chdir(root)

	for name, content := range files {
		os.MkdirAll(filepath.Dir(name), 0o755)
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			os.Symlink(target, name)
			continue
		}
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
		if content == "huge" {
			os.Truncate(name, 50<<30)
		}
		os.Chtimes(name, time.Time{}, time.Now().Add(-24*time.Hour))
	}

	f := &fixture{}
	var err error
	f.Project, err = Open("", scratch, "cd ../tool", func(topic, warning string) { f.notices.LoadOrStore(topic, warning) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

// run makes a call, in which $D is {dir}, $P the project and $N the call's number. It returns the sorted contents of the
// delivered files, with N for that number.
func (f *fixture) run(script string, edited ...edit.File) (string, error) {
	number := fmt.Sprint("call", f.calls.Add(1))
	c := &Call{Dir: filepath.Join(f.scratch, number), Edited: edited, IsPrivate: edited != nil}
	c.Scenario = script
	c.Script = fmt.Sprintf("export D=%s P=%s N=%s; %s", placeholder.Quote(c.Dir), placeholder.Quote(f.root), number, script)
	var exit Exit
	c.Execute = func(command string) (Exit, error) {
		f.executions.Add(1)
		output, err := exec.Command("/bin/sh", "-c", command).CombinedOutput()
		exit = Exit{HasFailed: err != nil, Output: string(output)}
		return exit, nil
	}

	if err := f.Run(c); err != nil {
		return "", err
	}
	if exit.HasFailed {
		return "", fmt.Errorf("the command failed: %s", exit.Output)
	}
	contents := slices.Sorted(maps.Values(contentsOf(c.Dir)))
	return strings.ReplaceAll(strings.Join(contents, " "), number, "N"), nil
}

func (f *fixture) expect(t testing.TB, script, want string, edited ...edit.File) {
	t.Helper()
	if got, err := f.run(script, edited...); err != nil || got != want {
		t.Errorf("%s\ndelivers %q, with the error %v; want %q", script, got, err, want)
	}
}

func (f *fixture) expectNotice(t *testing.T, topic, want string) {
	t.Helper()
	if got, _ := f.notices.Load(topic); !strings.Contains(fmt.Sprint(got), want) {
		t.Errorf("the warning is %v, without %s", got, want)
	}
}

func contentsOf(dir string) map[string]string {
	contents := map[string]string{}
	for name, path := range rescue.Below(dir) {
		content, _ := os.ReadFile(path)
		contents[name] = string(content)
	}
	delete(contents, ".gitignore")
	return contents
}

func expectFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, want := range files {
		got, err := os.ReadFile(name)
		if target, linkErr := os.Readlink(name); linkErr == nil {
			got = []byte("-> " + target)
			err = nil
		}
		if err != nil || string(got) != want {
			t.Errorf("%s has %.40q, with the error %v; want %.40q", name, got, err, want)
		}
	}
}

func TestNoCommandChangesOrDeliversTheUsersFilesC42(t *testing.T) {
	long.Medium(t)
	deliveries := []string{
		`mv "$O" "$D"`,
		`mv "$O/images" "$O/labels" "$D"`,
		`mv "$O"/* "$D"/`,
		`mv "$O"/images/*.png "$O"/labels/*.txt "$D"`,
		`cd "$O" && mv images labels "$D"`,
		`find "$O/" -type f -exec mv {} "$D" \;`,
		`cp -R "$O/." "$D"`,
		`cp -Rp "$O/images" "$O/labels" "$D" && rm -r "$O"`,
		`tar -C "$O" -cf - . | tar -C "$D" -xf -`,
		`i=0; for f in "$O"/*/*; do i=$((i+1)); cp "$f" "$D/$i"; done`,
		`for f in "$O"/*/*; do ln "$f" "$D"; done`,
		`mv "$O" done && mv done/* "$D" && rmdir done`,
	}
	preparations := []string{`:`, `rm -rf "$O"/*`, `echo $N > assets/a.txt`, `rm assets/a.txt || :`, `echo $N >> notes.txt`}

	withEachMethod(t, func(t *testing.T, hasOverlay bool) {
		for seed := range 3 * len(deliveries) {
			random := rand.New(rand.NewPCG(uint64(seed), 42))
			pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }

			files := map[string]string{"assets/a.txt": strings.Repeat("asset", 20_000), "notes.txt": "notes\n"}
			out := pick("out", "data sets/v1", ".out", "linked", "../tool/out")
			stored := out
			if out == "linked" {
				stored = pick("../elsewhere", "store")
				files[out] = "-> " + stored
			}
			for i := range 1 + random.IntN(5) {
				files[fmt.Sprintf("%s/images/%d.png", stored, i)] = fmt.Sprint("old image ", i)
				files[fmt.Sprintf("%s/labels/%d.txt", stored, i)] = fmt.Sprint("old label ", i)
			}

			delivery := deliveries[seed%len(deliveries)]
			if hasOverlay && !strings.Contains(delivery, "ln ") {
				out = pick("", "$P/") + out
			}
			script := fmt.Sprintf(`O="%s"; %s; mkdir -p "$O/images" "$O/labels"; for i in 0 1; do `+
				`printf image$i$N > "$O/images/%s.png"; printf label$i$N > "$O/labels/%[3]s.txt"; done; %s`,
				out, pick(preparations...), pick("$i", "$N-$i"), delivery)

			t.Run(fmt.Sprint(seed), func(t *testing.T) {
				f := newFixture(t, files)
				var slots sync.WaitGroup
				for range 2 {
					slots.Go(func() {
						f.expect(t, script, "image0N image1N label0N label1N")
						f.expect(t, script, "image0N image1N label0N label1N")
					})
				}
				slots.Wait()

				expectFiles(t, files)
				if got, want := len(contentsOf(stored)), strings.Count(fmt.Sprint(files), "old "); got != want {
					t.Errorf("%s\nleaves %d files in place of %d", script, got, want)
				}
			})
		}
	})
}

func TestACallSeesItsEditsAndTheFilesAroundTheProject(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		files := map[string]string{"tool/c.json": "1", "../shared.txt": "shared", "build/scene": "the user's"}
		f := newFixture(t, files)
		const script = `test -e build/cache || cp tool/c.json build/cache; cp build/cache build/scene; cat build/scene ../shared.txt > "$D/a"`

		for _, value := range []string{"2", "3"} {
			f.expect(t, script, value+"shared", edit.File{Path: "tool/c.json", Content: []byte(value), Mode: 0o644})
		}

		expectFiles(t, files)
		f.expectNotice(t, "cache", "build/scene")
	})
}

func TestCachesAndLogsOutliveTheirCalls(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"calls.log": "old\n", "models/CACHEDIR.TAG": "", "models/index": "old"})
		const script = `echo x >> calls.log; printf new > models/index
			test -e cache || { mkdir cache; printf ${N#call} > cache/first; }; cat cache/first > "$D/a"`

		f.expect(t, script, "1")
		f.expect(t, `echo x >> list.csv`, "")
		var slots sync.WaitGroup
		for range 4 {
			slots.Go(func() { f.expect(t, script, "1") })
			slots.Go(func() { f.expect(t, `echo x >> list.csv`, "") })
		}
		slots.Wait()

		lines := strings.Repeat("x\n", 5)
		expectFiles(t, map[string]string{"calls.log": "old\n" + lines, "list.csv": lines, "models/index": "new"})
	})
}

func TestAFileOfACallBecomesTheUsersWhenTheyEditIt(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, nil)
		f.expect(t, `printf generated > scene`, "")
		os.WriteFile("scene", []byte("edited"), 0o644)

		f.expect(t, `cat scene > "$D/a"; printf generated > scene`, "edited")

		expectFiles(t, map[string]string{"scene": "edited"})
	})
}

func TestAnInputBesideTheOutputIsStillDelivered(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"classes.txt": "classes"})

		f.expect(t, `printf label > label.txt; cp label.txt classes.txt "$D"`, "classes label")

		f.expectNotice(t, "inputs", "classes.txt")
	})
}

func TestAListDoesNotDeliverItsEarlierLines(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		files := map[string]string{"out/labels.txt": "old\n"}
		f := newFixture(t, files)

		f.expect(t, `echo new >> out/labels.txt; cp out/* "$D"`, "new\n")

		expectFiles(t, files)
	})
}

func TestFilesMovedFromOutsideTheProjectAreKeptAndStopAllCallsC42(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"../out/old.png": "old", "../out/list.txt": "old,"})

		_, err := f.run(`printf new >> ../out/list.txt; mv ../out/* "$D"`)
		executions := f.executions.Load()
		_, laterErr := f.run(`:`)

		if err == nil || !strings.Contains(err.Error(), "hone-kept/1") || laterErr != err || f.executions.Load() != executions {
			t.Errorf("the calls end with %v and %v", err, laterErr)
		}
		expectFiles(t, map[string]string{"hone-kept/1/old.png": "old", "hone-kept/1/list.txt": "old,new"})
	})
}

func TestACommandThatConsumesOutsideFilesLosesNone(t *testing.T) {
	f := newFixture(t, map[string]string{"../queue/1": "a", "../queue/2": "b", "../queue/3": "c"})

	for range 2 {
		f.run(`set ../queue/*; mv "$1" "$D/sample.txt"`)
	}

	if got := lists.SortedValues(contentsOf(rescue.Dir)); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("kept %q", got)
	}
	f.expectNotice(t, "foreign", rescue.Dir)
}

func TestCopiesThatKeepTheirTimesAreOrdinarySamples(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"inside.png": "inside", "../outside.png": "outside"})

		f.expect(t, `cp -p inside.png "$D/a.png"`, "inside")
		f.expect(t, `cp -p ../outside.png "$D/a.png"`, "outside")
		f.expect(t, `cp -p ../outside.png "$D/a.png"`, "outside")

		if f.executions.Load() != 4 || filetree.Exists(rescue.Dir) {
			t.Errorf("%d executions keep %v", f.executions.Load(), contentsOf(rescue.Dir))
		}
	})
}

func TestLargeAssetsAreNotCopied(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"assets/scene.bin": "huge"})

		f.expect(t, `head -c 4 assets/scene.bin > "$D/a"`, "huge")

		for name, path := range rescue.Below(f.scratch) {
			info, _ := os.Stat(path)
			original, _ := os.Stat("assets/scene.bin")
			if info.Size() > 1<<20 && !os.SameFile(info, original) {
				t.Errorf("%s is a copy", name)
			}
		}
	})
}

func TestWithoutAnOverlayAChangeOfAnOriginalStopsTheCallsC42(t *testing.T) {
	t.Setenv(Variable, "copy")
	files := map[string]string{"out/0.png": "old", "scene.bin": "huge"}

	_, err := newFixture(t, files).run(`printf new > "$P/out/0.png"; mv "$P/out" "$D"`)
	if err == nil || !strings.Contains(err.Error(), "out/0.png") {
		t.Errorf("an absolute path gives %v", err)
	}
	expectFiles(t, map[string]string{"hone-kept/1/project/out/0.png": "old"})

	f := newFixture(t, files)
	if _, err := f.run(`: > scene.bin`); err == nil || !strings.Contains(err.Error(), "scene.bin") {
		t.Errorf("a large file gives %v", err)
	}
	f.expectNotice(t, "unprotected: they are too large to copy", "scene.bin")
}

func TestAnInputThatTheCommandDeletesStaysVisible(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		files := map[string]string{"packed": "abc"}
		f := newFixture(t, files)

		f.expect(t, `tr a-z A-Z < packed > "$D/a"; rm packed`, "ABC")

		expectFiles(t, files)
	})
}

func TestACopyFromOutsideDoesNotExcuseALaterMoveC42(t *testing.T) {
	f := newFixture(t, map[string]string{"../background.png": "background", "../out/old.png": "old"})
	f.expect(t, `cp -p ../background.png "$D"`, "background")

	if _, err := f.run(`cp -p ../background.png "$D"; mv ../out/* "$D" || :`); err == nil {
		t.Error("the calls continue")
	}
	expectFiles(t, map[string]string{"hone-kept/1/old.png": "old"})
}

func TestASweepKeepsWhatAKilledCallHasMovedIntoItsViewC42(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"../out/old.png": "old", "script.py": "script"})

		f.Run(&Call{Script: "mv ../out/old.png .", Dir: f.scratch + "/out", Execute: func(command string) (Exit, error) {
			exec.Command("/bin/sh", "-c", command).Run()
			rescue.Sweep(f.scratch) // as the next run would, if this one ended here
			return Exit{}, os.ErrClosed
		}})

		if got := lists.SortedValues(contentsOf(rescue.Dir)); !slices.Equal(got, []string{"old"}) {
			t.Errorf("kept %q", got)
		}
	})
}

func TestWithoutAnOverlayALaterDeletionIsKeptTooC42(t *testing.T) {
	t.Setenv(Variable, "copy")
	f := newFixture(t, map[string]string{"out/old.png": "old"})
	f.expect(t, `printf new > "$D/a.png"`, "new")

	if _, err := f.run(`rm -r "$P/out"; printf new > "$D/a.png"`); err == nil {
		t.Error("the calls continue")
	}
	expectFiles(t, map[string]string{"hone-kept/1/project/out/old.png": "old"})
}

func TestEarlierSamplesThatAScriptConvertsAreHidden(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"out/0.ppm": "old", "out/1.ppm": "old", "out/2.ppm": "old"})

		f.expect(t, `cd out; printf new > 0.ppm; for f in *; do tr a-z A-Z < $f > "$D/$f.png"; done`, "NEW")
	})
}

func TestConcurrentCallsThatCreateALogLoseNoLine(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, nil)

		f.Run(&Call{Script: "seq 3 >> a.log", Dir: f.scratch + "/out", Execute: func(command string) (Exit, error) {
			err := exec.Command("/bin/sh", "-c", command).Run()
			f.expect(t, "seq 2 >> a.log; seq 300000 > /dev/null", "") // outlasts a tick of the file system's clock
			return Exit{}, err
		}})

		expectFiles(t, map[string]string{"a.log": "1\n2\n1\n2\n3\n"})
	})
}

func TestALargeFileThatIsOnlyOpenedForWritingIsCopiedOnce(t *testing.T) {
	withEachMethod(t, func(t *testing.T, hasOverlay bool) {
		files := map[string]string{"assets.db": strings.Repeat("a", minSpareBytes)}
		f := newFixture(t, files)

		for range 3 {
			f.expect(t, `head -c 1 <> assets.db > "$D/a"`, "a")
		}
		spares := len(f.spares[f.locate("assets.db")])
		f.expect(t, `printf b 1<> assets.db`, "")
		f.expect(t, `head -c 1 assets.db > "$D/a"`, "b")

		expectFiles(t, files)
		if hasOverlay && spares != 1 {
			t.Errorf("there are %d copies", spares)
		}
	})
}

func TestTheNextRunMayChangeWhatCallsHaveMade(t *testing.T) {
	f := newFixture(t, nil)
	f.expect(t, `mkdir -p work/frames; printf 1 > work/counter`, "")
	f.Close()

	f.scratch = t.TempDir()
	f.Project, _ = Open("", f.scratch, "", func(_, warning string) { t.Error(warning) })
	f.expect(t, `test -d work/frames; printf 2 > work/counter`, "")

	expectFiles(t, map[string]string{"work/counter": "2"})
}
