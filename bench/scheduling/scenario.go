package scheduling

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"hone/coordinator/fleet"
)

// scenario is a fleet that is simulated with every scheduler.
type scenario struct {
	name, description string
	fleet             func(seed uint64) (*fleet.Fleet, error)
	// durationError is the error of the unit durations given to baseline schedulers: the standard deviation of their
	// logarithms.
	durationError float64
	// large scenarios take minutes and run with a third of the seeds.
	large bool
	// goals are upper limits for Hone's scheduler, by measure. The makespan is the time until all work is done, and
	// "makespan-over-bound" is its ratio to a lower bound for any scheduler.
	goals map[string]float64
}

var scenarios = []scenario{
	{
		name:        "s1",
		description: "10 million samples by one generator on 400 workers of three types",
		fleet:       oneGenerator,
		goals:       map[string]float64{"makespan-over-bound": 1.013, "lost-work": .001},
	},
	{
		name:        "s2",
		description: "20 generators of uneven demand, 1,000 workers, three deadlines that take 90 % of the fleet",
		fleet:       manyGenerators,
		goals: map[string]float64{
			"makespan-over-bound": 1.05,
			"missed-deadlines":    0,
			"loading":             .02,
			"lost-work":           .001,
		},
	},
	{
		name:        "s2-experienced",
		description: "as s2, with workers that report their past throughput for all generators",
		fleet:       experienced,
		goals: map[string]float64{
			"makespan-over-bound": 1.05,
			"missed-deadlines":    0,
			"loading":             .02,
			"lost-work":           .001,
		},
	},
	{
		name:        "s3",
		description: "as s1, but machines are preempted, and from the second hour on 5 % of them produce 30 % bad samples",
		fleet:       badMachines,
		goals: map[string]float64{
			"makespan-over-available": 1.015,
			"bad-samples":             600,
			"sound-workers-held":      0,
			"lost-work":               .001,
		},
	},
	{
		name:        "s4",
		description: "47 million frames by 6 generators on 10,000 workers, a quarter of them preempted once in 20 hours, with one deadline that takes 90 % of the fleet",
		fleet:       frames,
		large:       true,
		goals:       map[string]float64{"makespan-over-bound": 1.055, "lost-work": .001},
	},
	{
		name:        "s4-experienced",
		description: "as s4, with workers that report their past throughput",
		fleet:       experiencedFrames,
		large:       true,
		goals:       map[string]float64{"makespan-over-bound": 1.055, "lost-work": .001},
	},
	{
		name:          "se",
		description:   "as s2 with deadlines that take 92 %, where the baselines are given durations that are 15 % off",
		fleet:         tighter,
		durationError: .15,
		goals:         map[string]float64{"makespan-over-bound": 1.09, "missed-deadlines": 0},
	},
	{name: "pairs", description: "24 generators of which two fit an 80 GB GPU, on 400 workers", fleet: pairs},
	{
		name:        "gates",
		description: "gates that need 200 ms a sample on 32 cores, which cannot keep up with 400 workers",
		fleet:       slowGates,
	},
	{
		name:        "week",
		description: "a week in which a campaign comes every half hour, every third with a deadline, to 100 workers",
		fleet:       week,
		large:       true,
		goals:       map[string]float64{"missed-deadlines": 0},
	},
}

const (
	unitSize = 50
	// overhead is the fixed cost of a unit, in sample times: 3 % of a unit of 50.
	overhead = 1.5
	// loading is how long a worker takes to load a generator's model.
	loading = 90 * time.Second
)

// healthyOdds holds the fault rates of a healthy fleet.
var healthyOdds = func() fleet.Noise {
	odds := fleet.DefaultNoise
	odds.Rejected = 7e-5
	return odds
}()

// pools returns pools of that many H100, A100 and L40S workers, with memory in GB and hourly prices. Each worker holds
// one model at a time. preempted is the hourly rate at which an L40S is preempted.
func pools(h100, a100, l40s int, preempted float64) []fleet.Pool {
	return []fleet.Pool{
		{Type: "H100", Count: h100, Memory: 80, Models: 1, Price: 2.99},
		{Type: "A100", Count: a100, Memory: 80, Models: 1, Price: 1.79},
		{
			Type:           "L40S",
			Count:          l40s,
			Memory:         42,
			Models:         1,
			Price:          .55,
			PreemptionRate: preempted,
			Downtime:       10 * time.Minute,
		},
	}
}

// perSample converts the seconds per unit of 50 into the time per sample, by GPU type.
func perSample(h100, a100, l40s float64) map[string]time.Duration {
	per := func(unit float64) time.Duration {
		return time.Duration(unit / (unitSize + overhead) * float64(time.Second))
	}
	return map[string]time.Duration{"H100": per(h100), "A100": per(a100), "L40S": per(l40s)}
}

// evenly splits samples into parts whose sizes differ by at most one.
func evenly(samples uint64, parts int) []uint64 {
	out := make([]uint64, parts)
	for i := range out {
		out[i] = samples*uint64(i+1)/uint64(parts) - samples*uint64(i)/uint64(parts)
	}
	return out
}

// oneGenerator is the fleet of scenario s1. The table scenarios describes it, and the fleets below.
func oneGenerator(seed uint64) (*fleet.Fleet, error) {
	return &fleet.Fleet{
		Seed:  seed,
		Noise: healthyOdds,
		Gates: fleet.Gates{PerSample: 3 * time.Second},
		Pools: pools(160, 160, 80, 0),
		Generators: []fleet.Generator{{
			Name:      "diffusion",
			PerSample: perSample(38, 52, 84),
			Overhead:  overhead,
			Loading:   loading,
			Memory:    40,
		}},
		Campaigns: []fleet.Campaign{{
			Name:      "images",
			Generator: "diffusion",
			Quotas:    evenly(10_000_000, 40),
			UnitSize:  unitSize,
		}},
	}, nil
}

// similarGenerators returns similar generators, each with its own model.
func similarGenerators(seed uint64, count int) []fleet.Generator {
	random := rand.New(rand.NewPCG(seed, 2))
	out := make([]fleet.Generator, count)
	for i := range out {
		// base is the seconds per unit on an H100. The other GPUs are slower by about the factors of oneGenerator, with
		// log-normal variation.
		base := 22 + 20*random.Float64()
		out[i] = fleet.Generator{
			Name:     fmt.Sprintf("model-%02d", i+1),
			Overhead: overhead,
			Loading:  loading,
			Memory:   30 + 16*random.Float64(),
			PerSample: perSample(base, base*1.37*math.Exp(.15*random.NormFloat64()),
				base*2.21*math.Exp(.25*random.NormFloat64())),
		}
	}
	return out
}

func badMachines(seed uint64) (*fleet.Fleet, error) {
	f, err := oneGenerator(seed)
	f.Pools = pools(160, 160, 80, .05)
	f.Noise.Broken = .05
	f.Noise.BadFraction = .3
	f.Noise.Breaks = time.Hour
	return f, err
}

func manyGenerators(seed uint64) (*fleet.Fleet, error) { return withDeadlines(seed, .9) }

func experienced(seed uint64) (*fleet.Fleet, error) {
	f, err := manyGenerators(seed)
	f.WarmStart = true
	return f, err
}

func tighter(seed uint64) (*fleet.Fleet, error) { return withDeadlines(seed, .92) }

// withDeadlines returns a fleet with three deadlines that need the given fraction of its capacity.
func withDeadlines(seed uint64, utilisation float64) (*fleet.Fleet, error) {
	f := &fleet.Fleet{
		Seed:       seed,
		Noise:      healthyOdds,
		Gates:      fleet.Gates{PerSample: 3 * time.Second},
		Pools:      pools(350, 400, 250, 0),
		Generators: similarGenerators(seed, 20),
	}

	// Each job requests samples from every generator and has one deadline. The deadlines are proportional to the lower
	// bounds for the first job, the first two, and all three.
	const samples = 13_000_000
	for job, share := range []float64{.2, .3, .5} {
		addCampaigns(f, fmt.Sprintf("job-%d", job+1), share*samples, 10)
		lowerBound, err := fleet.MakespanBound(f)
		if err != nil {
			return nil, err
		}
		for i := range f.Generators {
			f.Campaigns[job*len(f.Generators)+i].Deadline = lowerBound
		}
	}
	return f, scaleDeadlines(f, utilisation)
}

// addCampaigns divides samples among one new campaign per generator, with Zipf-distributed sizes (exponent 1.1). Each
// campaign has that many components, of equal quotas.
func addCampaigns(f *fleet.Fleet, name string, samples float64, components int) {
	weights := 0.0
	for i := range f.Generators {
		weights += math.Pow(float64(i+1), -1.1)
	}

	for i := range f.Generators {
		n := samples * math.Pow(float64(i+1), -1.1) / weights
		f.Campaigns = append(f.Campaigns, fleet.Campaign{
			Name:      fmt.Sprintf("%s-%02d", name, i+1),
			Generator: f.Generators[i].Name,
			Quotas:    evenly(uint64(n), components),
			UnitSize:  unitSize,
		})
	}
}

// scaleDeadlines scales the deadlines so that meeting them needs the given fraction of the fleet's capacity.
func scaleDeadlines(f *fleet.Fleet, utilisation float64) error {
	load, err := fleet.Load(f, func(c *fleet.Campaign) time.Duration { return c.Deadline })
	for i := range f.Campaigns {
		f.Campaigns[i].Deadline = time.Duration(float64(f.Campaigns[i].Deadline) * load / utilisation)
	}
	return err
}

func frames(seed uint64) (*fleet.Fleet, error) {
	f := &fleet.Fleet{
		Seed:       seed,
		Noise:      healthyOdds,
		Gates:      fleet.Gates{PerSample: 3 * time.Second},
		Pools:      pools(3000, 4500, 2500, .05),
		Generators: similarGenerators(seed, 6),
	}
	addCampaigns(f, "frames", 47_000_000, 40)
	lowerBound, err := fleet.MakespanBound(f)

	// They are one job: without a common deadline they would get fair shares and finish at different times.
	for i := range f.Campaigns {
		f.Campaigns[i].Deadline = lowerBound * 10 / 9 // needs 90 % of the fleet
	}
	return f, err
}

func experiencedFrames(seed uint64) (*fleet.Fleet, error) {
	f, err := frames(seed)
	f.WarmStart = true
	return f, err
}

func pairs(seed uint64) (*fleet.Fleet, error) {
	f := &fleet.Fleet{
		Seed:       seed,
		Noise:      healthyOdds,
		Gates:      fleet.Gates{PerSample: 3 * time.Second},
		Pools:      pools(160, 160, 80, 0),
		Generators: similarGenerators(seed, 24),
	}

	for i := range f.Pools {
		f.Pools[i].Models = 0 // as many as fit
	}

	for i := range f.Generators {
		f.Generators[i].Memory -= 10 // 20 to 36
	}
	addCampaigns(f, "pairs", 5_000_000, 10)
	return f, nil
}

func slowGates(seed uint64) (*fleet.Fleet, error) {
	f, err := oneGenerator(seed)
	f.Gates = fleet.Gates{PerSample: 200 * time.Millisecond, Cores: 32}
	f.Campaigns[0].Quotas = evenly(2_000_000, 40)
	return f, err
}

// week loads the fleet to 70 %. Campaign sizes vary a hundredfold, and a deadline allows 3 to 8 times the campaign's
// duration on an idle fleet.
func week(seed uint64) (*fleet.Fleet, error) {
	const days = 7
	const perHour = 2
	const utilisation = .7
	f := &fleet.Fleet{
		Seed:       seed,
		Noise:      healthyOdds,
		Gates:      fleet.Gates{PerSample: 3 * time.Second},
		Pools:      pools(40, 40, 20, .05),
		Generators: similarGenerators(seed, 12),
	}

	random := rand.New(rand.NewPCG(seed, 4))

	// Campaigns arrive as a Poisson process, and favour the first generators.
	total := time.Duration(0)
	nextGap := func() time.Duration { return time.Duration(random.ExpFloat64() * float64(time.Hour) / perHour) }
	for at := time.Duration(0); at < days*24*time.Hour; at += nextGap() {
		i := min(random.IntN(12), random.IntN(12))
		c := fleet.Campaign{
			Name:      fmt.Sprintf("campaign-%03d", len(f.Campaigns)+1),
			Generator: f.Generators[i].Name,
			UnitSize:  unitSize,
			Arrival:   at,
			Quotas:    evenly(uint64(100_000*math.Exp(random.NormFloat64())), 5),
		}
		duration, err := soloDuration(f, &c)
		if err != nil {
			return nil, err
		}

		total += duration
		f.Campaigns = append(f.Campaigns, c)
	}

	// Scale their sizes to the utilisation, and give every third a deadline.
	scale := utilisation * days * 24 * float64(time.Hour) / float64(total)
	for i := range f.Campaigns {
		c := &f.Campaigns[i]
		c.Quotas = evenly(uint64(scale*float64(c.Samples())), len(c.Quotas))
		if i%3 == 0 {
			duration, err := soloDuration(f, c)
			if err != nil {
				return nil, err
			}
			c.Deadline = c.Arrival + 10*time.Minute + time.Duration((3+5*random.Float64())*float64(duration))
		}
	}
	return f, nil
}

// soloDuration returns the lower bound on a campaign's duration if it has the whole fleet.
func soloDuration(f *fleet.Fleet, c *fleet.Campaign) (time.Duration, error) {
	return fleet.MakespanBound(&fleet.Fleet{Pools: f.Pools, Generators: f.Generators, Campaigns: []fleet.Campaign{*c}})
}

// shrink keeps a twentieth of the workers, and a five-hundredth of the samples of at most 60 campaigns.
func shrink(f *fleet.Fleet) {
	for i := range f.Pools {
		f.Pools[i].Count = (f.Pools[i].Count + 19) / 20
	}
	f.Campaigns = f.Campaigns[:min(len(f.Campaigns), 60)]
	for i := range f.Campaigns {
		c := &f.Campaigns[i]
		c.Quotas = evenly(c.Samples()/500+uint64(len(c.Quotas)), len(c.Quotas))
	}
}
