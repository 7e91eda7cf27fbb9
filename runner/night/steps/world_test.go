package steps_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hone/analytics/verdicts/promotion"
	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
)

// This file has a world in memory: the server and the campaigns. photographs_test.go and models_test.go have its other
// parts.

const (
	loopName      = "parts-nightly"
	datasetName   = loopName + "-photographs"
	samplesARound = 100
	latePhotos    = 3 // they reach the camera's folder while the night runs
	fewestForAFit = 10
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
	// meanwhile, if set, happens just before the command's call of that number.
	meanwhile map[int]func()

	// runner identifies the copy of the project, and turn has the flags of its nights.
	runner string
	turn   plan.Turn
	record api.Loop

	campaigns map[string]api.Campaign

	photographs
	models
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, seed: seed, runner: "first copy", campaigns: map[string]api.Campaign{}, models: newModels()}
	w.requests = map[string]int{}
	w.drafts = map[string]plan.Prediction{}
	return w
}

// uniform returns a random number from 0 to 1, which depends only on the seed and the arguments.
func (w *world) uniform(a, b int) float64 {
	return float64(rand.NewPCG(w.seed<<32+uint64(a), uint64(b)).Uint64()>>11) / (1 << 53)
}

func (w *world) clone() *world {
	c := *w
	c.campaigns = maps.Clone(w.campaigns)
	c.photographs = w.photographs.clone()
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
	w.letOthersAct()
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

// letOthersAct runs the command that is due before the next call.
func (w *world) letOthersAct() {
	other := w.meanwhile[len(w.calls)+1]
	if other == nil {
		return
	}
	calls := w.calls
	own := w.fault
	w.meanwhile = nil
	other()
	w.calls = calls
	w.fault = own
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
		Server: w, Project: w, Camera: w, Photographs: w, Generator: w, Labels: w, Trainer: w, Evaluator: w, Production: w,
		Now:           func() time.Time { return w.today.now() },
		Warnf:         func(string, ...any) {},
		IsInterrupted: func() bool { return false },
	}
	settings := plan.Settings{
		Ask:            w.today.ask,
		Task:           plan.Classifier{},
		IsScored:       true,
		HasTeacher:     !w.isDetector,
		Keep:           7,
		Spell:          evidence.NewClasses(w.today.renamed, w.today.classes).Spell,
		Space:          fmt.Sprint(w.today.classes),
		HasPhotographs: true,
		HasPredict:     true,
		HasOnPromotion: !w.isDetector,
		FitsCamera:     true,
	}
	if w.isDetector {
		settings.Task = plan.Detector{}
	}
	if w.today.teacherErrors > 0 {
		settings.Encoder = "encoder"
	}
	return run(&steps.Loop{World: parts, Settings: settings, History: w.history()})
}

func (w *world) playNight(f fault) error {
	turn := w.turn
	turn.Day = w.today.date
	return w.command(f, func(l *steps.Loop) error { return l.Run(w.t.Context(), turn) })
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

func (w *world) Loop(context.Context, string) (api.Loop, error) {
	err := w.do("read the history", nil)
	return w.record, err
}

func (w *world) ChangeLoop(_ context.Context, _ string, change api.LoopChange) (api.LoopRevision, error) {
	w.letOthersAct()
	if change.Revision != w.record.Revision {
		return api.LoopRevision{}, loop.Conflict("revision", "another command has changed the loop")
	}
	isReplaced := func(e api.LoopEntry) bool {
		return e.Night != nil && change.Night != nil && e.Night.Version() == change.Night.Version()
	}
	if earlier, found := lists.First(w.record.Entries, isReplaced); found && promotion.IsDecided(earlier.Night) {
		return api.LoopRevision{}, loop.Conflict("night", "the night has made its decision")
	}
	var entry api.LoopEntry
	encoded, err := json.Marshal(change.LoopEntry)
	if err := errors.Join(err, json.Unmarshal(encoded, &entry)); err != nil {
		w.t.Fatal(err)
	}

	err = w.do("record", func() {
		w.record.Entries = append(slices.DeleteFunc(slices.Clone(w.record.Entries), isReplaced), entry)
		w.record.Terms = change.Terms
		w.record.Revision++
	})
	return api.LoopRevision{Revision: w.record.Revision}, err
}

func (w *world) Identify() (runner, edit string, _ error) {
	return w.runner, "", w.do("identify", nil)
}

func (w *world) Forget() error { return w.do("forget", func() { w.log = nil }) }

func (w *world) SetUp(context.Context) error { return w.do("set up", nil) }

func (w *world) ReadData(context.Context) (*plan.FixedSet, error) {
	return &plan.FixedSet{Name: fixedSet, Digest: w.today.tests, IsMeasured: true}, w.do("read the data", nil)
}

func (w *world) FindLaunch(context.Context) (steps.Launch, error) {
	return steps.Launch{Datasets: []string{"parts.hone@3"}, Figure: w.experiment}, w.do("find the launch", nil)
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
