package api

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"regexp"
	"strings"

	"hone/internal/retryafter"
)

const (
	// maxErrorResponseBytes bounds how much of an error response is read.
	maxErrorResponseBytes = 1 << 20
	// maxForeignQuoteBytes bounds the text that a message quotes from a response that is not Hone's.
	maxForeignQuoteBytes = 200
)

// retryable reports whether a status, from the server or from a proxy, means that a retry may succeed.
func retryable(status int) bool {
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

// ReadProblem reads an error response, which may come from a proxy instead of Hone. The caller closes the body.
func ReadProblem(resp *http.Response) *Problem {
	text, _ := io.ReadAll(io.LimitReader(resp.Body, maxErrorResponseBytes))
	p := &Problem{}
	isJSON := strings.Contains(resp.Header.Get("Content-Type"), "json") && json.Unmarshal(text, p) == nil
	if !isJSON || (p.Detail == "" && p.Title == "") {
		p = NewProblem(resp.StatusCode, describeForeign(resp, string(text)))
	}
	p.Status = resp.StatusCode
	p.RetryAfter = retryafter.Delay(resp.Header)
	return p
}

// describeForeign describes an error response that did not come from Hone, and suggests a remedy.
func describeForeign(resp *http.Response, text string) string {
	detail := strings.TrimSpace(text)
	if title := htmlTitle(text); title != "" {
		detail = fmt.Sprintf("got a web page instead of a Hone response: %q", title)
	} else if len(detail) > maxForeignQuoteBytes {
		detail = detail[:maxForeignQuoteBytes] + "..."
	} else if detail == "" {
		detail = resp.Status
	}

	if remedy := remedyOf(resp); remedy != "" {
		detail += " (" + remedy + ")"
	}
	return detail
}

// remedyOf suggests a remedy for a proxy's error response.
func remedyOf(resp *http.Response) string {
	switch resp.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther:
		return fmt.Sprintf(
			"redirected to %s; if that is the server, use that URL; if it is a login page, set HONE_TOKEN",
			redact(resp.Header.Get("Location")))
	case http.StatusUnauthorized, http.StatusProxyAuthRequired:
		return "set HONE_TOKEN, or put a user and password into the server's URL; credentials are sent only to the servers that you list"
	case http.StatusRequestEntityTooLarge:
		return "the request exceeds a proxy's size limit; raise it (nginx: client_max_body_size)"
	case http.StatusBadGateway:
		return "a proxy cannot reach the server; check that the server is running"
	case http.StatusGatewayTimeout:
		return "a proxy timed out; raise its timeout (nginx: proxy_read_timeout)"
	}

	return ""
}

var titlePattern = regexp.MustCompile(`(?is)<(?:title|h1)[^>]*>(.*?)</(?:title|h1)>`)

// htmlTitle returns the title or first heading of an HTML page, or "" if text is not HTML.
func htmlTitle(text string) string {
	if !strings.HasPrefix(strings.TrimSpace(text), "<") {
		return ""
	}
	for _, m := range titlePattern.FindAllStringSubmatch(text, -1) {
		if title := strings.Join(strings.Fields(html.UnescapeString(m[1])), " "); title != "" {
			return title[:min(len(title), maxForeignQuoteBytes)]
		}
	}
	return "without a title"
}
