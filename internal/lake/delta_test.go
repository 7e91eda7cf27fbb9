package lake

import (
	"bytes"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// C26, I8: however versions differ, a chain of deltas yields the bytes, digest and addresses of the full objects.
func TestDeltasEqualFullManifests(t *testing.T) {
	l, ctx := unsynced(t), t.Context()
	rapid.Check(t, func(t *rapid.T) {
		samples := map[int]entry{}
		var manifest, addresses loop.Object
		var chain []string
		for version := range rapid.IntRange(2, 4).Draw(t, "versions") {
			for _, i := range rapid.SliceOfN(rapid.IntRange(0, 20), 0, 12).Draw(t, "changed") {
				e := entry{manifestRow(loop.Train, 1+i/8, 0, uint64(i%8)), loop.Address{Key: packKey(rapid.ByteMax(2).Draw(t, "pack")), Offset: int64(i) * 1024, Length: 1024}}
				if e.row.Name.Attempt = rapid.IntRange(-1, 1).Draw(t, "attempt"); e.row.Name.Attempt < 0 {
					delete(samples, i)
				} else {
					samples[i] = e
				}
			}
			var entries []entry
			for _, i := range slices.Sorted(maps.Keys(samples)) {
				entries = append(entries, samples[i])
			}
			full, fullAddresses, err := l.WriteManifest(ctx, 1, "loop", int64(len(entries)), pairs(entries))
			if version == 0 || err != nil {
				manifest, addresses = full, fullAddresses
				continue
			}
			chain = slices.Insert(chain, 0, manifest.Key)
			var isDelta bool
			manifest, addresses, isDelta, err = l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", int64(len(entries)), pairs(entries))
			if err != nil || !isDelta || manifest.Digest != full.Digest || manifest.Bytes != full.Bytes || manifest.Rows != full.Rows {
				t.Fatalf("the delta is %+v (%v, %v), the full manifest %+v", manifest, isDelta, err, full)
			}
			expanded, _, err := l.OpenObject(ctx, manifest.Key)
			if err != nil {
				t.Fatal(err)
			}
			got, err := io.ReadAll(expanded)
			expanded.Close()
			if want, _ := l.Read(ctx, full.Key); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("the delta expands to\n%s(%v), not to\n%s", got, err, want)
			}
			for a, err := range l.Addresses(ctx, addresses.Key) {
				if err != nil || len(entries) == 0 || a != entries[0].address {
					t.Fatalf("address %+v (%v) before %+v", a, err, entries)
				}
				entries = entries[1:]
			}
			if bases, err := l.Packs(ctx, manifest.Key); len(entries) > 0 || err != nil || !slices.Equal(bases, chain) {
				t.Fatalf("%d addresses are missing; the bases are %q (%v), not %q", len(entries), bases, err, chain)
			}
		}
	})
}

// unsynced opens a lake that does not wait for the disk.
func unsynced(t *testing.T) *Lake {
	t.Helper()
	l, err := open(Options{Dir: t.TempDir()}, func(root *os.Root) disk { return unsyncedDisk{rooted{root}} })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

type unsyncedDisk struct{ disk }

func (unsyncedDisk) syncDir(string) error { return nil }

func (d unsyncedDisk) create(path string) (file, error) {
	f, err := d.disk.create(path)
	return unsyncedFile{f}, err
}

type unsyncedFile struct{ file }

func (unsyncedFile) Sync() error { return nil }

// C26: the bytes of a delta are a contract, and hold only the rows that its base lacks. A damaged base does not stop
// publishing.
func TestDeltaGolden(t *testing.T) {
	l, ctx, entries := unsynced(t), t.Context(), threeEntries()
	base, baseAddresses, err := l.WriteManifest(ctx, 1, "loop", 2, pairs(entries[:2]))
	if err != nil {
		t.Fatal(err)
	}
	manifest, addresses, _, err := l.WriteDelta(ctx, 1, base.Key, baseAddresses.Key, "loop", 3, pairs(entries))
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]string{
		manifest.Key:  `{"hone":"delta/1","name":"loop","rows":3,"base":"` + base.Key + "\"}\n{\"copy\":[0,2]}\n" + string(appendManifestRow(nil, entries[2].row)),
		addresses.Key: `{"hone":"delta/1","rows":3,"base":"` + baseAddresses.Key + "\"}\n{\"copy\":[0,2]}\n{\"pack\":\"" + packKey(2) + "\"}\n[0,1024,1536]\n",
	} {
		if got, err := l.Read(ctx, key); err != nil || string(got) != want {
			t.Errorf("%s is\n%s(%v), not\n%s", key, got, err, want)
		}
	}
	if err := os.Truncate(filepath.Join(l.dir, base.Key), 100); err != nil {
		t.Fatal(err)
	}
	expanded, _, err := l.OpenObject(ctx, manifest.Key)
	if err != nil {
		t.Fatal(err)
	}
	defer expanded.Close()
	if _, err := io.ReadAll(expanded); err == nil {
		t.Error("the delta of a truncated base reads without error")
	}
	full, _, isDelta, err := l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", 3, pairs(entries))
	if k, _ := ParseKey(full.Key); err != nil || isDelta || k.Kind != Manifest || full.Digest != manifest.Digest {
		t.Errorf("after damage to its base, a version is stored as %+v (%v, %v)", full, isDelta, err)
	}
}
