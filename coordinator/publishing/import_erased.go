package publishing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"hone/api"
	"hone/dataset/files/erased"
	"hone/internal/humanize"
	"hone/loop"
	"hone/loop/sample"
)

// An erased example is still in its owner's folder. An import leaves it out, so that the erasure is final (C35).

// ErasedExamples returns the examples that are erased at the time of the call.
type ErasedExamples func(context.Context) (*erased.Set, error)

// maxNamedErased bounds the examples that a message names.
const maxNamedErased = 50

// findErased sets the job's omitted and erasedNames. It reads the staged bytes only if anything was ever erased.
func (i *importJob) findErased(ctx context.Context) error {
	i.omitted = map[uint64]bool{}
	i.erasedNames = nil
	gone, err := i.loadErased(ctx)
	if err != nil || gone.IsEmpty() {
		return err
	}

	first := uint64(0)
	for n := range i.body.Units {
		rows, err := i.readRows(ctx, n, first)
		if err != nil {
			return err
		}
		if err := i.findErasedInUnit(ctx, gone, first, rows); err != nil {
			return err
		}
		first += uint64(len(rows))
	}

	if uint64(len(i.omitted)) == first {
		return loop.Conflict("examples", "nothing was imported, because the server has erased %s", i.describeErased())
	}
	return nil
}

func (i *importJob) findErasedInUnit(ctx context.Context, gone *erased.Set, first uint64, rows []api.ImportRow) error {
	id := api.ImportedUnit(i.name, i.domain, first, len(rows)).ID()
	bundle, _, err := i.publisher.options.Staging.OpenStaged(ctx, api.ImportWorker, id, loop.Bundle)
	if errors.Is(err, fs.ErrNotExist) {
		return i.unitMissingError(id)
	}
	if err != nil {
		return err
	}
	defer bundle.Close()

	for j, row := range rows {
		entries, err := io.ReadAll(io.LimitReader(bundle, row.Bytes))
		if err != nil {
			return fmt.Errorf("read %s of %s: %w", loop.Bundle, id, err)
		}

		// A sample that is malformed, or is not that of its row, fails when it is packed.
		_, members, _, _ := sample.ReadSample(entries, sample.MaxSampleBytes)
		if gone.Has(members) {
			i.omitted[first+uint64(j)] = true
			i.erasedNames = append(i.erasedNames, row.Example)
		}
	}
	return nil
}

func (i *importJob) describeErased() string {
	names := humanize.List(humanize.Abbreviate(i.erasedNames, maxNamedErased))
	return humanize.Count(len(i.erasedNames), "example") + " of these data: " + names
}

// warning names the examples that the import has left out, or is "".
func (i *importJob) warning() string {
	if len(i.erasedNames) == 0 {
		return ""
	}
	return "The server has erased, and so leaves out, " + i.describeErased() + ". Delete your copies too."
}
