package integration

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"hone/coordinator/state"
	"hone/tests/long"
)

// TestReleasedHistory lets a server live through testdata/history/history.sh, and keeps its
// directory, a snapshot, and its answers to questions.txt for the builds to come.
func TestReleasedHistory(t *testing.T) {
	if !*release {
		long.Missing(t, "writes what a release keeps, and is run by `just release`")
	}

	c := newCrew(t, patient(t))
	c.worker("w1", 2)
	c.trainer("job", "first", 2, false)
	c.start("server", "w1", "job")
	history, err := filepath.Abs("testdata/history")
	if err != nil {
		t.Fatal(err)
	}

	live := exec.CommandContext(c.ctx, "/bin/sh", filepath.Join(history, "history.sh"))
	live.Dir = t.TempDir()
	live.Env = append(os.Environ(), "PATH="+filepath.Dir(honeBinary(t))+string(os.PathListSeparator)+os.Getenv("PATH"),
		"HONE_SERVER="+c.server, "HONE_AUTHOR=keeper", "EXAMPLES="+filepath.Join(history, "../../../../examples"))
	if out, err := live.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	for _, name := range []string{"w1", "job", "server"} {
		c.stop(name)
	}

	// The responses are recorded without workers, because the test that opens the data has none either.
	c.start("server")
	questions, err := os.ReadFile(filepath.Join(history, "questions.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.client.Status(c.ctx); err != nil {
		t.Fatal(err)
	}

	var answers bytes.Buffer
	for line := range strings.Lines(string(questions)) {
		words := strings.Fields(line)
		if query, ok := strings.CutPrefix(line, "sql "); ok {
			words = []string{"sql", strings.TrimSpace(query)}
		}

		got, err := ask(c.ctx, c.server, words)
		if err != nil {
			t.Fatal(err)
		}
		text, err := json.Marshal(answer{words, got})
		if err != nil {
			t.Fatal(err)
		}
		answers.Write(append(text, '\n'))
	}

	if err := os.WriteFile(c.data("answers.ndjson"), answers.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}

	refused(t, 0, "wrote", "cluster", "snapshot", "--to", c.data("snapshot"), "--server", c.server)
	c.stop("server")
	if err := os.Rename(c.data("server"), c.data("data")); err != nil {
		t.Fatal(err)
	}

	// The commit is part of the name, so that an earlier release with the same encoding version keeps its archive.
	commit, err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Output()
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(promises, "stored", fmt.Sprintf("%d.%.8s.tar.zst", state.LatestVersion, commit))
	if err := pack(archive, c.dir, "answers.ndjson", "snapshot", "data"); err != nil {
		t.Fatal(err)
	}
}

// pack writes files and directories below dir into an archive, as unpack reads it.
func pack(archive, dir string, names ...string) error {
	var out bytes.Buffer
	packed, err := zstd.NewWriter(&out, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}

	files := tar.NewWriter(packed)
	for _, name := range names {
		err := filepath.WalkDir(filepath.Join(dir, name), func(path string, entry os.DirEntry, err error) error {
			if err != nil {
				return err
			}

			// Analysts query a copy of the view.
			if strings.HasPrefix(entry.Name(), "_copy") {
				return nil
			}
			info, err := entry.Info()
			if err != nil {
				return err
			}

			h, err := tar.FileInfoHeader(info, "")
			if err != nil {
				return err
			}
			if h.Name, err = filepath.Rel(dir, path); err != nil {
				return err
			}
			if err := files.WriteHeader(h); err != nil || entry.IsDir() {
				return err
			}

			file, err := os.Open(path)
			if err != nil {
				return err
			}
			defer file.Close()
			_, err = io.Copy(files, file)
			return err
		})
		if err != nil {
			return err
		}
	}

	if err := files.Close(); err != nil {
		return err
	}
	if err := packed.Close(); err != nil {
		return err
	}
	return os.WriteFile(archive, out.Bytes(), 0o644)
}
