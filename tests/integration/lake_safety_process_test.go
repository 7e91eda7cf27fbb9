package integration

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/lake/laketest"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// serverOn prepares a server that uses a lake and takes no snapshots.
func serverOn(t *testing.T, lake string) signals {
	if testing.Short() {
		t.Skip("starts servers")
	}

	c := newCrew(t, patient(t))
	plain := c.commands["server"]
	c.commands["server"] = func() *exec.Cmd {
		command := plain()
		command.Args = append(command.Args, "--lake", lake, "--snapshot-every", "0")
		return command
	}
	return signals{c}
}

func startedOn(t *testing.T, lake string) signals {
	s := serverOn(t, lake)
	s.start("server")
	s.put(shapes.SpaceDocument, nil, nil)
	return s
}

// copyOf prepares a server whose Raft data is a disk snapshot of a running one's.
func copyOf(s signals, lake string) signals {
	s.try("", 0, "", "lake", "gc") // the leader has its mark now, and is idle
	clone := serverOn(s.t, lake)
	noError(s.t, os.CopyFS(filepath.Join(clone.data("server"), "raft"), os.DirFS(filepath.Join(s.data("server"), "raft"))))
	return clone
}

const otherCopy = "another copy of this data directory"

// C18: a server that starts from a copy of a data directory deletes nothing that the original needs.
func TestCopiedDataDirectoryC18(t *testing.T) {
	long.Large(t)
	lakes := map[string]func(*testing.T) (location, files string){
		"directory": func(t *testing.T) (string, string) { dir := t.TempDir(); return dir, dir },
		"bucket":    func(t *testing.T) (string, string) { return laketest.Bucket(t) },
	}
	for kind, newLake := range lakes {
		t.Run(kind+": the original has moved on, and is down", func(t *testing.T) {
			lake, _ := newLake(t)
			original := startedOn(t, lake)
			clone := copyOf(original, lake)
			original.importTexts("later", "", "a")
			original.try("", 0, "", "lake", "gc", "--dry-run")
			original.kill("server")

			clone.start("server")
			clone.try("", 4, otherCopy, "lake", "gc")
			clone.try("", 0, otherCopy, "status")

			original.start("server")
			original.try("", 0, "", "lake", "gc")
			original.try("", 0, "good", "dataset", "verify", "later@1")
		})

		t.Run(kind+": the original is idle, and the copy deletes a dataset", func(t *testing.T) {
			lake, files := newLake(t)
			original := startedOn(t, lake)
			original.importTexts("field", "", "a")
			clone := copyOf(original, lake)

			clone.start("server")
			clone.try("", 0, "", "dataset", "delete", "field", "--reason", "a rehearsal", "--yes")
			clone.try("", 4, otherCopy, "lake", "gc")
			original.try("", 4, otherCopy, "lake", "gc")

			// The operator keeps the original, as its message says.
			clone.kill("server")
			for _, mark := range regexp.MustCompile(`leaders/[\w.-]*\w`).FindAllString(original.try("", 0, "", "status"), -1) {
				noError(t, os.RemoveAll(filepath.Join(files, mark)))
			}
			original.try("", 0, "", "lake", "gc")
			original.try("", 0, "good", "dataset", "verify", "field@1")
		})
	}
}

// packsWith returns the packs that hold a text of importTexts.
func packsWith(t *testing.T, lake, name string) (packs []string) {
	noError(t, filepath.WalkDir(filepath.Join(lake, "packs"), func(path string, _ fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(unpacked(path, content), []byte("the record of "+name)) {
			packs = append(packs, path)
		}
		return err
	}))
	return packs
}

func (s signals) eraseText(name string) {
	s.try("", 0, "", "sample", "erase", "--space", "shapes", "--where", "example LIKE '"+name+"%'", "--reason", "request", "--yes")
}

func (s signals) expectPurged(want ...bool) {
	s.t.Helper()
	all, err := s.client.Deletions(s.ctx)
	if err != nil || !slices.EqualFunc(all, want, func(d api.Deletion, purged bool) bool { return d.Purged == purged }) {
		s.t.Fatalf("the deletions are %+v, %v; want them purged as %v", all, err, want)
	}
}

// C35: one collection purges a pack that has an erased sample, although its other samples were deleted as well.
func TestErasureInADeletedDatasetC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	lake := t.TempDir()
	s := startedOn(t, lake)
	s.importTexts("one", "", "first", "other")
	s.importTexts("two", "", "second", "another")
	s.eraseText("first")
	s.eraseText("second")
	s.try("", 0, "", "dataset", "delete", "one", "--reason", "request", "--yes")

	s.try("", 0, "", "lake", "gc")
	s.expectPurged(true, true, true)
	for name, want := range map[string]int{"first": 0, "other": 0, "second": 0, "another": 1} {
		if packs := packsWith(t, lake, name); len(packs) != want {
			t.Errorf("%s is in %v, want %d packs", name, packs, want)
		}
	}
}

// C35: a pack that cannot be rewritten is named, keeps its own erasure unfinished, and blocks no other.
func TestDamagedPackIsSetAsideC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for _, damage := range []string{"truncated, then its dataset is deleted", "missing, then restored"} {
		t.Run(damage, func(t *testing.T) {
			lake := t.TempDir()
			s := startedOn(t, lake)
			s.importTexts("one", "", "first", "other")
			s.importTexts("two", "", "second", "another")
			s.eraseText("first")
			s.eraseText("second")

			pack := packsWith(t, lake, "first")[0]
			whole, err := os.ReadFile(pack)
			noError(t, err)
			noError(t, os.Remove(pack))
			truncated := strings.HasPrefix(damage, "truncated")
			if truncated {
				noError(t, os.WriteFile(pack, whole[:len(whole)/4], 0o600))
			}

			s.try("", 4, filepath.Base(pack), "lake", "gc")
			s.kill("server")
			s.start("server")
			s.expectPurged(false, true)
			s.try("", 0, filepath.Base(pack), "lake", "deletions")
			if left := packsWith(t, lake, "second"); len(left) > 0 {
				t.Errorf("the other erasure is reported, but %v hold its bytes", left)
			}

			want := []bool{true, true}
			if truncated {
				s.try("", 0, "", "dataset", "delete", "one", "--reason", "damaged", "--yes")
				want = append(want, true)
			} else {
				noError(t, os.WriteFile(pack, whole, 0o600))
			}
			s.try("", 0, "", "lake", "gc")
			s.expectPurged(want...)
			if left := packsWith(t, lake, "first"); len(left) > 0 {
				t.Errorf("%v hold the erased bytes", left)
			}
		})
	}
}

func TestReadersOfADatasetNameAMissingOrDamagedPack(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	lake := t.TempDir()
	s := startedOn(t, lake)

	// Random bytes keep the packs uncompressed, so that only a sample's digest reveals a changed byte.
	for seed, dataset := range []string{"one", "two"} {
		dir := t.TempDir()
		noise := rand.NewChaCha8([32]byte{byte(seed)})
		for i := range 5 {
			content := make([]byte, 20_000)
			_, _ = noise.Read(content)
			copy(content, "the record of "+dataset)
			noError(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".bin")), content, 0o600))
		}
		s.try("", 0, "", "import", dir, "--space", "shapes", "--name", dataset)
	}
	s.try("", 0, "", "dataset", "publish", "both", "--from", "one@1", "--from", "two@1")

	pack := packsWith(t, lake, "two")[0]
	whole, err := os.ReadFile(pack)
	noError(t, err)
	changed := func(at int) []byte { return slices.Concat(whole[:at], []byte{^whole[at]}, whole[at+1:]) }
	lastRecord := bytes.LastIndex(whole, []byte("the record of"))

	for _, c := range []struct {
		content []byte
		fault   string
	}{
		{nil, "missing"},
		{whole[:len(whole)/2], "damaged"},
		{changed(lastRecord), "damaged"},
		{changed(lastRecord - 512), "damaged"}, // a tar header
	} {
		noError(t, os.RemoveAll(pack))
		if c.content != nil {
			noError(t, os.WriteFile(pack, c.content, 0o600))
		}

		want := filepath.Base(pack) + " in the server's lake is " + c.fault
		for _, dataset := range []string{"two", "both"} { // the pack is read first, or after another
			s.try("", cmdutil.ExitFailure, want, "dataset", "verify", dataset)
			s.try("", cmdutil.ExitFailure, want, "dataset", "export", dataset, "--to", t.TempDir()+"/out")
		}
	}

	noError(t, os.WriteFile(pack, whole, 0o600))
	s.try("", 0, "10 of 10", "dataset", "verify", "both")

	// After a purge the error names the rewritten pack. A backup of the original would have the erased sample.
	erased := s.query("SELECT min(digest) FROM shapes.samples WHERE campaign = 'two'")
	s.try("", 0, "", "sample", "erase", erased, "--reason", "request 7", "--yes")
	s.try("", 0, "", "lake", "gc")
	rewritten := packsWith(t, lake, "two")[0]
	if rewritten == pack {
		t.Fatal("the purge has not replaced the pack")
	}
	noError(t, os.Remove(rewritten))
	s.try("", cmdutil.ExitFailure, filepath.Base(rewritten)+" in the server's lake is missing", "dataset", "verify", "two")
}

// C35: beside a damaged part, erased bytes leave the lake, the packs that the part lists stay, and no purge is reported.
func TestDamagedPartIsSetAsideC35(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	lake := t.TempDir()
	s := startedOn(t, lake)
	s.importTexts("one", "", "first")
	parts, err := filepath.Glob(filepath.Join(lake, "parts/*/*/*"))
	noError(t, err)
	s.importTexts("two", "", "second", "another")
	s.eraseText("second")
	noError(t, os.Rename(parts[0], parts[0]+".good"))
	noError(t, os.WriteFile(parts[0], []byte("damaged"), 0o600))

	s.try("", 4, filepath.Base(parts[0]), "lake", "gc")
	s.expectPurged(false)
	if len(packsWith(t, lake, "second")) != 0 || len(packsWith(t, lake, "first")) != 1 {
		t.Error("only the erased sample should have left the lake")
	}

	noError(t, os.Remove(parts[0]))
	s.try("", 4, filepath.Base(parts[0]), "lake", "gc")

	noError(t, os.Rename(parts[0]+".good", parts[0]))
	s.try("", 0, "", "lake", "gc")
	s.expectPurged(true)

	// The other remedy works even if the dataset's own manifest is lost.
	noError(t, os.RemoveAll(filepath.Join(lake, "manifests")))
	s.try("", 0, "", "dataset", "delete", "two", "--reason", "damaged", "--yes")
	s.try("", 0, "", "lake", "gc")
	s.expectPurged(true, true)
}

// C35: an erasure completes while others import without a pause.
func TestErasureBesideImportsC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := startedOn(t, t.TempDir())
	s.importTexts("field", "", "first", "other")

	ctx, stop := context.WithCancel(s.ctx)
	var importer sync.WaitGroup
	defer importer.Wait()
	defer stop()
	dir := t.TempDir()
	importer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			_ = os.WriteFile(filepath.Join(dir, "note.txt"), fmt.Append(nil, "note ", i), 0o600)
			if code, _ := s.hone("import", dir, "--space", "shapes", "--name", "stream"); code != 0 {
				t.Errorf("import %d failed", i)
				return
			}
		}
	})
	s.eraseText("first")
}

// C35: an erasure whose leader dies is listed as unfinished until it is repeated. A refused one is not listed.
func TestInterruptedErasureIsListedC35(t *testing.T) {
	long.Large(t)
	t.Parallel()
	s := startedOn(t, t.TempDir())
	s.importTexts("field", "", "first", "other")
	unfinished := func() int {
		list, err := s.client.DeletionList(s.ctx)
		noError(t, err)
		return len(list.Unfinished)
	}
	erase := []string{"sample", "erase", "--space", "shapes", "--reason", "request", "--yes", "--where"}

	s.try("", 1, "", append(erase, "misspelt = 1")...)
	if unfinished() != 0 {
		t.Error("a refused request is listed")
	}

	s.commands["erase"] = func() *exec.Cmd {
		endless := "(SELECT sum(hash(range)) FROM range(1000000000000)) > 0"
		return exec.Command(honeBinary(t), append(erase, endless, "--server", s.server)...)
	}
	s.start("erase")
	s.await("the erasure begins", func() error {
		got := unfinished()
		return await.That(got == 1, got)
	})
	s.kill("server", "erase")
	s.start("server")
	s.try("", 3, "", append(erase, "example = 'misspelt'")...)
	s.try("", 0, `"request" is unfinished`, "lake", "deletions")

	s.eraseText("first")
	if unfinished() != 0 {
		t.Error("the request is still listed after its repetition")
	}
}
