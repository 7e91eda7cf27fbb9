package scheduling

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/sync/errgroup"

	"hone/bench/measure"
	"hone/coordinator/fleet"
	"hone/coordinator/schedule"
)

// contestant is a scheduler under test.
type contestant struct {
	name string
	// build returns the scheduler. A baseline is given the durations of units, with this much error (see scenario).
	build func(f *fleet.Fleet, durationError float64) fleet.Schedule
}

// contestants are the leader's scheduler and the baselines.
var contestants = []contestant{
	{"hone", func(*fleet.Fleet, float64) fleet.Schedule { return schedule.New(schedule.Options{}) }},
	{"fifo", func(f *fleet.Fleet, durationError float64) fleet.Schedule { return newBaseline(f, durationError, fifo) }},
	{"earliest-finish", func(f *fleet.Fleet, durationError float64) fleet.Schedule {
		return newBaseline(f, durationError, earliestFinish)
	}},
	{"earliest-deadline", func(f *fleet.Fleet, durationError float64) fleet.Schedule {
		return newBaseline(f, durationError, earliestDeadline)
	}},
}

// Command returns the command `schedule`.
func Command() *cli.Command {
	var names []string
	for _, s := range scenarios {
		names = append(names, s.name)
	}

	names = append(names, "split", "decision") // these have baselines of their own

	var description strings.Builder
	for _, s := range scenarios {
		fmt.Fprintf(&description, "%s: %s.\n", s.name, s.description)
	}

	description.WriteString("split: slow starts and slow samples, beside a hand-written split into equal jobs.\n")
	description.WriteString("decision: the latency of scheduling decisions, with 10,000 workers and 200 generators.\n")
	return &cli.Command{
		Name:  "schedule",
		Usage: "measure the scheduler on simulated fleets, in virtual time",
		Description: "Simulates fleets under the leader's scheduler and under baseline schedulers,\n" +
			"and compares them with a lower bound from a linear programme.\n" + description.String(),
		UsageText: "bench schedule --seeds 10\nbench schedule --scenario s1 --contestant hone --output json",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{
				Name:  "scenario",
				Usage: "a `SCENARIO` to simulate, repeatable: " + strings.Join(names, ", ") + " (default: all)",
			},
			&cli.StringSliceFlag{
				Name:  "contestant",
				Usage: "a `SCHEDULER` to run, repeatable: " + strings.Join(contestantNames(), ", ") + " (default: all)",
			},
			&cli.Uint64Flag{Name: "first", Usage: "the first `SEED`", Value: 1},
			&cli.IntFlag{Name: "seeds", Usage: "how many seeds", Value: 3},
			&cli.StringFlag{Name: "to", Usage: "write the results into this Markdown `FILE`, too"},
			&cli.StringFlag{Name: "output", Aliases: []string{"o"}, Usage: "table or json", Value: "table"},
		},
		Action: func(ctx context.Context, cmd *cli.Command) error {
			if cmd.NArg() > 0 {
				return fmt.Errorf("schedule takes no argument, got %q", cmd.Args().First())
			}

			out := cmd.String("output")
			if out != "table" && out != "json" {
				return fmt.Errorf("--output %q: table or json", out)
			}
			if cmd.Int("seeds") < 1 {
				return errors.New("--seeds must be at least 1")
			}

			scenarioNames, err := measure.ChosenOf("scenario", cmd.StringSlice("scenario"), names)
			if err != nil {
				return err
			}
			schedulers, err := measure.ChosenOf("contestant", cmd.StringSlice("contestant"), contestantNames())
			if err != nil {
				return err
			}

			var measures []measure.Measure
			for i := range scenarios {
				if !slices.Contains(scenarioNames, scenarios[i].name) {
					continue
				}

				seeds := measure.Seeds(cmd.Uint64("first"), cmd.Int("seeds"))
				if scenarios[i].large {
					seeds = seeds[:(len(seeds)+2)/3] // a third, rounded up
				}
				found, err := contest(ctx, &scenarios[i], schedulers, seeds)
				if err != nil {
					return err
				}
				measures = append(measures, found...)
			}

			if slices.Contains(scenarioNames, "split") {
				found, err := splits(measure.Seeds(cmd.Uint64("first"), cmd.Int("seeds")))
				if err != nil {
					return err
				}
				measures = append(measures, found...)
			}
			if slices.Contains(scenarioNames, "decision") {
				measures = append(measures, decisions()...)
			}

			if to := cmd.String("to"); to != "" {
				if err := writeSchedules(to, measures); err != nil {
					return err
				}
			}

			if out == "json" {
				return measure.WriteLines(os.Stdout, measures)
			}
			measure.WriteTable(os.Stdout, measures)
			return nil
		},
	}
}

func contestantNames() (names []string) {
	for _, c := range contestants {
		names = append(names, c.name)
	}
	return names
}

// contest simulates a scenario with each contestant, running seeds in parallel.
func contest(
	ctx context.Context, s *scenario, schedulers []string, seeds []uint64,
) (measures []measure.Measure, err error) {
	runs := make([]map[string]simulationResult, len(seeds))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(runtime.GOMAXPROCS(0))

	for i, seed := range seeds {
		group.Go(func() (err error) {
			runs[i], err = s.simulate(ctx, schedulers, seed)
			if err != nil {
				return fmt.Errorf("%s, seed %d: %w", s.name, seed, err)
			}
			return nil
		})
	}

	if err := group.Wait(); err != nil {
		return nil, err
	}

	for _, c := range contestants {
		if slices.Contains(schedulers, c.name) {
			results := make([]simulationResult, len(runs))
			for i := range runs {
				results[i] = runs[i][c.name]
			}
			measures = append(measures, s.measures(c.name, results, seeds)...)
		}
	}
	return measures, nil
}

// simulate runs each contestant on the same fleet.
func (s *scenario) simulate(
	ctx context.Context, schedulers []string, seed uint64,
) (map[string]simulationResult, error) {
	f, err := s.fleet(seed)
	if err != nil {
		return nil, err
	}
	if measure.Quick {
		shrink(f)
	}

	f.Stopped = ctx.Err
	lowerBound, err := fleet.MakespanBound(f)
	if err != nil {
		return nil, err
	}

	runs := make(map[string]simulationResult)
	for _, c := range contestants {
		if !slices.Contains(schedulers, c.name) {
			continue
		}

		f.Prefetch = 0
		if c.name == "hone" {
			f.Prefetch = 1 // Hone's workers prefetch one unit
		}

		began := time.Now()
		stats, err := fleet.Simulate(f, c.build(f, s.durationError))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.name, err)
		}

		fmt.Fprintf(os.Stderr, "%s, seed %d, %s: %s, simulated in %s\n",
			s.name, seed, c.name, stats.End.Round(time.Second), time.Since(began).Round(10*time.Millisecond))

		// The makespan's bound says little if campaigns arrive over time or workers break, so those have other figures.
		run := simulationResult{Stats: stats, lowerBound: lowerBound}
		if slices.ContainsFunc(f.Campaigns, func(c fleet.Campaign) bool { return c.Arrival > 0 }) {
			run.slowdown, err = meanSlowdown(f, &stats)
			if err != nil {
				return nil, err
			}
		}

		if f.Noise.Broken > 0 {
			run.available = capacityOverDemand(f, &stats)
		}
		runs[c.name] = run
	}

	return runs, nil
}

// simulationResult is the result of a simulation and the lower bound on its makespan, the time until all campaigns end.
type simulationResult struct {
	fleet.Stats
	lowerBound time.Duration
	// slowdown is the mean slowdown of campaigns relative to running alone, or 0 if all start together.
	slowdown float64
	// available is, for a fleet with faulty workers, the capacity of the connected and not held workers divided by the
	// demand, over the whole run. A held worker is one that the scheduler has cordoned. 1 means that none was wasted.
	available float64
}

// capacityOverDemand computes available for a fleet with one campaign: the samples that the usable workers could have
// generated, divided by those that the campaign needs.
func capacityOverDemand(f *fleet.Fleet, stats *fleet.Stats) float64 {
	units := 0.0
	g := &f.Generators[0]
	samplesPerUnit := g.Overhead + float64(f.Campaigns[0].UnitSize) // a unit's cost, in the time of one sample
	for i, steps := range stats.Timeline.Pools {
		for _, step := range steps {
			units += float64(step.Online-step.Held) / float64(g.PerSample[f.Pools[i].Type]) / samplesPerUnit
		}
	}
	return units * float64(f.Campaigns[0].UnitSize) / float64(f.Campaigns[0].Samples())
}

// meanSlowdown returns the mean slowdown of campaigns relative to running alone.
func meanSlowdown(f *fleet.Fleet, stats *fleet.Stats) (float64, error) {
	sum := 0.0
	for i := range stats.Campaigns {
		c := &stats.Campaigns[i]
		lowerBound, err := soloDuration(f, c.Campaign)
		if err != nil {
			return 0, err
		}
		sum += (c.At - c.Arrival).Seconds() / lowerBound.Seconds()
	}
	return sum / float64(len(stats.Campaigns)), nil
}

// missed returns the numbers of missed and of all deadlines, and the worst ratio of duration to allowed time. Campaigns
// with the same deadline count once.
func (r *simulationResult) missed() (missed, total int, worst float64) {
	deadlines := make(map[time.Duration]bool)
	for i := range r.Campaigns {
		if c := &r.Campaigns[i]; c.Deadline > 0 {
			deadlines[c.Deadline] = deadlines[c.Deadline] || c.Lateness() > 0
			worst = max(worst, (c.At-c.Arrival).Seconds()/(c.Deadline-c.Arrival).Seconds())
		}
	}

	for _, late := range deadlines {
		if late {
			missed++
		}
	}
	return missed, len(deadlines), worst
}

// measures summarises one scheduler's runs of a scenario.
func (s *scenario) measures(scheduler string, runs []simulationResult, seeds []uint64) (out []measure.Measure) {
	addMean := func(quantity, unit string, value func(r *simulationResult) float64) {
		var values []float64
		for i := range runs {
			values = append(values, value(&runs[i]))
		}
		mean, lower, upper := measure.Interval(values)
		// No measure is negative.
		out = append(out, s.measure(scheduler, quantity, unit, mean, seeds).Within(max(0, lower), upper))
	}

	// The main figure depends on the scenario: faulty workers, campaigns that arrive over time, or neither.
	if runs[0].available > 0 {
		addMean("makespan-over-available", "", func(r *simulationResult) float64 { return r.available })
		addMean("bad-samples", "", func(r *simulationResult) float64 { return float64(r.BadSamples) })
		addMean("sound-workers-held", "", func(r *simulationResult) float64 { return float64(r.HeldHealthy) })
		addMean("bad-workers-held", "", func(r *simulationResult) float64 { return float64(r.HeldBroken) })
	} else if runs[0].slowdown > 0 {
		addMean("time-over-alone", "", func(r *simulationResult) float64 { return r.slowdown })
	} else {
		addMean("makespan-over-bound", "", func(r *simulationResult) float64 {
			return r.End.Seconds() / r.lowerBound.Seconds()
		})
	}

	missed := 0
	deadlines := 0
	worst := 0.0
	for i := range runs {
		missedInRun, total, worstOfRun := runs[i].missed()
		missed += missedInRun
		deadlines += total
		worst = max(worst, worstOfRun)
	}

	if deadlines > 0 {
		out = append(out,
			s.measure(scheduler, "missed-deadlines", fmt.Sprintf("of %d", deadlines), float64(missed), seeds),
			s.measure(scheduler, "worst-end-over-deadline", "", worst, seeds))
	}

	addMean("loading", "share of time", func(r *simulationResult) float64 {
		return timeShare(r.GPUTime.Loading, r.GPUTime.Online)
	})
	addMean("lost-work", "share of time", func(r *simulationResult) float64 {
		return timeShare(r.GPUTime.Lost, r.GPUTime.Online)
	})
	addMean("made-twice", "share of time", func(r *simulationResult) float64 {
		return timeShare(r.GPUTime.Duplicated, r.GPUTime.Online)
	})
	addMean("cost", "USD", func(r *simulationResult) float64 { return r.Cost })
	return out
}

func timeShare(part, all time.Duration) float64 { return part.Seconds() / all.Seconds() }

func (s *scenario) measure(scheduler, quantity, unit string, value float64, seeds []uint64) measure.Measure {
	m := measure.Measure{
		Name:  "schedule/" + s.name + "/" + scheduler + "/" + quantity,
		Value: value,
		Unit:  unit,
		Seeds: seeds,
	}
	if limit, ok := s.goals[quantity]; ok && scheduler == "hone" {
		m = m.WithGoal(value <= limit, "at most %s", measure.Figure(limit))
	}
	return m
}

func writeSchedules(to string, measures []measure.Measure) error {
	return measure.WriteInto(to, "schedule", measures)
}
