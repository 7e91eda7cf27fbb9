package program

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"hone/loop"
)

// Gate is a program that judges samples.
type Gate struct {
	pool *pool
	next *atomic.Int64
	// watched makes the gate verify that the program did not modify a sample's files.
	watched bool
	// setup and warmUp are set by With. references maps datasets to their *referenceDir.
	setup      *gateSetup
	warmUp     string
	references *sync.Map
}

// gateFailureGrace is how long a gate process that keeps answering "failed" is kept. A service that it depends
// on may be down, and reloading it takes minutes in which nothing is judged. After this period the process
// itself is presumed broken.
const gateFailureGrace = 15 * time.Minute

// TestSample is a sample submitted to a gate.
type TestSample struct {
	Space    *loop.Space
	Index    uint64
	Scenario loop.Scenario
	Members  []loop.Member
}

// Specimen is the former name of [TestSample].
type Specimen = TestSample

// OpenGate starts the program's first process and waits for its description. The caller must close the Gate.
func OpenGate(ctx context.Context, o Options) (*Gate, error) {
	p, err := openPool(ctx, o)
	if err != nil {
		return nil, fmt.Errorf("gate %s: %w", o.Name, err)
	}
	p.failureGrace = gateFailureGrace
	return &Gate{pool: p, setup: new(gateSetup), next: new(atomic.Int64), references: new(sync.Map)}, nil
}

// Close stops all processes and waits until they are gone.
func (g *Gate) Close() error { return g.pool.close() }

// Name returns the name by which campaigns refer to the gate.
func (g *Gate) Name() string { return g.pool.o.Name }

// Version returns the version from the program's description.
func (g *Gate) Version() string { return g.pool.described.Version }

// Slots returns the maximum number of processes, and thus of samples judged concurrently.
func (g *Gate) Slots() int { return g.pool.o.Processes }

// Judge has a process judge one sample. The reason is valid UTF-8; scores are finite and sorted by name. An
// error means that there is no verdict; it is a *ProtocolViolation if the program is at fault, and omits the gate's name,
// which the caller knows. Judge may be called concurrently.
func (g *Gate) Judge(ctx context.Context, s TestSample) (accepted bool, reason string, scores []loop.Score, err error) {
	asked := make(map[string]string)
	err = g.pool.use(ctx, request{samples: 1, warmUp: g.warmUp,
		encode: func(dir string) ([]byte, error) { return g.encode(dir, &s, asked) },
		receive: func(ctx context.Context, process *process, dir string) error {
			accepted, reason, scores, err = g.receive(ctx, process, dir, &s, asked)
			return err
		}})
	if err != nil {
		return false, "", nil, err
	}
	return accepted, reason, scores, nil
}

// encode writes a sample's files, records their names in files, and returns the "judge" message.
func (g *Gate) encode(dir string, s *TestSample, files map[string]string) ([]byte, error) {
	c, err := conditionsOf(s.Space, s.Scenario)
	if err != nil {
		return nil, err
	}
	for _, m := range s.Members {
		if err := checkMember(m.Ext); err != nil {
			return nil, err
		}
		file := strconv.FormatUint(s.Index, 10) + "." + m.Ext
		if err := os.WriteFile(filepath.Join(dir, file), m.Bytes, 0o640); err != nil {
			return nil, fmt.Errorf("write a sample's file: %w", err)
		}
		files[m.Ext] = file
	}
	return line(judge{Type: "judge", ID: strconv.FormatInt(g.next.Add(1), 10), Dir: dir, gateSetup: *g.setup,
		Samples: []specimen{{Index: s.Index, conditions: c, Files: files}}})
}

// receive reads a process's verdict on a sample.
func (g *Gate) receive(ctx context.Context, process *process, dir string, s *TestSample, files map[string]string) (accepted bool, reason string, scores []loop.Score, err error) {
	fail := func(err error) (bool, string, []loop.Score, error) { return false, "", nil, err }
	open := map[uint64]bool{s.Index: true}
	for {
		var (
			judged verdict
			end    done
			gave   failed
		)
		kind, err := process.next(ctx, map[string]any{"verdict": &judged, "done": &end, "failed": &gave})
		switch {
		case err != nil:
			return fail(err)
		case kind == "failed":
			return fail(gaveUp(gave))
		case kind == "done":
			if err := complete(end, 1, open); err != nil {
				return fail(err)
			}
			if g.watched {
				if err := unchanged(dir, files, s.Members); err != nil {
					return fail(err)
				}
			}
			return accepted, reason, scores, nil
		}
		if err := expect(judged.Index, 1, open); err != nil {
			return fail(err)
		}
		if accepted, reason, scores, err = judged.answer(); err != nil {
			return fail(err)
		}
	}
}

// unchanged returns a violation if the program modified a sample's files.
func unchanged(dir string, files map[string]string, members []loop.Member) error {
	for _, m := range members {
		b, err := os.ReadFile(filepath.Join(dir, files[m.Ext]))
		if err != nil || !bytes.Equal(b, m.Bytes) {
			return &ProtocolViolation{Rule: RuleFiles, Expected: "the sample's files as they were", Got: "another " + files[m.Ext],
				Remedy: "write elsewhere, for example beside them in dir"}
		}
	}
	return nil
}
