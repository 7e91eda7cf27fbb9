package report

import (
	"context"
	"encoding/json"
	"fmt"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/spec"
)

// FittedSpace returns the document of a campaign's space, fitted to its latest tilt, or nil if no round is tilted.
func FittedSpace(ctx context.Context, client *api.Client, campaign string) ([]byte, error) {
	a, err := openArm(ctx, client, campaign)
	if err != nil {
		return nil, err
	}
	q := &queries{client: client, runSQL: client.OwnSQL, arm: a}
	count, latest, err := q.tiltedRounds(ctx)
	if err != nil || count == 0 {
		return nil, err
	}

	canonical, err := client.CanonicalRound(ctx, campaign, latest)
	if err != nil {
		return nil, err
	}
	round := new(loop.Round)
	if err := json.Unmarshal(canonical, round); err != nil {
		return nil, fmt.Errorf("decode round %d of %s: %w", latest, campaign, err)
	}
	if round.Tilt == nil && round.Canary != nil {
		round = round.Arm(true)
	}

	definition, err := client.ShowSpace(ctx, a.space.Name, round.SpaceVersion)
	if err != nil {
		return nil, err
	}
	return spec.FitSpace([]byte(definition.Document), round)
}

// tiltedRounds counts the tilted rounds. latest is the last of them or, if there is none, the campaign's last round.
func (q *queries) tiltedRounds(ctx context.Context) (count, latest int, _ error) {
	table, err := q.query(ctx,
		"SELECT count(DISTINCT round), coalesce(max(round), %d) FROM main.tilts WHERE campaign = %s",
		q.arm.Round, api.SQLText(q.arm.Name))
	if err != nil || len(table) == 0 {
		return 0, q.arm.Round, err
	}
	return int(table[0].integer(0)), int(table[0].integer(1)), nil
}

// addTiltStrips adds images of the first and the last round of a tilted campaign, and the real images of its space,
// unless the comparison by likeness has them already.
func (q *queries) addTiltStrips(ctx context.Context, n *Numbers) error {
	if n.GateTilt != nil && n.GateTilt.Likeness != nil {
		return nil
	}
	count, _, err := q.tiltedRounds(ctx)
	if err != nil || count == 0 {
		return err
	}
	reference, err := q.realDataset(ctx)
	if err != nil {
		return err
	}

	const ofVersion = "campaign = %s AND round = %d"
	const ofRound = ofVersion + " AND split = 'train'"
	campaign := api.SQLText(q.arm.Name)
	budget := maxThumbnailBytes
	for _, set := range []struct{ title, condition string }{
		{"Real images of " + reference.Name, fmt.Sprintf(ofVersion, api.SQLText(reference.Name), reference.Version)},
		{"Samples of the first round", fmt.Sprintf(ofRound, campaign, 1)},
		{fmt.Sprintf("Samples of round %d", q.arm.Round), fmt.Sprintf(ofRound, campaign, q.arm.Round)},
	} {
		table, err := q.query(ctx, "SELECT digest FROM %s WHERE %s AND _length <= %d ORDER BY digest LIMIT %d",
			q.arm.table("samples"), set.condition, maxSampleBytes, imagesPerSlice)
		if err != nil {
			return err
		}
		requests := lists.Map(table, func(r row) imageRequest {
			return imageRequest{digest: r.text(0), title: set.title}
		})

		strip := sliceGallery{Name: set.title, noLabels: true}
		if err := q.fetchThumbnails(ctx, &strip, requests, &budget); failsReport(err) {
			return err
		}
		if len(strip.Pictures) > 0 {
			n.tiltStrips = append(n.tiltStrips, strip)
		}
	}
	return nil
}

// realDataset returns the space's largest imported dataset of real examples that a report may show, or the zero value.
func (q *queries) realDataset(ctx context.Context) (api.Dataset, error) {
	table, err := q.query(ctx, `SELECT campaign, round FROM %s
WHERE (campaign, round) IN (SELECT (dataset, version) FROM main.datasets WHERE origin = 'real')
GROUP BY 1, 2 ORDER BY count(*) DESC, 1, 2`, q.arm.table("samples"))
	if err != nil {
		return api.Dataset{}, err
	}

	for _, r := range table {
		d, err := q.client.Dataset(ctx, r.text(0), int(r.integer(1)))
		if failsReport(err) {
			return api.Dataset{}, err
		}
		if err == nil && !d.Protected && !d.Retired {
			return d, nil
		}
	}
	return api.Dataset{}, nil
}

// TiltStrips returns the images that show the effect of the tilt.
func (n *Numbers) TiltStrips() []sliceGallery { return n.tiltStrips }
