package isolation

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"hone/internal/filetree"
	"hone/internal/rescue"
)

// largeProject has more assets than a copy may copy.
func largeProject(t *testing.T) (*fixture, map[string]string) {
	t.Setenv(Variable, "copy")
	files := map[string]string{}
	for i := range 100 {
		files[fmt.Sprintf("assets/street/%d.txt", i)] = fmt.Sprint("asset", i)
	}
	f := newFixture(t, files)
	f.limits.copiedFiles = 3
	return f, files
}

const countAssets = `printf $(find assets -type f | wc -l) > "$D/a"`

func TestACopyListsAllFilesAndFollowsTheUsersChanges(t *testing.T) {
	test := func(t *testing.T) {
		f, _ := largeProject(t)
		f.expect(t, countAssets, "100")

		os.MkdirAll("assets/office/night", 0o755)
		os.WriteFile("assets/office/night/a.txt", nil, 0o644)
		os.WriteFile("assets/street/0.txt", []byte("new"), 0o644)
		os.WriteFile("assets/street/99.txt", []byte("er"), 0o644)
		f.expect(t, countAssets, "101")
		f.expect(t, `cat assets/street/0.txt assets/street/99.txt > "$D/a"`, "newer")

		os.RemoveAll("assets/street")
		os.Mkdir("assets/street", 0o755)
		os.WriteFile("assets/street/other.txt", nil, 0o644)
		f.expect(t, countAssets, "2")
	}

	t.Run("with events", test)
	withoutEvents(t)
	t.Run("without events", test)
}

func TestAWriteThroughAHardLinkIsUndoneC42(t *testing.T) {
	if newEventQueue() == nil {
		t.Skip("this system reports no events")
	}
	f, files := largeProject(t)
	const script = `printf x >> assets/street/99.txt; printf $(tr -cd x < assets/street/99.txt | wc -c) > "$D/a"`

	if got := runInSlots(t, script, f); got != "1 2 3 4 5 6 7 8 9" {
		t.Errorf("the calls deliver %s", got)
	}
	expectFiles(t, files)
}

func TestWithoutEventsAWriteThroughAHardLinkStopsTheCallsC42(t *testing.T) {
	withoutEvents(t)
	f, _ := largeProject(t)

	if _, err := f.run(`printf new > assets/street/99.txt`); err == nil {
		t.Error("the calls continue")
	}
	expectFiles(t, map[string]string{"hone-kept/1/project/assets/street/99.txt": "asset99"})
}

func TestASweepKeepsWhatAKilledCallHasOverwrittenC42(t *testing.T) {
	f, _ := largeProject(t)

	f.Run(&Call{Script: "printf new > assets/street/99.txt", Dir: f.scratch + "/out", Execute: func(command string) (Exit, error) {
		exec.Command("/bin/sh", "-c", command).Run()
		rescue.Sweep(f.scratch)
		return Exit{}, os.ErrClosed
	}})

	if kept := contentsOf(rescue.Dir); len(kept) != 1 || kept["1/project/assets/street/99.txt"] != "asset99" {
		t.Errorf("kept %q", kept)
	}
}

func TestTheLimitsOfACopyAreNamedBeforeTheFirstCall(t *testing.T) {
	f, _ := largeProject(t)
	f.limits.entries = 50

	err := f.Run(&Call{Dir: f.scratch + "/out", Execute: func(string) (Exit, error) {
		f.expectNotice(t, "links: they have too many files", "assets/street")
		f.expectNotice(t, "unprotected: they are too large to copy", "assets/street")
		return Exit{}, nil
	}})

	if err != nil {
		t.Error(err)
	}
}

func TestACachedListOfAbsolutePathsStaysValid(t *testing.T) {
	f, _ := largeProject(t)

	for range 2 {
		f.expect(t, `test -e list || ls "$PWD"/assets/street/7.txt > list; cat "$(cat list)" > "$D/a"`, "asset7")
	}
}

// BenchmarkCalls reports the CPU time of calls that each read one of 50,000 assets, with the survey, the
// preparation of the view and its removal. The overlay is the copy's baseline.
func BenchmarkCalls(b *testing.B) {
	files := map[string]string{}
	for i := range 50_000 {
		files[fmt.Sprintf("assets/%d/%d.txt", i%50, i)] = "asset"
	}
	f := newFixture(b, files)
	cpuTime := func() (sum time.Duration) {
		for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
			var usage syscall.Rusage
			syscall.Getrusage(who, &usage)
			sum += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
		}
		return sum
	}

	for name, choice := range map[string]string{"overlay": "", "copy": "copy"} {
		for _, calls := range []int{10, 100, 1000} {
			b.Run(fmt.Sprintf("%s/calls=%d", name, calls), func(b *testing.B) {
				b.Setenv(Variable, choice)
				before := cpuTime()
				for b.Loop() {
					os.MkdirAll(f.scratch, 0o755)
					f.Project, _ = Open("", f.scratch, "", func(_, _ string) {})
					if f.method.overlay != (name == "overlay") {
						b.Skip("this machine allows no overlay")
					}
					for range calls {
						f.expect(b, `cat assets/49/49999.txt > "$D/a"`, "asset")
					}
					f.Close()
					rescue.Sweep(f.scratch)
					filetree.RemoveAll(f.scratch)
				}
				b.ReportMetric((cpuTime()-before).Seconds()/float64(b.N), "cpu-s/op")
			})
		}
	}
}
