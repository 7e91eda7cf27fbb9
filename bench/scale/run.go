package scale

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/api"
	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/gpuworker"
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
	rows       []scaleRow   // the results so far
	// rounds and revisions count the published versions, and samples is the size of the latest.
	rounds, revisions, samples int
	// digests are samples that a step's preparation has looked up.
	digests []loop.Digest
}

// run starts the servers and a worker, and measures each step. A failed step ends only the steps that need it.
func (r *scaleRun) run(ctx context.Context) (stepErrs error) {
	r.data = filepath.Join(r.dir, "run")
	if err := os.Mkdir(r.data, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(r.data)

	c, err := testbed.StartCluster(ctx, testbed.Product, testbed.Options{Hone: r.hone, Dir: r.data, Nodes: r.nodes})
	if err != nil {
		return err
	}
	defer c.Stop()

	var urls []string
	for _, n := range c.Nodes {
		urls = append(urls, n.URL)
		r.servers.add(n.Process.Process.Pid)
	}
	r.cluster = c
	r.client = c.Client
	r.urls = strings.Join(urls, ",")

	// The worker runs in this process, so its cost is not measured. If it fails, the run ends.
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
	running.Go(func() { r.servers.poll(ctx, 200*time.Millisecond) })

	var done []string
	for _, s := range scaleSteps {
		lacksPrerequisite := s.needs != "" && !slices.Contains(done, s.needs)
		if lacksPrerequisite || slices.Contains(r.skip, s.name) {
			continue
		}

		if err := r.measure(ctx, s); err != nil {
			fmt.Fprintf(r.log, "%d samples, %s: failed: %v\n", r.size, s.operation, err)
			stepErrs = errors.Join(stepErrs, fmt.Errorf("%s: %w", s.name, err))
		} else {
			done = append(done, s.name)
		}
		if ctx.Err() != nil {
			return errors.Join(stepErrs, context.Cause(ctx))
		}
	}
	return stepErrs
}

// measure runs a step, and records the servers' cost and that of the step's client process.
func (r *scaleRun) measure(ctx context.Context, s scaleStep) error {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()

	// A step's preparation and check are not measured. Each phase ends only when the servers are idle again, so that
	// their background work counts for the phase that caused it.
	runUnmeasured := func(do func(*scaleRun, context.Context) error) error {
		if do == nil {
			return nil
		}
		if err := do(r, ctx); err != nil {
			return err
		}
		return r.servers.waitIdle(ctx, r.nodes)
	}
	if err := runUnmeasured(s.prepare); err != nil {
		return err
	}

	r.servers.reset()
	before, _ := r.servers.read()
	began := time.Now()

	var client []float64 // the figures of the client process; nil for a step that runs in this process
	var err error
	if s.client != nil {
		client, err = r.measureClient(ctx, s.client(r))
	} else {
		err = s.do(r, ctx)
	}

	elapsed := time.Since(began)
	if err := errors.Join(err, r.servers.waitIdle(ctx, r.nodes)); err != nil {
		return err
	}

	after, peak := r.servers.read()
	cpu := (after - before).Seconds()
	r.record(s.operation, elapsed, cpu, peak, diskMiB(r.data))

	// Only the first step, generating, needs no other. Its cost is also reported per sample.
	if s.needs == "" {
		r.record(s.operation+": a million samples (µs per sample)", elapsed, cpu*1e6/float64(r.size))
	}
	if client != nil {
		r.record(s.operation+": the client", elapsed, client...)
	}
	return runUnmeasured(s.check)
}

// record adds a row of results and logs it. The figures are in the order of scaleFigures; later ones may be omitted.
func (r *scaleRun) record(operation string, elapsed time.Duration, figures ...float64) {
	r.rows = append(r.rows, scaleRow{operation, figures})
	line := fmt.Sprintf("%d samples, %s:", r.size, operation)
	for i, f := range figures {
		line += fmt.Sprintf(" %s %s,", measure.Figure(f), scaleFigures[i])
	}
	fmt.Fprintf(r.log, "%s in %.1f s\n", line, elapsed.Seconds())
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

// hexGenerator makes samples of 64 hexadecimal digits. One attempt in a thousand repeats a fixed text, which the
// duplicates gate must reject; the first ten indices never do, so that steps can name them.
type hexGenerator struct{}

func (hexGenerator) Describe() loop.Generator { return testbed.Generator }

func (hexGenerator) Make(_ context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	for _, s := range work.Samples {
		seed := s.Seed
		if seed%1000 == 0 && s.Name.Index >= 10 && s.Name.Attempt == 0 {
			seed = 0
		}
		sum := sha256.Sum256(binary.BigEndian.AppendUint64(nil, seed))
		err := emit(s.Name.Index, []loop.Member{{Ext: "text.txt", Bytes: hex.AppendEncode(nil, sum[:])}})
		if err != nil {
			return err
		}
	}
	return nil
}
