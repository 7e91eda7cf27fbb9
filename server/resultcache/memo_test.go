package resultcache

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
)

func TestARequestRunsEqualQueriesOnce(t *testing.T) {
	page := SharingQueries(t.Context())
	for _, step := range []struct {
		name    string
		ctx     context.Context
		query   string
		atLeast uint64
		err     error
		runs    bool
	}{
		{"the first query runs", page, "FROM a", 1, nil, true},
		{"an equal one does not", page, "FROM a", 1, nil, false},
		{"another text runs", page, "FROM b", 1, nil, true},
		{"a later sequence runs", page, "FROM a", 2, nil, true},
		{"another page shares nothing", SharingQueries(t.Context()), "FROM a", 1, nil, true},
		{"another request shares nothing", t.Context(), "FROM a", 1, nil, true},
		{"a query fails", page, "FROM c", 1, context.Canceled, true},
		{"its failure is not shared", page, "FROM c", 1, nil, true},
	} {
		ran := false
		table, err := Query(step.ctx, step.query, step.atLeast, func() (api.Table, error) {
			ran = true
			return api.Table{Sequence: step.atLeast}, step.err
		})
		if ran != step.runs || !errors.Is(err, step.err) || table.Sequence != step.atLeast {
			t.Errorf("%s: ran %t, and returned %+v, %v", step.name, ran, table, err)
		}
	}
}

func TestAPanelStopsWaitingForAnotherPanelsQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page := SharingQueries(t.Context())
		slow := func() (api.Table, error) {
			<-t.Context().Done()
			return api.Table{}, nil
		}
		go func() { _, _ = Query(page, "FROM a", 1, slow) }()
		synctest.Wait()

		panel, cancel := context.WithTimeout(page, time.Second)
		defer cancel()
		if _, err := Query(panel, "FROM a", 1, slow); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v", err)
		}
	})
}
