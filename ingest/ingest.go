package ingest

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"hone/loop"
)

// Spaces returns the latest version of a space, or loop.ErrNotFound for an unknown name.
type Spaces interface {
	Space(ctx context.Context, name string) (*loop.Space, error)
}

// Samples looks up committed samples. It must see all samples committed before the call, because a digest missing from
// the result is rejected as invalid; a lagging view must catch up first. Among samples with the same bytes, it prefers
// the one in the eval set, and otherwise chooses deterministically. With loop.AnyTrainingSet as the eval set, it
// prefers a training sample.
type Samples interface {
	Resolve(ctx context.Context, space, evalSet string, digests []loop.Digest) (map[loop.Digest]loop.Resolved, error)
	// ResolvePlaced looks up samples by digest and position in the eval set, which distinguishes samples with the same
	// bytes. Samples that are not found are omitted.
	ResolvePlaced(ctx context.Context, space, evalSet string, samples []loop.PlacedSample) (map[loop.PlacedSample]loop.Resolved, error)
	// ResolveExamples looks up samples of an imported eval set by example name. imported is false for any other eval
	// set, whose examples only the client knows.
	ResolveExamples(ctx context.Context, space, evalSet string, examples []string) (known map[string]loop.Resolved, imported bool, err error)
}

// Parts writes outcome rows durably as one part, post after post.
type Parts interface {
	WriteOutcomes(ctx context.Context, space *loop.Space, posts []loop.PostRows) (loop.Object, error)
}

// Log appends posts whose rows are in the object, and returns one receipt per post. After an error the result is
// unknown; loop.ErrNotLeader and loop.ErrStopped mean that retrying on this node is pointless. Posts may be repeated,
// and are deduplicated by key (C22). Append may read the rows but must not retain them.
type Log interface {
	Append(ctx context.Context, posts []loop.PostRows, object loop.Object) ([]loop.Receipt, error)
}

// maxBody is the default of Options.MaxBody.
const maxBody = 256 << 20

// Options of an Ingest. The first four interfaces are required. A group is the concurrent posts for one space that are
// written as one part, and appended to the log as one entry.
type Options struct {
	Spaces  Spaces
	Samples Samples
	Parts   Parts
	Log     Log
	// Results may be nil. A sealed version then accepts only what Log does.
	Results Results
	// Join adds the contexts of a group's requests, one per post, to the context that Log gets. It may be nil.
	Join func(group context.Context, requests []context.Context) context.Context
	// ExpectsNewLevels reports whether the outcomes of a space may have values for which it has no level. It may be nil.
	ExpectsNewLevels func(space string) bool
	// AdmitRealData is called before real rows are committed (C39). Its error refuses the post, and its note goes to
	// the client. It may be nil.
	AdmitRealData func(ctx context.Context, space string) (note string, err error)
	// Logger receives server-side errors. Default: discard them.
	Logger *slog.Logger

	// MaxBody bounds the bytes of one post. Default 256 MiB.
	MaxBody int64
	// MaxRows bounds the rows of one post: a row may need many times the memory of its line. Default 1,000,000.
	MaxRows int
	// MaxInFlight bounds the memory of all posts being read or committed, in bytes. Beyond it, all but the oldest post
	// wait for up to CommitTimeout and then get 503. Default 512 MiB.
	MaxInFlight int64
	// MaxMemory bounds the memory of one post, in bytes. Default 2 GiB.
	MaxMemory int64
	// MaxErrors is how many validation errors a response lists. Default 20.
	MaxErrors int

	// Linger is how long a group waits for more posts before it is written. Default 5 ms. MaxGroup bounds the rows of a
	// group, which always takes at least one post. Default 250,000.
	Linger   time.Duration
	MaxGroup int
	// CommitTimeout is how long a commit is retried before its posts are told that the result is unknown. Large groups
	// get longer. Default 20 s.
	CommitTimeout time.Duration
}

// Ingest receives posts and commits them. It accepts none before Run is called.
type Ingest struct {
	Options
	committer committer
	limiter   memoryLimiter
}

// New makes an Ingest; see Run and Register.
func New(o Options) *Ingest {
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	o.MaxBody = cmp.Or(o.MaxBody, maxBody)
	o.MaxRows = cmp.Or(o.MaxRows, 1_000_000)
	o.MaxInFlight = cmp.Or(o.MaxInFlight, 512<<20)
	o.MaxMemory = cmp.Or(o.MaxMemory, 2<<30)
	o.MaxErrors = cmp.Or(o.MaxErrors, 20)
	o.Linger = cmp.Or(o.Linger, 5*time.Millisecond)
	o.MaxGroup = cmp.Or(o.MaxGroup, 250_000)
	o.CommitTimeout = cmp.Or(o.CommitTimeout, 20*time.Second)

	in := &Ingest{Options: o, limiter: newMemoryLimiter(&o)}
	in.committer = committer{Options: &o, lanes: map[laneKey]*lane{}}

	return in
}

// Run commits posts until ctx is done. It then stops accepting posts, finishes the queued ones within CommitTimeout,
// and returns nil.
func (in *Ingest) Run(ctx context.Context) error { return in.committer.run(ctx) }
