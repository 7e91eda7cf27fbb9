package steps_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
)

// This file has a world in memory: the server, the camera, the campaigns and the label queue. models_test.go has its
// models.

const (
	loopName       = "parts-nightly"
	datasetName    = loopName + "-photographs"
	samplesARound  = 100
	latePhotos     = 3 // they reach the camera's folder while the night runs
	fewestForAFit  = 10
	chosenEachTime = 5
)

// world implements every part of steps.World. No slice in it is changed in place, so clone is cheap.
type world struct {
	t          *testing.T
	seed       uint64
	isDetector bool
	today      day
	fault      fault
	// calls has the names of the command's calls so far.
	calls []string

	record api.Loop

	// classes has the true class of each photograph, by its ID. Those from firstUnseen on are not imported yet.
	classes     []string
	firstUnseen int
	versions    [][]plan.Photograph
	importedOn  string

	campaigns map[string]api.Campaign

	// requests are by day. People answer the open ones before the next night.
	requests map[string]api.LabelRequest
	open     []api.LabelledItem
	answers  steps.Answers

	models
}

func newWorld(t *testing.T, seed uint64) *world {
	return &world{t: t, seed: seed, campaigns: map[string]api.Campaign{}, requests: map[string]api.LabelRequest{}, models: newModels()}
}

func (w *world) clone() *world {
	c := *w
	c.campaigns = maps.Clone(w.campaigns)
	c.requests = maps.Clone(w.requests)
	c.classes = slices.Clip(w.classes)
	c.versions = slices.Clip(w.versions)
	c.open = slices.Clip(w.open)
	c.answers.Chosen = slices.Clip(w.answers.Chosen)
	c.answers.Drawn = slices.Clip(w.answers.Drawn)
	c.models = w.models.clone()
	return &c
}

// fault makes one call of a command go wrong. The zero value does nothing.
type fault struct {
	// call counts from 1.
	call int
	// isLate is set if the call takes effect first. kills is set if the process dies, and so records nothing.
	isLate, kills bool
}

var faultKinds = []fault{{}, {isLate: true}, {kills: true}, {isLate: true, kills: true}}

var (
	errFault  = errors.New("the call has failed")
	errKilled = errors.New("the process was killed")
)

// do makes a call, which the fault may interrupt.
func (w *world) do(name string, effect func()) error {
	w.calls = append(w.calls, name)
	isFaulty := len(w.calls) == w.fault.call
	if effect != nil && (!isFaulty || w.fault.isLate) {
		effect()
	}

	switch {
	case isFaulty && w.fault.kills:
		panic(errKilled)
	case isFaulty:
		return errFault
	}
	return nil
}

// faultyCall returns the name of the call that went wrong in the last command, or "".
func (w *world) faultyCall() string {
	if w.fault.call == 0 || w.fault.call > len(w.calls) {
		return ""
	}
	return w.calls[w.fault.call-1]
}

func (w *world) history() *plan.History {
	h, err := plan.NewHistory(loopName, &w.record)
	if err != nil {
		w.t.Fatal(err)
	}
	return h
}

// command runs one process, which knows only what the world has stored.
func (w *world) command(f fault, run func(*steps.Loop) error) (err error) {
	w.fault = f
	w.calls = nil
	defer func() {
		if cause := recover(); cause == errKilled { //nolint:errorlint // it is the value of a panic
			err = errKilled
		} else if cause != nil {
			panic(cause)
		}
	}()

	parts := steps.World{
		Server: w, Project: w, Camera: w, Generator: w, Labels: w, Trainer: w, Evaluator: w, Production: w,
		Now:           func() time.Time { return time.Time{} },
		Warnf:         func(string, ...any) {},
		IsInterrupted: func() bool { return false },
	}
	settings := plan.Settings{
		Ask:            chosenEachTime,
		Keep:           7,
		Space:          fmt.Sprint(w.today.classes),
		HasPhotographs: true,
		HasPredict:     true,
		HasOnPromotion: !w.isDetector,
		FitsCamera:     true,
	}
	return run(&steps.Loop{World: parts, Settings: settings, History: w.history()})
}

func (w *world) playNight(f fault) error {
	return w.command(f, func(l *steps.Loop) error { return l.Play(w.t.Context(), w.today.date) })
}

// act takes the day's action, if a person has one. To promote is to take the last night's model.
func (w *world) act(f fault) error {
	last := w.history().Standing.Last()
	if w.today.action == "" || last == nil {
		return nil
	}
	return w.command(f, func(l *steps.Loop) error {
		return l.Act(w.t.Context(), w.today.action, last.Day, api.Steer{Reason: "a person's"})
	})
}

// beginDay takes the day's photographs, and lets people answer the open requests.
func (w *world) beginDay(d day) {
	w.today = d
	w.photograph(d.photographs)
	for _, item := range w.open {
		example, _ := queuename.Parse(item.Example)
		var id int
		_, _ = fmt.Sscan(example.Name, &id)
		row := api.Row{Example: item.Example}
		row.Digest = digestOf(id)
		if item.Random {
			w.answers.Drawn = append(w.answers.Drawn, row)
		} else {
			w.answers.Chosen = append(w.answers.Chosen, row)
		}
	}
	w.open = nil
}

func (w *world) photograph(count int) {
	for range count {
		w.classes = append(w.classes, w.today.classes[len(w.classes)%len(w.today.classes)])
	}
}

func digestOf(id int) (digest loop.Digest) {
	binary.LittleEndian.PutUint64(digest[:], uint64(id))
	return digest
}

func idOf(digest loop.Digest) int { return int(binary.LittleEndian.Uint64(digest[:])) }

func (w *world) ChangeLoop(_ context.Context, _ string, change api.LoopChange) (api.LoopRevision, error) {
	if change.Revision != w.record.Revision {
		return api.LoopRevision{}, loop.Conflict("revision", "another command has changed the loop")
	}
	var entry api.LoopEntry
	encoded, err := json.Marshal(change.LoopEntry)
	if err := errors.Join(err, json.Unmarshal(encoded, &entry)); err != nil {
		w.t.Fatal(err)
	}

	err = w.do("record", func() {
		isReplaced := func(e api.LoopEntry) bool {
			return e.Night != nil && entry.Night != nil && e.Night.Day == entry.Night.Day
		}
		w.record.Entries = append(slices.DeleteFunc(slices.Clone(w.record.Entries), isReplaced), entry)
		w.record.Terms = change.Terms
		w.record.Revision++
	})
	return api.LoopRevision{Revision: w.record.Revision}, err
}

func (w *world) Identify() (runner, edit string, _ error) {
	return "only copy", "", w.do("identify", nil)
}

func (w *world) SetUp(context.Context) error { return w.do("set up", nil) }

func (w *world) ReadData(context.Context) (*plan.FixedSet, error) {
	return &plan.FixedSet{Name: fixedSet, Digest: w.today.tests, IsMeasured: true}, w.do("read the data", nil)
}

func (w *world) HasImported(day string) (bool, error) {
	return w.importedOn == day, w.do("read the camera's state", nil)
}

func (w *world) Import(_ context.Context, day string, _ bool) error {
	return w.do("import", func() {
		var version []plan.Photograph
		for id := w.firstUnseen; id < len(w.classes); id++ {
			version = append(version, plan.Photograph{Digest: digestOf(id), Day: day})
		}
		if len(version) == 0 {
			return
		}
		w.versions = append(w.versions, version)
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

func (w *world) Alerts(context.Context) (alerts []string, _ error) {
	if w.today.alert != "" {
		alerts = []string{w.today.alert}
	}
	return alerts, w.do("read the alerts", nil)
}

func (w *world) FindLaunch(context.Context) (steps.Launch, error) {
	return steps.Launch{Datasets: []string{"parts.hone@3"}}, w.do("find the launch", nil)
}

// StoreSpace gives equal documents the same version, as the server does.
func (w *world) StoreSpace(context.Context, []byte) (int, error) {
	return len(w.today.classes), w.do("store the space", nil)
}

func (w *world) Start(context.Context) (design string, stop func(), _ error) {
	return fmt.Sprint(w.today.design, w.today.classes), func() {}, w.do("start the worker", nil)
}

func (w *world) Find(_ context.Context, name string) (_ api.Campaign, isUsable bool, _ error) {
	return w.campaigns[name], true, w.do("find the campaign", nil)
}

func (w *world) Close(context.Context, string) error {
	w.t.Error("a night has closed a campaign, although each has ended with its round")
	return nil
}

func (w *world) HasLeftRanges(context.Context, *api.Campaign) (bool, error) {
	return false, w.do("read the round", nil)
}

func (w *world) FitCamera(context.Context, *api.Night, int) (bool, error) {
	return len(w.versions[len(w.versions)-1]) >= fewestForAFit, w.do("fit the camera", nil)
}

func (w *world) Generate(_ context.Context, terms plan.Terms, _ *api.Campaign, round int) (api.Campaign, error) {
	name := terms.LastCampaign().Name
	err := w.do("generate", func() {
		c := w.campaigns[name]
		c.Name = name
		c.State = api.CampaignDone
		c.Round = max(c.Round, round)
		c.Rounds = c.Round
		c.Committed = uint64(c.Round) * samplesARound
		w.campaigns[name] = c
	})
	return w.campaigns[name], err
}

func (w *world) Collect(context.Context) error { return w.do("collect the labels", nil) }

func (w *world) Answers(context.Context) (steps.Answers, error) {
	return w.answers, w.do("read the answers", nil)
}

func (w *world) versionOf(night *api.Night) int {
	var version int
	_, _ = fmt.Sscanf(night.Photographs.Dataset, datasetName+"@%d", &version)
	return version
}

func (w *world) Photographs(_ context.Context, night *api.Night) ([]plan.Photograph, error) {
	return w.versions[w.versionOf(night)-1], w.do("list the photographs", nil)
}

// Ask draws the first photographs, which are in no particular order, and chooses the next ones.
func (w *world) Ask(_ context.Context, q *steps.Question) (api.LabelRequest, error) {
	night := q.Tonight.Night
	w.requireOwnClasses(q.Chooser)
	err := w.do("ask", func() {
		if w.requests[night.Day].Total > 0 {
			return
		}
		var request api.LabelRequest
		for i, p := range lists.Head(q.Photographs, q.Random+q.Chosen) {
			item := api.LabelledItem{Random: i < q.Random}
			item.Example = queuename.Example{Name: fmt.Sprint(idOf(p.Digest)), Dataset: datasetName, Version: w.versionOf(night)}.String()
			request.Examples = append(request.Examples, item)
		}
		request.Total = len(request.Examples)
		w.requests[night.Day] = request
		w.open = append(w.open, request.Examples...)
	})
	return w.requests[night.Day], err
}

// drawnSince returns the number of random labels that the nights from one day up to, but without, another have asked for.
func (w *world) drawnSince(first, end string) (count int) {
	for day, request := range w.requests {
		if first <= day && day < end {
			count += lists.Count(request.Examples, func(item api.LabelledItem) bool { return item.Random })
		}
	}
	return count
}
