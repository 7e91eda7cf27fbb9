package gate

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"path"
	"slices"
	"strings"

	"github.com/zeebo/xxh3"

	"hone/dataset/media/callfiles"
	"hone/dataset/media/imagefile"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	spaces "hone/loop/space"
)

// Duplicates is the gate "duplicates". It only fingerprints each sample: the leader compares the fingerprints, and
// rejects duplicates, before it publishes a round (C28).
//
// A fingerprint has a digest, which exact copies share, and a 256-bit similarity hash of the image or the text, in
// which near duplicates differ by only a few bits.
type Duplicates struct{ Unconfigured }

// The parameter distance, in bits of 256. bench/GATES.md has the false rejections of the default.
const (
	defaultDistance = 20
	maxDistance     = 80
)

// Name is "duplicates".
func (Duplicates) Name() string { return loop.DuplicatesGate }

// Version changes when the same sample would get another fingerprint. A campaign with loop.Gating.FastFingerprints gets
// version 3 instead.
func (Duplicates) Version() string { return "2" }

// fastDuplicates is version 3 of [Duplicates]. It digests an image with XXH3 instead of SHA-256, and a JPEG's planes
// without converting them. Nothing else differs from version 2.
type fastDuplicates struct{ Duplicates }

func (fastDuplicates) Version() string { return "3" }

func (fastDuplicates) Configure(space *loop.Space, parameters json.RawMessage) (Plan, error) {
	return configureDuplicates(space, parameters, xxh3OfPlanes)
}

// inVersionOf returns the version of a gate that a campaign keeps (C28). gating may be nil.
func inVersionOf(gating *loop.Gating, g Gate) Gate {
	if _, builtIn := g.(Duplicates); builtIn && gating != nil && gating.FastFingerprints {
		return fastDuplicates{}
	}
	return g
}

// pixelDigest is how a version of the gate digests an image.
type pixelDigest func(image.Image) ([]byte, error)

func sha256OfPixels(img image.Image) ([]byte, error) {
	digest := sha256.New()
	err := fingerprint.WritePixels(digest, img)
	return digest.Sum(nil), err
}

// xxh3OfPlanes need not be cryptographic: a generator that forges a collision only gets a sample of its own rejected.
func xxh3OfPlanes(img image.Image) ([]byte, error) {
	digest := xxh3.New()
	err := fingerprint.WritePlanes(digest, img)
	sum := digest.Sum128().Bytes()
	return sum[:], err
}

// Parameters declares near, distance, members and within.
func (Duplicates) Parameters() []loop.GateParameter {
	return []loop.GateParameter{
		{
			Name: "near",
			Type: loop.ParameterBoolean,
			Doc:  "Whether near duplicates are rejected, besides exact copies. Default: true",
		},
		{
			Name: "distance",
			Type: loop.ParameterInteger,
			Doc: fmt.Sprintf(
				"The largest number of bits, of 256, in which near duplicates differ: 0 to %d. Default: %d",
				maxDistance, defaultDistance),
		},
		{
			Name: "members",
			Type: loop.ParameterList,
			Doc:  "The files to compare, such as [image.png, question.txt]. Default: the model's input, without labels",
		},
		{
			Name: "within",
			Type: loop.ParameterList,
			Doc:  "The factors in whose levels near duplicates must agree. Default: none, or all if the space has a sticky factor",
		},
	}
}

// Configure validates the parameters.
func (Duplicates) Configure(space *loop.Space, parameters json.RawMessage) (Plan, error) {
	return configureDuplicates(space, parameters, sha256OfPixels)
}

func configureDuplicates(space *loop.Space, parameters json.RawMessage, digest pixelDigest) (Plan, error) {
	p := struct {
		Near     bool
		Distance *float64
		Members  []any
		Within   []any
	}{Near: true}
	if err := json.Unmarshal(parameters, &p); err != nil {
		return Plan{}, err
	}

	g := &fingerprinter{digest: digest, near: p.Near, distance: defaultDistance}
	switch {
	case !p.Near && (p.Distance != nil || p.Within != nil):
		return Plan{}, invalid.Errorf("near", "distance and within apply only to near duplicates").
			WithRemedy("remove them, or set near: true")
	case p.Distance != nil && (*p.Distance < 0 || *p.Distance > maxDistance):
		return Plan{}, invalid.Errorf("distance", "%v is not between 0 and %d", *p.Distance, maxDistance).
			WithRemedy("unrelated samples differ in about 128 bits")
	case p.Members != nil && len(p.Members) == 0:
		return Plan{}, invalid.Errorf("members", "the list is empty").
			WithRemedy("name a file, such as image.png, or remove members")
	case p.Distance != nil:
		g.distance = uint8(*p.Distance)
	}

	for i, item := range p.Members {
		ext, _ := item.(string)
		if ext == "" || strings.ContainsAny(ext, "/, ") || slices.Contains(g.members, ext) {
			return Plan{}, invalid.Errorf(invalid.Index("members", i),
				"%s is not the name of a sample's file, or is named twice", jsonText(item)).
				WithRemedy("name a file, such as image.png")
		}
		g.members = append(g.members, ext)
	}

	slices.Sort(g.members)

	var err error
	g.within, err = namedFactors(space, "within", p.Within)
	if err != nil {
		return Plan{}, err
	}
	slices.Sort(g.within)

	// Consecutive samples share a sticky factor, such as a scene, and are meant to look alike.
	if p.Within == nil && spaces.HasStickyFactor(space) {
		g.within = lists.Indices(len(space.Factors))
	}
	return Plan{Load: func(context.Context, *Data) (Gate, error) { return g, nil }}, nil
}

// fingerprinter is [Duplicates] with its parameters.
type fingerprinter struct {
	digest   pixelDigest
	near     bool
	distance uint8
	// members names the files to compare; nil means the default.
	members []string
	// within lists the factors in whose levels near duplicates must agree.
	within []int
}

func (*fingerprinter) Name() string { return loop.DuplicatesGate }

// Judge sets the sample's fingerprint. It rejects only a sample whose files are missing or cannot be decoded. The score
// "hashed" is 1 if near duplicates of the sample can be found, and 0 if only exact copies can.
func (g *fingerprinter) Judge(_ context.Context, s *Sample) (bool, string, []loop.Score, error) {
	f, err := g.fingerprint(s)
	if err != nil {
		return false, err.Error(), nil, nil //nolint:nilerr // a broken file is a verdict, not a failure of the gate
	}
	s.fingerprint = f.Encode()
	hashed := loop.Score{Name: "hashed"}
	if f.Near {
		hashed.Value = 1
	}
	return true, "", []loop.Score{hashed}, nil
}

// Fingerprint returns what the gate [Duplicates] computed for the sample, or nil.
func (s *Sample) Fingerprint() []byte { return s.fingerprint }

// fingerprint digests all compared members. It hashes one image or, without an image, the texts; near duplicates must
// agree exactly in the other members. The result's Near is false if there is no similarity hash, so that only exact
// copies match.
func (g *fingerprinter) fingerprint(s *Sample) (f fingerprint.Fingerprint, err error) {
	members, err := g.comparedMembers(s)
	if err != nil {
		return f, err
	}

	// main is the index of the image that is hashed for similarity, or -1.
	main := slices.IndexFunc(members, func(m loop.Member) bool { return m.Ext == imageMember })
	if main < 0 {
		main = slices.IndexFunc(members, s.hasPreview)
	}
	if main < 0 {
		main = slices.IndexFunc(members, isImage)
	}

	// all collects the digests of all members, to find exact copies. group collects what near duplicates must share
	// exactly: the members that are not hashed for similarity, and the levels of the factors in within.
	var all, group []byte
	var texts []fingerprint.Part
	for i, m := range members {
		digest, img, err := g.digestContent(s, m)
		if err != nil {
			return f, err
		}

		if img != nil && i == main && g.near {
			if spectrum, ok := fingerprint.SpectrumOf(img); ok {
				f.Hash, f.Tone, f.Near = spectrum.Hash()
			}
		}

		all = append(all, digest...)
		if main < 0 && g.isText(m) {
			texts, group = appendText(texts, group, m)
		} else if i != main {
			group = append(group, digest...)
		}
	}

	if len(texts) > 0 && g.near {
		f.Hash, f.Near = fingerprint.HashParts(texts)
		f.Tone = fingerprint.TextTone
	}

	sum := sha256.Sum256(all)
	for _, factor := range g.within {
		group = binary.BigEndian.AppendUint32(group, uint32(s.Scenario.Codes[factor]))
	}
	f.Digest = fingerprint.Digest(sum[:])
	f.Hash = f.Hash.Within(group) // keeps distances within a group, and makes the hashes of other groups unrelated
	f.Distance = g.distance
	return f, nil
}

// digestContent digests a member. An image is digested by its pixels, so that re-encoding it changes nothing, and is
// returned. Other files, and images that the decoder does not support, are digested by their bytes, unless the
// gate media has read them.
func (g *fingerprinter) digestContent(s *Sample, m loop.Member) ([]byte, image.Image, error) {
	if r := s.readings[m.Ext]; r != nil {
		if r.Problem == "" && r.Preview == nil {
			return []byte(r.Digest), nil, nil
		}
		img, err := s.Picture(m.Ext)
		return []byte(r.Digest), img, err
	}
	if isImage(m) {
		img, err := s.Picture(m.Ext)
		if err == nil {
			digest, err := g.digest(img)
			return digest, img, err
		}
		if !errors.Is(err, imagefile.ErrVariant) {
			return nil, nil, err
		}
	}

	digest := sha256.Sum256(m.Bytes)
	return digest[:], nil, nil
}

// comparedMembers returns the members that are compared: those named, else the model's input, else all.
func (g *fingerprinter) comparedMembers(s *Sample) ([]loop.Member, error) {
	var members []loop.Member
	for _, ext := range g.members {
		b, ok := s.Member(ext)
		if !ok {
			return nil, fmt.Errorf("there is no %s", ext)
		}
		members = append(members, loop.Member{Ext: ext, Bytes: b})
	}

	if members == nil {
		members = defaultMembers(callfiles.Without(s.Members))
	}
	if members == nil {
		members = callfiles.Without(s.Members)
	}
	return members, nil
}

// suffix returns the last part of a member's name, such as ".png".
func suffix(m loop.Member) string { return path.Ext("." + m.Ext) }

func isImage(m loop.Member) bool { return imagefile.HasExtension(m.Ext) }

// verifyFingerprint checks the row of a sample that another process judged. Without a valid fingerprint the sample
// would be published unchecked, or would make every one of the leader's checks for duplicates fail.
func (s *Stage) verifyFingerprint(definition *loop.Definition, gates []string, row *loop.SampleRow) error {
	_, builtIn := s.gates[loop.DuplicatesGate].(Duplicates)
	required := rejectsCopies(definition) || (builtIn && slices.Contains(gates, loop.DuplicatesGate))
	if len(row.Fingerprint) == 0 && !required {
		return nil
	}
	_, err := fingerprint.Decode(row.Fingerprint)
	return err
}
