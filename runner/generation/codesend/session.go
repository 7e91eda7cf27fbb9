package codesend

import (
	"context"
	"fmt"
	"time"

	"hone/api"
	"hone/api/code"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/runner/console"
	"hone/runner/project"
)

const (
	// A run waits for the workers to compare their files: briefly, or longer if a pin makes its plan depend on them.
	briefWait  = 5 * time.Second
	pinnedWait = 2 * time.Minute
)

// Session is one run's use of a fleet.
type Session struct {
	*project.Project
	*console.Console
	Client *api.Client
	// MayWork says that the run's token may start a worker.
	MayWork bool

	// Identity is the generator's name in campaigns. It is "" if only the name and the pin select workers.
	Identity string
	Manifest *code.Manifest
	// IsFleetOnly says that the run must not start a worker.
	IsFleetOnly bool

	candidates code.Candidates
	selection  *project.Selection
	shown      map[string]bool
	// maySend says that a worker can get the files, and hasSent that the server has them.
	maySend, hasSent bool
	// hasHosts says that a connected worker runs the owner's code, and hasCopies that one has had its own generator.
	hasHosts, hasCopies bool
}

func (s *Session) pin() string { return s.BaseCampaign.GeneratorVersion }

// count returns the number of workers that a condition selects, among those that the pin allows.
func (s *Session) count(selects func(code.CandidateGroup) bool) int {
	groups := lists.Filter(s.candidates.Groups, func(g code.CandidateGroup) bool { return s.fitsPin(g) && selects(g) })
	return lists.SumOf(groups, func(g code.CandidateGroup) int { return g.Count })
}

func (s *Session) fitsPin(g code.CandidateGroup) bool {
	return s.pin() == "" || g.Version == "" || g.Version == s.pin()
}

func (s *Session) countIn(state string) int {
	return s.count(func(g code.CandidateGroup) bool { return g.State == state })
}

func fetches(g code.CandidateGroup) bool     { return g.Fetches }
func hasOwnFiles(g code.CandidateGroup) bool { return !g.Fetches }

// Describe sets Manifest and Identity. It leaves them empty if the project allows no identity.
func (s *Session) Describe(ctx context.Context, inputs *project.GeneratorInputs) (err error) {
	c := &s.BaseCampaign
	s.candidates, err = s.Client.CodeWorkers(ctx, c.Space, c.Generator)
	if err != nil {
		return err
	}

	// A pin means the fleet's own copy, which may have yet to connect.
	s.hasHosts = s.count(fetches) > 0
	s.hasCopies = s.count(hasOwnFiles) > 0
	if s.pin() != "" && !s.hasHosts && !s.hasCopies {
		return nil
	}
	s.maySend = s.candidates.Owner != "" && (s.pin() == "" || !s.hasCopies)
	mustSend := s.maySend && (s.hasHosts || (!s.MayWork && !s.hasCopies))

	var m *code.Manifest
	s.selection, err = inputs.Select(ctx)
	if err == nil {
		m = s.selection.Manifest
		err = m.CheckSize()
		if err != nil && !mustSend && len(m.Files) <= code.MaxFiles {
			s.Notef("Only workers with a copy of the project can serve it: %v", err)
			s.maySend = false
			err = nil
		}
	}
	if err == nil {
		err = m.Read()
	}

	switch {
	case err == nil:
		s.Manifest = m
		s.Identity = m.Identity(c.Space, c.Generator)
	case !mustSend && (s.MayWork || s.pin() != ""):
		s.maySend = false
		s.PrintWarning(fmt.Sprintf("The fleet's files cannot be compared with the project's: %v", err))
		return nil
	}
	return err
}

// Continue adopts the identity with which an experiment began. If the generator was edited since, it names the edit.
func (s *Session) Continue(ctx context.Context, begun string) (edited string, _ error) {
	if begun == s.Identity {
		return "", nil
	}
	earlier, err := s.Client.Code(ctx, s.BaseCampaign.Space, begun)
	if err != nil {
		return "", err
	}

	if s.Manifest != nil {
		edited = s.firstEdit(&earlier)
	}
	if edited == "" {
		s.Identity = begun
		s.Manifest = &earlier
	}
	if edited == "" && s.selection != nil {
		s.selection.Adopt(&earlier)
	}
	return edited, nil
}

// firstEdit compares the files on which the generator can depend. It leaves out those in which its calls keep their
// state, and those that an earlier release sent and that now stay.
func (s *Session) firstEdit(earlier *code.Manifest) string {
	isListed := map[string]bool{}
	isIncidental := map[string]bool{}
	for _, f := range s.Manifest.Files {
		isListed[f.Path] = true
		isIncidental[f.Path] = f.IsIncidental
	}
	isOfCalls := project.WrittenByCallsTest()
	folder := code.NewWatch(earlier, ".")
	counts := func(f code.InputFile) bool { return !isOfCalls(f.Path) && (isListed[f.Path] || !folder.Has(f)) }
	present := s.Manifest.Only(counts)
	earlier = earlier.Only(counts)

	edited := present.Compared().FirstEdit(earlier.Only(func(f code.InputFile) bool { return !isIncidental[f.Path] }))
	if other := present.FirstEdit(earlier); edited == "" && other != "" {
		s.WarnNow(fmt.Sprintf("The campaigns keep their generator, although %s has changed. "+
			"If the generator reads it, list it under inputs in hone.yaml.", other))
	}
	return edited
}

// Join stores the code, and decides who generates. Unless the experiment has begun, a pin may replace the identity.
func (s *Session) Join(ctx context.Context, hasBegun bool) error {
	usesHosts := s.maySend && s.hasHosts
	withFiles := usesHosts && !hasBegun // an experiment that has begun may need no further sample
	if err := s.send(ctx, withFiles); err != nil {
		return err
	}

	choosesByPin := s.pin() != "" && !hasBegun && !s.maySend
	patience := briefWait
	if choosesByPin {
		patience = pinnedWait
	}
	if err := s.awaitComparisons(ctx, patience); err != nil {
		return err
	}

	s.IsFleetOnly = !s.MayWork || usesHosts || s.count(fetches) > 0
	if choosesByPin {
		s.applyPin()
	}
	if s.Identity != "" {
		s.show()
	}
	return nil
}

func (s *Session) awaitComparisons(ctx context.Context, patience time.Duration) (err error) {
	isComparing := func(g code.CandidateGroup) bool { return g.State == code.Preparing && !g.Fetches }
	for began := time.Now(); ; wait.Sleep(ctx, 100*time.Millisecond) {
		s.candidates, err = s.Client.CodeWorkers(ctx, s.BaseCampaign.Space, s.Identity)
		if err != nil || s.count(isComparing) == 0 || time.Since(began) > patience {
			return err
		}
	}
}

// applyPin gives up the identity if that would exclude all pinned workers, or for no reason those that report no files.
func (s *Session) applyPin() {
	differing, hasDiffering := lists.First(s.candidates.Groups, func(g code.CandidateGroup) bool {
		return s.fitsPin(g) && g.State == code.Differs
	})
	if s.countIn(code.Ready) > 0 && (hasDiffering || s.countIn(code.Unchecked) == 0) {
		return
	}

	s.Identity = ""
	if !hasDiffering {
		s.Notef("Not all of the fleet can compare its files with the project's, so only the pinned version selects workers.")
		return
	}
	s.IsFleetOnly = true
	s.WarnNow(fmt.Sprintf("The samples do not come from the project's generator: the campaign pins version %s, and on %s, %s. "+
		"To use the project's, remove the pin from %s.",
		s.pin(), nameWorkers(differing), humanize.Printable(differing.Problem), s.Path(s.CampaignFile.Name)))
}

// HasUsedCopies reports whether a worker with its own generator was connected, which may run in the project's folder.
// It must not be called during [Session.Follow].
func (s *Session) HasUsedCopies() bool { return s.hasCopies }

// IsAbandoned reports whether no worker can continue the campaigns without the run. It must not be called during
// [Session.Follow].
func (s *Session) IsAbandoned() bool {
	mayGetWorkers := !s.candidates.LacksFiles && s.countIn(code.Failed) == 0
	return s.Identity != "" && s.countIn(code.Ready) == 0 && !mayGetWorkers
}

// Watch guards the units of the run's own worker. The trainer may write the files that the generator does not name.
func (s *Session) Watch() *code.Watch {
	watch := code.NewWatch(s.Manifest.Only(func(f code.InputFile) bool { return f.IsNamed }), ".")
	watch.AllowsOutputs = true
	watch.IsOutput = project.IsGeneratorOutput
	return watch
}
