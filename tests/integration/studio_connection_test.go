package integration

import (
	"bytes"
	"cmp"
	"fmt"
	"image"
	"image/png"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hone/api"
	"hone/dataset/files/labelstudio"
	"hone/internal/lists"
	nightfiles "hone/runner/night/files"
	"hone/server/report"
	"hone/tests/await"
	"hone/tests/long"
)

// connectedQueue is a label queue on a real server, with a connection to a stand-in for Label Studio.
type connectedQueue struct {
	*testing.T
	labelstudio.Connection
	index   labelstudio.Index
	server  string
	studio  *studioProject
	standIn *studioStandIn
	version int
	// importFlags are further flags of hone import.
	importFlags []string
}

func newConnectedQueue(t *testing.T, server, name string) *connectedQueue {
	t.Helper()
	q := &connectedQueue{T: t, server: server}
	q.studio, q.standIn = newStandInProject(t)
	q.Connection = labelstudio.Connection{Token: legacyToken, Hone: api.New(server), Space: name, Dataset: name, Image: report.FullSize}
	q.Address, _ = labelstudio.ParseAddress(q.studio.address)
	q.run("space", "put", temporaryFile(t, "space.yaml", "{name: "+name+", factors: [{name: kind, levels: [a, b]}]}"))
	return q
}

func (q *connectedQueue) run(args ...string) {
	q.Helper()
	if code, stdout, stderr := hone(q.T, "", append(args, "--server", q.server)...); code != 0 {
		q.Fatalf("hone %v: %s%s", args, stdout, stderr)
	}
}

// ask imports noisy photographs of a width, and half that height, and asks for their labels. They are named 0, 1 and so on.
func (q *connectedQueue) ask(count, width int, request api.NewLabelRequest, furtherClasses ...string) {
	q.Helper()
	dir := q.TempDir()
	for i := range count {
		noise := image.NewGray(image.Rect(0, 0, width, width/2))
		for j := range noise.Pix {
			noise.Pix[j] = uint8(rand.UintN(256))
		}
		var content bytes.Buffer
		noError(q.T, png.Encode(&content, noise))
		noError(q.T, os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".png")), content.Bytes(), 0o644))
		request.Examples = append(request.Examples, fmt.Sprint(i))
	}
	q.run(append([]string{"import", dir, "--space", q.Space, "--name", q.Dataset, "--split", "train"}, q.importFlags...)...)

	q.version++
	request.Name = fmt.Sprint("night-", q.version)
	request.Dataset = q.Dataset
	request.Version = q.version
	request.Boxes = q.Boxes
	request.Classes = append([]string{"a", "b"}, furtherClasses...)
	_, err := q.Hone.RequestLabels(q.Context(), q.Space, request)
	noError(q.T, err)
}

// sync checks that a sync has exactly one warning for each of some texts.
func (q *connectedQueue) sync(wantWarnings ...string) labelstudio.Report {
	q.Helper()
	result, err := q.Sync(q.Context(), &q.index)
	if err != nil || len(result.Warnings) != len(wantWarnings) {
		q.Fatalf("got %+v, %v; want the warnings %q", result, err, wantWarnings)
	}
	requireOutput(q.T, strings.Join(result.Warnings, "\n"), wantWarnings...)
	return result
}

// requireLabels checks the queue's labels, of which an open example has "-".
func (q *connectedQueue) requireLabels(want string) {
	q.Helper()
	queue, err := q.Hone.LabelQueue(q.Context(), q.Space, q.Dataset, true /* expired */)
	labels := lists.Map(queue.Examples, func(item api.LabelledItem) string { return cmp.Or(item.Class, string(item.Annotation), "-") })
	if got := strings.Join(labels, " "); err != nil || got != want {
		q.Errorf("the labels are %s, want %s: %v", got, want, err)
	}
}

func (q *connectedQueue) requireTasks(want string) {
	q.Helper()
	if got := fmt.Sprint(lists.Map(q.studio.tasks(), func(task studioTask) int { return task.ID })); got != want {
		q.Errorf("the tasks are %s, want %s", got, want)
	}
}

func (q *connectedQueue) labelInHone(task studioTask, class string) {
	q.Helper()
	labels := api.Labels{Author: "reviewer", Overrule: true, Labels: []api.Label{{Example: task.Data["example"], Class: class}}}
	_, err := q.Hone.RecordLabels(q.Context(), q.Space, labels)
	noError(q.T, err)
}

// requireAnswers publishes the answers, and checks their number.
func (q *connectedQueue) requireAnswers(want int) {
	q.Helper()
	published, err := q.Hone.PublishAnswers(q.Context(), q.Dataset)
	noError(q.T, err)
	if rows, err := nightfiles.Rows(q.Context(), q.Hone, published.Chosen); err != nil || len(rows) != want {
		q.Errorf("%s has %d answers, want %d: %v", published.Chosen, len(rows), want, err)
	}
}

func (q *connectedQueue) awaitExpiry() {
	q.Helper()
	await.For(q.T, "the version to expire", func() error {
		versions, _ := q.Hone.DatasetVersions(q.Context(), q.Dataset)
		return await.That(len(versions) == 0, versions)
	})
}

func (q *connectedQueue) passDays(days int) {
	q.standIn.Lock()
	defer q.standIn.Unlock()
	q.standIn.ahead += time.Duration(days) * 24 * time.Hour
}

func TestTheConnectionToLabelStudioC40(t *testing.T) {
	long.Medium(t)
	t.Parallel()
	server := startServerOn(t, t.TempDir())
	number := 0
	check := func(name string, test func(q *connectedQueue)) {
		number++
		t.Run(name, func(t *testing.T) { test(newConnectedQueue(t, server, fmt.Sprint("q", number))) })
	}

	check("no lost response duplicates a task or loses an answer", func(q *connectedQueue) {
		q.ask(5, 16, api.NewLabelRequest{})
		syncWithLosses := func() {
			for lost := 1; ; lost++ {
				remaining := lost
				q.studio.setFault(func(w http.ResponseWriter, r *http.Request, forward http.Handler) {
					remaining--
					if remaining == 0 {
						forward.ServeHTTP(httptest.NewRecorder(), r)
						studioOutage(w, r, forward)
						return
					}
					forward.ServeHTTP(w, r)
				})
				if _, err := q.Sync(q.Context(), &q.index); err == nil {
					return
				}
			}
		}
		syncWithLosses()
		q.requireTasks("[1 2 3 4 5]")
		for _, task := range q.studio.tasks() {
			q.studio.submit(task, nil, chosenClass("b"))
		}
		syncWithLosses()
		q.requireLabels("b b b b b")

		q.studio.setFault(nil)
		q.index = labelstudio.Index{}
		if result := q.sync(); result.Recorded+result.Sent+result.Deleted != 0 {
			q.Errorf("without its index, a sync has done %+v", result)
		}
	})

	check("the later of two corrections stays", func(q *connectedQueue) {
		q.ask(3, 16, api.NewLabelRequest{}, "c")
		q.sync()
		tasks := q.studio.tasks()
		annotations := lists.Map(tasks, func(task studioTask) int { return q.studio.submit(task, nil, chosenClass("a")) })
		q.sync()

		q.labelInHone(tasks[0], "b")
		q.studio.update(annotations[1], chosenClass("c"))
		q.labelInHone(tasks[1], "b")
		q.labelInHone(tasks[2], "b")
		q.studio.update(annotations[2], chosenClass("c"))
		q.sync()
		q.requireLabels("b b c")

		q.index = labelstudio.Index{}
		q.sync()
		q.requireLabels("b b c")
	})

	check("faulty answers are named until they are repaired, and block no other", func(q *connectedQueue) {
		q.ask(5, 16, api.NewLabelRequest{})
		q.sync()
		tasks := q.studio.tasks()
		q.studio.submit(tasks[0], nil, chosenClass("c"))
		q.studio.submit(tasks[1], nil)
		q.studio.submit(tasks[2], nil, chosenClass("a"))
		q.studio.submit(tasks[2], map[string]any{"completed_by": 2}, chosenClass("b"))
		q.studio.submit(tasks[3], nil, map[string]any{"from_name": "label", "value": 7})
		q.studio.submit(tasks[4], nil, chosenClass("a"))
		lasting := []string{"task 2: was submitted without a class", "differs from label-studio:1's in task 3", "task 4: needs one choice"}
		q.sync(append(lasting, `task 1: request q3@queue has no class "c"`)...)
		q.requireLabels("- - - - a")

		q.passDays(1)
		q.ask(1, 16, api.NewLabelRequest{}, "c")
		q.sync(lasting...)
		q.sync(lasting...)
		q.requireLabels("- c - - - a")
	})

	check("a task is deleted if it is answered elsewhere or doubled, and sent again if it is missing", func(q *connectedQueue) {
		q.ask(4, 16, api.NewLabelRequest{})
		q.sync()
		tasks := q.studio.tasks()
		q.labelInHone(tasks[0], "a")
		q.labelInHone(tasks[1], "a")
		q.studio.draft(tasks[1], chosenClass("b"))
		q.studio.add(tasks[2])
		q.studio.call("DELETE /api/tasks/4/", nil, nil)
		q.sync()
		q.requireTasks("[2 3 6]")
	})

	check("old tasks are not read, yet their late answers and erasures count", func(q *connectedQueue) {
		q.ask(6, 16, api.NewLabelRequest{ExpiresIn: "2s"})
		q.sync()
		tasks := q.studio.tasks()
		q.studio.submit(tasks[0], nil, chosenClass("a"))
		await.For(q.T, "the request to expire", func() error {
			queue, _ := q.Hone.LabelQueue(q.Context(), q.Space, q.Dataset, false /* expired */)
			return await.That(len(queue.Examples) == 0, queue)
		})
		q.passDays(1)
		q.sync()

		q.passDays(365)
		q.studio.submit(tasks[1], nil, chosenClass("b"))
		q.run("sample", "erase", "--space", q.Space, "--where", "example = '0'", "--reason", "asked", "--yes")
		before := q.standIn.listed
		q.sync()
		if read := q.standIn.listed - before; read != 2 {
			q.Errorf("the sync has read %d tasks", read)
		}
		q.requireLabels("b - - - -")
		q.requireTasks("[2 3 4 5 6]")
	})

	check("a deleted annotation withdraws its label, and no other", func(q *connectedQueue) {
		q.ask(5, 16, api.NewLabelRequest{})
		q.sync()
		tasks := q.studio.tasks()
		annotations := lists.Map(tasks[:4], func(task studioTask) int { return q.studio.submit(task, nil, chosenClass("a")) })
		fromFile := api.Labels{Author: "label-studio:1", Labels: []api.Label{{Example: tasks[4].Data["example"], Class: "b"}}}
		_, err := q.Hone.RecordLabels(q.Context(), q.Space, fromFile)
		noError(q.T, err)
		q.sync()
		second := q.studio.submit(tasks[1], map[string]any{"completed_by": 2}, chosenClass("b"))
		q.labelInHone(tasks[2], "b")
		q.sync()
		q.requireLabels("a b b a b")
		q.requireAnswers(5)

		for _, annotation := range []int{annotations[0], second, annotations[2]} {
			q.studio.deleteAnnotation(annotation)
		}
		q.sync()
		q.requireLabels("- a b a b")

		q.studio.deleteAnnotation(annotations[3])
		q.index = labelstudio.Index{}
		q.sync()
		q.requireLabels("- a b - b")
		q.requireAnswers(3)
	})

	check("a withdrawn example can be answered again after its version has expired", func(q *connectedQueue) {
		q.importFlags = []string{"--expires", "4s"}
		q.ask(3, 16, api.NewLabelRequest{ExpiresIn: "4s"})
		q.sync()
		tasks := q.studio.tasks()
		wrong := q.studio.submit(tasks[0], nil, chosenClass("a"))
		q.studio.submit(tasks[1], nil, chosenClass("a"))
		q.sync()
		q.awaitExpiry()

		q.studio.deleteAnnotation(wrong)
		q.sync()
		q.requireAnswers(1)
		q.studio.submit(tasks[0], nil, chosenClass("b"))
		q.sync()
		q.requireAnswers(2)
		q.requireTasks("[1 2 3]") // the third photograph is still awaited
	})

	check("an unanswered task goes with the last copy of its photograph", func(q *connectedQueue) {
		// A server that has not heard of the tasks keeps no copies, like one on which the copies have expired too.
		target := &url.URL{Scheme: "http", Host: strings.TrimPrefix(q.server, "http://")}
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/labels") {
				fmt.Fprint(w, "{}")
				return
			}
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
		}))
		defer proxy.Close()
		q.importFlags = []string{"--expires", "4s"}
		q.ask(3, 16, api.NewLabelRequest{ExpiresIn: "4s"})
		q.Hone = api.New(proxy.URL)
		q.sync()
		q.Hone = api.New(q.server)
		tasks := q.studio.tasks()
		q.studio.draft(tasks[1], chosenClass("a"))
		q.studio.submit(tasks[2], nil, chosenClass("a"))
		q.awaitExpiry()

		q.sync()

		q.requireTasks("[3]")
	})

	check("another server's queue of the same name leaves the tasks alone", func(q *connectedQueue) {
		q.ask(2, 16, api.NewLabelRequest{})
		q.sync()
		q.studio.submit(q.studio.tasks()[0], nil, chosenClass("a"))

		other := newConnectedQueue(q.T, startServerOn(q.T, q.TempDir()), q.Space)
		other.Address = q.Address
		other.index = q.index
		other.ask(1, 16, api.NewLabelRequest{})
		other.sync()
		other.requireLabels("-")
		q.requireTasks("[1 2 3]")
	})

	check("a person's configuration keeps its names, and gains the classes", func(q *connectedQueue) {
		const config = `<View><!-- ours --><Image name="photo" value="$url"/><TextArea name="note" toName="photo"/>
  <RectangleLabels name="parts" toName="photo">
    <Label value="A part" alias="a" hotkey="1"/><Label value="b"/>
%s  </RectangleLabels></View>`
		q.Boxes = true
		q.studio.change(map[string]any{"label_config": fmt.Sprintf(config, ""), "model_version": "theirs"})
		boxes := []api.PredictedBox{{Class: `<"b">`, Box: [4]float64{8, 2, 16, 4}}}
		q.ask(1, 16, api.NewLabelRequest{Predictions: map[string]api.Prediction{"0": {Model: "m", Boxes: boxes}}}, `<"b">`)
		q.sync("does not fill in production's boxes")

		if got := q.studio.config(); got != fmt.Sprintf(config, `    <Label background="#00cc00" value="&lt;&#34;b&#34;&gt;"/>`+"\n") {
			q.Errorf("the configuration is %s", got)
		}
		task := q.studio.tasks()[0]
		requireOutput(q.T, fmt.Sprint(task.Data, task.Predictions), "url:data:image/png;base64,", "from_name:parts", "to_name:photo",
			`height:50 rectanglelabels:[<"b">] rotation:0 width:50 x:50 y:25`)
		q.studio.submit(task, nil, drawnBox("a", "parts"), map[string]any{"type": "textarea", "from_name": "note"})
		q.sync()
		q.requireLabels(`[{"box":[0,0,8,4],"class":"a"}]`)
	})

	check("a large photograph is reduced, and its boxes are in its own pixels", func(q *connectedQueue) {
		q.Boxes = true
		q.ask(1, 2200, api.NewLabelRequest{})
		q.sync()
		task := q.studio.tasks()[0]
		shown, format, err := image.DecodeConfig(bytes.NewReader(imageOfTask(q.T, task)))
		if err != nil || format != "jpeg" || shown.Width != 2048 {
			q.Errorf("the task has a %s of %+v: %v", format, shown, err)
		}
		q.studio.submit(task, nil, drawnBox("a", ""))
		q.sync()
		q.requireLabels(`[{"box":[0,0,1100,550],"class":"a"}]`)
	})

	check("a file has the predictions, and its empty annotation is an answer that began as one", func(q *connectedQueue) {
		q.Boxes = true
		boxes := []api.PredictedBox{{Class: "b", Box: [4]float64{4, 2, 8, 4}}}
		q.ask(1, 16, api.NewLabelRequest{Predictions: map[string]api.Prediction{"0": {Model: "m", Boxes: boxes}}})
		file := filepath.Join(q.TempDir(), "tasks.json")
		q.run("label", "export", q.Dataset+"@queue", file)
		tasks, _ := os.ReadFile(file)
		config, _ := os.ReadFile(strings.TrimSuffix(file, "json") + "xml")
		requireOutput(q.T, string(tasks)+string(config), `"width":50,"x":25,"y":25`, "<RectangleLabels")

		const annotation = `"annotations":[{"completed_by":1,"parent_prediction":3,"result":[]}],"meta"`
		answered := strings.Replace(string(tasks), `"meta"`, annotation, 1)
		q.run("label", "import", q.Dataset+"@queue", temporaryFile(q.T, "project.json", answered))
		queue, _ := q.Hone.LabelQueue(q.Context(), q.Space, q.Dataset, false /* expired */)
		if item := queue.Examples[0]; string(item.Annotation) != "[]" || item.StartedFrom != "m" {
			q.Errorf("the answer is %+v", item)
		}
	})
}

func TestTheCheckOfLabelStudioNamesCauseAndRemedy(t *testing.T) {
	t.Parallel()
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a redirect was followed") }))
	defer elsewhere.Close()
	answering := func(status int, body string) studioFault {
		return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			w.Header().Set("Location", elsewhere.URL+"/login?next=x")
			w.WriteHeader(status)
			fmt.Fprint(w, strings.ReplaceAll(body, "HEADER", r.Header.Get("Authorization")))
		}
	}
	const disabled = `{"detail": "Authentication token no longer valid: legacy token authentication has been disabled for this organization"}`
	const photo = `<View><Image name="i" value="$image"/>`
	const rectangles = `<RectangleLabels name="r" toName="i"><Label value="a"/></RectangleLabels>`

	for name, c := range map[string]struct {
		token, config, want string
		project             int
		fault               studioFault
	}{
		"a personal token":       {token: "personal.access.token\n", config: photo + rectangles + "</View>", want: "<nil>"},
		"no token":               {token: " ", want: "there is no token: create a personal access token"},
		"a wrong token":          {token: "wrong", want: "401 Unauthorized (Invalid token): create a personal"},
		"a wrong personal token": {token: "a.b.c", want: "401 Unauthorized"},
		"a token of two lines":   {token: legacyToken + "\nx", want: "invalid characters"},
		"disabled legacy tokens": {fault: answering(401, disabled), want: "disabled for this organization): create a personal"},
		"an echo of the token":   {fault: answering(500, `{"detail": "got HEADER"}`), want: "got Token TOKEN"},
		"a redirect":             {fault: answering(307, ""), want: "redirects to " + elsewhere.URL + "/login, and"},
		"a page":                 {fault: answering(200, "<html>"), want: "not that of Label Studio's API"},
		"another project":        {project: 9, want: "it has no project 9"},
		"only choices":           {config: photo + `<Choices name="c" toName="i"></Choices></View>`, want: "has no <RectangleLabels>"},
		"further data":           {config: photo + rectangles + `<Text name="t" value="$caption"/></View>`, want: "needs $caption"},
	} {
		studio, _ := newStandInProject(t)
		studio.change(map[string]any{"label_config": c.config})
		studio.setFault(c.fault)
		connection := labelstudio.Connection{Token: cmp.Or(c.token, legacyToken), Boxes: true}
		connection.Address, _ = labelstudio.ParseAddress(studio.address)
		connection.Address.Project = cmp.Or(c.project, 1)

		_, err := connection.Check(t.Context())

		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, legacyToken) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
