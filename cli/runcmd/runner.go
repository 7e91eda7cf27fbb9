package runcmd

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/program/placeholder"
)

const pollInterval = 200 * time.Millisecond

// runner runs a project's training jobs. Its methods may be called concurrently.
type runner struct {
	*project
	client *api.Client
	stderr io.Writer
	// passEnv has patterns for the credentials that jobs inherit.
	passEnv []string
	// external is set if the user starts the jobs, and parallel if several may run at a time.
	external, parallel bool
	// isLoopback is set if no other machine reaches the server.
	isLoopback bool

	// warn receives the warnings of exports, and afterRound is called when a script's model is sealed.
	warn       func(warning string)
	afterRound func(context.Context, job) error

	trainingTime  atomic.Int64
	wrotePolygons atomic.Bool
}

func (t *runner) notef(format string, args ...any) { fmt.Fprintf(t.stderr, format+"\n", args...) }

func (t *runner) printWarning(warning string) {
	if warning != "" {
		t.notef("Warning: %s", warning)
	}
}

func (t *runner) addTrainingTime(began time.Time) { t.trainingTime.Add(int64(time.Since(began))) }

// elapsed returns the time that the jobs have taken, summed.
func (t *runner) elapsed() time.Duration { return time.Duration(t.trainingTime.Load()) }

// hasPolygons reports whether the last export had YOLO labels with polygons.
func (t *runner) hasPolygons() bool { return t.wrotePolygons.Load() }

// runSetup runs the project's setup command.
func (t *runner) runSetup(ctx context.Context) error {
	return runCommand(ctx, "the setup", placeholder.Strict(t.Setup), t.jobEnvironment(), t.stderr)
}

// runProgram runs, or waits for, a job that follows the rounds itself.
func (t *runner) runProgram(ctx context.Context, j job) error {
	if t.external {
		return t.awaitJob(ctx, j)
	}
	return t.runJob(ctx, j, placeholder.Strict(t.Train))
}
