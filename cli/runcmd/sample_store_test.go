package runcmd

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"hone/loop"
)

func TestAnIncompleteStoredSampleIsNotRead(t *testing.T) {
	path := filepath.Join(t.TempDir(), "sample")
	members := []loop.Member{{Ext: "image.png", Bytes: []byte("pixels")}, {Ext: "label.json", Bytes: []byte("{}")}}
	writeSample(path, members)
	if got := readSample(path); !reflect.DeepEqual(got, members) {
		t.Fatalf("got %q, want %q", got, members)
	}

	whole, _ := os.ReadFile(path)
	const tarEntry = 1024 // a header and a block of content
	for _, length := range []int{0, 10, len(whole) - tarEntry, len(whole) - 1} {
		if err := os.WriteFile(path, whole[:length], 0o644); err != nil {
			t.Fatal(err)
		}
		if got := readSample(path); got != nil {
			t.Errorf("the first %d bytes read as %q", length, got)
		}
	}
}
