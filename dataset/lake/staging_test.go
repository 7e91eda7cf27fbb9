package lake

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"hone/internal/lists"
	"hone/loop"
)

const (
	unitA      = "loop.1-t0-0-0-50"
	unitB      = "loop.1-t0-0-50-50"
	stagedFile = loop.Bundle
)

// stage stages a unit's stagedFile, and checks the size that is returned.
func stage(t *testing.T, l *Lake, worker, unit, content string) {
	t.Helper()
	size, err := l.Stage(t.Context(), worker, unit, stagedFile, strings.NewReader(content))
	if err != nil || size != int64(len(content)) {
		t.Fatalf("stage: got the size %d (%v), want %d", size, err, len(content))
	}
}

// checkStaged checks the content and the size of a unit's stagedFile.
func checkStaged(t *testing.T, l *Lake, worker, unit, want string) {
	t.Helper()
	reader, size, err := l.OpenStaged(t.Context(), worker, unit, stagedFile)
	must(t, err)
	if got := readAndClose(t, reader); got != want || size != int64(len(want)) {
		t.Errorf("%s/%s: got %.50q and the size %d, want %.50q and %d", worker, unit, got, size, want, len(want))
	}
}

func checkNotStaged(t *testing.T, l *Lake, worker, unit string) {
	t.Helper()
	_, _, err := l.OpenStaged(t.Context(), worker, unit, stagedFile)
	checkErrorIs(t, "open the staged file", err, fs.ErrNotExist)
}

func checkStagedUnits(t *testing.T, l *Lake, worker string, want ...string) {
	t.Helper()
	units, err := l.StagedUnits(t.Context(), worker)
	got := lists.Map(units, func(u loop.Unit) string { return u.ID() })
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got the staged units %v (%v), want %v", got, err, want)
	}
}

// C19
func TestEachWorkerHasItsOwnStagingArea(t *testing.T) {
	l := openLake(t)

	stage(t, l, "w1", unitA, "first")
	stage(t, l, "w2", unitA, "other")

	checkStaged(t, l, "w1", unitA, "first")
	checkStaged(t, l, "w2", unitA, "other")
}

func TestStagingAFileAgainReplacesIt(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w1", unitA, "first")

	stage(t, l, "w1", unitA, "second")

	checkStaged(t, l, "w1", unitA, "second")
}

func TestAnUnknownWorkerHasNoStagedUnits(t *testing.T) {
	checkStagedUnits(t, openLake(t), "w1")
}

func TestStagedUnitsAreListedInOrderWithoutOtherFolders(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w1", unitB, "b")
	stage(t, l, "w1", unitA, "a")
	must(t, os.Mkdir(localPath(l, "staging/w1/lost+found"), 0o755))

	checkStagedUnits(t, l, "w1", unitA, unitB)
}

func TestStagingWorkersAreListedWithoutOtherFolders(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w1", unitA, "first")
	stage(t, l, "w2", unitA, "other")
	must(t, os.Mkdir(localPath(l, "staging/.snapshot"), 0o755))

	got, err := l.StagingWorkers(t.Context())

	want := []string{"w1", "w2"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}

// C9, C19
func TestASweepRemovesOneWorkersUnitAndMayBeRepeated(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w1", unitA, "first")
	stage(t, l, "w2", unitA, "other")

	for range 2 {
		must(t, l.Sweep(t.Context(), "w1", unitA))

		checkNotStaged(t, l, "w1", unitA)
		checkStaged(t, l, "w2", unitA, "other")
	}
}

func TestASweptUnitCanBeStagedAgain(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w1", unitA, "first")
	must(t, l.Sweep(t.Context(), "w1", unitA))

	stage(t, l, "w1", unitA, "second")

	checkStaged(t, l, "w1", unitA, "second")
}

func TestAStagedFileMayReachTheLimitButNotExceedIt(t *testing.T) {
	l := openWith(t, Options{Dir: t.TempDir(), StageLimit: 1000})
	atLimit := strings.Repeat("x", 1000)
	stage(t, l, "w", unitA, atLimit)

	_, err := l.Stage(t.Context(), "w", unitA, stagedFile, strings.NewReader(atLimit+"x"))

	checkRejected(t, "stage 1,001 bytes", err)
	checkStaged(t, l, "w", unitA, atLimit)
	checkNoDrafts(t, l)
}

func TestAnInterruptedUploadLeavesThePreviousFile(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w", unitA, "previous")
	interrupted := io.MultiReader(strings.NewReader("half"), iotest.ErrReader(io.ErrUnexpectedEOF))

	_, err := l.Stage(t.Context(), "w", unitA, stagedFile, interrupted)

	checkErrorIs(t, "stage", err, io.ErrUnexpectedEOF)
	checkStaged(t, l, "w", unitA, "previous")
	checkNoDrafts(t, l)
}

// writeFileBesideLake creates the file "secret" in the parent of the lake's directory, and returns its path.
func writeFileBesideLake(t *testing.T, l *Lake) string {
	t.Helper()
	path := filepath.Join(filepath.Dir(l.dir), "secret")
	writeFile(t, path, "s")
	return path
}

// C16
func TestAStagedFileNeedsAValidWorkerUnitAndName(t *testing.T) {
	l := openLake(t)
	writeFileBesideLake(t, l)

	for _, c := range []struct{ worker, unit, name string }{
		{"", unitA, stagedFile},
		{"..", unitA, stagedFile},
		{"a/b", unitA, stagedFile},
		{".", unitA, "x"},
		{"w\x00", unitA, "x"},

		{"w", "", stagedFile},
		{"w", "..", stagedFile},
		{"w", unitA + "/..", "x"},
		{"w", "../" + unitA, "x"},

		{"w", unitA, ""},
		{"w", unitA, "."},
		{"w", unitA, ".."},
		{"w", unitA, "../x"},
		{"w", unitA, "a/b"},
		{"w", unitA, ".hidden"},
		{"w", unitA, "a\\b\x00"},
	} {
		_, stageErr := l.Stage(t.Context(), c.worker, c.unit, c.name, strings.NewReader("x"))
		_, _, openErr := l.OpenStaged(t.Context(), c.worker, c.unit, c.name)

		checkRejected(t, fmt.Sprintf("stage %q", c), stageErr)
		checkRejected(t, fmt.Sprintf("open %q", c), openErr)
	}
}

func TestASweepNeedsAValidWorkerAndUnit(t *testing.T) {
	l := openLake(t)

	for _, c := range []struct{ worker, unit string }{{"..", unitA}, {"", unitA}, {"w", ".."}, {"w", ""}} {
		checkRejected(t, fmt.Sprintf("sweep %q", c), l.Sweep(t.Context(), c.worker, c.unit))
	}
}

func TestListingStagedUnitsNeedsAValidWorker(t *testing.T) {
	_, err := openLake(t).StagedUnits(t.Context(), "..")

	checkRejected(t, "list the units of ..", err)
}

// A worker that shares the directory could leave a link instead of a file.
func TestAStagedLinkIsNotFollowed(t *testing.T) {
	l := openLake(t)
	stage(t, l, "w", unitA, "x")
	outside := writeFileBesideLake(t, l)

	for name, target := range map[string]string{"outside": outside, "up": "../../../../secret", "inside": stagedFile} {
		symlinkOrSkip(t, target, filepath.Join(l.dir, "staging/w", unitA, name))

		_, _, err := l.OpenStaged(t.Context(), "w", unitA, name)

		if err == nil || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the link %s: got %v, want an error other than ErrNotExist", name, err)
		}
	}
}

func TestNothingIsStagedThroughALinkOutOfTheLake(t *testing.T) {
	l := openLake(t)
	symlinkOrSkip(t, filepath.Dir(l.dir), localPath(l, "staging/x"))

	_, err := l.Stage(t.Context(), "x", unitA, stagedFile, strings.NewReader("x"))

	if err == nil {
		t.Error("a file was staged outside the lake")
	}
}

func symlinkOrSkip(t *testing.T, target, link string) {
	t.Helper()
	if err := os.Symlink(target, link); err != nil {
		t.Skip(err)
	}
}

// sweepingDisk removes a file's folder just before each of its first renames.
type sweepingDisk struct {
	disk
	sweeps int
}

func (d *sweepingDisk) rename(from, to string) error {
	if d.sweeps > 0 {
		d.sweeps--
		if err := d.removeAll(filepath.Dir(to)); err != nil {
			return err
		}
	}
	return d.disk.rename(from, to)
}

// A worker may deliver a unit again while its first delivery is being settled and swept.
func TestStageRetriesAFewTimesIfItsUnitIsSweptMeanwhile(t *testing.T) {
	for sweeps, wantSuccess := range map[int]bool{1: true, 2: true, stageTries: false} {
		l := openLake(t)
		l.disk = &sweepingDisk{disk: l.disk, sweeps: sweeps}

		_, err := l.Stage(t.Context(), "w1", unitA, stagedFile, strings.NewReader("bytes"))

		if (err == nil) != wantSuccess {
			t.Errorf("%d sweeps: got the error %v, want success = %t", sweeps, err, wantSuccess)
		}
	}
}
