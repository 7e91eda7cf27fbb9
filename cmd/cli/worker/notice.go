package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
	"hone/internal/wait"
)

// preemptionWatcher polls a cloud's metadata endpoint for preemption notices. It recognises the provider from the
// response format, so the user need not name it:
//
//   - AWS responds with 404 until there is a notice, and then with a JSON object that has an action.
//   - Google Cloud responds with one word, such as TRUE or FALSE.
//   - Azure responds with a JSON list of the scheduled events of a whole set of machines.
type preemptionWatcher struct {
	url      *url.URL
	client   *http.Client
	interval time.Duration
	log      *slog.Logger
	// token is the AWS session token, fetched after a 401.
	token string
	// machine is this machine's name on Azure.
	machine string

	// active is whether the last valid response had a notice. An error does not change it.
	active bool
	// warnedOutage and warnedPath record that a warning was logged about a failing service, and about a doubtful path.
	warnedOutage, warnedPath bool
	// startupUntil is the end of the startup of Azure's service, during which timeouts are expected and not logged. It
	// is zero on other clouds, and after the first valid response.
	startupUntil time.Time
}

// azureStartup is how long Azure may take to enable Scheduled Events after the first request, with a margin.
const azureStartup = 150 * time.Second

// preemptionWatcherOf returns the watcher for --preemption-notice, or nil if that flag is not set.
func preemptionWatcherOf(cmd *cli.Command) (*preemptionWatcher, error) {
	if !cmd.IsSet("preemption-notice") {
		return nil, nil
	}
	endpoint, err := url.Parse(cmd.String("preemption-notice"))
	if err != nil || (endpoint.Scheme != "http" && endpoint.Scheme != "https") || endpoint.Host == "" {
		return nil, usage.Errorf("--preemption-notice is a URL, as in http://HOST/PATH, not %q",
			cmd.String("preemption-notice"))
	}
	return newPreemptionWatcher(endpoint, Logger(cmd)), nil
}

func newPreemptionWatcher(endpoint *url.URL, log *slog.Logger) *preemptionWatcher {
	n := &preemptionWatcher{
		url:      endpoint,
		interval: 5 * time.Second,
		log:      log,
		client: &http.Client{
			Timeout: 10 * time.Second,
			// No proxy: it would return the metadata of its own machine.
			Transport:     &http.Transport{},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	if strings.HasSuffix(endpoint.Path, "/scheduledevents") {
		n.startupUntil = time.Now().Add(azureStartup)
	}
	return n
}

// runUnlessPreempted runs work whenever no notice is active, until ctx is done; notices can be withdrawn. The worker
// does not exit on a notice, because it would be restarted on a machine with half a minute left.
func (n *preemptionWatcher) runUnlessPreempted(ctx context.Context, work func(context.Context) error) error {
	// Each iteration waits until there is no notice, and then works until one appears.
	for n.await(ctx, false) {
		workCtx, stop := context.WithCancel(ctx)
		watcherDone := make(chan struct{})
		go func() {
			defer close(watcherDone)
			if n.await(workCtx, true) {
				n.log.Warn("this machine is about to be preempted: the worker finishes what it can and accepts no more units",
					"notice", n.url.Redacted())
				stop()
			}
		}()

		err := work(workCtx)
		stop()
		<-watcherDone
		if err != nil {
			return err
		}
	}

	return nil
}

// await polls until the presence of a notice equals want, and reports false if ctx is done first. While the service
// fails, its last response holds; before the first response there is no notice.
func (n *preemptionWatcher) await(ctx context.Context, want bool) bool {
	tick := time.NewTicker(n.interval)
	defer tick.Stop()

	for {
		active, err := n.poll(ctx)
		switch {
		case ctx.Err() != nil:
			return false
		case err == nil:
			n.active = active
			n.warnedOutage = false
			n.startupUntil = time.Time{}
		case os.IsTimeout(err) && !time.Now().After(n.startupUntil): // expected while the service starts
		case !n.warnedOutage:
			n.warnedOutage = true
			n.log.Warn("cannot read the preemption notice; retrying", "error", err)
		}

		if n.active == want {
			return true
		}
		if !wait.For(ctx, tick.C) {
			return false
		}
	}
}

// poll queries the endpoint once and reports whether a notice is active.
func (n *preemptionWatcher) poll(ctx context.Context) (bool, error) {
	status, body, err := n.fetch(ctx, http.MethodGet, n.url)
	if err == nil && status == http.StatusUnauthorized { // AWS requires a session token: fetch one and retry
		var token []byte
		status, token, err = n.fetch(ctx, http.MethodPut, n.url.ResolveReference(&url.URL{Path: "/latest/api/token"}))
		if err != nil || status != http.StatusOK {
			return false, errors.Join(err,
				fmt.Errorf("%s requires a token, but issued none (status %d); in a container on AWS, the instance's metadata hop limit must be 2 or more",
					n.url.Redacted(), status))
		}
		n.token = string(token)
		status, body, err = n.fetch(ctx, http.MethodGet, n.url)
	}

	switch {
	case err != nil:
		return false, err
	case status == http.StatusNotFound: // AWS responds so while there is no notice
		if !n.warnedPath && !strings.HasSuffix(n.url.Path, "/meta-data/spot/instance-action") {
			n.warnedPath = true
			n.log.Warn("--preemption-notice answers 404, which counts as no notice: check its path, since only AWS's spot/instance-action is known to answer so",
				"url", n.url.Redacted())
		}
		return false, nil
	case status != http.StatusOK:
		return false, fmt.Errorf("%s answers %d", n.url.Redacted(), status)
	}

	// Google Cloud responds with a word, AWS and Azure with JSON.
	switch strings.ToUpper(string(body)) {
	case "TRUE", "TERMINATE_ON_HOST_MAINTENANCE": // Google Cloud's preempted and maintenance-event
		return true, nil
	case "FALSE", "NONE", "MIGRATE_ON_HOST_MAINTENANCE":
		return false, nil
	}

	var parsed struct {
		Action string        // AWS
		Events *[]azureEvent // Azure; a pointer, to tell an empty list from a missing one
	}
	if err := json.Unmarshal(body, &parsed); err != nil || (parsed.Action == "" && parsed.Events == nil) {
		return false, fmt.Errorf("%s returned an unrecognised response: %.100q", n.url.Redacted(), body)
	}

	// An AWS response has an action only if there is a notice.
	if parsed.Events == nil {
		return true, nil
	}
	return n.affectsThisMachine(ctx, *parsed.Events)
}

// azureEvent is an Azure scheduled event. Azure sends each machine of a set the events of all of them.
type azureEvent struct {
	EventType string
	Resources []string
}

// affectsThisMachine reports whether an event will stop this machine. It fetches the machine's name on first need.
func (n *preemptionWatcher) affectsThisMachine(ctx context.Context, events []azureEvent) (bool, error) {
	for _, e := range events {
		if !slices.Contains([]string{"Preempt", "Terminate", "Redeploy", "Reboot"}, e.EventType) {
			continue // a Freeze only pauses the machine
		}

		if n.machine == "" {
			status, name, err := n.fetch(ctx, http.MethodGet, n.url.ResolveReference(&url.URL{
				Path:     "/metadata/instance/compute/name",
				RawQuery: "api-version=2021-02-01&format=text",
			}))
			if err != nil || status != http.StatusOK || len(name) == 0 {
				return false, errors.Join(err,
					fmt.Errorf("machines %q are about to be preempted, but this machine's name could not be read: status %d",
						e.Resources, status))
			}
			n.machine = string(name)
		}

		if slices.Contains(e.Resources, n.machine) {
			return true, nil
		}
	}

	return false, nil
}

// fetch sends a request with the headers of all clouds; each ignores those of the others.
func (n *preemptionWatcher) fetch(
	ctx context.Context, method string, endpoint *url.URL,
) (status int, body []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, endpoint.String(), nil)
	if err != nil {
		return 0, nil, err
	}

	r.Header.Set("Metadata-Flavor", "Google")
	r.Header.Set("Metadata", "true") // Azure
	if method == http.MethodPut {    // the request for an AWS session token, valid for six hours
		r.Header.Set("X-aws-ec2-metadata-token-ttl-seconds", "21600")
	} else if n.token != "" {
		r.Header.Set("X-aws-ec2-metadata-token", n.token)
	}

	response, err := n.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(io.LimitReader(response.Body, 1<<20))
	return response.StatusCode, bytes.TrimSpace(body), err
}
