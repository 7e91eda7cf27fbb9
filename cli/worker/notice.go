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

	"github.com/urfave/cli/v2"

	"hone/internal/usage"
	"hone/internal/wait"
)

// notice polls a cloud's metadata endpoint for preemption notices. It recognises the provider from the response
// format, so the user need not name it.
type notice struct {
	url    *url.URL
	client *http.Client
	every  time.Duration
	log    *slog.Logger
	// token is the AWS session token, fetched after a 401.
	token string
	// machine is this machine's name on Azure.
	machine string

	// noticed is the last clear answer. An error changes nothing.
	noticed bool
	// failing and doubted record the warnings that were logged, for an outage and for the path.
	failing, doubted bool
	// slowUntil is until when a timeout is expected, and not logged.
	slowUntil time.Time
}

// azureStart is how long Azure may take to enable Scheduled Events after the first request, with a margin.
const azureStart = 150 * time.Second

func noticeOf(c *cli.Context) (*notice, error) {
	if !c.IsSet("preemption-notice") {
		return nil, nil
	}
	at, err := url.Parse(c.String("preemption-notice"))
	if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.Host == "" {
		return nil, usage.Errorf("--preemption-notice is a URL, as in http://HOST/PATH, not %q", c.String("preemption-notice"))
	}
	return newNotice(at, Logger(c)), nil
}

func newNotice(at *url.URL, log *slog.Logger) *notice {
	n := &notice{url: at, every: 5 * time.Second, log: log, client: &http.Client{
		Timeout: 10 * time.Second,
		// No proxy: it would return the metadata of its own machine.
		Transport:     &http.Transport{},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	if strings.HasSuffix(at.Path, "/scheduledevents") {
		n.slowUntil = time.Now().Add(azureStart)
	}
	return n
}

// between runs work whenever no notice is active, until ctx is done; notices can be withdrawn. The worker does
// not exit on a notice, because it would be restarted on a machine with half a minute left.
func (n *notice) between(ctx context.Context, work func(context.Context) error) error {
	for n.await(ctx, false) {
		working, stop := context.WithCancel(ctx)
		watched := make(chan struct{})
		go func() {
			defer close(watched)
			if n.await(working, true) {
				n.log.Warn("this machine is about to be preempted: the worker finishes what it can and accepts no more units", "notice", n.url.Redacted())
				stop()
			}
		}()
		err := work(working)
		stop()
		<-watched
		if err != nil {
			return err
		}
	}
	return nil
}

// await polls until the notice state equals given, and reports false if ctx is done first. While the service
// fails, its last response holds; before the first response there is no notice.
func (n *notice) await(ctx context.Context, given bool) bool {
	tick := time.NewTicker(n.every)
	defer tick.Stop()
	for {
		is, err := n.given(ctx)
		switch {
		case ctx.Err() != nil:
			return false
		case err == nil:
			n.noticed, n.failing, n.slowUntil = is, false, time.Time{}
		case !n.failing && (!os.IsTimeout(err) || time.Now().After(n.slowUntil)):
			n.failing = true
			n.log.Warn("cannot read the preemption notice; retrying", "error", err)
		}
		if n.noticed == given {
			return true
		}
		if !wait.For(ctx, tick.C) {
			return false
		}
	}
}

// given polls once and reports whether a notice is active.
func (n *notice) given(ctx context.Context) (bool, error) {
	status, body, err := n.ask(ctx, http.MethodGet, n.url)
	if err == nil && status == http.StatusUnauthorized { // AWS, once more with a token
		var token []byte
		status, token, err = n.ask(ctx, http.MethodPut, n.url.ResolveReference(&url.URL{Path: "/latest/api/token"}))
		if err != nil || status != http.StatusOK {
			return false, errors.Join(err, fmt.Errorf("%s requires a token, but issued none (status %d); in a container on AWS, the instance's metadata hop limit must be 2 or more", n.url.Redacted(), status))
		}
		n.token = string(token)
		status, body, err = n.ask(ctx, http.MethodGet, n.url)
	}
	switch {
	case err != nil:
		return false, err
	case status == http.StatusNotFound: // AWS
		if !n.doubted && !strings.HasSuffix(n.url.Path, "/meta-data/spot/instance-action") {
			n.doubted = true
			n.log.Warn("--preemption-notice answers 404, which counts as no notice: check its path, since only AWS's spot/instance-action is known to answer so", "url", n.url.Redacted())
		}
		return false, nil
	case status != http.StatusOK:
		return false, fmt.Errorf("%s answers %d", n.url.Redacted(), status)
	}
	switch strings.ToUpper(string(body)) {
	case "TRUE", "TERMINATE_ON_HOST_MAINTENANCE": // Google Cloud's preempted and maintenance-event
		return true, nil
	case "FALSE", "NONE", "MIGRATE_ON_HOST_MAINTENANCE":
		return false, nil
	}
	var said struct {
		Action string // AWS
		Events *[]event
	}
	if err := json.Unmarshal(body, &said); err != nil || said.Action == "" && said.Events == nil {
		return false, fmt.Errorf("%s returned an unrecognised response: %.100q", n.url.Redacted(), body)
	}
	if said.Events == nil {
		return true, nil
	}
	return n.concerned(ctx, *said.Events)
}

// event is an Azure scheduled event. Azure sends each machine of a set the events of all of them.
type event struct {
	EventType string
	Resources []string
}

func (n *notice) concerned(ctx context.Context, events []event) (bool, error) {
	for _, e := range events {
		if !slices.Contains([]string{"Preempt", "Terminate", "Redeploy", "Reboot"}, e.EventType) {
			continue // a Freeze only pauses the machine
		}
		if n.machine == "" {
			status, name, err := n.ask(ctx, http.MethodGet, n.url.ResolveReference(&url.URL{Path: "/metadata/instance/compute/name", RawQuery: "api-version=2021-02-01&format=text"}))
			if err != nil || status != http.StatusOK || len(name) == 0 {
				return false, errors.Join(err, fmt.Errorf("machines %q are about to be preempted, but this machine's name could not be read: status %d", e.Resources, status))
			}
			n.machine = string(name)
		}
		if slices.Contains(e.Resources, n.machine) {
			return true, nil
		}
	}
	return false, nil
}

// ask sends a request with the headers of all clouds; each ignores those of the others.
func (n *notice) ask(ctx context.Context, method string, at *url.URL) (status int, body []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, at.String(), nil)
	if err != nil {
		return 0, nil, err
	}
	r.Header.Set("Metadata-Flavor", "Google")
	r.Header.Set("Metadata", "true")
	if method == http.MethodPut {
		r.Header.Set("X-aws-ec2-metadata-token-ttl-seconds", "21600")
	} else if n.token != "" {
		r.Header.Set("X-aws-ec2-metadata-token", n.token)
	}
	answer, err := n.client.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer answer.Body.Close()
	body, err = io.ReadAll(io.LimitReader(answer.Body, 1<<20))
	return answer.StatusCode, bytes.TrimSpace(body), err
}
