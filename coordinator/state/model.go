package state

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A model line is a model that a user trains repeatedly, and a version is one result of that training. Users post a
// version's outcomes (its results on examples) and sample scores as rows. The rows are in the lake, and the state only
// counts them. Sealing closes its scores and evaluation sets, after which rounds can be decided from it (C8). Outcomes
// on further sets are late results.

// modelLine holds the versions of a model line in order of first appearance.
type modelLine struct {
	generation uint64 // for copy-on-write: see mutableLine
	versions   []ModelVersion
	// sealed are positions in versions, in the order of sealing.
	sealed []int
	// positions maps a version to its position. It is derived, and a snapshot encodes only versions and sealed. So all
	// generations can share it.
	positions map[string]int
}

// mutableLine returns a model line for modification (copy-on-write), creating it if necessary.
func (s *State) mutableLine(name string) *modelLine {
	s.beginWrite()
	l := s.models[name]
	switch {
	case l == nil:
		l = &modelLine{generation: s.generation, positions: map[string]int{}}
	case l.generation != s.generation:
		l = &modelLine{
			generation: s.generation,
			versions:   slices.Clone(l.versions),
			sealed:     slices.Clone(l.sealed),
			positions:  l.positions,
		}
	default:
		return l
	}

	s.models[name] = l
	return l
}

// mutableVersion returns a model version for modification, creating it if necessary.
func (s *State) mutableVersion(line, version string) *ModelVersion {
	l := s.mutableLine(line)
	i, ok := l.positions[version]
	if !ok {
		i = len(l.versions)
		l.versions = append(l.versions, ModelVersion{Version: version})
		l.positions[version] = i
	}
	return &l.versions[i]
}

// countRows adds to the outcomes or scores that a model version has in a space. rows is negative to remove some.
func (s *State) countRows(m ModelName, space string, scores bool, rows int64) {
	v := s.mutableVersion(m.Line, m.Version)
	*v.count(scores) += uint64(rows) // a negative number wraps around, and so subtracts
	if s.version < TracingSpaces {   // older encoding versions have no counts by space
		return
	}

	// Count the rows by space too. A snapshot or a reader may share the slice.
	v.Posted = slices.Clone(v.Posted)
	i := slices.IndexFunc(v.Posted, func(p SpaceRows) bool { return p.Space == space && p.Scores == scores })
	if i < 0 {
		i = len(v.Posted)
		v.Posted = append(v.Posted, SpaceRows{Space: space, Scores: scores})
	}
	// Rows from before TracingSpaces were never counted here, so removing them would make the count negative.
	v.Posted[i].Rows = max(0, v.Posted[i].Rows+rows)
}

// countLateRows notes a change of a version's rows, if it is sealed.
func (s *State) countLateRows(m ModelName, rows int64, sequence uint64) {
	if v := s.mutableVersion(m.Line, m.Version); v.Sealed {
		v.LateRows += uint64(rows)
		v.LateSequence = sequence
	}
}

// hideVersions replaces a model line with a copy that has nothing of the hidden spaces. s is the partial state that
// [State.VisibleTo] is building (C39).
func (s *State) hideVersions(name string) {
	whole := s.models[name]
	n := len(whole.versions)
	line := &modelLine{versions: make([]ModelVersion, 0, n), positions: make(map[string]int, n)}
	for _, v := range whole.versions {
		if s.trimVersion(&v) {
			line.positions[v.Version] = len(line.versions)
			line.versions = append(line.versions, v)
		} else {
			s.hidden[resource{ModelKind, ModelName{name, v.Version}.String()}] = true
		}
	}

	// The remaining versions have new positions.
	for _, i := range whole.sealed {
		if position, ok := line.positions[whole.versions[i].Version]; ok {
			line.sealed = append(line.sealed, position)
		}
	}

	s.models[name] = line
	if len(line.versions) == 0 {
		delete(s.models, name)
	}
}

// trimVersion removes the rows and datasets of hidden spaces from a copy of a model version. It returns false if the
// version concerns only such spaces.
func (s *State) trimVersion(v *ModelVersion) bool {
	concernsNoSpace := len(v.Posted)+len(v.TrainedOn) == 0 && v.Training == nil
	hiddenRows := func(p SpaceRows) bool { return s.Hides(SpaceKind, p.Space) }

	// The partial state already lacks the datasets and deletions of hidden spaces. So a dataset version that it has
	// neither as present nor as deleted is a hidden one.
	hiddenDataset := func(d DatasetName) bool {
		_, exists := s.Dataset(d.Name, d.Version)
		return !exists && s.DeletionOf(d.Name, d.Version) == nil
	}

	for _, p := range v.Posted {
		if hiddenRows(p) {
			*v.count(p.Scores) -= uint64(p.Rows)
			v.Overlapping = nil // the sets may be those of the hidden space
		}
	}
	v.Posted = slices.DeleteFunc(slices.Clone(v.Posted), hiddenRows)
	v.TrainedOn = slices.DeleteFunc(slices.Clone(v.TrainedOn), hiddenDataset)
	v.Partial = slices.DeleteFunc(slices.Clone(v.Partial), func(p PartialSet) bool {
		name, number, _ := strings.Cut(p.EvalSet, "@") // a partly evaluated set, as NAME@VERSION
		version, _ := strconv.Atoi(number)
		return hiddenDataset(DatasetName{name, version})
	})

	// A training's parameters belong to all its spaces.
	if t := v.Training; t != nil && (s.hidesAny(t.Spaces) || slices.ContainsFunc(t.Datasets, hiddenDataset)) {
		v.Training = nil
	}
	v.OutrankedBy = maps.Clone(v.OutrankedBy)
	maps.DeleteFunc(v.OutrankedBy, func(campaign, _ string) bool { return s.Hides(CampaignKind, campaign) })

	concernsVisibleSpace := len(v.Posted)+len(v.TrainedOn) > 0 || v.Training != nil
	hasRowsLeft := v.Rows+v.Scores > 0 // includes rows from before TracingSpaces, whose space is unknown
	return concernsNoSpace || concernsVisibleSpace || hasRowsLeft
}

// sealModel seals a model version if its row count is what the caller expects. The sealing order defines the age of
// versions (C8).
func (s *State) sealModel(c *SealModel) Event {
	if r := checkModelVersion(c.Line, c.Version); r != nil {
		return *r
	}

	v, _ := s.Model(c.Line, c.Version) // a version without posts has no rows
	if v.Rows != c.Rows {
		problem := "%d rows, but %d were posted for %s@%s"
		if v.Sealed {
			problem = "%d rows, but %d were posted for %s@%s before it was sealed"
		}
		remedy := "post what is missing, or seal with the number that was accepted"
		if v.Training != nil && v.Training.HasEpochs {
			remedy += "; of the rows with an epoch, only those of the final epoch count"
		}
		return *refused(Conflict, "rows", problem, c.Rows, v.Rows, c.Line, c.Version).remedy(remedy)
	}

	if v.Sealed {
		return ModelSealed{
			Line:      c.Line,
			Version:   c.Version,
			Rows:      v.Rows,
			Sequence:  v.Sequence,
			Duplicate: true,
		}
	}

	mutable := s.mutableVersion(c.Line, c.Version)
	for _, r := range c.Rankings {
		s.rank(r.Campaign, c.Line, r.Loser, r.Winner)
	}
	if mutable.Training != nil {
		training := *mutable.Training
		training.DerivedRows = c.DerivedRows
		mutable.Training = &training
	}
	s.listTrials(c.Line, mutable)
	mutable.Sealed = true
	mutable.At = s.logTime
	mutable.Sequence = s.Sequence()
	mutable.Partial = c.Partial
	mutable.LateSequence = 0

	// The progress of a distributed job matters only until sealing: see finishRank.
	mutable.Job = ""
	mutable.Ranks = 0
	mutable.Finished = nil
	line := s.models[c.Line]
	line.sealed = append(line.sealed, line.positions[c.Version])
	return ModelSealed{Line: c.Line, Version: c.Version, Rows: mutable.Rows, Sequence: mutable.Sequence}
}

// maxTrainedOn bounds how many dataset versions a model version is trained on.
const maxTrainedOn = 1024

// noteTraining records dataset versions that a model version was trained on. The record is permanent, whatever happens
// to the datasets, and does not advance any campaign.
func (s *State) noteTraining(c *NoteTraining) Event {
	if r := checkModelVersion(c.Line, c.Version); r != nil {
		return *r
	}

	if len(c.Datasets) == 0 {
		return *refused(Invalid, "datasets", "there is none")
	}

	for i, d := range c.Datasets {
		if _, ok := s.Dataset(d.Name, d.Version); !ok || d.Version < 1 { // 0 would select the latest
			return *refused(NotFound, element("datasets", i), "there is no dataset %s", d)
		}
	}

	v, _ := s.Model(c.Line, c.Version)
	all := slices.Concat(v.TrainedOn, c.Datasets)
	slices.SortFunc(all, compareDatasets)
	all = slices.Compact(all)
	overlapping := slices.Compact(slices.Sorted(slices.Values(slices.Concat(v.Overlapping, c.Overlapping))))
	plannedSeeds := cmp.Or(v.PlannedSeeds, c.PlannedSeeds)

	addsNames := len(all) > len(v.TrainedOn) || len(overlapping) > len(v.Overlapping)
	if !addsNames && plannedSeeds == v.PlannedSeeds {
		return TrainingNoted{Duplicate: true}
	}
	if max(len(all), len(overlapping)) > maxTrainedOn {
		return *refused(Invalid, "datasets", "%d of %s@%s; at most %d are allowed",
			max(len(all), len(overlapping)), c.Line, c.Version, maxTrainedOn)
	}

	mutable := s.mutableVersion(c.Line, c.Version)
	mutable.TrainedOn = all
	mutable.PlannedSeeds = plannedSeeds
	mutable.Overlapping = overlapping
	if mutable.Sealed {
		s.listTrials(c.Line, mutable)
	}
	return TrainingNoted{}
}

// TrainedRounds returns, by campaign, the latest round whose samples a model version is recorded to be trained on. It
// ignores datasets that were published after the version was sealed.
func (s *State) TrainedRounds(v *ModelVersion) map[string]int {
	rounds := map[string]int{}
	add := func(campaign string, round int) {
		if campaign != "" {
			rounds[campaign] = max(rounds[campaign], round)
		}
	}

	for _, name := range v.TrainedOn {
		d, exists := s.Dataset(name.Name, name.Version)
		if !exists || (v.Sealed && d.At > v.At) {
			continue
		}
		if d.Name == d.Campaign { // the version's own round may have added no sample
			add(d.Campaign, d.Version)
		}
		add(d.Campaign, lastRound(d.Selection))
		for _, source := range d.Sources {
			add(source.Campaign, lastRound(source.Selection))
		}
	}
	return rounds
}

// Model returns a version of a model line.
func (s *State) Model(line, version string) (ModelVersion, bool) {
	l := s.models[line]
	if l == nil {
		return ModelVersion{}, false
	}
	i, ok := l.positions[version]
	if !ok {
		return ModelVersion{}, false
	}
	return l.versions[i], true
}

// ModelLine returns a model line with its versions.
func (s *State) ModelLine(name string) (ModelLine, bool) {
	l := s.models[name]
	if l == nil {
		return ModelLine{}, false
	}

	view := ModelLine{Line: name}
	view.Sealed = slices.Grow(view.Sealed, len(l.sealed))
	for _, i := range l.sealed {
		view.Sealed = append(view.Sealed, l.versions[i])
	}

	for _, v := range l.versions {
		if !v.Sealed {
			view.Open = append(view.Open, v)
		}
	}
	return view, true
}

// LatestVersions returns the n versions of a model line that appeared last, sealed or not, oldest first.
func (s *State) LatestVersions(line string, n int) []ModelVersion {
	l := s.models[line]
	if l == nil {
		return nil
	}
	return slices.Clone(l.versions[max(0, len(l.versions)-n):])
}

// ModelLines returns all model lines, sorted by name.
func (s *State) ModelLines() []ModelLine {
	all := make([]ModelLine, 0, len(s.models))
	for _, name := range lists.SortedKeys(s.models) {
		view, _ := s.ModelLine(name)
		all = append(all, view)
	}
	return all
}

// Limits on the ranks and the name of a distributed job.
const (
	maxRanks = 1 << 16
	maxJob   = 256
)

// voidOutcomes removes rows that are not sealed from a version's count and all views (C22). The proposer has inspected
// the rows; the state knows only their number. A retry finds them void and changes nothing.
func (s *State) voidOutcomes(c *VoidOutcomes) Event {
	v, ok := s.Model(c.Line, c.Version)
	if !ok {
		return *refused(NotFound, "model", "nothing was posted for %s@%s", c.Line, c.Version)
	}

	// For each part, find the listed rows that are not void yet.
	toVoid := make([][]uint32, len(c.Parts))
	total := uint64(0)
	for i := range c.Parts {
		repeated := &c.Parts[i]
		field := element("parts", i)
		if i > 0 && repeated.Reference <= c.Parts[i-1].Reference {
			return *refused(Invalid, field, "references ascend")
		}

		change, ok := s.findChange(repeated.Reference)
		if !ok || partOf(change) == nil || partOf(change).Kind != modelParts(c.Scores) {
			return *refused(Stale, field, "change %d did not add %s", repeated.Reference, modelParts(c.Scores))
		}

		void := s.void[repeated.Reference]
		for row := range repeated.Rows.All() {
			if row >= uint64(partOf(change).Object.Rows) {
				return *refused(Invalid, field, "the part has no row %d", row)
			}
			if void == nil || !void.Contains(uint32(row)) {
				toVoid[i] = append(toVoid[i], uint32(row))
			}
		}
		total += uint64(len(toVoid[i]))
	}

	posted := *v.count(c.Scores)
	switch {
	case total == 0:
		return OutcomesVoided{Rows: posted, Duplicate: true}
	case v.Sealed && !c.Late:
		return *refused(Conflict, "model", "%s@%s is sealed", c.Line, c.Version)
	case total > posted:
		return *refused(Invalid, "parts", "%d rows, but %s@%s has %d", total, c.Line, c.Version, posted)
	}

	for i, rows := range toVoid {
		if len(rows) > 0 {
			change, _ := s.findChange(c.Parts[i].Reference)
			s.countRows(ModelName{c.Line, c.Version}, partOf(change).Space, c.Scores, -int64(len(rows)))
			s.addChange(loop.Change{Void: &loop.Void{Reference: c.Parts[i].Reference, Rows: rows}})
			s.countLateRows(ModelName{c.Line, c.Version}, -int64(len(rows)), s.Sequence())
		}
	}
	return OutcomesVoided{Rows: posted - total}
}

// finishRank records that a rank (one process of a distributed job) has posted all its outcomes, replacing any earlier
// record for that rank.
func (s *State) finishRank(c *FinishRank) Event {
	if r := checkModelVersion(c.Line, c.Version); r != nil {
		return *r
	}

	switch {
	case len(c.Job) > maxJob:
		return *refuseTooLong("job", c.Job, maxJob)
	case c.Ranks < 1 || c.Ranks > maxRanks:
		return *refused(Invalid, "ranks", "%d; 1 to %d are allowed", c.Ranks, maxRanks)
	case c.Rank < 0 || c.Rank >= c.Ranks:
		return *refused(Invalid, "rank", "there is no rank %d of %d", c.Rank, c.Ranks).
			remedy("ranks are numbered from 0")
	}

	if v, _ := s.Model(c.Line, c.Version); v.Sealed {
		return *refused(Conflict, "model", "%s@%s is sealed", c.Line, c.Version)
	}

	// Another job means that the training was restarted, so the ranks that finished earlier do not count.
	v := s.mutableVersion(c.Line, c.Version)
	if v.Job != c.Job || v.Ranks != c.Ranks {
		v.Job = c.Job
		v.Ranks = c.Ranks
		v.Finished = nil
	}

	finished := slices.DeleteFunc(slices.Clone(v.Finished), func(r Rank) bool { return r.Number == c.Rank })
	at, _ := slices.BinarySearchFunc(finished, c.Rank, func(r Rank, number int) int { return r.Number - number })
	v.Finished = slices.Insert(finished, at, Rank{c.Rank, c.Rows})
	return RankFinished{Finished: v.Finished}
}

// checkModelVersion rejects a model whose line or version is malformed.
func checkModelVersion(line, version string) *Refused {
	if !sample.ValidName(line) {
		return refuseName("model", line)
	}
	if version == "" || len(version) > maxVersionLength {
		return refuseLength("version", version, maxVersionLength)
	}
	return nil
}
