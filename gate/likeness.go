package gate

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"iter"
	"math"

	"golang.org/x/sync/errgroup"

	"hone/internal/annotation"
	"hone/internal/imagefile"
	"hone/internal/quality/fastpng"
	"hone/internal/quality/neighbours"
	"hone/loop"
)

// likeness is the gate "likeness". It rejects only samples without a readable image, and holds the real images for
// [Stage.Likeness].
type likeness struct {
	Unconfigured
	// real is nil until the gate is loaded.
	real *neighbours.Real
}

func (likeness) Name() string { return loop.LikenessGate }

// Version is raised when the gate would give another verdict on the same sample.
func (likeness) Version() string { return "1" }

func (likeness) Members() []string { return []string{anyImage} }

func (likeness) Parameters() []loop.GateParameter {
	return []loop.GateParameter{{Name: "reference", Type: loop.ParameterDataset, Required: true, Doc: "A dataset of real images. It needs no labels or factors"}}
}

func (likeness) Configure(*loop.Space, json.RawMessage) (Plan, error) {
	return Plan{Load: loadLikeness, CheckReferences: func(references map[string]loop.Reference) error {
		switch r := references["reference"]; {
		case r.Protected:
			return &loop.Error{Field: "reference", Problem: fmt.Sprintf("%s is protected, and the tilt would describe its records", r), Remedy: "name a dataset that is not protected"}
		case r.Samples < neighbours.MinReal:
			return &loop.Error{Field: "reference", Problem: fmt.Sprintf("%s has %d images, but at least %d are needed", r, r.Samples, neighbours.MinReal), Remedy: "add more real images"}
		}
		return nil
	}}, nil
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

// loadLikeness reads the real images that are not held out, thinned by digest.
func loadLikeness(ctx context.Context, data *Data) (Gate, error) {
	r := data.Setup.References["reference"]
	// Four bytes of the digest serve as a uniform number in [0, 1), which keeps at most about MaxReal images.
	keep := func(d loop.Digest) bool {
		return !neighbours.HeldOut(d) && float64(binary.BigEndian.Uint32(d[:]))/(1<<32)*float64(r.Samples) < neighbours.MaxReal
	}
	var appearances [][]float32
	problem := errors.New("the others are held out or erased")
	for s, err := range data.samples(ctx, "reference", keep) {
		if err != nil {
			return nil, err
		}
		if img, err := uprightImage(s); err != nil {
			problem = err
		} else {
			appearances = append(appearances, neighbours.Appearance(img))
		}
	}
	if len(appearances) < neighbours.K {
		return nil, &loop.Error{Field: "tilt_by", Problem: fmt.Sprintf("%s has only %d usable images: %v", r, len(appearances), problem),
			Remedy: "give the gate likeness another reference"}
	}
	return likeness{real: neighbours.NewReal(appearances)}, nil
}

// Likeness scores a set of samples, as packs store them, by how much more of the reference of the gate likeness than of
// the set itself resembles each. A score thus depends on the whole set, which is why the gate stores none with a sample.
// A sample without a readable image scores NaN, and so does one that is alone.
func (s *Stage) Likeness(ctx context.Context, space *loop.Space, gating *loop.Gating, samples iter.Seq2[[]byte, error]) ([]float64, error) {
	if _, builtIn := s.gates[loop.LikenessGate].(likeness); !builtIn {
		return nil, &loop.Error{Field: "tilt_by", Problem: "a program replaces the built-in gate likeness", Remedy: "name one of its scores, as likeness.SCORE"}
	}
	loaded, err := s.Load(ctx, space, []string{loop.LikenessGate}, gating)
	if err != nil {
		return nil, err
	}
	var all []*[]float32
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(max(1, cap(s.workerSlots)/2)) // the other half is left to the gates
	for b, err := range samples {
		if err != nil || groupCtx.Err() != nil {
			group.Go(func() error { return err })
			break
		}
		appearance := new([]float32)
		all = append(all, appearance)
		group.Go(func() (err error) {
			*appearance, err = s.appearance(groupCtx, b)
			return err
		})
	}
	if err := cmp.Or(group.Wait(), ctx.Err()); err != nil {
		return nil, err
	}
	var usable [][]float32
	var positions []int
	scores := make([]float64, len(all))
	for i, appearance := range all {
		if scores[i] = math.NaN(); *appearance != nil {
			usable, positions = append(usable, *appearance), append(positions, i)
		}
	}
	if len(usable) > 1 {
		for i, score := range loaded.Gates[0].(likeness).real.Likeness(usable) {
			scores[positions[i]] = score
		}
	}
	return scores, nil
}

// appearance decodes a stored sample within the stage's limits. It returns nil if the sample has no readable image.
func (s *Stage) appearance(ctx context.Context, stored []byte) ([]float32, error) {
	_, members, _, err := loop.ReadSample(stored, loop.MaxSampleBytes)
	if err != nil {
		return nil, err
	}
	sample, res := &Sample{Members: members}, &resources{stage: s}
	defer res.release()
	if err := res.acquire(ctx, sample); err != nil {
		return nil, err
	}
	img, err := uprightImage(sample)
	if err != nil {
		return nil, nil //nolint:nilerr // a reviewer accepted it
	}
	return neighbours.Appearance(img), nil
}
