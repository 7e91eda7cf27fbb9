package webhook

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/invalid"
	"hone/internal/retryafter"
)

const (
	// timeout bounds a request, from dialling to the response's header.
	timeout = 10 * time.Second
	maxURL  = 4096
)

// ErrNoCredentials is the problem of a webhook that a snapshot in the lake has restored.
var ErrNoCredentials = errors.New("a restore from the lake has left it without its URL and secret")

// Check validates an endpoint. Its errors repeat neither the URL nor the secret.
func Check(e *state.Endpoint) error {
	u, err := url.Parse(e.URL)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Hostname() == "" || len(e.URL) > maxURL {
		return invalid.Errorf("url", "it is not an http or https URL of at most %d bytes", maxURL).
			WithRemedy("copy the URL of the chat tool's incoming webhook")
	}
	_, err = signingKey(e.Secret)
	return err
}

// signingKey decodes a secret in the format of Standard Webhooks.
func signingKey(secret string) ([]byte, error) {
	encoded, prefixed := strings.CutPrefix(secret, "whsec_")
	key, err := base64.StdEncoding.DecodeString(encoded)
	if !prefixed || err != nil || len(key) < 24 || len(key) > 64 {
		return nil, invalid.Errorf("secret", "it is not whsec_ followed by 24 to 64 bytes in base64").
			WithRemedy("hone webhook set generates one")
	}
	return key, nil
}

// signature returns the header webhook-signature of Standard Webhooks.
func signature(key []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// send posts a message once. retryAfter is the delay that the endpoint asked for, or 0.
func (a *Announcer) send(
	ctx context.Context, target *state.Endpoint, m *message,
) (retryAfter time.Duration, err error) {
	if target.LacksCredentials() {
		return 0, ErrNoCredentials
	}
	key, err := signingKey(target.Secret)
	if err != nil {
		return 0, err
	}

	now := time.Now()
	body, err := json.Marshal(m.body(target.Format, now))
	if err != nil {
		return 0, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, target.URL, bytes.NewReader(body))
	if err != nil {
		return 0, errors.New("its URL is invalid")
	}

	if target.Format == api.WebhookDiscord { // without wait, Discord acknowledges a message that it then fails to save
		query := request.URL.Query()
		query.Set("wait", "true")
		request.URL.RawQuery = query.Encode()
	}

	timestamp := strconv.FormatInt(now.Unix(), 10)
	request.Header = http.Header{
		"Content-Type":      {"application/json"},
		"User-Agent":        {"hone"},
		"Webhook-Id":        {m.id},
		"Webhook-Timestamp": {timestamp},
		"Webhook-Signature": {signature(key, m.id, timestamp, body)},
	}

	// A redirect is not followed, and counts as a failure.
	client := http.Client{
		Transport:     a.options.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	response, err := client.Do(request)
	if err != nil {
		return 0, withoutAddress(err)
	}
	defer response.Body.Close()

	if response.StatusCode/100 == 2 {
		return 0, nil
	}

	return retryafter.Delay(response.Header), fmt.Errorf("it responded with status %d %s",
		response.StatusCode, http.StatusText(response.StatusCode))
}

// withoutAddress describes a failed request. The original error names the URL, which is a credential for most chat
// tools.
func withoutAddress(err error) error {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return errors.New("its host name cannot be resolved")
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errors.New("its TLS certificate is not trusted")
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("it did not respond within %s", timeout)
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno
	}
	return errors.New("the connection ended without a valid HTTP response")
}
