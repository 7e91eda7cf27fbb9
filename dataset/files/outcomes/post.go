package outcomes

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"strings"

	"hone/api"
	"hone/internal/invalid"
)

// Batch limits, well below the server's limits for one request.
const (
	batchRows  = 500_000
	batchBytes = 128 << 20
)

// OutcomeTable is a user's table, converted to NDJSON with one outcome per line.
type OutcomeTable struct {
	// Name is the user's name for the table. Errors refer to it, never to the NDJSON file.
	Name string
	// NDJSON holds the outcomes, and Rows is their number.
	NDJSON *os.File
	Rows   int64
	// Position returns the location of a 1-based row in the user's table, such as "line 7".
	Position func(row int64) string
	// Columns maps outcome fields to table columns, where their names differ.
	Columns map[string]string

	batchRows, batchBytes int64 // override the constants unless 0
}

// Sender is [api.Client.PostOutcomes] or [api.Client.PostScores].
type Sender func(context.Context, api.OutcomesOptions, io.Reader) (api.Posted, error)

// Post uploads the rows, in several batches if the table is long. In that case it calls progress with the number of
// rows uploaded so far, before the first batch and after each.
//
// A table is split into the same batches on every run, with the same idempotency keys, which are content digests unless
// o has a run or a key. Batches posted before a failure therefore stay recorded, and are deduplicated when the user
// pushes the table again. If a proxy rejects a batch as too large, Post halves the batch size.
func (t *OutcomeTable) Post(
	ctx context.Context, send Sender, o api.OutcomesOptions, progress func(rows int64),
) (api.Posted, error) {
	isKeyedByContent := o.Key == ""
	capture := o.CapturedAt + o.CapturedBy
	o.Job = rand.Text()
	return t.post(o.Key, o.Run != "" && !t.hasObjects(), progress, func(key string, body io.Reader) (api.Posted, error) {
		o.Key = key
		if key != "" && isKeyedByContent && capture != "" { // equal rows of two days are no duplicates
			o.Key += fmt.Sprintf("/%x", sha256.Sum256([]byte(capture)))
		}
		posted, err := send(ctx, o, body)
		if posted.DuplicateOf != 0 && !posted.Sealed { // the later batches continue an earlier push
			o.Job = ""
		}
		return posted, err
	})
}

func (t *OutcomeTable) hasObjects() bool { return t.Columns["object"] != "" }

// PostObservations is Post for a table of observations. If o has neither a key nor a time window, the table's digest
// takes the place of the caller's key. A table with only a window is keyed like any without a key: see batchKey.
func (t *OutcomeTable) PostObservations(
	ctx context.Context, client *api.Client, o api.ObservationsOptions, progress func(rows int64),
) (api.Posted, error) {
	if o.Key == "" && o.From == "" && o.Until == "" {
		key, err := contentKey(io.NewSectionReader(t.NDJSON, 0, math.MaxInt64), 1)
		if err != nil {
			return api.Posted{}, fmt.Errorf("read %s: %w", t.Name, err)
		}
		o.Key = key
	}

	return t.post(o.Key, false, progress, func(key string, body io.Reader) (api.Posted, error) {
		o.Key = key
		return client.PostObservations(ctx, o, body)
	})
}

// post sends the batches, and returns the sum of their results. baseKey and clientDerivesKey choose the idempotency
// keys: see batchKey.
func (t *OutcomeTable) post(
	baseKey string, clientDerivesKey bool, progress func(rows int64),
	send func(key string, body io.Reader) (api.Posted, error),
) (api.Posted, error) {
	if t.Rows == 0 {
		return api.Posted{}, invalid.Errorf(t.Name, "it has no rows")
	}

	var total api.Posted
	lines := bufio.NewReaderSize(t.NDJSON, 1<<20)
	multiBatch := false
	maxRows := cmp.Or(t.batchRows, batchRows)

	var previousKey string
	var offset, rowsDone int64 // the bytes and rows that earlier batches have recorded
	for batch := 1; rowsDone < t.Rows; batch++ {
		size, rowsInBatch, err := t.nextBatch(lines, maxRows)
		if err == nil && rowsInBatch == 0 {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			return total, fmt.Errorf("read %s: %w", t.Name, err)
		}
		if batch == 1 && rowsInBatch < t.Rows {
			multiBatch = true
			progress(0)
		}

		body := io.NewSectionReader(t.NDJSON, offset, size)
		key, err := batchKey(baseKey, batch, body, multiBatch && !clientDerivesKey)
		if err != nil {
			return total, fmt.Errorf("read %s: %w", t.Name, err)
		}

		// An example's objects may span batches. A duplicate after a changed batch would leave that new result incomplete.
		if baseKey == "" && batch > 1 && t.hasObjects() {
			key = fmt.Sprintf("%.16x/%d", sha256.Sum256([]byte(previousKey+key)), batch)
		}

		result, err := send(key, body)
		problem, isProblem := errors.AsType[*api.Problem](err)
		if isProblem && problem.Status == http.StatusRequestEntityTooLarge && rowsInBatch > 1 {
			// A proxy's limit is lower than the server's. Rewind, and continue with batches of half the size.
			maxRows = rowsInBatch / 2
			lines.Reset(io.NewSectionReader(t.NDJSON, offset, math.MaxInt64-offset))
			batch-- // the batch was not recorded; retry it
			continue
		}
		if isProblem {
			t.locate(problem, body, rowsDone)
		}

		if err != nil && batch > 1 {
			return total, fmt.Errorf(
				"rows 1 to %d of %s were recorded, but not the rest (push the file again; duplicates are ignored): %w",
				rowsDone, t.Name, err)
		}
		if err != nil {
			return total, err
		}

		if multiBatch && result.Warning != "" {
			result.Warning += fmt.Sprintf("\nThese counts refer to rows %d to %d.", rowsDone+1, rowsDone+rowsInBatch)
		}
		addBatchResult(&total, result)

		previousKey = key
		offset += size
		rowsDone += rowsInBatch
		if multiBatch {
			progress(rowsDone)
		}
	}

	if total.Accepted > 0 {
		total.DuplicateOf = 0 // only some batches were duplicates, as happens after a failure
		total.Sealed = false
	}
	return total, nil
}

// batchKey returns a batch's idempotency key, or "" to leave the choice to the client. If the post names a run, the
// client derives a key from the body (see [api.OutcomesOptions]).
//
//	the post has   only batch   first of several   batch N of several
//	the key K      K            K                  K/N
//	a run          ""           ""                 ""
//	neither        ""           DIGEST/1           DIGEST/N            (byContent)
func batchKey(baseKey string, batch int, body *io.SectionReader, byContent bool) (string, error) {
	switch {
	case baseKey != "" && batch > 1:
		return fmt.Sprintf("%s/%d", baseKey, batch), nil
	case baseKey == "" && byContent:
		return contentKey(body, batch)
	}
	return baseKey, nil
}

// addBatchResult merges a batch's result into the total, which keeps only the first warning. DuplicateOf is the
// sequence at which the server first accepted a repeated batch, or 0.
func addBatchResult(total *api.Posted, result api.Posted) {
	total.Accepted += result.Accepted
	total.Corrected += result.Corrected
	total.Sealed = total.Sealed || result.Sealed
	total.Warning = cmp.Or(total.Warning, result.Warning)
	total.Sequence = max(total.Sequence, result.Sequence)
	total.DuplicateOf = max(total.DuplicateOf, result.DuplicateOf)
}

// contentKey derives a batch's idempotency key from its content and number. It rewinds the body.
func contentKey(body *io.SectionReader, batch int) (string, error) {
	h := sha256.New()
	if _, err := io.Copy(h, body); err != nil {
		return "", err
	}
	_, err := body.Seek(0, io.SeekStart)
	return fmt.Sprintf("%x/%d", h.Sum(nil)[:16], batch), err
}

// locate rewrites the locations of the server's validation errors for a batch in terms of the user's table: line,
// example and column. rowOffset is the number of rows in earlier batches.
func (t *OutcomeTable) locate(problem *api.Problem, body *io.SectionReader, rowOffset int64) {
	// Group the errors by their row in the batch, then read the batch again to find each row's example.
	byRow := make(map[int64][]*api.Mistake)
	for i := range problem.Errors {
		mistake := &problem.Errors[i]
		var row int64
		if _, err := fmt.Sscanf(mistake.Location, "row %d", &row); err == nil {
			byRow[row] = append(byRow[row], mistake)
		}
	}

	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return // keep the server's locations
	}

	lines := bufio.NewReaderSize(body, 1<<20)
	for row := int64(1); len(byRow) > 0; row++ {
		line, err := lines.ReadBytes('\n')
		for _, mistake := range byRow[row] {
			location := t.Position(rowOffset + row)
			var r struct{ Example, Sample string }
			if json.Unmarshal(line, &r) == nil && cmp.Or(r.Example, r.Sample) != "" {
				location += fmt.Sprintf(" (%s)", cmp.Or(r.Example, r.Sample))
			}
			if _, column, ok := strings.Cut(mistake.Location, ", column "); ok {
				location += ", column " + cmp.Or(t.Columns[column], column)
			}
			mistake.Location = location
		}

		delete(byRow, row)
		if err != nil {
			return
		}
	}
}

// nextBatch returns the size in bytes and rows of the next batch, which has between 1 and maxRows rows.
func (t *OutcomeTable) nextBatch(lines *bufio.Reader, maxRows int64) (size, rows int64, err error) {
	for rows < maxRows && size < cmp.Or(t.batchBytes, batchBytes) {
		line, err := lines.ReadBytes('\n')
		size += int64(len(line))
		switch {
		case err == nil:
			rows++
		case errors.Is(err, io.EOF) && len(bytes.TrimSpace(line)) == 0:
			return size, rows, nil
		case errors.Is(err, io.EOF):
			return size, rows + 1, nil
		default:
			return 0, 0, err
		}
	}

	return size, rows, nil
}
