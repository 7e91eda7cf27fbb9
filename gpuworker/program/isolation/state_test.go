package isolation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hone/gpuworker/program/edit"
	"hone/internal/filetree"
	"hone/tests/await"
	"hone/tests/long"
)

const counter = `n=$(cat position); echo $((n+1)) > position; printf $n > "$D/a"`

// anotherWorker opens the project a second time.
func (f *fixture) anotherWorker(t *testing.T) *fixture {
	other := &fixture{}
	other.Project, _ = Open("", t.TempDir(), "", func(topic, warning string) { other.notices.LoadOrStore(topic, warning) })
	t.Cleanup(other.Close)
	return other
}

// runInSlots makes three calls in each of three slots of each worker, and returns their sorted results.
func runInSlots(t *testing.T, script string, workers ...*fixture) string {
	var slots sync.WaitGroup
	results := make([]string, 9*len(workers))
	for slot := range 3 * len(workers) {
		slots.Go(func() {
			for i := range 3 {
				var err error
				results[3*slot+i], err = workers[slot/3].run(script)
				if err != nil {
					t.Error(err)
				}
			}
		})
	}
	slots.Wait()
	slices.Sort(results)
	return strings.Join(results, " ")
}

// overlap runs a call, and a whole second one before the first has ended.
func (f *fixture) overlap(t *testing.T, first, second string) (executions int) {
	err := f.Run(&Call{Script: first, Dir: f.scratch + "/out", Execute: func(command string) (Exit, error) {
		err := exec.Command("/bin/sh", "-c", command).Run()
		executions++
		if executions == 1 {
			f.expect(t, second, "")
		}
		return Exit{}, err
	}})
	if err != nil {
		t.Error(err)
	}
	return executions
}

func withoutEvents(t *testing.T) {
	openEventQueue = func() *eventQueue { return nil }
	t.Cleanup(func() { openEventQueue = newEventQueue })
}

func TestALinkThatIsReplacedAtOnceHasAnotherStampC42(t *testing.T) {
	version, own := filepath.Join(t.TempDir(), "next"), filepath.Join(t.TempDir(), "next")
	for range 20 { // the clock may tick in some repetitions
		err := errors.Join(os.Symlink("6", version), copyForCall(version, own))
		placed := filetree.StampAt(own)

		err = errors.Join(err, os.Symlink("7", own+".new"), os.Rename(own+".new", own)) // as ln -sfn does

		if err != nil || filetree.StampAt(own) == placed {
			t.Fatalf("got the error %v, and the stamps %v and %v", err, placed, filetree.StampAt(own))
		}
		_ = os.Remove(own)
		_ = os.Remove(version)
	}
}

func TestAFileThatIsRewrittenAtOnceHasAnotherStampC42(t *testing.T) {
	version, own := filepath.Join(t.TempDir(), "next"), filepath.Join(t.TempDir(), "next")
	for range 20 { // the clock may tick in some repetitions
		err := errors.Join(os.WriteFile(version, []byte("6"), 0o644), copyForCall(version, own))
		placed := filetree.StampAt(own)

		err = errors.Join(err, os.WriteFile(own, []byte("7"), 0o644))

		if err != nil || filetree.StampAt(own) == placed {
			t.Fatalf("got the error %v, and the stamps %v and %v", err, placed, filetree.StampAt(own))
		}
		_ = os.Remove(own)
	}
}

func TestConcurrentCallsLoseNoUpdateC42(t *testing.T) {
	long.Medium(t)
	queue := map[string]string{}
	for i := range 20 {
		queue[fmt.Sprintf("queue/%02d", i+1)] = fmt.Sprint(i + 1)
	}
	one := map[string]string{"position": "1"}

	for name, c := range map[string]struct {
		files  map[string]string
		script string
	}{
		"a position":            {one, counter},
		"a new position":        {nil, `test -e position || echo 1 > position; ` + counter},
		"a delivered position":  {map[string]string{"position": "0"}, `n=$(cat position); printf $((n+1)) > position; cp position "$D"`},
		"a replaced position":   {one, `n=$(cat position); echo $((n+1)) > new; mv new position; printf $n > "$D/a"`},
		"a position above":      {map[string]string{"position": "-> ../position", "../position": "1"}, counter},
		"a table":               {map[string]string{"table": ""}, `echo x >> table; printf $(wc -l < table) > "$D/a"`},
		"a size":                {map[string]string{"blob": "x"}, `set -- $(ls -n blob); printf x >> blob; printf $5 > "$D/a"`},
		"a link":                {map[string]string{"next": "-> 1"}, `n=$(readlink next); ln -sfn $((n+1)) next; printf $n > "$D/a"`},
		"a folder made anew":    {map[string]string{"s/n": "1\n"}, `n=$(cat s/n); rm -r s; mkdir s; echo $((n+1)) > s/n; printf $n > "$D/a"`},
		"claimed numbers":       {nil, `set -C; n=1; until printf $n > $n.txt; do n=$((n+1)); done; cat $n.txt > "$D/a"`},
		"claimed folders":       {nil, `n=1; until mkdir claim$n; do n=$((n+1)); done; printf $n > "$D/a"`},
		"a queue that is moved": {queue, `set queue/*; mv $1 "$D/a"`},
		"a queue that is filed": {queue, `set queue/*; cat $1 > "$D/a"; mkdir -p done; mv $1 done`},
	} {
		test := func(t *testing.T, _ bool) {
			if got := runInSlots(t, c.script, newFixture(t, c.files)); got != "1 2 3 4 5 6 7 8 9" {
				t.Errorf("the calls deliver %s", got)
			}
			expectFiles(t, c.files)
		}
		t.Run(name, func(t *testing.T) { withEachMethod(t, test) })
		t.Run(name+" without events", func(t *testing.T) {
			withoutEvents(t)
			withEachMethod(t, test)
		})
	}
}

func TestWorkersInOneFolderShareAPosition(t *testing.T) {
	f := newFixture(t, map[string]string{"position": "10"})

	got := runInSlots(t, counter, f, f.anotherWorker(t))

	if got != "10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27" {
		t.Errorf("the calls deliver %s", got)
	}
}

func TestAPositionLastsUntilTheUserEditsIt(t *testing.T) {
	f := newFixture(t, map[string]string{"position": "1"})
	f.expect(t, counter, "1")

	next := f.anotherWorker(t)
	next.expect(t, counter, "2")
	next.expectNotice(t, "versions", "position")

	os.WriteFile("position", []byte("1"), 0o644)
	next.expect(t, counter, "1")
	next.expectNotice(t, "reset", "position")
}

func TestARepetitionChangesNoState(t *testing.T) {
	f := newFixture(t, map[string]string{"position": "1", "a.log": "x\n"})
	f.expect(t, counter+"; echo x >> a.log", "1")

	f.Run(&Call{Script: "echo 7 > position; echo y >> a.log", Dir: f.scratch + "/out", IsRepetition: true, Execute: func(command string) (Exit, error) {
		return Exit{}, exec.Command("/bin/sh", "-c", command).Run()
	}})

	f.expect(t, counter, "2")
	expectFiles(t, map[string]string{"a.log": "x\nx\n"})
}

func TestCallsThatOnlyReplaceOrAppendStayConcurrent(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"scene": "mine", "table": "mine\n"})
		script := func(word string) string { return "echo " + word + " > scene; echo " + word + " >> table" }
		f.expect(t, script("a"), "")
		f.overlap(t, script("a"), script("a")) // this is repeated once

		if executions := f.overlap(t, script("c"), script("b")); executions != 1 || f.HasState() {
			t.Errorf("the call ran %d times", executions)
		}
		f.expect(t, `cat scene table | xargs > "$D/a"`, "c mine a a a b c\n")
	})
}

func TestACallThatWaitsForItsTurnCanBeCancelled(t *testing.T) {
	f := newFixture(t, nil)
	await.Receive(t, f.turn)

	err := f.Run(&Call{Dir: f.scratch + "/out", OnWait: func() error { return context.Canceled }})

	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

func TestEachCallFillsInTheUsersTemplate(t *testing.T) {
	withEachMethod(t, func(t *testing.T, _ bool) {
		f := newFixture(t, map[string]string{"scene": "a PART"})

		for _, part := range []string{"nut", "nut", "bolt", "screw"} {
			f.expect(t, `s=$(sed s/PART/`+part+`/ scene); printf "$s" > scene; cat scene > "$D/a"`, "a "+part)
		}

		f.expectNotice(t, "template", "scene")
	})
}

func TestATemplateThatChangesInEachCallIsFilledInToo(t *testing.T) {
	f := newFixture(t, map[string]string{"scene": "PART 0"})

	for seed, part := range []string{"nut", "nut", "nut", "bolt", "screw"} {
		script := fmt.Sprintf(`s=$(sed "s/PART/%s/; s/ .*/ %d/" scene); printf "$s" > scene; cat scene > "$D/a"`, part, seed)
		f.expect(t, script, fmt.Sprint(part, " ", seed))
	}
}

func TestAPositionBesideAChangingWordIsNoTemplate(t *testing.T) {
	f := newFixture(t, map[string]string{"last": "nothing 1\n"})

	for i, part := range []string{"nut", "bolt", "screw", "nut"} {
		f.expect(t, `read _ n < last; echo `+part+` $((n+1)) > last; printf $n > "$D/a"`, fmt.Sprint(i+1))
	}
}

func TestUnderEditsAPositionContinuesAndACacheDoesNot(t *testing.T) {
	for _, cache := range []string{"test -e tmp || { mkdir tmp; cp c tmp/c; }", "mkdir tmp; cp c tmp/c",
		`test -e hits || cp c hits; v=$(cut -c1 hits); echo $v$N > hits; mkdir -p tmp; printf $v > tmp/c`} {
		withEachMethod(t, func(t *testing.T, _ bool) {
			f := newFixture(t, map[string]string{"c": "mine"})
			script := `test -e position || echo 1 > position; ` + counter + "; " + cache + `; cat tmp/c >> "$D/a"`

			for i, value := range []string{"x", "y", "z"} {
				f.expect(t, script, fmt.Sprint(i+1, value), edit.File{Path: "c", Content: []byte(value), Mode: 0o644})
			}
		})
	}
}

func TestAPositionThatOnlySomeCallsAdvanceContinues(t *testing.T) {
	for _, edits := range [][]edit.File{nil, {{Path: "c", Content: []byte("x"), Mode: 0o644}}} {
		for _, otherCall := range []string{`cat position`, `n=$(cat position); echo $n > position`} {
			f := newFixture(t, map[string]string{"position": "1", "c": "mine"})

			for _, want := range []string{"1", "2", "3"} {
				f.expect(t, "cat c; "+counter, want, edits...)
				f.expect(t, otherCall, "", edits...)
			}
		}
	}
}

func TestAJournalStaysWithTheCallsVersionOfItsDatabase(t *testing.T) {
	f := newFixture(t, map[string]string{"a.db": "mine"})

	f.expect(t, `printf pages > a.db-wal`, "")
	f.expect(t, `cat a.db* > "$D/a"`, "minepages")
	if _, err := os.Stat("a.db-wal"); err == nil {
		t.Error("the journal would change the user's database")
	}

	os.WriteFile("a.db", []byte("another"), 0o644)
	f.expect(t, `cat a.db* > "$D/a"`, "another")
}
