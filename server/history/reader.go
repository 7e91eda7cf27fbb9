package history

import (
	"context"
	"embed"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop/monitoring"
	"hone/loop/space"
	"hone/verdicts"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

// One query reads about batchRows outcomes, or one version or day. Decisions share the view's memory.
const batchRows = 100_000

// Query runs SQL on a view that has reached a sequence.
type Query func(ctx context.Context, query string, atLeast uint64) (api.Table, error)

// Reader reads the histories of lines. It is safe for concurrent use.
type Reader struct {
	query Query
	// lines maps the names of a space and a line to their *lineCache.
	lines sync.Map
}

// NewReader returns a reader whose queries need no sandbox.
func NewReader(query Query) *Reader { return &Reader{query: query} }

// lineCache has the results for a line's present versions. A key changes whenever its rows do.
type lineCache struct {
	mu     sync.Mutex
	schema string
	days   map[Version][]versionDay
	// pairs refer to measures by their index.
	measures []monitoring.Measure
	pairs    map[versionPair][]pairRow
	// counts depend on the factors and limits of the space's version.
	spaceVersion int
	counts       counts
}

// counts has the evaluations of each sealed version, and of each day.
type counts struct {
	undated map[versionPair][]monitoring.Evaluation
	dated   map[day][]monitoring.Evaluation
}

// History is a line's history, as the rules read it.
type History struct {
	monitoring.Model
	line   *Line
	schema string
	// isDated has the names of the versions with dated results.
	isDated map[string]bool
}

// reading is one pass over a line.
type reading struct {
	*Line
	source *verdicts.Source
	cache  *lineCache
	// factors are counted by level, and conditions are SQL.
	factors    []factor
	conditions []string
	// onlyDays leaves out the undated results, and the comparisons of versions.
	onlyDays bool
}

// History returns a line's history, with the counts of all levels and of the slices of the space's failure limits.
func (r *Reader) History(ctx context.Context, l *Line) (*History, error) {
	return r.withLevels(ctx, l, false /* onlyDays */)
}

// Days is like History, but reads only the dated results, and compares no versions.
func (r *Reader) Days(ctx context.Context, l *Line) (*History, error) {
	return r.withLevels(ctx, l, true /* onlyDays */)
}

func (r *Reader) withLevels(ctx context.Context, l *Line, onlyDays bool) (*History, error) {
	c := r.lock(l)
	defer c.mu.Unlock()

	limits := lists.Map(l.Space.FailureLimits, func(f space.FailureLimit) string { return inLimit(l.Space, &f) })
	in := &reading{Line: l, cache: c, factors: factorsOf(l.Space), conditions: limits, onlyDays: onlyDays}
	return r.read(ctx, in, &c.counts)
}

// HistoryIn returns a line's history without levels. Each night's only selection has the outcomes that meet an SQL
// condition. It reads all nights again.
func (r *Reader) HistoryIn(ctx context.Context, l *Line, condition string) (*History, error) {
	c := r.lock(l)
	defer c.mu.Unlock()
	return r.read(ctx, &reading{Line: l, cache: c, conditions: []string{condition}}, new(counts))
}

// lock returns a line's cache, which the caller must unlock.
func (r *Reader) lock(l *Line) *lineCache {
	stored, _ := r.lines.LoadOrStore([2]string{l.Space.Name, l.Name}, new(lineCache))
	c, _ := stored.(*lineCache)
	c.mu.Lock()
	if c.spaceVersion != l.Space.Version {
		c.spaceVersion = l.Space.Version
		c.counts = counts{}
	}
	if measures := measuresOf(l.Space); !slices.Equal(c.measures, measures) {
		c.measures = measures
		c.pairs = nil
	}
	return c
}

func (r *Reader) source(ctx context.Context, l *Line) (*verdicts.Source, error) {
	schema, err := api.Schema(ctx, r.query, l.Space.Name, l.Sequence)
	return &verdicts.Source{Query: r.query, Space: l.Space, Schema: schema, Sequence: l.Sequence}, err
}

func (r *Reader) read(ctx context.Context, in *reading, known *counts) (*History, error) {
	if in.cache.schema == "" {
		source, err := r.source(ctx, in.Line)
		if err != nil {
			return nil, err
		}
		in.cache.schema = source.Schema
	}
	in.source = &verdicts.Source{Query: r.query, Space: in.Space, Schema: in.cache.schema, Sequence: in.Sequence}

	if err := refresh(ctx, &in.cache.days, slices.Concat(in.Versions, in.Open), in.readDays); err != nil {
		return nil, err
	}
	days := in.days()
	if err := refresh(ctx, &known.dated, days, in.readDated); err != nil {
		return nil, err
	}
	dated := in.datedVersions()
	var undated, pairs []versionPair
	if !in.onlyDays {
		undated = in.undatedPairs()
		if err := refresh(ctx, &known.undated, undated, in.readUndated); err != nil {
			return nil, err
		}
		pairs = lists.Filter(slices.Concat(undated, datedPairs(dated)), versionPair.hasOlder)
		if err := refresh(ctx, &in.cache.pairs, pairs, in.readPairs); err != nil {
			return nil, err
		}
	}

	h := &History{line: in.Line, schema: in.cache.schema, isDated: map[string]bool{}}
	byName := map[string]monitoring.Version{}
	for _, v := range dated {
		byName[v.Name] = v.Version
		h.isDated[v.Name] = true
	}

	var records monitoring.Records
	for _, d := range days {
		for _, e := range known.dated[d] {
			e.Version = byName[e.Version.Name]
			records.Dated = append(records.Dated, e)
		}
	}
	for _, p := range undated {
		records.Sealed = append(records.Sealed, p.newer.Version)
		records.Undated = append(records.Undated, known.undated[p])
	}
	for _, p := range pairs {
		records.Comparisons = append(records.Comparisons, p.comparisons(in.cache.pairs[p], in.cache.measures)...)
	}

	h.Model = monitoring.Model{
		Name:         in.Name,
		Series:       records.Series(),
		Limits:       limitsOf(in.Space),
		Space:        in.Space.Name,
		SpaceVersion: in.Space.Version,
		SpaceAt:      in.SpaceAt,
	}
	return h, nil
}

// cacheKey names rows that are read together. size returns their number.
type cacheKey interface {
	comparable
	size() int64
}

// refresh makes a cache have exactly the wanted keys, apart from those without rows. read returns the values of some
// keys, in their order.
func refresh[K cacheKey, V any](
	ctx context.Context, cache *map[K]V, wanted []K, read func(context.Context, []K) ([]V, error),
) error {
	current := make(map[K]V, len(wanted))
	var missing []K
	for _, key := range wanted {
		if value, isCached := (*cache)[key]; isCached {
			current[key] = value
		} else if key.size() > 0 {
			missing = append(missing, key)
		}
	}
	*cache = current

	for len(missing) > 0 {
		n := 0
		for rows := int64(0); n < len(missing) && rows < batchRows; n++ {
			rows += missing[n].size()
		}
		values, err := read(ctx, missing[:n])
		if err != nil {
			return err
		}

		for i, value := range values {
			current[missing[i]] = value
		}
		missing = missing[n:]
	}
	return nil
}

// sqlTexts quotes strings for IN (...).
func sqlTexts(texts []string) string { return strings.Join(lists.Map(texts, api.SQLText), ", ") }
