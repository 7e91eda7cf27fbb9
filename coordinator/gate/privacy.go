package gate

import (
	"context"
	"encoding/json"
	"fmt"
	"image"
	"math"

	"hone/dataset/media/quality/membership"
	"hone/dataset/media/quality/neighbours"
	"hone/internal/invalid"
	"hone/loop"
)

// Privacy is the calibrated gate "privacy": it rejects an image that is nearer to a protected record than the
// images of a holdout are, and has each dataset version audited for membership inference. It stores no score, and its
// reason names no record or distance (C31).
//
// Nearness is measured by the copy ratio: an image's distance to its nearest protected record, divided by that record's
// distance to its own nearest neighbour. It is 0 for a copy, and about 1 for an unrelated image.
type Privacy struct{ Unconfigured }

const (
	// maxProtected bounds the memory of the protected records, and the time per sample. A subset would not do: copies
	// of the other records would pass.
	maxProtected = 250_000
	// certainCopyRatio is a copy ratio that is rejected whatever the calibration. Holdout images below it are left
	// out of the calibration: one image in both datasets could otherwise set a threshold that exact copies pass.
	certainCopyRatio = 0.1
	copyReason       = "the image is too similar to a protected record"
)

// privacyParameters are the parameters of the gate besides its datasets.
type privacyParameters struct {
	// MaxTPR bounds the true-positive rate of the audit's best attack. Both fields are nil if they are not set.
	MaxTPR       *float64 `json:"max_tpr"`
	AuditSamples *float64 `json:"audit_samples"`
}

// Name is "privacy".
func (Privacy) Name() string { return "privacy" }

// Version is raised when the gate would give other scores to the same sample.
func (Privacy) Version() string { return "2" }

// Members returns the files that the gate requires.
func (Privacy) Members() []string { return []string{anyImage} }

// Parameters declares protected, holdout, max_tpr, audit_samples and thresholds.
func (Privacy) Parameters() []loop.GateParameter {
	return []loop.GateParameter{
		{
			Name:     "protected",
			Type:     loop.ParameterDataset,
			Required: true,
			Doc:      "The records that the generator was trained on, imported with --protected",
		},
		{
			Name:     "holdout",
			Type:     loop.ParameterDataset,
			Required: true,
			Doc:      "Records of the same population that the generator has not seen",
		},
		{
			Name: "max_tpr",
			Type: loop.ParameterNumber,
			Doc:  "Publish a version only if the audit's true-positive rate at 1% false positives is confidently at most this, such as 0.05",
		},
		{
			Name: "audit_samples",
			Type: loop.ParameterInteger,
			Doc:  "The most samples of a version that the audit reads. Default: 100000, or all with max_tpr",
		},
		{
			Name: "thresholds",
			Type: loop.ParameterObject,
			Doc:  "{copy: X} rejects copy ratios below 1 - X, without calibration",
		},
	}
}

// Configure validates the parameters.
func (Privacy) Configure(_ *loop.Space, parameters json.RawMessage) (Plan, error) {
	var p privacyParameters
	if err := json.Unmarshal(parameters, &p); err != nil {
		return Plan{}, err
	}
	if p.MaxTPR != nil && !(*p.MaxTPR > membership.FalsePositives && *p.MaxTPR < 1) {
		return Plan{}, invalid.Errorf("max_tpr", "%g is not between 0.01, the rate of guessing, and 1", *p.MaxTPR).
			WithRemedy("write 0.05 for 5%%")
	}
	if p.AuditSamples != nil && *p.AuditSamples < 1 {
		return Plan{}, invalid.Errorf("audit_samples", "%g is less than 1", *p.AuditSamples).
			WithRemedy("write a number of samples, or remove the parameter")
	}

	return Plan{
		// The score is 1 minus the copy ratio. At the floor, a sample is as far from a record as that record's
		// neighbour.
		Checks:          []Check{{Name: "copy", Problem: copyReason, Floor: new(0.0)}},
		CalibrateOn:     "holdout",
		Private:         true,
		CheckReferences: p.checkReferences,
		Fit:             p.fit,
	}, nil
}

// checkReferences validates the datasets protected and holdout, and that they are large enough to meet max_tpr.
func (p privacyParameters) checkReferences(references map[string]loop.Reference) error {
	protected := references["protected"]
	holdout := references["holdout"]
	switch {
	case !protected.Protected:
		return invalid.Errorf("protected", "%s was not imported as protected, so its records are visible in SQL",
			protected).
			WithRemedy("import the records under another name with hone import --protected")
	case protected.Samples > maxProtected:
		return invalid.Errorf("protected", "%s has %d records; at most %d are allowed",
			protected, protected.Samples, maxProtected).
			WithRemedy("use a gate program with an approximate index")
	case holdout.Dataset == protected.Dataset:
		return invalid.Errorf("holdout", "the holdout is the protected dataset").
			WithRemedy("name records that the generator was not trained on")
	case p.MaxTPR == nil:
		return nil
	}

	// With few records the audit's confidence interval is so wide that max_tpr could never be met.
	// Members are the records that the generator was trained on. An audit attacks at most maxAttacked of each dataset.
	members := int(min(protected.Samples, maxAttacked))
	nonMembers := int(min(holdout.Samples, maxAttacked))
	smallest := membership.SmallestBound(members, nonMembers)
	if smallest <= *p.MaxTPR {
		return nil
	}

	remedy := fmt.Sprintf("set max_tpr to %.3f or more", math.Ceil(1000*smallest)/1000)
	if smallest > 0.999 { // rounded up, it would be 1, which Configure rejects
		remedy = "remove max_tpr"
	}

	// Suggest the smallest dataset size that would suffice, if there is one.
	for n := 100; n <= maxAttacked; n += 100 {
		if membership.SmallestBound(max(members, n), max(nonMembers, n)) <= *p.MaxTPR {
			remedy += fmt.Sprintf(", or use at least %d records in each dataset", n)
			break
		}
	}
	return invalid.Errorf("max_tpr",
		"an audit of %d protected and %d holdout records cannot show a rate of at most %g, even if nothing leaks",
		members, nonMembers, *p.MaxTPR).
		WithRemedy("%s", remedy)
}

// fit reads the protected records, and returns the scorer that compares an image with them. It also gives data the
// auditor that later attacks the dataset versions. Its errors name no record.
func (p privacyParameters) fit(ctx context.Context, data *Data) (Scorer, error) {
	records := new(neighbours.Records)
	side := 0
	unreadable := 0
	problem := ""
	for s, err := range data.Samples(ctx, "protected") {
		if err != nil {
			return nil, err
		}

		img, err := s.mainImage()
		if err != nil {
			unreadable++
			problem = err.Error()
			continue
		}

		// The first image determines the size, in pixels per side, to which all are reduced.
		if side == 0 {
			side = neighbours.RecordSide(img)
		}
		if r := neighbours.NewRecord(img, side); r != nil {
			records.Add(r)
		}
	}

	protected := data.Setup.References["protected"]
	switch {
	case unreadable > 0:
		return nil, fmt.Errorf(
			"%d records of %s cannot be read, so their copies would pass (%s): import them as PNG or JPEG",
			unreadable, protected, problem)
	case records.Len() <= neighbours.K:
		return nil, fmt.Errorf("%s has %d distinct images that are not flat, but the copy ratio needs %d",
			protected, records.Len(), neighbours.K+1)
	}

	data.auditor = &auditor{parameters: p, data: data, protected: records, recordSide: side}
	return scoringImages(func(_ *Sample, img image.Image) Scored {
		r := neighbours.NewRecord(img, side)
		if r == nil { // a flat image reveals nothing
			return Scored{Values: []float64{math.NaN()}}
		}
		ratio := records.CopyRatio(r)
		if ratio < certainCopyRatio {
			return Scored{Reject: copyReason}
		}
		return Scored{Values: []float64{1 - ratio}}
	}), nil
}
