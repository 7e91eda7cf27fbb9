package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/server/httpapi/route"
)

// Large bodies take turns, while they arrive and while they are handled; small ones pass them.
func TestBodiesShareMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mux := http.NewServeMux()
		to := NewAPI(mux, "test", BodyMemory{Shared: 32 << 20, Single: 100 << 20})
		finish := make(chan struct{})
		huma.Register(to, route.Operation(http.MethodPost, "/hold", "hold", "Hold a document", "Status", api.RoleViewer),
			func(_ context.Context, in *route.Document) (*route.Body[int], error) {
				if strings.HasPrefix(string(in.RawBody), "hold") {
					<-finish
				}
				return &route.Body[int]{Body: len(in.RawBody)}, nil
			})
		send := func(content io.Reader) int {
			answer := httptest.NewRecorder()
			mux.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/hold", content))
			return answer.Code
		}
		expect := func(what, content string, status int, after time.Duration) {
			t.Helper()
			began := time.Now()
			if got := send(strings.NewReader(content)); got != status || time.Since(began) != after {
				t.Errorf("%s: %d after %v, want %d after %v", what, got, time.Since(began), status, after)
			}
		}
		large := strings.Repeat("a", 50_000)
		go send(strings.NewReader("hold" + large))
		synctest.Wait()
		go expect("a second large one", large, http.StatusServiceUnavailable, memoryTimeout)
		synctest.Wait()
		expect("a small one", "a: 1", http.StatusOK, 0)
		expect("one that never fits", strings.Repeat("a", 200_000), http.StatusRequestEntityTooLarge, 0)
		<-time.After(2 * memoryTimeout)
		time.AfterFunc(time.Second, func() { close(finish) })
		expect("a large one in its turn", large, http.StatusOK, time.Second)

		stalled, sender := io.Pipe()
		go send(stalled)
		synctest.Wait()
		long := `{"a":"` + strings.Repeat("a", 5<<19) + `"}`
		expect("beside one that is still arriving", long, http.StatusServiceUnavailable, memoryTimeout)
		expect("a small one", "a: 1", http.StatusOK, 0)
		sender.CloseWithError(io.ErrUnexpectedEOF)
		expect("after that broke off", long, http.StatusOK, 0)
	})
}
