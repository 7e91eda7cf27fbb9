package state

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"

	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// campaign is the stored state of a campaign: a request for samples, which are generated in rounds. Readers get a
// [Campaign] instead.
type campaign struct {
	// generation is for copy-on-write: see [State.mutableCampaign].
	generation uint64
	// original is the definition as created; spec is the current one, with all amendments applied.
	spec, original *loop.Campaign
	amendments     []Amendment
	// keyChanges are those of the amendments. The slice is replaced, never modified.
	keyChanges []KeyChange
	// expiredRounds is the last round whose samples have expired, or 0 (C50).
	expiredRounds int
	// gateChanges counts the amendments that changed the gates.
	gateChanges int
	// steered is the last pause, resume or close.
	steered Steered
	// streak counts the rejections before the first accepted sample.
	streak rejectionStreak
	// spaceVersion and policyVersion are the versions that the next round must be decided with.
	spaceVersion  int
	policyVersion int
	// document is the definition as the user wrote it.
	document  string
	createdAt int64
	from      *DatasetName // see CreateCampaign
	// fastFingerprints selects the version of the gate duplicates: see CreateCampaign.
	fastFingerprints bool
	rejectsCopies    bool // see CreateCampaign
	// lastRevoke is the catalogue sequence at which a committed sample was last taken back, or 0.
	lastRevoke     uint64
	deduplication  Deduplication
	duplicateIndex DuplicateIndex
	// visits are those of the jobs inside the latest round. The slice is replaced, never modified.
	visits []Visit
	// rounds has round n at index n-1.
	rounds []*round
	// proposals holds every proposal made; only the last can be pending.
	proposals []Proposal
	meters    meters
	review    reviewState
	// deleted is set for what remains of a deleted campaign (C35).
	deleted bool
}

// version starts at 1 and grows with each amendment. A round names the version that it was decided for (C15).
func (c *campaign) version() int { return 1 + len(c.amendments) }

func (s *State) createCampaign(c *CreateCampaign) Event {
	campaignName := c.Campaign.Name
	if r := checkCampaign(&c.Campaign); r != nil {
		return *r
	}

	content, err := encoding.Marshal(&c.Campaign)
	if err != nil {
		return *refused(Invalid, "", "the campaign cannot be encoded: %v", err)
	}

	old := s.campaigns[campaignName]
	if old != nil && old.deleted {
		return *refused(Conflict, "name", "campaign %q was deleted, and names are not used twice", campaignName).
			nameTaken()
	}
	if old != nil {
		// The command is a duplicate if it matches the original or the amended definition.
		isSame := bytes.Equal(must(encoding.Marshal(old.original)), content) ||
			bytes.Equal(must(encoding.Marshal(old.spec)), content)
		if !isSame || !reflect.DeepEqual(old.from, c.From) {
			return *refused(Conflict, "name", "there is another campaign %q", campaignName).nameTaken()
		}
		return CampaignCreated{
			Name:          campaignName,
			Version:       old.version(),
			SpaceVersion:  old.spaceVersion,
			PolicyVersion: old.policyVersion,
		}
	}

	if _, ok := s.Space(c.Campaign.Space, c.SpaceVersion); !ok || c.SpaceVersion == 0 {
		return *refused(NotFound, "space", "there is no version %d of space %q", c.SpaceVersion, c.Campaign.Space)
	}

	if r := s.checkDatasetNamesFree(campaignName); r != nil {
		return *r
	}

	// The policy comes last, so that the proposer can tell that only a built-in policy is missing.
	if len(c.Campaign.Make) > 0 { // the campaign lists its scenarios explicitly
		if c.Campaign.Policy != "" || c.PolicyVersion != 0 {
			return *refused(Invalid, "policy", "a campaign that makes what it lists has no policy")
		}
	} else if _, ok := s.Policy(c.Campaign.Policy, c.PolicyVersion); !ok || c.PolicyVersion == 0 {
		return *refused(NotFound, "policy", "there is no version %d of policy %q", c.PolicyVersion, c.Campaign.Policy)
	}

	s.beginWrite()
	s.claimLearningInputs(&c.Campaign)
	s.campaigns[campaignName] = &campaign{
		generation:    s.generation,
		spec:          &c.Campaign,
		original:      &c.Campaign,
		spaceVersion:  c.SpaceVersion,
		policyVersion: c.PolicyVersion,
		document:      c.Document,
		createdAt:     s.logTime,
		from:          c.From,

		fastFingerprints: c.FastFingerprints,
		rejectsCopies:    c.RejectsCopies,
	}
	s.migrateCampaign(campaignName)

	return CampaignCreated{
		Name:          campaignName,
		Version:       1,
		SpaceVersion:  c.SpaceVersion,
		PolicyVersion: c.PolicyVersion,
		Created:       true,
	}
}

// checkCampaign rejects a campaign whose name or sizes Apply cannot work with. The proposer has already validated the
// campaign against its space.
func checkCampaign(c *loop.Campaign) *Refused {
	switch {
	case !sample.ValidName(c.Name):
		return refuseName("name", c.Name)
	case c.Rounds < 1 || c.Rounds > space.MaxRounds:
		return refused(Invalid, "rounds", "%d rounds; 1 to %d are allowed", c.Rounds, space.MaxRounds)
	case c.UnitSize < 1 || c.UnitSize > sample.MaxUnit:
		return refused(Invalid, "unit_size", "%d samples per unit; 1 to %d are allowed", c.UnitSize, sample.MaxUnit)
	}
	return nil
}

// mutableCampaign returns the campaign for modification (copy-on-write), or nil.
func (s *State) mutableCampaign(name string) *campaign {
	s.beginWrite()
	c := s.campaigns[name]
	if c == nil || c.generation == s.generation {
		return c
	}

	clone := *c
	clone.generation = s.generation
	clone.rounds = slices.Clone(c.rounds)
	clone.amendments = slices.Clone(c.amendments)
	clone.proposals = slices.Clone(c.proposals)
	clone.meters.current = slices.Clone(c.meters.current)
	s.campaigns[name] = &clone
	return &clone
}

// round returns round n, or nil.
func (c *campaign) round(n int) *round {
	if n < 1 || n > len(c.rounds) {
		return nil
	}
	return c.rounds[n-1]
}

// anyComponent reports whether a component of any round matches.
func (c *campaign) anyComponent(match func(*component) bool) bool {
	return slices.ContainsFunc(c.rounds, func(r *round) bool { return slices.ContainsFunc(r.components, match) })
}

// requested returns the number of samples requested over all rounds, by domain. The third domain, probe, has none.
func (c *campaign) requested() [3]uint64 {
	return [3]uint64{sample.Train: c.spec.Samples, sample.Evaluation: uint64(c.spec.Rounds) * c.evaluationQuota()}
}

// evaluationQuota returns the number of evaluation samples per round.
func (c *campaign) evaluationQuota() uint64 {
	return c.spec.Evaluation.Samples()
}

// userRequested returns the size that a user last requested, ignoring Hone's own amendments.
func (c *campaign) userRequested() loop.Extent {
	if c.spec.SamplesPerRound > 0 {
		return loop.Extent{Samples: c.spec.Samples, Rounds: c.spec.Rounds}
	}

	extent := loop.Extent{Samples: c.original.Samples, Rounds: c.original.Rounds}
	for i := range c.amendments {
		if a := &c.amendments[i]; a.Author != SystemAuthor && a.Resizes() {
			extent = loop.Extent{Samples: a.Samples, Rounds: a.Rounds}
		}
	}
	return extent
}

// HasFixedEvaluation reports whether a campaign has a fixed evaluation set, which may not be published yet.
func (s *State) HasFixedEvaluation(campaign string) bool {
	c := s.campaigns[campaign]
	fixed := s.campaigns[loop.FixedCampaign(campaign)]
	return c != nil && c.spec.FixedEvaluation > 0 && fixed != nil && !fixed.deleted
}

// LearnFrom returns the model lines that a campaign learns from. The slice is shared and must not be modified.
func (s *State) LearnFrom(campaign string) []loop.LearnFrom {
	if c := s.campaigns[campaign]; c != nil && !c.deleted {
		return c.spec.LearnFrom
	}
	return nil
}

// Campaign returns the current state of a campaign.
func (s *State) Campaign(name string) (Campaign, bool) {
	c := s.campaigns[name]
	if c == nil || c.deleted {
		return Campaign{}, false
	}

	view := Campaign{
		Campaign:        c.spec,
		Version:         c.version(),
		DecisionVersion: c.decisiveVersion(),
		Deadline:        c.deadline(),
		GateChanges:     c.gateChanges,
		SpaceVersion:    c.spaceVersion,
		PolicyVersion:   c.policyVersion,
		Canary:          s.canary(c),
		Document:        c.document,
		At:              c.createdAt,
		From:            c.from,
		Round:           len(c.rounds),
		State:           c.state(),
		Steered:         c.steered,
		Amendments:      slices.Clone(c.amendments),
		Wanted:          c.userRequested(),
		WantedPerRound:  c.requestedPerRound(),
		Requested:       c.requested(),
		LastRevoke:      c.lastRevoke,
		Usage:           c.meters.usage,
		Spent:           c.meters.spent,
	}

	// Sum the counts of all components, and collect the reasons for their abandoned indices.
	for n, r := range c.rounds {
		for _, comp := range r.components {
			counts := comp.counts()
			view.Domains[comp.domain].add(counts)
			view.Total.add(counts)

			for _, group := range comp.reasons {
				view.Abandoned = append(view.Abandoned, Abandonment{
					Round:     n + 1,
					Domain:    comp.domain,
					Component: comp.number,
					Gate:      group.gate,
					Reason:    group.reason,
					Indices:   Indices{group.indices.clone()},
				})
			}
		}
	}

	// Closing cut the quotas. The rest of the request counts as given up.
	if view.State == Closed {
		for domain := range view.Requested {
			view.GivenUp[domain] = view.Requested[domain] - view.Domains[domain].Quota
			view.Requested[domain] = view.Domains[domain].Quota
		}
	}
	return view, true
}

// CampaignSpace returns the version of its space that a campaign follows.
func (s *State) CampaignSpace(c *Campaign) SpaceVersion {
	space, _ := s.Space(c.Campaign.Space, c.SpaceVersion)
	return space
}

// CampaignSpec returns the current definition of a campaign, even of a deleted one. It is shared and must not be
// modified.
func (s *State) CampaignSpec(name string) (*loop.Campaign, bool) {
	c := s.campaigns[name]
	if c == nil {
		return nil, false
	}
	return c.spec, true
}

// Campaigns returns all campaigns, sorted by name.
func (s *State) Campaigns() []Campaign {
	all := make([]Campaign, 0, len(s.campaigns))
	for _, name := range lists.SortedKeys(s.campaigns) {
		if view, ok := s.Campaign(name); ok {
			all = append(all, view)
		}
	}
	return all
}

// Uncommitted is a training index that has no sample. It stands for Weight indices of its component.
type Uncommitted struct {
	Name      loop.Name
	Weight    float64
	Abandoned bool
}

// Uncommitted returns a campaign's abandoned and pending training indices, in the order of their rounds. If there are
// more than limit of either kind, each component contributes its first ones, in proportion. These are representative,
// because every range of a component's indices is balanced in each factor.
//
// For example, with a limit of 10, components with 75 and 25 pending indices contribute 8 and 3 (7.5 and 2.5, rounded
// up), with the weights 75/8 and 25/3.
func (s *State) Uncommitted(campaign string, limit uint64) (all []Uncommitted) {
	view, ok := s.Campaign(campaign)
	if !ok {
		return nil
	}

	training := view.Domains[sample.Train]
	for n, r := range s.campaigns[campaign].rounds {
		for _, comp := range r.components {
			if comp.domain != sample.Train {
				continue
			}

			// take adds this component's share of the limit, count/total * min(limit, total), rounded up. count is the
			// component's number of abandoned or pending indices, and total the campaign's.
			take := func(indices *set, count, total uint64, abandoned bool) {
				divisor := max(total, 1)
				taken := (count*min(limit, total) + divisor - 1) / divisor
				from := uint64(0)
				for range taken {
					index, found := indices.next(from)
					if !found { // the indices from reserved on are pending, but in no set
						index = max(from, comp.reserved)
					}
					name := loop.Name{Domain: sample.Train, Round: n + 1, Component: comp.number, Index: index}
					all = append(all, Uncommitted{name, float64(count) / float64(taken), abandoned})
					from = index + 1
				}
			}

			pending := comp.quota - comp.committed.count - comp.abandoned.count
			take(&comp.abandoned, comp.abandoned.count, training.Abandoned, true /* abandoned */)
			take(&comp.open, pending, training.Pending, false /* abandoned */)
		}
	}

	return all
}

// FirstAttempts returns training samples of the latest maxRounds rounds of a campaign in which attempts were rejected,
// and whether the first attempt of each failed. Refunded attempts, such as a faulty worker's, do not count. Each round
// contributes about perRound samples: the first indices of its components, in proportion.
func (s *State) FirstAttempts(campaign string, maxRounds int, perRound uint64) (names []loop.Name, failed []bool) {
	c := s.campaigns[campaign]
	if c == nil {
		return nil, nil
	}

	for number := len(c.rounds); number > 0 && maxRounds > 0; number-- {
		training := lists.Filter(c.round(number).components, func(k *component) bool { return k.domain == sample.Train })
		if !slices.ContainsFunc(training, func(k *component) bool { return k.rejected > 0 }) {
			continue
		}
		maxRounds--

		total := lists.SumOf(training, func(k *component) uint64 { return k.quota })
		for _, k := range training {
			taken := (k.quota*min(perRound, total) + total - 1) / max(1, total) // rounded up
			for index := range taken {
				hasFailed := k.abandoned.contains(index) || k.attempt(index) > k.refunded.get(index)
				if hasFailed || k.committed.contains(index) {
					name := loop.Name{Domain: sample.Train, Round: number, Component: k.number, Index: index}
					names = append(names, name)
					failed = append(failed, hasFailed)
				}
			}
		}
	}
	return names, failed
}

// claimLearningInputs assigns to a new campaign's owner the model lines and evaluation sets that it learns from, unless
// they are in use. Otherwise another owner could create them, and decide the campaign's rounds.
func (s *State) claimLearningInputs(c *loop.Campaign) {
	claim := func(kind, name string) {
		if s.version >= Claiming && sample.ValidName(name) && !s.nameInUse(kind, name) {
			// The assignment is rejected, without effect, if the name has an owner already.
			s.assignOwner(&AssignOwner{Assignment: Assignment{Kind: kind, Name: name, Owner: c.Owner}})
		}
	}

	for _, from := range c.LearnFrom {
		claim(ModelKind, from.ModelLine)

		// An evaluation set that a campaign publishes needs no claim: its name is reserved for that campaign.
		set := humanize.Unversioned(from.EvalSet)
		if loop.EvaluatedCampaign(set) == "" && set != c.Name {
			claim(DatasetKind, set)
		}
	}
}

// CampaignLearningFrom returns the oldest campaign that learns from a model line, or "".
func (s *State) CampaignLearningFrom(line string) (first string) {
	for name, c := range s.campaigns {
		if c.entryFor(line) == nil {
			continue
		}

		// Ties go by name, so map order does not matter (I6).
		if first == "" || cmp.Or(cmp.Compare(c.createdAt, s.campaigns[first].createdAt), cmp.Compare(name, first)) < 0 {
			first = name
		}
	}
	return first
}

// ownDatasetNames returns the names of the datasets that a campaign publishes: NAME for training, NAME.eval,
// NAME.revised and NAME.eval.revised. In a revised set, replacements stand for withdrawn samples.
func ownDatasetNames(name string) []string {
	return []string{name, loop.EvaluationSet(name), RevisedSet(name), RevisedSet(loop.EvaluationSet(name))}
}

// checkDatasetNamesFree rejects a new campaign if the name of one of its datasets is reserved, in use, or was deleted.
func (s *State) checkDatasetNamesFree(campaign string) *Refused {
	names := ownDatasetNames(campaign)
	includeRevised := s.version >= Claiming
	if !includeRevised {
		names = names[:2] // NAME and NAME.eval
	}

	for _, name := range names {
		if other := s.reservingCampaign(name, includeRevised); other != "" {
			return refused(Conflict, "name", "its datasets would bear the same name as those of campaign %q", other).
				nameTaken()
		}
		if len(s.datasets[name]) > 0 {
			return refused(Conflict, "name", "there is a dataset %q already", name).nameTaken()
		}
		if s.LastVersion(name) > 0 {
			return refused(Conflict, "name", "dataset %q was deleted, and version numbers are not used twice", name).
				nameTaken()
		}
	}
	return nil
}

// CampaignPublishing returns the campaign for which a dataset's name is reserved, or "". A deleted campaign keeps its
// names.
func (s *State) CampaignPublishing(set string) string {
	return s.reservingCampaign(set, true /* revised */)
}

// reservingCampaign is CampaignPublishing. The names of revised sets were not reserved before encoding version
// Claiming, so includeRevised is false for older logs, and another dataset may still have such a name.
func (s *State) reservingCampaign(set string, includeRevised bool) string {
	// The set may be NAME or NAME.eval of a campaign NAME.
	for _, name := range [...]string{set, loop.EvaluatedCampaign(set)} {
		if s.campaigns[name] != nil {
			return name
		}
	}

	if !includeRevised {
		return ""
	}

	// Or it may be NAME.revised or NAME.eval.revised, unless another dataset took that name first.
	base := strings.TrimSuffix(set, revisedSuffix)
	versions := s.datasets[set]
	for _, name := range [...]string{base, loop.EvaluatedCampaign(base)} {
		taken := len(versions) > 0 && versions[0].Campaign != name
		if s.campaigns[name] != nil && !taken {
			return name
		}
	}
	return ""
}

// anotherName is the remedy for a name that is taken.
const anotherName = "choose another name"

// refuseLength rejects a field whose text is empty, or longer than limit.
func refuseLength(field, text string, limit int) *Refused {
	return refused(Invalid, field, "%d bytes; 1 to %d are allowed", len(text), limit)
}

// refuseTooLong rejects a field whose text is longer than limit.
func refuseTooLong(field, text string, limit int) *Refused {
	return refused(Invalid, field, "%d bytes; at most %d are allowed", len(text), limit)
}

// refuseName rejects a field whose text is not a valid name.
func refuseName(field, text string) *Refused {
	return refused(Invalid, field, "%q is not a name", text)
}

// staleCampaignVersion rejects a command that was made for another version of a campaign, its space or its policy.
func staleCampaignVersion(field string, expected, current int) *Refused {
	return refused(Stale, field, "version %d is not the campaign's, %d is", expected, current)
}
