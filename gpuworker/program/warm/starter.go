package warm

import (
	"embed"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"hone/gpuworker/program/child"
	"hone/gpuworker/program/isolation"
	"hone/internal/humanize"
)

//go:embed python/*.py python/hone_warm/*.py
var sources embed.FS

// mode is the way in which a call starts. client.py knows these values.
type mode string

const (
	unchanged mode = ""        // as the user would start it
	seeded    mode = "seed"    // cold
	observed  mode = "observe" // cold, with a report of its imports
	forked    mode = "warm"
	repeated  mode = "repeat" // warm, without the network, and with all changes discarded
)

const (
	// minComparisons calls with different seeds and scenarios must give equal bytes.
	minComparisons = 2
	// maxComparisons suffice if they all have the same scenario.
	maxComparisons = 4
	// maxWait bounds the wait for other slots' comparisons. It is about the cold start of a large library.
	maxWait = 10 * time.Second
)

// Starter runs the calls of one generator. It is safe for concurrent use.
type Starter struct {
	dir           string
	project       *isolation.Project
	log           *slog.Logger
	servers       sync.WaitGroup
	firstColdCall sync.Once

	mu   sync.Mutex
	mode mode
	// served is the report of the process that servers replace. It is replaced, and never modified.
	served *report
	slots  map[Process]*slot
	// comparing has the calls whose comparison is in progress, and equal those that have passed it.
	comparing, equal []*Call
	// compared is closed when the comparisons in progress have ended.
	compared chan struct{}

	audits auditPlan
	// warmUnits has the IDs of the finished units with warm calls, and difference is set once an audit has failed.
	warmUnits  []string
	difference *DifferenceError
}

// Open prepares a generator's calls. The caller deletes scratch, which the calls' views must share.
func Open(scratch, command string, project *isolation.Project, log *slog.Logger) (*Starter, error) {
	s := &Starter{dir: filepath.Join(scratch, "warm"), project: project, log: log, slots: map[Process]*slot{}}

	obstacle := ""
	switch {
	case runtime.GOOS != "linux":
		obstacle = "warm calls need Linux"
	case strings.Contains(scratch, ":"):
		obstacle = "PYTHONPATH cannot name a folder with a colon, such as " + scratch
	}
	if obstacle != "" {
		if strings.Contains(command, "python") {
			s.explain(obstacle)
		}
		return s, nil
	}

	s.mode = observed
	if err := os.Mkdir(s.dir, 0o700); err != nil { // any user with access to a socket can run code
		return nil, err
	}
	return s, os.CopyFS(s.dir, sources)
}

// Close ends all servers. No call may be in progress.
func (s *Starter) Close() {
	for _, slot := range s.slots {
		slot.stopServer()
	}
	s.servers.Wait()
}

func (s *Starter) pythonDir() string { return filepath.Join(s.dir, "python") }

func (s *Starter) currentMode() mode {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mode
}

func (s *Starter) servedProcess() *report {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.served
}

// These reasons for cold calls cost the user nothing, and so are only logged.
const (
	noLibrary    = "it loads no Python library that Hone can see"
	quickImports = "imports take little of its time"
)

// stayCold selects a cold mode for all further calls.
func (s *Starter) stayCold(cold mode, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.mode == observed || s.mode == forked {
		s.explain(reason)
	}
	if s.mode != unchanged {
		s.mode = cold
	}
}

func (s *Starter) explain(reason string) {
	message := "The generator's calls start cold, because " + humanize.Printable(reason) + "."
	if reason == noLibrary || reason == quickImports {
		s.log.Info(message)
		return
	}
	s.log.Warn(message+guide, child.Notice, true)
}

const guide = " See docs/reference/calls.md#warm-calls."

// explainColdCall gives the reason of the first call that has started cold among warm ones. It ignores "".
func (s *Starter) explainColdCall(reason string) {
	if reason == "" {
		return
	}
	s.firstColdCall.Do(func() {
		s.log.Warn("Some calls of the generator start cold, because "+humanize.Printable(reason)+"."+guide, child.Notice, true)
	})
}

// keepCommonImports drops the last imports of the servers if another call lacks them. The caller holds the lock.
func (s *Starter) keepCommonImports(other *report) {
	common := 0
	for common < min(len(s.served.imports), len(other.imports)) && s.served.imports[common] == other.imports[common] {
		common++
	}
	if common > 0 && common < len(s.served.imports) {
		s.served = new(*s.served)
		s.served.imports = s.served.imports[:common]
	}
}

// beginComparison reports whether a call is needed for a comparison. If so, the caller must end that.
func (s *Starter) beginComparison(c *Call, r *report) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.served == nil {
		s.served = r
	}
	chosen := slices.Concat(s.equal, s.comparing)
	isRepeated := slices.ContainsFunc(chosen, func(other *Call) bool { return other.Seed == c.Seed })
	if s.mode != observed || r.name != s.served.name || isRepeated || suffice(chosen) {
		return false
	}
	s.keepCommonImports(r)
	if len(s.comparing) == 0 {
		s.compared = make(chan struct{})
	}
	s.comparing = append(s.comparing, c)
	return true
}

func (s *Starter) endComparison(c *Call, isEqual bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.comparing = slices.DeleteFunc(s.comparing, func(other *Call) bool { return other == c })
	if isEqual {
		s.equal = append(s.equal, c)
		s.audits.cover(c)
	}
	if s.mode == observed && suffice(s.equal) {
		s.mode = forked
		s.log.Info("The generator's calls start warm.")
	}
	if len(s.comparing) == 0 {
		close(s.compared)
	}
}

// awaitComparisons waits briefly if the comparisons in progress will decide the mode, which may save a cold start.
func (s *Starter) awaitComparisons() {
	s.mu.Lock()
	willDecide := s.mode == observed && suffice(slices.Concat(s.equal, s.comparing))
	compared := s.compared
	s.mu.Unlock()

	if willDecide {
		select {
		case <-compared:
		case <-time.After(maxWait):
		}
	}
}

// suffice reports whether equal bytes in these calls allow warm calls.
func suffice(calls []*Call) bool {
	scenarios := map[string]bool{}
	for _, c := range calls {
		scenarios[c.Scenario] = true
	}
	return len(scenarios) >= minComparisons || len(calls) >= maxComparisons
}
