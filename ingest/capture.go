package ingest

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/loop"
)

// This file reads when, and by which source, the examples of outcomes were captured.

const (
	capturedAtColumn = "captured_at"
	capturedByColumn = "captured_by"
	// maxZoneOffset is how long before UTC a date begins in the easternmost zone.
	maxZoneOffset = 14 * time.Hour
)

var capturedAtIndex = columnIndex(loop.OutcomeColumns, capturedAtColumn)

// capture has the values of [loop.Outcome.CapturedAt] and CapturedBy.
type capture struct {
	at int64
	by string
}

// readCapture parses the parameters for the rows that do not state their own capture.
func readCapture(c huma.Context) (capture, *api.Problem) {
	errs := &validationErrors{limit: 20}
	by := c.Query(capturedByColumn)
	if len(by) > maxName || !printable(by) {
		errs.add("query."+capturedByColumn, by, "a source is named by at most %d bytes of printable text", maxName)
	}

	at, err := parseCaptureTime(c.Query(capturedAtColumn))
	if err != nil {
		errs.add("query."+capturedAtColumn, c.Query(capturedAtColumn), "%v", err)
	}
	return capture{at, by}, errs.problem()
}

// parseCaptureTime returns microseconds since 1970, or 0 for an empty text.
func parseCaptureTime(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}

	at, isDate, ok := parseRowTime(text)
	latest := time.Now().Add(maxClockSkew)
	if isDate {
		latest = latest.Add(maxZoneOffset)
	}

	switch {
	case !ok:
		return 0, fmt.Errorf("%s is neither a day (2026-12-01) nor a time (2026-12-01T08:00:00Z); "+
			"write the year first, so that day and month are not ambiguous", quote(text))
	case at.UnixMicro() <= 0:
		return 0, fmt.Errorf("%s is the time of a clock that was never set; leave it out", quote(text))
	case at.After(latest):
		return 0, fmt.Errorf("%s lies in the future%s", quote(text), zoneRemedy(text))
	}
	return at.UnixMicro(), nil
}

// setCapture gives the draft its own capture time and source, or else those of the post.
func (b *builder) setCapture() {
	text := b.draft.raw[capturedAtIndex].Text
	at, err := parseCaptureTime(text)
	if err != nil {
		b.addError(capturedAtColumn, text, "%v", err)
	}

	out := &b.draft.out
	out.CapturedAt = cmp.Or(at, b.capture.at)
	out.CapturedBy = cmp.Or(out.CapturedBy, b.capture.by)
	if out.CapturedAt == 0 {
		b.undated++
		b.firstUndated = cmp.Or(b.firstUndated, b.draft.line)
	}
}

// partlyDatedWarning returns a warning if only some outcomes have a capture time.
func (b *builder) partlyDatedWarning() string {
	if b.undated == 0 || b.undated == len(b.outcomes) {
		return ""
	}
	return fmt.Sprintf("%d of %d rows have no captured_at, and so belong to no day; the first is row %d.",
		b.undated, len(b.outcomes), b.firstUndated)
}

// extendDigest includes the capture in the digest of a body, because it is part of the rows.
func (c capture) extendDigest(body loop.Digest) loop.Digest {
	if c == (capture{}) {
		return body
	}
	return sha256.Sum256(fmt.Appendf(nil, "%s %d %s", body, c.at, c.by))
}
