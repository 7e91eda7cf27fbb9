package lake

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
)

// C26, I8: however versions differ, a chain of deltas yields the bytes, digest and addresses of the full objects.
func TestDeltasEqualFullManifests(t *testing.T) {
	l, ctx := unsynced(t), t.Context()
	rapid.Check(t, func(t *rapid.T) {
		samples := map[int]entry{}
		var manifest, addresses loop.Object
		var chain []string
		var before []entry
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
				manifest, addresses, before = full, fullAddresses, entries
				continue
			}

			chain = slices.Insert(chain, 0, manifest.Key)
			var isDelta bool
			copies, fresh := difference(before, entries)
			before = entries
			manifest, addresses, isDelta, err = l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", int64(len(entries)), copies, pairs(fresh))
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

			first := rapid.IntRange(0, len(entries)).Draw(t, "first")
			checkRowsFrom(t, l, manifest, addresses, entries, first)
			for a, err := range l.Addresses(ctx, addresses.Key) {
				if err != nil || len(entries) == 0 || a != entries[0].address {
					t.Fatalf("address %+v (%v) before %+v", a, err, entries)
				}
				entries = entries[1:]
			}

			if bases, err := l.Packs(ctx, manifest.Key, nil); len(entries) > 0 || err != nil || !slices.Equal(bases, chain) {
				t.Fatalf("%d addresses are missing; the bases are %q (%v), not %q", len(entries), bases, err, chain)
			}
		}
	})
}

// checkRowsFrom checks that reading a version from a row on is like reading a version that has only those rows.
func checkRowsFrom(t rapid.TB, l *Lake, manifest, addresses loop.Object, entries []entry, first int) {
	ctx := context.Background()
	rest := entries[first:]
	var want bytes.Buffer
	writeHeader(&want, ManifestHeader{ManifestFormat, "loop", int64(len(rest))})
	for _, e := range rest {
		want.Write(appendManifestRow(nil, e.row))
	}

	opened, err := l.OpenManifest(ctx, manifest.Key, int64(first))
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	if got, err := io.ReadAll(opened); err != nil || !bytes.Equal(got, want.Bytes()) {
		t.Fatalf("from row %d:\n%s(%v), want\n%s", first, got, err, &want)
	}

	for a, err := range l.AddressesFrom(ctx, addresses.Key, int64(first)) {
		if err != nil || a != rest[0].address {
			t.Fatalf("address %+v (%v) before %+v", a, err, rest)
		}
		rest = rest[1:]
	}
	if len(rest) > 0 {
		t.Fatalf("%d addresses are missing", len(rest))
	}
}

func TestAppendedRowsAreReadWithoutTheBase(t *testing.T) {
	l := unsynced(t)
	var entries []entry
	for i := range uint64(5) {
		entries = append(entries, entry{manifestRow(loop.Train, 1, 0, i), loop.Address{Key: packKey(0), Length: 1024}})
	}

	base, baseAddresses, _ := l.WriteManifest(t.Context(), 1, "loop", 3, pairs(entries[:3]))
	manifest, addresses, _, err := l.WriteDelta(
		t.Context(), 1, base.Key, baseAddresses.Key, "loop", 5, []Copied{{Count: 3}}, pairs(entries[3:]))
	if err := errors.Join(err, l.root.Remove(base.Key), l.root.Remove(baseAddresses.Key)); err != nil {
		t.Fatal(err)
	}
	checkRowsFrom(t, l, manifest, addresses, entries, 3)
}

// difference returns the runs of rows that next shares with base, and its other rows.
func difference(base, next []entry) (copies []Copied, fresh []entry) {
	rows := map[entry]int64{}
	for i, e := range base {
		rows[e] = int64(i)
	}

	for i, e := range next {
		from, shared := rows[e]
		switch last := len(copies) - 1; {
		case !shared:
			fresh = append(fresh, e)
		case last >= 0 && copies[last].Row+copies[last].Count == int64(i) && copies[last].From+copies[last].Count == from:
			copies[last].Count++
		default:
			copies = append(copies, Copied{Row: int64(i), From: from, Count: 1})
		}
	}
	return copies, fresh
}

// C26: single rows are found in a manifest and through its deltas, and each is that of the version that was asked.
func TestRowsOfDeltas(t *testing.T) {
	l, ctx, random := unsynced(t), t.Context(), rand.New(rand.NewPCG(1, 2))
	var entries []entry
	var manifest, addresses loop.Object
	for round := 1; round <= 4; round++ {
		before := entries
		entries = slices.DeleteFunc(slices.Clone(before), func(entry) bool { return random.IntN(round*round) == 5 })
		for i := range entries {
			if random.IntN(100) == 0 {
				entries[i].row.Name.Attempt++
			}
		}

		for i := range 3000 / round / round {
			entries = append(entries, entry{manifestRow(loop.Train, round, i/1000, uint64(i%1000)), loop.Address{Key: packKey(0), Length: 1024}})
		}

		var err error
		if copies, fresh := difference(before, entries); round == 1 {
			manifest, addresses, err = l.WriteManifest(ctx, 1, "loop", int64(len(entries)), pairs(entries))
		} else {
			manifest, addresses, _, err = l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", int64(len(entries)), copies, pairs(fresh))
		}

		if err != nil {
			t.Fatal(err)
		}

		for _, step := range []int{1, 7, 100, 701, len(entries) - 1} {
			for first := range min(step, 40) {
				var names []loop.Name
				var want []loop.ManifestRow
				for i := first; i < len(entries); i += step {
					name := entries[i].row.Name
					name.Attempt = 0
					names, want = append(names, name), append(want, entries[i].row)
				}
				if got, err := l.Rows(ctx, manifest.Key, names); err != nil || !slices.Equal(got, want) {
					t.Fatalf("version %d, every %dth row from %d: the rows differ (%v)", round, step, first, err)
				}
			}
		}
	}

	if _, err := l.Rows(ctx, manifest.Key, []loop.Name{{Round: 9}}); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a missing row gives %v", err)
	}
}

// unsynced opens a lake that does not wait for the disk.
func unsynced(t *testing.T) *Lake {
	t.Helper()
	l, err := open(Options{Dir: t.TempDir()}, func(root *os.Root) disk { return unsyncedDisk{rootDisk{root}} })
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

// C26: the bytes of a delta are a contract, and hold only the rows that its base lacks. A damaged base is not
// used.
func TestDeltaGolden(t *testing.T) {
	l, ctx, entries := unsynced(t), t.Context(), threeEntries()
	base, baseAddresses, err := l.WriteManifest(ctx, 1, "loop", 2, pairs(entries[:2]))
	if err != nil {
		t.Fatal(err)
	}

	manifest, addresses, _, err := l.WriteDelta(ctx, 1, base.Key, baseAddresses.Key, "loop", 3, []Copied{{Count: 2}}, pairs(entries[2:]))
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
	if next, _, stored, err := l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", 3, []Copied{{Count: 3}}, pairs(nil)); err != nil || stored {
		t.Errorf("after damage to its base, a delta is stored as %+v (%v)", next, err)
	}
}

// C18: whichever versions remain, skipping the rows of listed bases leaves the union of their references unchanged.
func TestPacksOfListedBasesAreReadOnce(t *testing.T) {
	l, ctx := unsynced(t), t.Context()
	var keys []string
	var manifest, addresses loop.Object
	var before []entry
	for version := range 5 { // each drops one sample and adds one, and each sample has its own pack
		var entries []entry
		for i := version; i < version+3; i++ {
			entries = append(entries, entry{manifestRow(loop.Train, 1, 0, uint64(i)), loop.Address{Key: packKey(byte(i)), Length: 1024}})
		}

		var err error
		if copies, fresh := difference(before, entries); version == 0 {
			manifest, addresses, err = l.WriteManifest(ctx, 1, "loop", 3, pairs(entries))
		} else {
			manifest, addresses, _, err = l.WriteDelta(ctx, 1, manifest.Key, addresses.Key, "loop", 3, copies, pairs(fresh))
		}
		if err != nil {
			t.Fatal(err)
		}
		keys, before = append(keys, addresses.Key), entries
	}

	for subset := range 1 << len(keys) {
		listed := lists.Set(lists.Filter(keys, func(key string) bool { return subset>>slices.Index(keys, key)&1 == 1 }))
		var got, want []string
		for key := range listed {
			some, err1 := l.Packs(ctx, key, listed)
			all, err2 := l.Packs(ctx, key, nil)
			if err := errors.Join(err1, err2); err != nil {
				t.Fatal(err)
			}
			got, want = append(got, some...), append(want, all...)
		}

		if !maps.Equal(lists.Set(got), lists.Set(want)) {
			t.Errorf("versions %05b refer to %q, not %q", subset, got, want)
		}
		if n := lists.Count(got, func(key string) bool { return key == packKey(2) }); n > 1 {
			t.Errorf("versions %05b: one sample was read %d times", subset, n)
		}
	}
}
