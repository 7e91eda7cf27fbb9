package program

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
	"hone/gpuworker/program/warm"
	"hone/internal/fulldisk"
	"hone/internal/wait"
	"hone/loop"
)

// This file runs the calls of a unit, one after another. The next call runs while the files of the last one are read.

// callResult is the exit status of a call, or the error that has kept it from one.
type callResult struct {
	status string
	err    error
}

// runScript is [Generator.receive] for a script.
func (g *Generator) runScript(
	ctx context.Context, x *exchange, o *scriptOutput, files *collector, emit func(uint64, []loop.Member) error,
) error {
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan callResult, len(o.calls))
	background.Go(func() { o.runCalls(ctx, x, g.pool.o.UnitTimeout, results) })

	var result callResult
	var unitErr error // of a failed sample; the process is kept, so its calls must end first
	for row, c := range o.calls {
		if row == c.first {
			result = <-results
		}
		if result.err != nil {
			return g.withCall(result.err, o, c)
		}
		if unitErr != nil {
			continue
		}

		index := o.unit.Samples[row].Index
		paths, failure, err := o.collect(row, result.status)
		if err != nil { // further calls could take hours, and would fail alike
			return g.withCall(err, o, c)
		}
		if failure != nil {
			unitErr = g.sampleFailed(x, o.unit, index, failure.Error())
			continue
		}

		if err := emitSample(o.unit, index, files.startReading(&sample{Files: paths}), emit); err != nil {
			return err
		}
	}
	return unitErr
}

// runCalls sends the result of each call, up to the first error.
func (o *scriptOutput) runCalls(ctx context.Context, x *exchange, timeout time.Duration, results chan<- callResult) {
	var lastStart atomic.Pointer[time.Time]
	lastStart.Store(new(time.Now()))
	sinceStart := func() time.Duration { return time.Since(*lastStart.Load()) }
	go o.watchProgress(ctx, timeout, sinceStart, func() {
		x.restartTimeout()
		if o.unit.Waits != nil {
			o.unit.Waits("")
		}
	})

	for _, c := range slices.Compact(slices.Clone(o.calls)) {
		status, err := o.runCall(ctx, x, c, func() { lastStart.Store(new(time.Now())) })
		results <- callResult{status: status, err: err}
		if err != nil {
			return
		}
	}
}

// runCall returns the exit status of a call. It calls onStart before each execution.
func (o *scriptOutput) runCall(ctx context.Context, x *exchange, c scriptCall, onStart func()) (status string, _ error) {
	call, err := o.prepare(o.dir, o.unit, c)
	if err != nil {
		return "", err
	}

	executor := func(logFile string, status *string) func(string) (isolation.Exit, error) {
		log := filepath.Join(o.dir, logFile)
		return func(command string) (_ isolation.Exit, err error) {
			onStart()
			*status, err = o.execute(ctx, x, command, log)
			return isolation.Exit{HasFailed: *status != "0" && *status != declinedStatus, Output: tailOf(log)}, err
		}
	}
	call.Execute = executor(c.logFile(), &status)
	call.OnWait = func() error {
		onStart()
		x.restartTimeout()
		if o.unit.Waits != nil {
			o.unit.Waits("")
		}
		return context.Cause(ctx)
	}
	call.Trial = isolation.TrialOf(ctx)
	if o.starter == nil || call.Trial != nil || child.HasPlainStart(ctx) {
		err = o.project.Run(call)
		return status, err
	}

	first := &o.unit.Samples[c.first]
	start := &warm.Call{
		Call:          call,
		Process:       warm.Process{Group: x.process.program.ID, Exited: x.process.exited},
		Seed:          first.Seed,
		Scenario:      fmt.Sprint(first.Scenario),
		ExecuteAgain:  executor("repetition.log", new("")),
		Levels:        levelsOf(o.unit.Space, o.unit.Samples[c.first:][:c.count]),
		MustStartCold: child.HasColdStart(ctx),
	}
	err = o.starter.Run(start)
	o.unit.hadWarmCall = o.unit.hadWarmCall || start.WasWarm
	return status, err
}

// levelsOf identifies the levels that some samples have of the categorical factors.
func levelsOf(space *loop.Space, samples []Sample) (levels []string) {
	for i := range samples {
		scenario := samples[i].Scenario
		for f, code := range scenario.Codes {
			if _, isNumber := space.Value(f, scenario); !isNumber {
				levels = append(levels, fmt.Sprint(space.Factors[f].Name, "=", code))
			}
		}
	}
	return levels
}

// execute has the adapter run a command, whose output goes into the file log.
func (o *scriptOutput) execute(ctx context.Context, x *exchange, command, log string) (status string, _ error) {
	// The adapter may still have the last call's file open.
	path := filepath.Join(o.dir, "command.sh")
	_ = os.Remove(path)
	content := fmt.Appendf(nil, "%s </dev/null >%s 2>&1; report\n", command, placeholder.Quote(log))
	if err := context.Cause(ctx); err != nil {
		return "", err
	}
	if err := os.WriteFile(path, content, 0o640); err != nil {
		return "", err
	}

	output, err := os.Create(log)
	if err != nil {
		return "", err
	}
	defer output.Close()
	hasEnded := make(chan struct{})
	var forwarding sync.WaitGroup
	forwarding.Go(func() { o.forward(&growingFile{file: output, isComplete: hasEnded}, x.process) })
	defer forwarding.Wait()
	defer close(hasEnded)

	x.restartTimeout()
	x.process.send([]byte(path + "\n"))
	var response sample
	if _, err := x.next(ctx, map[string]any{"sample": &response}); err != nil {
		return "", err
	}
	x.restartTimeout()

	// On a full disk, the command can log no cause, and may even report success with truncated files.
	return *cmp.Or(response.Error, new("")), fulldisk.Check(o.dir)
}

// forward copies the output of a call to the log, while the call runs. A pipe would keep the call from ending if it
// left a process behind.
func (s *script) forward(output io.Reader, p *process) {
	file, err := os.OpenFile(s.logFile, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		p.outputLog.consume(output)
		return
	}
	defer file.Close()
	_, _ = io.Copy(file, output) // the samples do not depend on the log
}

// growingFile reads a file until its writer has ended.
type growingFile struct {
	file       *os.File
	isComplete <-chan struct{}
}

// followInterval is long enough to keep the output of short calls apart.
const followInterval = 2 * time.Second

func (g *growingFile) Read(buffer []byte) (int, error) {
	for {
		wasComplete := wait.Closed(g.isComplete)
		n, err := g.file.Read(buffer)
		if n > 0 || wasComplete {
			return n, err
		}
		wait.Within(followInterval, g.isComplete)
	}
}

// tailOf returns the end of a log, or "" if it cannot be read.
func tailOf(path string) string {
	const maxTail = 16 << 10
	file, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer file.Close()

	_, _ = file.Seek(-maxTail, io.SeekEnd) // a shorter file is read from its start
	tail, _ := io.ReadAll(io.LimitReader(file, maxTail))
	return string(tail)
}
