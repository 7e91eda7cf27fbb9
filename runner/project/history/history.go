package history

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/internal/lists"
	"hone/runner/project"
)

// File lists the entries, the most recently run one last.
const File = project.StateDir + "/history.json"

// History is a project's entries, as seen by one run. The caller must not save it while it changes an entry.
type History struct {
	// Current is the run's entry. Previous is that of the last run on the same server, if the run has replaced it.
	Current, Previous Entry

	// Cluster is zero for the embedded server.
	Cluster Cluster
	// OnSave, if set, is called after Current is stored.
	OnSave func()

	project *project.Project
	server  string // empty for the embedded server
	entries []Entry
	// changedData names data that have changed since the last run, if any.
	changedData string
	// isReadOnly is set by [History.Borrow].
	isReadOnly bool
	// startsAnew is set by [History.StartAnew].
	startsAnew bool
	// data has the digests with which the run began.
	data map[string]string

	// saving guards the file, and the fields for [History.Abandon]. savedData is data, once Current is saved.
	saving      sync.Mutex
	savedData   map[string]string
	isAbandoned bool
}

// New returns the history of a project's runs on a server. [History.Choose] reads it.
func New(p *project.Project, server string) *History { return &History{project: p, server: server} }

// Request describes the run that needs an entry.
type Request struct {
	Sources       *project.Sources
	Fresh, Resume bool
	// Photographs is the dataset of the key like. With AnyPhotographs, an entry fits whatever its own are.
	Photographs    string
	AnyPhotographs bool
	// IsTaken reports whether the server has, or had, campaigns of a name.
	IsTaken func(name string) (bool, error)
	// FindShared, if set, returns the terms of an experiment that a copy of the project has begun, and its name or "".
	FindShared func() (string, api.ExperimentTerms, error)
}

// Choose sets Current, and reports whether that replaces the entry of the last run. The first line that applies decides:
//
//	Resume, no entry has the sources, and     an entry for that experiment
//	FindShared finds an experiment
//	Resume, and the server has an entry       the server's last entry
//	no Fresh, and an entry has the sources    the last such entry
//	and the same photographs and data
//	otherwise                                 a new entry, with an unused name
func (h *History) Choose(run Request) (replaces bool, err error) {
	if err := h.read(); err != nil {
		return false, err
	}

	if h.startsAnew {
		run.Fresh = true
		run.Resume = false
	}
	if run.Fresh {
		h.EndCorrections()
	}

	var last Entry
	h.Current, last = h.find(&run)
	isAdopted, err := h.adopt(&run)
	switch {
	case err != nil:
		return false, err
	case isAdopted:
	case run.Resume && last.Name != "" && last.Name != h.Current.Name:
		h.Current = last
		h.Current.EditedMidway = true
	case h.Current.Name == "":
		h.Current.Name, err = h.unusedName(run.IsTaken)
		if err != nil {
			return false, err
		}
	}
	h.Current.Runner = h.runner()
	h.Current.Data = nil
	h.Current.Inputs = nil

	replaces = last.Name != "" && last.Name != h.Current.Name
	if replaces {
		h.Previous = last
	}
	return replaces, nil
}

// StartAnew makes [History.Choose] add an entry, whatever the request says.
func (h *History) StartAnew() { h.startsAnew = true }

// find returns the last entry that a run can continue, or else a new one without a name, and the server's last entry.
func (h *History) find(run *Request) (match, last Entry) {
	match = Entry{
		Files:        run.Sources.Digests(),
		Server:       h.server,
		Suffix:       strings.ToLower(rand.Text()[:6]),
		PlansSeeds:   true,
		Cluster:      h.Cluster.ID,
		CopiesPolicy: h.server != "" && h.project.PolicyFile.Text != nil,
	}
	h.data = run.Sources.DataDigests()
	declared, _ := h.project.DeclaredInputs() // the setup may yet create a missing one

	var corrected []*Entry
	for i, entry := range h.entries {
		if entry.Server != h.server {
			continue
		}
		if entry.Files == nil && h.matchesEarlierRelease(&entry, run.Sources) {
			entry.Files = run.Sources.Digests()
		}
		if entry.Terms.Version == 0 && (entry.Inputs != nil || !entry.PlansSeeds) {
			entry.Terms = project.FirstTerms()
		}
		last = entry

		isLast := !slices.ContainsFunc(h.entries[i+1:], func(e Entry) bool { return e.Server == h.server })
		h.changedData = entry.firstEditedData(h.data, run.Sources, isLast)
		h.changedData = cmp.Or(h.changedData, project.FirstChanged(entry.Declared, declared))
		hasPhotographs := run.AnyPhotographs || entry.Photographs == "" || entry.Photographs == run.Photographs
		hasData := hasPhotographs && h.changedData == "" && !entry.Outdated
		if !run.Fresh && hasData && run.Sources.Under(entry.Terms).FirstChangedFile(entry.Files) == "" {
			match = entry
		} else if hasData && entry.isCorrectedBy(run.Sources) {
			corrected = append(corrected, &entry)
		}
	}

	for _, entry := range corrected {
		match.takeOver(entry)
	}
	return match, last
}

// matchesEarlierRelease reports whether an entry that an earlier release wrote, which has only a fingerprint, has the
// present sources. The fingerprint covers only Python files and the code at the top of the project. Any other file
// counts as unchanged if it is not newer than the history file.
//
// The control campaigns of those releases sampled all levels equally. So a project with a training job can continue
// such an entry only if the space's target gives all levels the same share too.
func (h *History) matchesEarlierRelease(e *Entry, sources *project.Sources) bool {
	info, err := os.Stat(File)
	if err != nil || (h.project.Train != "" && !h.project.EvenTarget) {
		return false
	}

	return sources.MatchesFingerprint(e.Fingerprint, info.ModTime())
}

// unusedName returns the campaign's name, with a number if anyone has used it on the server, or this project on any
// server: all of its runs share the folder of results.
func (h *History) unusedName(isTaken func(name string) (bool, error)) (string, error) {
	name := h.project.BaseCampaign.Name
	for next := 2; ; next++ {
		taken, err := isTaken(name)
		if err != nil {
			return "", err
		}
		if !taken && !slices.ContainsFunc(h.entries, func(e Entry) bool { return e.Name == name }) {
			return name, nil
		}
		name = fmt.Sprintf("%s-%d", h.project.BaseCampaign.Name, next)
	}
}

func (h *History) isNamed(name string) func(Entry) bool {
	return func(e Entry) bool { return e.Server == h.server && e.Name == name }
}

// Save stores Current as the most recent entry.
func (h *History) Save() error {
	if h.isReadOnly {
		return nil
	}
	if h.OnSave != nil {
		defer h.OnSave()
	}

	h.saving.Lock()
	defer h.saving.Unlock()
	if h.isAbandoned {
		return nil
	}
	h.savedData = h.data
	h.entries = append(slices.DeleteFunc(h.entries, h.isNamed(h.Current.Name)), h.Current)
	return project.WriteState(File, h.entries)
}

// TakePreviousName gives up the name of Current for that of Previous, whose entry it replaces.
func (h *History) TakePreviousName() error {
	h.entries = slices.DeleteFunc(h.entries, h.isNamed(h.Current.Name))
	h.Current.Name = h.Previous.Name
	return h.Save()
}

// Rename gives Current an unused name, because another user has taken its own.
func (h *History) Rename(isTaken func(name string) (bool, error)) error {
	name, err := h.unusedName(isTaken)
	if err != nil {
		return err
	}
	h.entries = slices.DeleteFunc(h.entries, h.isNamed(h.Current.Name))
	if h.Current.Before.Experiment == h.Current.Name {
		h.Current.Before.Experiment = name
	}
	h.Current.Name = name
	return h.Save()
}

// Borrow sets Current to the entry of a name, if there is one, for a command that leaves the history as it is.
func (h *History) Borrow(name string) (isFound bool, _ error) {
	h.isReadOnly = true
	err := h.read()
	h.Current, isFound = lists.First(h.entries, h.isNamed(name))
	return isFound, err
}

// SharesName reports whether the project has run under the name of Current on another server.
func (h *History) SharesName() bool {
	return slices.ContainsFunc(h.entries, func(e Entry) bool { return e.Name == h.Current.Name && e.Server != h.server })
}

// Change names a file or folder that differs from that of Previous, or returns "".
func (h *History) Change(sources *project.Sources) string {
	if h.Previous.Files == nil {
		return ""
	}

	changed := cmp.Or(sources.Under(h.Previous.Terms).FirstChangedFile(h.Previous.Files), h.changedData)
	if h.Previous.Photographs != h.Current.Photographs {
		changed = cmp.Or(changed, h.project.Like)
	}
	return changed
}

// RecordJob notes that an invocation starts a campaign's training job. fromScratch says that no round has a model yet.
func (h *History) RecordJob(campaign, invocation string, fromScratch bool) error {
	e := &h.Current
	if e.Invocations == nil {
		e.Invocations = map[string][]string{}
	}
	if fromScratch {
		delete(e.Invocations, campaign)
	}
	e.Invocations[campaign] = append(e.Invocations[campaign], invocation)
	return h.Save()
}

// MarkOutdated keeps later runs from continuing the entries whose store the generator no longer reproduces.
func (h *History) MarkOutdated(hasChanged func(store string) bool) {
	mark := func(e *Entry) { e.Outdated = e.Outdated || hasChanged(e.Store) }
	for i := range h.entries {
		mark(&h.entries[i])
	}
	mark(&h.Current)
}

// EarlierCamera returns the last camera that was fitted from the same inputs, if there is one.
func (h *History) EarlierCamera(inputs string) (Camera, bool) {
	for _, e := range slices.Backward(h.entries) {
		if e.Server == h.server && e.Camera.Inputs == inputs && e.Camera.Space != "" {
			return e.Camera, true
		}
	}
	return Camera{}, false
}

// PlanBefore sets Current.Before. With mayReuse, it takes that of the last entry with the same inputs.
func (h *History) PlanBefore(inputs string, mayReuse bool) {
	h.Current.Before = Before{Experiment: h.Current.Name, Inputs: inputs}
	for _, e := range h.entries {
		if mayReuse && e.Server == h.server && e.Before.Inputs == inputs && !e.EditedMidway {
			h.Current.Before = e.Before
		}
	}
}

// Names returns the names of the runs on the project's own server, the latest first.
func Names() (names []string) {
	var entries []Entry
	_ = new(project.Project).ReadState(project.InRoot(File), &entries) // hone run reports a damaged history
	for _, e := range slices.Backward(entries) {
		if e.Server == "" {
			names = append(names, e.Name)
		}
	}
	return names
}

// HasBegun reports whether the last run had the project's present sources, and got as far as its generator or trainer.
func HasBegun(p *project.Project, sources *project.Sources) bool {
	var entries []Entry
	if err := p.ReadState(File, &entries); err != nil || len(entries) == 0 {
		return false
	}
	last := entries[len(entries)-1]
	return (last.Store != "" || len(last.Invocations) > 0) && sources.Under(last.Terms).FirstChangedFile(last.Files) == ""
}
