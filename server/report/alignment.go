package report

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"iter"
	"math/rand/v2"
	"slices"

	"hone/api"
	"hone/dataset/media/description"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/lists"
	"hone/loop"
)

// Alignment compares the latest rounds' training images with the reference, which is the set of images that the gate
// named alignment is configured with. The comparison is only reported, and rejects no sample.
type Alignment struct {
	Reference string `json:"reference"`
	// References counts the reference's images that were compared.
	References int              `json:"references"`
	Rounds     []RoundAlignment `json:"rounds"`
}

// RoundAlignment is a two-sample test of a round's images, weighted by their importance weights, against the reference.
type RoundAlignment struct {
	Round int `json:"round"`
	// Samples counts the images that were compared, and Effective is their effective number under the weights.
	Samples   int     `json:"samples"`
	Effective float64 `json:"effective_samples"`
	// MMD estimates the squared maximum mean discrepancy of the pixels. Differs is set if it exceeds Threshold, as it
	// does for 1% of the rounds that match the reference.
	MMD       float64 `json:"mmd_squared"`
	Threshold float64 `json:"threshold"`
	Differs   bool    `json:"differs"`
}

// Limits on what is compared. A set is cut at its byte limit, but not below minCompared images.
const (
	alignmentRounds   = 8   // the latest rounds
	comparedPerRound  = 300 // images
	comparedReference = 600 // images
	minCompared       = 50
	comparedBytes     = 32 << 20 // per round; the reference, with twice the images, gets twice as much
)

// alignment compares the campaign (q.arm) with its reference. It returns nil if the campaign has no alignment gate with
// a reference that may be shown.
func (q *querier) alignment(ctx context.Context) (*Alignment, error) {
	i := slices.IndexFunc(q.arm.GateSetups, func(s api.GateSetup) bool { return s.Gate == loop.AlignmentGate })
	if i < 0 {
		return nil, nil //nolint:nilnil // the report has no such section
	}
	dataset, ok := q.arm.GateSetups[i].References["reference"]
	if !ok || dataset.Protected {
		return nil, nil //nolint:nilnil // as above
	}
	reference, err := q.referenceImages(ctx, dataset)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", dataset, err)
	}

	// Choose samples of the latest rounds, and group them by round.
	rows, err := queryRows[sampleRow](ctx, q, queries.Text("weighted_samples",
		q.arm.schema, q.arm.Name, max(q.arm.Round-alignmentRounds, q.arm.ExpiredRounds), maxSampleBytes, comparedPerRound))
	if err != nil {
		return nil, err
	}
	digests := map[int][]loop.Digest{}
	weights := map[int][]float64{}
	for _, row := range rows {
		digests[row.Round] = append(digests[row.Round], row.Digest)
		weights[row.Round] = append(weights[row.Round], row.Weight)
	}

	// Test each round against the reference. A fixed seed makes the threshold reproducible.
	out := &Alignment{Reference: dataset.String(), References: len(reference), Rounds: []RoundAlignment{}}
	for _, round := range lists.SortedKeys(digests) {
		samples, err := weightedImages(q.client.Samples(ctx, digests[round]), weights[round], comparedBytes)
		if err != nil {
			return nil, err
		}
		if len(samples) < 2 || len(reference) < 2 {
			continue
		}

		test := neighbours.MMD(samples, reference, rand.New(rand.NewPCG(q.arm.Seed, uint64(round))))
		out.Rounds = append(out.Rounds, RoundAlignment{
			Round:     round,
			Samples:   len(samples),
			Effective: test.Effective,
			MMD:       test.Squared,
			Threshold: test.Threshold,
			Differs:   test.Squared > test.Threshold,
		})
	}
	return out, nil
}

// referenceImages returns a random subset of the images of a reference.
func (q *querier) referenceImages(ctx context.Context, r loop.Reference) ([]neighbours.Weighted, error) {
	rows, samples, err := referenceRows(ctx, q.client, r, comparedReference, nil)
	if err != nil {
		return nil, err
	}
	return weightedImages(samples, lists.Map(rows, func(row *api.Row) float64 { return row.Weight }), 2*comparedBytes)
}

// referenceRows returns the rows of a reference that have the lowest digests, and their samples. Digests are hashes, so
// this is a random subset that is the same in every report. skip, unless nil, leaves out rows by their digests.
func referenceRows(
	ctx context.Context, client *api.Client, r loop.Reference, limit int, skip func([32]byte) bool,
) ([]*api.Row, iter.Seq2[api.Sample, error], error) {
	_, allRows, err := client.Rows(ctx, r.Dataset, r.Version, 0)
	if err != nil {
		return nil, nil, err
	}

	// The three slices are parallel, and sorted by digest. With a limit of 3 and the digests [2, 5, 9], 4 is inserted
	// and pushes out 9, whereas 11 is skipped.
	var rows []*api.Row
	var digests []loop.Digest
	var positions []int64
	position := int64(0)
	for row, err := range allRows {
		if err != nil {
			return nil, nil, err
		}

		at, _ := slices.BinarySearchFunc(digests, row.Digest, func(a, b loop.Digest) int {
			return bytes.Compare(a[:], b[:])
		})
		isWanted := !row.Erased && (skip == nil || !skip(row.Digest))
		if n := min(len(digests)+1, limit); at < n && isWanted {
			digests = slices.Insert(digests, at, row.Digest)[:n]
			positions = slices.Insert(positions, at, position)[:n]
			rows = slices.Insert(rows, at, &row)[:n]
		}
		position++
	}

	return rows, client.DatasetRows(ctx, r.String(), positions, digests), nil
}

// weightedImages reads samples until budget bytes are used up. It skips those without a readable image. weights has one
// entry per sample. It iterates over samples twice, and the budget applies only to the second pass.
func weightedImages(
	samples iter.Seq2[api.Sample, error], weights []float64, budget int,
) (images []neighbours.Weighted, err error) {
	// 16-bit images often use only their low bits. A first pass finds the one value that stands for white in the whole
	// set, so that the images keep their relative brightness.
	white := imagefile.WhiteLevel(imagesOf(samples, &err))
	if err != nil {
		return nil, err
	}

	for sample, err := range samples {
		if err != nil {
			return nil, err
		}
		weight := weights[0]
		weights = weights[1:]
		if img := description.Image(sample.Members); img != nil && weight > 0 {
			imagefile.Stretch(img, 0, white)
			images = append(images, neighbours.Weighted{Vector: neighbours.Pixels(img), Weight: weight})
		}

		for _, m := range sample.Members {
			budget -= len(m.Bytes)
		}
		if budget <= 0 && len(images) >= minCompared {
			break
		}
	}

	return images, nil
}

// imagesOf yields the readable images of samples. It stores a read error in failure.
func imagesOf(samples iter.Seq2[api.Sample, error], failure *error) iter.Seq[image.Image] {
	return func(yield func(image.Image) bool) {
		for sample, err := range samples {
			if err != nil {
				*failure = err
				return
			}
			if img := description.Image(sample.Members); img != nil && !yield(img) {
				return
			}
		}
	}
}
