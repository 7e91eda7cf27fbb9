package access

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hone/api"
	"hone/coordinator"
	"hone/coordinator/state"
	"hone/loop"
	"hone/loop/sample"
	"hone/server/ca"
	"hone/server/httpapi"
	"hone/tests/coordinatortest"
)

// fixture is a guarded API on a real log, in virtual time. The tests in tests/integration cover most of roles and owners.
type fixture struct {
	*coordinatortest.World
	guard     *Guard
	handler   http.Handler
	stopGuard func()

	mu  sync.Mutex
	log strings.Builder
}

func guardedTest(t *testing.T, logOnly bool, test func(*testing.T, *fixture)) {
	coordinatortest.In(t, coordinator.Options{}, func(t *testing.T, w *coordinatortest.World) {
		authority, err := ca.New()
		if err != nil {
			t.Fatal(err)
		}

		f, mux, dir := &fixture{World: w}, http.NewServeMux(), t.TempDir()
		f.guard = New(Options{Coordinator: w.Coord, Authority: authority, LogOnly: logOnly, AuditLog: dir + "/audit.jsonl", AuditPosition: dir + "/audit.position", Logger: slog.New(slog.NewTextHandler(f, nil))})
		routes := httpapi.NewAPI(mux, "test", httpapi.BodyMemory{Shared: 1 << 28, Single: 1 << 28}, f.guard.Authorise)
		httpapi.Register(routes, httpapi.Options{Coordinator: w.Coord, Gates: w.Gates, Queries: w.View, Staging: w.Lake})
		f.guard.Register(routes)
		f.handler = f.guard.Filter(httpapi.RouteToLeader(w.Coord, nil, mux))
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = f.guard.Run(ctx) })
		f.stopGuard = func() { stop(); running.Wait() }
		defer f.stopGuard()
		test(t, f)
	})
}

func (f *fixture) Write(p []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log.Write(p)
}

func (f *fixture) logged() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.log.String()
}

func (f *fixture) token(role api.Role, lifetime time.Duration, owners ...string) api.Token {
	t := api.GenerateToken()
	f.Propose(state.Command{CreateTokens: &state.CreateTokens{Tokens: []state.Token{{ID: t.ID, Name: strings.Join(append(owners, string(role)), "-"), Role: string(role), Owners: owners,
		Hash: t.Hash(), ReadOnlyHash: t.ReadOnly().Hash(), Expires: time.Now().Add(lifetime).UnixMicro()}}}})
	return t
}

// wants sends a request, given as "METHOD PATH", with a token or a cookie, and checks its status.
func (f *fixture) wants(status int, credential, request, body string) string {
	f.T.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, w := httptest.NewRequestWithContext(f.T.Context(), method, path, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")

	if api.IsToken(credential) {
		r.Header.Set("Authorization", "Bearer "+credential)
	} else if credential != "" {
		r.AddCookie(&http.Cookie{Name: f.guard.cookieName, Value: credential})
	}
	if f.handler.ServeHTTP(w, r); w.Code != status {
		f.T.Fatalf("%s: %d %s, want %d", request, w.Code, w.Body, status)
	}
	return w.Body.String()
}

func TestExpiryEndsATokenAndItsStreamsC33(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		token := f.token(api.RoleViewer, time.Minute)
		cookie := f.guard.newCookie(&principal{Caller: api.Caller{TokenID: token.ID}}).Value
		stream, done, err := f.guard.AdmitReader(context.Background(), "Bearer "+token.ReadOnly().Encode(), "client")
		if err != nil {
			t.Fatal(err)
		}
		defer done()

		for _, step := range []struct {
			wait   time.Duration
			status int
		}{{59 * time.Second, 200}, {time.Second + sweepInterval, 401}} {
			time.Sleep(step.wait)
			synctest.Wait()
			for _, credential := range []string{token.Encode(), token.ReadOnly().Encode(), cookie} {
				f.wants(step.status, credential, "GET /v1/spaces", "")
			}
			if ended := stream.Err() != nil; ended != (step.status == 401) {
				t.Errorf("the stream has ended: %v, while requests get %d", ended, step.status)
			}
		}
	})
}

func TestCodesAndSessionsExpire(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		token := f.token(api.RoleViewer, time.Hour)
		session := f.guard.sign(fmt.Sprintf("%s.false.%d", token.ID, time.Now().Add(codeLifetime).Unix()))
		_, code, _ := strings.Cut(f.wants(200, token.Encode(), "POST /v1/session/code", ""), `"code":"`)
		code, _, _ = strings.Cut(code, `"`)
		f.wants(200, session, "GET /v1/spaces", "")
		time.Sleep(codeLifetime + time.Second)
		f.wants(401, "", "POST /v1/session", `{"code":"`+code+`"}`)
		f.wants(401, session, "GET /v1/spaces", "")
	})
}

func TestTheRightIDWithAWrongSecretIsRefusedC33(t *testing.T) {
	guardedTest(t, false, func(_ *testing.T, f *fixture) {
		for _, id := range []string{f.token(api.RoleOperator, time.Hour).ID, ca.NodeToken, RecoveryToken, ""} {
			f.wants(401, api.Token{ID: id}.Encode(), "GET /v1/spaces", "")
		}
		f.wants(403, f.guard.Authority.Token(RecoveryToken).Encode(), "GET /v1/cluster/snapshot", "")
	})
}

func TestRefusalsAreSummedAndStayOutOfRaftC33(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		valid, wrong := f.token(api.RoleViewer, time.Hour).Encode(), api.GenerateToken().Encode()
		applied := f.Node.Changed()
		for range 1000 {
			f.wants(401, wrong, "POST /v1/spaces", "{}")
		}

		f.wants(200, valid, "GET /v1/spaces", "")
		select {
		case <-applied:
			t.Error("a refusal entered the Raft log")
		default:
		}

		time.Sleep(time.Minute + time.Second)
		log := f.logged()
		if strings.Count(log, "\n") != 2 || !strings.Contains(log, "reason=unknown_token requests=999 client=192.0.2.1\n") || f.guard.Refusals()["unknown_token"] != 1000 {
			t.Errorf("counted %v, and logged:\n%s", f.guard.Refusals(), log)
		}
	})
}

func TestManyClientsCannotFillTheLog(t *testing.T) {
	var log strings.Builder
	l := refusalLog{log: slog.New(slog.NewTextHandler(&log, nil)), total: map[reason]uint64{}}
	for i := range 10 * maxDistinct {
		l.add(refusal{reason: noToken, client: fmt.Sprint("client", i)})
	}
	l.flush()
	if lines := strings.Count(log.String(), "\n"); lines != maxDistinct+2 || !strings.Contains(log.String(), "requests=899 client=others") {
		t.Errorf("%d lines", lines)
	}
}

func TestLogOnlyAllowsAllButGrantingAccessC33(t *testing.T) {
	guardedTest(t, true, func(t *testing.T, f *fixture) {
		viewer := f.token(api.RoleViewer, time.Hour).Encode()
		for credential, refusal := range map[string]int{"": 401, viewer: 403} {
			f.wants(200, credential, "POST /v1/policies", `{"name":"flat","strategy":"uniform"}`)
			for _, request := range []string{"POST /v1/tokens", "POST /v1/tokens/viewer/revoke", "POST /v1/owners", "POST " + api.RedeemPath} {
				f.wants(refusal, credential, request, "{}")
			}
		}

		for _, want := range []string{"reason=no_token requests=1 client=192.0.2.1 operation=put-policy", "reason=role requests=1 client=192.0.2.1 token=viewer operation=put-policy"} {
			if !strings.Contains(f.logged(), `"access would be refused" `+want) {
				t.Errorf("the log lacks %q:\n%s", want, f.logged())
			}
		}
	})
}

func TestANodeWithoutALeaderServesOnlyOperatorsC33(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		viewer, operator := f.token(api.RoleViewer, time.Hour).Encode(), f.token(api.RoleOperator, time.Hour).Encode()
		const stale = "GET /v1/spaces?consistency=stale"
		time.Sleep(2 * leaderlessLimit)
		if err := f.Stop(); err != nil {
			t.Fatal(err)
		}

		f.wants(200, viewer, stale, "")
		time.Sleep(leaderlessLimit)
		f.wants(503, viewer, stale, "")
		f.wants(200, operator, stale, "")
		f.wants(200, viewer, "GET /metrics", "")
	})
}

func TestOnlyADatasetsOwnerStagesItsImportC33(t *testing.T) {
	guardedTest(t, false, func(_ *testing.T, f *fixture) {
		f.Campaign("name: c\nsamples: 10\nrounds: 1\n")
		f.Work(f.Join("w"), "w")
		f.Pass(time.Minute)
		vision := f.token(api.RoleTuner, time.Hour, "vision").Encode()
		f.wants(200, vision, "POST /v1/datasets", `{"name":"photos","from":"c@1"}`)
		put := "PUT /v1/staging/" + api.ImportWorker + "/" + api.ImportedUnit("photos", sample.Train, 0, 1).ID() + "/" + api.ImportRows
		f.wants(200, vision, put, "rows")
		f.wants(403, f.token(api.RoleTuner, time.Hour, "speech").Encode(), put, "other rows")
	})
}

func TestARevisedDatasetBelongsToItsCampaignsOwnerC33(t *testing.T) {
	guardedTest(t, false, func(_ *testing.T, f *fixture) {
		f.Campaign("name: c\nowner: vision\nsamples: 10\nrounds: 1\n")
		f.Work(f.Join("w"), "w")
		f.Pass(time.Minute)
		speech, vision := f.token(api.RoleTuner, time.Hour, "speech").Encode(), f.token(api.RoleTuner, time.Hour, "vision").Encode()
		for _, name := range []string{"c.eval", "c.revised", "c.eval.revised"} {
			f.wants(403, speech, "POST /v1/datasets", `{"name":"`+name+`","from":"c@1"}`)
			f.wants(409, vision, "POST /v1/datasets", `{"name":"`+name+`","from":"c@1"}`)
			f.wants(403, speech, "POST /v1/datasets/"+name+"/1/retire", `{"reason":"old"}`)
		}
	})
}

func TestOnlyACampaignsOwnerSubmitsItsScenariosC33(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		f.Must("POST", "/v1/spaces", coordinatortest.SpaceDocument)
		f.Must("POST", "/v1/policies", "{name: own, strategy: submitted}")
		f.Must("POST", "/v1/campaigns", "{name: c, owner: vision, space: lab, policy: own, generator: shapes, samples: 1}")
		const submit = "POST /v1/campaigns/c/rounds/1/amend"
		body := coordinatortest.Ruling(f.Proposal(), "job", `,"scenarios":[{"light":"low"}]`)

		f.wants(403, f.token(api.RoleTuner, time.Hour, "speech").Encode(), submit, body)
		f.wants(200, f.token(api.RoleTuner, time.Hour, "vision").Encode(), submit, body)

		if author := f.Proposal().Author; author != "vision-tuner" {
			t.Errorf("the submission is by %q", author)
		}
		var audit []state.AuditEntry
		f.Node.View(func(s *state.State) { audit = s.AuditLog() })
		if len(audit) != 1 || audit[0].Request.Operation != "amend-round" {
			t.Errorf("the audit log lacks the submission: %+v", audit)
		}
	})
}

func TestADeletionsIDDoesNotConfirmAnotherDeletion(t *testing.T) {
	guardedTest(t, false, func(_ *testing.T, f *fixture) {
		f.Campaign("name: c\nsamples: 10\nrounds: 1\n")
		f.Work(f.Join("w"), "w")
		f.Pass(time.Minute)
		for _, name := range []string{"a", "b"} {
			f.Must("POST", "/v1/datasets", `{"name":"`+name+`","from":"c@1"}`)
		}
		f.Propose(state.Command{Delete: &state.Delete{ID: "once", Kind: state.DeleteDataset, Name: "a", Version: 1, Reason: "old"}})
		tuner := f.token(api.RoleTuner, time.Hour).Encode()
		f.View.Tables = map[string]api.Table{"SELECT 1": {}}
		const body = `{"id":"once","version":1,"reason":"old"}`
		f.wants(200, tuner, "POST /v1/datasets/a/delete", body)
		f.wants(422, tuner, "POST /v1/datasets/b/delete", body)

		// C39: only the caller and operators see the operations of these requests.
		for token, want := range map[string]int{tuner: 2, f.token(api.RoleOperator, time.Hour).Encode(): 2, f.token(api.RoleTuner, time.Hour, "other").Encode(): 0} {
			if list := f.wants(200, token, "GET /v1/operations?all=true", ""); strings.Count(list, `"request":"delete-dataset"`) != want {
				f.T.Errorf("want %d deletions in %s", want, list)
			}
		}
	})
}

func TestAnAuditRowNamesTheBudgetAndTheWithdrawalsReasonC33(t *testing.T) {
	budget := state.Command{SetBudget: &state.SetBudget{Budget: state.Budget{Owner: "vision"}}}
	if budget.Attribute(state.Request{}); budget.By.Kind != "budget" || budget.By.Name != "vision" {
		t.Errorf("a budget: %+v", budget.By)
	}
	withdrawal := state.Command{ChangeAssets: &loop.AssetChange{Withdrawal: &loop.AssetWithdrawal{Author: "ann", Reason: "licence"}}}
	if withdrawal.Attribute(state.Request{}); withdrawal.By.Author != "ann" || withdrawal.By.Reason != "licence" {
		t.Errorf("a withdrawal: %+v", withdrawal.By)
	}
}

func TestSigningOutEndsOnlyThatSessionC33(t *testing.T) {
	guardedTest(t, false, func(t *testing.T, f *fixture) {
		token := f.token(api.RoleViewer, time.Hour)
		var cookies []string
		for range 2 {
			time.Sleep(time.Microsecond)
			cookies = append(cookies, f.guard.newCookie(&principal{Caller: api.Caller{TokenID: token.ID}}).Value)
		}

		released := f.guard.sign(fmt.Sprintf("%s.false.%d", token.ID, time.Now().Add(time.Minute).Unix()))
		for _, cookie := range []string{cookies[0], released} {
			f.wants(200, cookie, "GET /v1/spaces", "")
			f.wants(200, cookie, "DELETE /v1/session", "")
			f.wants(401, cookie, "GET /v1/spaces", "")
		}

		f.wants(200, token.Encode(), "DELETE /v1/session", "") // only single sign-on's tokens end this way
		f.wants(200, cookies[1], "GET /v1/spaces", "")
		if err := f.Stop(); err != nil {
			t.Fatal(err)
		}
		if body := f.wants(503, cookies[1], "DELETE /v1/session", ""); !strings.Contains(body, "a copy of the cookie or token still works") {
			t.Errorf("without a leader: %s", body)
		}
	})
}

func TestViewersAndWorkersMayHaveOwnersButGatesNot(t *testing.T) {
	for role, valid := range map[api.Role]bool{api.RoleViewer: true, api.RoleWorker: true, api.RoleGate: false} {
		_, err := parseToken(&api.NewToken{ID: api.GenerateToken().ID, Name: "ann", Role: role, Owners: []string{"vision"}, Hash: "01", ReadOnlyHash: "02"})
		if (err == nil) != valid {
			t.Errorf("%s: %v", role, err)
		}
	}
}
