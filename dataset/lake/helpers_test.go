package lake

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"pgregory.net/rapid"

	"hone/loop"
)

// bucketVariable names a bucket in which openLake opens its lakes.
const bucketVariable = "HONE_TEST_BUCKET"

// openLake opens an empty lake: in a directory, or under a new prefix if bucketVariable is set.
func openLake(t testing.TB) *Lake {
	t.Helper()
	options := Options{Dir: filepath.Join(t.TempDir(), "data", "lake")}
	if bucketURL := os.Getenv(bucketVariable); bucketURL != "" {
		options.Bucket = bucketURL + "/" + rand.Text()
	}
	return openWith(t, options)
}

// openWith opens a lake until the test ends.
func openWith(t testing.TB, options Options) *Lake {
	t.Helper()
	l, err := Open(options)
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

// openOnDisk opens an empty lake in a directory, on the disk that wrap makes of the real one.
func openOnDisk(t testing.TB, wrap func(rootDisk) disk) *Lake {
	t.Helper()
	l, err := open(Options{Dir: t.TempDir()}, func(root *os.Root) disk { return wrap(rootDisk{root}) })
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

// openUnsynced opens a lake that does not wait for the disk, for tests that write many objects.
func openUnsynced(t testing.TB) *Lake {
	t.Helper()
	return openOnDisk(t, func(d rootDisk) disk { return unsyncedDisk{d} })
}

type unsyncedDisk struct{ disk }

func (unsyncedDisk) syncDir(string) error { return nil }

func (d unsyncedDisk) create(path string) (file, error) {
	f, err := d.disk.create(path)
	return unsyncedFile{f}, err
}

type unsyncedFile struct{ file }

func (unsyncedFile) Sync() error { return nil }

// putRows is the number of rows that put declares for an object.
const putRows = 3

func put(t testing.TB, l *Lake, kind Kind, epoch uint64, content []byte) loop.Object {
	t.Helper()
	object, err := l.Put(t.Context(), kind, epoch, putRows, writing(content))
	must(t, err)
	return object
}

// writing returns a callback for Put that writes content.
func writing(content []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}
}

// must ends a test or a property after an error.
func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// errorOf returns the error of a call that has two results.
func errorOf[T any](_ T, err error) error { return err }

// isRejection reports whether err says that the input is invalid.
func isRejection(err error) bool {
	_, ok := errors.AsType[*loop.Error](err)
	return ok
}

func checkRejected(t testing.TB, action string, err error) {
	t.Helper()
	if !isRejection(err) {
		t.Errorf("%s: got %v, want a validation error", action, err)
	}
}

func checkErrorIs(t testing.TB, action string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: got the error %v, want %v", action, err, want)
	}
}

// checkContent checks the bytes of an object.
func checkContent(t testing.TB, l *Lake, key string, want []byte) {
	t.Helper()
	got, err := l.Read(t.Context(), key)
	if err != nil || string(got) != string(want) {
		t.Errorf("read %s: got %d bytes (%v)\n%.1000q\nwant %d bytes\n%.1000q",
			key, len(got), err, got, len(want), want)
	}
}

// draftNames lists the lake's temporary files.
func draftNames(t testing.TB, l *Lake) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(l.dir, "tmp"))
	must(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

func checkNoDrafts(t testing.TB, l *Lake) {
	t.Helper()
	if names := draftNames(t, l); len(names) != 0 {
		t.Errorf("got the drafts %v, want none", names)
	}
}

func checkNoFiles(t testing.TB, l *Lake) {
	t.Helper()
	if paths := filesUnder(t, l.dir); len(paths) != 0 {
		t.Errorf("got the files %v, want none", paths)
	}
}

// filesUnder returns the paths of the files at any depth of a directory, which need not exist.
func filesUnder(t testing.TB, dir string) (paths []string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			paths = append(paths, path)
		}
		return ignoring(err, fs.ErrNotExist)
	}))
	return paths
}

// localPath returns the path of a key in the lake's directory. For a bucket, that is the cached file.
func localPath(l *Lake, key string) string { return filepath.Join(l.dir, key) }

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return content
}

func readAndClose(t rapid.TB, reader io.ReadCloser) string {
	t.Helper()
	content, err := io.ReadAll(reader)
	must(t, errors.Join(err, reader.Close()))
	return string(content)
}

// writeFile creates or overwrites a file, and creates its directories.
func writeFile(t testing.TB, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(content), 0o644))
}

// flipBit changes one bit of a file. A second call restores it.
func flipBit(t testing.TB, path string, offset int64) {
	t.Helper()
	content := readFile(t, path)
	content[offset] ^= 1
	writeFile(t, path, string(content))
}

// setForTest changes a package variable until the test ends.
func setForTest[T any](t testing.TB, variable *T, value T) {
	before := *variable
	t.Cleanup(func() { *variable = before })
	*variable = value
}

func cancelledContext(t testing.TB) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	return ctx
}
