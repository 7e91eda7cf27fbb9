package gate

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"hone/internal/fault"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/wait"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
	"hone/loop/statistics"
)

// deliveryJudge judges one delivery: a unit of samples that a worker has staged as one archive, the bundle. For each
// sample it derives the row from the name, verifies the bytes, and runs the gates. A gate in this process takes one of
// the stage's CPU slots. A slotted gate runs outside the process, and has slots of its own.
type deliveryJudge struct {
	stage      *Stage
	delivery   *loop.Delivery
	definition *loop.Definition
	sampler    *space.Sampler
	gates      []Gate
	// versions is the list of gate versions that is recorded in rows.
	versions string
	// slottedCapacity is how many samples its slotted gates judge at a time, and rank its position in their queues.
	slottedCapacity int
	rank            rank
	// memory is the budget for the bytes of its samples.
	memory *memoryBudget
	// deliveryCtx is the delivery's context, which does not end when one of its samples fails.
	deliveryCtx context.Context

	mu sync.Mutex
	// usage is what the gates have reported so far.
	usage loop.Usage
}

// totalUsage returns the gates' usage.
func (dj *deliveryJudge) totalUsage() loop.Usage {
	dj.mu.Lock()
	defer dj.mu.Unlock()
	return dj.usage
}

// result is the result for one sample.
type result struct {
	row     loop.SampleRow // without an address
	verdict loop.Verdict
	err     error
}

// errAbandoned marks samples that were not judged because another one failed.
var errAbandoned = errors.New("abandoned")

// run judges consecutive samples in parallel, given their bytes and the position of the first in the delivery. If any
// sample fails, run returns the error with the lowest index.
func (dj *deliveryJudge) run(ctx context.Context, first int, samples [][]byte) ([]result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	// nextIndex is a token that lets one goroutine at a time wait for a CPU slot. So the samples begin in order, and
	// have one place in the queue for slots.
	nextIndex := make(chan int, 1)
	nextIndex <- 0
	results := make([]result, len(samples))

	// judgeNext judges the next sample, and reports whether there was one.
	judgeNext := func() bool {
		i := <-nextIndex
		if i == len(results) || ctx.Err() != nil || !wait.Send(ctx, dj.stage.cpuSlots, struct{}{}) {
			nextIndex <- i
			return false
		}
		nextIndex <- i + 1

		res := &resources{stage: dj.stage, hasSlot: true}
		defer res.release()

		results[i] = dj.judgeSample(ctx, res, first+i, samples[i])
		if results[i].err != nil {
			cancel()
		}
		return true
	}

	// Goroutines are reused, because growing a new one's stack costs more than a cheap gate. A sample that waits for a
	// slotted gate keeps its goroutine, so each then needs its own.
	goroutines := len(results)
	if dj.slottedCapacity == 0 {
		goroutines = min(goroutines, cap(dj.stage.cpuSlots))
	}

	var running sync.WaitGroup
	for range goroutines {
		running.Go(func() {
			for judgeNext() {
			}
		})
	}
	running.Wait()

	// Report the failure itself, not the cancellations that it caused.
	for i := range results {
		if err := results[i].err; err != nil && !errors.Is(err, errAbandoned) && !errors.Is(err, context.Canceled) {
			return nil, err
		}
	}

	// Any remaining errors are due to cancellation.
	return results, context.Cause(ctx)
}

// judgeSample verifies sample i, whose staged bytes are b, and runs the gates on it.
func (dj *deliveryJudge) judgeSample(ctx context.Context, res *resources, i int, b []byte) result {
	r, err := dj.deriveRow(i)
	if err != nil {
		return result{err: err}
	}
	if failure := dj.delivery.Samples[i].Error; failure != "" {
		r.verdict = loop.Verdict{Index: r.row.Name.Index, Reason: cleanReason("the generator failed: " + failure)}
		return r
	}

	members, digest, err := dj.parseAndVerify(i, b)
	if err != nil {
		return result{err: classifyReadError(dj.delivery, err)}
	}

	r.row.Digest = digest
	r.row.Gates = dj.versions
	s := &Sample{
		Space:    &dj.definition.Space,
		Name:     r.row.Name,
		Scenario: r.row.Scenario,
		Members:  members,
		Digest:   digest,
		judge:    dj,
	}
	r.verdict, err = dj.runGates(ctx, res, s)
	if err != nil {
		return result{err: err}
	}

	r.row.Scores = r.verdict.Scores
	r.row.Fingerprint = s.fingerprint
	if rejectsCopies(dj.definition) {
		r.row.Fingerprint = copyFingerprint(members)
	}

	label, _ := lists.First(members, func(m loop.Member) bool { return m.Ext == labelMember })
	if isListable(label.Bytes) {
		r.row.Label = string(label.Bytes)
	}
	return r
}

// isListable reports whether a label may go into SQL, where one invalid value would fail every query that reads them.
func isListable(label []byte) bool {
	return len(label) <= loop.MaxListedLabel && jsontext.Value(label).IsValid()
}

// deriveRow derives from the name of sample i all fields that the worker must not influence. It formats the sampler's
// error as text, because a wrapped *loop.Error would blame the worker.
func (dj *deliveryJudge) deriveRow(i int) (result, error) {
	d := dj.delivery
	name := d.Unit.Name(i)
	scenario, err := dj.sampler.Scenario(name.Domain, name.Component, name.Index)
	if err != nil {
		return result{}, fmt.Errorf("expand %s: %s", name.Key(), err.Error())
	}

	// A scenario that the target lacks, such as a held level with the share 0, has the weight 0. Known weights must be
	// positive, because 0 stands for an unknown weight.
	weight := max(math.SmallestNonzeroFloat64, dj.sampler.ScenarioWeight(name.Domain, name.Component, scenario))
	if math.IsNaN(weight) || math.IsInf(weight, 0) {
		return result{}, fmt.Errorf("expand %s: its importance weight is %v", name.Key(), weight)
	}
	if !space.HasWeights(dj.sampler, name.Domain) {
		weight = 0
	}

	return result{row: loop.SampleRow{
		Campaign:  d.Unit.Campaign,
		Name:      name,
		Seed:      sample.SampleSeed(dj.definition.Seed, name),
		Scenario:  scenario,
		Weight:    weight,
		Worker:    d.Worker,
		Generator: d.Generator.Name + "@" + d.Generator.Version,
		Millis:    float64(d.Millis) / float64(len(d.Samples)),
	}}, nil
}

// parseAndVerify parses the sample's bytes and verifies the name and digest that the worker claimed. A mismatch rejects
// the whole delivery (C16).
func (dj *deliveryJudge) parseAndVerify(i int, b []byte) ([]loop.Member, loop.Digest, error) {
	field := invalid.Index("samples", i)
	key, members, digest, err := sample.ReadSample(b, sample.MaxSampleBytes)
	if err != nil {
		return nil, digest, invalid.At(field, err)
	}

	if want := dj.delivery.Unit.Name(i).Key(); key != want {
		return nil, digest, invalid.Errorf(field, "the bytes are those of %s, not of %s", key, want)
	}
	if claimed := dj.delivery.Samples[i].Digest; digest != claimed && !fault.Planted("trust a worker's digest") {
		return nil, digest, invalid.Errorf(field+".digest", "the staged bytes have digest %s, not %s", digest, claimed)
	}
	return members, digest, nil
}

// runGates runs the gates in the campaign's order, and stops at the first rejection.
func (dj *deliveryJudge) runGates(ctx context.Context, res *resources, s *Sample) (loop.Verdict, error) {
	verdict := loop.Verdict{Index: s.Name.Index, Accepted: true}
	for _, g := range dj.gates {
		if err := ctx.Err(); err != nil {
			return verdict, errAbandoned
		}

		ok, reason, scores, err := dj.callGate(ctx, res, g, s)
		if err != nil {
			if ctx.Err() != nil {
				return verdict, errAbandoned
			}
			// Do not wrap err: a gate's error must not be mistaken for an invalid delivery or for missing bytes.
			return verdict, fmt.Errorf("gate %s on %s: %s", g.Name(), s.Name.Key(), err.Error())
		}

		for _, score := range scores {
			score.Name = g.Name() + "." + score.Name
			verdict.Scores = append(verdict.Scores, score)
		}

		if !ok {
			verdict.Accepted = false
			verdict.Gate = g.Name()
			verdict.Reason = cleanReason(reason)
			break
		}
	}

	lists.SortBy(verdict.Scores, func(score loop.Score) string { return score.Name })
	for i, score := range verdict.Scores {
		isDuplicate := i > 0 && score.Name == verdict.Scores[i-1].Name
		if !statistics.Finite(score.Value) || isDuplicate {
			return verdict, fmt.Errorf("score %s of %s: %v, or given twice", score.Name, s.Name.Key(), score.Value)
		}
	}
	return verdict, nil
}

// resources is what a sample holds in this process: a CPU slot, and memory for decoded images.
type resources struct {
	stage   *Stage
	hasSlot bool
	memory  int64
	// parked is the memory of the images that the sample keeps while it waits for a slotted gate; see park.
	parked int64
}

// acquire waits for a CPU slot and for the memory to decode the sample's images, unless the sample holds them.
func (r *resources) acquire(ctx context.Context, s *Sample) error {
	if !r.hasSlot && !wait.Send(ctx, r.stage.cpuSlots, struct{}{}) {
		return ctx.Err()
	}

	r.hasSlot = true
	if r.memory > 0 {
		return nil
	}

	size := r.stage.imageMemory.cost(s.decodedSize())
	err := r.stage.imageMemory.Acquire(ctx, size)
	if err == nil {
		r.memory = size
		r.unpark()
	}
	return err
}

// release returns everything that the sample holds. It may be called repeatedly.
func (r *resources) release() {
	if r.memory > 0 {
		r.stage.imageMemory.Release(r.memory)
	}
	if r.hasSlot {
		<-r.stage.cpuSlots
	}
	r.hasSlot = false
	r.memory = 0
	r.unpark()
}

// park releases a sample's resources before it waits for a slotted gate, one with its own concurrency. If keep is true
// and there is room, the sample keeps its decoded images; otherwise a later gate decodes them again.
func (r *resources) park(s *Sample, keep bool) {
	size := r.memory + r.parked // it may still be parked from the previous gate
	r.release()
	if keep && len(s.decoded) > 0 && r.stage.parkedMemory.TryAcquire(size) {
		r.parked = size
	} else {
		s.decoded = nil
	}
}

// unpark returns the memory that park reserved.
func (r *resources) unpark() {
	if r.parked > 0 {
		r.stage.parkedMemory.Release(r.parked)
		r.parked = 0
	}
}

// decodesAfter reports whether a gate that runs in this process, which is one without slots, follows g. Such a gate may
// need the decoded images.
func (dj *deliveryJudge) decodesAfter(g Gate) bool {
	at := slices.IndexFunc(dj.gates, func(other Gate) bool { return other.Name() == g.Name() })
	return slices.ContainsFunc(dj.gates[at+1:], func(later Gate) bool { return dj.stage.slots[later.Name()] == nil })
}

// callGate acquires capacity and runs a gate. A sample releases its resources while it waits for a slotted gate.
func (dj *deliveryJudge) callGate(
	ctx context.Context, res *resources, g Gate, s *Sample,
) (ok bool, reason string, scores []loop.Score, err error) {
	if slots := dj.stage.slots[g.Name()]; slots != nil {
		res.park(s, dj.decodesAfter(g))
		if batched, ok := g.(Batched); ok && slots.batch > 1 {
			return dj.callBatched(ctx, slots, batched, s)
		}
		if err := slots.acquire(ctx, dj.rank); err != nil {
			return false, "", nil, err
		}
		defer slots.release()

		// A gate that declares a concurrency is taken to call a paid service.
		if paidService, ok := g.(interface{ Concurrency() int }); ok && paidService.Concurrency() > 0 {
			ctx = dj.deliveryCtx // another sample's failure must not abandon the call before it has reported its usage
		}
	} else if err := res.acquire(ctx, s); err != nil {
		return false, "", nil, err
	}

	start := time.Now()
	if res.hasSlot { // a slotted gate reads the files itself
		if err := dj.readMedia(ctx, s); err != nil {
			return false, "", nil, err
		}
	}
	ok, reason, scores, err = safeJudge(ctx, g, s)
	if err == nil {
		dj.stage.latencies.observe(g.Name(), dj.definition.Generator, dj.stage.concurrency(g.Name()), time.Since(start))
	}
	return ok, reason, scores, err
}

// safeJudge converts a gate's panic into an error: a buggy gate must neither crash the server nor reject a sample that
// it never judged.
func safeJudge(ctx context.Context, g Gate, s *Sample) (ok bool, reason string, scores []loop.Score, err error) {
	defer recoverAs(&err)
	return g.Judge(ctx, s)
}

// recoverAs turns a panic into *err. It must be deferred directly.
func recoverAs(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("panic: %v", p)
	}
}

// maxReason bounds a reason in bytes, because reasons are stored in state and in tables.
const maxReason = 256

// cleanReason makes a reason fit for storage: not empty, valid UTF-8, and at most maxReason bytes.
func cleanReason(reason string) string {
	reason = cmp.Or(reason, "no reason given")
	return humanize.Clip(reason, maxReason)
}
