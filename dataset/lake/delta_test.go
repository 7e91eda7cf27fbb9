package lake

import (
	"bytes"
	"context"
	"io"
	"iter"
	"maps"
	"os"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/tests/long"
)

// writeNextVersion stores a version as a delta of base, or in full if base is the zero version.
func writeNextVersion(t rapid.TB, l *Lake, base version, entries []entry) version {
	t.Helper()
	if base.manifest.Key == "" {
		return writeVersion(t, l, entries)
	}

	copies, added := difference(base.entries, entries)
	manifest, addresses, stored, err := l.WriteDelta(context.Background(), 1,
		base.manifest.Key, base.addresses.Key, "loop", int64(len(entries)), copies, sequenceOf(added))
	if err != nil || !stored {
		t.Fatalf("write a delta: got stored = %t (%v), want true", stored, err)
	}

	manifest, isIntact, err := l.HashManifest(context.Background(), manifest, addresses.Key)
	if err != nil || !isIntact {
		t.Fatalf("hash a delta: got intact = %t (%v), want true", isIntact, err)
	}
	return version{manifest, addresses, entries}
}

// difference returns the runs of rows that next shares with base, and its other rows.
func difference(base, next []entry) (copies []Copied, added []entry) {
	rowInBase := map[entry]int64{}
	for i, e := range base {
		rowInBase[e] = int64(i)
	}

	for i, e := range next {
		from, isShared := rowInBase[e]
		if !isShared {
			added = append(added, e)
			continue
		}

		if len(copies) > 0 {
			last := &copies[len(copies)-1]
			if last.Row+last.Count == int64(i) && last.From+last.Count == from {
				last.Count++
				continue
			}
		}
		copies = append(copies, Copied{Row: int64(i), From: from, Count: 1})
	}
	return copies, added
}

// storesUnchangedDelta reports whether WriteDelta stores a delta that copies all of base, and HashManifest accepts it.
func storesUnchangedDelta(t *testing.T, l *Lake, base version) bool {
	t.Helper()
	rows := int64(len(base.entries))
	manifest, addresses, stored, err := l.WriteDelta(t.Context(), 1,
		base.manifest.Key, base.addresses.Key, "loop", rows, []Copied{{Count: rows}}, sequenceOf(nil))
	if stored {
		_, stored, err = l.HashManifest(t.Context(), manifest, addresses.Key)
	}
	must(t, err)
	return stored
}

// trainingEntry returns a training sample of the first round, which fills a pack.
func trainingEntry(index int, pack byte) entry {
	return entry{manifestRow(sample.Train, 1, 0, uint64(index)), loop.Address{Key: packKey(pack), Length: 1024}}
}

// C26, I8
func TestAChainOfDeltasReadsLikeTheFullManifest(t *testing.T) {
	long.Medium(t)
	l := openUnsynced(t)

	rapid.Check(t, func(t *rapid.T) {
		samples := map[int]entry{}
		versions := rapid.IntRange(2, 4).Draw(t, "versions")
		latest := writeVersion(t, l, drawChanges(t, samples))
		var bases []string // the newest first

		for range versions - 1 {
			entries := drawChanges(t, samples)
			full := writeVersion(t, l, entries)
			bases = slices.Insert(bases, 0, latest.manifest.Key)

			latest = writeNextVersion(t, l, latest, entries)

			checkExpandsTo(t, l, latest, full)
			checkRowsFrom(t, l, latest, rapid.IntRange(0, len(entries)).Draw(t, "first"))
			gotBases, err := l.Packs(t.Context(), latest.manifest.Key, nil, nil)
			if err != nil || !slices.Equal(gotBases, bases) {
				t.Fatalf("got the bases %q (%v), want %q", gotBases, err, bases)
			}
		}
	})
}

// drawChanges adds, replaces and removes some samples, and returns all that remain, in order.
func drawChanges(t *rapid.T, samples map[int]entry) []entry {
	const removed = -1
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, 20), 0, 12).Draw(t, "changed") {
		pack := rapid.ByteMax(2).Draw(t, "pack")
		attempt := rapid.IntRange(removed, 1).Draw(t, "attempt")
		if attempt == removed {
			delete(samples, i)
			continue
		}

		row := manifestRow(sample.Train, 1+i/8, 0, uint64(i%8))
		row.Name.Attempt = attempt
		samples[i] = entry{row, loop.Address{Key: packKey(pack), Offset: int64(i) * 1024, Length: 1024}}
	}
	return lists.Map(lists.SortedKeys(samples), func(i int) entry { return samples[i] })
}

// checkExpandsTo checks that a delta has the digest, size, bytes and addresses of a version that is stored in full.
func checkExpandsTo(t *rapid.T, l *Lake, delta, full version) {
	t.Helper()
	wantObject := full.manifest
	wantObject.Key = delta.manifest.Key
	if delta.manifest != wantObject {
		t.Fatalf("got the manifest %+v, want %+v", delta.manifest, wantObject)
	}

	want, err := l.Read(t.Context(), full.manifest.Key)
	must(t, err)
	expanded, _, err := l.OpenObject(t.Context(), delta.manifest.Key)
	must(t, err)
	if got := readAndClose(t, expanded); got != string(want) {
		t.Fatalf("the expanded delta: got\n%swant\n%s", got, want)
	}

	checkAddresses(t, l.Addresses(t.Context(), delta.addresses.Key), full.entries)
}

// checkRowsFrom checks that reading a version from a row on is like reading a version that has only those rows.
func checkRowsFrom(t rapid.TB, l *Lake, v version, first int) {
	t.Helper()
	rest := v.entries[first:]
	var want bytes.Buffer
	must(t, writeHeader(&want, ManifestHeader{Hone: ManifestFormat, Name: "loop", Rows: int64(len(rest))}))
	for _, e := range rest {
		want.Write(appendManifestRow(nil, e.row))
	}

	manifest, err := l.OpenManifest(context.Background(), v.manifest.Key, int64(first))
	must(t, err)
	if got := readAndClose(t, manifest); got != want.String() {
		t.Fatalf("from row %d: got\n%swant\n%s", first, got, &want)
	}

	checkAddresses(t, l.AddressesFrom(context.Background(), v.addresses.Key, int64(first)), rest)
}

func checkAddresses(t rapid.TB, addresses iter.Seq2[loop.Address, error], entries []entry) {
	t.Helper()
	got, err := collect(addresses)
	if want := addressesOf(entries); err != nil || !slices.Equal(got, want) {
		t.Fatalf("got the addresses %+v (%v), want %+v", got, err, want)
	}
}

func TestAppendedRowsAreReadWithoutTheBase(t *testing.T) {
	l := openUnsynced(t)
	entries := lists.Tabulate(5, func(i int) entry { return trainingEntry(i, 0) })
	base := writeVersion(t, l, entries[:3])
	delta := writeNextVersion(t, l, base, entries)

	must(t, l.root.Remove(base.manifest.Key))
	must(t, l.root.Remove(base.addresses.Key))

	checkRowsFrom(t, l, delta, 3)
}

// writeBaseAndDelta stores the first two of threeEntries, and a delta that adds the third.
func writeBaseAndDelta(t *testing.T, l *Lake) (base, delta version) {
	t.Helper()
	base = writeVersion(t, l, threeEntries()[:2])
	return base, writeNextVersion(t, l, base, threeEntries())
}

// C26: the bytes are a contract. A delta has only the rows that its base lacks.
func TestADeltaHasTheGoldenBytes(t *testing.T) {
	l := openUnsynced(t)

	base, delta := writeBaseAndDelta(t, l)

	wantManifest := `{"hone":"delta/1","name":"loop","rows":3,"base":"` + base.manifest.Key + `"}
{"copy":[0,2]}
` + string(appendManifestRow(nil, threeEntries()[2].row))
	wantAddresses := `{"hone":"delta/1","rows":3,"base":"` + base.addresses.Key + `"}
{"copy":[0,2]}
{"pack":"` + packKey(2) + `"}
[0,1024,1536]
`
	checkContent(t, l, delta.manifest.Key, []byte(wantManifest))
	checkContent(t, l, delta.addresses.Key, []byte(wantAddresses))
}

func TestADeltaOfATruncatedBaseCannotBeRead(t *testing.T) {
	l := openUnsynced(t)
	base, delta := writeBaseAndDelta(t, l)
	must(t, os.Truncate(localPath(l, base.manifest.Key), 100))

	got, err := io.ReadAll(openObject(t, l, delta.manifest.Key))

	if err == nil {
		t.Errorf("got %q, want an error", got)
	}
}

// C26
func TestAChainWithATruncatedBaseIsNotExtended(t *testing.T) {
	l := openUnsynced(t)
	base, delta := writeBaseAndDelta(t, l)

	must(t, os.Truncate(localPath(l, base.manifest.Key), 100))

	if storesUnchangedDelta(t, l, delta) {
		t.Error("a delta was stored although the start of its chain is truncated")
	}
}

// C18: whichever versions remain, skipping the rows of scanned bases leaves the union of their references unchanged.
func TestRowsThatVersionsShareAreScannedOnceForTheirPacks(t *testing.T) {
	l := openUnsynced(t)
	var keys []string
	var latest version
	for first := range 5 { // each version drops one sample and adds one, and each sample has its own pack
		entries := lists.Tabulate(3, func(i int) entry { return trainingEntry(first+i, byte(first+i)) })
		latest = writeNextVersion(t, l, latest, entries)
		keys = append(keys, latest.addresses.Key)
	}

	for subset := range 1 << len(keys) {
		scanned := map[string]bool{}
		for i, key := range keys {
			if subset&(1<<i) != 0 {
				scanned[key] = true
			}
		}

		var got, want []string
		for key := range scanned {
			unshared, err := l.Packs(t.Context(), key, scanned, nil)
			must(t, err)
			all, err := l.Packs(t.Context(), key, nil, nil)
			must(t, err)
			got = append(got, unshared...)
			want = append(want, all...)
		}

		if !maps.Equal(lists.Set(got), lists.Set(want)) {
			t.Errorf("versions %05b: got the references %q, want %q", subset, got, want)
		}
		if scans := lists.Count(got, func(key string) bool { return key == packKey(2) }); scans > 1 {
			t.Errorf("versions %05b: got %d scans of a shared sample, want at most 1", subset, scans)
		}
	}
}
