package integration

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"hone/cmd/cli"
	"hone/cmd/cli/cmdutil"
	"hone/coordinator/state"
	"hone/tests/long"
	"hone/tests/released"
)

// Operators start a new build on what an old one has stored: a server's directory opens
// and gives the answers that were recorded, and so does a server that is restored of its
// snapshot.
func TestReleasedData(t *testing.T) {
	long.Medium(t)

	archives, err := released.Stored.ReadDir("testdata/stored")
	if err != nil {
		t.Fatal(err)
	}
	latest := fmt.Sprintf("%d.", state.LatestVersion)
	if !*release && !slices.ContainsFunc(archives, func(a os.DirEntry) bool { return strings.HasPrefix(a.Name(), latest) }) {
		t.Errorf("nobody will notice when data of encoding version %d can no longer be opened: `just release` writes some into tests/released/testdata/stored",
			state.LatestVersion)
	}

	// Some encoding versions have several archives, of which that of the release comes first.
	releases, err := os.ReadFile("../released/testdata/releases")
	if err != nil {
		t.Fatal(err)
	}
	byVersion := map[string][]os.DirEntry{}
	for _, a := range archives {
		version, rest, _ := strings.Cut(a.Name(), ".")
		commit, _, _ := strings.Cut(rest, ".")
		position := len(byVersion[version])
		if bytes.Contains(releases, []byte(commit)) {
			position = 0
		}
		byVersion[version] = slices.Insert(byVersion[version], position, a)
	}
	archives = nil
	for _, ofVersion := range byVersion {
		archives = append(archives, long.Repetitions(ofVersion...)...)
	}

	for _, a := range archives {
		t.Run(a.Name(), func(t *testing.T) {
			t.Parallel()
			c := newCrew(t, patient(t))
			unpack(t, "testdata/stored/"+a.Name(), c.dir)
			if err := os.Rename(c.data("data"), c.data("server")); err != nil {
				t.Fatal(err)
			}

			c.start("server")
			c.answersAsRecorded("the directory")
			c.stopsWithItsTablesInTheLake()
			refused(t, 0, "created node", "cluster", "restore", c.data("snapshot"), "--data", c.data("restored"), "--lake", c.data("server/lake"))
			c.commands["server"] = func() *exec.Cmd {
				return exec.Command(honeBinary(t), "serve", "--data", c.data("restored"), "--lake", c.data("server/lake"),
					"--listen", strings.TrimPrefix(c.server, "http://"), "--verbose")
			}
			c.start("server")
			c.answersAsRecorded("a server restored of the snapshot")
			c.stop("server")
		})
	}
}

// answer is what a server answered to a command, in the form of --output json.
type answer struct {
	Ask    []string `json:"ask"`
	Answer any      `json:"answer"`
}

func (c *crew) answersAsRecorded(of string) {
	c.t.Helper()
	text, err := os.ReadFile(c.data("answers.ndjson"))
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.client.Status(c.ctx); err != nil { // waits until it serves
		c.t.Fatalf("%s does not open: %v", of, err)
	}

	for line := range bytes.Lines(text) {
		var r answer
		if err := exactly(line, &r); err != nil {
			c.t.Fatal(err)
		}

		correctUncounted(r)
		got, err := ask(c.ctx, c.server, r.Ask)
		if err != nil {
			c.t.Errorf("%s: %v", of, err)
			continue
		}
		for _, d := range differences(r.Answer, got, "") {
			c.t.Errorf("%s: hone %s: %s", of, strings.Join(r.Ask, " "), d)
		}
	}

	if c.t.Failed() {
		c.t.Error("Whoever upgrades loses what is gone here: have this build read what the older one wrote, or migrate it when it is opened. " +
			"Where the old answer was wrong, replace it in the archive's answers.ndjson")
	}
}

// correctUncounted corrects a recorded answer of the table components. Releases before 0.8 said "0 failures in 0 rows"
// for a component whose outcomes the decision had not counted, such as the replay of failures.
func correctUncounted(r answer) {
	rows, _ := r.Answer.([]any)
	if !strings.Contains(strings.Join(r.Ask, " "), " from components ") {
		return
	}
	for _, row := range rows {
		if columns, _ := row.(map[string]any); columns["rows"] == json.Number("0") {
			columns["rows"] = nil
			columns["failures"] = nil
		}
	}
}

// ask types a command, and reads its answer.
func ask(ctx context.Context, server string, words []string) (got any, err error) {
	var out, errs bytes.Buffer
	line := append(append([]string{"hone"}, words...), "--server", server, "--output", "json")
	if code := cli.Run(ctx, line, strings.NewReader(""), &out, &errs); code != cmdutil.ExitOK {
		return nil, fmt.Errorf("hone %s: exit code %d: %s", strings.Join(words, " "), code, &errs)
	}
	return got, exactly(out.Bytes(), &got)
}

// exactly decodes JSON with numbers as they are written, since seeds have 64 bits.
func exactly(text []byte, to any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(to)
}

// free are the fields that each server has of its own, and those of a round that is
// decided once more: a later build may decide otherwise.
var free = []string{"uptime_seconds", "build", "version", "url", "disk", "sequence", "view_sequence", "replayed_by", "replayed", "identical"}

// differences are what is gone of an old answer, or differs. New fields are no difference.
func differences(old, new any, at string) (out []string) {
	switch old := old.(type) {
	case map[string]any:
		if now, ok := new.(map[string]any); ok {
			for _, key := range slices.Sorted(maps.Keys(old)) {
				if value, there := now[key]; !there {
					out = append(out, fmt.Sprintf("%s.%s is gone", at, key))
				} else if _, number := value.(json.Number); !slices.Contains(free, key) || key == "version" && number {
					out = append(out, differences(old[key], value, at+"."+key)...)
				}
			}
			return out
		}
	case []any:
		if now, ok := new.([]any); ok && len(now) == len(old) {
			for i := range old {
				out = append(out, differences(old[i], now[i], fmt.Sprintf("%s[%d]", at, i))...)
			}
			return out
		}
	case json.Number:
		if now, ok := new.(json.Number); ok && near(old, now) {
			return nil
		}
	default:
		if old == new {
			return nil
		}
	}

	return []string{fmt.Sprintf("%s is %.300s, and was %.300s", at, asJSON(new), asJSON(old))}
}

// near allows fractions to differ in how their sums were rounded.
func near(a, b json.Number) bool {
	if a == b {
		return true
	}
	x, errX := a.Float64()
	y, errY := b.Float64()
	whole := !strings.ContainsAny(a.String()+b.String(), ".e")
	return errX == nil && errY == nil && !whole && math.Abs(x-y) <= 1e-9*max(1, math.Abs(x))
}

func asJSON(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		return []byte(err.Error())
	}
	return text
}

// stop asks a process to end, and waits until it has.
func (c *crew) stop(name string) {
	c.t.Helper()
	c.mu.Lock()
	p := c.up[name]
	c.mu.Unlock()
	_ = p.cmd.Process.Signal(os.Interrupt) // or it has ended, which the code tells
	if code := p.wait(c.ctx, c.t); code != cmdutil.ExitOK && code != cmdutil.ExitInterrupted {
		c.t.Errorf("%s stopped with code %d", name, code)
	}
}

// unpack writes the files of an archive of package released. Most of a log is empty, and
// takes no place on the disk.
func unpack(t *testing.T, archive, dir string) {
	t.Helper()
	file, err := released.Stored.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	packed, err := zstd.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()

	for files := tar.NewReader(packed); ; {
		h, err := files.Next()
		if err == io.EOF {
			return
		}

		if err == nil && h.Typeflag == tar.TypeDir {
			err = os.MkdirAll(filepath.Join(dir, h.Name), 0o700)
		} else if err == nil {
			err = writeSparse(filepath.Join(dir, h.Name), files, h.Size)
		}
		if err != nil {
			t.Fatalf("%s: %v", archive, err)
		}
	}
}

func writeSparse(path string, from io.Reader, size int64) error {
	to, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer to.Close()

	block, empty := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); at < size; {
		n, err := io.ReadFull(from, block[:min(int64(len(block)), size-at)])
		if err == nil && !bytes.Equal(block[:n], empty[:n]) {
			_, err = to.WriteAt(block[:n], at)
		}
		if err != nil {
			return err
		}
		at += int64(n)
	}
	return to.Truncate(size)
}

// The comparison sees what is gone or changed, and lets a later build say more.
func TestDifferences(t *testing.T) {
	const old = `{"name": "loop", "seed": 9007199254740993, "rate": 0.1, "build": "old", "rounds": [{"n": 1}]}`
	for now, want := range map[string]int{
		`{"name": "loop", "seed": 9007199254740993, "rate": 0.10000000000000001, "build": "new", "rounds": [{"n": 1, "more": true}], "more": 1}`: 0,
		`{"name": "Loop", "seed": 9007199254740992, "rate": 0.2, "build": "old", "rounds": [{"n": 2}]}`:                                          4,
		`{"name": null, "seed": "9007199254740993", "rate": 0.1, "rounds": []}`:                                                                  4,
	} {
		var was, is any
		if err := errors.Join(exactly([]byte(old), &was), exactly([]byte(now), &is)); err != nil {
			t.Fatal(err)
		}
		if got := differences(was, is, ""); len(got) != want {
			t.Errorf("%s: %q", now, got)
		}
	}
}
