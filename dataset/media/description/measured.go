package description

import (
	"context"
	"encoding/binary"
	"maps"
	"slices"

	"hone/dataset/media/quality/neighbours"
	"hone/loop"
)

// Measured is an image of a dataset version.
type Measured struct {
	Digest   loop.Digest
	Measures neighbours.Measures
}

// Measure measures at most limit images of a dataset version, on one thread. A folder that grows is imported whole each
// time, so it leaves out the images of the previous version, unless that has no samples. It also leaves out blank and
// repeated frames, and returns nothing for a version that has little else.
func (in *Inspector) Measure(
	ctx context.Context, s *loop.Space, version, previous loop.Reference, limit int,
) ([]Measured, error) {
	earlier, err := in.shortDigests(ctx, s, previous)
	if err != nil {
		return nil, err
	}
	present, err := in.shortDigests(ctx, s, version)
	if err != nil {
		return nil, err
	}

	// The order of digests has nothing to do with the images.
	chosen := map[uint64]bool{}
	for _, digest := range present {
		if _, isOld := slices.BinarySearch(earlier, digest); !isOld && len(chosen) < limit {
			chosen[digest] = true
		}
	}
	if len(chosen) == 0 {
		return nil, nil
	}

	set := func(yield func(Sample, error) bool) {
		wanted := maps.Clone(chosen)
		takeOnce := func(d loop.Digest) bool {
			isWanted := wanted[shortDigest(d)]
			delete(wanted, shortDigest(d))
			return isWanted
		}
		in.Read(ctx, s, version, takeOnce)(yield)
	}
	found, err := in.screen(ctx, set, screenOptions{needsMeasures: true, expected: in.expectedCutting(s, version.Samples)})
	if err != nil || found.problem() != "" {
		return nil, err
	}

	images := make([]Measured, len(found.usable))
	for i, digest := range found.usable {
		images[i] = Measured{digest, found.measures[i]}
	}
	return images, nil
}

func shortDigest(d loop.Digest) uint64 { return binary.BigEndian.Uint64(d[:]) }

// shortDigests lists a version's samples in order, and reads none of them.
func (in *Inspector) shortDigests(ctx context.Context, s *loop.Space, r loop.Reference) (digests []uint64, _ error) {
	if r.Samples == 0 {
		return nil, nil
	}

	note := func(d loop.Digest) bool {
		digests = append(digests, shortDigest(d))
		return false
	}
	for _, err := range in.Read(ctx, s, r, note) {
		if err != nil {
			return nil, err
		}
	}
	slices.Sort(digests)
	return digests, nil
}
