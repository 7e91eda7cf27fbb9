package testbed

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"hone/loop"
)

// Generator is the generator that the benchmark's workers offer and its campaign requests.
var Generator = loop.Generator{Name: "bench", Version: "1"}

const campaignSpace = `name: bench
factors:
  - {name: light, kind: categorical, levels: {day: 0.5, night: 0.5}}
`

const campaignDocument = `name: bench
space: bench
generator: bench
seed: 1
make: [{count: %d}]
unit_size: %d
`

// StartCampaign creates a campaign that is too large to finish during the benchmark, with unitSize samples per unit.
func (c *Cluster) StartCampaign(ctx context.Context, unitSize int) error {
	if _, err := c.Client.PutSpace(ctx, []byte(campaignSpace)); err != nil {
		return err
	}
	if _, err := c.Client.CreateCampaign(ctx, fmt.Appendf(nil, campaignDocument, 1<<30, unitSize)); err != nil {
		return err
	}
	return WaitUntil(ctx, StartTimeout, "the round opens", func() bool {
		_, err := c.Client.Round(ctx, "bench", 1, 0)
		return err == nil
	})
}

// Committed returns the cluster's count of committed samples.
func (c *Cluster) Committed(ctx context.Context) (uint64, error) {
	campaign, err := c.Client.Campaign(ctx, "bench")
	return campaign.Committed, err
}

// CreateCampaigns creates the campaign bench, and further ones like it until there are n.
func (c *Cluster) CreateCampaigns(ctx context.Context, n int) error {
	const samples, unitSize = 1 << 30, 1 // so many samples that no campaign ends
	if err := c.StartCampaign(ctx, unitSize); err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(8)
	for i := 1; i < n; i++ {
		document := fmt.Sprintf(campaignDocument, samples, unitSize)
		document = strings.Replace(document, "bench", fmt.Sprintf("campaign-%d", i), 1) // the campaign's name
		group.Go(func() error {
			_, err := c.Client.CreateCampaign(ctx, []byte(document))
			return err
		})
	}
	return group.Wait()
}
