package runner

import (
	"context"
	"time"

	"hone/api"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/console"
)

func (r *run) newPreview() *console.Preview {
	if r.Script.Format == "yolo" || r.Script.Format == "coco" { // only the objects have classes
		return &console.Preview{Masks: r.Masks.MaskMeaning, Notef: r.Notef}
	}
	return &console.Preview{ClassFactor: r.ClassFactor(), Masks: r.Masks.MaskMeaning, Notef: r.Notef}
}

// watchFirstSamples prints the first samples of a campaign that the built-in generator or a fleet generates. Those of
// the project's own generator are printed by its worker, before their unit is complete.
func (r *run) watchFirstSamples(ctx context.Context, campaign string) (stop func()) {
	if r.campaigns.PinnedGenerator != "" || !r.campaigns.Created {
		return func() {}
	}

	polling, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for isPolling := true; isPolling && !r.preview.IsFull(); {
			isPolling = wait.Sleep(polling, 500*time.Millisecond)
			r.fetchFirstSamples(ctx, campaign)
		}
	}()

	return func() {
		cancel()
		<-done
	}
}

// fetchFirstSamples ignores errors: the run notices an outage by itself.
func (r *run) fetchFirstSamples(ctx context.Context, campaign string) {
	list, _ := r.client.ListSamples(ctx, campaign, api.SampleFilter{Limit: console.PreviewCount})
	for _, listed := range list.Samples {
		scenario := api.Described{Scenario: map[string]any{}}
		for factor, level := range listed.Levels {
			scenario.Scenario[factor] = level
		}

		for sample, err := range r.client.Samples(ctx, []loop.Digest{listed.Digest}) {
			if err == nil {
				r.preview.Add(listed.Sample, &scenario, sample.Members)
			}
		}
	}
}
