package embedded

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/examples/shapes"
	"hone/gpuworker"
	"hone/gpuworker/adapter"
	"hone/gpuworker/program/warm"
	"hone/internal/wait"
	"hone/runner/console"
	"hone/runner/generation/reuse"
	"hone/runner/project"
)

// WorkerDir has the worker's undelivered samples, and its programs' temporary files.
const WorkerDir = project.StateDir + "/worker"

const (
	// unitGrace is how long a stopping worker waits for its units. The next run generates the unfinished ones again.
	unitGrace = 300 * time.Millisecond
	// stopGrace is the time that a stopping generator has to save its work.
	stopGrace = 3 * time.Second
)

// Worker describes the project's worker.
type Worker struct {
	*project.Project
	Client    *api.Client
	ServerURL string
	// IsShared is set unless the server is the project's own.
	IsShared bool
	// SpoolDir, if set, has the undelivered samples in place of [WorkerDir].
	SpoolDir string
	// Slots is the number of the generator's processes; 0 means 1.
	Slots   int
	PassEnv []string
	Logger  *slog.Logger
	// Warn shows a warning about the generator to the user.
	Warn func(warning string)
	Fail context.CancelCauseFunc
	// OnWarmDifference is called in place of Fail after a failed audit of warm calls.
	OnWarmDifference func(*warm.DifferenceError)
	// ToleratesFailures lets a campaign go on without a sample whose attempts have all failed. The tilt of hone make
	// learns to avoid such scenarios.
	ToleratesFailures bool
	// Files, if set, has those that the generator's name stands for.
	Files *code.Watch

	// Cache supplies the stored samples, and ArmOf the arm of a campaign.
	Cache *reuse.Cache
	ArmOf func(campaign string) string

	// Preview, if set, gets the generator program's first samples.
	Preview *console.Preview
	// Pace measures the generator program.
	Pace console.Pace

	busyUnits atomic.Int64 // the units that the generator program has
	// samplesOfFailedUnits counts the samples of the units in which every sample has failed.
	samplesOfFailedUnits atomic.Int64
	// unlabelled counts the samples without the labels that the training script needs, and hasLabelled is set by any other.
	unlabelled  atomic.Int64
	hasLabelled atomic.Bool
}

// unitTimeout returns the time limit for the generator's next sample.
func (w *Worker) unitTimeout() time.Duration { return cmp.Or(w.UnitTimeout, 30*time.Minute) }

func (w *Worker) startTimeout() time.Duration { return cmp.Or(w.StartTimeout, 5*time.Minute) }

// IsNeeded reports whether the run starts a worker, or leaves all samples to the fleet of a shared server.
func (w *Worker) IsNeeded(ctx context.Context) (bool, error) {
	if !w.IsShared { // the embedded server has no other workers
		return true, nil
	}
	if w.Generator == "" { // the project has no generator command of its own
		return false, nil
	}

	// A run needs an operator's token for a worker of its own. With any other role the fleet must have the generator,
	// in the version that the project's campaign pins.
	identity, err := w.Client.Whoami(ctx)
	if err != nil || identity.Role == api.RoleOperator {
		return true, err
	}

	if w.BaseCampaign.GeneratorVersion == "" {
		return false, fmt.Errorf(
			"a token with the role %s cannot run a worker: have the fleet offer the generator, and pin its version in %s, as %s@VERSION",
			identity.Role, w.Path(w.CampaignFile.Name), w.BaseCampaign.Generator)
	}
	return false, nil
}

// Start starts the worker with a generator program or, if that is nil, with the built-in generator.
func (w *Worker) Start(ctx context.Context, generator *Generator) (stop func(), err error) {
	dir, err := filepath.Abs(cmp.Or(w.SpoolDir, WorkerDir))
	if err != nil {
		return nil, err
	}

	options := gpuworker.AgentOptions{
		Server:      w.ServerURL,
		Token:       w.Client.Token,
		Name:        "local",
		Type:        "cpu",
		Slots:       max(1, w.Slots),
		GPUsPerSlot: w.GPUs,
		Dir:         dir,
		Logger:      w.Logger,
		Generators:  []gpuworker.Generator{shapes.Generator{}},
		Grace:       unitGrace,
		UnitTimeout: w.unitTimeout() + w.startTimeout() + time.Minute, // a program has its own, shorter limits
	}
	if w.IsShared || w.SpoolDir == GuestDir { // the server has other workers
		host, _ := os.Hostname()
		digest := sha256.Sum256([]byte(host + dir))
		options.Name = fmt.Sprintf("run-%x", digest[:4])
	}
	if generator != nil {
		options.Generators = []gpuworker.Generator{strictGenerator{adapter.Program{Generator: generator.Generator}, w}}
	}

	agent, err := gpuworker.NewAgent(options)
	if err != nil {
		return nil, err
	}
	stopAgent := Background(ctx, "worker", w.Fail, agent.Run)

	// After a failure, the run may wait for training jobs. The worker must not go on meanwhile.
	cancelEarlyStop := context.AfterFunc(ctx, stopAgent)
	return func() {
		cancelEarlyStop()
		stopAgent()
	}, nil
}

// SuggestSlots says once if cores have been idle while the generator was busy. It returns when ctx ends.
func (w *Worker) SuggestSlots(ctx context.Context, out *console.Console) {
	const enoughSeconds = 10
	var idleSeconds float64 // of all cores, during the busy seconds
	for busySeconds := 0; busySeconds < enoughSeconds; {
		before := idleTime()
		wasBusy := w.busyUnits.Load() > 0
		if !wait.Sleep(ctx, time.Second) {
			return
		}
		if wasBusy && w.busyUnits.Load() > 0 {
			busySeconds++
			idleSeconds += idleTime() - before
		}
	}

	// In a container, most of the machine's idle cores may be out of reach.
	slots := min(1+int(math.Round(idleSeconds/enoughSeconds)), runtime.GOMAXPROCS(0))
	if slots > 1 {
		out.Notef("Cores are idle while the generator runs in one process. Unless it waits for a GPU or a rate limit, "+
			`--slots %d or "slots: %[1]d" in hone.yaml makes it faster. After Ctrl-C, the run resumes with either.`,
			slots)
	}
}

// idleTime returns the seconds that all cores have been idle, or 0 on a system that does not say.
func idleTime() (seconds float64) {
	var uptime float64
	text, _ := os.ReadFile("/proc/uptime")
	_, _ = fmt.Sscan(string(text), &uptime, &seconds)
	return seconds
}
