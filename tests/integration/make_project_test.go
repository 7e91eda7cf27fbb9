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

	"hone/api/spec"
	"hone/cmd/cli/datacmd"
	"hone/tests/long"
)

// greyGenerator draws noise above the grey value tone.
const greyGenerator = `import random, struct, zlib, hone
def chunk(body):
    return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
@hone.generator(version="1", outputs=["image.png"])
def make(draft):
    assert draft.scenario["side"] == "left"
    noise, tone = random.Random(draft.seed), int(draft.scenario["tone"])
    rows = b"".join(bytes([0] + [tone + noise.randrange(40) for _ in range(16)]) for _ in range(16))
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND"]
    return {"image.png": b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks))}
hone.serve(make)
`

// greyProject writes a project without a training job, and photographs with tones from 130 to 150.
func greyProject(t *testing.T) string {
	dir := smallProject(t, map[string]string{
		"space.yaml": `name: s
factors:
  - {name: kind, levels: [a, b]}
  - {name: side, levels: [left, right]}
  - {name: tone, range: [0, 200]}
`,
		"campaign.yaml": `{name: c, space: s, generator: g, samples: 400, rounds: 2, seed: 7,
  quota_by: kind, hold: {side: left}, gates: [blank]}`,
		"generator.py": greyGenerator,
		"train.py":     "",
	})
	noError(t, os.Mkdir(filepath.Join(dir, "photos"), 0o700))

	random := rand.New(rand.NewPCG(1, 2))
	for n := range 40 {
		img := image.NewGray(image.Rect(0, 0, 16, 16))
		for i := range img.Pix {
			img.Pix[i] = uint8(130 + n/2 + random.IntN(40))
		}
		var file bytes.Buffer
		noError(t, png.Encode(&file, img))
		writeProjectFile(t, dir, fmt.Sprintf("photos/%d.png", n), file.String())
	}
	return dir
}

func TestMakeLikeInAProject(t *testing.T) {
	long.Large(t)
	dir := greyProject(t)
	makeLike := func(args ...string) (made datacmd.MakeResult, stderr string) {
		t.Helper()
		args = append([]string{"make", "--like", "./photos", "--output", "json"}, args...)
		cmd := exec.CommandContext(patient(t), honeBinary(t), args...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "HONE_SERVER=")
		var notes strings.Builder
		cmd.Stderr = &notes
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %s", err, &notes)
		}

		noError(t, json.Unmarshal(out, &made))
		return made, notes.String()
	}
	read := func(path string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(dir, path))
		noError(t, err)
		return string(text)
	}

	first, stderr := makeLike()
	if first.Committed != 400 || first.Shards == 0 || !strings.Contains(stderr, "gates: blank, likeness") {
		t.Fatalf("%+v\n%s", first, stderr)
	}
	if page := read(first.Report); strings.Contains(page, "Real images</h3>") || !strings.Contains(page, "Samples of round") {
		t.Error("the report has real images, or lacks the samples")
	}
	space, err := spec.ParseSpace([]byte(read(first.FittedSpace)))
	noError(t, err)
	bright := 0.0
	for _, level := range space.Factors[2].Levels {
		if level.Low >= 120 {
			bright += level.Target
		}
	}
	if bright < .6 {
		t.Errorf("the fitted space is not bright:\n%s", read(first.FittedSpace))
	}

	writeProjectFile(t, dir, first.FittedSpace, "# edited")
	again, _ := makeLike()
	if again.Campaign != first.Campaign || again.FittedSpace == first.FittedSpace || read(first.FittedSpace) != "# edited" {
		t.Errorf("a repetition must find the campaign, and keep the edited file: %+v", again)
	}

	writeProjectFile(t, dir, "generator.py", greyGenerator+"# edited\n")
	if edited, _ := makeLike(); edited.Campaign == first.Campaign {
		t.Error("an edited generator got the samples of the earlier one")
	}

	writeProjectFile(t, dir, "space.yaml", read(again.FittedSpace))
	if fitted, _ := makeLike("-n", "200"); fitted.Committed != 200 {
		t.Errorf("from the fitted space: %+v", fitted)
	}
}

// defectGenerator is greyGenerator with a mask, and a black band in defective samples.
const defectGenerator = `import random, struct, zlib, hone
def chunk(body):
    return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
def png(pixel):
    rows = b"".join(bytes([0] + [pixel(y) for _ in range(16)]) for y in range(16))
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 16, 16, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND"]
    return b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks))
@hone.generator(version="1", outputs=["image.png", "mask.png"])
def make(draft):
    noise, tone = random.Random(draft.seed), int(draft.scenario["tone"])
    band = range(4, 8) if draft.scenario["kind"] == "b" else ()
    return {"image.png": png(lambda y: 0 if y in band else tone + noise.randrange(40)), "mask.png": png(band.count)}
hone.serve(make)
`

// No photograph has a defect. The tone follows them, but the samples keep their defects.
func TestMakeLikeKeepsDefects(t *testing.T) {
	long.Large(t)
	dir := greyProject(t)
	writeProjectFile(t, dir, "generator.py", defectGenerator)
	writeProjectFile(t, dir, "campaign.yaml", "{name: c, space: s, generator: g, samples: 600, rounds: 2, seed: 7}")

	cmd := exec.CommandContext(patient(t), honeBinary(t), "make", "--like", "./photos", "--output", "json")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HONE_SERVER=")
	out, err := cmd.Output()
	noError(t, err)
	var made datacmd.MakeResult
	noError(t, json.Unmarshal(out, &made))

	moved := map[string]bool{}
	for _, level := range made.Tilt.Moved {
		moved[level.Factor] = true
	}
	notes := strings.Join(made.Tilt.Notes, " ")
	if !moved["tone"] || moved["kind"] || !strings.Contains(notes, "Factor kind is not tilted") {
		t.Errorf("moved %v, with the notes %q", moved, notes)
	}
}

// A campaign's first units have one or two samples, so two failures are a whole unit.
func TestFailuresOfTheFirstSamplesDoNotStopMake(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	dir := greyProject(t)
	generator := strings.Replace(greyGenerator, `assert draft.scenario["side"] == "left"`,
		`calls.append(draft); assert len(calls) > 2`, 1)
	writeProjectFile(t, dir, "generator.py", "calls = []\n"+generator)
	writeProjectFile(t, dir, "campaign.yaml", `{name: c, space: s, generator: g, samples: 4, quota_by: kind, gates: [blank]}`)

	cmd := exec.CommandContext(patient(t), honeBinary(t), "make", "--like", "./photos", "-n", "400")
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "HONE_SERVER=", "GOMAXPROCS=2") // each slot's process has failures of its own

	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// At most tones of the photographs the generator draws blank images, which a gate rejects. Later rounds avoid those.
func TestMakeLikeAvoidsFailures(t *testing.T) {
	long.Large(t)
	for cause, generator := range map[string]string{
		"a gate":       strings.Replace(greyGenerator, `noise.randrange(40)`, `noise.randrange(40) * (tone < 135)`, 1),
		"an exception": strings.Replace(greyGenerator, `["side"] == "left"`, `["tone"] < 135`, 1),
	} {
		t.Run(cause, func(t *testing.T) {
			dir := greyProject(t)
			writeProjectFile(t, dir, "generator.py", generator)

			cmd := exec.CommandContext(patient(t), honeBinary(t), "make", "--like", "./photos", "--output", "json")
			cmd.Dir = dir
			cmd.Env = append(os.Environ(), "HONE_SERVER=")
			var notes strings.Builder
			cmd.Stderr = &notes
			out, _ := cmd.Output() // abandoned samples make the exit code nonzero
			var made datacmd.MakeResult
			if err := json.Unmarshal(out, &made); err != nil {
				t.Fatalf("%v\n%s", err, &notes)
			}

			// Without any tilt, 270 of the 400 samples would succeed.
			if made.Committed < 330 {
				t.Errorf("%d of 400 samples were made", made.Committed)
			}
		})
	}
}

func TestMakeContinuesACampaignOnlyIfTheGeneratorMakesTheSameBytes(t *testing.T) {
	long.Large(t)
	t.Parallel()
	dir := smallProject(t, map[string]string{
		"hone.yaml": "generator: (cat ../{kind}; echo {seed}) > {dir}/text.txt",
		"../a":      "first",
		"../b":      "first",
	})
	makeSamples := func() string {
		command := exec.Command(honeBinary(t), "make", "--space", "space.yaml", "-n", "8", "--quota-by", "kind")
		command.Dir = dir
		output, err := command.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
		return string(output)
	}
	makeSamples()

	if output := makeSamples(); !strings.Contains(output, "already exists") {
		t.Errorf("an unchanged project starts another campaign:\n%s", output)
	}

	writeProjectFile(t, dir, "../b", "second")
	if output := makeSamples(); strings.Contains(output, "already exists") {
		t.Errorf("the campaign continues after the edit:\n%s", output)
	}
}
