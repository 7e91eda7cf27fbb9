package schedule

import (
	"maps"
	"math"
	"slices"
	"time"

	"hone/internal/lists"
	"hone/loop"
)

// rates holds throughput estimates, as time per sample, for each (hardware type, generator and settings).
type rates struct {
	learning float64
	of       map[string]map[string]*estimate // by generator, then type
	load     map[string]*estimate            // by generator
	// largest is the largest unit size seen per generator.
	largest map[string]int
}

// estimate is a moving average, in milliseconds, of the time per sample or the load time.
type estimate struct {
	millis float64 // 0 if unknown
	// seen counts measurements, and reported the workers' reports from an earlier leader's term.
	seen, reported int
}

// addReport adds a worker's self-reported value. Reports are ignored after the first measurement.
func (e *estimate) addReport(millis float64) {
	if e.seen > 0 || millis <= 0 {
		return
	}
	if e.reported++; e.reported == 1 {
		e.millis = millis
		return
	}
	e.millis *= math.Pow(millis/e.millis, 1/float64(e.reported)) // geometric mean: dampens a tenfold outlier
}

// refuted reports whether the first measurement contradicts the reported values.
func (e *estimate) refuted(seen float64) bool {
	return e.seen == 0 && e.reported > 0 && (seen > outlierFactor*e.millis || e.millis > outlierFactor*seen)
}

// weight returns the weight of a measurement, between 0 and 1. Small units, such as retries of a single sample, have
// more overhead per sample and weigh less.
func (r *rates) weight(generator string, count int) float64 {
	if r.largest == nil {
		r.largest = make(map[string]int)
	}
	r.largest[generator] = max(r.largest[generator], count)
	return float64(count) / float64(r.largest[generator])
}

// outlierFactor caps a measurement at this multiple of the estimate, so that one straggler cannot dominate it.
const outlierFactor = 2.5

// estimate returns the estimate for a hardware type and generator, creating it if needed.
func (r *rates) estimate(kind, generator string) *estimate {
	by := r.of[generator]
	if by == nil {
		if r.of == nil {
			r.of = make(map[string]map[string]*estimate)
		}
		by = make(map[string]*estimate)
		r.of[generator] = by
	}
	if by[kind] == nil {
		by[kind] = new(estimate)
	}
	return by[kind]
}

// observe records that a unit of count samples took millis. The learning rate is divided by the number of workers that
// run the generator; otherwise the estimate would follow the last worker to report.
func (r *rates) observe(kind, generator string, count int, millis int64, workers int) {
	if millis <= 0 || count <= 0 {
		return
	}
	seen := math.Min(float64(millis), float64((24*time.Hour).Milliseconds())) / float64(count)
	e, weight := r.estimate(kind, generator), r.weight(generator, count)
	if e.seen++; e.millis == 0 {
		e.millis = seen
		return
	}
	weight *= math.Max(r.learning/float64(max(workers, 1)), math.Min(r.learning, 1/float64(e.seen)))
	e.millis += weight * (math.Min(seen, outlierFactor*e.millis) - e.millis)
}

// learn updates the estimates with a worker's time for count samples of a track.
func (s *Schedule) learn(w *worker, t *track, count int, millis int64) {
	if millis <= 0 || count <= 0 {
		return
	}
	seen := float64(millis) / float64(count)
	s.verifyReported(w, t, seen)
	if known, ok := s.rates.perSample(w.kind, t.making); ok {
		// The first unit counts half: it may have been slow for another reason.
		w.paced++
		weight := s.rates.weight(t.making, count) * math.Max(s.o.Learning, 1/float64(w.paced+1))
		w.pace += weight * (math.Max(0.1, seen/known) - w.pace)
	}
	workers := 0
	if p := w.assignments[t.by.name]; p != nil {
		workers = p.has
	}
	s.rates.observe(w.kind, t.making, count, millis, workers)
	if t.claim.making != t.making { // the campaign's components differ in their settings
		s.rates.observe(w.kind, t.claim.making, count, millis, workers)
	}
	if t.making != t.by.name { // for lookups without settings
		s.rates.observe(w.kind, t.by.name, count, millis, workers)
	}
}

// loadReported imports the rates that a joining worker reports.
func (s *Schedule) loadReported(w *worker, paces loop.Paces) {
	for i := range paces {
		p := &paces[i]
		if p.Validate() != nil || !w.makes(p.Generator) {
			continue
		}
		with := making(p.Generator, p.Settings)
		s.rates.estimate(w.kind, with).addReport(p.Each())
		if with != p.Generator {
			s.rates.estimate(w.kind, p.Generator).addReport(p.Each())
		}
		s.rates.loads(p.Generator).addReport(float64(p.Loading))
		w.reported = append(w.reported, reported{with, p.Each()})
	}
}

// reported is a worker's self-reported time per sample, in milliseconds.
type reported struct {
	making string
	each   float64
}

// compare estimates the slowdown of a worker that has not delivered yet, by comparing its reported rates with the
// current estimates for its type.
func (s *Schedule) compare(w *worker) {
	sum := 0.0
	for _, t := range w.reported {
		if known, ok := s.rates.perSample(w.kind, t.making); ok {
			sum += math.Log(t.each / known)
		}
	}
	w.pace = math.Exp(sum / float64(len(w.reported)))
}

// verifyReported discards reported rates that the first measurement contradicts.
func (s *Schedule) verifyReported(w *worker, t *track, seen float64) {
	if expected, ok := s.each(w, t.making); ok && len(w.reported) > 0 {
		if w.paced = 1; seen > outlierFactor*expected || expected > outlierFactor*seen {
			w.pace, w.paced = 1, 0
		}
	}
	w.reported = nil
	for _, with := range []string{t.making, t.by.name} {
		if e := s.rates.estimate(w.kind, with); e.refuted(seen / w.pace) {
			*e = estimate{}
		}
	}
}

// each returns a worker's expected milliseconds per sample for a generator and settings.
func (s *Schedule) each(w *worker, making string) (float64, bool) {
	if w.known == nil || w.knows != making {
		w.knows, w.known = making, s.rates.of[making][w.kind]
		if w.known == nil {
			return 0, false
		}
	}
	return w.known.millis * w.pace, w.known.millis > 0
}

// making returns the key of rate estimates: a generator plus a campaign's settings, since a final image may take a
// hundred times as long as a draft.
func making(generator string, settings loop.Settings) string {
	if len(settings) == 0 {
		return generator
	}
	return generator + " " + settings.String()
}

// Slower returns a generator's time per sample with these settings relative to its average; 1 if unknown.
func (s *Schedule) Slower(generator string, settings loop.Settings) float64 {
	all, _ := s.rates.mean(generator)
	if with, ok := s.rates.mean(making(generator, settings)); ok && all > 0 {
		return with / all
	}
	return 1
}

// loading returns a worker's expected milliseconds to load a generator; 0 if it is already loaded.
func (s *Schedule) loading(w *worker, g *generator) float64 {
	if w.ready(g) {
		return 0
	}
	return s.rates.loading(g.name)
}

// Loaded records how long a worker took to load a generator.
func (s *Schedule) Loaded(generator string, millis int64) {
	if millis <= 0 {
		return
	}
	e, seen := s.rates.loads(generator), float64(millis)
	if e.millis == 0 || e.refuted(seen) {
		e.millis = seen
	}
	e.seen++
	e.millis += s.o.Learning * (seen - e.millis)
}

// loads returns a generator's load time estimate, creating it if needed.
func (r *rates) loads(generator string) *estimate {
	if r.load == nil {
		r.load = make(map[string]*estimate)
	}
	if r.load[generator] == nil {
		r.load[generator] = new(estimate)
	}
	return r.load[generator]
}

// loading returns a generator's load time in milliseconds; 0 if unknown.
func (r *rates) loading(generator string) float64 {
	if e := r.load[generator]; e != nil {
		return e.millis
	}
	return 0
}

// perSample is the expected milliseconds per sample.
func (r *rates) perSample(kind, generator string) (float64, bool) {
	if e := r.of[generator][kind]; e != nil && e.millis > 0 {
		return e.millis, true
	}
	return 0, false
}

// slowest is the expected milliseconds per sample of the slowest type.
func (r *rates) slowest(generator string) (most float64, ok bool) {
	for _, e := range r.of[generator] { // a maximum does not depend on the order
		most = math.Max(most, e.millis)
	}
	return most, most > 0
}

// mean is the expected milliseconds per sample over the types that have been seen.
func (r *rates) mean(generator string) (float64, bool) {
	by := r.of[generator]
	if len(by) == 0 {
		return 0, false
	}
	// Sum in name order, because floating-point addition is not associative.
	sum := lists.SumOf(slices.Sorted(maps.Keys(by)), func(kind string) float64 { return by[kind].millis })
	return sum / float64(len(by)), true
}

// heavier returns the time per sample with a campaign's settings relative to the generator's average; 1 if unknown.
func (r *rates) heavier(c *claim) float64 {
	if with, ok := r.mean(c.making); ok {
		if usual, ok := r.mean(c.by.name); ok {
			return with / usual
		}
	}
	return 1
}

// expected returns a function that predicts milliseconds per sample by hardware type and generator. Unmeasured pairs
// are imputed from a multiplicative model with one effect per type and one per generator.
func (r *rates) expected() func(kind, generator string) float64 {
	generators := slices.Sorted(maps.Keys(r.of))
	types, models := make(map[string]float64), make(map[string]float64)
	for range 4 { // alternating least squares on the logarithms
		sums, counts := make(map[string]float64), make(map[string]float64)
		for _, g := range generators {
			sum := lists.SumOf(slices.Sorted(maps.Keys(r.of[g])), func(kind string) float64 { return math.Log(r.of[g][kind].millis) - types[kind] })
			models[g] = sum / float64(len(r.of[g]))
			for kind, e := range r.of[g] {
				sums[kind] += math.Log(e.millis) - models[g]
				counts[kind]++
			}
		}
		for kind, sum := range sums {
			types[kind] = sum / counts[kind]
		}
	}
	mean := lists.SumOf(generators, func(g string) float64 { return models[g] / float64(len(generators)) })
	return func(kind, generator string) float64 {
		if millis, ok := r.perSample(kind, generator); ok {
			return millis
		}
		if len(generators) == 0 {
			return unknownEach
		}
		level, ok := models[generator]
		if !ok {
			level = mean
		}
		return math.Exp(level + types[kind])
	}
}
