package lake

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/minio/minio-go/v7"

	"hone/api"
)

func TestAnOutageOfTheStoreIsCalledThatUntilItEnds(t *testing.T) {
	var down atomic.Bool
	t.Setenv("AWS_ENDPOINT_URL", serve(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			disconnect(w, r)
		}
		w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
		fmt.Fprintln(w, "ours")
	}))
	t.Setenv("AWS_ENDPOINT_URL_S3", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ACCESS_KEY_ID", "hone")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	setForTest(t, &minio.MaxRetry, 1)
	l := openNode(t, "s3://hone")

	down.Store(true)
	_, err := l.Put(t.Context(), Pack, 1, 1, writing([]byte("pack")))
	const want = `the object store (bucket "hone" at http://127.0.0.1:`
	if problem := api.ProblemFrom(err); problem.Status != http.StatusServiceUnavailable || !strings.HasPrefix(problem.Detail, want) {
		t.Errorf("a client gets %d: %v", problem.Status, problem)
	}
	if _ = l.probe(t.Context(), "ours"); !strings.HasPrefix(l.Outage(), want) {
		t.Errorf("the status has %q", l.Outage())
	}

	down.Store(false)
	if err := l.probe(t.Context(), "ours"); err != nil || l.Outage() != "" {
		t.Errorf("after the outage, the status has %q: %v", l.Outage(), err)
	}
}
