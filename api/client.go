package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"hone/internal/lists"
)

// A request passes through these layers, from the outside in:
//
//	call         decodes the JSON response
//	readResuming repeats the request if the response is truncated (stream.go)
//	retry        repeats passes over the servers, with backoff, within the retry budget
//	tryServers   makes one pass: it tries each server once, and follows redirects to the leader
//	sendWatched  abandons a silent server once another node leads
//	sendOnce     makes one HTTP request to one server

// DefaultServer is the URL of a server that listens on the default address.
const DefaultServer = "http://127.0.0.1:7070"

// Client is an HTTP client for one server or a cluster. It tries the node that responded last, follows redirects to
// the leader, and fails over to the other nodes. Its fields may be changed only before the first request. After
// that it is safe for concurrent use.
type Client struct {
	// Servers are the nodes that requests may go to.
	Servers *Servers
	// Token, if set, is sent as a bearer token to the configured servers, except those whose URL includes a user.
	// For a secure cluster use NewWithToken, which also makes the client trust the cluster's CA.
	Token string
	// HTTP sends the requests. Leave its Timeout at 0, because downloads and long polls take a long time.
	HTTP *http.Client
	// Patience is the retry budget: how long a request is retried after connection failures or 503s before its
	// error is returned. The default is 30 s. With 0, each server is tried once.
	Patience time.Duration
	// Election replaces Patience, if it is longer, while a server is reachable but unavailable: that server is
	// probably waiting for a leader election, which ends soon.
	Election time.Duration
	// Pause is the initial backoff between passes over all servers. It is jittered and doubles up to 5 s, or up to
	// 1 s while any server is reachable.
	Pause time.Duration
	// Stale allows stale reads: any node may serve reads and queries from its local state, even if it lags.
	Stale bool
	// Labelled, if set, is called for each response marked as stale, with the sequence up to which it is current.
	Labelled func(sequence string)
	// Waiting, if set, is called with the error before each backoff.
	Waiting func(err error)
	// Working, if set, is called every second with the progress of a long-running operation.
	Working func(now Operation)

	// parseErr is the error from parsing the server list passed to New.
	parseErr error
	// probes counts leader probes, to rotate them among the nodes.
	probes *atomic.Uint64
	// caPins are the token's CA pins.
	caPins []CAPin
	// publicHosts lists the hosts that may have a public certificate instead of a pinned one.
	publicHosts []string
	// pinnedTransport is the transport that checks both.
	pinnedTransport http.RoundTripper
}

// New returns a client for one server, e.g. "http://127.0.0.1:7070", or for a comma-separated list of cluster
// nodes. "" means DefaultServer, and the default scheme is http. A user and password in a URL are sent only to that
// server. If the list is invalid, every request returns that error.
func New(servers string) *Client {
	transport := http.DefaultTransport.(*http.Transport).Clone()

	// A server that has read the whole request and stays silent this long is considered dead: no long poll lasts
	// longer than maxWait.
	transport.ResponseHeaderTimeout = 2 * time.Minute
	c := &Client{
		HTTP:     &http.Client{Transport: transport},
		Patience: 30 * time.Second,
		Pause:    100 * time.Millisecond,
		probes:   new(atomic.Uint64),
	}
	c.Servers, c.parseErr = NewServers(servers)
	if c.parseErr != nil {
		redacted := redact(servers)
		c.Servers = &Servers{configured: []string{redacted}, known: []string{redacted}}
	}
	return c
}

const (
	// maxWait bounds one long poll; longer waits use several. Proxies time out after a minute by default.
	maxWait = 45 * time.Second
	// maxPause is the longest backoff between passes over the servers.
	maxPause = 5 * time.Second
	// maxElectionPause is the longest backoff while a node is reachable: if it has no leader, an election will end
	// soon.
	maxElectionPause = time.Second
	// silenceTimeout is how long a server may stay silent during a request before the client probes the other nodes for
	// a new leader. An election has usually ended by then.
	silenceTimeout = 600 * time.Millisecond
	// maxResponse bounds a JSON response, in bytes.
	maxResponse = 1 << 30
	// largeBody is the size in bytes above which a body is sent with Expect: 100-continue, so that it is not
	// uploaded to a node that redirects.
	largeBody  = 64 << 10
	statusPath = "/v1/status"
	sqlPath    = "/v1/sql"
)

// request is an HTTP request that can be sent repeatedly.
type request struct {
	method, path string
	query        url.Values
	header       http.Header
	// body opens the body for each attempt; it is nil if there is none. size is its length in bytes, or -1.
	body func() (io.ReadCloser, error)
	size int64
}

// target is the request's path and query.
func (r *request) target() string {
	if len(r.query) == 0 {
		return r.path
	}
	return r.path + "?" + r.query.Encode()
}

// send sends the request, retrying while servers are unavailable, until the retry budget or ctx ends. It returns a
// 2xx response, whose body the caller closes. Any other response becomes a *Problem.
func (c *Client) send(ctx context.Context, r request) (resp *http.Response, err error) {
	err = c.retry(ctx, func() error {
		resp, err = c.tryServers(ctx, r) //nolint:bodyclose // the caller closes it
		return err
	})
	return resp, err
}

// openBody is like send, and returns only the response's body, which the caller closes.
func (c *Client) openBody(ctx context.Context, r request) (io.ReadCloser, error) {
	resp, err := c.send(ctx, r)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// maxCountedAttempt is the longest attempt that counts against the retry budget. Nodes without a leader block a
// request for seconds; a longer attempt was a long poll that was being served, or an upload.
const maxCountedAttempt = 15 * time.Second

// retry calls try, with exponential backoff and jitter, until it succeeds, fails permanently or exhausts the
// retry budget. A failure is transient if no server responded (Problem.Unreached), or if its status is retryable. In
// the second case a server is up and an election may be under way, so backoffs are shorter and Client.Election applies.
func (c *Client) retry(ctx context.Context, try func() error) error {
	var spent time.Duration
	backoff := max(c.Pause, time.Millisecond)
	for attempt := 1; ; attempt++ {
		began := time.Now()
		err := try()
		problem, ok := errors.AsType[*Problem](err)
		isTransient := ok && (problem.Unreached || retryable(problem.Status))
		if !isTransient || ctx.Err() != nil {
			return err
		}

		// The budget is spent by backoffs and by short retries. The first attempt is free.
		if elapsed := time.Since(began); attempt > 1 && elapsed <= maxCountedAttempt {
			spent += elapsed
		}

		backoff = min(backoff, maxPause)
		if !problem.Unreached {
			backoff = min(backoff, maxElectionPause)
		}

		budget := c.Patience
		if !problem.Unreached {
			budget = max(budget, c.Election)
		}
		remaining := budget - spent
		if remaining <= 0 || problem.RetryAfter > remaining {
			return err
		}

		// The last backoff is shortened, so that the last attempt comes at the end of the budget.
		wait := min(jitteredWait(backoff, problem.RetryAfter), remaining)
		spent += wait
		if c.Waiting != nil {
			c.Waiting(err)
		}
		if err := sleep(ctx, wait); err != nil {
			return err
		}
		backoff *= 2
	}
}

// jitteredWait returns a random time between half of the backoff and all of it. If the server has asked for a longer
// wait, it returns that, plus up to an eighth. The randomness keeps clients from retrying at the same moment.
func jitteredWait(backoff, retryAfter time.Duration) time.Duration {
	wait := backoff/2 + rand.N(backoff/2+1)
	if retryAfter > wait {
		return retryAfter + rand.N(retryAfter/8+1)
	}
	return wait
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// serverFailure records why an attempt on one server failed.
type serverFailure struct {
	server string
	err    error
	// responded is true if the server responded, although it could not serve the request.
	responded bool
	// leader, if set, is the node to try next: the server redirected to it, or another node reported it meanwhile.
	leader string
}

// tryServers tries each server at most once, following redirects, until one gives a response that is not retryable.
// If none does, it returns their combined failures.
func (c *Client) tryServers(ctx context.Context, r request) (*http.Response, error) {
	if c.parseErr != nil {
		return nil, c.parseErr
	}

	// Only reads may be stale; an SQL query is a read although it is a POST. The caller's query is left unchanged.
	if c.Stale && (r.method == http.MethodGet || r.path == sqlPath) {
		r.query = maps.Clone(r.query)
		if r.query == nil {
			r.query = url.Values{}
		}
		r.query.Set("consistency", "stale")
	}

	var failures []serverFailure
	for _, first := range c.Servers.Turn() { // starts with the one that responded last
		// Follow the chain of redirects from first.
		server := first
		for hops := 0; server != ""; hops++ {
			if slices.ContainsFunc(failures, func(failure serverFailure) bool { return failure.server == server }) {
				break // already tried
			}

			resp, failure, err := c.tryServer(ctx, r, server, hops) //nolint:bodyclose // the caller closes it
			if failure == nil {
				return resp, err
			}

			c.Servers.Failed(server)
			failures = append(failures, *failure)
			server = failure.leader
		}
	}

	return nil, combineFailures(failures)
}

// tryServer makes one attempt on a server that was reached after hops redirects. It returns exactly one of:
//
//	a response  the server has served the request
//	a failure   another server may serve it: this one is silent or unavailable, or it redirects
//	an error    no other server would help: the request was refused or could not be built, or ctx has ended
func (c *Client) tryServer(
	ctx context.Context, r request, server string, hops int,
) (*http.Response, *serverFailure, error) {
	var leader string
	resp, err := c.sendWatched(ctx, r, server)
	if err == nil {
		leader, err = Redirected(resp, server, r.target())
	}
	if changed, ok := errors.AsType[*leaderChangedError](err); ok {
		leader = changed.to
	}

	switch {
	case ctx.Err() != nil:
		return nil, nil, ctx.Err()
	case leader != "" && hops == maxHops:
		err = fmt.Errorf("redirected to %s after %d other redirects", leader, hops)
		leader = ""
	case leader != "" && err == nil:
		err = fmt.Errorf("it names %s as the leader", leader)
	case err == nil && retryable(resp.StatusCode):
		err = ReadProblem(resp)
	case err == nil:
		resp, err = c.finalResponse(resp, server)
		return resp, nil, err
	}

	if resp != nil {
		resp.Body.Close()
	} else if !isNoResponse(err) {
		return nil, nil, err // the request could not be built
	}
	return nil, &serverFailure{server: server, err: err, responded: resp != nil, leader: leader}, nil
}

// finalResponse handles a final response: it remembers the server, and turns errors and HTML pages into Go errors.
func (c *Client) finalResponse(resp *http.Response, server string) (*http.Response, error) {
	c.Servers.Answered(server)
	if c.Labelled != nil && resp.Header.Get("Hone-Consistency") == "stale" {
		c.Labelled(resp.Header.Get("Hone-Sequence"))
	}

	isHTML := strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") // the client never requests HTML
	if resp.StatusCode/100 == 2 && !isHTML {
		return resp, nil
	}
	defer resp.Body.Close()

	p := ReadProblem(resp)
	if resp.StatusCode/100 == 2 {
		return nil, fmt.Errorf("%s: %s (check the server's URL and any proxy in front of it)", server, p.Detail)
	}
	return nil, p
}

// combineFailures combines the failures of all servers into one Problem, or a TrustError if none is trusted.
func combineFailures(failures []serverFailure) error {
	anyResponded := false
	allUntrusted := true
	for _, f := range failures {
		_, rejected := errors.AsType[*TrustError](f.err)
		anyResponded = anyResponded || f.responded
		allUntrusted = allUntrusted && rejected
	}

	if allUntrusted { // a retry would not help
		return fmt.Errorf("%s: %w", failures[0].server, failures[0].err)
	}

	// Several failures become one 503. A single one keeps the server's own problem, if it sent one.
	var p *Problem
	first := failures[0]
	if len(failures) > 1 {
		messages := lists.Map(failures, func(f serverFailure) string { return f.server + ": " + f.err.Error() })
		p = NewProblem(http.StatusServiceUnavailable, "no server is available: "+strings.Join(messages, "; "))
		for _, f := range failures { // use the shortest Retry-After
			problem, ok := errors.AsType[*Problem](f.err)
			hasRetryAfter := ok && problem.RetryAfter > 0
			if hasRetryAfter && (p.RetryAfter == 0 || problem.RetryAfter < p.RetryAfter) {
				p.RetryAfter = problem.RetryAfter
			}
		}
	} else if problem, ok := errors.AsType[*Problem](first.err); ok {
		p = problem
	} else {
		p = NewProblem(http.StatusServiceUnavailable,
			fmt.Sprintf("no server answers at %s: %v", first.server, first.err))
	}

	p.Unreached = !anyResponded
	return p
}

// noResponseError wraps the error of a request that got no response.
type noResponseError struct{ error }

func (e *noResponseError) Unwrap() error { return e.error }

func isNoResponse(err error) bool {
	_, ok := errors.AsType[*noResponseError](err)
	return ok
}

// leaderChangedError cancels a request to a silent server after another node has become the leader.
type leaderChangedError struct{ to string }

func (e *leaderChangedError) Error() string { return "no response, and " + e.to + " is now the leader" }

// sendWatched sends the request to one server. If that server goes silent and another node becomes the leader, it
// aborts the wait for the response, or for the rest of its body.
func (c *Client) sendWatched(ctx context.Context, r request, server string) (*http.Response, error) {
	if c.Stale {
		return c.sendOnce(ctx, r, server) // any node may serve a stale read
	}

	// Vigil starts a LeaderWatch, which calls back once if the server is silent and another node leads. Its method
	// Heard restarts the timer of the silence, Rest suspends it, and End stops the watch.
	watchedCtx, cancel := context.WithCancelCause(ctx)
	watch := c.Vigil(server, silenceTimeout, func(leader string) {
		c.Servers.Failed(server)
		c.Servers.Answered(leader) // as reported by another node
		cancel(&leaderChangedError{leader})
	})

	resp, err := c.sendOnce(watchedCtx, r, server)
	if err != nil {
		watch.End()
		if changed, ok := errors.AsType[*leaderChangedError](context.Cause(watchedCtx)); ok && ctx.Err() == nil {
			err = &noResponseError{changed}
		}
		cancel(nil)
		return nil, err
	}

	// From here on, only the time spent in a Read of the body counts as silence.
	watch.Rest()
	resp.Body = &watchedBody{resp.Body, watch, cancel}
	return resp, nil
}

// watchedBody is a response body that watches for a leader change while a Read blocks.
type watchedBody struct {
	io.ReadCloser
	watch  *LeaderWatch
	cancel context.CancelCauseFunc
}

func (b *watchedBody) Read(p []byte) (int, error) {
	b.watch.Heard()
	defer b.watch.Rest()
	return b.ReadCloser.Read(p)
}

func (b *watchedBody) Close() error {
	b.watch.End()
	defer b.cancel(nil)
	return b.ReadCloser.Close()
}

// sendOnce makes a single attempt on one server, without following redirects.
func (c *Client) sendOnce(ctx context.Context, r request, server string) (*http.Response, error) {
	target := server + r.target()
	req, err := http.NewRequestWithContext(ctx, r.method, target, nil)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", r.method, target, err)
	}

	maps.Copy(req.Header, r.header)
	req.Header.Set("User-Agent", "hone")
	if credentials := c.Credentials(server); credentials != "" {
		req.Header.Set("Authorization", credentials)
	}

	if r.body != nil {
		req.GetBody = r.body
		req.ContentLength = r.size
		if r.size < 0 || r.size > largeBody {
			req.Header.Set("Expect", "100-continue")
		}
		req.Body, err = r.body()
		if err != nil {
			return nil, fmt.Errorf("%s %s: body: %w", r.method, target, err)
		}
	}

	noRedirects := *c.HTTP
	noRedirects.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := noRedirects.Do(req)
	if err != nil {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err
		}
		return nil, &noResponseError{explainCertificate(err)}
	}
	return resp, nil
}

// call sends a request and decodes the JSON response into out. It retries if the response is truncated.
func (c *Client) call(ctx context.Context, r request, out any) error {
	return c.readResuming(ctx, func() (progressed bool, err error) {
		resp, err := c.tryServers(ctx, r)
		if err != nil {
			return false, err
		}
		defer resp.Body.Close()

		source := &recordingReader{Reader: io.LimitReader(resp.Body, maxResponse)}
		decoder := json.NewDecoder(source)
		decoder.UseNumber()

		err = decoder.Decode(out)
		switch {
		case err == nil:
			return true, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		case source.err != nil:
			return false, &truncatedError{
				fmt.Errorf("%s %s: the response was truncated: %w", r.method, r.path, source.err),
			}
		default:
			return false, fmt.Errorf("%s %s: malformed response: %w", r.method, r.path, err)
		}
	})
}

// recordingReader records any read error other than EOF. That tells a broken connection, which is worth a retry, from
// an error of whatever consumes the bytes.
type recordingReader struct {
	io.Reader
	err error
}

func (t *recordingReader) Read(p []byte) (int, error) {
	n, err := t.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		t.err = err
	}
	return n, err
}

// do sends a request and decodes the JSON of its response.
func do[T any](ctx context.Context, c *Client, r request) (out T, err error) {
	err = c.call(ctx, r, &out)
	return out, err
}

func get[T any](ctx context.Context, c *Client, path string, query url.Values) (T, error) {
	return do[T](ctx, c, request{method: http.MethodGet, path: path, query: query})
}

func post[T any](ctx context.Context, c *Client, path, contentType string, body []byte) (T, error) {
	return do[T](ctx, c, postRequest(path, contentType, body))
}

func postJSON[T any](ctx context.Context, c *Client, path string, body any) (T, error) {
	r, err := jsonRequest(path, body)
	if err != nil {
		var zero T
		return zero, err
	}
	return do[T](ctx, c, r)
}

// jsonRequest returns a request that posts body as JSON.
func jsonRequest(path string, body any) (request, error) {
	encoded, err := json.Marshal(body)
	if err != nil {
		return request{}, fmt.Errorf("POST %s: %w", path, err)
	}
	return postRequest(path, JSON, encoded), nil
}

func postRequest(path, contentType string, body []byte) request {
	return request{
		method: http.MethodPost,
		path:   path,
		header: http.Header{"Content-Type": {contentType}},
		size:   int64(len(body)),
		body:   bytesOpener(body),
	}
}

// segments joins path elements, each escaped.
func segments(elements ...string) string {
	var b strings.Builder
	for _, e := range elements {
		b.WriteByte('/')
		b.WriteString(url.PathEscape(e))
	}
	return b.String()
}

// v1Path returns the path of a route under /v1, with each element escaped.
func v1Path(elements ...string) string { return "/v1" + segments(elements...) }

func campaignPath(campaign string, rest ...string) string {
	return v1Path("campaigns", campaign) + segments(rest...)
}

func roundPath(campaign string, round int, rest ...string) string {
	return campaignPath(campaign, "rounds", number(round)) + segments(rest...)
}

func number(n int) string { return strconv.Itoa(n) }
