package loop

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop/evidence"
	"hone/loop/sample"
)

// This file configures a campaign's gates: the quality checks that accept or reject each generated sample. A gate may
// take parameters, and may read reference datasets, such as real images to compare the samples with.

// DefaultFalseRejections is the default false-rejection budget of a campaign: the share of valid samples that its
// calibrated gates may reject together (C30). A calibrated gate takes its thresholds from the scores of reference
// samples that are known to be valid.
const DefaultFalseRejections = 0.001

// AlignmentGate names the gate whose parameter "reference" is the dataset with which a campaign's report compares each
// round.
const AlignmentGate = "alignment"

// LikenessGate names the gate that holds real images for [Campaign.TiltBy].
const LikenessGate = evidence.Likeness

// MediaGate names the gate that every new campaign has. Its parameter MayRepeat allows identical samples.
const (
	MediaGate = "media"
	MayRepeat = "may_repeat"
)

// MayRepeatRemedy names the line that allows identical samples. The state stores it as part of a reason (C25).
const MayRepeatRemedy = "if repeats are valid, add {media: {may_repeat: true}} to the campaign's gates"

// AllowsRepeats reports whether the campaign sets [MayRepeat]. The gate duplicates overrides that.
func (c *Campaign) AllowsRepeats() bool {
	return c.GateSetups.mediaParameters()[MayRepeat] == true && !slices.Contains(c.Gates, DuplicatesGate)
}

// MediaWithRepeats returns the parameters of the gate media, with [MayRepeat] set.
func (s GateSetups) MediaWithRepeats() map[string]any {
	parameters := s.mediaParameters()
	parameters[MayRepeat] = true
	return parameters
}

func (s GateSetups) mediaParameters() map[string]any {
	var parameters map[string]any
	if json.Unmarshal(s[MediaGate].Parameters, &parameters) != nil || parameters == nil {
		return map[string]any{}
	}
	return parameters
}

// CanTilt reports whether gates include the one that the campaign's TiltBy needs, if it needs one. TiltBy is
// GATE.SCORE, -GATE.SCORE or LikenessGate. It names the gate score by which later rounds are tilted: they draw more of
// the levels whose samples scored high or, with the minus sign, low.
func (c *Campaign) CanTilt(gates []string) bool {
	return c.TiltBy == "" || slices.ContainsFunc(gates, func(gate string) bool {
		score, ok := strings.CutPrefix(strings.TrimPrefix(c.TiltBy, "-"), gate+".")
		return (ok && sample.ValidName(score)) || (c.TiltBy == LikenessGate && gate == LikenessGate)
	})
}

func (c *Campaign) validateTiltBy() error {
	switch {
	case c.TiltBy == LikenessGate && !c.CanTilt(c.Gates):
		return invalid.Errorf("tilt_by", "the campaign lacks the gate likeness").
			WithRemedy("add {likeness: {reference: DATASET}} to its gates")
	case !c.CanTilt(c.Gates):
		return invalid.Errorf("tilt_by", "%.80q is not a score of one of the campaign's gates", c.TiltBy).
			WithRemedy("write likeness, GATE.SCORE, or -GATE.SCORE if low scores are better, and list that gate in gates")
	case c.TiltBy != "" && !c.hasSeveralRounds():
		return invalid.Errorf("tilt_by", "the campaign has one round, and the first round is never tilted").
			WithRemedy("use several rounds, such as 4, and no make list")
	case c.TiltBy != "" && len(c.LearnFrom) == evidence.MaxLearned:
		return invalid.Errorf("learn_from", "with tilt_by, at most %d entries are allowed", evidence.MaxLearned-1)
	}
	return nil
}

// Limits of the false-rejection budget, and of one gate's parameters in bytes.
const (
	minFalseRejections = 1e-6
	maxFalseRejections = 0.5
	MaxGateParameters  = 16 << 10
)

// GateSetup is a campaign's configuration of one gate.
type GateSetup struct {
	// Parameters is a JSON object in the form that [CanonicalParameters] returns.
	Parameters json.RawMessage `json:"parameters,omitempty"`
	// References holds the dataset version of each parameter that names a dataset, by parameter name.
	References map[string]Reference `json:"references,omitempty"`
}

// GateSetups holds the setups of a campaign's gates by gate name. Gates without parameters have no entry.
type GateSetups map[string]GateSetup

// Reference is a pinned dataset version that a gate reads. The gate likeness of a campaign that follows deployment may
// have Version 0 instead, and no manifest: each round then uses the dataset's recent versions.
type Reference struct {
	Dataset  string `json:"dataset"`
	Version  int    `json:"version"`
	Manifest Digest `json:"manifest_sha256"`
	Samples  uint64 `json:"samples,omitempty"`
	// Protected is set if the dataset was imported as protected (C31).
	Protected bool `json:"protected,omitempty"`
}

// String returns NAME@VERSION, or NAME if no version is pinned.
func (r Reference) String() string {
	if r.Version == 0 && r.Samples == 0 && r.Dataset != "" {
		return r.Dataset
	}
	return r.Dataset + "@" + strconv.Itoa(r.Version)
}

// ID identifies the parameters and the content of the references in eight hex digits. It is empty for an empty setup.
// Lineage records a configured gate as NAME@VERSION+ID.
func (s GateSetup) ID() string {
	if len(s.Parameters) == 0 && len(s.References) == 0 {
		return ""
	}
	sum := sha256.Sum256([]byte(s.Key()))
	return hex.EncodeToString(sum[:4])
}

// Key returns a string that two setups share if and only if they have the same parameters and references.
func (s GateSetup) Key() string {
	key := string(s.Parameters)
	for _, name := range lists.SortedKeys(s.References) {
		key += fmt.Sprintf("\n%s %s %s", name, s.References[name], s.References[name].Manifest)
	}
	return key
}

// Equal reports whether both configure the same gates in the same way.
func (s GateSetups) Equal(other GateSetups) bool {
	return maps.EqualFunc(s, other, func(a, b GateSetup) bool { return a.Key() == b.Key() })
}

// CanonicalParameters encodes parameters as compact JSON with sorted keys. It returns nil if there are none.
func CanonicalParameters(parameters map[string]any) (json.RawMessage, error) {
	if len(parameters) == 0 {
		return nil, nil
	}
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(parameters); err != nil {
		return nil, invalid.Errorf("", "the parameters cannot be written as JSON: %v", err)
	}
	return bytes.TrimSpace(b.Bytes()), nil
}

// GateParameter declares one parameter of a gate.
type GateParameter struct {
	Name     string        `json:"name"`
	Type     ParameterType `json:"type" enum:"number,integer,boolean,string,list,object,dataset"`
	Required bool          `json:"required,omitempty"`
	Doc      string        `json:"doc,omitempty"`
}

// ParameterType is the JSON type of a gate's parameter.
type ParameterType string

// The parameter types. A dataset is a string, NAME or NAME@VERSION, which the server pins to a [Reference].
const (
	ParameterNumber  ParameterType = "number"
	ParameterInteger ParameterType = "integer"
	ParameterBoolean ParameterType = "boolean"
	ParameterString  ParameterType = "string"
	ParameterList    ParameterType = "list"
	ParameterObject  ParameterType = "object"
	ParameterDataset ParameterType = "dataset"
)

// Gating is everything that determines the verdicts of a campaign's gates, apart from the list of gates.
type Gating struct {
	Setups GateSetups `json:"setups,omitempty"`
	// FalseRejections is the budget that the calibrated checks share; 0 means [DefaultFalseRejections].
	FalseRejections float64 `json:"false_rejections,omitempty"`
	// Reviewed lists samples that reviewers accepted, in the order of their verdicts. Their scores extend the
	// references' scores (C30).
	Reviewed []Reviewed `json:"reviewed,omitempty"`
	// Campaign and Digests, which is parallel to Reviewed, identify the reviewed samples, so that another version of a
	// gate can score them again.
	Campaign string   `json:"campaign,omitempty"`
	Digests  []Digest `json:"digests,omitempty"`
	// KeepBytes bounds the pack in which a delivery's rejected samples are kept for review; 0 keeps none (C32). It
	// affects no verdict.
	KeepBytes int64 `json:"keep_bytes,omitempty"`
	// FastFingerprints selects version 3 of the gate duplicates instead of version 2. The two give an image different
	// fingerprints, so it must not change during a campaign (C28).
	FastFingerprints bool `json:"fast_fingerprints,omitempty"`
	// RejectsCopies gives each accepted sample a fingerprint that only identical samples share, although the campaign
	// lacks the gate duplicates (C28).
	RejectsCopies bool `json:"rejects_copies,omitempty"`
}

// Reviewed is a sample that a reviewer accepted as valid.
type Reviewed struct {
	// Levels holds the level of each factor, as Space.Text names it.
	Levels map[string]string `json:"levels,omitempty"`
	// Scores are the stored scores, named GATE.SCORE.
	Scores []Score `json:"scores"`
	// Gates is [SampleRow.Gates]. Scores from another setup of a gate are ignored, and those from another version are
	// computed again. If it is empty, the caller vouches that the scores are from the current ones.
	Gates string `json:"gates,omitempty"`
	// RejectedBy names the gate that rejected the sample, if any.
	RejectedBy string `json:"rejected_by,omitempty"`
}

// Gating returns the campaign's gate setups and budget, or nil if it has neither.
func (c *Campaign) Gating() *Gating {
	if len(c.GateSetups) == 0 && c.FalseRejections == 0 {
		return nil
	}
	return &Gating{Setups: c.GateSetups, FalseRejections: c.FalseRejections}
}

// Validate checks the budget, and that every setup belongs to one of the gates. A nil Gating is valid.
func (g *Gating) Validate(gates []string) error {
	if g == nil {
		return nil
	}

	budget := g.FalseRejections
	if budget != 0 && !(budget >= minFalseRejections && budget <= maxFalseRejections) {
		return invalid.Errorf("false_rejections", "%v is not a false-rejection budget", budget).
			WithRemedy("a share from %g to %g, such as 0.001 for 0.1%%", minFalseRejections, maxFalseRejections)
	}

	for _, name := range lists.SortedKeys(g.Setups) {
		i := slices.Index(gates, name)
		parameters := g.Setups[name].Parameters
		switch {
		case i < 0:
			return invalid.Errorf("gates", "there are parameters for gate %q, which is not in the list", name).
				WithRemedy("add the gate, or remove its parameters")
		case len(parameters) > MaxGateParameters:
			return invalid.TooMany(invalid.Index("gates", i)+"."+name, len(parameters),
				"bytes of parameters", MaxGateParameters).
				WithRemedy("put large data in a dataset, or in a file that the gate program reads")
		case len(parameters) > 0 && (parameters[0] != '{' || !json.Valid(parameters)):
			return invalid.Errorf(invalid.Index("gates", i)+"."+name, "the parameters are not a JSON object")
		}
	}

	return nil
}
