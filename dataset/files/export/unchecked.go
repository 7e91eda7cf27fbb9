package export

import (
	"context"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/media/mediafile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// UncheckedFiles returns a warning if no gate has checked some of the files of a version's first sample.
func UncheckedFiles(ctx context.Context, client *api.Client, dataset api.Dataset) ([]string, error) {
	manifest, err := client.OpenManifest(ctx, dataset.Name, dataset.Version)
	if err != nil {
		return nil, err
	}
	defer manifest.Close()

	erased := dataset.Erased.Rows()
	number := int64(-1)
	for row, err := range api.DecodeManifest(manifest) {
		number++
		if err != nil {
			return nil, err
		}
		if !erased[number] {
			return uncheckedInRow(ctx, client, dataset, number, row.Digest)
		}
	}
	return nil, nil
}

func uncheckedInRow(ctx context.Context, client *api.Client, d api.Dataset, row int64, digest loop.Digest) ([]string, error) {
	for sample, err := range Download(ctx, client, humanize.Versioned(d.Name, d.Version), []int64{row}, []loop.Digest{digest}) {
		if err != nil || mediafile.Unchecked(sample.Members, nil) == "" {
			return nil, err
		}
		provenance, err := client.Provenance(ctx, d.Name, d.Version, false /* shared */)
		return uncheckedWarnings(sample.Members, provenance.Made), err
	}
	return nil, nil
}

// uncheckedWarnings has a warning for each list of gates that has left some of the files unchecked.
func uncheckedWarnings(members []loop.Member, made []api.MadeCount) (warnings []string) {
	for _, m := range made {
		gates := strings.FieldsFunc(m.Gates, func(r rune) bool { return r == ',' })
		if warning := mediafile.Unchecked(members, gates); warning != "" {
			warnings = lists.AppendUnique(warnings, warning)
		}
	}
	return warnings
}

// uncheckedFiles returns those warnings for the files of an export.
func (d *Description) uncheckedFiles() []string {
	names := slices.Concat(lists.Map(d.Shards, func(s Shard) []string { return s.Members })...)
	slices.Sort(names)
	return uncheckedWarnings(mediafile.Named(slices.Compact(names)), d.Lineage.Made)
}
