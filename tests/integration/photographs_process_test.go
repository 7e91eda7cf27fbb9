package integration

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/internal/lists"
	"hone/tests/long"
)

// yardGenerator draws a square of some size on a dark or a bright ground.
const yardGenerator = `import struct, zlib, hone
def chunk(body):
    return struct.pack(">I", len(body) - 4) + body + struct.pack(">I", zlib.crc32(body))
@hone.generator(version="1", outputs=["image.png", "boxes.json"])
def make(draft):
    rng, side = draft.rng, {"small": 6, "large": 12}[draft.scenario["size"]]
    ground = {"dark": 40, "bright": 160}[draft.scenario["ground"]] + rng.randrange(10)
    left, top = rng.randrange(2, 10), rng.randrange(2, 10)
    inside = lambda x, y: left <= x < left + side and top <= y < top + side
    rows = b"".join(bytes([0] + [ground + rng.getrandbits(3) + 60 * inside(x, y) for x in range(24)]) for y in range(24))
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 24, 24, 8, 0, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND"]
    boxes = [{"class": "square", "box": [left, top, side, side]}]
    return {"image.png": b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks)), "boxes.json": boxes}
hone.serve(make)
`

const yardFactors = "{name: ground, levels: [dark, bright], tilt: true}, {name: size, levels: [small, large], tilt: true}"

// The brightness of the ground in a day's photographs. A black day has no square either.
const (
	blackDay  = 0
	darkDay   = 40
	brightDay = 160
)

// yard is a site whose camera delivers a folder each day.
type yard struct {
	*crew
	days int
}

func newYard(t *testing.T, factors string) *yard {
	c := newCrew(t, patient(t))
	source, err := filepath.Abs("../../python/src")
	noError(t, err)
	noError(t, os.WriteFile(c.data("yard.py"), []byte(yardGenerator), 0o600))
	c.commands["w"] = func() *exec.Cmd {
		return exec.Command(honeBinary(t), "work", "--server", c.server, "--data", c.data("w"),
			"--generator-cmd", "yard=env PYTHONPATH="+source+" python3 "+c.data("yard.py"))
	}
	c.start("server", "w")
	c.put([]byte("{name: yard, factors: ["+factors+"]}"), nil, nil)
	return &yard{crew: c}
}

// importDay imports photographs with a square of that side, or of both sides for 0. Only the former have labels.
func (y *yard) importDay(space string, count, ground, side int) {
	y.t.Helper()
	y.days++
	dir := y.data(fmt.Sprint("day-", y.days))
	noError(y.t, os.Mkdir(dir, 0o700))

	random := rand.New(rand.NewPCG(uint64(y.days), 0))
	for n := range count {
		size := side
		if side == 0 {
			size = 6 + 6*(n%2)
		}
		square := image.Rect(0, 0, size, size).Add(image.Pt(2+random.IntN(8), 2+random.IntN(8)))
		img := image.NewGray(image.Rect(0, 0, 24, 24))
		level := ground + random.IntN(10)
		for i := range img.Pix {
			img.Pix[i] = uint8(level + random.IntN(8))
			if image.Pt(i%24, i/24).In(square) && ground != blackDay {
				img.Pix[i] += 60
			}
		}

		var file bytes.Buffer
		noError(y.t, png.Encode(&file, img))
		name := filepath.Join(dir, fmt.Sprint("frame-", n))
		noError(y.t, os.WriteFile(name+".png", file.Bytes(), 0o600))
		if side > 0 {
			boxes := fmt.Sprintf(`[{"class":"square","box":[%d,%d,%d,%[3]d]}]`, square.Min.X, square.Min.Y, size)
			noError(y.t, os.WriteFile(name+".boxes.json", []byte(boxes), 0o600))
		}
	}
	y.expect("import "+dir+" --space "+space+" --name photographs", 0)
}

func (y *yard) create(likeness, keys string) error {
	_, err := y.client.CreateCampaign(y.ctx, []byte("{name: c, space: yard, generator: yard, seed: 3, samples_per_round: 150, "+
		"tilt_by: likeness, gates: [{likeness: {"+likeness+"}}], "+keys+"}"))
	return err
}

// nextDay imports a day, and returns the decision of the round that it begins.
func (y *yard) nextDay(count, ground, side int) *api.Decision {
	y.t.Helper()
	number := y.look("c").Round + 1
	y.importDay("yard", count, ground, side)
	return y.awaitNight(number).Decision
}

func (y *yard) attention() (summaries string) {
	y.t.Helper()
	items, err := y.client.Attention(y.ctx)
	noError(y.t, err)
	return strings.Join(lists.Map(items.Items, func(a api.Attention) string { return a.Summary + " " + a.Command }), "\n")
}

func wantTilted(t *testing.T, d *api.Decision, level string, versions ...int) {
	t.Helper()
	if len(d.Photographs) != 1 || !slices.Equal(d.Photographs[0].Versions, versions) || d.Tilt == nil {
		t.Fatalf("the photographs are %+v, want a tilt by the versions %v; notes: %q", d.Photographs, versions, d.Notes)
	}
	if l, _ := lists.First(d.Tilt.Levels, func(l api.TiltedLevel) bool { return l.Level == level }); l.To < .65 {
		t.Errorf("%s has the probability %.2f, want most of the samples", level, l.To)
	}
}

func wantSameTilt(t *testing.T, before, after *api.Decision, note string) {
	t.Helper()
	if !reflect.DeepEqual(before.Tilt, after.Tilt) || after.Photographs != nil {
		t.Errorf("the tilt has moved from %+v to %+v, by %+v", before.Tilt, after.Tilt, after.Photographs)
	}
	if !strings.Contains(strings.Join(after.Notes, " "), note) {
		t.Errorf("the notes are %q, want %q", after.Notes, note)
	}
}

func TestEachDaysPhotographsBeginAndSteerARoundC48(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	y := newYard(t, yardFactors)
	y.importDay("yard", 10, darkDay, 0)
	if err := y.create("reference: photographs@1", ""); err == nil {
		t.Fatal("a campaign was created whose rounds would wait for nothing")
	}
	noError(t, y.create("reference: photographs", ""))
	y.awaitNight(1)
	y.expect("campaign show c", 0, "new photographs in dataset photographs", "each round uses the recent versions")

	// Small days are pooled.
	wantSameTilt(t, &api.Decision{}, y.nextDay(5, darkDay, 0), "too little to compare the samples with (usable images: 15)")
	dark := y.nextDay(100, darkDay, 0)
	wantTilted(t, dark, "dark", 3, 2, 1)
	y.expect("round explain c 3", 0, "115 images of dataset photographs, from versions 3, 2, 1", "ground=dark 50.0%")
	noError(t, y.create("reference: photographs", "")) // a retry

	// A black day is reported until the camera works again.
	wantSameTilt(t, dark, y.nextDay(30, blackDay, 0), "photographs@4 does not move the tilt, because it is black")
	if got := y.attention(); !strings.Contains(got, "Campaign c keeps its tilt and ignores photographs@4") {
		t.Errorf("the attention list is %q", got)
	}

	// A new leader knows which photographs have steered.
	y.kill("server")
	y.start("server")
	y.awaitCampaign("c", "the gate's references", func(now api.Campaign) bool { return !strings.HasPrefix(now.Waiting, "gate ") })
	y.expect("campaign show c", 0, "new photographs in dataset photographs")
	y.nextDay(160, brightDay, 0)
	y.nextDay(160, brightDay, 0)
	wantTilted(t, y.nextDay(160, brightDay, 0), "bright", 7)
	if got := y.attention(); got != "" {
		t.Errorf("the attention list is %q", got)
	}
	y.expect("report c --to -", 0, "photographs@7")

	// The photographs can be deleted while the campaign runs, and its rounds still replay.
	y.expect("dataset delete photographs --reason expired --yes", 0)
	y.expect("round replay c", 0, "identical")
	y.expect("report c --to -", 0, "The samples are not compared with the real images")

	// Another space's photographs do not count, although they have the name (C39).
	y.put([]byte("{name: other, factors: ["+yardFactors+"]}"), nil, nil)
	y.importDay("other", 30, darkDay, 0)
	y.expect("campaign show c", 0, "new photographs in dataset photographs")
	if got := y.attention(); !strings.Contains(got, "no usable version left") {
		t.Errorf("the attention list is %q", got)
	}
	y.check()
}

func TestATrainingJobsRoundsFollowTheRecentLabelledObjectsC48(t *testing.T) {
	long.Large(t)
	t.Parallel()
	y := newYard(t, yardFactors)
	y.importDay("yard", 60, darkDay, 6)
	noError(t, y.create("reference: photographs, objects: photographs", "learn_from: [{model_line: net}]"))
	y.awaitNight(1)
	finishNight := func(number int) *api.Decision {
		options := api.OutcomesOptions{Space: "yard", Model: fmt.Sprint("net@", number), EvalSet: "field"}
		_, err := y.client.PostOutcomes(y.ctx, options, strings.NewReader(`{"example":"a","correct":true}`+"\n"))
		noError(t, err)
		_, err = y.client.SealModel(y.ctx, "net", fmt.Sprint(number), 1)
		noError(t, err)
		return y.awaitNight(number + 1).Decision
	}

	small := finishNight(1)
	wantTilted(t, small, "small", 1)
	y.expect("round explain c 2", 0, "objects were compared with those in 60 images")

	// The job does not wait for photographs.
	wantSameTilt(t, small, finishNight(2), "no new photographs since the previous round")

	var large *api.Decision
	for number := 3; number <= 6; number++ {
		y.importDay("yard", 60, darkDay, 12)
		if number == 6 { // an erased photograph steers no more
			y.expect("sample erase --space yard --where example='frame-0' --reason asked --yes", 0)
		}
		large = finishNight(number)
	}
	wantTilted(t, large, "large", 5)
	if p := large.Photographs[0]; p.Images != 59 || !p.Objects {
		t.Errorf("got %+v, want the objects of 59 images", p)
	}

	// A day without labels steers by its whole images, and the last labelled objects keep their effect.
	y.importDay("yard", 150, darkDay, 0)
	both := finishNight(7)
	if len(both.Photographs) != 2 || !slices.Equal(both.Photographs[1].Versions, []int{6}) {
		t.Fatalf("got %+v, want the objects, and the whole images of version 6", both.Photographs)
	}
	both.Photographs = both.Photographs[:1]
	wantTilted(t, both, "large", 5)
	y.expect("round replay c", 0, "identical")
	y.check()
}

func TestPhotographsOutsideTheCamerasRangesAreReportedC48(t *testing.T) {
	long.Large(t)
	t.Parallel()
	y := newYard(t, "{name: ground, levels: [bright]}, {name: size, levels: [small, large]}, "+
		"{name: exposure, camera: exposure, range: [0.6, 1.1]}")
	y.importDay("yard", 150, brightDay, 0)
	noError(t, y.create("reference: photographs", ""))
	y.awaitNight(1)

	y.nextDay(150, darkDay, 0)
	if got := y.attention(); got != "" {
		t.Errorf("after one dark day, the attention list is %q", got)
	}
	for range 4 {
		y.nextDay(150, darkDay, 0)
	}

	const advice = "have left the camera's ranges: they are darker"
	if got := y.attention(); !strings.Contains(got, advice) || !strings.Contains(got, "hone space put") {
		t.Errorf("the attention list is %q", got)
	}
	y.expect("round explain c 6", 0, advice, "the campaign adopts it in its next round")
	y.check()
}
