package datacmd

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/export"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
)

// VerifyResult is the result of `dataset verify`.
type VerifyResult struct {
	Name     string      `json:"name"`
	Version  int         `json:"version"`
	Manifest loop.Digest `json:"manifest_sha256"`
	Rows     int64       `json:"rows"`
	Samples  int64       `json:"samples_verified"`
	// Erased counts the rows whose bytes were erased on purpose, which is not a fault.
	Erased int64 `json:"samples_erased,omitempty"`
	Bytes  int64 `json:"bytes"`
	// DuplicateIndices counts rows that repeat a (round, component, index). DuplicateDigests counts rows that
	// repeat content, which is not a fault.
	DuplicateIndices int64    `json:"duplicate_indices"`
	DuplicateDigests int64    `json:"duplicate_digests"`
	Faults           []string `json:"faults"`
	// Shared counts the samples whose content is also in the other split, which is not a fault.
	Shared []api.Source `json:"shared,omitempty"`
}

func verifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "download a dataset version and verify its checksums",
		ArgsUsage: "NAME[@VERSION]",
		Description: `Checks that the manifest matches the version's digest, that every sample matches its digest in the
manifest, and that no index occurs twice. Exits with 1 on any fault. Samples whose content is in
both the training and evaluation splits, and erased samples, are reported but are not a fault.

Example:
   hone dataset verify loop@12`,
		Action: func(ctx context.Context, cmd *cli.Command) error {
			dataset, err := namedDataset(ctx, cmd)
			if err != nil {
				return err
			}

			result, err := verify(ctx, cmd, cmdutil.NewClient(cmd), dataset)
			if err != nil {
				return err
			}
			provenance, err := cmdutil.NewClient(cmd).Provenance(ctx, dataset.Name, dataset.Version, true /* shared */)
			if err != nil {
				return err
			}

			result.Shared = provenance.Shared
			err = cmdutil.Show(cmd, result, func(w io.Writer) {
				writeVerified(w, result)
				cmdutil.WarnOfLeakage(w, &dataset, result.Shared)
			})
			if err != nil {
				return err
			}

			if len(result.Faults) > 0 {
				return fmt.Errorf("%s@%d failed verification: %s", result.Name, result.Version, result.Faults[0])
			}
			return nil
		},
	}
}

// verify checks a version's manifest, and then its samples. What is wrong with the dataset goes into the result's
// Faults; an error means that the check could not be completed.
func verify(ctx context.Context, cmd *cli.Command, client *api.Client, d api.Dataset) (*VerifyResult, error) {
	v := &VerifyResult{Name: d.Name, Version: d.Version, Faults: []string{}}
	fault := func(format string, args ...any) { v.Faults = append(v.Faults, fmt.Sprintf(format, args...)) }

	body, err := client.OpenManifest(ctx, d.Name, d.Version)
	if err != nil {
		return nil, err
	}
	defer body.Close()

	hash := sha256.New()
	manifest := io.TeeReader(body, hash)

	// digests and rows identify the samples to download: all that were not erased.
	var digests []loop.Digest
	var rows []int64
	erased := d.Erased.Rows()           // a set of row numbers
	seenIndices := map[[3]uint64]bool{} // by round, component and index
	seenDigests := map[loop.Digest]bool{}
	for row, err := range api.DecodeManifest(manifest) {
		if err != nil {
			return nil, fmt.Errorf("manifest of %s@%d: %w", d.Name, d.Version, err)
		}

		index := [3]uint64{uint64(row.Round), uint64(row.Component), row.Index}
		if seenIndices[index] {
			v.DuplicateIndices++
			fault("round %d, component %d, index %d is there twice", row.Round, row.Component, row.Index)
		}
		seenIndices[index] = true

		if seenDigests[row.Digest] {
			v.DuplicateDigests++
		}
		seenDigests[row.Digest] = true

		if row.Split != d.Split {
			fault("round %d, component %d, index %d is of split %s, not %s",
				row.Round, row.Component, row.Index, row.Split, d.Split)
		}

		// v.Rows counts the rows before this one, so it is this row's number.
		if erased[v.Rows] {
			v.Erased++
		} else {
			rows = append(rows, v.Rows)
			digests = append(digests, row.Digest)
		}
		v.Rows++
	}

	// Read to the end, so that the hash covers the whole manifest.
	if _, err := io.Copy(io.Discard, manifest); err != nil {
		return nil, fmt.Errorf("manifest of %s@%d: %w", d.Name, d.Version, err)
	}
	v.Manifest = loop.Digest(hash.Sum(nil))
	if v.Manifest != d.Manifest {
		fault("the manifest hashes to %s, expected %s", v.Manifest, d.Manifest)
	}
	if v.Rows != d.Samples {
		fault("the manifest has %d rows, but should have %d", v.Rows, d.Samples)
	}

	// The client hashes every sample again and stops at the first that differs.
	for s, err := range export.Download(ctx, client, humanize.Versioned(d.Name, d.Version), rows, digests) {
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if errors.Is(err, loop.ErrUnavailable) {
			return nil, err // not a fault of the dataset
		}
		if err != nil {
			fault("%v", err)
			break
		}

		v.Samples++
		v.Bytes += lists.SumOf(s.Members, func(m loop.Member) int64 { return int64(len(m.Bytes)) })
	}

	return v, nil
}

func writeVerified(w io.Writer, v *VerifyResult) {
	verdict := "good"
	if len(v.Faults) > 0 {
		verdict = humanize.Count(len(v.Faults), "fault")
	}

	erased := ""
	if v.Erased > 0 {
		erased = cmdutil.CountNoun(v.Erased, "sample") + "; hone dataset show says why"
	}

	cmdutil.WriteFields(w,
		"dataset", humanize.Versioned(v.Name, v.Version),
		"manifest", v.Manifest.String(),
		"samples", fmt.Sprintf("%d of %d hashed again, %d bytes", v.Samples, v.Rows, v.Bytes),
		"erased", erased,
		"duplicate indices", cmdutil.Digits(v.DuplicateIndices),
		"duplicate digests", cmdutil.Digits(v.DuplicateDigests),
		"verdict", verdict,
	)

	const maxShown = 10
	for _, fault := range humanize.Abbreviate(v.Faults, maxShown) {
		fmt.Fprintln(w, "  "+fault)
	}
}
