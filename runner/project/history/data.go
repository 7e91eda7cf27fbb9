package history

import (
	"hone/runner/project"
)

// This file records and compares the digests of an entry's data.

// SetData records the result of [project.Sources.DataDigests].
func (e *Entry) SetData(digests map[string]string) {
	e.Data = digests
	e.SkipsInstallations = true
}

// firstEditedData names data that differ from the present ones, or returns "". mayReadInstallations allows the slow
// comparison by the rules of the release that wrote the entry.
func (e *Entry) firstEditedData(present map[string]string, sources *project.Sources, mayReadInstallations bool) string {
	changed := project.FirstEdited(e.Data, present)
	if changed == "" || e.SkipsInstallations {
		return changed
	}

	if mayReadInstallations {
		sources = sources.WithInstallations()
		changed = project.FirstEdited(e.Data, sources.DataDigests())
	}
	if changed != "" && e.Inputs != nil {
		changed = project.FirstEdited(e.Data, sources.FirstDataDigests())
	}
	return changed
}

// Abandon gives the saved entry the data with which the run began, unless it has later ones, and ends all saving. It may
// be called concurrently with any method. If it fails, the history is that of a killed run.
func (h *History) Abandon() {
	h.saving.Lock()
	defer h.saving.Unlock()
	h.isAbandoned = true

	var entries []Entry
	if h.savedData == nil || h.project.ReadState(File, &entries) != nil || len(entries) == 0 {
		return
	}
	if last := &entries[len(entries)-1]; last.Data == nil {
		last.SetData(h.savedData)
		_ = project.WriteState(File, entries)
	}
}
