package baseline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"hone/gpuworker/program"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

const (
	// maxCalls limits the calls of a command that writes fewer samples than it is asked for.
	maxCalls = 5
	// seedStride separates the seeds of further calls from those of other repetitions.
	seedStride = 1_000_003
	// seedShift undoes the shortening of a sample's seed to {seed}.
	seedShift = 33
)

// Worker starts the command of the key before. embedded.Worker implements it, and documents the methods.
type Worker interface {
	OpenBefore(ctx context.Context) (_ *program.Generator, stop func(), _ error)
	BeforeFailed(cause error) error
}

// generate calls the command once for all samples. It asks again for missing ones, as long as that gives new samples.
func (d *Data) generate(ctx context.Context, samples *collection, seed uint64, count int) error {
	generator, stop, err := d.Worker.OpenBefore(ctx)
	if err != nil {
		return err
	}
	defer stop()

	began := time.Now()
	defer func() { d.elapsed += time.Since(began) }()

	for call := uint64(0); call < maxCalls && len(samples.examples) < count; call++ {
		earlier := len(samples.examples)
		d.Notef("before: calling your command for %s.", humanize.Count(count-earlier, "sample"))
		if err := d.call(ctx, generator, samples, seed+call*seedStride, count-earlier); err != nil {
			return d.Worker.BeforeFailed(err)
		}
		if len(samples.examples) == earlier {
			break
		}
	}

	if len(samples.examples) < count {
		d.WarnNow(fmt.Sprintf("The command of before gave only %d of %d samples. Check that it gets {count} and {seed}.",
			len(samples.examples), count))
	}
	return nil
}

// call adds the samples of one call, except for those that an earlier call has written too.
func (d *Data) call(ctx context.Context, generator *program.Generator, samples *collection, seed uint64, count int) error {
	var failure error
	unit := program.Unit{
		ID:           "before",
		CampaignSeed: seed,
		Space:        &loop.Space{},
		Block:        count,
		Samples: lists.Tabulate(count, func(i int) program.Sample {
			return program.Sample{Index: uint64(i), Seed: seed << seedShift}
		}),
		Failed: func(_ uint64, cause error) error {
			failure = cause
			return nil
		},
	}

	isEarlier := maps.Clone(samples.digests)
	err := generator.Make(ctx, unit, func(_ uint64, members []loop.Member) error {
		d.generated++
		return samples.add(fmt.Sprint("sample ", len(samples.examples)+1), members, isEarlier)
	})
	if err == nil && len(samples.examples) == 0 {
		return failure
	}
	return cmp.Or(errors.Unwrap(err), err) // without the name of the generator
}
