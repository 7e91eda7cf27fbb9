package lake

import (
	"context"
	"io/fs"
	"slices"
	"testing"

	"hone/internal/lists"
	"hone/loop"
)

// checkListing checks the keys of a folder's objects up to an epoch. Every object must have one byte.
func checkListing(t *testing.T, l *Lake, folder string, lastEpoch uint64, want ...string) {
	t.Helper()
	var got []string
	for object, err := range l.Objects(t.Context(), folder, lastEpoch) {
		must(t, err)
		key, err := ParseKey(object.Key)
		if err != nil || key.Digest != object.Digest || object.Bytes != 1 {
			t.Errorf("got %+v (%v), want the digest of its key and 1 byte", object, err)
		}
		got = append(got, object.Key)
	}

	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s up to epoch %d: got\n%v\nwant\n%v", folder, lastEpoch, got, want)
	}
}

// listingError returns the error with which a listing ends. It fails the test if an object is listed.
func listingError(ctx context.Context, t *testing.T, l *Lake, folder string) error {
	t.Helper()
	var last error
	for object, err := range l.Objects(ctx, folder, 9) {
		if err == nil {
			t.Errorf("list %q: got %s, want only an error", folder, object.Key)
		}
		last = err
	}
	return last
}

// The subtests share the packs, which are slow to write.
func TestManyObjectsAreListed(t *testing.T) {
	l := openLake(t)
	var all, ofTwoEpochs []string
	for i := range 300 {
		epoch := uint64(1 + i%3)
		key := put(t, l, Pack, epoch, []byte{byte(i)}).Key
		all = append(all, key)
		if epoch <= 2 {
			ofTwoEpochs = append(ofTwoEpochs, key)
		}
	}

	t.Run("up to the given epoch", func(t *testing.T) {
		checkListing(t, l, "packs", 2, ofTwoEpochs...)
		checkListing(t, l, "packs", 0)
	})

	t.Run("by a caller that deletes them and stops early", func(t *testing.T) {
		var deleted []string
		for object, err := range l.Objects(t.Context(), "packs", 3) {
			must(t, err)
			if len(deleted) == 6 {
				break
			}
			must(t, l.Delete(t.Context(), object.Key))
			deleted = append(deleted, object.Key)
		}

		remaining := lists.Filter(all, func(key string) bool { return !slices.Contains(deleted, key) })
		if len(remaining) != 300-6 {
			t.Errorf("got %d remaining packs, want %d", len(remaining), 300-6)
		}
		checkListing(t, l, "packs", 3, remaining...)
	})
}

func TestAListingHasAllKindsOfItsFolderAndNoOthers(t *testing.T) {
	l := openLake(t)
	pack := put(t, l, Pack, 1, []byte("p"))
	manifest := put(t, l, Manifest, 1, []byte("m"))
	addresses := put(t, l, Addresses, 1, []byte("a"))

	checkListing(t, l, "packs", 9, pack.Key)
	checkListing(t, l, "manifests", 9, manifest.Key, addresses.Key)
	checkListing(t, l, "evidence", 9)
}

func TestAListingSkipsFilesThatHoneDidNotWrite(t *testing.T) {
	l := openLake(t)
	pack := put(t, l, Pack, 1, []byte("p"))

	for _, path := range []string{
		"packs/readme",
		"packs/1/notes",
		"packs/1/ab/notes.tar",
		"packs/x/ab/notes.tar",
		"packs/2/sub/ab/notes.tar",
	} {
		writeFile(t, localPath(l, path), "x")
	}

	checkListing(t, l, "packs", 2, pack.Key)
}

func TestOnlyAFolderOfObjectsCanBeListed(t *testing.T) {
	l := openLake(t)

	for _, folder := range []string{"staging", "..", ""} {
		checkRejected(t, "list "+folder, listingError(t.Context(), t, l, folder))
	}
}

func TestAListingFailsOnceItsContextIsCancelled(t *testing.T) {
	l := openLake(t)
	put(t, l, Pack, 1, []byte("p"))

	err := listingError(cancelledContext(t), t, l, "packs")

	checkErrorIs(t, "list", err, context.Canceled)
}

func TestTheLastObjectOfAnEpochIsDeletedWithItsFolders(t *testing.T) {
	l := openLake(t)
	first := put(t, l, Pack, 1, []byte("p"))
	second := put(t, l, Pack, 1, []byte("q"))

	must(t, l.Delete(t.Context(), first.Key))
	checkListing(t, l, "packs", 1, second.Key)
	must(t, l.Delete(t.Context(), second.Key))

	checkErrorIs(t, "the epoch's folder", errorOf(l.root.Stat("packs/1")), fs.ErrNotExist)
}

func TestAPutSucceedsAfterAnotherNodeHasRemovedItsFolders(t *testing.T) {
	l := openLake(t)
	put(t, l, Pack, 1, []byte("p"))
	must(t, l.root.RemoveAll("packs/1"))

	again := put(t, l, Pack, 1, []byte("p"))

	checkListing(t, l, "packs", 1, again.Key)
}

// C18
func TestAnObjectMayBeDeletedTwiceAndIsThenMissing(t *testing.T) {
	l := openLake(t)
	object := put(t, l, Pack, 1, []byte("p"))

	must(t, l.Delete(t.Context(), object.Key))
	must(t, l.Delete(t.Context(), object.Key))

	_, _, err := l.OpenObject(t.Context(), object.Key)
	checkErrorIs(t, "open", err, fs.ErrNotExist)
}

func TestDeleteRejectsAPathThatIsNotAKey(t *testing.T) {
	l := openLake(t)

	for _, path := range []string{"staging/w/u/x", "packs/1/ab/../../x", "", "tmp/x"} {
		checkRejected(t, "delete "+path, l.Delete(t.Context(), path))
	}
}

// writePartOfThreePacks writes 1,000 samples. Only the last is in the third pack.
func writePartOfThreePacks(t *testing.T, l *Lake) loop.Object {
	t.Helper()
	rows := sampleRows(0, 1000)
	for i := range rows {
		rows[i].Address.Key = "packs/2/b"
		if i%3 == 0 {
			rows[i].Address.Key = "packs/1/a"
		}
	}
	rows[999].Address.Key = "packs/9/last"
	return writeSamples(t, l, gloveSpace(t), rows...)
}

func TestPacksReturnsEachPackOfAPartOnce(t *testing.T) {
	l := openLake(t)
	part := writePartOfThreePacks(t, l)

	got, err := l.Packs(t.Context(), part.Key, nil, nil)

	slices.Sort(got)
	want := []string{"packs/1/a", "packs/2/b", "packs/9/last"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}

func TestPacksReturnsEachPackOfAnAddressObjectOnce(t *testing.T) {
	l := openLake(t)
	addresses := writeVersion(t, l, threeEntries()).addresses

	got, err := l.Packs(t.Context(), addresses.Key, nil, nil)

	want := []string{packKey(2), packKey(1)}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}

func TestPacksFailsForAnObjectWithoutAddresses(t *testing.T) {
	l := openLake(t)
	verdict := loop.VerdictRow{Campaign: "c", Name: sampleRow(0).Name, Scenario: sampleRow(0).Scenario}

	for name, object := range map[string]loop.Object{
		"a part of verdicts": writeVerdicts(t, l, gloveSpace(t), verdict),
		"a manifest":         writeVersion(t, l, threeEntries()).manifest,
	} {
		if got, err := l.Packs(t.Context(), object.Key, nil, nil); err == nil {
			t.Errorf("%s: got the packs %v, want an error", name, got)
		}
	}
}

// Otherwise, garbage collection would overlook references.
func TestPacksFailsForACorruptOrMissingObject(t *testing.T) {
	l := openLake(t)

	for _, object := range []loop.Object{writePartOfThreePacks(t, l), writeVersion(t, l, threeEntries()).addresses} {
		flipBit(t, localPath(l, object.Key), object.Bytes/2)
		checkErrorIs(t, "corrupt "+object.Key, errorOf(l.Packs(t.Context(), object.Key, nil, nil)), ErrCorrupt)

		must(t, l.Delete(t.Context(), object.Key))
		checkErrorIs(t, "missing "+object.Key, errorOf(l.Packs(t.Context(), object.Key, nil, nil)), fs.ErrNotExist)
	}
}
