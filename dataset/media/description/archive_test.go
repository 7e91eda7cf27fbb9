package description

import (
	"reflect"
	"testing"

	"hone/dataset/media/quality/neighbours"
	"hone/internal/filetree"
)

// describeInNewProcess returns the views of a set, as a server that starts at a revision computes and saves them.
func describeInNewProcess(t *testing.T, dir string, revision int, set Set) []*neighbours.Views {
	t.Helper()
	d := &Describer{Archive: &Archive{Dir: dir, Build: "1"}}
	d.Archive.Advance(revision)
	defer d.Archive.Save()
	return viewsOf(t, d, set, framing)
}

func TestTheNextProcessReadsOnlyWhatTheLastOneHasNotUsed(t *testing.T) {
	dir := t.TempDir()
	s := &store{t: t}
	old := s.set(3, 16)
	recent := s.set(3, 16)
	describeInNewProcess(t, dir, 2, old)
	want := describeInNewProcess(t, dir, 2, recent)

	s.reads.Store(0)
	if got := describeInNewProcess(t, dir, 2, recent); !reflect.DeepEqual(got, want) || s.reads.Load() > 0 {
		t.Errorf("the views differ, or took %d reads", s.reads.Load())
	}
	describeInNewProcess(t, dir, 2, old)
	if s.reads.Load() == 0 {
		t.Error("the archive keeps unused descriptions")
	}
}

func TestAnErasureEmptiesTheArchiveC35(t *testing.T) {
	dir := t.TempDir()
	s := &store{t: t}
	describeInNewProcess(t, dir, 2, s.set(3, 16))
	d := &Describer{Archive: &Archive{Dir: dir, Build: "1"}}

	d.Archive.Advance(1)
	if len(filetree.Entries(dir)) == 0 {
		t.Fatal("a server that is still replaying its log removes the archive")
	}
	viewsOf(t, d, s.set(3, 16), framing)
	d.Archive.Advance(3)
	d.Archive.Save()

	if left := filetree.Entries(dir); len(left) > 0 {
		t.Errorf("%v remains", left)
	}
}
