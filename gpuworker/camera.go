package gpuworker

import (
	"context"
	"slices"

	"hone/dataset/media/camera"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
)

// makeWork has a generator make some work. If the space has camera factors, the generator gets the work without them,
// and the camera changes each sample that it emits. Reused samples have passed the camera already.
func makeWork(ctx context.Context, g Generator, work Work, emit func(index uint64, members []loop.Member) error) error {
	if work.reuse != nil {
		rest, err := work.reuse(&work)
		if err != nil {
			return err
		}
		work.Samples = rest
	}
	if len(work.Samples) == 0 {
		work.Take()
		work.Begin(0)
		work.Took(0) // so that the scheduler does not expect the generator to be this fast
		return nil
	}

	if !space.HasCamera(work.Space) {
		return g.Make(ctx, work, emit)
	}

	own := work
	own.Space = space.WithoutCamera(work.Space)
	own.Samples = lists.Map(work.Samples, func(s Sample) Sample {
		s.Scenario = space.Within(own.Space, s.Scenario)
		return s
	})

	return g.Make(ctx, own, func(index uint64, members []loop.Member) error {
		at := slices.IndexFunc(work.Samples, func(s Sample) bool { return s.Name.Index == index })
		if at < 0 {
			return emit(index, members) // which rejects the index
		}

		sample := &work.Samples[at]
		members, obstacle, err := camera.Apply(members, work.Space, sample.Scenario, sample.Seed)
		if err != nil {
			return work.Fail(index, err)
		}
		if obstacle != "" {
			work.onUnframed(obstacle)
		}
		return emit(index, members)
	})
}
