package spacecmd

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/cmd/cli/datacmd"
	"hone/cmd/cli/gatetrial"
	"hone/coordinator/gate"
	"hone/dataset/files/importing"
	"hone/gpuworker/program"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// trialSource is the samples of `hone gate test`.
type trialSource struct {
	space    *loop.Space
	examples iter.Seq2[gatetrial.Example, error]
	// expected is the approximate number of examples, for the progress bar.
	expected int64
	// dataset is zero unless the samples are a dataset version.
	dataset loop.Reference
	close   func()
}

// openTrialSource opens the samples that the command line names. The argument is a dataset only if it has the form of
// one and no such path exists.
func openTrialSource(ctx context.Context, cmd *cli.Command, o program.Options) (*trialSource, error) {
	if cmd.IsSet("generator-cmd") {
		if cmd.NArg() > 0 {
			return nil, usage.Errorf("give either %q or --generator-cmd", cmd.Args().First())
		}
		return generatedSource(ctx, cmd, o)
	}

	args, err := cmdutil.Arguments(cmd, "DATASET|PATH")
	if err != nil {
		return nil, err
	}
	name, version, parseErr := gate.SplitDataset(args[0])
	if _, err := os.Stat(args[0]); err == nil || parseErr != nil {
		return folderSource(ctx, cmd, args[0])
	}
	if cmd.IsSet("space") {
		return nil, usage.Errorf("--space is for a folder or a generator, and there is no folder %s", args[0])
	}
	return datasetSource(ctx, cmd, name, version)
}

// trialSpace returns the space that --space names, or else fallback.
func trialSpace(ctx context.Context, cmd *cli.Command, fallback *loop.Space) (*loop.Space, error) {
	path := cmd.String("space")
	if path == "" {
		return fallback, nil
	}

	// The value is a space on the server if it has the form NAME[@VERSION], and is neither a file nor named like one.
	name, version, parseErr := gate.SplitDataset(path)
	if parseErr == nil && !strings.HasSuffix(path, ".yaml") && !strings.HasSuffix(path, ".json") {
		if info, err := os.Stat(path); err != nil || info.IsDir() {
			return cmdutil.FetchSpace(ctx, cmd, cmdutil.NewClient(cmd), name, version)
		}
	}

	space, err := cmdutil.ParseFile(cmd, path, spec.ParseSpace)
	if err != nil {
		return nil, err
	}
	return &space, nil
}

// sampleSubset chooses about --limit of total samples, by their hashes, so that every run chooses the same. It returns
// the predicate that keeps a sample, and the number of samples to expect.
func sampleSubset(cmd *cli.Command, total int64) (keep func(hash loop.Digest) bool, expected int64) {
	limit := cmd.Int64("limit")
	if limit == 0 || limit >= total {
		return func(loop.Digest) bool { return true }, total
	}
	cmdutil.Notef(cmd, "Judging about %s of %s samples; --limit 0 judges all.",
		humanize.Thousands(limit), humanize.Thousands(total))

	// Calibration splits references by the first 8 bytes of their digests. Use the next 8, so that this choice is
	// independent of that split.
	keep = func(hash loop.Digest) bool { return binary.BigEndian.Uint64(hash[8:])%uint64(total) < uint64(limit) }
	return keep, limit
}

// findDataset resolves a dataset version, which is the latest if version is 0.
func findDataset(ctx context.Context, cmd *cli.Command, name string, version int) (loop.Reference, error) {
	d, err := cmdutil.NewClient(cmd).Dataset(ctx, name, version)
	if errors.Is(err, loop.ErrNotFound) {
		missing := strings.TrimSuffix(humanize.Versioned(name, version), "@0")
		return loop.Reference{}, &loop.Error{
			Problem: "there is no dataset " + missing,
			Remedy:  "hone dataset list shows them",
		}
	}

	if d.Retired {
		cmdutil.Notef(cmd, "Warning: %s@%d is retired.", d.Name, d.Version)
	}

	return loop.Reference{
		Dataset:   d.Name,
		Version:   d.Version,
		Manifest:  d.Manifest,
		Samples:   uint64(d.Samples),
		Protected: d.Protected,
	}, err
}

// datasetSource streams the samples of a dataset version from the server.
func datasetSource(ctx context.Context, cmd *cli.Command, name string, version int) (*trialSource, error) {
	dataset, err := findDataset(ctx, cmd, name, version)
	if err != nil {
		return nil, err
	}

	client := cmdutil.NewClient(cmd)

	header, err := client.RowsHeader(ctx, dataset.Dataset, dataset.Version, int64(dataset.Samples)) // names the space
	if err != nil {
		return nil, err
	}

	source := &trialSource{dataset: dataset, close: func() {}}

	// A space is written NAME@VERSION too.
	name, version, err = gate.SplitDataset(header.Space)
	if err == nil {
		source.space, err = cmdutil.FetchSpace(ctx, cmd, client, name, version)
	}
	if err != nil {
		return nil, err
	}

	var keep func(loop.Digest) bool
	keep, source.expected = sampleSubset(cmd, int64(dataset.Samples))
	source.examples = func(yield func(gatetrial.Example, error) bool) {
		references := gate.ServerReferences{Client: client}
		for sample, err := range references.Samples(ctx, dataset, source.space, keep) {
			example := gatetrial.Example{Sample: sample}
			if err == nil {
				example.Name = sample.Digest.String()
			}
			if !yield(example, err) {
				return
			}
		}
	}
	return source, nil
}

// folderSource reads a folder or table as hone import does.
func folderSource(ctx context.Context, cmd *cli.Command, path string) (*trialSource, error) {
	space, err := trialSpace(ctx, cmd, &loop.Space{Name: "unnamed"})
	if err != nil {
		return nil, err
	}

	source, err := importing.Open(ctx, path, space, importing.Options{
		Rename: map[string]string{"png": "image.png"}, // the name that a generated image has
		Read:   datacmd.ExampleTable(cmd, space),

		KeepFaulty: true, // the gates are to judge them
	})
	if err != nil {
		return nil, err
	}

	total, err := source.Count()
	if err != nil {
		source.Close()
		return nil, err
	}

	// The subset is chosen by the hash of an example's name, because its content has not been read yet.
	keep, expected := sampleSubset(cmd, total)
	keepName := func(name string) bool { return keep(sha256.Sum256([]byte(name))) }

	return &trialSource{
		space:    space,
		expected: expected,
		close:    source.Close,
		examples: func(yield func(gatetrial.Example, error) bool) {
			index := uint64(0)
			for example, err := range source.Examples(space, keepName) {
				sample := &gate.Sample{
					Space:    space,
					Name:     loop.Name{Index: index},
					Scenario: example.Scenario,
					Members:  example.Members,
				}
				index++

				if err == nil {
					lists.SortBy(sample.Members, func(m loop.Member) string { return m.Ext })
					sample.Digest, err = loopsample.SampleDigest(sample.Members)
				}
				if !yield(gatetrial.Example{Name: example.Name, Sample: sample}, err) {
					return
				}
			}
		},
	}, nil
}

// generatedSource runs --generator-cmd for a few samples.
func generatedSource(ctx context.Context, cmd *cli.Command, options program.Options) (*trialSource, error) {
	space, err := trialSpace(ctx, cmd, program.CheckSpace())
	if err != nil {
		return nil, err
	}

	if path := cmd.String("space"); space.DrawsAssets() {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, usage.Errorf(
				"a space that draws assets must be a file here: hone space show %s > space.yaml", path)
		}
		space, options.Assets, err = spaceWithAssets(ctx, cmd, path, text, options.Dir)
		if err != nil {
			return nil, err
		}
	}

	samples, err := testSamples(ctx, cmd, options, space)
	if err != nil {
		return nil, err
	}

	return &trialSource{
		space:    space,
		expected: int64(len(samples)),
		close:    func() {},
		examples: func(yield func(gatetrial.Example, error) bool) {
			for _, generated := range samples {
				sample := &gate.Sample{
					Space:    space,
					Name:     loop.Name{Index: generated.Index},
					Scenario: generated.Scenario,
					Members:  generated.Members,
				}
				if !yield(gatetrial.Example{Name: fmt.Sprint("sample ", generated.Index), Sample: sample}, nil) {
					return
				}
			}
		},
	}, nil
}
