package dispatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"hone/bench/measure"
	"hone/bench/testbed"
	"hone/gpuworker"
	"hone/loop"
)

// failoverPart repeatedly kills the leader with SIGKILL. It measures the time until any unit is acknowledged again, and
// the time until a unit that the new leader leased is acknowledged. It uses real workers and default settings.
type failoverPart struct{}

func (failoverPart) name() string { return "failover" }

// The number of workers, their slots, and the time to generate a unit.
const (
	failoverWorkers = 8
	failoverSlots   = 2
	failoverUnit    = 50 * time.Millisecond
	// minSteadyTime is how long units must have been committed normally before the next kill.
	minSteadyTime = time.Second
)

func (p failoverPart) run(ctx context.Context, o *options) (all []measure.Measure, err error) {
	for _, size := range o.clusterSizes {
		found, err := p.runOn(ctx, o, size)
		all = append(all, found...)
		if err != nil {
			return all, fmt.Errorf("%d nodes: %w", size, err)
		}
	}
	return all, nil
}

func (failoverPart) runOn(ctx context.Context, o *options, size int) (_ []measure.Measure, err error) {
	sized := *o
	sized.nodes = size
	cluster, err := sized.start(ctx, testbed.Product) // the full product, not the coordinator alone
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, cluster.Stop()) }()

	if err := cluster.StartCampaign(ctx, o.unitSize); err != nil {
		return nil, err
	}

	acks := &acknowledgements{units: make(map[string]bool), startedAt: make(map[string]time.Time)}
	workCtx, stopWorkers := context.WithCancel(ctx)
	defer stopWorkers()

	agents, err := startFailoverWorkers(workCtx, &sized, cluster, acks)
	if err != nil {
		return nil, err
	}

	untilAnyAck, untilNewLeaseAck, err := killLeaders(ctx, &sized, cluster, acks)
	if err != nil {
		return nil, err
	}

	// Check that the cluster counts every sample that was acknowledged.
	stopWorkers()
	if err := agents.Wait(); err != nil {
		return nil, err
	}
	committed, err := cluster.Committed(ctx)
	if err != nil {
		return nil, err
	}

	deliveries, units := acks.count()
	lost := max(0, units*o.unitSize-int(committed))
	name := fmt.Sprintf("failover/%d nodes/", size)
	measures := []measure.Measure{{
		Name:  name + "times",
		Value: float64(len(untilAnyAck)),
		Unit:  "leaders",
		Note: fmt.Sprintf("kill -9 of the leader; %d workers of %d slots, units of %v; defaults as shipped",
			failoverWorkers, failoverSlots, failoverUnit),
	},
		measure.Measure{
			Name:  name + "lost",
			Value: float64(lost),
			Unit:  "samples",
			Note:  "acknowledged, and not counted by the cluster",
		}.WithGoal(lost == 0, "0"),
		{
			Name:  name + "again",
			Value: float64(deliveries-units) / float64(len(untilAnyAck)),
			Unit:  "units per leader",
			Note:  "made twice, and counted once",
		}}

	return slices.Concat(measures, failoverTimes(name+"gap", untilAnyAck, "until a unit is acknowledged"),
		failoverTimes(name+"leased", untilNewLeaseAck,
			"until a unit of the new leader is leased, made and acknowledged")), nil
}

// startFailoverWorkers starts real workers, which report to acks through their logs.
func startFailoverWorkers(
	ctx context.Context, o *options, cluster *testbed.Cluster, acks *acknowledgements,
) (*errgroup.Group, error) {
	var agents errgroup.Group
	var servers []string
	for _, n := range cluster.Nodes {
		servers = append(servers, n.URL)
	}

	for i := range failoverWorkers {
		name := fmt.Sprintf("w%d", i)
		agent, err := gpuworker.NewAgent(gpuworker.AgentOptions{
			Server:     strings.Join(servers, ","),
			Name:       name,
			Slots:      failoverSlots,
			Type:       "bench",
			Dir:        filepath.Join(o.dir, fmt.Sprintf("failover-%d-%s", o.nodes, name)),
			Generators: []gpuworker.Generator{slowGenerator{o.payload, acks}},
			Logger:     slog.New(ackLogHandler{acks: acks}),
		})
		if err != nil {
			return nil, err
		}
		agents.Go(func() error { return agent.Run(ctx) })
	}

	return &agents, nil
}

// killLeaders kills the leader, times the recovery and restarts the killed node, o.failovers times. It returns the
// times from each kill until any unit, and until a newly leased unit, is acknowledged.
func killLeaders(
	ctx context.Context, o *options, cluster *testbed.Cluster, acks *acknowledgements,
) (untilAnyAck, untilNewLeaseAck []time.Duration, err error) {
	if _, _, err := acks.await(ctx); err != nil {
		return nil, nil, err
	}

	resumedAt := time.Now()
	for i := range o.failovers {
		time.Sleep(minSteadyTime - time.Since(resumedAt))
		leader, err := cluster.Leader(ctx)
		if err != nil {
			return nil, nil, err
		}

		killed := acks.reset()
		leader.Kill()
		var firstAckAt time.Time
		firstAckAt, resumedAt, err = acks.await(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("after %s was killed: %w", leader.Name, err)
		}

		untilAnyAck = append(untilAnyAck, firstAckAt.Sub(killed))
		untilNewLeaseAck = append(untilNewLeaseAck, resumedAt.Sub(killed))
		fmt.Fprintf(o.log,
			"%d nodes, failover %d of %d: a unit is acknowledged after %v, a newly leased one after %v\n",
			o.nodes, i+1, o.failovers,
			untilAnyAck[i].Round(time.Millisecond), untilNewLeaseAck[i].Round(time.Millisecond))
		if err := cluster.Restart(ctx, leader); err != nil {
			return nil, nil, err
		}
	}

	return untilAnyAck, untilNewLeaseAck, nil
}

// failoverTimes summarises the times from the kills until an event.
func failoverTimes(name string, durations []time.Duration, note string) []measure.Measure {
	underOneSecond := 0
	for _, d := range durations {
		if d < time.Second {
			underOneSecond++
		}
	}

	return []measure.Measure{
		quantile(name+"/p50", durations, .5),
		quantile(name+"/p95", durations, .95),
		quantile(name+"/max", durations, 1),
		measure.Measure{
			Name:  name + "/under 1 s",
			Value: float64(underOneSecond),
			Unit:  "leaders",
			Note:  note,
		}.WithGoal(100*underOneSecond >= 95*len(durations), ">= 95 %%"),
	}
}

// acknowledgements records the connections and commits that agents have logged.
type acknowledgements struct {
	mu         sync.Mutex
	deliveries int
	units      map[string]bool
	// startedAt is when the generation of each unacknowledged unit began.
	startedAt map[string]time.Time

	// Each of these times is zero from reset until its event.
	reconnectedAt time.Time // the first worker connected
	firstAckAt    time.Time // the first acknowledgement after reconnectedAt
	// firstNewLeaseAckAt is the first acknowledgement of a unit whose generation began after reconnectedAt. Such a unit
	// is from the new leader, because workers finish the lost leader's units long before the election.
	firstNewLeaseAckAt time.Time
}

// ackLogHandler is a slog.Handler that turns a worker's log into acknowledgements. unit is the logger's attribute of
// that name: the unit that its messages are about.
type ackLogHandler struct {
	acks *acknowledgements
	unit string
}

func (l ackLogHandler) Enabled(context.Context, slog.Level) bool { return true }
func (l ackLogHandler) WithGroup(string) slog.Handler            { return l }

func (l ackLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		if a.Key == "unit" {
			l.unit = a.Value.String()
		}
	}
	return l
}

// Handle updates the acknowledgements. Each time is set only by its first event since reset, hence cmp.Or.
func (l ackLogHandler) Handle(_ context.Context, r slog.Record) error {
	a := l.acks
	a.mu.Lock()
	defer a.mu.Unlock()

	switch r.Message { // as logged by gpuworker.Agent
	case "connected":
		a.reconnectedAt = cmp.Or(a.reconnectedAt, r.Time)
	case "committed":
		a.deliveries++
		a.units[l.unit] = true
		if !a.reconnectedAt.IsZero() {
			a.firstAckAt = cmp.Or(a.firstAckAt, r.Time)
			if a.startedAt[l.unit].After(a.reconnectedAt) {
				a.firstNewLeaseAckAt = cmp.Or(a.firstNewLeaseAckAt, r.Time)
			}
		}
		delete(a.startedAt, l.unit)
	}

	return nil
}

// count returns the numbers of acknowledged deliveries and distinct units: a unit that was generated twice is
// acknowledged twice.
func (a *acknowledgements) count() (deliveries, units int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.deliveries, len(a.units)
}

// reset starts the measurement of a failover, and returns the time.
func (a *acknowledgements) reset() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reconnectedAt = time.Time{}
	a.firstAckAt = time.Time{}
	a.firstNewLeaseAckAt = time.Time{}
	return time.Now()
}

// await waits until a unit was leased and acknowledged over a new connection.
func (a *acknowledgements) await(ctx context.Context) (first, leased time.Time, err error) {
	err = testbed.WaitUntil(ctx, testbed.StartTimeout, "units are leased and acknowledged", func() bool {
		a.mu.Lock()
		defer a.mu.Unlock()
		first = a.firstAckAt
		leased = a.firstNewLeaseAckAt
		return !leased.IsZero()
	})
	return first, leased, err
}

// slowGenerator is a generator that takes failoverUnit per unit.
type slowGenerator struct {
	payload int
	acks    *acknowledgements
}

func (slowGenerator) Describe() loop.Generator { return testbed.Generator }

func (g slowGenerator) Make(ctx context.Context, work gpuworker.Work, emit func(uint64, []loop.Member) error) error {
	g.acks.mu.Lock()
	g.acks.startedAt[work.Unit.ID()] = time.Now()
	g.acks.mu.Unlock()

	select {
	case <-time.After(failoverUnit):
	case <-ctx.Done():
		return context.Cause(ctx)
	}

	for _, s := range work.Samples {
		content := make([]byte, g.payload)
		copy(content, s.Name.Key())
		if err := emit(s.Name.Index, []loop.Member{{Ext: "bin", Bytes: content}}); err != nil {
			return err
		}
	}
	return nil
}
