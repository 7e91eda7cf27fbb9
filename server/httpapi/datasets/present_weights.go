package datasets

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// With weights: present, every sample's weight changes with each version. A manifest cannot hold such weights, because
// it is stored as its difference from the previous one. They are computed on request instead, from what never changes:
// the version's selection and its rounds.

const weightsType = "application/octet-stream"

// selectionsOf returns what a version has of each source, in the order of its rows.
func selectionsOf(d *state.DatasetVersion) []state.Mixed {
	if len(d.Sources) > 0 {
		return d.Sources
	}
	return []state.Mixed{{Source: state.Source{Campaign: d.Campaign, Selection: d.Selection}}}
}

// hasPresentWeights reports whether a source consists of training samples of a campaign that had weights: present in
// the last of their rounds.
func hasPresentWeights(s *state.State, source *state.Source) bool {
	if len(source.Selection) == 0 {
		return false
	}
	last := source.Selection[len(source.Selection)-1]
	return last.Domain == sample.Train && s.KeysAt(source.Campaign, last.Round).Weights == loop.WeightsPresent
}

// weights streams the weight of each row of a version.
func (c *routes) weights(ctx context.Context, in *rowsRequest) (*huma.StreamResponse, error) {
	d, err := c.ReadableVersion(ctx, in.Name, in.Version)
	if err != nil {
		return nil, err
	}
	if uint64(in.From) > d.Samples {
		return nil, invalid.Errorf("from", "%s@%d has only %d rows", in.Name, in.Version, d.Samples)
	}

	var sources []iter.Seq2[float64, error]
	start := uint64(0)
	for _, source := range selectionsOf(&d) {
		raked, err := c.rake(ctx, &source.Source)
		if err != nil {
			return nil, err
		}

		first := max(start, uint64(in.From))
		end := start + state.Count(source.Selection)
		switch {
		case first >= end:
		case raked == nil:
			sources = append(sources, c.manifestWeights(ctx, &d, first, end))
		default:
			sources = append(sources, raked.weights(first-start))
		}
		start = end
	}

	return &huma.StreamResponse{Body: func(response huma.Context) {
		response.SetHeader("Content-Type", weightsType)
		if err := writeWeights(response.BodyWriter(), &d, uint64(in.From), sources); err != nil {
			// The status has been sent, so only aborting the connection tells the client of the failure.
			if ctx.Err() == nil {
				c.Logger.Error("weights download aborted", "dataset", in.Name, "error", err)
			}
			panic(http.ErrAbortHandler)
		}
	}}, nil
}

// writeWeights encodes weights that begin at a row. An erased sample gets 0, so that nothing tells of its scenario.
func writeWeights(to io.Writer, d *state.DatasetVersion, row uint64, sources []iter.Seq2[float64, error]) error {
	w := bufio.NewWriterSize(to, 1<<16)
	for _, weights := range sources {
		for weight, err := range weights {
			if err != nil {
				return err
			}
			if d.ErasureOf(row) != nil {
				weight = 0
			}
			encoded := binary.LittleEndian.AppendUint64(w.AvailableBuffer(), math.Float64bits(weight))
			if _, err := w.Write(encoded); err != nil {
				return err
			}
			row++
		}
	}
	return w.Flush()
}

// manifestWeights yields the stored weights of the rows from first to before end.
func (c *routes) manifestWeights(
	ctx context.Context, d *state.DatasetVersion, first, end uint64,
) iter.Seq2[float64, error] {
	return func(yield func(float64, error) bool) {
		manifest, err := c.Objects.OpenManifest(ctx, d.Manifest.Key, int64(first))
		if err != nil {
			yield(0, fmt.Errorf("open manifest: %w", err))
			return
		}
		defer manifest.Close()

		left := end - first
		for row, err := range api.DecodeManifest(manifest) {
			left--
			if !yield(row.Weight, err) || left == 0 {
				return
			}
		}
	}
}
