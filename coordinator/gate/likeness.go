package gate

import (
	"context"
	"encoding/json"
	"errors"
	"image"
	"iter"

	"hone/dataset/media/annotation"
	"hone/dataset/media/description"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/imagefile/fastpng"
	"hone/dataset/media/quality/neighbours"
	"hone/dataset/media/quality/objects"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// likeness is the gate "likeness". It rejects only samples without a readable image, and holds the real images for
// [Stage.Inspector].
//
// The server uses likeness scores for the tilt, which shifts a campaign's next round towards the scenarios whose
// samples resemble real images. The real images that are compared are said to steer the tilt. A quarter of the
// reference is held out, and never steers. With the parameter objects, labelled objects steer; none is held out.
type likeness struct {
	Unconfigured
	// real is nil until the gate is loaded, and if the campaign follows a dataset: the leader then chooses the images.
	real *description.Reference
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
	}, {
		Name: evidence.LabelledObjects,
		Type: loop.ParameterDataset,
		Doc:  "A dataset of real images with boxes or masks. If it is also the reference, only its objects are compared",
	}}
}

func (likeness) Configure(*loop.Space, json.RawMessage) (Plan, error) {
	return Plan{
		Load: loadLikeness,
		CheckReferences: func(references map[string]loop.Reference) error {
			for _, parameter := range lists.SortedKeys(references) {
				if r := references[parameter]; r.Protected {
					return invalid.Errorf(parameter, "%s is protected, and the tilt would describe its records", r).
						WithRemedy("name a dataset that is not protected")
				}
			}

			// A dataset that is followed may begin with few images, because its versions are pooled.
			r := references["reference"]
			if isPinned(r) && r.Samples < neighbours.MinReal && r != references[evidence.LabelledObjects] {
				return invalid.Errorf("reference", "%s has %d images, but at least %d are needed",
					r, r.Samples, neighbours.MinReal).
					WithRemedy("add more real images")
			}
			return nil
		},
	}, nil
}

// Judge also describes the image while it is decoded, if the tilt is likely to need that.
func (g likeness) Judge(_ context.Context, s *Sample) (ok bool, reason string, _ []loop.Score, _ error) {
	img, err := s.mainImage()
	if err != nil {
		return false, err.Error(), nil, nil //nolint:nilerr // a missing or broken image is a verdict
	}

	if s.judge != nil && s.Name.Domain == sample.Train {
		describeForTilt(s, img)
	}
	return true, "", nil, nil
}

// The sizes of the largest rounds whose views and objects the gate describes. The tilt compares about 1,500 samples, and
// the objects of 1,000, so for a larger round it costs less to decode those again.
const (
	maxDescribedRound = 4000
	maxObjectsRound   = 1200
)

// describeForTilt describes a training sample as the space's last tilt has. A gate machine knows of no tilt.
func describeForTilt(s *Sample, img image.Image) {
	inspector := &s.judge.stage.inspector
	quota := s.judge.definition.Round.Quota(sample.Train)
	if quota > maxDescribedRound {
		return
	}

	if m, _ := annotation.MainImage(s.Members); fastpng.HasSignature(m.Bytes) {
		img = imagefile.Upright(img, m.Bytes) // mainImage has turned the other formats
	}
	if framing := inspector.LatestFraming(s.Space); framing != nil {
		inspector.Remember(s.Digest, img, *framing)
	}
	if quota <= maxObjectsRound {
		inspector.RememberObjects(s.Space, s.Digest, s.Members, img)
	}
}

// steeringSamples thins the reference to about limit images, by digest, and yields those that are not held out.
func steeringSamples(ctx context.Context, data *Data, limit int) iter.Seq2[*Sample, error] {
	total := float64(data.Setup.References["reference"].Samples)
	return data.samples(ctx, "reference", func(d loop.Digest) bool {
		// uniformOf maps the digest to [0, 1), so an image is kept with the probability limit/total.
		return !neighbours.HeldOut(d) && uniformOf(d, 0)*total < float64(limit)
	})
}

// labelledSamples thins the labelled photographs likewise, and yields them.
func labelledSamples(ctx context.Context, data *Data) iter.Seq2[*Sample, error] {
	total := float64(data.Setup.References[evidence.LabelledObjects].Samples)
	return data.samples(ctx, evidence.LabelledObjects, func(d loop.Digest) bool {
		return uniformOf(d, 0)*total < objects.MaxPhotographs
	})
}

func setOf(samples iter.Seq2[*Sample, error]) description.Set {
	return description.SetOf(samples, func(s *Sample) (description.Sample, error) {
		return description.InMemory(s.Digest, s.Members), nil
	})
}

// loadLikeness returns the gate, if enough real images are readable. They are described when they are first compared.
func loadLikeness(ctx context.Context, data *Data) (Gate, error) {
	for _, r := range data.Setup.References {
		if !isPinned(r) {
			return likeness{}, nil
		}
	}

	r := data.Setup.References["reference"]
	real := description.NewReference(int(r.Samples), func(ctx context.Context, limit int) description.Set {
		return setOf(steeringSamples(ctx, data, limit))
	})
	real.Labelled = func(ctx context.Context) description.Set { return setOf(labelledSamples(ctx, data)) }
	if r == data.Setup.References[evidence.LabelledObjects] { // one photograph may have enough objects
		return likeness{real: real}, nil
	}

	readable := 0
	problem := errors.New("the others are held out or erased") // explains a shortage, unless an image is unreadable
	for s, err := range steeringSamples(ctx, data, neighbours.MaxReal) {
		if err != nil {
			return nil, err
		}
		if _, err := s.mainImage(); err != nil {
			problem = err
			continue
		}

		readable++
		if readable == neighbours.K {
			return likeness{real: real}, nil
		}
	}
	return nil, invalid.Errorf("tilt_by", "%s has only %d usable images: %v", r, readable, problem).
		WithRemedy("give the gate likeness another reference")
}

// Inspector compares sets of samples with the reference of the gate likeness, for the tilt. It reads only the samples
// that the stage has not yet described.
func (s *Stage) Inspector() *description.Inspector { return &s.inspector }

// likenessReference returns the real images of the built-in gate likeness, once it is loaded.
func (s *Stage) likenessReference(
	ctx context.Context, space *loop.Space, gating *loop.Gating,
) (*description.Reference, error) {
	if _, builtIn := s.gates[loop.LikenessGate].(likeness); !builtIn {
		return nil, invalid.Errorf("tilt_by", "a program replaces the built-in gate likeness").
			WithRemedy("name one of its scores, as likeness.SCORE")
	}
	loaded, err := s.Load(ctx, space, []string{loop.LikenessGate}, gating)
	if err != nil {
		return nil, err
	}

	real := loaded.Gates[0].(likeness).real
	if real == nil {
		return nil, invalid.Errorf("tilt_by", "the gate likeness has no pinned reference").
			WithRemedy("name it as NAME@VERSION")
	}
	return real, nil
}

// readReference returns those samples of a dataset version whose digest keep accepts.
func (s *Stage) readReference(
	ctx context.Context, space *loop.Space, r loop.Reference, keep func(loop.Digest) bool,
) description.Set {
	setup := loop.GateSetup{References: map[string]loop.Reference{"reference": r}}
	data := &Data{Space: space, Setup: setup, references: s.references}
	return setOf(data.samples(ctx, "reference", keep))
}

// reserve waits for a CPU slot, and for the memory to decode a sample's images.
func (s *Stage) reserve(ctx context.Context, members []loop.Member) (release func(), _ error) {
	res := &resources{stage: s}
	if err := res.acquire(ctx, &Sample{Members: members}); err != nil {
		res.release()
		return nil, err
	}
	return res.release, nil
}
