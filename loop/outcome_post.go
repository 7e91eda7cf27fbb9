package loop

// Post is what all rows of one post share.
type Post struct {
	Space     string
	ModelLine string
	Version   string
	Task      string
	EvalSet   string
	Run       string
	// Key is the Idempotency-Key: the poster's, or one that the server assigned on
	// receipt (C22).
	Key string
	// Body is the digest of the body as received.
	Body Digest
}

// Resolved is what is known of a committed sample that a post refers to.
type Resolved struct {
	// SpaceVersion is the version of the space whose factors and levels code the
	// scenario.
	SpaceVersion int
	Scenario     Scenario
	Domain       Domain
	// Source is what the sample's evaluation component was drawn from. It is empty for a
	// training sample, whose outcomes report and change nothing. Imported evaluation
	// samples count as drawn from the target.
	Source Source
	// Weight is the sample's importance weight w = π/q.
	Weight float64
	// Digest is the sample's. Example and Origin are what its importer said; a sample
	// that Hone made has no example, and is synthetic.
	Digest  Digest
	Example string
	Origin  Origin
	// Values are those of the numeric factors, and NaN for the others; nil if fractions
	// say them.
	Values []float64
	// Withdrawn says that the sample was withdrawn, and its scenario is unknown.
	Withdrawn bool
}

// PostRows is a post and its rows, in the order of its body: all outcomes, all observations or all
// scores.
type PostRows struct {
	Post Post
	Rows []Outcome
}

// Receipt is what the replicated state says of one post among those appended together.
// Exactly one of Sequence, DuplicateOf and Err is set.
type Receipt struct {
	// Sequence is that of the change by which the rows entered the catalogue, and
	// Accepted is their number.
	Sequence uint64
	Accepted int64
	// DuplicateOf is the sequence under which the same post was accepted before.
	DuplicateOf uint64
	// Sealed says that the model version was sealed at DuplicateOf, with outcomes of all
	// the post's examples.
	Sealed bool
	// Err refuses this post alone: an *Error, wrapped in ErrConflict if the model
	// version is sealed.
	Err error
}
