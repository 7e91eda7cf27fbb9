package erased

import (
	"crypto/sha256"
	"image"
	"slices"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imageconvert"
	"hone/dataset/media/imagefile"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// Set has erased examples. It is not safe for concurrent use.
type Set struct {
	// Derived caches the digests of reduced and converted copies of images, because reducing a photograph takes up to a
	// second.
	Derived map[string]loop.Digest

	// digests has those of the examples' main files, or of whole samples.
	digests map[loop.Digest]bool
	// forms has the numbers of pixels of the erased images that have each [api.Fingerprint].Form.
	forms map[string][]int
}

// NewSet returns an empty set.
func NewSet() *Set {
	return &Set{Derived: map[string]loop.Digest{}, digests: map[loop.Digest]bool{}, forms: map[string][]int{}}
}

// Add adds the example that has a fingerprint.
func (s *Set) Add(f api.Fingerprint) {
	s.digests[f.Digest] = true
	if f.Form != "" {
		s.forms[f.Form] = lists.AppendUnique(s.forms[f.Form], f.Pixels)
	}
}

// AddDigest adds a whole sample, or a file.
func (s *Set) AddDigest(digest loop.Digest) { s.digests[digest] = true }

// HasDigest reports whether a whole sample, or a file, is erased.
func (s *Set) HasDigest(digest loop.Digest) bool { return s.digests[digest] }

// IsEmpty reports whether nothing is erased.
func (s *Set) IsEmpty() bool { return len(s.digests) == 0 }

// Has reports whether an example is erased.
func (s *Set) Has(members []loop.Member) bool {
	if len(s.digests) == 0 || len(members) == 0 {
		return false
	}
	if digest, err := sample.SampleDigest(members); err == nil && s.digests[digest] {
		return true
	}
	if main, hasImage := annotation.MainImage(members); hasImage {
		return s.hasImage(main)
	}
	return s.digests[api.DigestOfLargest(members)]
}

// hasImage compares an image and its origin. If an erased copy without an origin has the size that a copy of the image
// would have, it also derives that copy.
func (s *Set) hasImage(original loop.Member) bool {
	digest := loop.Digest(sha256.Sum256(original.Bytes))
	if s.digests[digest] || s.digests[imagefile.Origin(original.Bytes)] {
		return true
	}
	file, err := imagefile.Open(original.Bytes, imagefile.MaxPhotographPixels)
	if err != nil {
		return false
	}

	for form, pixels := range s.forms {
		size := image.Pt(file.Width, file.Height)
		if form == api.FormReduced {
			size = imagefile.ReducedSize(size)
		}
		if !slices.Contains(pixels, size.X*size.Y) {
			continue
		}

		key := digest.String() + " " + form
		if _, isCached := s.Derived[key]; !isCached {
			s.Derived[key] = sha256.Sum256(EarlierCopy(derive(original, form).Bytes))
		}
		if s.digests[s.Derived[key]] {
			return true
		}
	}
	return false
}

// derive returns an image in a form, or as it is if it cannot be decoded.
func derive(original loop.Member, form string) (derived loop.Member) {
	var err error
	if form == api.FormReduced {
		derived, _, err = imagefile.Reduce(original.Bytes)
	} else {
		derived, err = imageconvert.Convert(original, form)
	}
	if err != nil {
		return original
	}
	return derived
}
