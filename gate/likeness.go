package gate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"image"
	"iter"
	"math"

	"golang.org/x/sync/errgroup"

	"hone/internal/annotation"
	"hone/internal/imagefile"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/internal/quality/fastpng"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// likeness is the gate "likeness". It rejects only samples without a readable image, and holds the real images for
// [Stage.Likeness].
//
// The server uses likeness scores for the tilt, which shifts a campaign's next round towards the scenarios whose
// samples resemble real images. The real images that are compared are said to steer the tilt. A quarter of the
// reference is held out, and never steers.
type likeness struct {
	Unconfigured
	// real has the real images for [Stage.Likeness], and views for [Stage.CompareViews]. Both are nil until the gate is
	// loaded.
	real  *neighbours.Real
	views *realViews
}

func (likeness) Name() string { return loop.LikenessGate }

// Version is raised when the gate would give another verdict on the same sample.
func (likeness) Version() string { return "1" }

func (likeness) Members() []string { return []string{anyImage} }

func (likeness) Parameters() []loop.GateParameter {
	return []loop.GateParameter{{
		Name:     "reference",
		Type:     loop.ParameterDataset,
		Required: true,
		Doc:      "A dataset of real images. It needs no labels or factors",
	}}
}

func (likeness) Configure(*loop.Space, json.RawMessage) (Plan, error) {
	return Plan{
		Load: loadLikeness,
		CheckReferences: func(references map[string]loop.Reference) error {
			r := references["reference"]
			switch {
			case r.Protected:
				return invalid.Errorf("reference", "%s is protected, and the tilt would describe its records", r).
					WithRemedy("name a dataset that is not protected")
			case r.Samples < neighbours.MinReal:
				return invalid.Errorf("reference", "%s has %d images, but at least %d are needed",
					r, r.Samples, neighbours.MinReal).
					WithRemedy("add more real images")
			}
			return nil
		},
	}, nil
}

func (likeness) Judge(_ context.Context, s *Sample) (ok bool, reason string, _ []loop.Score, _ error) {
	if _, err := s.mainImage(); err != nil {
		return false, err.Error(), nil, nil //nolint:nilerr // a missing or broken image is a verdict
	}
	return true, "", nil, nil
}

// uprightImage is [Sample.mainImage], but applies the EXIF orientation of a PNG, too.
func uprightImage(s *Sample) (image.Image, error) {
	img, err := s.mainImage()
	if m, _ := annotation.MainImage(s.Members); err == nil && fastpng.HasSignature(m.Bytes) {
		img = imagefile.Upright(img, m.Bytes)
	}
	return img, err
}

// steeringSamples thins the reference to about limit images, by digest, and yields those that are not held out.
func steeringSamples(ctx context.Context, data *Data, limit float64) iter.Seq2[*Sample, error] {
	total := float64(data.Setup.References["reference"].Samples)
	return data.samples(ctx, "reference", func(d loop.Digest) bool {
		// uniformOf maps the digest to [0, 1), so an image is kept with the probability limit/total.
		return !neighbours.HeldOut(d) && uniformOf(d, 0)*total < limit
	})
}

// loadLikeness returns the gate with the appearance (a feature vector) of each real image that steers. It reads the
// images twice: first to find the white level to which 16-bit images are stretched, since they may use only the low
// bits, and then to describe them.
func loadLikeness(ctx context.Context, data *Data) (Gate, error) {
	real := steeringSamples(ctx, data, neighbours.MaxReal)
	white, err := whiteLevel(real)
	if err != nil {
		return nil, err
	}

	var appearances [][]float32
	problem := errors.New("the others are held out or erased") // explains a shortage, unless an image is unreadable
	for s, err := range real {
		if err != nil {
			return nil, err
		}

		img, err := uprightImage(s)
		if err != nil {
			problem = err
			continue
		}
		imagefile.Stretch(img, 0, white)
		appearances = append(appearances, neighbours.Appearance(img))
	}

	if len(appearances) < neighbours.K { // a score needs the K nearest images
		r := data.Setup.References["reference"]
		return nil, invalid.Errorf("tilt_by", "%s has only %d usable images: %v", r, len(appearances), problem).
			WithRemedy("give the gate likeness another reference")
	}
	views := &realViews{data: data, byFraming: map[neighbours.Framing][]*neighbours.Views{}}
	return likeness{real: neighbours.NewReal(appearances), views: views}, nil
}

// Likeness scores a set of samples, given as packs store them, against the reference of the gate likeness. A sample
// scores high if images that resemble it are more common in the reference than in the set. A score thus depends on the
// whole set, which is why the gate stores none with a sample. A sample without a readable image scores NaN, and so does
// the only readable sample of a set.
func (s *Stage) Likeness(
	ctx context.Context, space *loop.Space, gating *loop.Gating, samples iter.Seq2[[]byte, error],
) ([]float64, error) {
	gate, err := s.loadedLikeness(ctx, space, gating)
	if err != nil {
		return nil, err
	}

	appearances, err := mapSamples(ctx, s, samples, func(_ *Sample, img image.Image) []float32 {
		if img == nil {
			return nil
		}
		return neighbours.Appearance(img)
	})
	if err != nil {
		return nil, err
	}

	// Score the readable samples as one set, and put each score at its sample's position.
	var usable [][]float32
	var positions []int
	scores := make([]float64, len(appearances))
	for i, appearance := range appearances {
		scores[i] = math.NaN()
		if appearance != nil {
			usable = append(usable, appearance)
			positions = append(positions, i)
		}
	}
	if len(usable) > 1 {
		for i, score := range gate.real.Likeness(usable) {
			scores[positions[i]] = score
		}
	}
	return scores, nil
}

// loadedLikeness returns the built-in gate likeness, once its reference is loaded.
func (s *Stage) loadedLikeness(ctx context.Context, space *loop.Space, gating *loop.Gating) (likeness, error) {
	if _, builtIn := s.gates[loop.LikenessGate].(likeness); !builtIn {
		return likeness{}, invalid.Errorf("tilt_by", "a program replaces the built-in gate likeness").
			WithRemedy("name one of its scores, as likeness.SCORE")
	}
	loaded, err := s.Load(ctx, space, []string{loop.LikenessGate}, gating)
	if err != nil {
		return likeness{}, err
	}
	return loaded.Gates[0].(likeness), nil
}

// mapSamples decodes stored samples within the stage's limits, and describes them concurrently. The image is nil if a
// sample has no readable one. A first pass over samples finds the white level to which 16-bit images are stretched.
func mapSamples[T any](
	ctx context.Context, s *Stage, samples iter.Seq2[[]byte, error], describe func(*Sample, image.Image) T,
) ([]T, error) {
	white, err := whiteLevel(parsedSamples(samples))
	if err != nil {
		return nil, err
	}

	var results []*T // pointers, because the slice grows while the goroutines write their results
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, cap(s.cpuSlots)/2)) // the other half is left to the gates
	for sample, err := range parsedSamples(samples) {
		if err != nil || groupCtx.Err() != nil {
			group.Go(func() error { return err }) // reports a read error through Wait
			break
		}

		result := new(T)
		results = append(results, result)
		group.Go(func() (err error) {
			defer recoverAs(&err)

			res := &resources{stage: s}
			defer res.release()

			if err := res.acquire(groupCtx, sample); err != nil {
				return err
			}
			img, unreadable := uprightImage(sample)
			if unreadable != nil {
				img = nil
			}

			imagefile.Stretch(img, 0, white)
			*result = describe(sample, img)
			return nil
		})
	}

	if err := cmp.Or(group.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	return lists.Map(results, func(result *T) T { return *result }), nil
}
