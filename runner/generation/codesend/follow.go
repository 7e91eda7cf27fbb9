package codesend

import (
	"context"
	"fmt"
	"strings"
	"time"

	"hone/api/code"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
)

// confirmations is the number of successive polls that must find no usable worker, because one may be restarting.
const confirmations = 3

// Follow prints the workers' states until ctx ends, and sends the files when a worker needs them. It returns an error
// if samples are due that nobody can generate.
func (s *Session) Follow(ctx context.Context) error {
	failures := 0
	hadWorkers := false
	for wait.Sleep(ctx, time.Second) {
		candidates, err := s.Client.CodeWorkers(ctx, s.BaseCampaign.Space, s.Identity)
		if err != nil { // the run notices an outage itself
			continue
		}
		s.candidates = candidates
		s.hasCopies = s.hasCopies || s.count(hasOwnFiles) > 0
		if err := s.sendIfNeeded(ctx); err != nil {
			return err
		}
		s.show()

		hadWorkers = hadWorkers || s.countIn(code.Ready) > 0
		isServed := !s.IsFleetOnly || !candidates.IsNeeded || s.countIn(code.Ready)+s.countIn(code.Preparing) > 0
		failures++
		switch {
		case isServed:
			failures = 0
		case failures < confirmations:
		case s.countIn(code.Failed) > 0:
			return fmt.Errorf("no worker can run the generator:\n%s", strings.Join(s.describeAll(), "\n"))
		case hadWorkers, s.maySend: // they may be preempted, or yet to be rented
			s.showOnce("Waiting for a worker. " + s.remedy())
		default:
			return fmt.Errorf("no worker has the project's generator. %s", strings.Join(append(s.describeAll(), s.remedy()), "\n"))
		}
	}
	return nil
}

func (s *Session) remedy() string {
	inCopy := "hone work --generator-cmd " + humanize.ShellQuote(s.BaseCampaign.Generator+"="+s.Generator)
	switch {
	case s.maySend:
		return "To add one: hone work --run-code-of " + humanize.ShellQuote(s.candidates.Owner)
	case s.candidates.Owner == "":
		return fmt.Sprintf(`Add "owner: NAME" to %s, for workers with --run-code-of NAME. Or, in a copy of the project: %s`,
			s.Path(s.SpaceFile.Name), inCopy)
	}
	return "To add one, in a copy of the project: " + inCopy
}

// show prints each state when the first workers reach it.
func (s *Session) show() {
	if s.IsFleetOnly || len(s.candidates.Groups) > 0 {
		s.warnOfNeededFiles()
	}

	// The run's error will have the logs, unless some worker succeeds.
	willFail := s.IsFleetOnly && s.countIn(code.Ready) == 0
	for _, g := range s.candidates.Groups {
		if g.State == code.Ready && g.Problem != "" && s.isNew("caveat") {
			s.WarnNow("On the fleet, " + humanize.Printable(g.Problem))
		}

		key := g.State
		if g.State == code.Differs {
			key += g.Problem
		}
		isSilent := (g.State == code.Preparing && !g.Fetches) || (g.State == code.Failed && willFail)
		if !isSilent && s.fitsPin(g) && s.isNew(key) {
			s.Notef("%s", Describe(g))
		}
	}

	if s.candidates.Others > 0 && len(s.candidates.Groups) == 0 && !s.hasHosts {
		s.showOnce("The fleet runs only the code of other owners than this space's. " + s.remedy())
	}
}

func (s *Session) warnOfNeededFiles() {
	if s.selection == nil || !s.isNew("needed files") {
		return
	}
	for _, warning := range s.selection.Warnings() {
		s.WarnNow(warning)
	}
}

func (s *Session) isNew(key string) bool {
	if s.shown == nil {
		s.shown = map[string]bool{}
	}
	isNew := !s.shown[key]
	s.shown[key] = true
	return isNew
}

func (s *Session) showOnce(line string) {
	if s.isNew(line) {
		s.Notef("%s", line)
	}
}

func (s *Session) describeAll() []string { return lists.Map(s.candidates.Groups, Describe) }

// Describe says what some workers do with a generator.
func Describe(g code.CandidateGroup) string {
	workers := nameWorkers(g)
	problem := strings.Join(lists.Map(strings.Split(g.Problem, "\n"), humanize.Printable), "\n   ")
	switch g.State {
	case code.Ready:
		return fmt.Sprintf("The generator is ready on %s.", workers)
	case code.Preparing:
		return fmt.Sprintf("Preparing the generator on %s.", workers)
	case code.Differs:
		return fmt.Sprintf("Not using %s: %s.", workers, problem)
	case code.Unchecked:
		return fmt.Sprintf("Not using %s: no comparison of the files was reported. To do without it, pin version %s.",
			workers, humanize.Printable(g.Version))
	}
	return fmt.Sprintf("On %s, %s", workers, problem)
}

func nameWorkers(g code.CandidateGroup) string {
	noun := "worker "
	if g.Count > 1 {
		noun = "workers "
	}
	return noun + humanize.List(g.Workers) + humanize.Optional(" and %d more", g.Count-len(g.Workers))
}
