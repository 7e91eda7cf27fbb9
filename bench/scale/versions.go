package scale

import (
	"context"
	"fmt"

	"hone/api"
	"hone/internal/humanize"
)

// The first request for a large version computes its digest (C26). That is measured apart, so these functions wait for
// a version without asking for it.

// waitForRound waits until the next round is published.
func (r *scaleRun) waitForRound(ctx context.Context) error {
	return r.waitForVersion(ctx, "c", &r.Rounds, func(version int) (bool, error) {
		round, err := r.client.Round(ctx, "c", version, 0 /* wait */)
		return round.State == api.RoundPublished, err
	})
}

// waitForRevision waits until the latest round's version names the next revised version.
func (r *scaleRun) waitForRevision(ctx context.Context) error {
	return r.waitForVersion(ctx, "c.revised", &r.Revisions, func(version int) (bool, error) {
		revised, err := r.client.Dataset(ctx, "c", r.Rounds)
		return revised.Revised == humanize.Versioned("c.revised", version), err
	})
}

// waitForVersion waits for a dataset's next version. It then increments published, the number of its versions.
func (r *scaleRun) waitForVersion(
	ctx context.Context, name string, published *int, exists func(version int) (bool, error),
) error {
	version := *published + 1
	err := r.retry(ctx, "the version is not published", func() error {
		found, err := exists(version)
		if err == nil && !found {
			err = fmt.Errorf("there is no %s@%d", name, version)
		}
		return err
	})
	if err != nil {
		return err
	}

	return r.update(func() {
		*published = version
		r.current.Published = true
	})
}

// lookUpLatest records the size of the version that was published last.
func (r *scaleRun) lookUpLatest(ctx context.Context) error {
	name, version := r.latestVersion()
	return r.retry(ctx, "the latest version cannot be read", func() error {
		dataset, err := r.client.Dataset(ctx, name, version)
		if err != nil {
			return err
		}
		return r.update(func() { r.Samples = int(dataset.Samples) })
	})
}
