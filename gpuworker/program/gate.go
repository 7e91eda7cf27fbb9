package program

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"hone/loop"
	loopsample "hone/loop/sample"
)

// Gate is a program that judges samples.
type Gate struct {
	pool   *pool
	lastID *atomic.Int64 // of a request; shared with the gates that With returns
	// verifyFiles makes the gate verify that the program did not modify a sample's files.
	verifyFiles bool
	// extras holds the campaign's parameters, as With has set them.
	extras *judgeExtras
	// warmUpKey identifies the setup and its references, so that a process has longer for its first request with them.
	warmUpKey string
	// referenceDirs holds a *referenceDir for each dataset that With has written, and is shared like lastID.
	referenceDirs *sync.Map
}

// gateFailureGrace is how long a gate process that keeps answering "failed" is kept. A service that it depends
// on may be down, and reloading it takes minutes in which nothing is judged. After this period the process
// itself is presumed broken.
const gateFailureGrace = 15 * time.Minute

// TestSample is a sample to be judged ("tested") by a gate, in production as well as in checks.
type TestSample struct {
	Space    *loop.Space
	Index    uint64
	Scenario loop.Scenario
	Members  []loop.Member
	// Used, if set, is a callback for each report of usage: tokens or other billed amounts. It is called from any
	// goroutine. A batch reports to its first sample.
	Used func(loop.Usage)
}

// OpenGate starts the program's first process and waits for its description. The caller must close the Gate.
func OpenGate(ctx context.Context, o Options) (*Gate, error) {
	p, err := openPool(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("gate %s: %w", o.Name, err)
	}
	p.failureGrace = gateFailureGrace
	return &Gate{pool: p, extras: new(judgeExtras), lastID: new(atomic.Int64), referenceDirs: new(sync.Map)}, nil
}

// Close stops all processes and waits until they are gone.
func (g *Gate) Close() error { return g.pool.close() }

// Name returns the name by which campaigns refer to the gate.
func (g *Gate) Name() string { return g.pool.o.Name }

// Version returns the version from the program's description.
func (g *Gate) Version() string { return g.pool.description.Version }

// Slots returns the maximum number of concurrent calls: the number of processes times the program's concurrency.
func (g *Gate) Slots() int { return g.pool.o.Processes * max(1, g.Concurrency()) }

// Concurrency returns how many calls a process works on at a time; 0 if the program declares none.
func (g *Gate) Concurrency() int { return g.pool.description.Concurrency }

// Batch returns the maximum number of samples in one message: what the program declares, or else 1.
func (g *Gate) Batch() int { return min(max(1, g.pool.description.Batch), loopsample.MaxUnit) }

// Judge has a process judge one sample. The reason is valid UTF-8; scores are finite and sorted by name. An error
// means that there is no verdict; it is a *ProtocolViolation if the program is at fault, and omits the gate's name,
// which the caller knows. Judge may be called concurrently.
func (g *Gate) Judge(ctx context.Context, s TestSample) (accepted bool, reason string, scores []loop.Score, err error) {
	verdicts, err := g.JudgeBatch(ctx, []TestSample{s})
	if err != nil {
		return false, "", nil, err
	}
	return verdicts[0].Accepted, verdicts[0].Reason, verdicts[0].Scores, nil
}

// JudgeBatch is like Judge for up to [Gate.Batch] samples with distinct indices, which it sends in one message. The
// verdicts are in the samples' order. After an error there are none: a program that breaks the protocol may have
// confused the samples.
func (g *Gate) JudgeBatch(ctx context.Context, samples []TestSample) (verdicts []loop.Verdict, err error) {
	// positions has fewer entries than samples if an index is repeated.
	positions := make(map[uint64]int, len(samples))
	for i := range samples {
		positions[samples[i].Index] = i
	}

	if len(samples) == 0 || len(samples) > g.Batch() || len(positions) < len(samples) {
		return nil, fmt.Errorf("a batch of %d samples with %d indices; the gate takes 1 to %d distinct ones",
			len(samples), len(positions), g.Batch())
	}

	id := fmt.Sprint(g.lastID.Add(1))
	err = g.pool.do(ctx, request{
		id:        id,
		onUsage:   samples[0].Used,
		samples:   len(samples),
		isGate:    true,
		warmUpKey: g.warmUpKey,
		encode:    func(dir string) ([]byte, error) { return g.encode(id, dir, samples) },
		receive: func(ctx context.Context, x *exchange, dir string) (err error) {
			verdicts, err = receiveVerdicts(ctx, x, positions)
			for i := 0; err == nil && g.verifyFiles && i < len(samples); i++ {
				err = checkUnchanged(dir, &samples[i])
			}
			return err
		},
	})
	if err != nil {
		if len(samples) > 1 && ctx.Err() == nil {
			g.pool.o.Logger.Warn("a gate failed on a batch", "samples", len(samples), "error", err)
		}
		return nil, err
	}

	return verdicts, nil
}

// fileOf names the file of a sample's member in a request's directory.
func fileOf(s *TestSample, m loop.Member) string {
	return fmt.Sprint(s.Index, ".", m.Ext)
}

// encode writes the samples' files and returns the "judge" message.
func (g *Gate) encode(id, dir string, samples []TestSample) ([]byte, error) {
	message := judge{Type: "judge", ID: id, Dir: dir, judgeExtras: *g.extras}
	for i := range samples {
		s := &samples[i]
		c, err := conditionsOf(s.Space, s.Scenario)
		if err != nil {
			return nil, err
		}

		files := make(map[string]string, len(s.Members))
		for _, m := range s.Members {
			if err := checkMember(m.Ext); err != nil {
				return nil, err
			}
			files[m.Ext] = fileOf(s, m)
			if err := os.WriteFile(filepath.Join(dir, files[m.Ext]), m.Bytes, 0o640); err != nil {
				return nil, fmt.Errorf("write a sample's file: %w", err)
			}
		}
		message.Samples = append(message.Samples, gateSample{Index: s.Index, conditions: c, Files: files})
	}

	return encodeLine(message)
}

// receiveVerdicts reads a process's verdicts, which may come in any order. positions maps indices to their places in
// the result.
func receiveVerdicts(ctx context.Context, x *exchange, positions map[uint64]int) ([]loop.Verdict, error) {
	verdicts := make([]loop.Verdict, len(positions))
	pending := make(map[uint64]bool, len(positions))
	for index := range positions {
		pending[index] = true
	}

	for {
		// next decodes a message into the variable for its type: one "verdict" per sample, and then "done" or "failed".
		var (
			response verdict
			end      done
			failure  failed
		)
		kind, err := x.next(ctx, map[string]any{"verdict": &response, "done": &end, "failed": &failure})
		switch {
		case err != nil:
			return nil, err
		case kind == "failed":
			return nil, failedError(failure)
		case kind == "done":
			return verdicts, validateDone(end, len(verdicts), pending)
		}

		if err := markAnswered(response.Index, len(verdicts), pending); err != nil {
			return nil, err
		}

		v := &verdicts[positions[*response.Index]]
		v.Index = *response.Index
		v.Accepted, v.Reason, v.Scores, err = response.decode()
		if err != nil {
			return nil, err
		}
	}
}

// checkUnchanged returns a violation if the program modified a sample's files.
func checkUnchanged(dir string, s *TestSample) error {
	for _, m := range s.Members {
		b, err := os.ReadFile(filepath.Join(dir, fileOf(s, m)))
		if err != nil || !bytes.Equal(b, m.Bytes) {
			return RuleFiles.violated("the sample's files as they were", "another "+fileOf(s, m)).
				withRemedy("write elsewhere, for example beside them in dir")
		}
	}
	return nil
}
