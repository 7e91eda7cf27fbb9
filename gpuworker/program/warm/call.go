package warm

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/syntax"

	"hone/gpuworker/program/isolation"
	"hone/gpuworker/program/placeholder"
)

// Call is one call of a generator.
type Call struct {
	*isolation.Call
	Process Process
	Seed    uint64
	// Scenario is equal for calls with the same values.
	Scenario string
	// Levels names the levels of its categorical factors.
	Levels []string
	// MustStartCold rules out a warm start. Run sets WasWarm if the result is that of one.
	MustStartCold, WasWarm bool
	// ExecuteAgain is like Execute, for a repetition whose status and output do not count.
	ExecuteAgain func(command string) (isolation.Exit, error)
}

// execution is the result of running a call in one mode.
type execution struct {
	isolation.Exit
	*report
	elapsed  time.Duration
	attempts int
}

// Run is [isolation.Project.Run], with a warm start if that is known to be safe. A process has one call at a time.
func (s *Starter) Run(c *Call) error {
	s.awaitComparisons()
	m := s.currentMode()
	if m == unchanged {
		return s.project.Run(c.Call)
	}
	slot, err := s.slotOf(c.Process)
	if err != nil {
		return err
	}

	switch {
	case c.MustStartCold:
		err = s.runCold(c, slot, seeded)
	case m != forked:
		err = s.runCold(c, slot, m)
	case s.needsAudit(c):
		err = s.audit(c, slot)
	default:
		err = s.runWarm(c, slot)
	}
	if err == nil && s.currentMode() == seeded {
		slot.stopServer()
	}
	return err
}

func (s *Starter) runCold(c *Call, slot *slot, m mode) error {
	cold, err := s.execute(c, slot, m, 0)
	switch {
	case err != nil:
		return err
	case cold.HasFailed && strings.Contains(cold.Output, "No module named"):
		// A shell script may set PYTHONPATH only if it is empty.
		plain, err := s.execute(c, slot, unchanged, 0)
		if err == nil && !plain.HasFailed {
			s.stayCold(unchanged, "it fails if Hone extends PYTHONPATH")
		}
		return err
	case cold.HasFailed || m != observed:
		return nil
	}
	return s.compare(c, slot, cold)
}

func (s *Starter) runWarm(c *Call, slot *slot) error {
	warm, err := s.execute(c, slot, forked, 0)
	if err != nil {
		return err
	}
	s.explainColdCall(warm.whyCold)
	if warm.obstacle != "" {
		s.stayCold(seeded, warm.obstacle)
	}

	mayBeAtFault := warm.wasForked && (warm.HasFailed || warm.obstacle != "")
	hasRun := warm.attempts > 0
	if warm.usesNetwork || (hasRun && !mayBeAtFault) {
		c.WasWarm = warm.wasForked
		return nil
	}

	cold, err := s.execute(c, slot, seeded, 0)
	if err == nil && !cold.HasFailed {
		s.stayCold(seeded, failsWarm)
	}
	return err
}

const failsWarm = "a call failed warm, and succeeded cold"

// execute runs a call in its view. coldTime is how long it has taken cold, or 0.
func (s *Starter) execute(c *Call, slot *slot, m mode, coldTime time.Duration) (execution, error) {
	result := execution{report: &report{}}
	served := "-"
	if m == forked || m == repeated {
		process := s.servedProcess()
		served = process.name
		if problem := s.startServer(slot, process); problem != nil {
			result.obstacle = fmt.Sprintf("no process could be started for its libraries (%v)", problem)
			return result, os.MkdirAll(c.Dir, 0o750) // the call can run cold
		}
	}

	call := *c.Call
	run := c.Execute
	if m == repeated {
		call.IsRepetition = true
		run = c.ExecuteAgain
	}
	variables := ""
	if m != unchanged {
		call.Script = extendAssignedPaths(call.Script, s.pythonDir())
		variables = fmt.Sprintf(`HONE_CALL=%s PYTHONPATH=%s"${PYTHONPATH:+/.:$PYTHONPATH}" PYTHONHASHSEED="${PYTHONHASHSEED:-0}" `,
			placeholder.Quote(fmt.Sprintf("%s %d %f %s %s", m, c.Seed, coldTime.Seconds(), served, slot.dir)),
			placeholder.Quote(s.pythonDir()))
	}

	call.Execute = func(command string) (_ isolation.Exit, err error) {
		began := time.Now()
		result.Exit, err = run(variables + command)
		result.elapsed = time.Since(began)
		result.attempts++
		result.report = takeReports(slot.reportDir())
		return result.Exit, err
	}
	err := s.project.Run(&call)
	return result, err
}

// extendAssignedPaths adds a folder wherever a script replaces PYTHONPATH. sitecustomize.py removes it again.
func extendAssignedPaths(script, dir string) string {
	const variable = "PYTHONPATH"
	if !strings.Contains(script, variable) {
		return script
	}
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return script
	}

	var offsets []uint
	syntax.Walk(file, func(node syntax.Node) bool {
		if a, ok := node.(*syntax.Assign); ok && a.Name != nil && a.Name.Value == variable && a.Value != nil {
			if value := script[a.Value.Pos().Offset():a.Value.End().Offset()]; !strings.Contains(value, variable) {
				offsets = append(offsets, a.Value.Pos().Offset())
			}
		}
		return true
	})

	slices.Sort(offsets)
	for _, offset := range slices.Backward(offsets) {
		script = script[:offset] + placeholder.Quote(dir) + "/.:" + script[offset:]
	}
	return script
}
