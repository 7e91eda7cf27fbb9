package lake

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"sync"
	"testing"
)

// C16
func TestAKeyIsMadeOfTheKindTheEpochAndTheDigest(t *testing.T) {
	const sum = "0d22cdcc10e6d049dbe1af5123d50873fdfc1a4f58306e58cb6241be9472014d"
	l := openLake(t)
	content := []byte("some bytes")

	for kind, wantKey := range map[Kind]string{
		Pack:      "packs/7/0d/" + sum + ".tar",
		Part:      "parts/7/0d/" + sum + ".parquet",
		Manifest:  "manifests/7/0d/" + sum + ".ndjson",
		Addresses: "manifests/7/0d/" + sum + ".addresses",
		Evidence:  "evidence/7/0d/" + sum + ".bin",
	} {
		got := put(t, l, kind, 7, content)

		if got.Key != wantKey || strings.TrimPrefix(got.Digest.String(), "sha256:") != sum {
			t.Errorf("got the key %s and the digest %s, want %s", got.Key, got.Digest, wantKey)
		}
		if got.Bytes != int64(len(content)) || got.Rows != putRows {
			t.Errorf("got %+v, want %d bytes and %d rows", got, len(content), putRows)
		}
	}
}

var fullObjectKinds = []Kind{Pack, Part, Manifest, Addresses, Evidence}

func TestAnObjectIsReadByItsKeyOrFromItsFile(t *testing.T) {
	l := openLake(t)
	content := []byte("some bytes")

	for _, kind := range fullObjectKinds {
		object := put(t, l, kind, 7, content)

		checkContent(t, l, object.Key, content)
		path, done, err := l.Path(t.Context(), object.Key)
		must(t, err)
		if got := readFile(t, path); !bytes.Equal(got, content) {
			t.Errorf("%s: got %q, want %q", path, got, content)
		}
		done()
	}
}

func TestPutIsIdempotent(t *testing.T) {
	l := openLake(t)

	for _, kind := range fullObjectKinds {
		first := put(t, l, kind, 7, []byte("some bytes"))
		second := put(t, l, kind, 7, []byte("some bytes"))

		if second != first {
			t.Errorf("the second put: got %+v, want %+v", second, first)
		}
	}
	checkNoDrafts(t, l)
}

// C18
func TestEqualBytesHaveAnotherKeyInEachEpoch(t *testing.T) {
	l := openLake(t)

	first := put(t, l, Pack, 1, []byte("some bytes"))
	second := put(t, l, Pack, 2, []byte("some bytes"))

	if first.Key == second.Key || first.Digest != second.Digest {
		t.Errorf("got %+v and %+v, want two keys and one digest", first, second)
	}
}

func TestASecondPutKeepsTheExistingFile(t *testing.T) {
	l := openLake(t)
	content := bytes.Repeat([]byte("pack"), 1000)
	path := localPath(l, put(t, l, Pack, 1, content).Key)
	before, err := os.Stat(path)
	must(t, err)

	put(t, l, Pack, 1, content)

	after, err := os.Stat(path)
	must(t, err)
	if !os.SameFile(before, after) {
		t.Error("the object's file was replaced")
	}
}

func TestASecondPutRepairsATruncatedObject(t *testing.T) {
	l := openLake(t)
	content := bytes.Repeat([]byte("pack"), 1000)
	object := put(t, l, Pack, 1, content)
	must(t, os.Truncate(localPath(l, object.Key), 100))
	checkErrorIs(t, "read the truncated object", errorOf(l.Read(t.Context(), object.Key)), ErrCorrupt)

	put(t, l, Pack, 1, content)

	checkContent(t, l, object.Key, content)
}

func TestConcurrentPutsOfAnObjectNeverExposeAPartOfIt(t *testing.T) {
	l := openLake(t)
	contents := [][]byte{[]byte("a"), bytes.Repeat([]byte("b"), 70_000), bytes.Repeat([]byte("c"), 200_000)}

	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() {
			for _, content := range contents {
				object, err := l.Put(t.Context(), Pack, 1, 0, writing(content))
				if err != nil {
					t.Errorf("put %d bytes: %v", len(content), err)
					continue
				}
				checkContent(t, l, object.Key, content)
			}
		})
	}
	writers.Wait()

	checkNoDrafts(t, l)
	if got := filesUnder(t, localPath(l, "packs")); len(got) != len(contents) {
		t.Errorf("got the files %v, want %d", got, len(contents))
	}
}

func TestAPutWhoseWriterFailsStoresNothing(t *testing.T) {
	l := openLake(t)
	errWriter := errors.New("the writer failed")

	_, err := l.Put(t.Context(), Pack, 1, 0, func(w io.Writer) error {
		if _, err := w.Write(make([]byte, 100_000)); err != nil {
			return err
		}
		return errWriter
	})

	checkErrorIs(t, "put", err, errWriter)
	checkNoFiles(t, l)
}
