package report

import (
	"iter"

	"hone/api"
	"hone/dataset/media/camera"
	"hone/internal/lru"
	"hone/loop"
	loopsample "hone/loop/sample"
)

// Renders yields the files that a generator has made with a seed, before the camera. It may also yield those of other
// samples with that seed. Only a project's folder keeps such files.
type Renders func(seed uint64) iter.Seq[[]loop.Member]

// ImageSource prepares the images of experiments, and caches them. A caller must have downloaded a sample to look it up,
// so the cache never shows one that is erased or private. It is safe for concurrent use.
type ImageSource struct {
	// Renders and RealSets may be nil.
	Renders  Renders
	RealSets RealSets
	cache    lru.Cache[imageKey, *labelledImage]
}

type imageKey struct {
	sample   loop.Digest
	side     int
	isRender bool
}

func (s *ImageSource) cached(key imageKey, files func() []loop.Member) *labelledImage {
	img, ok := s.cache.Get(key)
	if !ok {
		img = newLabelledImage(files(), key.side)
		s.cache.Put(key, img, img.bytes())
	}
	return img
}

// image returns a sample's image, or nil.
func (s *ImageSource) image(sample *api.Sample, side int) *labelledImage {
	return s.cached(imageKey{sample: sample.Digest, side: side}, func() []loop.Member { return sample.Members })
}

// render returns a sample's image before the camera, or nil. It accepts only files from which the camera makes the
// sample byte for byte: the generator may have changed, and several arms use each seed.
func (s *ImageSource) render(sample *api.Sample, side int, origin *sampleOrigin) *labelledImage {
	if s.Renders == nil {
		return nil
	}

	return s.cached(imageKey{sample: sample.Digest, side: side, isRender: true}, func() []loop.Member {
		for files := range s.Renders(origin.seed) {
			photographed, _, err := camera.Apply(files, origin.space, origin.scenario, origin.seed)
			if err != nil {
				continue
			}
			if digest, _ := loopsample.SampleDigest(photographed); digest == sample.Digest {
				return files
			}
		}
		return nil
	})
}
