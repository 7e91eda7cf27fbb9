package description

import (
	"crypto/sha256"
	"image"

	"hone/dataset/media/annotation"
	"hone/dataset/media/quality/neighbours"
	"hone/dataset/media/quality/objects"
	"hone/internal/lists"
	"hone/loop"
)

// key names a result, by everything that it depends on. Its fields and those of a result are exported for package gob.
type key struct {
	Digest loop.Digest
	Kind   kind
	// White is the level to which a 16-bit image was stretched.
	White int
	// Side and Tile are those of a framing.
	Side int
	Tile image.Point
	// Pixels and Limit are the resolution and the greatest number of described objects.
	Pixels, Limit int
}

// kind says which fields of a result are set.
type kind int

const (
	kindWhite        kind = iota // White
	kindViews                    // Views has those of the whole image, unless that is unreadable
	kindSummary                  // Summary
	kindObjectClass              // Summary.Class
	kindObjects                  // Objects
	kindFraming                  // Side and Tile of a space's latest comparison
	kindObjectPixels             // Pixels of a space's latest comparison of objects
	kindFrame                    // Frame, unless the image is unreadable
	kindParts                    // Views has those of the first parts of a photograph, which has room for Parts
)

// isArchived is false for the results of a camera's photographs, which the next night does not need.
func (k kind) isArchived() bool { return k != kindFrame && k != kindParts }

type result struct {
	White, Side, Parts, Pixels int
	Tile                       image.Point
	Views                      []*neighbours.Views
	Summary                    annotation.Summary
	Objects                    []objects.Object
	Frame                      *frame
}

// bytes estimates the memory of a cached result.
func (r *result) bytes() int {
	size := 600 + len(r.Summary.Class) // with the key, and the map's unused room
	for _, views := range r.Views {
		size += 4 * lists.SumOf(views[:], func(view []float32) int { return cap(view) })
	}
	for _, object := range r.Objects {
		size += 200 + 8*lists.SumOf(object.Views[:], func(view []float64) int { return cap(view) })
	}
	if r.Frame != nil {
		size += len(r.Frame)
	}
	return size
}

// wholeViews returns those of a result of kindViews, or nil.
func (r result) wholeViews() *neighbours.Views {
	if len(r.Views) == 0 {
		return nil
	}
	return r.Views[0]
}

func viewsKey(digest loop.Digest, white int, f neighbours.Framing) key {
	return key{Digest: digest, Kind: kindViews, White: white, Side: f.Side()}
}

func (d *Describer) store(k key, r result) {
	d.cache.Put(k, r, r.bytes())
	d.Archive.use(k, r)
}

// peek returns a cached result, without keeping it for the next process.
func (d *Describer) peek(k key) (_ result, isFound bool) {
	if r, isCached := d.cache.Get(k); isCached {
		return r, true
	}
	return d.Archive.get(k)
}

func spaceKey(s *loop.Space, k kind) key { return key{Digest: sha256.Sum256([]byte(s.Name)), Kind: k} }

// LatestFraming returns the framing of the latest comparison in a space, or nil. The next one will probably have the same,
// so a caller that decodes an image can describe it at once.
func (d *Describer) LatestFraming(s *loop.Space) *neighbours.Framing {
	if s == nil {
		return nil
	}
	latest, isFound := d.peek(spaceKey(s, kindFraming))
	if !isFound {
		return nil
	}
	size := image.Pt(latest.Side, latest.Side)
	f := neighbours.WholeFraming(size, size)
	f.Tile = latest.Tile
	return &f
}

func (d *Describer) noteFraming(s *loop.Space, f neighbours.Framing) {
	if s != nil {
		d.store(spaceKey(s, kindFraming), result{Side: f.Side(), Tile: f.Tile})
	}
}
