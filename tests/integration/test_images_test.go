package integration

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/loop/sample"
	"hone/tests/long"
)

var thumbnailDigest = regexp.MustCompile(`<img src="[^"]*/(sha256:[0-9a-f]+)/thumbnail[^"]*" alt="\w+ ([^"]*)"`)

// onSharedServer moves a project to a server of its own, and returns a client of that.
func (p *nightProject) onSharedServer() *api.Client {
	address, _ := serveForReuse(p.t)
	p.server = "http://" + strings.TrimPrefix(address, "http://")
	return api.New(p.server)
}

// webPage returns a page of the web UI with all its parts.
func (p *nightProject) webPage(path string) string {
	p.t.Helper()
	separator := "?"
	if strings.Contains(path, "?") {
		separator = "&"
	}
	request, err := http.NewRequestWithContext(patient(p.t), http.MethodGet, p.server+path+separator+"wait=1", nil)
	noError(p.t, err)
	response, err := http.DefaultClient.Do(request)
	noError(p.t, err)
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	noError(p.t, err)
	return string(content)
}

// imagesOn returns the digests of a page's images, by the names of their examples.
func (p *nightProject) imagesOn(path string) map[string]string {
	p.t.Helper()
	digests := map[string]string{}
	for _, match := range thumbnailDigest.FindAllStringSubmatch(p.webPage(path), -1) {
		digests[match[2]] = match[1]
	}
	return digests
}

// requireOwnImages checks that a page shows a number of examples, each with the content of the file that it is named after.
func (p *nightProject) requireOwnImages(path string, count int) {
	p.t.Helper()
	images := p.imagesOn(path)
	if len(images) != count {
		p.t.Fatalf("%s has %d images, want %d:\n%s", path, len(images), count, p.webPage(path))
	}
	for name, text := range images {
		digest, err := sample.ParseDigest(text)
		noError(p.t, err)
		for stored, err := range api.New(p.server).Samples(p.t.Context(), []sample.Digest{digest}) {
			noError(p.t, err)
			p.requireFile(name, string(stored.Member("image.png")))
		}
	}
}

func testDatasets(t *testing.T, client *api.Client) []string {
	t.Helper()
	all, err := client.Datasets(t.Context())
	noError(t, err)
	names := lists.Map(all, func(d api.Dataset) string { return fmt.Sprint(d.Name, "@", d.Version) })
	return lists.Filter(names, func(name string) bool { return strings.Contains(name, ".test-") })
}

func TestThePagesShowTheImagesOfEachEditionOfTheFixedSetC53(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	client := p.onSharedServer()
	p.play(1, "sound", api.NightPromoted, "sound")

	refused := p.play(2, "ruined", api.NightRefused, "sound").Night

	lost := "/models/c-nightly@2025-03-02?vs=c-nightly@2025-03-01&set=held-out@1&result=broken"
	p.requireOwnImages(lost, 60)
	requireOutput(t, p.webPage(lost), "label a", "predicted b")
	if names := testDatasets(t, client); !slices.Equal(names, []string{"c-nightly.held-out.1.test-images@1"}) {
		t.Errorf("two nights have stored %q", names)
	}
	if refused.Model.Labels != 0 || strings.Contains(fmt.Sprint(refused.Model.TrainedOn), "test-images") {
		t.Errorf("the model was trained on test images: %+v", refused.Model)
	}
	before := p.imagesOn(lost)
	name := lists.SortedKeys(before)[0]
	requireOutput(t, p.webPage("/examples/c-nightly/"+before[name]), "c-nightly@2025-03-01", "c-nightly@2025-03-02", "predicted b")

	// An erased image is gone, and no night sends it again.
	p.hone(cmdutil.ExitOK, "sample", "erase", before[name], "--reason", "asked", "--yes")
	left, _ := p.hone(cmdutil.ExitOK, "sql", "--output", "json", `SELECT count(*) AS n FROM "c-nightly".outcomes`)
	requireOutput(t, left, `"n":118`) // each of two models has lost one of 60
	_, stderr := p.hone(cmdutil.ExitConflict, "night", "--date", dayOfNight(3))
	requireOutput(t, stderr, "the server has erased", name)
	delete(before, name)

	// Other images under the same names leave the earlier models their own.
	noError(t, os.RemoveAll(filepath.Join(p.dir, "test")))
	p.photograph("test", 60, true)
	p.play(3, "third", api.NightPromoted, "third")
	p.requireOwnImages("/models/c-nightly@2025-03-03", 60)
	if after := p.imagesOn(lost); fmt.Sprint(after) != fmt.Sprint(before) {
		t.Errorf("the first edition had the images\n%v\nand now has\n%v", before, after)
	}

	// A slice keeps the model and the set from which the user has come, although a newer model has no failures.
	beside := html.UnescapeString(regexp.MustCompile(`/campaigns/[^"]*/slice[^"]*`).FindString(p.webPage(lost)))
	requireOutput(t, p.webPage(beside), "c-nightly@2025-03-02 fails on", " in the set held-out@1", `alt="Sample test/`)
}

func TestANightThatCannotSendItsTestImagesOnlyWarnsC53(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	p.onSharedServer()
	target, err := url.Parse(p.server)
	noError(t, err)
	var isRepaired atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "test-images") && !isRepaired.Load() {
			http.Error(w, "too large", http.StatusRequestEntityTooLarge)
			return
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	p.server = proxy.URL
	writeProjectFile(t, p.dir, "plan", "sound")

	stdout, stderr := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1))

	requireOutput(t, stdout+stderr, "is promoted", "The web UI lacks images of held-out@1")
	isRepaired.Store(true)
	p.play(2, "second", api.NightPromoted, "second")
	p.requireOwnImages("/models/c-nightly@2025-03-01", 60)
}

func TestARunsTestImagesAreShownUntilItsExperimentIsDeleted(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	client := p.onSharedServer()
	writeProjectFile(t, p.dir, "plan", "sound")

	p.hone(cmdutil.ExitOK, "run")

	models, err := client.Models(t.Context())
	noError(t, err)
	for _, m := range models {
		p.requireOwnImages("/models/"+m.ModelLine+"@"+m.Version+"?set=held-out", 60)
	}
	p.hone(cmdutil.ExitOK, "experiment", "delete", "c", "--reason", "done", "--yes")
	if names := testDatasets(t, client); names != nil {
		t.Errorf("the deletion has left %q", names)
	}
}

func TestAPrivateSpaceHidesItsTestImagesC53(t *testing.T) {
	long.Large(t)
	t.Parallel()
	g := newGuarded(t)
	ann := g.token("ann", api.RoleTuner, "vision")
	bob := g.token("bob", api.RoleTuner, "speech")
	p := newNightProject(t, "keep: 2")
	writeProjectFile(t, p.dir, "space.yaml", "{name: s, owner: vision, visibility: private, factors: [{name: kind, levels: [a, b]}]}")
	p.environment = []string{"HONE_TOKEN=" + g.token("cron", api.RoleOperator)} // its own worker may generate
	p.server = g.client.Servers.Turn()[0]

	p.play(1, "sound", api.NightPromoted, "sound")

	shown := thumbnailDigest.FindStringSubmatch(g.wants(200, ann, "GET /models/c-nightly@2025-03-01", "", "<img src"))
	g.wants(200, ann, "GET /v1/samples/"+shown[1]+"/thumbnail", "")
	g.wants(404, bob, "GET /v1/samples/"+shown[1]+"/thumbnail", "")
	g.wants(404, bob, "GET /v1/datasets/c-nightly.held-out.1.test-images", "")
}

func TestTestImagesAreSentOnlyWhereNoOtherTeamCanReadThemC53(t *testing.T) {
	long.Large(t)
	t.Parallel()
	for name, c := range map[string]struct {
		spaceKeys, ignored, wantOutput string
		isSent                         bool
	}{
		"a space without an owner":      {"", "", "Not sending the test images", false},
		"a space that its owner shares": {"owner: vision, visibility: public,", "", "Not sending the test images", false},
		"an owner's space":              {"owner: vision,", "", "Sent 60 test images of held-out", true},
		"test images under ignore":      {"owner: vision,", "test,", "is promoted", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGuarded(t)
			p := newNightProject(t, "keep: 2")
			writeProjectFile(t, p.dir, "space.yaml", "{name: s, "+c.spaceKeys+" factors: [{name: kind, levels: [a, b]}]}")
			settings, err := os.ReadFile(filepath.Join(p.dir, "hone.yaml"))
			noError(t, err)
			writeProjectFile(t, p.dir, "hone.yaml", strings.Replace(string(settings), "ignore: [", "ignore: ["+c.ignored, 1))
			writeProjectFile(t, p.dir, "plan", "sound")
			p.environment = []string{"HONE_TOKEN=" + g.token("cron", api.RoleOperator)} // its own worker may generate
			p.server = g.client.Servers.Turn()[0]

			stdout, _ := p.hone(cmdutil.ExitOK, "night", "--date", dayOfNight(1))

			log, err := os.ReadFile(filepath.Join(p.dir, "hone-results/c-nightly/logs", dayOfNight(1)+".log"))
			noError(t, err)
			requireOutput(t, stdout+string(log), c.wantOutput)
			datasets := g.wants(200, g.client.Token, "GET /v1/datasets", "")
			if strings.Contains(datasets, "test-images") != c.isSent {
				t.Errorf("the server has the datasets %s", datasets)
			}
		})
	}
}

func TestADetectorsPageShowsThePhotographsThatItHasLost(t *testing.T) {
	long.Large(t)
	t.Parallel()
	p := newDetectorProject(t, "yolo")
	client := p.onSharedServer()
	p.photograph("camera/"+dayOfNight(1), 20, false)
	p.play(1, "first", api.NightPromoted, "first")

	p.play(2, "blind", api.NightRefused, "first")

	const refused = "/models/c-nightly@2025-03-02"
	p.requireOwnImages(refused, 30)
	requireOutput(t, p.webPage(refused), "In 30 of them, it makes more errors than c-nightly@2025-03-01", "1 missed · 0 false", `class="missed"`)
	requireOutput(t, p.webPage("/models/c-nightly@2025-03-01"), "in 0 of 30 photographs")
	example := "/examples/c-nightly/" + p.imagesOn(refused)["test/images/7.png"]
	requireOutput(t, p.webPage(example+"?model=c-nightly@2025-03-02"), `class="missed"`, "c-nightly@2025-03-01", ">right<")

	// A queued photograph shows its prediction only once it has an answer.
	queue, err := client.LabelQueue(t.Context(), "c-nightly", "c-nightly-photographs", false)
	noError(t, err)
	asked := queue.Examples[0].Example
	name, _, _ := strings.Cut(asked, "@")
	example = "/examples/c-nightly/" + p.imagesOn("/datasets/c-nightly-photographs/1")[name]
	requireOutput(t, p.webPage(example), "No model was evaluated on it")
	_, err = client.RecordLabels(t.Context(), "c-nightly", api.Labels{Labels: []api.Label{{Example: asked, None: true}}, Author: "ada"})
	noError(t, err)
	requireOutput(t, p.webPage(example+"?model=c-nightly@2025-03-01"), "0 missed · 1 false", `class="false"`)
}

func TestAnOutcomesNameFindsItsImageOnlyInTheDatasetThatItLeadsTo(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	p := newNightProject(t, "keep: 2")
	client := p.onSharedServer()
	p.photograph("photos", 2, false)
	p.hone(cmdutil.ExitOK, "space", "put", "space.yaml")
	p.hone(cmdutil.ExitOK, "import", "photos", "--space", "s", "--name", "camera")
	stored := p.imagesOn("/datasets/camera/1")
	post := func(set, example string) (page string) {
		model := "m@" + strings.ReplaceAll(set, "@", "-")
		options := api.OutcomesOptions{Space: "s", Model: model, EvalSet: set}
		_, err := client.PostOutcomes(t.Context(), options, strings.NewReader(fmt.Sprintf(`{"example": %q, "correct": false}`, example)))
		noError(t, err)
		return "/models/" + model
	}

	randomLabel := ".hone/night/hone-random-labelled/2025-03-01_hone-random-" + strings.TrimPrefix(stored["1"], "sha256:")[:16] + ".png"
	for set, example := range map[string]string{"queued": "1@camera@1", "random-labels@3": randomLabel} {
		if got := p.imagesOn(post(set, example))[example]; got != stored["1"] {
			t.Errorf("%s has the image %q, want %s", example, got, stored["1"])
		}
	}
	requireOutput(t, p.webPage("/examples/s/"+stored["1"]), "set=queued", "set=random-labels")
	requireOutput(t, p.webPage(post("expired", "1@camera@2")), "They have expired")

	// The page's advice supplies the images of another set, whose names are those of the first.
	field := post("field", "1.png")
	requireOutput(t, p.webPage(field), "hone import FOLDER --space s --name field")
	p.photograph("others", 2, false)
	p.hone(cmdutil.ExitOK, "import", "others", "--space", "s", "--name", "field")
	if got := p.imagesOn(field)["1.png"]; got == "" || got == stored["1"] {
		t.Errorf("the example has the image %q", got)
	}
}
