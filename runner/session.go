package runner

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/examples/shapes"
	"hone/runner/console"
	"hone/runner/generation/campaigns"
	"hone/runner/generation/reuse"
	"hone/runner/project"
	"hone/runner/project/history"
	"hone/runner/training/trainer"
	"hone/spec/usage"
)

// session is an open project with its server. Every operation builds on one: [experimentRun], [checkRun], [hostRun] and
// [productionRun]. The embedded project supplies the commands (Generator, Train), and the campaign file from which a
// run derives its campaigns.
type session struct {
	*project.Project
	*console.Console

	options Options
	binary  string // the result of binaryPath
	// isResumable is set unless the operation leaves nothing in the history.
	isResumable bool

	remoteURL string // the URL of --server without a password; empty for the embedded server
	serverURL string // for the worker and child processes; may have a password; startServer sets it too
	client    *api.Client
	// isGuest is set if a finished command keeps the server up, and the project locked.
	isGuest bool

	// supervise sets these parts.
	hasLock atomic.Bool
	logger  *slog.Logger
	fail    context.CancelCauseFunc // stops the run, with the cause as its error
	// stopReporting ends the lines of progress, so that none follows the result.
	stopReporting func()
	// untilInterrupt ends only with Ctrl-C, and not with a failure.
	untilInterrupt context.Context //nolint:containedctx // the schedule needs it beside the run's own context
	// sources watches the project's files, and tells the user's edits from what the training job writes.
	sources *project.Sources
	history *history.History
	entry   *history.Entry // the history's current one, which has the name of the campaigns

	// useServer sets these parts.
	campaigns *campaigns.Set
	follower  campaigns.Follower
	reuse     *reuse.Cache
	trainer   *trainer.Runner

	// These record whether this run has run the setup command, and submitted the documents.
	setupRan, setupDone bool
	// lacksWorkers is set at the end if no worker of a fleet can continue the campaigns.
	lacksWorkers   bool
	armsByCampaign atomic.Pointer[map[string]string]
}

func newSession(options Options) *session {
	return &session{
		Console:     console.New(options.Stderr),
		options:     options,
		binary:      binaryPath(), // before the working directory changes
		isResumable: true,
		serverURL:   options.ServerURL,
	}
}

// isEmbedded reports whether the run uses the project's own server.
func (s *session) isEmbedded() bool { return s.remoteURL == "" }

func (s *session) hasLocalGenerator() bool {
	return s.Generator != "" || s.BaseCampaign.Generator == shapes.GeneratorName
}

// connect makes the run use a shared server, if its options have one.
func (s *session) connect(ctx context.Context) error {
	client := s.options.Client
	if client == nil {
		return nil
	}
	if _, err := client.Status(ctx); err != nil {
		return err
	}
	s.client = client
	s.client.Patience = time.Minute         // the server has responded, so retry for longer if it is interrupted
	s.remoteURL = s.client.Servers.String() // this form of the address has no password
	return nil
}

// open reads the project.
func (s *session) open() (err error) {
	s.Project, err = project.Open(cmp.Or(s.options.Dir, "."))
	if err == nil {
		s.options.Slots = cmp.Or(s.options.Slots, s.Slots)
	}
	return err
}

// openForTraining is like open, and also validates the training job.
func (s *session) openForTraining() error {
	if err := s.open(); err != nil {
		return err
	}

	if s.options.ExternalTraining {
		s.Train = cmp.Or(s.Train, "python3 train.py")
		s.Ignore = append(s.Ignore, "*.ipynb") // a running notebook saves its outputs
	}
	if s.Train == "" && s.Before != "" {
		s.Notef("before: it is not used, because only trained models can be compared; add the key train.")
		s.Before = ""
	}
	if err := s.CheckTraining(); err != nil {
		return err
	}
	if s.Train == "" && s.options.Seeds > 1 {
		return usage.Errorf("--seeds repeats a comparison, but the project has no training job")
	}
	return nil
}

// binaryPath returns this program's absolute path if it was started by a path, and otherwise its name.
func binaryPath() string {
	binary := os.Args[0]
	if strings.Contains(binary, "/") {
		binary, _ = filepath.Abs(binary)
	}
	return binary
}
