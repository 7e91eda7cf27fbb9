package loop

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"hone/loop/evidence"
	"hone/loop/sample"
	"hone/loop/space"
)

// Post holds the metadata shared by all rows of one ingestion request, in which a client reports how a model did on
// some examples. A model line is a series of versions of one model, and EvalSet names the examples' evaluation set.
type Post struct {
	Space     string
	ModelLine string
	Version   string
	Task      string
	EvalSet   string
	Run       string
	// Key is the Idempotency-Key, supplied by the client or assigned by the server on receipt (C22).
	Key string
	// Body is the digest of the body as received.
	Body Digest
}

// Resolved is the result of looking up a committed sample that a post refers to.
type Resolved struct {
	// SpaceVersion is the version of the space that encodes Scenario.
	SpaceVersion int
	Scenario     Scenario
	Domain       sample.Domain
	// Source is the source of the sample's evaluation component. It is empty for a training sample, whose
	// outcomes are reported but do not affect decisions. Imported evaluation samples count as drawn from the
	// target.
	Source space.Source
	// Weight is the sample's importance weight w = π/q: its density in deployment over the one it was drawn with.
	Weight float64
	// Digest identifies the sample's content. Example and Origin come from the import; a generated sample has
	// no Example and is synthetic.
	Digest  Digest
	Example string
	Origin  evidence.Origin
	// Values holds the values of numeric factors, and NaN for other factors. It is nil if the scenario's
	// fractions, its positions inside the bins, determine the values.
	Values []float64
	// Withdrawn marks a withdrawn sample, whose scenario is unknown.
	Withdrawn bool
	// Campaign has made the sample, or is its imported dataset. Place is the sample's place there.
	Campaign string
	Place    Place
	// Ambiguous is set if several samples of the campaign share the digest. Factors in which they differ are
	// Unknown; all other fields describe the first sample.
	Ambiguous bool
	// Block names the sample's block. It is empty if the sample's round has none.
	Block string
}

// Place identifies a sample within a dataset version, as its manifest row does. A digest does
// not: a generator may make the same bytes from different scenarios.
type Place struct {
	Round, Component int
	Index            uint64
}

// String formats the place as outcomes write it in their example column: "r3-c0-i17".
func (p Place) String() string { return fmt.Sprintf("r%d-c%d-i%d", p.Round, p.Component, p.Index) }

// ParsePlace is the inverse of String.
func ParsePlace(example string) (p Place, ok bool) {
	rest, ok := strings.CutPrefix(example, "r")
	round, rest, _ := strings.Cut(rest, "-c")
	component, index, found := strings.Cut(rest, "-i")
	if !ok || !found {
		return p, false
	}

	r, err1 := strconv.ParseUint(round, 10, 31)
	c, err2 := strconv.ParseUint(component, 10, 31)
	i, err3 := strconv.ParseUint(index, 10, 63)
	return Place{Round: int(r), Component: int(c), Index: i}, errors.Join(err1, err2, err3) == nil
}

// PlacedSample is an outcome's reference to a sample, by digest and place (its example column).
type PlacedSample struct {
	Digest Digest
	Place  Place
}

// PostRows is a post and its rows, in request order. The rows are all outcomes, all observations or all
// scores.
type PostRows struct {
	Post Post
	Rows []Outcome
	// AfterSeal is the sequence of the version's seal, if the server has found that the rows may follow it. Otherwise
	// it is 0.
	AfterSeal uint64
}

// Receipt is the state machine's result for one post of an appended batch. Exactly one of Sequence,
// DuplicateOf and Err is set.
type Receipt struct {
	// Sequence identifies the catalogue change that added the rows. Accepted is the number of rows.
	Sequence uint64
	Accepted int64
	// DuplicateOf is the sequence under which the same post was accepted before.
	DuplicateOf uint64
	// Sealed reports that the model version was sealed at DuplicateOf and already has outcomes for all of the
	// post's examples. Sealing declares a version's outcomes complete.
	Sealed bool
	// Late reports that the rows are late results of a sealed version.
	Late bool
	// Err rejects only this post, not the batch. It is an *Error, wrapped in ErrConflict if the model version
	// is sealed.
	Err error
}
