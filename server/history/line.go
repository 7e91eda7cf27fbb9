package history

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"

	"hone/coordinator/state"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/monitoring"
)

// Line is what the state has on a model line in one space. It stays valid after the state has changed.
type Line struct {
	Name string
	// Space is the newest version, which was stored at SpaceAt.
	Space   *loop.Space
	SpaceAt int64
	// Versions are the sealed versions, in the order of their first seals, except for early epochs. Open are the
	// others that have outcomes.
	Versions, Open []Version
	// Unsealed has the names of the recent versions in Open.
	Unsealed []string
	// Campaigns are those of the space that learn from the line, or have generated its training data.
	Campaigns []state.Campaign
	// Sequence is the catalogue's.
	Sequence uint64
}

// Version is a model version. At and Sequence are 0 while it is not sealed.
type Version struct {
	monitoring.Version
	// Sequence is that of its latest seal.
	Sequence uint64

	// rows counts its outcomes in the space. With lateSequence, it changes whenever they do.
	rows         int64
	lateSequence uint64
}

// Lines returns every model line in each of its spaces.
func Lines(s *state.State) (all []*Line) {
	campaigns := s.Campaigns()
	for _, line := range s.ModelLines() {
		all = append(all, inSpaces(s, campaigns, &line)...)
	}
	return all
}

// LinesNamed returns a model line in each of its spaces, sorted by their names.
func LinesNamed(s *state.State, name string) []*Line {
	line, exists := s.ModelLine(name)
	if !exists {
		return nil
	}
	return inSpaces(s, s.Campaigns(), &line)
}

func inSpaces(s *state.State, campaigns []state.Campaign, line *state.ModelLine) (all []*Line) {
	learners := lists.Filter(campaigns, func(c state.Campaign) bool { return LearnsFrom(&c, line.Line) })
	spaces := lists.Set(lists.Map(learners, func(c state.Campaign) string { return c.Campaign.Space }))
	for _, v := range slices.Concat(line.Sealed, line.Open) {
		for _, posted := range v.Posted {
			spaces[posted.Space] = true
		}
	}

	for _, name := range lists.SortedKeys(spaces) {
		space, exists := s.Space(name, 0)
		isInSpace := func(c state.Campaign) bool { return c.Campaign.Space == name }
		here := lists.Filter(learners, isInSpace)
		arms := lists.Count(here, func(c state.Campaign) bool { return s.IsArm(c.Campaign.Name) })
		if !exists || (arms > 0 && arms == len(here)) {
			continue
		}

		l := &Line{Name: line.Line, Space: space.Space, SpaceAt: space.At, Sequence: s.Sequence()}
		l.addVersions(s, line, lists.Filter(campaigns, isInSpace))
		all = append(all, l)
	}
	return all
}

// addVersions fills in the versions and campaigns. campaigns are all those of the space.
func (l *Line) addVersions(s *state.State, line *state.ModelLine, campaigns []state.Campaign) {
	isOfSpace := lists.Set(lists.Map(campaigns, func(c state.Campaign) string { return c.Campaign.Name }))
	hasTrained := map[string]bool{}
	for _, v := range slices.Concat(line.Sealed, line.Open) {
		rows, isHere := l.rowsOf(&v)
		next := Version{rows: rows, lateSequence: v.LateSequence}
		next.Name = v.Version
		for _, d := range v.TrainedOn { // a campaign's dataset has its name, and a version for each round
			if isOfSpace[d.Name] {
				next.Campaign = d.Name
				next.Round = d.Version
			}
		}

		switch {
		case !isHere || v.PlannedSeeds > 0 || s.IsArm(next.Campaign) || len(v.OutrankedBy) > 0:
			continue
		case v.Sealed:
			next.At = cmp.Or(v.FirstSealedAt, v.At)
			next.Sequence = v.Sequence
			l.Versions = append(l.Versions, next)
		case rows > 0:
			l.Open = append(l.Open, next)
		}
		hasTrained[next.Campaign] = true
	}
	slices.SortStableFunc(l.Versions, func(a, b Version) int { return cmp.Compare(a.At, b.At) })

	for _, v := range s.LatestVersions(l.Name, monitoring.RecentVersions) {
		if rows, _ := l.rowsOf(&v); rows > 0 && !v.Sealed {
			l.Unsealed = append(l.Unsealed, v.Version)
		}
	}
	l.Campaigns = lists.Filter(campaigns, func(c state.Campaign) bool {
		return hasTrained[c.Campaign.Name] || (LearnsFrom(&c, l.Name) && !s.IsArm(c.Campaign.Name))
	})
}

// rowsOf returns a version's outcomes in the line's space. isHere is false if it has posted only to other spaces.
func (l *Line) rowsOf(v *state.ModelVersion) (rows int64, isHere bool) {
	if len(v.Posted) == 0 { // it has no rows yet, or they are from before the state counted them by space
		return int64(v.Rows), true
	}
	for _, p := range v.Posted {
		isHere = isHere || p.Space == l.Space.Name
		if p.Space == l.Space.Name && !p.Scores {
			rows += p.Rows
		}
	}
	return rows, isHere
}

// LearnsFrom reports whether a campaign learns from a model line.
func LearnsFrom(c *state.Campaign, line string) bool {
	return slices.ContainsFunc(c.Campaign.LearnFrom, func(e loop.LearnFrom) bool { return e.ModelLine == line })
}

// Revision changes whenever the line's series may.
func (l *Line) Revision() string {
	h := fnv.New64a()
	for _, v := range slices.Concat(l.Versions, l.Open) {
		fmt.Fprintln(h, v)
	}
	return fmt.Sprint(l.Space.Version, h.Sum64())
}

// LastChange returns the sequence of the line's latest outcomes.
func (l *Line) LastChange() (sequence uint64) {
	for _, v := range slices.Concat(l.Versions, l.Open) {
		sequence = max(sequence, cmp.Or(v.lateSequence, v.Sequence))
	}
	return sequence
}
