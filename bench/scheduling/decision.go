package scheduling

import (
	"fmt"
	"slices"
	"time"

	"hone/bench/measure"
	"hone/coordinator/fleet"
	"hone/coordinator/schedule"
	"hone/loop"
)

// decisions measures the leader's time to compute a plan and to choose a worker's next unit. Each call is timed
// separately, minus the clock's overhead. The result is the lowest median of five runs, because other programs share
// the CPU and its cache. Plans take long enough to be measured in CPU time.
func decisions() []measure.Measure {
	small, _ := market(1000, 20, 3)
	var out []measure.Measure
	workers, generators := measure.OrQuick(10_000, 1000), measure.OrQuick(200, 20)
	for range measure.OrQuick(5, 1) {
		same, changed, whole := served(workers, generators)
		few, _, _ := served(1000, 20)
		run := []measure.Measure{timed("same-generator", same, .5), timed("other-generator", changed, 3), timed("unit", whole, 0),
			timed("same-generator-of-1000-workers", few, 0)}
		for i := range run {
			if i == len(out) {
				out = append(out, run[i])
			} else if run[i].Value < out[i].Value {
				out[i] = run[i]
			}
		}
	}
	out = append(out, timed("plan", plansOf(small, 20), 20_000))
	large, _ := market(workers, generators, 1)
	return append(out, timed("plan-of-200-generators", plansOf(large, 3), 0))
}

// unitsEach is the total work of a market, in units per worker.
const unitsEach = 20

// market returns a scheduler with workers of three types that all have every generator, and with the given number of
// campaigns per generator, due one after another.
func market(workers, generators, campaigns int) (*schedule.Schedule, []loop.Worker) {
	s := schedule.New(schedule.Options{})
	var has []loop.Generator
	for g := range generators {
		has = append(has, loop.Generator{Name: fmt.Sprintf("generator-%03d", g), Version: "1"})
	}
	all := make([]loop.Worker, workers)
	for i := range all {
		kind := i % 3
		all[i] = loop.Worker{Name: fmt.Sprintf("worker-%05d", i), Slots: 1, Type: []string{"H100", "A100", "L40S"}[kind], Generators: has}
		if i < 3 { // one worker reports the throughput of its type
			for g := range has[:min(generators, loop.MaxPaces)] {
				all[i].Paces.Add(has[g].Name, nil, unitSize, 20_000+(20_000+997*int64(g)%13_000)*int64(kind+1), loading.Milliseconds())
			}
		}
		s.Join(all[i], fleet.Start)
	}
	for g := range generators {
		for c := range campaigns {
			at := schedule.Place{Campaign: fmt.Sprintf("campaign-%03d-%d", g, c), Round: 1}
			// Some campaigns are so small that workers must switch to other generators.
			samples := uint64(unitSize*workers*unitsEach/generators/campaigns*2*(g+1)/generators) + 1
			terms := schedule.Terms{Left: samples}
			if campaigns > 1 { // the deadlines need nearly all workers
				terms.Deadline = fleet.Start.Add(unitsEach * time.Minute * time.Duration(c+1) / time.Duration(campaigns))
			}
			s.Agree(at.Campaign, terms, fleet.Start)
			s.Offer(schedule.Run{Place: at, Count: samples, Generator: has[g].Name, UnitSize: unitSize}, fleet.Start)
		}
	}
	return s, all
}

// plansOf measures the CPU time of solving a plan.
func plansOf(s *schedule.Schedule, times int) (took []time.Duration) {
	p := s.Problem(fleet.Start)
	for range times {
		began := measure.ProcessorTime()
		p.Solve()
		took = append(took, measure.ProcessorTime()-began)
	}
	return took
}

// served times lease decisions: those that keep the worker's generator, those that change it, and all of the
// scheduler's work between two units.
func served(count, generators int) (same, changed, whole []time.Duration) {
	s, workers := market(count, generators, 1)
	now := fleet.Start
	s.Adopt(s.Problem(now).Solve(), now)
	makes := make([]loop.Lease, len(workers))
	for i := range workers {
		if leases := s.Next(workers[i].Name, 1, now); len(leases) > 0 {
			makes[i] = leases[0]
		}
	}
	reads := clock()
	for range unitsEach - 2 {
		for i := range workers {
			w, last := workers[i].Name, makes[i]
			now = now.Add(4 * time.Millisecond)
			began := time.Now()
			if last.Unit.Count > 0 {
				s.Staged(last.Unit, w, 40_000, now)
				s.Done(last.Unit, now)
			}
			decides := time.Now()
			leases := s.Next(w, 1, now)
			ended := time.Now()
			if makes[i].Unit = (loop.Unit{}); len(leases) == 0 {
				continue
			}
			makes[i] = leases[0]
			whole = append(whole, ended.Sub(began))
			if leases[0].Generator == last.Generator {
				same = append(same, ended.Sub(decides)-reads)
			} else {
				changed = append(changed, ended.Sub(decides)-reads)
			}
		}
	}
	return same, changed, whole
}

// clock returns the median overhead of reading the clock twice.
func clock() time.Duration {
	took := make([]time.Duration, 10_001)
	for i := range took {
		began := time.Now()
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	return took[len(took)/2]
}

// timed returns the median of the durations, in microseconds.
func timed(what string, took []time.Duration, most float64) measure.Measure {
	m := measure.Measure{Name: "schedule/decision/" + what, Unit: "µs"}
	if len(took) == 0 {
		m.Note = "no such decision occurred"
		return m
	}
	slices.Sort(took)
	m.Value = float64(took[len(took)/2].Nanoseconds()) / 1000
	if most > 0 {
		m = m.WithGoal(m.Value <= most, "at most %s", measure.Figure(most))
	}
	return m
}
