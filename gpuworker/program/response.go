package program

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"hone/internal/fulldisk"
	"hone/internal/lists"
	"hone/loop"
)

// This file reads and validates a generator's responses to one request.

// pending maps the index of each of the unit's samples to true, for "not answered yet". markAnswered sets it to false,
// so that a repeated index can be told from an unknown one.
func (u *Unit) pending() map[uint64]bool {
	return lists.Set(lists.Map(u.Samples, func(s Sample) uint64 { return s.Index }))
}

// outcome is a "sample" message: the sample's error, or else a function that waits for its members.
type outcome struct {
	index   uint64
	failure *string
	await   func() ([]loop.Member, error)
}

// receive reads a process's responses for a unit and emits the samples. dir is the directory in which the process
// writes the unit's files. [pool.do] lists what each error means for the process.
func (g *Generator) receive(ctx context.Context, x *exchange, dir string, u *Unit, emit emitFunc) error {
	files, err := newCollector(dir)
	if err != nil {
		return err
	}
	defer files.close()

	if u.Begun != nil {
		u.Begun(x.loadTime)
	}
	if g.script != nil {
		return g.runScript(ctx, x, g.script.outputOf(dir, u), files, emit)
	}

	// The reader runs ahead, so that several samples are encoded at a time.
	ctx, stopReading := context.WithCancel(ctx)
	defer stopReading()
	outcomes := make(chan outcome, 2*cap(encoders))
	var readErr error
	go func() {
		defer close(outcomes)
		readErr = g.readResponses(ctx, x, u, files, outcomes)
	}()

	// After an error from emit, the reader stops at once. After that of a failed sample, it continues until "done", so
	// that the process has no responses left and can take another unit.
	var emitErr, unitErr error
	for o := range outcomes {
		switch {
		case emitErr != nil || unitErr != nil:
		case o.failure != nil:
			unitErr = g.sampleFailed(x, u, o.index, *o.failure)
		default:
			emitErr = emitSample(u, o.index, o.await, emit)
			if emitErr != nil {
				stopReading()
			}
		}
	}
	return cmp.Or(emitErr, readErr, unitErr)
}

// readResponses reads one "sample" message for each sample and then "done". The process may send "failed" at any point.
func (g *Generator) readResponses(
	ctx context.Context, x *exchange, u *Unit, files *collector, outcomes chan<- outcome,
) error {
	pending := u.pending()
	for {
		var (
			response sample
			end      unitDone
			failure  failed
		)
		kind, err := x.next(ctx, map[string]any{"sample": &response, "done": &end, "failed": &failure})
		if err == nil && response.Error != nil {
			err = deviceError(*response.Error)
		}
		switch {
		case err != nil:
			return g.withFirstPending(err, x, u, pending)
		case kind == "failed":
			return g.withFirstPending(cmp.Or(deviceError(failure.Error), failedError(failure)), x, u, pending)
		case kind == "done":
			if end.Millis != nil && u.Took != nil {
				u.Took(time.Duration(*end.Millis) * time.Millisecond)
			}
			return validateDone(end.done, len(u.Samples), pending)
		}

		if err := response.validate(); err != nil {
			return err
		}
		if err := markAnswered(response.Index, len(u.Samples), pending); err != nil {
			return err
		}
		x.restartTimeout()
		if response.Error != nil {
			outcomes <- outcome{index: *response.Index, failure: response.Error}
			continue
		}

		for _, name := range g.pool.description.Outputs {
			if _, ok := response.Files[name]; !ok {
				return RuleOutputs.violated(fmt.Sprintf("%s in every sample, as the description says", name),
					fmt.Sprintf("sample %d without it", *response.Index)).
					withRemedy("name every member in files, or leave it out of outputs")
			}
		}
		outcomes <- outcome{index: *response.Index, await: files.startReading(&response)}
	}
}

// sampleFailed reports a failed sample, and returns an error if the whole unit fails with it.
func (g *Generator) sampleFailed(x *exchange, u *Unit, index uint64, reason string) error {
	factors := g.factorsOf(u, index)
	unitErr := failedError(failed{Error: fmt.Sprintf("sample %d: %s", index, reason)})
	// A lack of disk space, or of memory that other programs hold, is not the sample's fault, so the unit fails.
	isCrowdedOut := LacksMemory(unitErr) && g.pool.o.Room.isCrowded(x.process.resident)
	if u.Failed == nil || fulldisk.IsNamedIn(reason) || isCrowdedOut {
		return withSample(unitErr, "the sample", factors)
	}
	if err := u.Failed(index, &sampleError{reason: reason, factors: factors}); err != nil {
		return withSample(failedError(failed{Error: err.Error()}), "the sample", factors)
	}
	return nil
}

// markAnswered marks an index as answered. An unknown or repeated index is a violation.
func markAnswered(index *uint64, requested int, pending map[uint64]bool) error {
	violation := func(got string) error {
		return RuleIndices.violated(eachOnce(requested), got).
			withRemedy("answer with the index of the sample in the unit")
	}
	if index == nil {
		return violation("one without an index")
	}

	unanswered, known := pending[*index]
	switch {
	case !known:
		return violation(fmt.Sprintf("index %d, which was not asked for", *index))
	case !unanswered:
		return violation(fmt.Sprintf("index %d a second time", *index))
	}

	pending[*index] = false
	return nil
}

// eachOnce describes what RuleIndices expects, for error messages.
func eachOnce(requested int) string {
	return fmt.Sprintf("each of the %d samples that were asked for, once", requested)
}

// validateDone validates a "done" message: every requested sample has been answered, and the count agrees.
func validateDone(end done, requested int, pending map[uint64]bool) error {
	for _, index := range lists.SortedKeys(pending) {
		if pending[index] {
			return RuleIndices.violated(eachOnce(requested), fmt.Sprintf("\"done\" before index %d", index)).
				withRemedy(`if a sample cannot be made, answer {"type":"sample","index":N,"error":"why"}; if the unit cannot, {"type":"failed","error":"why"}`)
		}
	}

	if end.Samples == nil || *end.Samples != requested {
		got := "none"
		if end.Samples != nil {
			got = fmt.Sprint(*end.Samples)
		}
		return RuleIndices.violated(fmt.Sprintf("\"done\" with samples %d", requested), got).
			withRemedy("count the lines that were answered")
	}
	return nil
}

// failedError converts a "failed" message to a violation of RuleMade.
func failedError(f failed) error {
	return RuleMade.violated("an answer", "the program says that it failed: "+cmp.Or(f.Error, "without a reason"))
}
