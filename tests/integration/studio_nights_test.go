package integration

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/internal/lists"
	"hone/internal/ports"
	"hone/runner/night"
	"hone/tests/await"
	"hone/tests/long"
)

// studioDetector stands in for a detector's training, and for predict, which finds one object in each image.
const studioDetector = `import sys
from pathlib import Path
data, results = Path(sys.argv[2]), Path(sys.argv[3])
if sys.argv[1] == "train":
    (results / "model").write_text("sound")
    (results / "results.csv").write_text("epoch,metrics/mAP50(B)\n1,0.9\n")
else:
    (results / "labels").mkdir()
    for image in data.iterdir():
        (results / "labels" / f"{image.stem}.txt").write_text("0 0.5 0.5 0.5 0.5 0.9\n")
`

// refusesToken makes a program fail if it gets Label Studio's token.
const refusesToken = "import os\nassert 'LABEL_STUDIO_API_KEY' not in os.environ\n"

// studioNights is a project whose nights use Label Studio.
type studioNights struct {
	*nightProject
	studio *studioProject
	client *api.Client
	token  string
}

func newStudioNights(t *testing.T, studio *studioProject, token string, isDetector bool) *studioNights {
	t.Helper()
	p := newNightProject(t, "photographs: camera, ask: 3, label_studio: '"+studio.address+"/data?tab=2'")
	n := &studioNights{nightProject: p, studio: studio, client: p.useSharedServer(), token: token}
	writeProjectFile(t, p.dir, "plan", "sound")
	writeProjectFile(t, p.dir, "train.py", refusesToken+nightTrainer)
	writeProjectFile(t, p.dir, "generator.py", refusesToken+nightGenerator)
	if !isDetector {
		return n
	}

	n.edit("hone.yaml", "imagefolder", "yolo, outcomes: {held-out: results.csv}, rename: {metrics/mAP50(B): map50}")
	n.edit("space.yaml", "factors:", "tasks: [{name: detect, metrics: [{name: map50, better: higher}], "+
		"verdict: {metric: map50, whole_set: true}}], factors:")
	n.edit("generator.py", `outputs=["image.png"]`, `outputs=["image.png", "boxes.json"]`)
	n.edit("generator.py", `return {`, `return {"boxes.json": [{"class": draft.scenario["kind"], "box": [4, 4, 8, 8]}], `)
	writeProjectFile(t, p.dir, "train.py", refusesToken+studioDetector)
	noError(t, os.RemoveAll(filepath.Join(p.dir, "test")))
	p.photograph("test/images", 40, false)
	noError(t, os.Mkdir(filepath.Join(p.dir, "test/labels"), 0o755))
	writeProjectFile(t, p.dir, "test/classes.txt", "a\nb\n")
	for i := range 40 {
		writeProjectFile(t, p.dir, fmt.Sprintf("test/labels/%d.txt", i), "0 0.5 0.5 0.5 0.5\n")
	}
	return n
}

func (n *studioNights) edit(name, old, replacement string) {
	text, err := os.ReadFile(filepath.Join(n.dir, name))
	noError(n.t, err)
	writeProjectFile(n.t, n.dir, name, strings.Replace(string(text), old, replacement, 1))
}

// run runs a command with the token, and checks that its output lacks it.
func (n *studioNights) run(wantCode int, args ...string) (stdout, stderr string) {
	n.t.Helper()
	n.environment = []string{"LABEL_STUDIO_API_KEY=" + n.token}
	stdout, stderr = n.hone(wantCode, args...)
	if n.token != "" && strings.Contains(stdout+stderr, n.token) {
		n.t.Errorf("hone %v has printed the token", args)
	}
	return stdout, stderr
}

// night plays a night with new photographs. It must have exactly one warning for each of some texts.
func (n *studioNights) night(number int, wantWarnings ...string) (result night.Result) {
	n.t.Helper()
	n.photograph("camera/"+dayOfNight(number), 30, false)
	stdout, _ := n.run(cmdutil.ExitOK, "night", "--date", dayOfNight(number), "--output", "json")
	noError(n.t, json.Unmarshal([]byte(stdout), &result))
	warnings := lists.Filter(result.Warnings, func(warning string) bool { return strings.Contains(strings.ToLower(warning), "studio") })
	if len(warnings) != len(wantWarnings) {
		n.t.Fatalf("night %d has the warnings %q, want %q", number, warnings, wantWarnings)
	}
	requireOutput(n.t, strings.Join(warnings, "\n"), wantWarnings...)
	return result
}

func (n *studioNights) queue() api.LabelRequest {
	n.t.Helper()
	queue, err := n.client.LabelQueue(n.t.Context(), "c-nightly", "c-nightly-photographs", true /* expired */)
	noError(n.t, err)
	return queue
}

func (n *studioNights) item(task studioTask) api.LabelledItem {
	n.t.Helper()
	item, _ := lists.First(n.queue().Examples, func(item api.LabelledItem) bool { return item.Example == task.Data["example"] })
	return item
}

// requireOneTaskEach checks that the project has exactly one task for each example, and a number of others.
func (n *studioNights) requireOneTaskEach(others int) {
	n.t.Helper()
	got := lists.Map(n.studio.tasks(), func(task studioTask) string { return task.Data["example"] })
	want := lists.Map(n.queue().Examples, func(item api.LabelledItem) string { return item.Example })
	want = append(want, make([]string, others)...)
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		n.t.Fatalf("the tasks are for %q, want %q", got, want)
	}
}

func (n *studioNights) erase(task studioTask) {
	n.t.Helper()
	name, _, _ := strings.Cut(task.Data["example"], "@")
	n.hone(cmdutil.ExitOK, "sample", "erase", "--space", "c-nightly", "--where", "example = '"+name+"'", "--reason", "asked", "--yes")
}

func imageOfTask(t *testing.T, task studioTask) []byte {
	t.Helper()
	_, encoded, _ := strings.Cut(task.Data["image"], ";base64,")
	content, err := base64.StdEncoding.DecodeString(encoded)
	noError(t, err)
	return content
}

// playDetectorNights returns the task that it has erased.
func playDetectorNights(t *testing.T, studio *studioProject) studioTask {
	t.Helper()
	n := newStudioNights(t, studio, studio.personalToken(), true /* isDetector */)
	first := n.night(1)
	requireOutput(t, fmt.Sprint(first.Loop.Steps, first.Notes), "Label them in Label Studio, at "+studio.address, "sent 15 tasks")
	n.requireOneTaskEach(0)
	tasks := studio.tasks()
	if len(tasks) <= 2*studioPageSize || len(tasks[0].Predictions) != 1 {
		t.Fatalf("there are %d tasks, and the first has the predictions %v", len(tasks), tasks[0].Predictions)
	}

	// People accept a prediction, delete one, draw a box, skip a task, leave a draft, and use an unknown class.
	accepted := tasks[0].Predictions[0].Result[0]
	accepted["origin"] = "prediction"
	studio.submit(tasks[0], nil, accepted)
	emptied := studio.submit(tasks[1], map[string]any{"parent_prediction": max(1, tasks[1].Predictions[0].ID)})
	drawn := studio.submit(tasks[2], nil, drawnBox("b", ""))
	studio.submit(tasks[3], map[string]any{"was_cancelled": true})
	studio.draft(tasks[4], drawnBox("a", ""))
	unknown := studio.submit(tasks[len(tasks)-1], nil, drawnBox("cat", ""))
	studio.add(map[string]any{"data": map[string]string{"image": "/other.png"}, "meta": map[string]any{"hone": 7}})

	studio.setFault(studioOutage)
	second := n.night(2, "502 Bad Gateway")
	if second.Night.Model.Labels != 0 || second.Night.Photographs.AskedLabels == 0 {
		t.Errorf("during the outage: %+v, %+v", second.Night.Model, second.Night.Photographs)
	}

	studio.setFault(nil)
	third := n.night(3, `has no class "cat"`)
	requireOutput(t, fmt.Sprint(third.Notes), "collected 3 answers", "skipped 1 task")
	n.requireOneTaskEach(1)
	got := lists.Map(tasks[:5], func(task studioTask) string {
		item := n.item(task)
		return fmt.Sprintf("%d boxes from %q by %q", bytes.Count(item.Annotation, []byte("box")), item.StartedFrom, item.Author)
	})
	want := []string{
		`1 boxes from "c-nightly@2025-03-01" by "label-studio:1"`,
		`0 boxes from "c-nightly@2025-03-01" by "label-studio:1"`,
		`1 boxes from "" by "label-studio:1"`,
		`0 boxes from "" by ""`,
		`0 boxes from "" by ""`,
	}
	if !slices.Equal(got, want) || third.Night.Model.Labels != 3 {
		t.Errorf("the night has trained on %d labels, and the answers are %q", third.Night.Model.Labels, got)
	}

	studio.update(drawn, drawnBox("a", ""))
	studio.update(unknown, drawnBox("b", ""))
	studio.deleteAnnotation(emptied)
	n.erase(tasks[0])
	fourth := n.night(4)
	n.requireOneTaskEach(1)
	requireOutput(t, string(n.item(tasks[2]).Annotation), `"class":"a"`)
	requireOutput(t, string(n.item(tasks[len(tasks)-1]).Annotation), `"class":"b"`)
	if n.item(tasks[0]).Example != "" {
		t.Error("the example was not erased")
	}
	if n.item(tasks[1]).At != "" || fourth.Night.Model.Labels != 2 {
		t.Errorf("after the deletion of an annotation, the night has trained on %d labels", fourth.Night.Model.Labels)
	}
	return tasks[0]
}

func playClassifierNights(t *testing.T, studio *studioProject) {
	t.Helper()
	n := newStudioNights(t, studio, "wrong-token", false /* isDetector */)
	n.photograph("camera/"+dayOfNight(1), 30, false)
	_, stderr := n.run(cmdutil.ExitFailure, "night", "--check")
	requireOutput(t, stderr, "nightly: label_studio", "Invalid token", "LABEL_STUDIO_API_KEY")
	n.token = legacyToken
	stdout, _ := n.run(cmdutil.ExitOK, "night", "--check")
	requireOutput(t, stdout, "The nights can use "+studio.address)
	if config := studio.config(); config != "<View></View>" || len(studio.tasks()) > 0 {
		t.Errorf("the check has changed the project: %s", config)
	}

	n.night(1)
	n.run(cmdutil.ExitOK, "model", "audit", "2")
	n.requireOneTaskEach(0)
	tasks := studio.tasks()
	for _, task := range tasks {
		studio.submit(task, nil, chosenClass(classOf(imageOfTask(t, task))))
		if len(task.Predictions) > 0 {
			t.Errorf("task %d has a prediction", task.ID)
		}
	}

	n.edit("hone.yaml", "/data?tab=2", "/")
	second := n.night(2).Night
	if second.Model.Labels != len(tasks) || len(tasks) != 14 || second.Edit != "" || !strings.HasPrefix(second.Round, "c-nightly-1@") {
		t.Errorf("after %d answers and an edit of the key: %+v, %+v", len(tasks), second, second.Model)
	}
	n.requireOneTaskEach(0)
}

func TestALastingOutageOfLabelStudioRaisesAnAlert(t *testing.T) {
	long.Large(t)
	t.Parallel()
	studio, _ := newStandInProject(t)
	n := newStudioNights(t, studio, legacyToken, false /* isDetector */)
	hasAlert := func(result night.Result) bool {
		return slices.ContainsFunc(result.Loop.Steps, func(step api.LoopStep) bool {
			return step.Alert != "" && strings.Contains(step.Summary, "Label Studio")
		})
	}

	studio.setFault(studioOutage)
	first := hasAlert(n.night(1, "502"))
	second := hasAlert(n.night(2, "could not since "+dayOfNight(1)))
	studio.setFault(nil)
	third := hasAlert(n.night(3))

	if first || !second || third {
		t.Errorf("the nights had an alert: %v, %v, %v", first, second, third)
	}
	n.requireOneTaskEach(0)
}

func TestADetectorsNightsUseLabelStudio(t *testing.T) {
	long.Large(t)
	t.Parallel()
	studio, _ := newStandInProject(t)
	playDetectorNights(t, studio)
}

func TestAClassifiersNightsUseLabelStudio(t *testing.T) {
	long.Large(t)
	t.Parallel()
	studio, _ := newStandInProject(t)
	playClassifierNights(t, studio)
}

// startLabelStudio starts a real Label Studio that contacts no other machine, and returns its address.
func startLabelStudio(t *testing.T, program, data string) string {
	t.Helper()
	address := ports.Reserve(t)
	host, port, _ := net.SplitHostPort(address)
	command := exec.Command(program, "start", "--no-browser", "--internal-host", host, "--port", port, "--data-dir", data,
		"--username", "test@example.com", "--password", "a test's password", "--user-token", legacyToken, "--enable-legacy-api-token")
	command.Env = append(os.Environ(), "HOME="+data, "COLLECT_ANALYTICS=false", "LATEST_VERSION_CHECK=false",
		"SENTRY_DSN=", "FRONTEND_SENTRY_DSN=", fmt.Sprint("TASK_API_PAGE_SIZE_MAX=", studioPageSize))
	p := launch(t, t.ArtifactDir(), "label-studio", command, nil)

	await.For(t, "Label Studio to be ready", func() error {
		if !p.alive() {
			t.Fatalf("Label Studio has ended:\n%s", endOfLog(p.log))
		}
		response, err := http.Get("http://" + address + "/health")
		if err == nil {
			response.Body.Close()
		}
		return err
	})
	return "http://" + address
}

// The stage label-studio of .ci/run runs this test.
func TestNightsWithARealLabelStudio(t *testing.T) {
	program := os.Getenv("HONE_LABEL_STUDIO")
	if program == "" {
		long.Missing(t, "it needs Label Studio: run .ci/run label-studio")
	}
	data := t.TempDir()
	root := startLabelStudio(t, program, data)

	t.Run("classifier", func(t *testing.T) { playClassifierNights(t, newStudioProject(t, root)) })
	t.Run("detector", func(t *testing.T) {
		studio := newStudioProject(t, root)
		erased := playDetectorNights(t, studio)

		// SQLite's write-ahead log keeps old pages until it is reused.
		database := filepath.Join(data, "label_studio.sqlite3")
		const checkpoint = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('PRAGMA wal_checkpoint(TRUNCATE)')"
		noError(t, exec.Command("python3", "-c", checkpoint, database).Run())
		isOnDisk := func(task studioTask) (found bool) {
			noError(t, filepath.WalkDir(data, func(path string, _ os.DirEntry, err error) error {
				content, _ := os.ReadFile(path) // a directory has none
				found = found || bytes.Contains(content, []byte(task.Data["image"])) || bytes.Contains(content, imageOfTask(t, task))
				return err
			}))
			return found
		}
		if kept := studio.tasks()[0]; isOnDisk(erased) || !isOnDisk(kept) {
			t.Errorf("on Label Studio's disk: the erased image %v, another %v", isOnDisk(erased), isOnDisk(kept))
		}
	})
}
