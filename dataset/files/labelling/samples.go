package labelling

import (
	"context"

	"hone/api"
	"hone/api/queuename"
	"hone/internal/lists"
	"hone/loop"
)

// Sample is a queued example with its files.
type Sample struct {
	queuename.Example
	// Row is its index in its dataset version.
	Row     uint64
	Members []loop.Member
}

// EachSample downloads some examples of a queue, one at a time and in the order of their names. It omits the erased ones.
func EachSample(ctx context.Context, client *api.Client, names []string, use func(Sample) error) error {
	rows, err := findRows(ctx, client, names)
	if err != nil {
		return err
	}

	for _, name := range names {
		row, exists := rows[name]
		if !exists {
			continue
		}
		example, _ := queuename.Parse(name)
		for sample, err := range client.Samples(ctx, []loop.Digest{row.Digest}) {
			if err != nil {
				return err
			}
			if err := use(Sample{Example: example, Row: row.Index, Members: sample.Members}); err != nil {
				return err
			}
		}
	}
	return nil
}

// findRows returns the rows of some examples of a queue, by their names.
func findRows(ctx context.Context, client *api.Client, names []string) (map[string]api.Row, error) {
	versions := map[queuename.Example]bool{} // without names
	for _, name := range names {
		example, _ := queuename.Parse(name)
		example.Name = ""
		versions[example] = true
	}

	wanted := lists.Set(names)
	found := map[string]api.Row{}
	for example := range versions {
		_, rows, err := client.Rows(ctx, example.Dataset, example.Version, 0)
		if err != nil {
			return nil, err
		}
		for row, err := range rows {
			if err != nil {
				return nil, err
			}
			example.Name = row.Example
			if wanted[example.String()] && !row.Erased {
				found[example.String()] = row
			}
		}
	}
	return found, nil
}
