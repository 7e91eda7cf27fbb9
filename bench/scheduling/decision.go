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
	small, _ := newWorkload(1000, 20, 3) // workers, generators, and campaigns per generator
	var lowest []measure.Measure
	workers := measure.OrQuick(10_000, 1000)
	generators := measure.OrQuick(200, 20)
	for range measure.OrQuick(5, 1) {
		same, changed, whole := timeLeases(workers, generators)
		smallFleet, _, _ := timeLeases(1000, 20)
		// The last argument is the goal in microseconds, or 0 for none.
		run := []measure.Measure{
			medianMeasure("same-generator", same, .5),
			medianMeasure("other-generator", changed, 3),
			medianMeasure("unit", whole, 0),
			medianMeasure("same-generator-of-1000-workers", smallFleet, 0),
		}

		// Keep each figure's lowest value over the runs.
		for i := range run {
			if i == len(lowest) {
				lowest = append(lowest, run[i])
			} else if run[i].Value < lowest[i].Value {
				lowest[i] = run[i]
			}
		}
	}

	lowest = append(lowest, medianMeasure("plan", timePlans(small, 20), 20_000))
	large, _ := newWorkload(workers, generators, 1)
	return append(lowest, medianMeasure("plan-of-200-generators", timePlans(large, 3), 0))
}

// unitsPerWorker is the total size of a workload, in units per worker.
const unitsPerWorker = 20

// newWorkload returns a scheduler with workers of three types that all have every generator, and with the given number
// of campaigns per generator, due one after another.
func newWorkload(workers, generators, campaigns int) (*schedule.Schedule, []loop.Worker) {
	s := schedule.New(schedule.Options{})
	var generatorList []loop.Generator
	for g := range generators {
		generatorList = append(generatorList, loop.Generator{Name: fmt.Sprintf("generator-%03d", g), Version: "1"})
	}

	all := make([]loop.Worker, workers)
	for i := range all {
		kind := i % 3
		all[i] = loop.Worker{
			Name:       fmt.Sprintf("worker-%05d", i),
			Slots:      1,
			Type:       []string{"H100", "A100", "L40S"}[kind],
			Generators: generatorList,
		}
		if i < 3 { // one worker reports the throughput of its type
			for g := range generatorList[:min(generators, loop.MaxPaces)] {
				unitMillis := 20_000 + (20_000+997*int64(g)%13_000)*int64(kind+1) // varies by generator and type
				all[i].Paces.Add(generatorList[g].Name, nil, unitSize, unitMillis, loading.Milliseconds())
			}
		}
		s.Join(all[i], fleet.Start)
	}

	for g := range generators {
		for c := range campaigns {
			at := schedule.Place{Campaign: fmt.Sprintf("campaign-%03d-%d", g, c), Round: 1}

			// Some campaigns are so small that workers must switch to other generators.
			// The sizes grow with g, from nearly nothing to twice the mean.
			meanSamples := unitSize * workers * unitsPerWorker / generators / campaigns
			samples := uint64(meanSamples*2*(g+1)/generators) + 1
			terms := schedule.Terms{Remaining: samples}
			if campaigns > 1 { // the deadlines need nearly all workers
				terms.Deadline = fleet.Start.Add(
					unitsPerWorker * time.Minute * time.Duration(c+1) / time.Duration(campaigns))
			}

			s.SetTerms(at.Campaign, terms, fleet.Start)
			s.Offer(schedule.Run{
				Place:     at,
				Count:     samples,
				Generator: generatorList[g].Name,
				UnitSize:  unitSize,
			}, fleet.Start)
		}
	}

	return s, all
}

// timePlans measures the CPU time of solving a plan.
func timePlans(s *schedule.Schedule, times int) (durations []time.Duration) {
	p := s.Problem(fleet.Start)
	for range times {
		began := measure.ProcessorTime()
		p.Solve()
		durations = append(durations, measure.ProcessorTime()-began)
	}
	return durations
}

// timeLeases times lease decisions: those that keep the worker's generator, those that change it, and all of the
// scheduler's work between two units.
func timeLeases(count, generators int) (same, changed, whole []time.Duration) {
	s, workers := newWorkload(count, generators, 1)
	now := fleet.Start
	s.ApplyPlan(s.Problem(now).Solve(), now)

	current := make([]loop.Lease, len(workers))
	for i := range workers {
		if leases := s.Next(workers[i].Name, 1, now); len(leases) > 0 {
			current[i] = leases[0]
		}
	}

	// The workers take turns to finish their current unit and lease the next.
	overhead := clockOverhead()
	for range unitsPerWorker - 2 {
		for i := range workers {
			w := workers[i].Name
			last := current[i]
			now = now.Add(4 * time.Millisecond)
			began := time.Now()
			if last.Unit.Count > 0 {
				const unitMillis = 40_000 // the generation time that the worker reports
				s.Staged(last.Unit, w, unitMillis, now)
				s.Done(last.Unit, now)
			}

			decisionStart := time.Now()
			leases := s.Next(w, 1, now)
			ended := time.Now()
			current[i].Unit = loop.Unit{}
			if len(leases) == 0 {
				continue
			}

			current[i] = leases[0]
			whole = append(whole, ended.Sub(began))
			if leases[0].Generator == last.Generator {
				same = append(same, ended.Sub(decisionStart)-overhead)
			} else {
				changed = append(changed, ended.Sub(decisionStart)-overhead)
			}
		}
	}

	return same, changed, whole
}

// clockOverhead returns the median overhead of reading the clock twice.
func clockOverhead() time.Duration {
	durations := make([]time.Duration, 10_001)
	for i := range durations {
		began := time.Now()
		durations[i] = time.Since(began)
	}
	slices.Sort(durations)
	return durations[len(durations)/2]
}

// medianMeasure returns the median of the durations, in microseconds. limit is its goal, or 0 for none.
func medianMeasure(what string, durations []time.Duration, limit float64) measure.Measure {
	m := measure.Measure{Name: "schedule/decision/" + what, Unit: "µs"}
	if len(durations) == 0 {
		m.Note = "no such decision occurred"
		return m
	}

	slices.Sort(durations)
	m.Value = float64(durations[len(durations)/2].Nanoseconds()) / 1000
	if limit > 0 {
		m = m.WithGoal(m.Value <= limit, "at most %s", measure.Figure(limit))
	}
	return m
}
