package history

import (
	"cmp"
	"maps"

	"hone/loop/arms"
	"hone/runner/project"
)

// This file lets a project correct how its results are read, without repeating the trainings. The corrected project is
// a new experiment, because other results may steer to other samples. It takes over each training whose samples it has.

// takeOver lets an entry use the trainings of another, and those that the other could use.
func (e *Entry) takeOver(other *Entry) {
	if e.Corrects == nil {
		e.Corrects = map[string]string{}
	}
	maps.Copy(e.Corrects, other.Corrects)
	e.Corrects[other.Name] = other.Suffix
	delete(e.Corrects, e.Name)
	e.SharedCheckpoint = cmp.Or(e.SharedCheckpoint, other.SharedCheckpoint)
}

// isCorrectedBy reports whether the entry has results that could not be read, and the sources would train as it did.
func (e *Entry) isCorrectedBy(sources *project.Sources) bool {
	mayBeTakenOver := e.Unread != nil && !e.EditedMidway && !e.HasOutdatedTerms()
	return mayBeTakenOver && sources.Under(e.Terms).TrainsAlike(e.Files, e.Unread)
}

// CorrectedCampaigns returns [project.Job].Corrects for an arm and a seed.
func (e *Entry) CorrectedCampaigns(arm string, seed int) map[string]string {
	campaigns := map[string]string{}
	for name, suffix := range e.Corrects {
		if campaign := arms.Campaign(name, arm, seed); project.Exists(project.ResultsDir(campaign)) {
			campaigns[campaign] = suffix
		}
	}
	return campaigns
}

// EndCorrections makes later edits train again.
func (h *History) EndCorrections() {
	for i := range h.entries {
		if h.entries[i].Server == h.server {
			h.entries[i].Unread = nil
		}
	}
	h.Current.Unread = nil
}
