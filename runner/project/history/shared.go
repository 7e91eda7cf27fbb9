package history

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"

	"hone/api"
	"hone/loop/sample"
)

// This file has what a shared server needs: it has several addresses, and several copies of a project use it.

// Cluster identifies a shared server.
type Cluster struct {
	ID string
	// Suffixes has those of the entries that have run on it. They identify an entry that an earlier release wrote, or
	// whose server was restored under another ID.
	Suffixes map[string]bool
}

// read reads the entries. Afterwards, exactly those of the run's server have its present address.
func (h *History) read() error {
	h.entries = nil
	if err := h.project.ReadState(File, &h.entries); err != nil || h.Cluster.ID == "" {
		return err
	}

	for i := range h.entries {
		e := &h.entries[i]
		hasAddress := e.Server == h.server
		switch {
		case e.Cluster == h.Cluster.ID, h.Cluster.Suffixes[e.Suffix], e.Cluster == "" && hasAddress:
			e.Server = h.server
			e.Cluster = h.Cluster.ID
		case hasAddress: // as with a forwarded port
			e.Server = e.Cluster
		}
	}
	return nil
}

// runner returns [Entry].Runner, which all entries of shared servers have in common.
func (h *History) runner() (id string) {
	if h.server == "" {
		return ""
	}
	for _, e := range h.entries {
		id = cmp.Or(id, e.Runner)
	}
	return cmp.Or(id, rand.Text())
}

// adopt makes a new entry that of an experiment which another copy of the project has begun, if the run asks for one.
func (h *History) adopt(run *Request) (isAdopted bool, _ error) {
	if !run.Resume || h.Current.Name != "" || run.FindShared == nil {
		return false, nil
	}
	name, terms, err := run.FindShared()
	isKnown := slices.ContainsFunc(h.entries, h.isNamed(name)) // its own entry, which notices more edits, did not match
	if name == "" || isKnown || err != nil {
		return false, err
	}
	h.Current.Name = name
	return true, h.Current.Update(&terms)
}

// Shared returns [api.ExperimentTerms].History: the entry without what holds only in this copy of the project.
func (e *Entry) Shared() string {
	shared := *e
	shared.setLocal(&Entry{})
	text, _ := json.Marshal(&shared) // the history's file has the same encoding
	return string(text)
}

// Update takes over what another copy of the project has stored on the server.
func (e *Entry) Update(terms *api.ExperimentTerms) error {
	var shared Entry
	if err := json.Unmarshal([]byte(terms.History), &shared); err != nil {
		return fmt.Errorf("read the terms of experiment %s: %w", e.Name, err)
	}
	if !sample.ValidName("run." + shared.Suffix) { // it becomes a part of paths
		return fmt.Errorf("the terms of experiment %s are damaged: pass --fresh", e.Name)
	}
	shared.setLocal(e)
	*e = shared
	return nil
}

// setLocal copies the fields that describe one copy of the project.
func (e *Entry) setLocal(from *Entry) {
	e.Name = from.Name
	e.Server = from.Server
	e.Cluster = from.Cluster
	e.Runner = from.Runner
	e.Files = from.Files
	e.Data = from.Data
	e.SkipsInstallations = from.SkipsInstallations
	e.Declared = from.Declared
	e.Store = from.Store
	e.DigestStore = from.DigestStore
	e.Outdated = from.Outdated
	e.Unread = from.Unread
	e.Corrects = from.Corrects
	e.CorrectedVersion = from.CorrectedVersion
}
