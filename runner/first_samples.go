package runner

import (
	"context"
	"time"

	"hone/api"
	"hone/internal/wait"
	"hone/loop"
	"hone/runner/console"
)

func (s *session) newPreview() *console.Preview {
	if s.Script.Format == "yolo" || s.Script.Format == "coco" { // only the objects have classes
		return &console.Preview{Masks: s.Masks.MaskMeaning, Gates: s.BaseCampaign.Gates, Notef: s.Notef}
	}
	return &console.Preview{ClassFactor: s.ClassFactor(), Masks: s.Masks.MaskMeaning, Gates: s.BaseCampaign.Gates, Notef: s.Notef}
}

// watchFirstSamples prints the first samples of a campaign that the built-in generator or a fleet generates. Those of
// the project's own generator are printed by its worker, before their unit is complete.
func (s *session) watchFirstSamples(ctx context.Context, preview *console.Preview, campaign string) (stop func()) {
	if s.campaigns.PinnedGenerator != "" || !s.campaigns.Created {
		return func() {}
	}

	polling, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for isPolling := true; isPolling && !preview.IsFull(); {
			isPolling = wait.Sleep(polling, 500*time.Millisecond)
			s.fetchFirstSamples(ctx, preview, campaign)
		}
	}()

	return func() {
		cancel()
		<-done
	}
}

// fetchFirstSamples ignores errors: the run notices an outage by itself.
func (s *session) fetchFirstSamples(ctx context.Context, preview *console.Preview, campaign string) {
	list, _ := s.client.ListSamples(ctx, campaign, api.SampleFilter{Limit: console.PreviewCount})
	for _, listed := range list.Samples {
		scenario := api.Described{Scenario: map[string]any{}}
		for factor, level := range listed.Levels {
			scenario.Scenario[factor] = level
		}

		for sample, err := range s.client.Samples(ctx, []loop.Digest{listed.Digest}) {
			if err == nil {
				preview.Add(listed.Sample, &scenario, sample.Members)
			}
		}
	}
}
