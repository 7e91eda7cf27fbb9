package night

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/filetree"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/private"
	"hone/loop"
	"hone/runner/night/files"
	"hone/runner/night/plan"
	"hone/runner/night/steps"
	"hone/runner/project"
	"hone/runner/workspace"
)

// Options say which night is run.
type Options struct {
	workspace.Options
	// Turn has a date such as 2026-12-01.
	plan.Turn
	// Check runs the night on a few samples and a temporary server, and keeps nothing.
	Check bool
}

// Result is the output of hone night.
type Result struct {
	Night api.Night `json:"night"`
	// IsRepeated is set if an earlier command has finished the night.
	IsRepeated bool            `json:"repeated,omitempty"`
	Loop       api.LoopSummary `json:"loop"`
	// Files accounts for the files in the camera's folder, unless a later night has read that folder.
	Files *files.Account `json:"files,omitempty"`
	// Sorting is the folder in which people can sort the photographs to label, if there is one.
	Sorting  string   `json:"sorting_folder,omitempty"`
	Notes    []string `json:"notes"`
	Warnings []string `json:"warnings"`
}

// Run runs one night of a project's loop, and calls show. It repeats no step that an earlier attempt has finished.
func Run(ctx context.Context, options Options, show func(*Result) error) error {
	if options.Check {
		options.ServerURL = ""
		options.Client = nil
	}
	opening, err := readProject(ctx, options.Options)
	if err != nil {
		return err
	}
	if !options.Check && !options.TakeOver {
		if err := checkNewServer(&opening); err != nil {
			return err
		}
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

	return open(ctx, opening, options.Day, func(ctx context.Context, s *session, l *steps.Loop) error {
		if err := checkServer(ctx, s.ws.Client); err != nil {
			return err
		}
		if !s.isCheck {
			s.data.Terminal = logTerminal{Terminal: s.data.Terminal, ws: s.ws}
		} else if l.Settings.HasOnPromotion {
			s.notef("The check does not run on_promotion.")
			l.Settings.HasOnPromotion = false
		}
		if err := s.checkStudio(ctx); err != nil {
			return err
		}
		if advice := s.task.advise(s.ws.Project); advice != "" && l.History.Standing.Champion() == nil {
			s.notef("%s", advice)
		}
		return runTurn(ctx, s, l, options.Turn, show)
	})
}

// checkServer refuses a server that would reject the record of a night, which comes only after its training.
func checkServer(ctx context.Context, client *api.Client) error {
	node, err := client.Node(ctx)
	if err == nil && node.Version < state.LatestVersion {
		return loop.Conflict("", "hone night needs a server of this release: upgrade the server")
	}
	return err
}

// openLog opens the night's log, which gets the messages of the steps and the output of the project's commands.
func openLog(opening *workspace.Request, day string) (*os.File, error) {
	path := files.Results{Dir: project.ResultsDir(opening.Project.LoopName())}.Log(day)
	if err := errors.Join(workspace.CreateResultsDir(), private.MkdirAll(filepath.Dir(path), private.ChosenGroup)); err != nil {
		return nil, err
	}
	log, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		fmt.Fprintf(opening.Options.Stderr, "Running the night of %s; its log is %s\n", day, opening.Project.Path(path))
	}
	return log, err
}

func runTurn(ctx context.Context, s *session, l *steps.Loop, turn plan.Turn, show func(*Result) error) error {
	limit := s.ws.Nightly.Timeout
	tooLong := s.ws.KeyErrorf("nightly: timeout: the night was stopped after %s; raise this key if it needs longer",
		humanize.Seconds(limit.Seconds()))
	limited, cancel := context.WithTimeoutCause(ctx, limit, tooLong)
	defer cancel()

	isRepeated := l.History.IsDecided(s.day) && !turn.Again
	runErr := l.Run(limited, turn)
	if refusal, isRefused := errors.AsType[steps.Refusal](runErr); isRefused {
		return refusal.Cause
	}
	for _, e := range l.History.Entries {
		if e.IsAutomatic && e.At == "" { // the server sets the time of earlier commands' entries
			s.notef("Before the training, the loop has chosen %s for production, because %s.", e.Model, e.Reason)
		}
	}
	if failure, hasFailed := errors.AsType[*steps.Failure](runErr); hasFailed {
		return explainFailure(ctx, s, l.History, failure)
	}

	night := l.History.Standing.NightOn(s.day)
	if night.State == api.NightRefused && night == l.History.Standing.Last() && !s.isCheck {
		s.notef("To train again after a repair: hone night --date %s --again", s.day)
	}
	if !isRepeated && !s.isCheck {
		sendTestImages(limited, s, l.History, night)
	}
	if !isRepeated && runErr == nil {
		tidy(ctx, s, l.History)
	}
	summary, err := summarise(ctx, s.ws, l.History)
	if err != nil {
		return errors.Join(runErr, err)
	}

	s.ws.StopReporting()
	s.noteExchange()
	if s.isCheck && night.State == api.NightWaiting {
		s.notef("The check trains on only %s, so a poor model is no fault.", humanize.Count(night.Model.Samples, "sample"))
	}
	result := &Result{Night: *night, IsRepeated: isRepeated, Loop: *summary}
	result.Files = (&camera{s}).report()
	result.Notes = append([]string{}, s.notes...)
	result.Warnings = append([]string{}, s.ws.Warnings()...)
	result.Sorting = s.mentionSorting(result.Loop.Steps)
	return errors.Join(show(result), runErr)
}

// mentionSorting adds the folder to-label to the step that asks for labels. It returns that folder, or "" if there is none.
func (s *session) mentionSorting(advice []api.LoopStep) string {
	if !project.Exists(s.sorting().Dir) || s.isCheck {
		return ""
	}
	dir := s.ws.Path(s.sorting().Dir)
	files.MentionSorting(advice, s.photographsName(), dir)
	return dir
}

// explainFailure waits for the alert on a failed night, and returns the command's error.
func explainFailure(ctx context.Context, s *session, h *plan.History, failure *steps.Failure) error {
	if s.isCheck {
		return failure.Cause
	}
	s.ws.Notef("The night has failed: %v", failure.Cause)
	if failure.Unrecorded != nil {
		return fmt.Errorf("%w\nThe server has not recorded this failure: %s", failure.Cause, failure.Unrecorded.Error())
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*alertPatience)
	defer cancel()
	_, _ = summarise(ctx, s.ws, h)
	warnings := lists.Map(s.ws.Warnings(), func(warning string) string { return "\nWarning: " + warning })
	return fmt.Errorf("%w%s\nProduction keeps its model. Repeating the command continues this night",
		failure.Cause, strings.Join(warnings, ""))
}

// tidy frees the space of old nights. A project's own server never runs for long enough to do that by itself.
func tidy(ctx context.Context, s *session, h *plan.History) {
	const collectEvery = 7 // nights

	// No erasure would reach the embeddings of a removed encoder, or the copies in folders that only 0.7 has updated.
	isCurrent := func(name string) bool {
		isOld := strings.HasPrefix(name, "hone-random") || name == "chosen-images" || strings.HasPrefix(name, "tonight")
		isOld = isOld || name == "sorting.json"
		return !isOld && (name != filepath.Base(s.embeddings().Dir) || s.ws.Nightly.Encoder != "")
	}
	err := errors.Join(s.results.Prune(h.Standing), dropOldDetections(s, h), filetree.Prune(s.stateDir, isCurrent))
	if s.ws.IsEmbedded() && h.Standing.Last().Number%collectEvery == 0 {
		_, collectErr := s.ws.Client.Operate(ctx, api.Operate{Collect: &api.Collect{}})
		err = errors.Join(err, collectErr)
	}
	if err != nil {
		s.ws.Warnf("The files of old nights could not be deleted: %v.", err)
	}
}
