package labelstudio

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"hone/internal/humanize"
)

const (
	// requestTimeout bounds one request, with its response.
	requestTimeout   = time.Minute
	maxResponseBytes = 256 << 20

	tokenRemedy = "create a personal access token under Account & Settings in Label Studio, and put it into " + TokenVariable
)

// client makes authenticated requests to Label Studio's API.
type client struct {
	Address
	http http.Client
	// token is the user's. access is the short-lived one for which a personal access token was exchanged.
	token, access string
	// date is Label Studio's time at its last response.
	date time.Time
}

// newClient returns a client. Its transport may be nil.
func newClient(address Address, token string, transport http.RoundTripper) *client {
	c := &client{Address: address, token: strings.TrimSpace(token)}
	c.http.Transport = transport
	c.http.Timeout = requestTimeout
	c.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse } // it would get the token
	return c
}

// refusal is a response with the status of an error.
type refusal struct {
	status int
	detail string
}

func (r *refusal) Error() string {
	return fmt.Sprintf("it has answered %d %s%s", r.status, http.StatusText(r.status), humanize.Optional(" (%s)", r.detail))
}

// statusOf returns the status of a refusal, or 0 for another error.
func statusOf(err error) int {
	if r, isRefusal := errors.AsType[*refusal](err); isRefusal {
		return r.status
	}
	return 0
}

// call sends a request with the token, and decodes its response into result. body and result may be nil.
func (c *client) call(ctx context.Context, method, path string, body, result any) error {
	isPersonal := strings.Count(c.token, ".") == 2 // a JSON web token
	var err error
	switch {
	case c.token == "":
		return errors.New("there is no token: " + tokenRemedy)
	case strings.ContainsFunc(c.token, func(r rune) bool { return r <= ' ' || r > '~' }):
		return errors.New("the token has spaces or other invalid characters: " + tokenRemedy)
	case isPersonal:
		err = c.sendWithAccess(ctx, method, path, body, result)
	default:
		err = c.send(ctx, "Token "+c.token, method, path, body, result)
	}

	// Label Studio's own text says whether the token is wrong, or its kind is disabled. It ignores a disabled access token.
	switch status := statusOf(err); {
	case status == http.StatusUnauthorized && c.access != "":
		return fmt.Errorf("%w: enable personal access tokens in the settings of Label Studio's organization", err)
	case status == http.StatusUnauthorized:
		return fmt.Errorf("%w: %s", err, tokenRemedy)
	case status == http.StatusForbidden:
		return fmt.Errorf("%w: use the token of a user who may change the project", err)
	}
	return err
}

// sendWithAccess sends a request with an access token. It gets a new one if it has none, or if that one has expired.
func (c *client) sendWithAccess(ctx context.Context, method, path string, body, result any) error {
	if c.access != "" {
		err := c.send(ctx, "Bearer "+c.access, method, path, body, result)
		if statusOf(err) != http.StatusUnauthorized {
			return err
		}
	}

	var renewed struct{ Access string }
	err := c.send(ctx, "", http.MethodPost, "/api/token/refresh/", map[string]string{"refresh": c.token}, &renewed)
	c.access = renewed.Access
	if err != nil {
		return err
	}
	return c.send(ctx, "Bearer "+c.access, method, path, body, result)
}

func (c *client) send(ctx context.Context, authorization, method, path string, body, result any) error {
	var content bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&content).Encode(body); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.Root+path, &content)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}

	response, err := c.http.Do(request)
	if err != nil {
		return c.unreachable(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return c.unreachable(err)
	}
	c.date, _ = http.ParseTime(response.Header.Get("Date")) // without a date, each sync reads all tasks

	switch {
	case response.StatusCode >= http.StatusBadRequest:
		return &refusal{status: response.StatusCode, detail: c.quote(detailOf(text))}
	case response.StatusCode >= http.StatusMultipleChoices:
		target, _, _ := strings.Cut(response.Header.Get("Location"), "?")
		return fmt.Errorf("it redirects to %s, and Hone follows no redirect with a token: use the project's final address", c.quote(target))
	case result != nil && json.Unmarshal(text, result) != nil:
		return errors.New("its response is not that of Label Studio's API: check the address, and any proxy before it")
	}
	return nil
}

// unreachable returns the error for a request that has no complete response.
func (c *client) unreachable(cause error) error {
	if failed, hasURL := errors.AsType[*url.Error](cause); hasURL {
		cause = failed.Err
	}
	return fmt.Errorf("it does not answer (%s): start it, or correct the address", c.quote(cause.Error()))
}

// detailOf returns the explanation in the body of an error, or "".
func detailOf(body []byte) string {
	var problem struct {
		Detail  string
		Invalid json.RawMessage `json:"validation_errors"`
	}
	_ = json.Unmarshal(body, &problem) // a proxy's page explains no more than its status
	return strings.TrimSuffix(cmp.Or(string(problem.Invalid), problem.Detail), ".")
}

// quote returns a text of the other side for a message: short, printable, and without the tokens.
func (c *client) quote(text string) string {
	for _, secret := range []string{c.token, c.access} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "TOKEN")
		}
	}
	return humanize.Printable(fmt.Sprintf("%.300s", text))
}
