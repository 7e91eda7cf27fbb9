package route

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"

	"hone/api"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/sample"
)

// ReadEntries reads a sample's tar entries from its pack, without verifying them. If the pack is missing or damaged,
// the error is a problem that names the pack, and that clients do not retry.
func ReadEntries(ctx context.Context, objects Objects, at loop.Address) ([]byte, error) {
	entries, err := objects.ReadRange(ctx, at.Key, at.Offset, at.Length)
	if errors.Is(err, fs.ErrNotExist) { // a purge may have replaced the pack during the read
		entries, err = objects.ReadRange(ctx, at.Key, at.Offset, at.Length)
	}

	refusal, isRefused := invalid.As(err)
	isTooShort := isRefused && refusal.Field == "address"
	switch {
	case errors.Is(err, loop.ErrUnavailable): // the store has failed, which says nothing about the pack
		return nil, err
	case errors.Is(err, fs.ErrNotExist):
		return nil, packProblem(objects, at, "missing")
	case isTooShort, errors.Is(err, io.ErrUnexpectedEOF):
		return nil, packProblem(objects, at, "damaged")
	}
	return entries, err
}

// ReadSample is like [ReadEntries], but verifies the sample's digest, and also returns its members.
func ReadSample(
	ctx context.Context, objects Objects, at loop.Address, digest loop.Digest,
) (entries []byte, _ []loop.Member, _ error) {
	entries, err := ReadEntries(ctx, objects, at)
	if err != nil {
		return nil, nil, err
	}
	_, members, actual, err := sample.ReadSample(entries, sample.MaxSampleBytes)
	if err != nil || actual != digest {
		return nil, nil, packProblem(objects, at, "damaged")
	}
	return entries, members, nil
}

// packProblem names the pack's current file. The original may have been purged, and must not be restored (C35).
func packProblem(objects Objects, at loop.Address, fault string) error {
	key := objects.CurrentKey(at.Key)
	return api.NewProblem(http.StatusInternalServerError,
		fmt.Sprintf("the pack %s in the server's lake is %s: restore that file from a backup", key, fault))
}
