package integration

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/loop"
	"hone/server/report"
	"hone/tests/long"
)

// The real images are dark, so the later rounds are, too; also if the command and the server are killed on the way.
func TestMakeLike(t *testing.T) {
	long.Large(t)
	defer os.RemoveAll("hone-results")
	s := newSignals(t, "", "samples: 10, rounds: 1")
	s.expect("make --space shapes --generator shapes --where light=low -n 200 --name night", 0)
	dir := filepath.Join(t.TempDir(), "real photos")
	noError(t, os.Mkdir(dir, 0o700))
	_, rows, err := s.client.Rows(s.ctx, "night", 1, 0)
	noError(t, err)
	var digests []loop.Digest
	for row, err := range rows {
		noError(t, err)
		digests = append(digests, row.Digest)
	}
	for sample, err := range s.client.Samples(s.ctx, digests) {
		noError(t, err)
		noError(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%x.png", sha256.Sum256(sample.Members[0].Bytes))), sample.Members[0].Bytes, 0o600))
	}
	var red bytes.Buffer
	noError(t, png.Encode(&red, &image.RGBA{Pix: []byte{255, 0, 0, 255}, Stride: 4, Rect: image.Rect(0, 0, 1, 1)}))
	noError(t, os.WriteFile(filepath.Join(dir, "red.png"), red.Bytes(), 0o600))

	args := []string{"make", "--space", "shapes", "--generator", "shapes", "--like", dir, "-n", "1000", "--quota-by", "shape", "--where", "blur=none",
		"--gates", "format", "--seed", "1", "--name", "like", "--to", s.data("out"), "--output", "json"}
	p := launch(t, s.dir, "make", exec.Command(honeBinary(t), append(args, "--server", s.server)...), nil)
	s.awaitDataset("like", 2)
	p.kill()
	s.kill("server")
	s.start("server")
	code, out := s.hone(args...)
	var made datacmd.MakeResult
	if err := json.Unmarshal([]byte(out), &made); code != 0 || err != nil || made.Dataset != "like@8" || made.Committed != 1000 || made.Shards == 0 {
		t.Fatalf("exit code %d, %v: %s", code, err, out)
	}
	s.holds("avg((light = 'low')::INT) FILTER (round > 1) > 2 * avg((light = 'low')::INT) FILTER (round = 1) AND bool_and(blur = 'none') FROM shapes.samples WHERE campaign = 'like'")
	if !slices.ContainsFunc(made.Tilt.Moved, func(m report.MovedLevel) bool { return m.Factor == "light" && m.Level == "low" && m.To > 2*m.From }) {
		t.Errorf("moved: %+v", made.Tilt.Moved)
	}
	if l := made.Tilt.Likeness; l.Real != 201 || l.Gap.Dataset >= l.Gap.Untilted || l.Gap.Floor >= l.Gap.Untilted || len(l.Far) == 0 || l.Far[0] != "red.png" {
		t.Errorf("%+v, gap %+v", l, l.Gap)
	}
	s.expect("round replay like", 0, "identical")
	s.expect("report like --to -", 0, "Samples of round 8</h3> <div class=\"strip\"><img", "did not reproduce")
	if _, page := s.hone("report", "like", "--to", "-"); strings.Contains(page, "red.png") || strings.Count(page, `class="strip"`) != 3 {
		t.Errorf("the report names a real image, or has %d rows of images", strings.Count(page, `class="strip"`))
	}
	if code, _ := s.hone("campaign", "gates", "like", "--gates", "format"); code == 0 {
		t.Error("the gate that tilts the campaign was removed")
	}
	s.expect("make --space shapes --generator shapes --like night -n 400", 0, "light=low from", "real images that did not steer")
	s.expect("make --space shapes --generator shapes --gates artifacts --tilt-by artifacts.noise -n 400 --seed 1 --name noisy", 0)
	s.expect("report noisy --to -", 0, "Samples of the first round")
	refused := func(says string, args ...string) {
		t.Helper()
		if code, _, stderr := hone(t, "", append([]string{"--server", s.server, "make", "--space", "shapes", "--generator", "shapes", "--like", dir, "-n", "200"}, args...)...); code != cmdutil.ExitConflict || !strings.Contains(stderr, says) {
			t.Errorf("exit code %d, %s; want %q", code, stderr, says)
		}
	}
	refused("holds another campaign's samples", "--to", s.data("out"))
	s.expect("sample erase --space shapes --where example='red.png' --yes --reason asked", 0)
	s.expect("report like --to -", 0, "were erased")
	refused("images of it were erased since")
	reference := strings.TrimSuffix(made.Tilt.Likeness.Reference, "@1")
	s.expect("dataset delete "+reference+" --yes --reason done", 0)
	if code, out := s.hone(args...); code != 0 {
		t.Errorf("repeating the command: exit code %d, %s", code, out)
	}
	if d, err := s.client.Dataset(s.ctx, reference, 0); err == nil {
		t.Errorf("repeating the command has imported the deleted images again: %+v", d)
	}
	s.expect("report like --to -", 0, "light=low from", "The samples are not compared with the real images")
}

func TestMakeTiltedByAStoredScore(t *testing.T) {
	long.Large(t)
	defer os.RemoveAll("hone-results")
	s := newSignals(t, "", "samples: 10, rounds: 1")
	for name, score := range map[string]string{"high": "artifacts.noise", "low": "-artifacts.noise"} {
		s.expect(fmt.Sprintf("make --space shapes --generator shapes --gates artifacts --tilt-by %s -n 600 --seed 1 --name %s", score, name), 0, "Levels that moved most")
		s.expect("round replay "+name, 0, "identical")
	}
	s.expect("space show --fitted high", 0, "of campaign high", "has the tilt's shares")
	s.expect("space show --fitted c", cmdutil.ExitNotFound)
	s.expect("report high --to -", 0, `first round</h3> <div class="strip"><img`, `round 6</h3> <div class="strip"><img`)
	const noise = "(SELECT median((scores->>'artifacts.noise')::DOUBLE) FROM shapes.samples WHERE campaign = '%s' AND round %s 1)"
	s.holds(noise+" > "+noise+" AND "+noise+" < "+noise, "high", ">", "high", "=", "low", ">", "low", "=")

	code, _, stderr := hone(t, "", strings.Fields("make --space shapes --generator shapes --gates artifacts --tilt-by artifacts.nose -n 600 --server "+s.server)...)
	if code != cmdutil.ExitConflict || !strings.Contains(stderr, "no sample has the score artifacts.nose") || !strings.Contains(stderr, "artifacts.noise") {
		t.Errorf("a mistyped score: exit code %d, %s", code, stderr)
	}
}

func TestMakeLikeRefusesBeforeItCreatesAnything(t *testing.T) {
	s := newMaker(t)
	s.answer("GET /v1/datasets/real/2", api.Dataset{Name: "real", Version: 2})
	s.answer("GET /v1/datasets/", api.NewProblem(http.StatusNotFound, "there is no dataset"))

	for args, says := range map[string]string{
		"-n 500 --like " + t.TempDir():                 "at least 20 distinct images are needed, but it has 0",
		"-n 500 --like ./missing":                      "neither a folder nor a dataset (name a folder with at least 20",
		"-n 500 --like missing":                        "neither a folder nor a dataset",
		"-n 500 --search 500":                          "add --like or --tilt-by",
		"-n 50 --like real@2 --search 8":               "must be at least 100",
		"-n 199 --like real@2":                         "-n must be at least 200",
		"-n 500 --like real@2 --tilt-by blank.x":       "omit --tilt-by",
		"-n 500 --like real@2 --where light=low..dusk": "one level, not a range",
		"-n 500 --tilt-by sharp.variance":              "is not a score of one of the campaign's gates",
		"-n 500 --tilt-by blank --gates blank":         "write likeness, GATE.SCORE",
	} {
		code, _, stderr := hone(t, "", append(strings.Fields("make --space shapes --generator shapes "+args), "--server", s.URL)...)
		if code == 0 || code == cmdutil.ExitConflict || !strings.Contains(stderr, says) { // the server answers a new campaign with a conflict
			t.Errorf("%s: exit code %d, %s\nwant %s", args, code, stderr, says)
		}
	}
}
