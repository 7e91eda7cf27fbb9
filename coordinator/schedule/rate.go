package schedule

import (
	"math"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// This file estimates how long work takes. A worker's expected time per sample is
//
//	estimate for (hardware type, rate key) × the worker's slowdown
//
// where a rate key names a generator and its settings. Both factors are moving averages of delivered units. A new
// leader has measured nothing, so it starts from the rates that joining workers report, and discards a report that the
// first measurement contradicts.
//
// A delivery updates the estimates of up to three keys:
//
//	track.rateKey          the generator with the settings of one component; sizes and times units
//	campaignState.rateKey  the generator with the campaign's settings; gives the campaign's relativeCost
//	the generator's name   the average over all settings

// rates holds throughput estimates, as time per sample, for each (hardware type, generator and settings).
type rates struct {
	learningRate float64
	byKey        map[string]map[string]*estimate // by rate key, then type
	loadTimes    map[string]*estimate            // by generator
	// largestUnit is the largest unit size seen per rate key.
	largestUnit map[string]int
	starts      map[string]*startEstimate // by rate key
}

// estimate is a moving average, in milliseconds, of the time per sample or the load time.
type estimate struct {
	millis float64 // 0 if unknown
	// measurements counts the measured values, and reported the workers' reports from an earlier leader's term.
	measurements, reported int
	// recent and start are set only if the generator may pay for a start in each unit; see start.go.
	recent recentUnits
	start  *startEstimate
}

// addReport adds a worker's self-reported value. Reports are ignored after the first measurement.
func (e *estimate) addReport(millis float64) {
	if e.measurements > 0 || millis <= 0 {
		return
	}
	e.reported++
	if e.reported == 1 {
		e.millis = millis
		return
	}
	e.millis *= math.Pow(millis/e.millis, 1/float64(e.reported)) // geometric mean: dampens a tenfold outlier
}

// refuted reports whether the first measurement contradicts the reported values.
func (e *estimate) refuted(measured float64) bool {
	return e.measurements == 0 && e.reported > 0 && contradicts(measured, e.millis)
}

// contradicts reports whether two times differ by more than outlierFactor, in either direction.
func contradicts(a, b float64) bool {
	return a > outlierFactor*b || b > outlierFactor*a
}

// fromMillis converts an estimate in milliseconds to a duration.
func fromMillis(millis float64) time.Duration {
	return time.Duration(millis * float64(time.Millisecond))
}

// weight returns the weight of a measurement, between 0 and 1. Small units, such as retries of a single sample, have
// more overhead per sample and weigh less.
func (r *rates) weight(key string, count int) float64 {
	if r.largestUnit == nil {
		r.largestUnit = make(map[string]int)
	}
	r.largestUnit[key] = max(r.largestUnit[key], count)
	return float64(count) / float64(r.largestUnit[key])
}

// outlierFactor caps a measurement at this multiple of the estimate, so that one straggler cannot dominate it.
const outlierFactor = 2.5

// maxUnitMillis is the longest time that a unit counts as taking, whatever its worker claims.
const maxUnitMillis = float64(24 * time.Hour / time.Millisecond)

// estimate returns the estimate for a hardware type and rate key, creating it if needed.
func (r *rates) estimate(hwType, key string) *estimate {
	byType := r.byKey[key]
	if byType == nil {
		if r.byKey == nil {
			r.byKey = make(map[string]map[string]*estimate)
		}
		byType = make(map[string]*estimate)
		r.byKey[key] = byType
	}

	if byType[hwType] == nil {
		byType[hwType] = new(estimate)
	}
	return byType[hwType]
}

// observe records that a unit of count samples took millis. The learning rate is divided by the number of workers that
// run the generator; otherwise the estimate would follow the last worker to report.
func (r *rates) observe(hwType, key string, count int, millis int64, workers int) {
	if millis <= 0 || count <= 0 {
		return
	}

	measured := math.Min(float64(millis), maxUnitMillis) / float64(count)
	e := r.estimate(hwType, key)
	weight := r.weight(key, count)
	e.measurements++
	if e.millis == 0 {
		e.millis = measured
		return
	}

	// The first measurements are averaged (1/n, at most the learning rate), until the divided learning rate is larger.
	// With a learning rate of 0.2 and one worker, every weight is 0.2. With 100 workers it is 0.2 at first,
	// and then falls as 1/n to 0.002.
	dividedRate := r.learningRate / float64(max(workers, 1))
	averagingRate := math.Min(r.learningRate, 1/float64(e.measurements))
	weight *= math.Max(dividedRate, averagingRate)
	e.millis += weight * (math.Min(measured, outlierFactor*e.millis) - e.millis)
}

// learn updates both factors of the estimate with a worker's time for count samples of a track, which is the schedule's
// record of one attempt at one component.
func (s *Schedule) learn(w *worker, t *track, count int, millis int64) {
	if millis <= 0 || count <= 0 {
		return
	}
	if w.startsEachUnit(t) {
		s.learnWithStart(w, t, count, millis)
		return
	}

	measured := float64(millis) / float64(count)
	s.verifyReported(w, t, measured)
	if typical, ok := s.rates.perSample(w.hwType, t.rateKey); ok {
		// Move the slowdown towards the measured ratio, which is taken to be at least 0.1. slowdownUnits counts the
		// units in that average. The first unit counts half: it may have been slow for another reason.
		w.slowdownUnits++
		weight := s.rates.weight(t.rateKey, count) * math.Max(s.options.Smoothing, 1/float64(w.slowdownUnits+1))
		w.slowdown += weight * (math.Max(0.1, measured/typical) - w.slowdown)
	}

	activeSlots := 0
	if assigned := w.assignments[t.gen.name]; assigned != nil {
		activeSlots = assigned.active
	}

	s.rates.observe(w.hwType, t.rateKey, count, millis, activeSlots)
	if t.campaign.rateKey != t.rateKey { // the campaign's components differ in their settings
		s.rates.observe(w.hwType, t.campaign.rateKey, count, millis, activeSlots)
	}
	if t.rateKey != t.gen.name { // for lookups without settings
		s.rates.observe(w.hwType, t.gen.name, count, millis, activeSlots)
	}
}

// loadReported imports the rates that a joining worker reports. A pace has the milliseconds per sample (Each) and to
// load the generator (Loading).
func (s *Schedule) loadReported(w *worker, paces loop.Paces) {
	for i := range paces {
		pace := &paces[i]
		if pace.Validate() != nil || !w.serves(pace.Generator) {
			continue
		}

		key := rateKey(pace.Generator, pace.Settings)
		s.rates.estimate(w.hwType, key).addReport(pace.Each())
		if key != pace.Generator {
			s.rates.estimate(w.hwType, pace.Generator).addReport(pace.Each())
		}
		s.rates.loadEstimate(pace.Generator).addReport(float64(pace.Loading))
		w.reported = append(w.reported, reported{key, pace.Each()})
	}
}

// reported is a worker's self-reported time per sample, in milliseconds.
type reported struct {
	rateKey   string
	perSample float64
}

// estimateSlowdown estimates the slowdown of a worker that has not delivered yet, by comparing its reported rates with
// the current estimates for its type. The slowdown is the geometric mean of the ratios.
func (s *Schedule) estimateSlowdown(w *worker) {
	sumOfLogs := 0.0
	for _, report := range w.reported {
		if typical, ok := s.rates.perSample(w.hwType, report.rateKey); ok {
			sumOfLogs += math.Log(report.perSample / typical)
		}
	}
	w.slowdown = math.Exp(sumOfLogs / float64(len(w.reported)))
}

// verifyReported discards reported rates that the first measurement contradicts. It may leave empty estimates,
// which the caller must fill at once: mean and predictor cannot handle them.
func (s *Schedule) verifyReported(w *worker, t *track, measured float64) {
	if expected, ok := s.perSample(w, t.rateKey); ok && len(w.reported) > 0 {
		// A confirmed report counts as one unit of evidence for the slowdown. A contradicted one resets it.
		w.slowdownUnits = 1
		if contradicts(measured, expected) {
			w.slowdown = 1
			w.slowdownUnits = 0
		}
	}

	w.reported = nil
	for _, key := range []string{t.rateKey, t.gen.name} {
		if e := s.rates.estimate(w.hwType, key); e.refuted(measured / w.slowdown) {
			*e = estimate{}
		}
	}
}

// perSample returns a worker's expected milliseconds per sample for a generator and settings.
func (s *Schedule) perSample(w *worker, key string) (float64, bool) {
	if w.cachedEstimate == nil || w.cachedKey != key {
		w.cachedKey = key
		w.cachedEstimate = s.rates.byKey[key][w.hwType]
		if w.cachedEstimate == nil {
			return 0, false
		}
	}
	return w.cachedEstimate.millis * w.slowdown, w.cachedEstimate.millis > 0
}

// rateKey returns the key of rate estimates: a generator plus a campaign's settings, since a final image may take a
// hundred times as long as a draft.
func rateKey(generator string, settings loop.Settings) string {
	if len(settings) == 0 {
		return generator
	}
	return generator + " " + settings.String()
}

// Slowdown returns a generator's time per sample with these settings relative to its average; 1 if unknown.
func (s *Schedule) Slowdown(generator string, settings loop.Settings) float64 {
	all, _ := s.rates.mean(generator)
	if withSettings, ok := s.rates.mean(rateKey(generator, settings)); ok && all > 0 {
		return withSettings / all
	}
	return 1
}

// loadMillis returns a worker's expected milliseconds to load a generator; 0 if it is already loaded.
func (s *Schedule) loadMillis(w *worker, g *generator) float64 {
	if w.hasLoaded(g) {
		return 0
	}
	return s.rates.loadMillis(g.name)
}

// Loaded records how long a worker took to load a generator.
func (s *Schedule) Loaded(generator string, millis int64) {
	if millis <= 0 {
		return
	}
	e := s.rates.loadEstimate(generator)
	measured := float64(millis)
	if e.millis == 0 || e.refuted(measured) {
		e.millis = measured
	}
	e.measurements++
	e.millis += s.options.Smoothing * (measured - e.millis)
}

// loadEstimate returns a generator's load time estimate, creating it if needed.
func (r *rates) loadEstimate(generator string) *estimate {
	if r.loadTimes == nil {
		r.loadTimes = make(map[string]*estimate)
	}
	if r.loadTimes[generator] == nil {
		r.loadTimes[generator] = new(estimate)
	}
	return r.loadTimes[generator]
}

// loadMillis returns a generator's load time in milliseconds; 0 if unknown.
func (r *rates) loadMillis(generator string) float64 {
	if e := r.loadTimes[generator]; e != nil {
		return e.millis
	}
	return 0
}

// perSample is the expected milliseconds per sample.
func (r *rates) perSample(hwType, key string) (float64, bool) {
	if e := r.byKey[key][hwType]; e != nil && e.millis > 0 {
		return e.millis, true
	}
	return 0, false
}

// slowest is the expected milliseconds per sample of the slowest type.
func (r *rates) slowest(key string) (millis float64, ok bool) {
	for _, e := range r.byKey[key] { // a maximum does not depend on the order
		millis = math.Max(millis, e.millis)
	}
	return millis, millis > 0
}

// mean is the expected milliseconds per sample over the types that have been seen.
func (r *rates) mean(key string) (float64, bool) {
	byType := r.byKey[key]
	if len(byType) == 0 {
		return 0, false
	}
	// Sum in name order, because floating-point addition is not associative.
	sum := lists.SumOf(lists.SortedKeys(byType), func(hwType string) float64 { return byType[hwType].millis })
	return sum / float64(len(byType)), true
}

// relativeCost returns the time per sample with a campaign's settings over the generator's average; 1 if unknown.
func (r *rates) relativeCost(c *campaignState) float64 {
	if withSettings, ok := r.mean(c.rateKey); ok {
		if average, ok := r.mean(c.gen.name); ok {
			return withSettings / average
		}
	}
	return 1
}

// predictor returns a function that predicts milliseconds per sample by hardware type and generator. Unmeasured pairs
// are imputed from a multiplicative model with one effect per type and one per generator:
//
//	log(milliseconds per sample) = effect of the generator + effect of the type
//
// An unknown generator gets the mean effect of the generators, and an unknown type the effect 0.
func (r *rates) predictor() func(hwType, generator string) float64 {
	generators := lists.SortedKeys(r.byKey)
	typeEffects := make(map[string]float64)
	generatorEffects := make(map[string]float64)
	for range 4 { // alternating least squares on the logarithms
		sums := make(map[string]float64)
		counts := make(map[string]float64)
		for _, g := range generators {
			sum := lists.SumOf(lists.SortedKeys(r.byKey[g]), func(hwType string) float64 {
				return math.Log(r.byKey[g][hwType].millis) - typeEffects[hwType]
			})
			generatorEffects[g] = sum / float64(len(r.byKey[g]))
			for hwType, e := range r.byKey[g] {
				sums[hwType] += math.Log(e.millis) - generatorEffects[g]
				counts[hwType]++
			}
		}

		for hwType, sum := range sums {
			typeEffects[hwType] = sum / counts[hwType]
		}
	}

	mean := lists.SumOf(generators, func(g string) float64 { return generatorEffects[g] / float64(len(generators)) })
	return func(hwType, generator string) float64 {
		if millis, ok := r.perSample(hwType, generator); ok {
			return millis
		}
		if len(generators) == 0 {
			return defaultPerSample
		}

		effect, ok := generatorEffects[generator]
		if !ok {
			effect = mean
		}
		return math.Exp(effect + typeEffects[hwType])
	}
}
