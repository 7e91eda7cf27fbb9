package leader

import (
	"cmp"
	"fmt"
	"slices"

	"hone/coordinator/state"
	"hone/internal/evalset"
	"hone/internal/lists"
	"hone/loop"
)

// Models says which versions of its model lines a campaign learns from. A line is a model that a user trains
// repeatedly, and a version is sealed once all its outcomes are posted. Several campaigns may train one line, and each
// learns from its own versions only: see loop.JudgedModel. The state cannot tell which these are, so the caller looks
// them up. The zero value takes all sealed versions.
type Models struct {
	// Campaign is the campaign whose rounds order the versions.
	Campaign string
	// Known is false if no lookup was made; then all versions count.
	Known bool
	// EvalSets are the evaluation sets that count, by LINE@VERSION. A version without an
	// entry does not count.
	EvalSets map[string][]string
	// SealedCounts is the number of sealed versions of each line at the time of the lookup.
	SealedCounts map[string]int
	// Deletions is the number of deletions at the time of the lookup.
	Deletions int
	// LateSequence is the last change to late results at the time of the lookup.
	LateSequence uint64
	// Results has, by line, the evaluation sets of [Models.VersionsForLateResults].
	Results map[string][]evalset.Results
}

// Sealed returns the versions of a line that count, oldest first.
func (m *Models) Sealed(s *state.State, line string) []state.ModelVersion {
	return lists.Map(m.ordered(s, line), func(v orderedVersion) state.ModelVersion { return *v.ModelVersion })
}

// orderedVersion is a sealed version with its place in a campaign.
type orderedVersion struct {
	*state.ModelVersion
	// round is the latest round that it was trained on or, without a record, that any version sealed before it was.
	round int
	// isLate is set if a version that was trained on the same or a later round was sealed before it.
	isLate bool
}

// ordered returns the versions of a line that count, by the round that they were trained on, and then by sealing.
func (m *Models) ordered(s *state.State, line string) []orderedVersion {
	sealed := m.inSealingOrder(s, line)
	versions := make([]orderedVersion, 0, len(sealed))
	latestRound := 0
	for i := range sealed {
		recorded := s.TrainedRounds(&sealed[i])[m.Campaign]
		round := cmp.Or(recorded, latestRound)
		isRepeat := recorded > 0 && recorded == latestRound
		isLate := round < latestRound || isRepeat
		versions = append(versions, orderedVersion{ModelVersion: &sealed[i], round: round, isLate: isLate})
		latestRound = max(latestRound, round)
	}

	slices.SortStableFunc(versions, func(a, b orderedVersion) int { return a.round - b.round })
	return versions
}

// inSealingOrder leaves out the versions of other campaigns, outranked trials, and versions that have nothing to teach.
func (m *Models) inSealingOrder(s *state.State, line string) []state.ModelVersion {
	all, _ := s.ModelLine(line)
	if !m.Known {
		return all.Sealed
	}
	needsResults := s.NeedsResults(m.Campaign)
	return slices.DeleteFunc(all.Sealed, func(v state.ModelVersion) bool {
		return !m.has(line, v.Version) || v.OutrankedBy[m.Campaign] != "" || (needsResults && v.IsEmpty())
	})
}

// has reports whether a sealed version belongs to the campaign.
func (m *Models) has(line, version string) bool {
	_, isListed := m.EvalSets[line+"@"+version]
	return isListed || !m.Known
}

// lacksVersions reports whether a version was sealed since the lookup. It may be the best trial of the round.
func (m *Models) lacksVersions(s *state.State) bool {
	return m.Known && slices.ContainsFunc(s.LearnFrom(m.Campaign), func(from loop.LearnFrom) bool {
		line, _ := s.ModelLine(from.ModelLine)
		return len(line.Sealed) > m.SealedCounts[from.ModelLine]
	})
}

// EvalSetsFor returns the evaluation sets whose outcomes count for an entry of learn_from; an empty name means any set.
func (m *Models) EvalSetsFor(from *loop.LearnFrom, version string) []string {
	sets := m.EvalSets[from.ModelLine+"@"+version]
	// sets is nil if no lookup lists the version, and empty if a lookup found that none of its sets counts.
	switch {
	case from.EvalSet != "" || sets == nil:
		return []string{from.EvalSet}
	case len(sets) == 0:
		return []string{loop.NoEvalSet}
	}
	return sets
}

// NewestVersionHint returns a hint for a user waiting for a model if the newest version of a line is empty, or belongs
// to another campaign or space. Otherwise it returns "".
func (m *Models) NewestVersionHint(s *state.State, lines []string) string {
	for _, name := range lines {
		all, _ := s.ModelLine(name)
		n := len(all.Sealed)

		// The lookup says nothing about a version that was sealed after it.
		if m.Known && n > 0 && n <= m.SealedCounts[name] {
			newest := name + "@" + all.Sealed[n-1].Version
			if all.Sealed[n-1].IsEmpty() && s.NeedsResults(m.Campaign) {
				return "; " + newest + " has no outcomes (to go on without any: hone model choose " + newest + ")"
			}
			if _, counts := m.EvalSets[newest]; !counts {
				return "; " + newest +
					" is in another space, or is another campaign's, by the evaluation set that it was evaluated on, or by its name"
			}
		}
	}
	return ""
}

// OlderDataHint returns a hint for a user waiting for a model if a version was sealed since the round was published,
// but was trained on an earlier one, and otherwise "".
func (m *Models) OlderDataHint(s *state.State, lines []string, round int) string {
	published, _ := s.Dataset(m.Campaign, round)
	for _, line := range lines {
		sealed := m.inSealingOrder(s, line)
		if len(sealed) == 0 {
			continue
		}

		last := &sealed[len(sealed)-1]
		if last.At > published.At && m.isTrainedBefore(s, last, round) {
			return fmt.Sprintf("; %s@%s was trained on the data of an earlier round", line, last.Version)
		}
	}
	return ""
}

// isTrainedBefore reports whether a version is recorded to be trained only on rounds before the given one.
func (m *Models) isTrainedBefore(s *state.State, v *state.ModelVersion, round int) bool {
	trained, isRecorded := s.TrainedRounds(v)[m.Campaign]
	return isRecorded && trained < round
}

// Unsealed returns the model lines that a campaign waits for before it decides its next round (C8): those with no
// version sealed since the latest round was published.
//
// Neither sealing nor publishing changes the catalogue, so sequences alone cannot order the two. If outcomes were
// posted after the publication, the version has a later sequence; otherwise only its time is later. In either case it
// must differ from the newest version from which the latest round was decided. A version that was trained on an
// earlier round opens none.
func Unsealed(s *state.State, campaign *state.Campaign, round *state.Round, models *Models) (lines []string) {
	if campaign.Campaign.Advance == loop.AdvancePublished {
		return nil
	}

	publishedSequence := uint64(0)
	publishedAt := int64(0)
	for _, set := range DatasetsOf(campaign.Campaign.Name) {
		if d, ok := s.Dataset(set.Name, campaign.Round); ok {
			publishedSequence = max(publishedSequence, d.Sequence)
			publishedAt = max(publishedAt, d.At)
		}
	}

	// used has, by line, the newest version from which the latest round was decided.
	used := make(map[string]string)
	for _, m := range round.Decided.Models {
		if m.Age == 0 && m.Late == 0 { // the newest of its line
			used[m.ModelLine] = m.Version
		}
	}

	for _, source := range campaign.Campaign.LearnFrom {
		sealed := models.Sealed(s, source.ModelLine)
		if n := len(sealed); n > 0 {
			newest := &sealed[n-1]
			laterBySequence := newest.Sequence > publishedSequence && newest.At >= publishedAt
			laterByTime := newest.Sequence == publishedSequence && newest.At > publishedAt
			usedVersion, wasUsed := used[source.ModelLine]
			isUnused := !wasUsed || newest.Version != usedVersion
			isOutdated := models.isTrainedBefore(s, newest, campaign.Round)
			if (laterBySequence || laterByTime) && isUnused && !isOutdated {
				continue
			}
		}

		lines = lists.AppendUnique(lines, source.ModelLine)
	}

	return lines
}
