package evidence

import (
	"cmp"
	"math"
	"slices"

	"hone/loop/internal/display"
	"hone/loop/roundnote"
	"hone/loop/space"
	"hone/loop/statistics"
)

// Known is a missing-data diagnostic for one factor: the number of the newest model version's rows that have
// a value for the factor, and whether the other rows fail at a different rate. Slices on the factor contain
// only known rows, so if the rates differ, those slices do not represent deployment.
type Known struct {
	// From is the index of the objective in Evidence.Learned, and Factor that of the factor in the space.
	From   uint8
	Factor int
	// Rows counts all rows. Known counts the rows whose value is known, including rows where the factor is
	// known to be absent.
	Rows, Known int64
	// Rate is the failure rate, or the mean severity, of the known rows, and Unknown
	// that of the others. Both use importance weights, and are 0 without rows.
	Rate, Unknown float64
	// P is the two-sided p-value of the difference. It is 1 if there are too few known or unknown rows to
	// test.
	P float64
	// Differs reports that P is below 1 % after Bonferroni correction. Sentence then explains the difference
	// to the user.
	Differs  bool
	Sentence string
}

// minCompared is the minimum number of independent units on each side of a comparison. knownSignificance is
// the family-wise significance level.
const (
	minCompared       = 20
	knownSignificance = .01
)

// Known compares known with unknown rows for every objective and factor, in that order. It takes
// O(rows·factors) time.
//
// It uses a z-test on the difference of two proportions or means. The variance is cluster-robust (Liang and
// Zeger 1986): it sums over independent rows and over groups, so a clip for which a factor was not measured
// counts once.
func (e *Evidence) Known(s *space.Space) []Known {
	var results []Known
	numTests := 0
	for objective := range max(1, len(e.Learned)) {
		lines := e.newestLines(uint8(objective))
		if len(lines) == 0 {
			continue
		}

		var alwaysKnownResult *Known // computed for the first such factor, and copied for the others
		for f := range s.Factors {
			k := Known{From: uint8(objective), Factor: f, P: 1}
			alwaysKnown := !slices.Contains(e.Codes[f], space.Unknown)
			if alwaysKnown && alwaysKnownResult != nil {
				k = *alwaysKnownResult
				k.Factor = f
			} else if tested := e.compareKnown(lines, &k); tested {
				numTests++
			}

			if alwaysKnown {
				alwaysKnownResult = &k
			}
			results = append(results, k)
		}
	}

	// Apply the Bonferroni correction, now that the number of tests is known.
	for i := range results {
		k := &results[i]
		k.Differs = k.P*float64(max(1, numTests)) < knownSignificance
		if k.Differs {
			k.Sentence = roundnote.Sentence(KnownNote(e, s, k))
		}
	}
	return results
}

// newestLines lists an objective's lines of the newest version that has any, ordered by group.
func (e *Evidence) newestLines(objective uint8) []int {
	age := math.MaxInt
	for i := range e.Len() {
		if e.From[i] == objective {
			age = min(age, int(e.Age[i]))
		}
	}

	var lines []int
	for i := range e.Len() {
		if e.From[i] == objective && int(e.Age[i]) == age {
			lines = append(lines, i)
		}
	}
	slices.SortStableFunc(lines, func(a, b int) int { return cmp.Compare(e.Group[a], e.Group[b]) })
	return lines
}

// knownPart accumulates either the known or the unknown rows. units counts independent units: ungrouped rows
// and groups.
type knownPart struct {
	rows, units   int64
	weight, fails float64
	// lastGroup is the group of the part's latest line. Lines are ordered by group, so a change marks a new unit.
	lastGroup uint32
}

// compareKnown fills in the counts, rates and p-value of k for the factor k.Factor. It returns false, and leaves k.P
// unchanged, if there was too little to compare.
func (e *Evidence) compareKnown(lines []int, k *Known) bool {
	var known, unknown knownPart
	for _, i := range lines {
		part := &known
		if e.Codes[k.Factor][i] == space.Unknown {
			part = &unknown
		}

		rowWeight := float64(e.Weight[i]) / MicroUnits
		part.rows += e.Rows[i]
		part.weight += rowWeight * float64(e.Rows[i])
		part.fails += rowWeight * SeveritySum(e, i)

		switch group := e.Group[i]; {
		case group == 0:
			part.units += e.Rows[i]
		case group != part.lastGroup:
			part.lastGroup = group
			part.units++
		}
	}

	k.Rows = unknown.rows + known.rows
	k.Known = known.rows
	if known.weight > 0 {
		k.Rate = known.fails / known.weight
	}
	if unknown.weight > 0 {
		k.Unknown = unknown.fails / unknown.weight
	}
	if known.units < minCompared || unknown.units < minCompared {
		return false
	}

	variance := e.clusterVariance(lines, k.Factor, known, unknown)
	if variance > 0 {
		k.P = math.Erfc(math.Abs(k.Rate-k.Unknown) / math.Sqrt(2*variance)) // both tails of the normal distribution
	}
	return true
}

// clusterVariance returns the variance of the difference between the two parts' rates. That difference is a weighted
// sum over rows. Its variance is the sum of the squared residuals around the pooled rate, where the residuals of a
// group are added up before they are squared.
func (e *Evidence) clusterVariance(lines []int, factor int, known, unknown knownPart) float64 {
	pooledRate := (unknown.fails + known.fails) / (unknown.weight + known.weight)
	variance := 0.0
	groupResidual := 0.0
	for position, i := range lines {
		coefficient := float64(e.Weight[i]) / MicroUnits / known.weight
		if e.Codes[factor][i] == space.Unknown {
			coefficient = -float64(e.Weight[i]) / MicroUnits / unknown.weight
		}

		rows := float64(e.Rows[i])
		if e.Group[i] == 0 {
			// These rows are independent. Σ(error - rate)² is expanded, because a line stores only sums.
			variance += coefficient * coefficient * max(0,
				e.squaredSeveritySum(i)-2*pooledRate*SeveritySum(e, i)+rows*pooledRate*pooledRate)
			continue
		}

		groupResidual += coefficient * (SeveritySum(e, i) - rows*pooledRate)
		if position == len(lines)-1 || e.Group[lines[position+1]] != e.Group[i] {
			variance += groupResidual * groupResidual
			groupResidual = 0
		}
	}

	return variance
}

// SeveritySum returns the sum of a line's severities. A row's severity is its error: from 0 to 1 if the evidence is
// graded, and otherwise 1 for a failure.
func SeveritySum(e *Evidence, line int) float64 {
	if e.Graded() {
		return float64(e.Severity[line]) / MicroUnits
	}
	return float64(e.Failures[line])
}

// squaredSeveritySum returns the sum of the squares of a line's severities.
func (e *Evidence) squaredSeveritySum(line int) float64 {
	if e.Graded() {
		return float64(e.Squares[line]) / MicroUnits
	}
	return float64(e.Failures[line])
}

// KnownNote explains that slices on the factor omit rows with a different failure rate.
// The comparison reads "Of these 5% fail, of the others 20% fail" or, for a graded objective, "Of these it is 0.1 on
// average, of the others 0.4". The objective is named if it is graded, or one of several.
func KnownNote(e *Evidence, s *space.Space, k *Known) roundnote.Note {
	name := s.Factors[k.Factor].Name
	ofObjective := ""
	knownOutcome := display.Percent(k.Rate) + " fail"
	unknownOutcome := display.Percent(k.Unknown) + " fail"
	if len(e.Learned) > 0 {
		l := &e.Learned[k.From]
		if len(e.Learned) > 1 {
			ofObjective = " of " + l.Describe()
		}
		if l.Graded() {
			knownOutcome = "it is " + l.Measure(k.Rate) + " on average"
			unknownOutcome = l.Measure(k.Unknown)
			ofObjective = " of " + l.Describe()
		}
	}

	return roundnote.MissingValuesDiffer.With(
		name, display.Percent(statistics.Ratio(k.Known, k.Rows)), ofObjective, knownOutcome, unknownOutcome, name)
}
