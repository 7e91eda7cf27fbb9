package integration

import (
	"bytes"
	"encoding/json"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/dataset/media/annotation"
	"hone/loop"
	"hone/tests/long"
)

// squareGenerator draws a white square of 8 pixels on grey, with its box. It fails if it sees a factor of the camera.
const squareGenerator = `import random, struct, zlib, hone
def chunk(body):
    return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
@hone.generator(version="1", outputs=["image.png", "boxes.json"], deterministic=True)
def make(draft):
    assert sorted(draft.scenario) == ["kind"], draft.scenario
    left, top = draft.rng.randrange(6, 11), draft.rng.randrange(6, 11)
    ground = draft.rng.randrange(90, 110)
    inside = lambda x, y: left <= x < left + 8 and top <= y < top + 8
    rows = b"".join(bytes([0] + [240 if inside(x, y) else ground for x in range(24)]) for y in range(24))
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 24, 24, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND"]
    boxes = [{"class": draft.scenario["kind"], "box": [left, top, 8, 8]}]
    return {"image.png": b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks)), "boxes.json": boxes}
hone.serve(make)
`

// writeSquarePhotographs writes images with a square of 12 pixels, at a third of the generator's brightness.
func writeSquarePhotographs(t *testing.T, dir string) {
	t.Helper()
	noError(t, os.MkdirAll(dir, 0o700))
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 60 {
		square := image.Rect(0, 0, 12, 12).Add(image.Pt(3+random.IntN(7), 3+random.IntN(7)))
		img := image.NewGray(image.Rect(0, 0, 24, 24))
		for i := range img.Pix {
			img.Pix[i] = uint8(28 + n/6 + random.IntN(4))
			if image.Pt(i%24, i/24).In(square) {
				img.Pix[i] += 47
			}
		}

		var file bytes.Buffer
		noError(t, png.Encode(&file, img))
		noError(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%d.png", n)), file.Bytes(), 0o600))
	}
}

func TestMakeWithACameraInAProject(t *testing.T) {
	long.Large(t)
	dir := smallProject(t, map[string]string{
		"space.yaml": "name: s\nfactors:\n  - {name: kind, levels: [a, b]}\n",
		"campaign.yaml": "{name: c, space: s, generator: g, samples: 200, seed: 7, quota_by: kind, " +
			"gates: [labels, {media: {may_repeat: true}}]}",
		"generator.py": squareGenerator,
		"train.py":     "",
	})
	writeSquarePhotographs(t, filepath.Join(dir, "photos"))
	run := func(flags ...string) (made datacmd.MakeResult, stderr string) {
		t.Helper()
		args := append([]string{"make", "--like", "./photos", "--output", "json"}, flags...)
		cmd := exec.CommandContext(patient(t), honeBinary(t), args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "HONE_SERVER=")
		var messages bytes.Buffer
		cmd.Stderr = &messages
		out, err := cmd.Output()
		if err != nil || json.Unmarshal(out, &made) != nil {
			t.Fatalf("%v: %v\n%s", flags, err, &messages)
		}
		return made, messages.String()
	}

	plain, messages := run()
	if !strings.Contains(messages, "Try --camera") {
		t.Errorf("the generator cannot reproduce the photographs, but no camera is suggested:\n%s", messages)
	}

	made, messages := run("--camera")
	if made.Committed != 200 || made.Rejected != 0 || made.Space != "s_camera@1" || strings.Contains(messages, "Try --camera") {
		t.Fatalf("%+v\n%s", made, messages)
	}
	if with, without := made.Tilt.Likeness.Gap.Dataset, plain.Tilt.Likeness.Gap.Dataset; with > without/2 {
		t.Errorf("the distance to the held-out photographs is %.2f with the camera, and %.2f without", with, without)
	}
}

func TestCameraFactorsAreOrdinaryFactors(t *testing.T) {
	long.Large(t)
	defer os.RemoveAll("hone-results")
	s := newSignals(t, "", "samples: 10, rounds: 1")
	photos := s.data("photos")
	writeSquarePhotographs(t, photos)
	args := []string{"make", "--generator", "shapes", "--like", photos, "-n", "400", "--name", "c1", "--output", "json",
		"--camera", "--camera-set", "blur=off", "--camera-set", "exposure=0.5..0.9"}

	// The command and the server are killed after the renders, and the repeated command goes on.
	first := launch(t, s.dir, "make", exec.Command(honeBinary(t), append(args, "--server", s.server)...), nil)
	s.await("the camera's space", func() error { _, err := s.client.ShowSpace(s.ctx, "shapes_camera", 1); return err })
	first.kill()
	s.kill("server")
	s.start("server")
	code, out := s.hone(args...)
	var made datacmd.MakeResult
	if err := json.Unmarshal([]byte(out), &made); code != 0 || err != nil || made.Committed != 400 || made.Space != "shapes_camera@1" {
		t.Fatalf("exit code %d, %v: %s", code, err, out)
	}

	s.holds("min(camera_exposure) >= 0.5 AND max(camera_exposure) <= 0.9 FROM shapes_camera.samples WHERE campaign = 'c1'")
	s.expect("round replay c1", 0, "identical")
	if _, space := s.hone("space", "show", "shapes_camera"); strings.Contains(space, "camera_blur") {
		t.Errorf("blur was dropped, but the space is\n%s", space)
	}
	if code, _ := s.hone(append(args, "--camera-set", "noise=off")...); code != cmdutil.ExitConflict {
		t.Errorf("the same name with another camera: exit code %d", code)
	}

	// Equal names give equal bytes, also on another worker.
	const again = "make --space shapes_camera --generator shapes -n 20 --seed 5 --name "
	s.expect(again+"first", 0)
	s.kill("w1")
	s.worker("w2", 1)
	s.start("w2")
	s.expect(again+"second", 0)
	s.holds("count(*) = 40 AND count(DISTINCT digest) = 20 FROM shapes_camera.samples WHERE campaign IN ('first', 'second')")

	// The photographs are stored once, in the user's space, so an erasure there reaches the camera's campaign.
	s.expect("sample erase --space shapes --where example='3.png' --yes --reason asked", 0)
	s.expect("report c1 --to -", 0, "were erased")
}

func TestAWorkerMovesBoxesWithTheCamera(t *testing.T) {
	long.Medium(t)
	s := newSignals(t, "", "samples: 10, rounds: 1")
	script := s.data("squares.py")
	noError(t, os.WriteFile(script, []byte(squareGenerator), 0o600))
	s.commands["squares"] = func() *exec.Cmd {
		cmd := exec.Command(honeBinary(t), "work", "--server", s.server, "--name", "squares", "--data", s.data("squares"),
			"--slots", "1", "--generator-cmd", "squares=python3 "+script)
		cmd.Env = append(os.Environ(), "PYTHONPATH=../../python/src")
		return cmd
	}
	s.start("squares")
	_, err := s.client.PutSpace(s.ctx, []byte(
		"{name: s, factors: [{name: kind, levels: [a]}, {name: near, camera: zoom, range: [1.49, 1.51]}]}"))
	noError(t, err)

	s.expect("make --space s --generator squares -n 5 --name near", 0)

	_, rows, err := s.client.Rows(s.ctx, "near", 1, 0)
	noError(t, err)
	for row, err := range rows {
		noError(t, err)
		for sample, err := range s.client.Samples(s.ctx, []loop.Digest{row.Digest}) {
			noError(t, err)
			picture, err := annotation.Read(sample.Members)
			noError(t, err)
			if width := picture.Objects[0].Box.Width; width < 11.9 || width > 12.1 {
				t.Errorf("a box of 8 pixels has %v after a zoom of 1.5", width)
			}
		}
	}
}

// C39: a camera's space uses the datasets of its base only if the same callers see both.
func TestACameraSpaceSharesNoPrivateReferenceC39(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	g := newGuarded(t)
	token := g.token("lab", api.RoleTuner, "vision")
	const factors = "owner: vision, factors: [{name: kind, levels: [a]}]"
	putSpace := func(name, visibility string) {
		t.Helper()
		_, err := g.client.PutSpace(g.ctx, fmt.Appendf(nil, "{name: %s, visibility: %s, %s}", name, visibility, factors))
		noError(t, err)
	}
	create := func() error {
		_, err := g.client.CreateCampaign(g.ctx, []byte(`{name: c, space: faces_camera, generator: g, samples: 200, rounds: 2,
			tilt_by: likeness, gates: [{likeness: {reference: portraits}}]}`))
		return err
	}
	putSpace("faces", "private")
	writeSquarePhotographs(t, g.data("photos"))
	g.printedBy(token, "import", g.data("photos"), "--space", "faces", "--name", "portraits")

	putSpace("faces_camera", "public")
	if err := create(); err == nil || !strings.Contains(err.Error(), `belongs to space "faces"`) {
		t.Errorf("a public space with a private reference: %v", err)
	}

	putSpace("faces_camera", "private")
	noError(t, create())
}
