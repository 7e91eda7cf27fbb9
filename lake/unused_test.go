package lake

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"hone/loop"
)

// C35: the samples of a pack to which no live row and no version refers are found, whether their rows are void, as that
// of a second copy is, or were dropped by a compaction. Erasing them leaves the others in place, and nothing unused.
func TestUnusedSamplesAreErasedC35(t *testing.T) {
	l, ctx := openLake(t), t.Context()
	kinds := []string{"dropped", "live", "second copy", "published and withdrawn", "live too", "last"}
	var pack []byte
	var rows []loop.SampleRow
	for i, kind := range kinds {
		row, before := sampleRow(i), len(pack)
		var err error
		if pack, _, err = loop.AppendSample(pack, row.Name.Key(), []loop.Member{{Ext: "txt", Bytes: fmt.Appendf(nil, "<%s>", kind)}}); err != nil {
			t.Fatal(err)
		}
		row.Address = loop.Address{Offset: int64(before), Length: int64(len(pack) - before)}
		rows = append(rows, row)
	}

	key := put(t, l, Pack, 1, loop.AppendEnd(pack)).Key
	for i := range rows {
		rows[i].Address.Key = key
	}
	part, err := l.WriteSamples(ctx, 1, glove(t), rows[1:5])
	if err != nil {
		t.Fatal(err)
	}

	_, addresses, err := l.WriteManifest(ctx, 1, "loop", 1, func(yield func(loop.ManifestRow, loop.Address) bool) {
		yield(loop.ManifestRow{Name: rows[3].Name, Digest: rows[3].Digest, Weight: 1, Split: rows[3].Name.Domain.String()}, rows[3].Address)
	})
	if err != nil {
		t.Fatal(err)
	}

	lists := []loop.Part{{Object: part, Void: []uint32{1, 2}}, {Object: addresses}}
	if unused, err := l.UnusedRanges(ctx, lists, 0, true); err != nil || len(unused) > 0 {
		t.Errorf("a pack of the open epoch may get more rows, but has the unused samples %v: %v", unused, err)
	}
	unused, err := l.UnusedRanges(ctx, lists, 1, false)
	if want := []loop.Address{rows[0].Address, rows[2].Address, rows[5].Address}; err != nil || !reflect.DeepEqual(unused["loop"], want) {
		t.Fatalf("unused: %v, %v; want %v", unused, err, want)
	}

	rewritten, err := l.Erase(ctx, 2, key, append(unused["loop"], rows[2].Address)) // an erased sample is unused too
	if err != nil {
		t.Fatal(err)
	}

	l.SetForwarding(func(string) string { return rewritten.Key })
	for i, kind := range kinds {
		b, err := l.ReadRange(ctx, key, rows[i].Address.Offset, rows[i].Address.Length)
		if want := i == 1 || i == 3 || i == 4; err != nil || bytes.Contains(b, []byte("<"+kind+">")) != want {
			t.Errorf("the sample %q must stay: %t; %v", kind, want, err)
		}
	}

	if unused, err := l.UnusedRanges(ctx, lists, 2, true); err != nil || len(unused) > 0 {
		t.Errorf("after the erasure, unused: %v, %v", unused, err)
	}
}
