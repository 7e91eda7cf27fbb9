package monitoring

import (
	"math"
	"slices"

	"hone/internal/lists"
)

const (
	// usualNights is the number of nights that give the usual failure rate, and recentNights the number that must show
	// the minimum effect.
	usualNights  = 28
	recentNights = 3
	// allowance is subtracted from each night's surprise before it is added to a cumulative sum (Page 1954). A pool of
	// several nights swings less, and is judged less often, so it has half of that.
	allowance = 1.
	// Until the swings of a failure rate have been measured, they are taken to be assumedSwing of it. That assumption
	// weighs as much as assumedNights.
	assumedSwing  = .15
	assumedNights = 3
	// The swings are also measured over swingNights, once there are minSwingNights. One night counts as at most
	// maxSwing standard deviations, so that a real rise does not hide the next.
	swingNights    = 56
	minSwingNights = 14
	maxSwing       = 3
	// A model has improved if its failures fall to improvedRatio of the usual ones, with a cumulative sum above
	// improvedSum. Earlier nights then no longer count as usual.
	improvedRatio = .6
	improvedSum   = 6
)

// thresholds are what a rise must exceed: in its cumulative sum, and as a multiple of the expected failures.
type thresholds struct{ sum, ratio float64 }

// There are many levels, so each needs stronger evidence.
var (
	overallThresholds = thresholds{sum: 4, ratio: 1.3}
	levelThresholds   = thresholds{sum: 6, ratio: 2}
)

// Excess compares outcomes with the earlier ones of the same level.
type Excess struct {
	Level
	Count
	// Usual is the number of failures that the rows would have had at the earlier rate. Expected also allows for their
	// mixture.
	Usual, Expected float64
}

// Ratio returns the failures over the expected ones.
func (e Excess) Ratio() float64 { return (e.Failures + .5) / (e.Expected + .5) }

// Surprise returns the size of the excess in standard deviations, if all rows were independent.
func (e Excess) Surprise() float64 { return surprise(e.Failures, e.Expected) }

// judged is the result of one pool in one level.
type judged struct {
	Excess
	pool int
	// variance is that of its surprise, as the earlier nights show. learningVariance leaves out the large swings of a
	// model that is still learning.
	variance, learningVariance float64
}

func total(nights []judged) (sum Excess) {
	for _, n := range nights {
		sum.Level = n.Level
		sum.Count = sum.Plus(n.Count)
		sum.Usual += n.Usual
		sum.Expected += n.Expected
	}
	return sum
}

func lastOf[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

// cumulativeSum adds up the surprises beyond the allowance. nights counts those since it was last 0.
type cumulativeSum struct {
	value  float64
	nights int
}

func (s *cumulativeSum) add(excess float64) {
	s.value += excess
	s.nights++
	if s.value <= 0 {
		*s = cumulativeSum{}
	}
}

// track follows the failure rate of one level, or of all examples.
type track struct {
	thresholds
	level  Level
	factor int // -1 for all examples

	// usual has the nights outside episodes since the last improvement, and high those of the open episode.
	usual, high []judged
	rise, fall  cumulativeSum
	// squares has the squared surprise of each night, except late in an episode.
	squares []float64
	// isNew is set for a level that appeared later than its factor. Its first usual night has the factor's failure
	// rate.
	isNew bool
}

// judge compares a pool's outcomes in the level with the usual nights, and records their swing.
func (k *track) judge(m *mixture, t int, count Count) judged {
	night := judged{Excess{k.level, count, count.Failures, count.Failures}, t, 1, 1}
	baseline := k.usual[:len(k.usual)-min(k.rise.nights, recentNights, len(k.usual))]
	baseline = lastOf(baseline, usualNights)
	if len(baseline) == 0 {
		return night
	}

	// An exposure is a number of rows, weighted by their hardness. One failure at the overall rate steadies a level
	// with few rows.
	exposure := func(n judged) float64 { return n.Rows * m.hardness(n.pool, k.factor) }
	past := total(baseline)
	pastExposure := lists.SumOf(baseline, exposure)
	rate := (past.Failures + 1) / (pastExposure + min(1/m.rate, pastExposure))
	night.Usual = count.Rows * past.Rate()
	night.Expected = min(count.Rows, exposure(night)*rate)

	// A variance is never below that of sampling. The usual rate is uncertain too.
	sampling := max(1, m.pools[t].DesignEffect)
	prior := sampling + assumedSwing*assumedSwing*night.Expected
	squares := lists.SumOf(baseline, func(n judged) float64 {
		return math.Pow(surprise(n.Failures, exposure(n)*rate), 2)
	})
	variance := max(sampling, (squares+assumedNights*prior)/float64(len(baseline)-1+assumedNights))
	uncertainty := 1 + exposure(night)/pastExposure
	night.variance = variance * uncertainty
	night.learningVariance = prior * uncertainty

	// The usual nights lack the largest swings, which became episodes.
	if recent := lastOf(k.squares, swingNights); len(recent) >= minSwingNights {
		night.variance = max(night.variance, lists.Sum(recent)/float64(len(recent)))
		night.learningVariance = night.variance
	}
	if len(k.high) < 2*recentNights {
		k.squares = append(k.squares, min(math.Pow(night.Surprise(), 2), maxSwing*maxSwing*night.variance))
	}
	return night
}

// addUsual takes a night outside an episode, and reports whether the failures have risen.
func (k *track) addUsual(night judged, p *pool) bool {
	allowed := allowance
	if p.last-p.first+1 >= recentNights {
		allowed /= 2
	}
	k.usual = append(k.usual, night)
	k.rise.add(night.Surprise()/math.Sqrt(night.variance) - allowed)
	k.fall.add(-night.Surprise()/math.Sqrt(night.learningVariance) - allowed)

	lower := lastOf(k.usual, min(k.fall.nights, recentNights))
	if sum := total(lower); k.fall.value > improvedSum && len(lower) > 1 && sum.Failures < improvedRatio*sum.Expected {
		k.restartFrom(lower)
		if len(k.squares) < minSwingNights {
			k.squares = nil
		}
		return false
	}

	// An easier mixture lowers the expectation, but the model must also fail more than it used to.
	recent := total(lastOf(k.usual, min(k.rise.nights, recentNights)))
	return k.rise.value > k.sum && recent.Failures > k.ratio*recent.Expected && recent.Failures > recent.Usual
}

// begin moves the nights of the rise from the usual ones into an episode.
func (k *track) begin() {
	first := max(1, len(k.usual)-k.rise.nights)

	// An ordinary swing just before a rise is part of its sum, but not of the episode.
	strongest := slices.Max(lists.Map(k.usual[first:], judged.Surprise))
	for k.usual[first].Surprise() < min(strongest, strongest/2) {
		first++
	}
	k.high = append([]judged(nil), k.usual[first:]...)
	k.restartFrom(k.usual[:first])
}

// since returns the track's outcomes from a pool on.
func (k *track) since(pool int) Excess {
	isRecent := func(n judged) bool { return n.pool >= pool && n.Level == k.level } // an assumed night has no level
	return total(lists.Filter(slices.Concat(lastOf(k.usual, maxEpisode), k.high), isRecent))
}

func (k *track) restartFrom(usual []judged) {
	k.usual = usual
	k.rise = cumulativeSum{}
	k.fall = cumulativeSum{}
}

// clearSurprise is a difference that no swing explains.
const clearSurprise = 3

// recoveredNights returns the number of the episode's last nights that show a recovery, or 0. Fewer than recentNights
// suffice if they are clearly below the nights before them.
func (k *track) recoveredNights() int {
	for n := 1; n <= recentNights && n < len(k.high); n++ {
		latest := total(lastOf(k.high, n))
		before := total(k.high[:len(k.high)-n])
		isUsual := latest.Failures <= latest.Expected*(1+k.ratio)/2 || latest.Surprise() < 1
		unchanged := latest.Expected * before.Failures / before.Expected
		drop := -surprise(latest.Failures, unchanged)
		if isUsual && (drop > clearSurprise || (n == recentNights && drop > clearSurprise/2.)) {
			return n
		}
	}
	return 0
}

// hasWorsened reports whether the episode's last night is far worse again than its earlier ones.
func (k *track) hasWorsened() bool {
	latest := k.high[len(k.high)-1]
	before := total(lastOf(k.high[:len(k.high)-1], recentNights))
	unchanged := latest.Expected * before.Failures / before.Expected
	return latest.Failures > 2*unchanged && surprise(latest.Failures, unchanged) > 2*clearSurprise
}
