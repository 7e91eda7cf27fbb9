package api

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"net/http"
	"net/url"
	"strconv"
)

// Weights streams the weight of each row of a dataset version. They differ from the manifest's only if the version has
// PresentWeights. The sequence ends at the first error, and an interrupted download resumes where it stopped.
func (c *Client) Weights(ctx context.Context, d *Dataset) iter.Seq2[float64, error] {
	return func(yield func(float64, error) bool) {
		row := int64(0)
		err := c.readResuming(ctx, func() (progressed bool, _ error) {
			response, err := c.tryServers(ctx, request{
				method: http.MethodGet,
				path:   v1Path("datasets", d.Name, number(d.Version), "weights"),
				query:  url.Values{"from": {strconv.FormatInt(row, 10)}},
			})
			if err != nil {
				return false, err
			}
			defer response.Body.Close()

			body := bufio.NewReader(response.Body)
			var encoded [8]byte
			for ; row < d.Samples; row++ {
				if _, err := io.ReadFull(body, encoded[:]); err != nil {
					return progressed, &truncatedError{err}
				}
				progressed = true
				if !yield(math.Float64frombits(binary.LittleEndian.Uint64(encoded[:])), nil) {
					return true, errStopped
				}
			}
			return progressed, nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(0, fmt.Errorf("weights of %s@%d: %w", d.Name, d.Version, err))
		}
	}
}
