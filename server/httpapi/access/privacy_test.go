package access

import (
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/wait"
	"hone/tests/coordinatortest"
)

// stalledClient is a client that stops reading, so that its handler blocks until the write deadline has passed.
type stalledClient struct {
	*httptest.ResponseRecorder
	cut chan struct{}
}

func (c stalledClient) Write(p []byte) (int, error) {
	<-c.cut
	return len(p), nil
}

func (c stalledClient) SetWriteDeadline(deadline time.Time) error {
	if !deadline.IsZero() && deadline.Before(time.Now()) && !wait.Closed(c.cut) {
		close(c.cut)
	}
	return nil
}

// openStreams starts one stream of each kind, and returns the channels that are closed when they end.
func openStreams(f *fixture, token api.Token) map[string]<-chan struct{} {
	authorization := "Bearer " + token.Encode()
	flight, done, err := f.guard.AdmitReader(f.T.Context(), authorization, "client")
	if err != nil {
		f.T.Fatal(err)
	}
	f.T.Cleanup(done)

	streams := map[string]<-chan struct{}{"Flight SQL": flight.Done()}
	for _, path := range []string{"watch", "rounds/2?wait=50s", "rounds/1/canonical"} {
		r := httptest.NewRequestWithContext(f.T.Context(), "GET", "/v1/campaigns/c/"+path, nil)
		r.Header.Set("Authorization", authorization)
		client := stalledClient{httptest.NewRecorder(), make(chan struct{})}
		if !strings.HasSuffix(path, "canonical") {
			close(client.cut) // only the download stalls
		}

		ended := make(chan struct{})
		streams[path] = ended
		go func() {
			defer close(ended)
			f.handler.ServeHTTP(client, r)
		}()
	}
	return streams
}

func TestStreamsEndWhenAccessDoesC39(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		f.Campaign("name: c\nsamples: 20\nrounds: 2\nlearn_from: [{model_line: net}]\n")
		f.Pass(time.Second)
		ownerToken := f.token(api.RoleViewer, time.Hour, "vision")
		owner := openStreams(f, ownerToken)
		outsider := openStreams(f, f.token(api.RoleViewer, time.Hour, "speech"))
		expect := func(streams map[string]<-chan struct{}, want bool) {
			t.Helper()
			time.Sleep(sweepInterval)
			synctest.Wait()
			for name, ended := range streams {
				if wait.Closed(ended) != want {
					t.Errorf("%s has ended: %v, want %v", name, !want, want)
				}
			}
		}
		expect(outsider, false)

		f.Must("POST", "/v1/spaces", "owner: vision\nvisibility: private\n"+coordinatortest.SpaceDocument)
		expect(outsider, true)
		expect(owner, false)

		f.wants(200, f.token(api.RoleOperator, time.Hour).Encode(), "POST /v1/tokens/"+ownerToken.ID+"/revoke", "{}")
		expect(owner, true)
	})
}

// C39: a campaign reserves the names of its datasets, and a claim outlives its resource.
func TestARefusalForAnUnusedPrivateNameDoesNotNameItsOwnerC39(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		f.Campaign("name: c\nowner: vision\nsamples: 10\nrounds: 1\n")
		f.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument+"owner: vision\nvisibility: private\n")
		claim := state.Assignment{Kind: state.DatasetKind, Name: "claimed", Owner: "vision"}
		f.Propose(state.Command{AssignOwner: &state.AssignOwner{Assignment: claim}})
		speech := f.token(api.RoleTuner, time.Hour, "speech").Encode()

		for _, name := range []string{"c", "c.eval", "c.revised", "claimed"} {
			if said := f.wants(403, speech, "POST /v1/datasets/"+name+"/answers", "{}"); strings.Contains(said, "vision") {
				t.Errorf("dataset %s: %s", name, said)
			}
		}
	})
}
