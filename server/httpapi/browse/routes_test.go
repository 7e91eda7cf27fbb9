package browse

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/loop"
	"hone/server/httpapi/route"
	"hone/server/resultcache"
)

func TestACachedSummaryIsCurrentOrHasItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := new(routes)
		c.schemas.Store("lab", "lab")
		request := httptest.NewRequest(http.MethodGet, "/", nil)
		request.Header.Set("Cache-Control", "max-stale")
		ctx := route.WithConsistency(request).Context()

		want := func(when string, revision resultcache.Revision, sequence uint64, ageSeconds int) {
			t.Helper()
			subject := &campaign{Campaign: &loop.Campaign{}, Space: &loop.Space{Name: "lab"}}
			got, err := cachedResult(ctx, c, subject, revision.Slowly(), 0, nil, func(context.Context) (api.PassRates, error) {
				return api.PassRates{Sequence: revision.Sequence}, nil
			})
			if err != nil || got.Sequence != sequence || got.AgeSeconds != ageSeconds {
				t.Errorf("%s: got %+v, %v; want sequence %d and age %d", when, got, err, sequence, ageSeconds)
			}
			synctest.Sleep(3 * time.Second)
		}

		want("at first", resultcache.Revision{Inputs: "1 sample", Sequence: 1}, 1, 0)
		want("after another campaign's change", resultcache.Revision{Inputs: "1 sample", Sequence: 2}, 1, 0)
		want("while it generates", resultcache.Revision{Inputs: "2 samples", Sequence: 3}, 1, 6)

		end := resultcache.Revision{Inputs: "3 samples", Sequence: 4, Settled: true}
		want("as it ends", end, 1, 9)
		want("at the next request", end, 4, 0)
	})
}
