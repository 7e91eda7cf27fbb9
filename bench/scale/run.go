package scale

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/gpuworker"
	"hone/internal/wait"
	"hone/loop"
)

// scaleRun is the benchmark at one size.
type scaleRun struct {
	*options
	size    int // in samples
	cluster *testbed.Cluster
	client  *api.Client
	// data holds the nodes' directories and the lake, and urls lists the nodes.
	data, urls string
	servers    processMeter // measures the CPU time and the peak memory of all nodes
	own        processMeter // the same for this process, without its children
	usedDisk   diskMeter
	// digests are the samples to score.
	digests []loop.Digest

	// mu guards progress and current. Only the goroutine of run changes more than their figures, so it reads the rest
	// without the lock.
	mu sync.Mutex
	progress
	// current is the step that is being measured, or nil. last is the reading up to which costs are accounted for.
	current *stepProgress
	last    reading
}

// reading has the clock and the CPU times at one moment.
type reading struct {
	at                time.Time
	serverCPU, ownCPU time.Duration
}

// run starts the servers and a worker, and measures each step that is not done. A failed step ends only the steps that
// need it.
func (r *scaleRun) run(ctx context.Context) (stepErrs error) {
	r.data = filepath.Join(r.dir, strconv.Itoa(r.size))
	if err := os.MkdirAll(r.data, 0o700); err != nil {
		return err
	}
	if !r.keep {
		defer os.RemoveAll(r.data)
	}
	if err := errors.Join(r.load(r.data), r.checkFreeDisk()); err != nil {
		return err
	}

	r.own.alone = true
	r.own.add(os.Getpid())
	r.last.at = time.Now()
	r.last.ownCPU, _ = r.own.read()

	defer func() {
		if r.cluster != nil {
			stepErrs = errors.Join(stepErrs, r.cluster.Stop())
		}
	}()
	if err := r.startCluster(ctx); err != nil {
		return err
	}

	// Starting again is part of the cost of the step that was interrupted.
	r.current = r.Steps[r.Interrupted]
	r.sample(true /* exact */)
	r.current = nil

	// The worker runs in this process, so its cost is measured apart. If it fails, the run ends.
	agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{
		Server:     r.urls,
		Name:       "w",
		Slots:      2,
		Dir:        filepath.Join(r.data, "worker"),
		Generators: []gpuworker.Generator{hexGenerator{}},
		MaxBackoff: time.Second,
	})
	if err != nil {
		return err
	}

	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	running.Go(func() { stop(agent.Run(ctx)) })
	running.Go(func() { r.poll(ctx) })

	for _, s := range scaleSteps {
		lacksPrerequisite := s.needs != "" && !r.isDone(s.needs)
		if lacksPrerequisite || r.isDone(s.name) || slices.Contains(r.skip, s.name) {
			continue
		}

		if err := r.measure(ctx, s); err != nil {
			fmt.Fprintf(r.log, "%d samples, %s: failed: %v\n", r.size, s.operation, err)
			stepErrs = errors.Join(stepErrs, fmt.Errorf("%s: %w", s.name, err))
		}
		if ctx.Err() != nil {
			return errors.Join(stepErrs, context.Cause(ctx))
		}
	}
	return stepErrs
}

// poll samples the meters and stores the progress until ctx ends. A killed run thus loses a fraction of a second.
func (r *scaleRun) poll(ctx context.Context) {
	for wait.Sleep(ctx, 200*time.Millisecond) {
		r.sample(false /* exact */)
		_ = r.update(func() {}) // the end of the step reports a lasting failure
	}
}

// sample adds the costs since the last sample to the current step, and returns the size of the data in MiB.
func (r *scaleRun) sample(exact bool) (disk float64) {
	r.mu.Lock()
	defer r.mu.Unlock()

	shareOfTime := 0.04
	if r.Rounds < scaleRounds { // the lake only grows, so its peak is at the end
		shareOfTime = 0.004
	}

	peak := peaks{Disk: r.usedDisk.read(exact, shareOfTime)}
	now := reading{at: time.Now()}
	now.serverCPU, peak.Memory = r.servers.read()
	now.ownCPU, peak.OwnMemory = r.own.read()

	r.Peak.raise(peak)
	if step := r.current; step != nil {
		step.Peak.raise(peak)
		step.Elapsed += now.at.Sub(r.last.at)
		step.ServerCPU += now.serverCPU - r.last.serverCPU
		step.OwnCPU += now.ownCPU - r.last.ownCPU
	}
	r.last = now
	return peak.Disk
}

// update changes the progress, and stores it.
func (r *scaleRun) update(change func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
	return r.save(r.data)
}

// measure runs a step with its preparation and its check, which are not measured. Each phase ends only when the servers
// are idle again, so that their background work counts for the phase that caused it.
func (r *scaleRun) measure(ctx context.Context, s scaleStep) error {
	ctx, cancel := context.WithTimeout(ctx, r.stepTimeout())
	defer cancel()

	runUnmeasured := func(do func(*scaleRun, context.Context) error) error {
		if do == nil {
			return nil
		}
		if err := do(r, ctx); err != nil {
			return err
		}
		return r.servers.waitIdle(ctx, r.nodes)
	}

	step := cmp.Or(r.Steps[s.name], &stepProgress{})
	if !step.Measured && !step.Withdrawn {
		if err := runUnmeasured(s.prepare); err != nil {
			return err
		}
	}
	if !step.Measured {
		if err := r.measureOperation(ctx, s, step); err != nil {
			return err
		}
	}
	if err := runUnmeasured(s.check); err != nil {
		return err
	}
	return r.update(func() { step.Done = true })
}

// stepTimeout is the time after which a step counts as failed.
func (r *scaleRun) stepTimeout() time.Duration {
	return cmp.Or(r.timeout, max(time.Hour, time.Duration(r.size)*time.Millisecond))
}

// measureOperation makes one attempt at a step's operation. If it succeeds, it records the cost of all attempts.
func (r *scaleRun) measureOperation(ctx context.Context, s scaleStep, step *stepProgress) error {
	r.sample(true /* exact */)
	err := r.update(func() {
		r.servers.reset()
		r.own.reset()
		step.Attempts++
		r.Steps[s.name] = step
		r.Interrupted = s.name
		r.current = step
	})
	if err != nil {
		return err
	}

	var client []float64 // the figures of the client process; nil for a step that runs in this process
	if s.client != nil {
		client, err = r.measureClient(ctx, s.client(r))
	} else {
		err = s.do(r, ctx)
	}

	ended := time.Now()
	err = errors.Join(err, r.servers.waitIdle(ctx, r.nodes))
	disk := r.sample(true /* exact */)
	return errors.Join(err, r.update(func() {
		r.current = nil
		step.Elapsed -= r.last.at.Sub(ended)
		if err == nil {
			step.Measured = true
			r.Interrupted = ""
			r.recordStep(s, step, disk, client)
		}
	}))
}

// recordStep adds the rows of a step that has left that many MiB on the disk.
func (r *scaleRun) recordStep(s scaleStep, step *stepProgress, disk float64, client []float64) {
	cpu := step.ServerCPU.Seconds()
	r.record(s.operation, cpu, step.Peak.Memory, disk, step.Peak.Disk, step.Elapsed.Seconds())

	// Only the first step, generating, needs no other. Its cost is also reported per sample.
	if s.needs == "" {
		r.record(s.operation+": a million samples (µs per sample)", cpu*1e6/float64(r.size))
		r.record(s.operation+": the worker and the benchmark", step.OwnCPU.Seconds(), step.Peak.OwnMemory)
	}
	if client != nil {
		r.record(s.operation+": the client", client...)
	}
}

// summary describes the whole run in a few sentences.
func (r *scaleRun) summary() string {
	text := fmt.Sprintf("%d samples: the peaks, including the checks, are %.0f MiB of memory for the servers, "+
		"%.0f for the worker and the benchmark, and %.0f MiB of disk.",
		r.size, r.Peak.Memory, r.Peak.OwnMemory, r.Peak.Disk)
	if r.Planted > 0 {
		text += fmt.Sprintf(" All %d planted copies were rejected, and nothing else.", r.Planted)
	}
	for _, s := range scaleSteps {
		if step := r.Steps[s.name]; step != nil && step.Attempts > 1 {
			text += fmt.Sprintf(" The figures of the step %s cover %d attempts.", s.name, step.Attempts)
		}
	}
	return text
}

// record adds a row of results and logs it. The figures are in the order of scaleFigures; later ones may be omitted.
func (r *scaleRun) record(operation string, figures ...float64) {
	r.Rows = append(r.Rows, scaleRow{operation, figures})
	line := fmt.Sprintf("%d samples, %s:", r.size, operation)
	for i, f := range figures {
		line += fmt.Sprintf(" %s %s,", measure.Figure(f), scaleFigures[i])
	}
	fmt.Fprintln(r.log, strings.TrimSuffix(line, ","))
}

// measureClient runs a command, and returns its CPU seconds, its peak memory and the size of what it has exported.
func (r *scaleRun) measureClient(ctx context.Context, args []string) ([]float64, error) {
	defer os.RemoveAll(r.exportDir())

	var meter processMeter
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	state, err := r.command(ctx, args, func(pid int) {
		meter.add(pid)
		go meter.poll(ctx, 20*time.Millisecond)
	})
	if err != nil {
		return nil, err
	}

	_, peak := meter.read()
	return []float64{(state.UserTime() + state.SystemTime()).Seconds(), peak, diskMiB(r.exportDir())}, nil
}

// exportDir is the directory for an export and its metadata.
func (r *scaleRun) exportDir() string { return filepath.Join(r.dir, "export") }

// command runs a client of the servers to its end.
func (r *scaleRun) command(ctx context.Context, args []string, started func(pid int)) (*os.ProcessState, error) {
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Env = append(os.Environ(), "HONE_SERVER="+r.urls, "HONE_TOKEN=", "HONE_TOKEN_FILE=", "PYTHONPATH="+r.source)
	var stderr strings.Builder
	c.Stderr = &stderr
	if err := c.Start(); err != nil {
		return nil, err
	}

	started(c.Process.Pid)
	if err := c.Wait(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", filepath.Base(args[0]), err, stderr.String())
	}
	return c.ProcessState, nil
}

// cli runs a command of hone.
func (r *scaleRun) cli(ctx context.Context, args ...string) error {
	_, err := r.command(ctx, append([]string{r.hone}, args...), func(int) {})
	return err
}
