package api

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"reflect"
)

// WatchCampaign yields a campaign's current status and then every change, until the campaign has ended. It
// reconnects within the client's retry budget, and stops at the first error.
func (c *Client) WatchCampaign(ctx context.Context, name string) iter.Seq2[Campaign, error] {
	return func(yield func(Campaign, error) bool) {
		var last Campaign
		for {
			resp, err := c.send(ctx, request{method: http.MethodGet, path: campaignPath(name, "watch")})
			if err != nil {
				yield(Campaign{}, err)
				return
			}

			for campaign, err := range decodeCampaigns(resp.Body) {
				if err != nil {
					if isTruncated(err) && ctx.Err() == nil {
						break // the server is gone: try the next one
					}
					resp.Body.Close()
					yield(Campaign{}, fmt.Errorf("watch %s: %w", name, err))
					return
				}

				// A new stream starts with the current status, which may have been yielded already.
				wantsMore := true
				if !reflect.DeepEqual(campaign, last) {
					wantsMore = yield(campaign, nil)
				}
				if !wantsMore || campaign.Ended() {
					resp.Body.Close()
					return
				}
				last = campaign
			}

			resp.Body.Close()
			// The stream has ended before the campaign: reconnect after a pause.
			if err := sleep(ctx, c.Pause); err != nil {
				yield(Campaign{}, err)
				return
			}
		}
	}
}

// decodeCampaigns yields the lines of a stream. A stream that is interrupted, or ends within a line, yields a
// truncatedError.
func decodeCampaigns(r io.Reader) iter.Seq2[Campaign, error] {
	return func(yield func(Campaign, error) bool) {
		lines := bufio.NewReaderSize(r, 1<<16)
		for {
			line, err := readLine(lines)
			if errors.Is(err, io.EOF) && len(line) == 0 {
				return
			}
			if err != nil {
				yield(Campaign{}, &truncatedError{err})
				return
			}

			var campaign Campaign
			if err := json.Unmarshal(line, &campaign); err != nil {
				yield(Campaign{}, err)
				return
			}
			if !yield(campaign, nil) {
				return
			}
		}
	}
}

// maxWatchLine bounds a line, in bytes: a campaign may have many reasons.
const maxWatchLine = 16 << 20

// readLine is like r.ReadBytes('\n'), but gives up on a line that exceeds maxWatchLine.
func readLine(r *bufio.Reader) ([]byte, error) {
	var line []byte
	for {
		part, err := r.ReadSlice('\n')
		line = append(line, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return line, err
		}
		if len(line) > maxWatchLine {
			return nil, fmt.Errorf("a line of more than %d bytes", maxWatchLine)
		}
	}
}
