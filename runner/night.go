package runner

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/console"
	"hone/runner/generation/embedded"
	"hone/runner/nightly"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/checks"
	"hone/verdicts/promotion"
)

// This file has the steps of hone night. The files night_*.go implement them.

// NightOptions say which night is played.
type NightOptions struct {
	Options
	// Day is a date such as 2026-12-01.
	Day string
	// Check plays the night on a few samples and a temporary server, and keeps nothing.
	Check bool
}

// NightResult is the output of hone night.
type NightResult struct {
	Night api.Night `json:"night"`
	// IsRepeated is set if an earlier command has finished the night.
	IsRepeated bool            `json:"repeated,omitempty"`
	Loop       api.LoopSummary `json:"loop"`
	// Sorting is the folder in which people can sort the photographs to label, if there is one.
	Sorting  string   `json:"sorting_folder,omitempty"`
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"`
}

// nightRun is one execution of hone night.
type nightRun struct {
	*loopRun

	isCheck bool
	began   time.Time
	// stateDir has the loop's files within .hone, of which local is one.
	stateDir string
	local    nightState

	fixed fixedSet
	night api.Night
	notes []string
	// isProductionMeasured is set if tonight's predict has measured the model in production on the fixed set.
	isProductionMeasured bool
	// randomCount is the number of random labels on which the models are measured.
	randomCount int64
	// step says what the night is doing, and so completes the reason of a failure.
	step string
}

// nightState is what only this copy of the project knows of its loop.
type nightState struct {
	Runner string
	// Files has the digests of the project's sources on the last night.
	Files map[string]string
	// Classes are those of the last training, by their numbers.
	Classes map[int]string
}

// PlayNight plays one night of a project's loop, and calls show. It repeats no step that an earlier attempt has finished.
func PlayNight(ctx context.Context, options NightOptions, show func(*NightResult) error) error {
	if options.Check {
		options.ServerURL = ""
		options.Client = nil
	}
	opened, err := openLoop(ctx, options.Options)
	if err != nil {
		return err
	}
	r := &nightRun{loopRun: opened, isCheck: options.Check, began: time.Now(), stateDir: project.StateDir + "/night"}
	r.night.Day = options.Day
	play := func(ctx context.Context) error { return r.play(ctx, show) }
	if r.isCheck {
		return r.supervise(ctx, func(ctx context.Context) error { return r.playCheck(ctx, play) })
	}

	log, err := r.openLog()
	if err != nil {
		return err
	}
	defer log.Close()
	return r.serveLoop(ctx, play)
}

// openLog sends the messages of the steps, and the output of the project's commands, to the night's log.
func (r *nightRun) openLog() (io.Closer, error) {
	path := r.results.Log(r.night.Day)
	if err := errors.Join(createResultsDir(), os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}

	r.Notef("Playing the night of %s; its log is %s", r.night.Day, r.Path(path))
	r.Console = console.New(log)
	r.options.Terminal = logTerminal{Terminal: r.options.Terminal, session: r.session}
	return log, nil
}

// playCheck calls play with a temporary server and temporary folders.
func (r *nightRun) playCheck(ctx context.Context, play func(context.Context) error) (err error) {
	defer func() { err = errors.Join(err, r.removeCheck()) }()
	r.stateDir = checkDir + "/night"
	r.results.Dir = filepath.Join(checkResultsDir, r.name)
	if r.Nightly.OnPromotion != "" {
		r.notes = append(r.notes, "The check does not run on_promotion.")
		r.Nightly.OnPromotion = ""
	}

	stopServer, err := r.startServer(ctx, checkServerDir, cmp.Or(r.options.Listen, embedded.AnyFreePort))
	if err != nil {
		return err
	}
	defer stopServer()
	if err := errors.Join(r.useServer(ctx), r.readRecord(ctx)); err != nil {
		return err
	}
	return play(ctx)
}

// play takes the night to its decision, unless it has one, and deploys the model in production.
func (r *nightRun) play(ctx context.Context, show func(*NightResult) error) error {
	earlier, isKnown := lists.First(r.standing.Nights, func(n *api.Night) bool { return n.Day == r.night.Day })
	if isKnown {
		r.night = *earlier
	}

	isRepeated := isKnown && promotion.IsDecided(earlier)
	if !isRepeated {
		if err := r.begin(ctx); err != nil {
			return err
		}
		if production := r.standing.Production(); production != nil {
			_ = r.results.Publish(production) // the last command may have been killed before; deploy reports an error
		}
		if err := r.takeSteps(ctx); err != nil {
			return r.recordFailure(ctx, err)
		}
	}

	deployErr := r.deploy(ctx)
	if !isRepeated && deployErr == nil {
		r.tidy(ctx)
	}
	summary, err := r.summarise(ctx)
	if err != nil {
		return errors.Join(deployErr, err)
	}

	r.stopReporting()
	result := &NightResult{Night: r.night, IsRepeated: isRepeated, Loop: *summary}
	result.Notes = append([]string{}, r.notes...)
	result.Warnings = append([]string{}, r.Warnings()...)
	if dir := r.sorting().Dir; project.Exists(dir) && !r.isCheck {
		result.Sorting = r.Path(dir)
		nightly.MentionSorting(result.Loop.Steps, r.photographsName(), result.Sorting)
	}
	return errors.Join(show(result), deployErr)
}

// abandonedAfter is the time after which another copy of the project may take over a night that has not ended.
const abandonedAfter = 12 * time.Hour

// begin records that the night is running. That excludes other copies of the project, as the lock does other commands.
func (r *nightRun) begin(ctx context.Context) error {
	if err := os.MkdirAll(r.stateDir, 0o755); err != nil {
		return err
	}
	if err := r.ReadState(r.localFile(), &r.local); err != nil {
		return err
	}
	r.local.Runner = cmp.Or(r.local.Runner, rand.Text())
	if err := errors.Join(r.checkTurn(), r.saveLocal()); err != nil {
		return err
	}

	r.night.Number = cmp.Or(r.night.Number, len(r.standing.Nights)+1)
	r.night.State = api.NightRunning
	r.night.Reason = ""
	if r.local.Files != nil {
		r.night.Edit = cmp.Or(r.night.Edit, r.sources.FirstChangedFile(r.local.Files))
	}
	r.terms.Runner = r.local.Runner

	r.Terms = r.NewTerms()
	r.entry.Name = r.name
	r.entry.Suffix = project.DigestOfValues(r.name)[:6]
	if r.revision == 0 { // the server keeps a history only for a space
		if err := r.setUpIfEdited(ctx); err != nil {
			return err
		}
		if err := r.createSpace(ctx); err != nil {
			return err
		}
	}
	return r.record(ctx)
}

func (r *nightRun) localFile() string { return filepath.Join(r.stateDir, "state.json") }

func (r *nightRun) saveLocal() error { return project.WriteState(r.localFile(), r.local) }

// checkTurn returns an error if the night must not be played now.
func (r *nightRun) checkTurn() error {
	last := r.standing.Last()
	if last == nil {
		return nil
	}
	if last.Day > r.night.Day {
		return loop.Conflict("--date", "the loop %s has reached the night of %s, and plays its nights in order", r.name, last.Day)
	}

	entry, _ := lists.First(r.entries, func(e api.LoopEntry) bool { return e.Night == last })
	since, _ := time.Parse(time.RFC3339, entry.At) // the server has written it
	if last.State == api.NightRunning && r.terms.Runner != r.local.Runner && time.Since(since) < abandonedAfter {
		return loop.Conflict("", "another copy of the project is playing the night of %s. If it was killed, repeat the "+
			"command there, or here after %s", last.Day, humanize.UTC(since.Add(abandonedAfter).Format(time.RFC3339)))
	}
	return nil
}

// setUpIfEdited runs the setup, unless it has run on the project's present files.
func (r *nightRun) setUpIfEdited(ctx context.Context) error {
	isSetUp := r.local.Files != nil && r.sources.FirstChangedFile(r.local.Files) == ""
	if r.local.Files == nil {
		isSetUp = history.HasBegun(r.Project, r.sources) && !(r.isCheck && r.sources.SetupUsesHone())
	}
	if !isSetUp {
		if err := r.runSetup(ctx); err != nil {
			return err
		}
	}
	r.local.Files = r.sources.Digests()
	return r.saveLocal()
}

// record stores the night as it is now.
func (r *nightRun) record(ctx context.Context) error {
	r.night.Seconds += time.Since(r.began).Seconds()
	r.began = time.Now()
	return r.change(ctx, api.LoopEntry{Night: &r.night})
}

// takeSteps does the night's work, and records its decision.
func (r *nightRun) takeSteps(ctx context.Context) error {
	steps := []struct {
		name string
		take func(context.Context) error
	}{
		{"run the setup", r.setUpIfEdited},
		{"read the real data", r.readRealData},
		{"store the space", r.storePlainSpace}, // its visibility decides who can read the photographs
		{"import the photographs", r.importPhotographs},
		{"generate the samples", r.generate},
		{"train the model", r.train},
		{"measure the models", r.measure},
		{"compare the models", r.compare},
		{"ask for labels", r.askForLabels},
		{"record the decision", r.recordDecision},
	}
	for _, step := range steps {
		r.step = step.name
		if err := step.take(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readRealData reads the project's own labelled data, and notices a new edition of the evaluation data.
func (r *nightRun) readRealData(ctx context.Context) (err error) {
	r.BaseCampaign.Space = r.name
	r.tests = checks.NewTests(r.Project, r.WarnOnce)
	r.tests.CacheFile = filepath.Join(r.stateDir, "fingerprints.cache")
	if r.awaitsLabels() {
		r.WarnNow("labels: the folder has no labels yet, so the night trains without them. hone run asks for them.")
		r.Script.Labels = nil
	}
	if r.Nightly.Photographs == "" || r.mayHaveObjects() {
		if err := r.findPhotographs(ctx); err != nil {
			return err
		}
	}
	if err := r.readSetsOfAllArms(ctx); err != nil {
		return err
	}

	r.fixed, err = r.readFixedSet()
	if err != nil {
		return err
	}

	// The trainer's results and those of predict are never compared, so a change between them begins an edition too.
	tests := r.EvaluationDigest()
	isMeasured := r.fixed.examples != nil
	if tests != r.terms.Tests && r.terms.TestVersion > 0 {
		r.night.Edit = "the evaluation data"
	}
	if tests != r.terms.Tests || isMeasured != r.terms.IsMeasured {
		r.terms.TestVersion++
	}
	r.terms.Tests = tests
	r.terms.IsMeasured = isMeasured
	return nil
}

// recordDecision makes the night final. The model's copy comes first, so that the history never promotes a lost model.
func (r *nightRun) recordDecision(ctx context.Context) error {
	if r.isProductionMeasured {
		r.terms.Measurement = r.measurementOf(r.standing.Production())
	}
	if r.night.State == api.NightPromoted {
		if err := r.results.Keep(&r.night); err != nil {
			return err
		}
		r.terms.Measurement = r.measurementOf(&r.night)
	}
	return r.record(ctx)
}

// recordFailure records a failed night, and waits for its alert. The record omits the error, which may name examples.
func (r *nightRun) recordFailure(ctx context.Context, failure error) error {
	failure = cmp.Or(context.Cause(ctx), failure)
	if r.isCheck {
		return failure
	}
	r.Notef("The night has failed: %v", failure)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*alertPatience)
	defer cancel()
	r.night.State = api.NightFailed
	r.night.Reason = "it could not " + r.step
	if r.untilInterrupt.Err() != nil {
		r.night.Reason = "it was stopped before it could " + r.step
	}
	if err := r.record(ctx); err != nil {
		return fmt.Errorf("%w\nThe server has not recorded this failure: %s", failure, err.Error())
	}
	_, _ = r.summarise(ctx)
	warnings := lists.Map(r.Warnings(), func(warning string) string { return "\nWarning: " + warning })
	return fmt.Errorf("%w%s\nProduction keeps its model. Repeating the command continues this night",
		failure, strings.Join(warnings, ""))
}

// tidy frees the space of old nights. A project's own server never runs for long enough to do that by itself.
func (r *nightRun) tidy(ctx context.Context) {
	const collectEvery = 7 // nights

	err := r.results.Prune(r.standing)
	if r.isEmbedded() && r.night.Number%collectEvery == 0 {
		_, collectErr := r.client.Operate(ctx, api.Operate{Collect: &api.Collect{}})
		err = errors.Join(err, collectErr)
	}
	if err != nil {
		r.Warnf("The files of old nights could not be deleted: %v.", err)
	}
}

// sorting returns the folder in which people label by moving files.
func (r *nightRun) sorting() *nightly.Sorting {
	return &nightly.Sorting{
		Dir:       filepath.Join(filepath.Dir(r.results.Dir), "to-label"),
		StateFile: filepath.Join(r.stateDir, "sorting.json"),
	}
}
