package report

import (
	"context"
	"fmt"

	"hone/api"
	"hone/api/spec"
	"hone/internal/lists"
)

// A tilt shifts a round's distribution of scenarios towards those whose samples scored highly.

// FittedSpace returns the document of a campaign's space, fitted to its latest tilt, or nil if no round is tilted.
func FittedSpace(ctx context.Context, client *api.Client, campaign string) ([]byte, error) {
	a, err := openArm(ctx, client, campaign)
	if err != nil {
		return nil, err
	}
	q := &querier{client: client, runSQL: client.OwnSQL, arm: a}
	count, latest, err := q.tiltedRounds(ctx)
	if err != nil || count == 0 {
		return nil, err
	}

	round, err := fetchRound(ctx, client, campaign, latest)
	if err != nil {
		return nil, err
	}
	// A round that tries a canary policy has two arms, and only the canary's may be tilted. Arm(true) extracts it.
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
func (q *querier) tiltedRounds(ctx context.Context) (count, latest int, _ error) {
	type summary struct{ Count, Latest int }
	rows, err := queryRows[summary](ctx, q, queries.Text("tilted_rounds", q.arm.Name, q.arm.Round))
	if err != nil || len(rows) == 0 {
		return 0, q.arm.Round, err
	}
	return rows[0].Count, rows[0].Latest, nil
}

// addTiltStrips adds two rows of thumbnails to the report of a tilted campaign: samples of its first and its last round.
// It adds none if the experiment's description or the section on likeness has such images.
func (q *querier) addTiltStrips(ctx context.Context, n *Numbers) error {
	if n.experiment != nil || (n.GateTilt != nil && n.GateTilt.Likeness != nil) {
		return nil
	}
	count, _, err := q.tiltedRounds(ctx)
	if err != nil || count == 0 {
		return err
	}
	n.tiltStrips, err = q.strips(ctx,
		stripSource{title: "Samples of the first round", round: 1},
		stripSource{title: fmt.Sprintf("Samples of round %d", q.arm.Round), round: q.arm.Round})
	return err
}

// stripSource selects the training samples of a round.
type stripSource struct {
	title string
	round int
}

// strips returns a row of thumbnails for each source. It omits empty rows.
func (q *querier) strips(ctx context.Context, sources ...stripSource) (strips []sliceGallery, _ error) {
	budget := maxThumbnailBytes
	add := func(title string, digests []string) error {
		requests := lists.Map(digests, func(digest string) imageRequest { return imageRequest{digest, title} })
		strip := sliceGallery{Name: title, noLabels: true}
		err := q.fetchThumbnails(ctx, &strip, requests, &budget)
		if len(strip.Pictures)+len(strip.Texts) > 0 {
			strips = append(strips, strip)
		}
		return err
	}

	for _, source := range sources {
		digests, err := queryRows[string](ctx, q, queries.Text("strip_samples",
			q.arm.schema, q.arm.Name, source.round, maxSampleBytes, imagesPerSlice))
		if err != nil {
			return nil, err
		}
		if err := add(source.title, digests); failsReport(err) {
			return nil, err
		}
	}
	return strips, nil
}

// TiltStrips returns the images that show the effect of the tilt.
func (n *Numbers) TiltStrips() []sliceGallery { return n.tiltStrips }
