package description

import (
	"context"
	"crypto/sha256"
	"slices"
	"sync"

	"hone/dataset/media/quality/neighbours"
	"hone/dataset/media/quality/objects"
	"hone/loop"
)

const (
	// maxRealViews is about the most real images, or tiles of them, that samples are compared with.
	maxRealViews = 1500
	// maxReadImages leaves about that many, because a quarter is held out.
	maxReadImages = maxRealViews * 4 / 3
	// A Reference starts afresh when it has cached this many choices of a framing, or views in this many framings.
	// Campaigns add one choice each, and mostly share a framing.
	maxChoices  = 1000
	maxFramings = 8
)

// Reference is a dataset of real images. It caches their views, which depend on the framing and so on the samples, and
// are therefore computed on demand. It is safe for concurrent use.
type Reference struct {
	// Labelled returns the photographs whose objects steer, if the campaign has any.
	Labelled func(ctx context.Context) Set

	size     int
	steering func(ctx context.Context, limit int) Set
	// pool is set if the images are those of a Pool.
	pool *Pool

	mu      sync.Mutex
	choices map[loop.Digest]neighbours.Framing // by a hash of the digests of the samples that decided
	views   map[neighbours.Framing][]*neighbours.Views
	objects map[int][]objects.Object // by the pixels of an image
}

// NewReference returns a reference of size images. steering thins them to about limit, and returns those of the rest
// that are not held out.
func NewReference(size int, steering func(ctx context.Context, limit int) Set) *Reference {
	return &Reference{
		size:     size,
		steering: steering,
		choices:  map[loop.Digest]neighbours.Framing{},
		views:    map[neighbours.Framing][]*neighbours.Views{},
		objects:  map[int][]objects.Object{},
	}
}

// framing chooses the framing, once for each set of samples.
func (r *Reference) framing(ctx context.Context, d *Describer, samples Set) (neighbours.Framing, error) {
	hash := sha256.New()
	for sample, err := range samples {
		if err != nil {
			return neighbours.Framing{}, err
		}
		hash.Write(sample.Digest[:])
	}
	samplesHash := loop.Digest(hash.Sum(nil))

	r.mu.Lock()
	defer r.mu.Unlock()
	return memoised(r.choices, maxChoices, samplesHash, func() (neighbours.Framing, error) {
		return d.Framing(ctx, samples, r.steering(ctx, neighbours.FramingImages))
	})
}

// describe returns the views of the real images that steer, or of tiles of them.
func (r *Reference) describe(ctx context.Context, d *Describer, f neighbours.Framing) ([]*neighbours.Views, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return memoised(r.views, maxFramings, f, func() ([]*neighbours.Views, error) {
		if r.pool != nil {
			parts, err := r.pool.parts(ctx, d, cutting{f, partsPerImage(r.size)})
			return slices.Concat(parts...), err
		}
		parts, err := d.Parts(ctx, r.steering(ctx, maxReadImages), f, partsPerImage(r.size))
		return slices.Concat(parts...), err
	})
}

// memoised returns m[k], and computes it if it is missing. It empties a map that has reached the limit.
func memoised[K comparable, V any](m map[K]V, limit int, k K, compute func() (V, error)) (V, error) {
	if value, ok := m[k]; ok {
		return value, nil
	}
	value, err := compute()
	if err != nil {
		return value, err
	}

	if len(m) >= limit {
		clear(m)
	}
	m[k] = value
	return value, nil
}
