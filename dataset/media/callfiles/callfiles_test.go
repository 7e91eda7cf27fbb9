package callfiles

import (
	"archive/zip"
	"bytes"
	"math/rand/v2"
	"testing"
	"testing/fstest"
)

// copiesOf packs a table for some samples, and counts those whose archives have it.
func copiesOf(t *testing.T, table []byte, samples int) (copies int) {
	t.Helper()
	call, err := Pack(fstest.MapFS{"meta/table.csv": {Data: table}}, []string{"meta/table.csv"}, 1, samples)
	if err != nil {
		t.Fatal(err)
	}
	for n := range samples {
		member, _ := call.ArchiveOf(n, "images/7.png")
		archive, err := Open(member)
		if err != nil || archive.CallID != call.id || archive.Own != "images/7.png" {
			t.Fatalf("got %+v, %v", archive, err)
		}
		if files, _ := archive.Files(); bytes.Equal(files["meta/table.csv"], table) {
			copies++
		}
	}
	return copies
}

func TestEverySampleHasTheFilesOfItsCallUnlessTheyAreLarge(t *testing.T) {
	large := make([]byte, maxRepeatedBytes/2)
	rand.NewChaCha8([32]byte{}).Read(large)

	if got := copiesOf(t, []byte("file,label"), 100); got != 100 {
		t.Errorf("%d samples have a small table", got)
	}
	if got := copiesOf(t, large, 100); got != minCopies {
		t.Errorf("%d samples have a large table", got)
	}
}

func TestAnArchiveCannotNameAPathOutsideItsCall(t *testing.T) {
	for comment, name := range map[string]string{"id/a.png": "../table.csv", "../a.png": "table.csv", "": "table.csv"} {
		var member bytes.Buffer
		archive := zip.NewWriter(&member)
		archive.SetComment(comment)
		archive.Create(name)
		archive.Close()

		if _, err := Open(member.Bytes()); err == nil {
			t.Errorf("%q in %q was accepted", name, comment)
		}
	}
}
