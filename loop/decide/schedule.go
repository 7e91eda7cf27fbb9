package decide

import (
	"math"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// competenceStart is the initial competence of a competence-based curriculum (c0 in Platanios et al. 2019).
const competenceStart = .01

// scheduleFraction returns the fraction of the wanted shares that the curriculum schedule allows in this round.
func (d *decision) scheduleFraction() float64 {
	settings := &d.policy.Curriculum
	if settings.Rounds == 0 {
		return 1
	}

	elapsed := min(1, float64(d.budget.Number-1)/float64(settings.Rounds))
	switch settings.Schedule {
	case ScheduleLinear:
		return elapsed
	case ScheduleCompetence: // rises as a square root, from competenceStart to 1
		return math.Sqrt(elapsed*(1-competenceStart*competenceStart) + competenceStart*competenceStart)
	default:
		return 1
	}
}

// applySchedule scales boosts by scheduleFraction, and drops those that become too small.
func (d *decision) applySchedule(boosts []mixturePart) (kept []mixturePart) {
	fraction := d.scheduleFraction()
	for _, boost := range boosts {
		boost.share *= fraction
		if boost.share >= d.policy.Shares.Smallest {
			kept = append(kept, boost)
		}
	}

	if fraction < 1 {
		d.note(roundnote.ScheduleProgress, d.policy.Curriculum.Schedule, display.Percent(fraction))
	}
	return kept
}

// proposeCurriculum adds the policy's curriculum: a part that draws from the tilted base.
func (d *decision) proposeCurriculum(desired proposal) (proposal, error) {
	settings := &d.policy.Curriculum
	if settings.Schedule == ScheduleEasyToHard {
		return d.proposeEasyToHard()
	}
	objectives := lists.Filter(d.objectives(), d.hasMinimumRows)
	if len(objectives) == 0 {
		return desired, nil
	}

	// It gets a fraction of what the boosts leave.
	rest := 1.0
	for _, boost := range desired.boosts {
		rest -= boost.share
	}
	desired.curriculum = settings.Share * d.scheduleFraction() * rest

	// The curriculum's tilt is the mean of the objectives' tilts, weighted by their importance.
	desired.tilt = space.PerLevel[float64](d.space)
	importance := lists.SumOf(objectives, func(l *learningObjective) float64 { return l.definition.Importance })
	for _, objective := range objectives {
		for f, levels := range objective.tilt(d.space, settings.Schedule == ScheduleProgress) {
			for level, multiplier := range levels {
				desired.tilt[f][level] += multiplier * objective.definition.Importance / importance
			}
		}
	}
	return desired, nil
}

// An easy-to-hard order passes a level once the newest model has succeeded on passRate of at least passRows examples.
const (
	passRate = 0.6
	passRows = 10
)

// proposeEasyToHard limits each ordinal factor to its levels up to the first that the model has not passed. The limit
// also rises with the rounds, so that a level that cannot be learned does not hold back the others.
func (d *decision) proposeEasyToHard() (proposal, error) {
	e := d.evidence
	tilt := neutralTilt(d.space)
	var limits []string
	for f, factor := range d.space.Factors {
		if factor.Kind != space.Ordinal {
			continue
		}

		// Count the newest model version's results at each level.
		levels := len(factor.Levels)
		rows := make([]float64, levels)
		failures := make([]float64, levels)
		for i := range e.Len() {
			if code := e.Codes[f][i]; code.IsLevel() && e.Age[i] == 0 {
				rows[code] += float64(e.Rows[i])
				failures[code] += float64(e.Failures[i])
			}
		}

		// last is the hardest level that is admitted. It starts where the round number puts it, and moves up while the
		// model passes it.
		last := min(levels-1, (levels-1)*(d.budget.Number-1)/max(1, d.policy.Curriculum.Rounds))
		for level := range levels - 1 {
			passed := rows[level] >= passRows && failures[level] <= (1-passRate)*rows[level]
			if level <= last && passed {
				last = max(last, level+1)
			}
		}

		// Harder levels are almost never drawn.
		for level := last + 1; level < levels; level++ {
			tilt[f][level] = 1e-3
		}
		limits = append(limits, factor.Name+"="+factor.Levels[last].Name)
	}
	if limits == nil {
		return proposal{}, invalid.Errorf("curriculum.schedule",
			"easy-to-hard needs an ordinal factor, with its easiest level first")
	}

	d.note(roundnote.EasyToHardProgress, display.Join(limits))
	reason := untestedReason("Drawn where the easy-to-hard order allows.")
	return proposal{curriculum: 1, tilt: tilt, reason: reason}, nil
}

// tilt returns a multiplier on the base for each level of each factor. It is proportional to the level's
// failure rate or, if progress is set, to the absolute change in that rate since the previous version
// (learning progress). Multipliers are clamped between minLevelTilt and maxLevelTilt, and rates are smoothed
// with levelSmoothing pseudo-rows at the mean rate.
func (objective *learningObjective) tilt(s *space.Space, progress bool) [][]float64 {
	e := objective.evidence

	// A stratum is the lines of one model version, source and origin, and a discount is a weight for each stratum.
	// newest and before are discounts of 0 or 1, which select the newest version, and the one before it.
	newest := make([]float64, len(objective.discount))
	before := make([]float64, len(objective.discount))
	hasPrevious := false
	for i := range e.Len() {
		switch e.Age[i] {
		case 0:
			newest[objective.strata[i]] = 1
		case 1:
			before[objective.strata[i]] = 1
			hasPrevious = true
		}
	}

	tilt := neutralTilt(s)
	if progress && !hasPrevious {
		return tilt // no previous version to compare with
	}

	for f := range tilt {
		levels := len(tilt[f])

		// sums is a table with a row for each level, and a column for each stratum of the evidence.
		sums := make([]evidence.Stratum, levels*len(objective.discount))
		for i, code := range e.Codes[f] {
			if code.IsLevel() {
				weight, fails, squares := evidence.LineSums(e, i)
				sums[int(code)*len(objective.discount)+int(objective.strata[i])].Add(weight, fails, squares)
			}
		}

		// PoolStrata sums a level's strata under a discount, into n rows and k failures.
		smoothedRate := func(level int, discount []float64) float64 {
			n, k := evidence.PoolStrata(sums[level*len(objective.discount):(level+1)*len(objective.discount)], discount)
			return (k + levelSmoothing*objective.overallRate) / (n + levelSmoothing)
		}

		// A level's multiplier is its value divided by the mean value.
		value := lists.Tabulate(levels, func(level int) float64 {
			if progress {
				return math.Abs(smoothedRate(level, newest) - smoothedRate(level, before))
			}
			return smoothedRate(level, objective.discount)
		})
		mean := objective.overallRate
		if progress {
			mean = lists.SumOf(value, func(v float64) float64 { return v / float64(levels) })
		}

		for level := range value {
			if mean > 0 {
				tilt[f][level] = min(max(minLevelTilt, value[level]/mean), maxLevelTilt)
			}
		}
	}

	return tilt
}
