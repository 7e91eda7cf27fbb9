package trainer

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/dataset/files/export"
	"hone/dataset/files/labelled"
	"hone/gpuworker/program/placeholder"
	"hone/runner/project"
)

const pollInterval = 200 * time.Millisecond

// Runner runs a project's training jobs. Its methods may be called concurrently.
type Runner struct {
	*project.Project
	Client *api.Client
	Stderr io.Writer
	// PassEnv has patterns for the credentials that jobs inherit.
	PassEnv []string
	// External is set if the user starts the jobs, and parallel if several may run at a time.
	External, Parallel bool
	// IsLoopback is set if no other machine reaches the server.
	IsLoopback bool
	// TemporaryDir, if set, has a script's folders in place of the campaign's. The caller deletes it.
	TemporaryDir string
	// Labelled has the examples of the key labels, or is nil.
	Labelled *labelled.Set
	// TestMasks has the paths of the masks in each folder of evaluation data.
	TestMasks map[string][]string

	// Warn receives the warnings of exports and results, and AfterRound is called when a script's model is sealed.
	Warn       func(warning string)
	AfterRound func(context.Context, project.Job) error
	// DatasetOf, if set, returns the version that replaces that of a published round, or "".
	DatasetOf func(ctx context.Context, j project.Job, round int) (string, error)
	// NamedTests, if set, returns the undeclared evaluation data that the training may read for a set.
	NamedTests func(set string) []string
	// CheckData is called when {data} is complete, before a script trains on it.
	CheckData func(ctx context.Context, campaign string, round int, folder *export.Folder) error

	trainingTime  atomic.Int64
	wrotePolygons atomic.Bool
	takenOver     atomic.Int64
	hasUnread     atomic.Bool
	readings      readings
}

func (t *Runner) notef(format string, args ...any) { fmt.Fprintf(t.Stderr, format+"\n", args...) }

func (t *Runner) printWarning(warning string) {
	if warning != "" {
		t.notef("Warning: %s", warning)
	}
}

func (t *Runner) addTrainingTime(began time.Time) { t.trainingTime.Add(int64(time.Since(began))) }

// Elapsed returns the time that the jobs have taken, summed.
func (t *Runner) Elapsed() time.Duration { return time.Duration(t.trainingTime.Load()) }

// HasPolygons reports whether the last export had YOLO labels with polygons.
func (t *Runner) HasPolygons() bool { return t.wrotePolygons.Load() }

// RunSetup runs the project's setup command.
func (t *Runner) RunSetup(ctx context.Context) error {
	return runCommand(ctx, "the setup", placeholder.Strict(t.Setup), t.jobEnvironment(), t.Stderr)
}

// RunProgram runs, or waits for, a job that follows the rounds itself.
func (t *Runner) RunProgram(ctx context.Context, j project.Job) error {
	if t.External {
		return t.awaitJob(ctx, j)
	}
	return t.runJob(ctx, j, placeholder.Strict(t.Train), nil)
}
