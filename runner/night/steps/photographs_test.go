package steps_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/api/queuename"
	"hone/dataset/media/annotation"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
)

// This file has the world's photographs, their log, and the label queue.

// stranger is the class of a photograph for which people answer "none of these".
const stranger = "stranger"

// photographs has the state of the camera and of the queue. A photograph's ID is its position in classes.
type photographs struct {
	// classes has the true class of each photograph. Those from firstUnseen on are not imported yet.
	classes     []string
	firstUnseen int
	// versions has the IDs of each import.
	versions   [][]int
	importedOn string
	log        []plan.Photograph
	// testImages are also in the fixed set. The erased ones are gone from the server.
	testImages, erased map[int]bool

	// requests has the size of each request, by its name. People answer the open examples before the next night.
	requests map[string]int
	open     []string
	answers  []api.Row
	// drafts has the boxes that people have got to correct, by example.
	drafts map[string]plan.Prediction
}

func (p photographs) clone() photographs {
	p.classes = slices.Clip(p.classes)
	p.versions = slices.Clip(p.versions)
	p.requests = maps.Clone(p.requests)
	p.drafts = maps.Clone(p.drafts)
	p.open = slices.Clip(p.open)
	p.answers = slices.Clip(p.answers)
	return p
}

func digestOf(id int) (digest loop.Digest) {
	binary.LittleEndian.PutUint64(digest[:], uint64(id))
	return digest
}

func idOf(digest loop.Digest) int { return int(binary.LittleEndian.Uint64(digest[:])) }

// beginDay takes the day's photographs, and lets people answer the open requests.
func (w *world) beginDay(d day) {
	w.today = d
	w.photograph(d.photographs)
	if d.isUnanswered {
		return
	}
	for _, name := range w.open {
		example, _ := queuename.Parse(name)
		id, _ := strconv.Atoi(example.Name)
		row := api.Row{Example: name}
		row.Digest = digestOf(id)
		w.answers = append(w.answers, row)
	}
	w.open = nil
}

func (w *world) photograph(count int) {
	for range count {
		shown := lists.Filter(w.today.classes, func(class string) bool { return class != w.today.absent })
		class := shown[len(w.classes)%len(shown)]
		if w.uniform(-1, len(w.classes)) < w.today.strangers {
			class = stranger
		}
		w.classes = append(w.classes, class)
	}
}

func (w *world) HasImported(day string) (bool, error) {
	return w.importedOn == day, w.do("read the camera's state", nil)
}

func (w *world) Import(_ context.Context, day string, _ bool) error {
	return w.do("import", func() {
		version := lists.Indices(len(w.classes))[w.firstUnseen:]
		if len(version) == 0 {
			return
		}
		w.versions = append(w.versions, slices.Clone(version))
		w.firstUnseen = len(w.classes)
		w.importedOn = day
		if w.today.photographs > 0 {
			w.photograph(latePhotos)
		}
	})
}

func (w *world) Latest(context.Context) (latest api.Dataset, _ error) {
	if count := len(w.versions); count > 0 {
		latest.Name = datasetName
		latest.Version = count
		latest.Samples = int64(len(w.versions[count-1]))
	}
	return latest, w.do("find the photographs", nil)
}

func (w *world) DarkSites() []api.DarkSite { return nil }

func (w *world) Alerts(context.Context) (alerts []string, _ error) {
	if w.today.alert != "" {
		alerts = []string{w.today.alert}
	}
	return alerts, w.do("read the alerts", nil)
}

func (w *world) versionOf(night *api.Night) int {
	version, _ := strconv.Atoi(strings.TrimPrefix(night.Photographs.Dataset, datasetName+"@"))
	return version
}

func (w *world) List(_ context.Context, night *api.Night, known plan.Log) (plan.Log, error) {
	if len(known) > 0 && w.erased == nil {
		return known, nil
	}
	version := w.versionOf(night)
	ids := lists.Filter(w.versions[version-1], func(id int) bool { return !w.erased[id] })
	return lists.Map(ids, func(id int) *plan.Photograph {
		example := queuename.Example{Name: strconv.Itoa(id), Dataset: datasetName, Version: version}
		return &plan.Photograph{Digest: digestOf(id), Example: example.String(), Day: night.Day}
	}), w.do("list the photographs", nil)
}

func (w *world) FetchRecent(_ context.Context, photographs []*plan.Photograph) error {
	for _, p := range photographs {
		p.Content = strconv.Itoa(idOf(p.Digest))
		p.Path = p.Content
	}
	return w.do("fetch", nil)
}

func (w *world) FetchLabelled(ctx context.Context, photographs []*plan.Photograph) error {
	for _, p := range photographs {
		p.Answer = &api.Label{Class: w.classes[idOf(p.Digest)]}
		if p.Answer.Class == stranger {
			p.Answer = &api.Label{None: true}
		} else if w.isDetector {
			regions, _ := json.Marshal([]annotation.Object{{Class: p.Answer.Class, Box: objectBox}})
			p.Answer = &api.Label{Annotation: regions, StartedFrom: w.drafts[p.Example].Model}
		}
	}
	return w.FetchRecent(ctx, photographs)
}

func (w *world) WithoutTestImages(_ context.Context, photographs []*plan.Photograph) ([]*plan.Photograph, error) {
	others := lists.Filter(photographs, func(p *plan.Photograph) bool { return !w.testImages[idOf(p.Digest)] })
	return others, w.do("look for test images", nil)
}

func (w *world) ReadLog() (plan.Log, error) {
	log := slices.Clone(w.log)
	return lists.Tabulate(len(log), func(i int) *plan.Photograph { return &log[i] }), w.do("read the log", nil)
}

func (w *world) SaveLog(log plan.Log) error {
	for _, p := range log.Of(w.today.date) {
		since := w.firstTrained[idOf(p.Digest)]
		for _, prediction := range []plan.Prediction{p.Production, p.Predecessor, p.Refused} {
			if since != "" && loopName+"@"+since <= prediction.Model {
				w.t.Fatalf("%s: %s is measured on %s, on which it has trained", w.today.date, prediction.Model, p.Example)
			}
		}
	}
	return w.do("save the log", func() {
		w.log = lists.Map(log, func(p *plan.Photograph) plan.Photograph {
			stored := *p
			stored.Path = ""
			stored.IsAsked = false
			stored.Answer = nil
			return stored
		})
	})
}

func (w *world) Collect(context.Context) error { return w.do("collect the labels", nil) }

func (w *world) Answers(context.Context) (steps.Answers, error) {
	rows := lists.Filter(w.answers, func(row api.Row) bool { return !w.erased[idOf(row.Digest)] })
	return steps.Answers{Rows: rows, Open: w.open}, w.do("read the answers", nil)
}

func (w *world) Ask(_ context.Context, name string, photographs plan.Log, model steps.Model) (int, error) {
	w.requireOwnClasses(model)
	err := w.do("ask", func() {
		if w.requests[name] > 0 {
			return
		}
		w.requests[name] = len(photographs)
		for _, p := range photographs {
			isAnswer := func(row api.Row) bool { return row.Digest == p.Digest }
			if slices.Contains(w.open, p.Example) || slices.ContainsFunc(w.answers, isAnswer) {
				w.t.Fatalf("%s: %s is asked for twice", w.today.date, p.Example)
			}
			w.open = append(w.open, p.Example)
			w.drafts[p.Example] = p.Draft
		}
	})
	return w.requests[name], err
}

// askedOn returns the number of labels that a day's night has asked for.
func (w *world) askedOn(day string) int { return w.requests[fmt.Sprint("night-", day)] }
