package night

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hone/api"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/runner/night/files"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/workspace"
	"hone/verdicts/promotion"
)

// This file has the steps of hone night. The files night_*.go implement them.

// Options say which night is played.
type Options struct {
	workspace.Options
	// Day is a date such as 2026-12-01.
	Day string
	// Check plays the night on a few samples and a temporary server, and keeps nothing.
	Check bool
}

// Result is the output of hone night.
type Result struct {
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

// Play plays one night of a project's loop, and calls show. It repeats no step that an earlier attempt has finished.
func Play(ctx context.Context, options Options, show func(*Result) error) error {
	if options.Check {
		options.ServerURL = ""
		options.Client = nil
	}
	opening, err := readLoop(ctx, options.Options)
	if err != nil {
		return err
	}
	if options.Check {
		opening.Purpose = workspace.ForCheck
	} else {
		log, err := openLog(&opening, options.Day)
		if err != nil {
			return err
		}
		defer log.Close()
		opening.Options.Stderr = log
	}

	return openLoop(ctx, opening, func(ctx context.Context, opened *loopRun) error {
		r := &nightRun{loopRun: opened, isCheck: options.Check, began: time.Now(), stateDir: project.StateDir + "/night"}
		r.night.Day = options.Day
		if !r.isCheck {
			r.data.Terminal = logTerminal{Terminal: r.data.Terminal, ws: r.ws}
			return r.play(ctx, show)
		}

		r.stateDir = workspace.CheckDir + "/night"
		r.results.Dir = filepath.Join(workspace.CheckResultsDir, r.name)
		if r.ws.Nightly.OnPromotion != "" {
			r.notes = append(r.notes, "The check does not run on_promotion.")
			r.ws.Nightly.OnPromotion = ""
		}
		return r.play(ctx, show)
	})
}

// openLog opens the night's log, which gets the messages of the steps and the output of the project's commands.
func openLog(opening *workspace.Request, day string) (*os.File, error) {
	path := files.Results{Dir: project.ResultsDir(opening.Project.LoopName())}.Log(day)
	if err := errors.Join(workspace.CreateResultsDir(), os.MkdirAll(filepath.Dir(path), 0o755)); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		fmt.Fprintf(opening.Options.Stderr, "Playing the night of %s; its log is %s\n", day, opening.Project.Path(path))
	}
	return log, err
}

// play takes the night to its decision, unless it has one, and deploys the model in production.
func (r *nightRun) play(ctx context.Context, show func(*Result) error) error {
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

	r.ws.StopReporting()
	result := &Result{Night: r.night, IsRepeated: isRepeated, Loop: *summary}
	result.Notes = append([]string{}, r.notes...)
	result.Warnings = append([]string{}, r.ws.Warnings()...)
	if dir := r.sorting().Dir; project.Exists(dir) && !r.isCheck {
		result.Sorting = r.ws.Path(dir)
		files.MentionSorting(result.Loop.Steps, r.photographsName(), result.Sorting)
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
	if err := r.ws.ReadState(r.localFile(), &r.local); err != nil {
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
		r.night.Edit = cmp.Or(r.night.Edit, r.ws.Sources.FirstChangedFile(r.local.Files))
	}
	r.terms.Runner = r.local.Runner

	r.ws.Terms = r.ws.NewTerms()
	r.ws.Entry.Name = r.name
	r.ws.Entry.Suffix = project.DigestOfValues(r.name)[:6]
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
	isSetUp := r.local.Files != nil && r.ws.Sources.FirstChangedFile(r.local.Files) == ""
	if r.local.Files == nil {
		isSetUp = history.HasBegun(r.ws.Project, r.ws.Sources) && !(r.isCheck && r.ws.Sources.SetupUsesHone())
	}
	if !isSetUp {
		if err := r.ws.RunSetup(ctx); err != nil {
			return err
		}
	}
	r.local.Files = r.ws.Sources.Digests()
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
	r.ws.BaseCampaign.Space = r.name
	r.data.Tests.CacheFile = filepath.Join(r.stateDir, "fingerprints.cache")
	if r.data.AwaitsLabels() {
		r.ws.WarnNow("labels: the folder has no labels yet, so the night trains without them. hone run asks for them.")
		r.ws.Script.Labels = nil
	}
	if r.ws.Nightly.Photographs == "" || r.mayHaveObjects() {
		if err := r.data.FindPhotographs(ctx); err != nil {
			return err
		}
	}
	if err := r.data.ReadWithoutBefore(ctx); err != nil {
		return err
	}

	r.fixed, err = r.readFixedSet()
	if err != nil {
		return err
	}

	// The trainer's results and those of predict are never compared, so a change between them begins an edition too.
	tests := r.ws.EvaluationDigest()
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
	r.ws.Notef("The night has failed: %v", failure)

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*alertPatience)
	defer cancel()
	r.night.State = api.NightFailed
	r.night.Reason = "it could not " + r.step
	if r.ws.UntilInterrupt.Err() != nil {
		r.night.Reason = "it was stopped before it could " + r.step
	}
	if err := r.record(ctx); err != nil {
		return fmt.Errorf("%w\nThe server has not recorded this failure: %s", failure, err.Error())
	}
	_, _ = r.summarise(ctx)
	warnings := lists.Map(r.ws.Warnings(), func(warning string) string { return "\nWarning: " + warning })
	return fmt.Errorf("%w%s\nProduction keeps its model. Repeating the command continues this night",
		failure, strings.Join(warnings, ""))
}

// tidy frees the space of old nights. A project's own server never runs for long enough to do that by itself.
func (r *nightRun) tidy(ctx context.Context) {
	const collectEvery = 7 // nights

	err := r.results.Prune(r.standing)
	if r.ws.IsEmbedded() && r.night.Number%collectEvery == 0 {
		_, collectErr := r.ws.Client.Operate(ctx, api.Operate{Collect: &api.Collect{}})
		err = errors.Join(err, collectErr)
	}
	if err != nil {
		r.ws.Warnf("The files of old nights could not be deleted: %v.", err)
	}
}

// sorting returns the folder in which people label by moving files.
func (r *nightRun) sorting() *files.Sorting {
	return &files.Sorting{
		Dir:       filepath.Join(filepath.Dir(r.results.Dir), "to-label"),
		StateFile: filepath.Join(r.stateDir, "sorting.json"),
	}
}
