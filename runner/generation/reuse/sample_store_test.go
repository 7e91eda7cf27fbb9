package reuse

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"hone/loop"
	"hone/runner/project/foldertest"
)

var twoMembers = []loop.Member{
	{Ext: "image.png", Bytes: []byte("pixels")},
	{Ext: "label.json", Bytes: []byte("{}")},
}

func TestAStoredSampleIsReadBackUnchanged(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sample")

	writeSample(path, twoMembers)

	if got := readSample(path); !reflect.DeepEqual(got, twoMembers) {
		t.Errorf("got %q, want %q", got, twoMembers)
	}
}

func TestAnIncompleteStoredSampleIsNotRead(t *testing.T) {
	const tarEntry = 1024 // a header and a block of content
	path := filepath.Join(t.TempDir(), "sample")
	writeSample(path, twoMembers)
	whole, err := os.ReadFile(path)
	foldertest.Must(t, err)

	for _, length := range []int{0, 10, len(whole) - tarEntry, len(whole) - 1} {
		foldertest.Must(t, os.WriteFile(path, whole[:length], 0o644))

		if got := readSample(path); got != nil {
			t.Errorf("the first %d bytes: got %q, want no sample", length, got)
		}
	}
}
