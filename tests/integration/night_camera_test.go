package integration

import (
	"bytes"
	"encoding/binary"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/image/bmp"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/tests/long"
)

// useSharedServer gives the project a server that outlasts its commands.
func (p *nightProject) useSharedServer() *api.Client {
	address, _ := serveForReuse(p.t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	return api.New(p.server)
}

// toLabel returns the files that wait to be sorted.
func (p *nightProject) toLabel() []string {
	files, _ := filepath.Glob(filepath.Join(p.dir, "hone-results/to-label/*.*"))
	return files
}

// sortInto moves a file of to-label into a folder, and returns its new path.
func (p *nightProject) sortInto(file, folder string) string {
	target := filepath.Join(filepath.Dir(file), folder, filepath.Base(file))
	noError(p.t, os.MkdirAll(filepath.Dir(target), 0o755))
	noError(p.t, os.Rename(file, target))
	return target
}

func asBMP(t *testing.T, file string) []byte {
	content, _ := os.ReadFile(file)
	picture, err := png.Decode(bytes.NewReader(content))
	noError(t, err)
	var encoded bytes.Buffer
	noError(t, bmp.Encode(&encoded, picture))
	return encoded.Bytes()
}

func TestSortedLabelsSurviveWhatPeopleDoToTheFolder(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 2")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	originals, _ := filepath.Glob(filepath.Join(p.dir, "camera/*/*"))
	for _, file := range originals {
		noError(t, os.WriteFile(file+".bmp", asBMP(t, file), 0o644))
		noError(t, os.Remove(file))
	}
	p.useSharedServer()
	p.play(1, "sound", api.NightPromoted, "sound")
	files := p.toLabel()
	dir := filepath.Dir(files[0])
	if !exists(filepath.Join(p.dir, "camera", dayOfNight(1), filepath.Base(files[0]))) {
		t.Errorf("no photograph is called like the copy %s", files[0])
	}
	if info, err := os.Stat(filepath.Join(dir, "a")); err != nil || info.Mode()&0o060 == 0o040 {
		t.Errorf("the folder's group may read it, but not sort: %v", err)
	}

	noError(t, os.Link(p.sortInto(files[0], "a"), files[0]))
	p.sortInto(files[0], "b/.ipynb_checkpoints")
	p.sortInto(files[1], "B")
	noError(t, os.Truncate(p.sortInto(files[2], "a"), 5000)) // a viewer has saved it again
	unknown := p.sortInto(files[3], "c")
	foreign := filepath.Join(dir, "b", filepath.Base(files[4])) // another photograph of the same name
	writeProjectFile(t, dir, "b/"+filepath.Base(foreign), "other pixels")
	writeProjectFile(t, dir, "a/Thumbs.db", "previews")
	noError(t, os.RemoveAll(filepath.Join(p.dir, ".hone")))
	stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(2))

	requireOutput(t, stdout, "0 new photographs", "3 real labels", `"c" is none of the classes`, "To add it")
	if strings.Count(stdout, "Warning") != 2 || !exists(unknown) || !exists(foreign) {
		t.Errorf("only the foreign file and that of the unknown class must stay, each with a warning:\n%s", stdout)
	}
}

func TestAnotherServerLeavesTheSortedFilesAlone(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 1")
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "sound")
	sorted := p.sortInto(p.toLabel()[0], "a")
	noError(t, os.RemoveAll(filepath.Join(p.dir, "camera")))
	p.useSharedServer()

	// The server has no queue on its first night, and other photographs of the same names on its second.
	p.photograph("camera/"+dayOfNight(1), 30, false)
	for _, args := range [][]string{{"--date", dayOfNight(2), "--take-over"}, {"--date", dayOfNight(3)}} {
		stdout, _ := p.hone(cmdutil.ExitOK, append([]string{"night"}, args...)...)

		requireOutput(t, stdout, "no night on this server has asked for it")
		if !exists(sorted) {
			t.Fatalf("the sorted file is gone:\n%s", stdout)
		}
	}
}

func TestAStoredAnswerForAnUndecodableFileStopsNoNight(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 1")
	client := p.useSharedServer()
	p.photograph("camera/"+dayOfNight(1), 30, false)
	p.play(1, "sound", api.NightPromoted, "sound")

	// The nights of 0.7 have taken whatever an import takes.
	large := asBMP(t, p.toLabel()[0])
	binary.LittleEndian.PutUint32(large[18:], 8160)
	binary.LittleEndian.PutUint32(large[22:], 6144)
	dir := t.TempDir()
	writeProjectFile(t, dir, "large.bmp", string(large))
	const dataset = "c-nightly-photographs"
	p.hone(cmdutil.ExitOK, "import", dir, "--space", "c-nightly", "--name", dataset)
	question := api.LabelQuestion{Name: "old", Dataset: dataset, Version: 2}
	wanted := api.NewLabelRequest{LabelQuestion: question, Examples: []string{"large"}}
	request, err := client.RequestLabels(t.Context(), "c-nightly", wanted)
	noError(t, err)
	labels := []api.Label{{Example: request.Examples[0].Example, Class: "a"}}
	_, err = client.RecordLabels(t.Context(), "c-nightly", api.Labels{Labels: labels, Author: "ann"})
	noError(t, err)
	p.sortPhotographs()
	p.photograph("camera/"+dayOfNight(2), 30, false)

	result := p.play(2, "sound", api.NightPromoted, "sound")

	requireOutput(t, strings.Join(result.Notes, " "), "1 answer", "over 33 megapixels")
	if result.Night.Model.Labels != 4 {
		t.Errorf("the model has %d of the 4 other labels", result.Night.Model.Labels)
	}
}

func TestASiteThatGoesDarkRaisesAnAlert(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "photographs: camera, ask: 0")
	client := p.useSharedServer()
	for number := 1; number <= 6; number++ {
		p.photograph("camera/north/"+dayOfNight(number), 27, false)
		if number <= 2 || number == 6 {
			p.photograph("camera/south/"+dayOfNight(number), 3, false)
		}

		result := p.play(number, "sound", api.NightPromoted, "sound")

		list, err := client.Alerts(t.Context(), api.AlertOptions{})
		noError(t, err)
		hasAlert := slices.ContainsFunc(list.Alerts, func(a api.Alert) bool { return a.CapturedBy == "south" })
		if hasAlert != (number == 5) || result.Files.Sites[0].Taken != 27 {
			t.Errorf("night %d has the alerts %+v, and the files %+v", number, list.Alerts, result.Files)
		}
	}
}
