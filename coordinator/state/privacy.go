package state

import (
	"cmp"
	"maps"
	"slices"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// Privacy (C39): a space can be private to its owner, and so are the resources that depend on it. [State.VisibleTo]
// returns a partial state, a shallow copy without what a reader may not see, on which the usual getters work.

// The kinds of resource that can be private (C39). BudgetKind is an owner's budget, which has the owner's name.
const (
	SpaceKind    = "space"
	CampaignKind = "campaign"
	DatasetKind  = "dataset"
	PolicyKind   = "policy"
	ModelKind    = "model"
	BudgetKind   = "budget"
)

// private is the value of Space.Visibility that hides a space.
const private = "private"

// PrivateTo returns the owner to whom a resource is private, or "" if it is public or never existed (C39).
//
// A space is private by its document, or by real data. A camera's space is private if its base is,
// whatever its own document says.
// A campaign or dataset is private if its space is. Policies, model lines and budgets are in no space: they are private
// if their owner has a private space, unless a campaign that others may see depends on them.
func (s *State) PrivateTo(kind, name string) string { return s.privateTo(kind, name, s.spacesUsing) }

// privateTo is PrivateTo with a replacement for [State.spacesUsing].
func (s *State) privateTo(kind, name string, spacesUsing func(resource) []string) string {
	switch kind {
	case SpaceKind:
		owner := cmp.Or(s.declaredPrivateTo(name), s.privateByRealData(name))
		if base := s.BaseOf(name); owner == "" && base != "" {
			owner = s.PrivateTo(SpaceKind, base)
		}
		if owner != "" {
			return cmp.Or(s.SpaceOwner(name), owner)
		}
	case CampaignKind:
		if c := s.campaigns[name]; c != nil {
			return s.PrivateTo(SpaceKind, c.spec.Space)
		}
	case DatasetKind:
		for _, v := range s.datasets[name] {
			if owner := s.PrivateTo(SpaceKind, s.SpaceOf(v)); owner != "" {
				return owner
			}
		}
		if s.datasets[name] == nil {
			return s.formerDatasetPrivateTo(name)
		}
	case PolicyKind:
		if v, ok := versionAt(s.policies[name], 0); ok {
			owner := s.ifHasPrivateSpace(cmp.Or(v.Policy.Owner, s.AssignedOwner(kind, name)))
			return s.unlessShared(owner, spacesUsing(resource{kind, name}))
		}
	case ModelKind:
		return s.modelPrivateTo(name, spacesUsing)
	case BudgetKind:
		return s.ifHasPrivateSpace(name)
	}

	return ""
}

// formerDatasetPrivateTo is PrivateTo for the name of a dataset without versions. The name stays private after an
// expiry, and while it has a label queue. A user's deletion of a dataset without a queue frees it.
func (s *State) formerDatasetPrivateTo(name string) string {
	last := s.DeletionOf(name, 0)
	if last == nil {
		return ""
	}

	assigned := s.AssignedOwner(DatasetKind, name)
	isKept := last.Author == SystemAuthor || s.QueueSpace(name) != ""
	for _, space := range last.Spaces {
		owner := s.PrivateTo(SpaceKind, space)
		isReassigned := assigned != "" && assigned != owner
		if owner != "" && isKept && !isReassigned {
			return owner
		}
	}
	return ""
}

// declaredPrivateTo returns the owner to whom a space's own document makes it private, or "".
func (s *State) declaredPrivateTo(name string) string {
	if v, ok := s.Space(name, 0); ok && v.Space.Visibility == private {
		return v.Space.Owner
	}
	return ""
}

// ifHasPrivateSpace returns owner, or "" if no space is private to that owner.
func (s *State) ifHasPrivateSpace(owner string) string {
	for space := range s.spaces {
		if s.PrivateTo(SpaceKind, space) == owner {
			return owner
		}
	}
	return ""
}

// modelPrivateTo is privateTo for a model line. A line without an owner, such as one that an operator's jobs post to,
// is private if all campaigns that use it are private to one owner.
func (s *State) modelPrivateTo(line string, spacesUsing func(resource) []string) string {
	owner := s.AssignedOwner(ModelKind, line)
	if owner != "" && s.ifHasPrivateSpace(owner) == "" {
		return ""
	}

	spaces := spacesUsing(resource{ModelKind, line})
	if owner == "" && len(spaces) > 0 {
		owner = s.PrivateTo(SpaceKind, spaces[0]) // any will do: unless all agree, the line is shared
	}
	return s.unlessShared(owner, spaces)
}

// unlessShared returns owner, or "" if one of the spaces is not private to that owner.
func (s *State) unlessShared(owner string, spaces []string) string {
	if slices.ContainsFunc(spaces, func(space string) bool { return s.PrivateTo(SpaceKind, space) != owner }) {
		return ""
	}
	return owner
}

// spacesUsing returns the spaces of the campaigns that use a policy or a model line.
func (s *State) spacesUsing(used resource) (spaces []string) {
	s.eachUse(func(r resource, space string) {
		if r == used {
			spaces = append(spaces, space)
		}
	})
	return spaces
}

// eachUse visits the policy and the model lines of every campaign, with the campaign's space.
func (s *State) eachUse(visit func(used resource, space string)) {
	for _, c := range s.campaigns {
		visit(resource{PolicyKind, c.spec.Policy}, c.spec.Space)
		for _, from := range c.spec.LearnFrom {
			visit(resource{ModelKind, from.ModelLine}, c.spec.Space)
		}
	}
}

// SpaceOf returns the space of a dataset version's samples.
func (s *State) SpaceOf(v *DatasetVersion) string {
	if v.Import != nil {
		return v.Import.Space
	}
	if len(v.Sources) > 0 { // all are of one space, and none can be deleted
		from, _ := s.Dataset(v.Sources[0].Dataset, v.Sources[0].Version)
		return s.SpaceOf(&from)
	}
	if c := s.campaigns[v.Campaign]; c != nil {
		return c.spec.Space
	}
	return ""
}

// VisibleTo returns the state without the resources that a reader may not see, or s itself if there are none. canSee
// reports whether the reader may see an owner's private resources.
//
// The result shares its data with s, and is valid only while s does not change. It is for describing resources to the
// reader: totals, admission and the leader's methods need the whole state.
func (s *State) VisibleTo(canSee func(owner string) bool) *State {
	hidden := map[resource]bool{}
	spacesUsing := map[resource][]string{} // an index, since a search for each model line would take quadratic time

	// hide reports whether the reader may not see a resource, and records that in hidden.
	hide := func(kind, name string) bool {
		owner := s.privateTo(kind, name, func(r resource) []string { return spacesUsing[r] })
		if owner == "" || canSee(owner) {
			return false
		}
		hidden[resource{kind, name}] = true
		hidden[resource{BudgetKind, owner}] = true
		return true
	}

	// Everything private depends on a private space. If the reader sees all spaces, no copy is needed.
	for name := range s.spaces {
		hide(SpaceKind, name)
	}
	if len(hidden) == 0 {
		return s
	}

	s.eachUse(func(r resource, space string) { spacesUsing[r] = append(spacesUsing[r], space) })

	visible := *s
	visible.hidden = hidden
	visible.whole = s
	visible.spaces = withoutHidden(s.spaces, SpaceKind, hide)
	visible.classes = withoutHidden(s.classes, SpaceKind, hide)
	visible.labelling = withoutHidden(s.labelling, SpaceKind, hide)
	visible.campaigns = withoutHidden(s.campaigns, CampaignKind, hide)
	visible.experiments = maps.Clone(s.experiments)
	maps.DeleteFunc(visible.experiments, func(_ string, e *Experiment) bool { return visible.Hides(SpaceKind, e.Space) })
	visible.code = lists.Filter(s.code, func(c Code) bool { return !visible.Hides(SpaceKind, c.Space) })
	visible.datasets = withoutHidden(s.datasets, DatasetKind, hide)
	visible.policies = withoutHidden(s.policies, PolicyKind, hide)
	visible.models = withoutHidden(s.models, ModelKind, hide)
	visible.loops = lists.Filter(s.loops, func(l Loop) bool { return !visible.Hides(SpaceKind, l.Name) })
	visible.alerts = slices.DeleteFunc(slices.Clone(s.alerts), visible.hidesAlert)
	visible.budgeting.budgets = withoutHidden(s.budgeting.budgets, BudgetKind, hide)
	visible.budgeting.ledger = maps.Clone(s.budgeting.ledger)
	maps.DeleteFunc(visible.budgeting.ledger, func(key ChargeKey, _ Spent) bool {
		return visible.Hides(CampaignKind, key.Campaign)
	})

	s.hideDeletionsAndVersions(&visible)
	return &visible
}

// hideDeletionsAndVersions completes visible, the partial state of s: it leaves out the deletions and model versions
// that would reveal a hidden resource. The order of its three steps matters.
func (s *State) hideDeletionsAndVersions(visible *State) {
	// First, keep only the deletions of visible spaces. For each dataset that a hidden one removed, note when: the name
	// stays hidden in the audit log until then, although a public dataset may have taken it since.
	visible.retention.deletions = nil
	visible.auditLog.privateDeletedAt = map[resource]int64{}
	for _, d := range s.retention.deletions {
		if !visible.hidesAny(d.Spaces) && !visible.hidesAny(s.spacesOf(&d)) {
			visible.retention.deletions = append(visible.retention.deletions, d)
		} else if d.Kind != DeleteSamples { // erasing samples leaves their datasets in place
			for _, deleted := range d.Datasets {
				visible.auditLog.privateDeletedAt[resource{DatasetKind, deleted.Name}] = d.At
			}
		}
	}

	// A model version shows a deleted training dataset only if its deletion is visible.
	for name := range visible.models {
		visible.hideVersions(name)
	}

	// Last, remove the deletions that name a model version which is now hidden.
	visible.retention.deletions = slices.DeleteFunc(visible.retention.deletions, func(d Deletion) bool {
		return slices.ContainsFunc(d.Models, visible.hidesVersion)
	})
}

// withoutHidden returns a copy of a map of resources of one kind, without the hidden ones.
func withoutHidden[T any](named map[string]T, kind string, hidden func(kind, name string) bool) map[string]T {
	kept := maps.Clone(named)
	maps.DeleteFunc(kept, func(name string, _ T) bool { return hidden(kind, name) })
	return kept
}

// Partial reports whether s is a result of [State.VisibleTo] that lacks some space.
func (s *State) Partial() bool { return s.hidden != nil }

// Hides reports whether [State.VisibleTo] has left out a resource. That is all that a reader can learn of it.
func (s *State) Hides(kind, name string) bool { return s.hidden[resource{kind, name}] }

func (s *State) hidesAny(spaces []string) bool {
	return slices.ContainsFunc(spaces, func(name string) bool { return s.Hides(SpaceKind, name) })
}

func (s *State) hidesVersion(m ModelName) bool {
	return s.Hides(ModelKind, m.Line) || s.Hides(ModelKind, m.String())
}

// Has reports whether a space, campaign, dataset, policy or model line exists. It is false for a budget.
func (s *State) Has(kind, name string) bool {
	switch kind {
	case SpaceKind:
		return s.spaces[name] != nil
	case CampaignKind:
		return s.campaigns[name] != nil
	case DatasetKind:
		return s.datasets[name] != nil
	case PolicyKind:
		return s.policies[name] != nil
	case ModelKind:
		return s.models[name] != nil
	}
	return false
}

// spacesOf returns the spaces of the resources that a deletion names, as far as they still exist.
func (s *State) spacesOf(d *Deletion) (spaces []string) {
	c := s.campaigns[d.Name]
	if c != nil && (d.Kind == DeleteCampaign || d.Kind == DeleteRejected) {
		spaces = append(spaces, c.spec.Space)
	}
	if d.Kind == DeleteRows { // such a deletion has its space's name
		spaces = append(spaces, d.Name)
	}

	for _, name := range d.Datasets {
		if v, ok := s.Dataset(name.Name, name.Version); ok {
			spaces = append(spaces, s.SpaceOf(&v))
		}
	}
	return spaces
}

// affectedSpaces returns the spaces from which a deletion is about to remove something, sorted.
func (s *State) affectedSpaces(c *Delete, d *Deletion) []string {
	spaces := s.spacesOf(d)
	for i := range c.Rows {
		change, _ := s.findChange(c.Rows[i].Reference)
		spaces = append(spaces, partOf(change).Space)
	}
	// If an erasure has no name, dataset or row that tells its space, the samples may be of any.
	if d.Kind == DeleteSamples && d.Name == "" && len(spaces) == 0 {
		spaces = slices.Collect(maps.Keys(s.spaces))
	}
	// Older encoding versions record only the private spaces, and replicas must agree.
	if s.version < TracingSpaces {
		spaces = slices.DeleteFunc(spaces, func(name string) bool { return s.PrivateTo(SpaceKind, name) == "" })
	}

	slices.Sort(spaces)
	return append([]string(nil), slices.Compact(spaces)...) // nil if empty, as after a restore
}

// checkVisibility rejects the next version of a space if it would publish the space by omission, or hide another
// owner's unfinished campaign from that owner.
func (s *State) checkVisibility(next *loop.Space) *Refused {
	previousOwner := s.declaredPrivateTo(next.Name)
	if previousOwner != "" && next.Visibility == "" {
		return refused(Conflict, "visibility", "space %q is private, but the document does not say so", next.Name).
			remedy("add visibility: private, or visibility: public to let every token read it")
	}
	if next.Visibility != private || previousOwner == next.Owner {
		return nil
	}

	if name := s.foreignCampaign(next.Name, next.Owner); name != "" {
		return refused(Conflict, "visibility",
			"campaign %q of %s uses the space, and would be hidden from its owner", name, s.campaigns[name].spec.Owner).
			remedy("wait until it is done, or have it closed")
	}
	return nil
}

// foreignCampaign returns an unfinished campaign of a space that belongs to another owner, or "".
func (s *State) foreignCampaign(space, owner string) string {
	for _, name := range lists.SortedKeys(s.campaigns) {
		c := s.campaigns[name]
		usesCamera := s.version >= CameraPrivacy && s.BaseOf(c.spec.Space) == space
		usesSpace := c.spec.Space == space || usesCamera
		if usesSpace && c.spec.Owner != "" && c.spec.Owner != owner && !c.finished() {
			return name
		}
	}
	return ""
}

// SharesData reports whether the campaigns of a space may use a dataset version. A space with a fitted camera shares
// the data of the space that it extends, if the same callers see both (C39).
func (s *State) SharesData(name string, v *DatasetVersion) bool {
	home := s.SpaceOf(v)
	isExtension := space.IsCameraSpace(name, home) && s.PrivateTo(SpaceKind, home) == s.PrivateTo(SpaceKind, name)
	return home == name || isExtension
}
