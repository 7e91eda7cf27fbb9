package publishing

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"strings"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
	"hone/loop/space"
)

// An importer stages its data in units. Each unit has a file of rows, with one JSON line per sample: its example's
// name, its digest and size, and its scenario. This file reads and validates those rows.

// validateRows validates and counts all rows.
func (i *importJob) validateRows(ctx context.Context) (samples uint64, err error) {
	i.fieldErrors = nil
	i.unlistedErrors = 0

	// Repeated names are found by a hash, which needs less memory than the names.
	seen := map[[16]byte]bool{}
	for n := range i.body.Units {
		rows, err := i.readRows(ctx, n, samples)
		if err != nil {
			return samples, err
		}

		for _, row := range rows {
			i.checkRow(&row)
			sum := sha256.Sum256([]byte(row.Example))
			key := [16]byte(sum[:16])
			if seen[key] {
				i.addFieldError(row.Example, "example", "there are two examples of that name")
			}
			seen[key] = true
		}
		samples += uint64(len(rows))
	}

	if len(i.fieldErrors) == 0 {
		return samples, nil
	}

	detail := fmt.Sprintf("%d mistakes in the rows; nothing was imported", len(i.fieldErrors)+i.unlistedErrors)
	if i.unlistedErrors > 0 {
		detail += fmt.Sprintf(" (the first %d are listed)", len(i.fieldErrors))
	}
	return samples, api.NewProblem(http.StatusUnprocessableEntity, detail, i.fieldErrors...)
}

// readRows reads the rows of the n-th unit, whose first sample has the index first.
func (i *importJob) readRows(ctx context.Context, n int, first uint64) ([]api.ImportRow, error) {
	u := &i.body.Units[n]
	id := api.ImportedUnit(i.name, i.domain, first, u.Samples).ID()
	reject := func(format string, args ...any) ([]api.ImportRow, error) {
		return nil, invalid.Errorf(invalid.Index("units", n), format, args...)
	}

	// The staged file must be the one that the request describes by its digest.
	in, size, err := i.publisher.options.Staging.OpenStaged(ctx, api.ImportWorker, id, api.ImportRows)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, i.unitMissingError(id)
	}
	if err != nil {
		return nil, err
	}
	defer in.Close()

	if size > maxImportRows {
		return reject("%s of %s has %d bytes; at most %d are allowed", api.ImportRows, id, size, maxImportRows)
	}
	text, err := io.ReadAll(in)
	if err != nil {
		return nil, fmt.Errorf("read %s of %s: %w", api.ImportRows, id, err)
	}
	if loop.Digest(sha256.Sum256(text)) != u.Rows {
		return nil, i.unitMissingError(id)
	}

	// Each line is one row in JSON.
	rows := make([]api.ImportRow, 0, u.Samples)
	lines := bufio.NewScanner(bytes.NewReader(text))
	lines.Buffer(nil, maxImportRows)

	for lines.Scan() {
		var row api.ImportRow
		decoder := json.NewDecoder(bytes.NewReader(lines.Bytes()))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(&row); err != nil {
			return reject("row %d of %s: %s", len(rows)+1, id, strings.TrimPrefix(err.Error(), "json: "))
		}
		rows = append(rows, row)
	}

	if err := lines.Err(); err != nil {
		return reject("%s of %s: %v", api.ImportRows, id, err)
	}
	if len(rows) != u.Samples {
		return reject("%s of %s has %d rows, not %d", api.ImportRows, id, len(rows), u.Samples)
	}
	return rows, nil
}

// unitMissingError returns the error for a unit that is not staged as the request describes it: an earlier attempt
// swept it, or another client is importing under the same name.
func (i *importJob) unitMissingError(id string) error {
	i.unitMissing = true
	return loop.Conflict("units", "unit %s is no longer staged, or differs from the request; stage it again", id)
}

// addFieldError records a mistake in a row. Beyond maxImportFieldErrors, mistakes are only counted.
func (i *importJob) addFieldError(example, column, format string, args ...any) {
	if len(i.fieldErrors) == maxImportFieldErrors {
		i.unlistedErrors++
		return
	}
	i.fieldErrors = append(i.fieldErrors, api.Mistake{
		Location: fmt.Sprintf("example %q, column %s", example, column),
		Message:  fmt.Sprintf(format, args...),
	})
}

// checkRow validates one row.
func (i *importJob) checkRow(row *api.ImportRow) {
	if !api.ValidExample(row.Example) {
		i.addFieldError(row.Example, "example", "a name has 1 to 1024 bytes of UTF-8 without control characters")
	}
	if row.Digest.IsZero() || row.Bytes <= 0 || row.Bytes > sample.MaxSampleBytes {
		i.addFieldError(row.Example, "digest", "%d bytes with digest %s are not a valid sample", row.Bytes, row.Digest)
	}
	_, problems := api.ReadScenario(i.space, row.Scenario)
	for _, r := range problems {
		i.addFieldError(row.Example, r.Field, "%s (%s)", r.Problem, r.Remedy)
	}
}

// values returns the exact values that a row's scenario gives for the numeric factors, in the order of the space's
// factors. The entry of any other factor is NaN.
func (i *importJob) values(scenario map[string]any) []float64 {
	values := make([]float64, len(i.space.Factors))
	for f := range values {
		factor := &i.space.Factors[f]
		value, ok := scenario[factor.Name].(float64)
		values[f] = math.NaN()
		if ok && factor.Kind == space.Numeric {
			values[f] = factor.Wrap(value)
		}
	}
	return values
}
