package history

import (
	"context"
	"embed"
	"fmt"
	"slices"
	"strings"
	"sync"

	"hone/api"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/monitoring"
	"hone/loop/space"
	"hone/verdicts"
)

var (
	//go:embed *.sql
	sqlFiles embed.FS
	queries  = sqlfile.MustParse(sqlFiles)
)

const (
	// LabelColumn is the factor of the levels that are classes, unless the space has a factor of that name.
	LabelColumn = "label"
	// maxLevels is the number of a factor's most frequent levels that an evaluation keeps.
	maxLevels = 1000
	// One query reads about batchRows outcomes, or one version. Decisions share the view's memory.
	batchRows = 500_000
)

// Query runs SQL on a view that has reached a sequence.
type Query func(ctx context.Context, query string, atLeast uint64) (api.Table, error)

// Reader reads the series of lines. It is safe for concurrent use.
type Reader struct {
	query Query
	// lines maps the names of a space and a line to their *lineCache.
	lines sync.Map
}

// NewReader returns a reader whose queries need no sandbox.
func NewReader(query Query) *Reader { return &Reader{query: query} }

// lineCache has the results for a line's present versions, in one version of the space.
type lineCache struct {
	mu           sync.Mutex
	spaceVersion int
	evaluations  map[Version][]evaluation
	pairs        map[[2]Version]map[string]monitoring.Pair // by task and pattern
}

// lock returns a line's cache, which the caller must unlock.
func (r *Reader) lock(l *Line) *lineCache {
	stored, _ := r.lines.LoadOrStore([2]string{l.Space.Name, l.Name}, new(lineCache))
	c, _ := stored.(*lineCache)
	c.mu.Lock()
	if c.spaceVersion != l.Space.Version {
		c.spaceVersion = l.Space.Version
		c.evaluations = nil
	}
	return c
}

// Series returns a line's series, with the counts of all levels. The slices of its nights are the space's failure
// limits.
func (r *Reader) Series(ctx context.Context, l *Line) ([]Series, error) {
	c := r.lock(l)
	defer c.mu.Unlock()

	missing := lists.Filter(l.Versions, func(v Version) bool {
		_, isCached := c.evaluations[v]
		return !isCached
	})
	limits := lists.Map(l.Space.FailureLimits, func(f space.FailureLimit) string {
		return api.InSlice(l.Space, f.Slice)
	})
	found, err := r.evaluations(ctx, l, missing, factorsOf(l.Space), limits)
	if err != nil {
		return nil, err
	}

	// A new map drops the versions that have changed.
	current := make(map[Version][]evaluation, len(l.Versions))
	all := lists.Map(l.Versions, func(v Version) []evaluation {
		current[v] = slices.Concat(c.evaluations[v], found[v.Name])
		return current[v]
	})
	c.evaluations = current
	return seriesOf(l, all), nil
}

// SeriesIn is like Series, without levels or a cache. The nights' only slice has the outcomes that meet an SQL
// condition.
func (r *Reader) SeriesIn(ctx context.Context, l *Line, condition string) ([]Series, error) {
	found, err := r.evaluations(ctx, l, l.Versions, nil, []string{condition})
	return seriesOf(l, lists.Map(l.Versions, func(v Version) []evaluation { return found[v.Name] })), err
}

// factor is a column of levels. names maps its values to the present names of levels, or is nil if any value is a
// level.
type factor struct {
	name, column string
	names        map[string]string
}

func factorsOf(s *loop.Space) (all []factor) {
	for _, f := range s.Factors {
		names := map[string]string{}
		for _, level := range f.Levels {
			names[level.Was] = level.Name
		}
		for _, level := range f.Levels {
			names[level.Name] = level.Name
		}
		all = append(all, factor{f.Name, api.LevelColumn(&f), names})
	}
	if HasClasses(s) {
		all = append(all, factor{name: LabelColumn, column: LabelColumn})
	}
	return all
}

// HasClasses reports whether a space's outcomes have the built-in column label, which a factor, a derived label or a
// metric of that name replaces.
func HasClasses(s *loop.Space) bool {
	names := slices.Concat(space.FactorNames(s),
		lists.Map(s.Derived, func(d loop.Derived) string { return d.Name }),
		lists.Map(s.Metrics(), func(m loop.Metric) string { return m.Name }))
	return !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, LabelColumn) })
}

// evaluationRow is a row of the query evaluations.
type evaluationRow struct {
	Version, Task, EvalSet string
	IsLate                 bool
	FirstPost              int64
	monitoring.Count
	DesignEffect float64
	Cells        []cell
}

// cell counts the outcomes with one value in one of the query's columns.
type cell struct {
	Position int
	Value    string
	monitoring.Count
}

// evaluations reads some versions of a line, and returns their evaluations by name.
func (r *Reader) evaluations(
	ctx context.Context, l *Line, versions []Version, factors []factor, conditions []string,
) (map[string][]evaluation, error) {
	versions = lists.Filter(versions, func(v Version) bool { return v.rows > 0 })
	if len(versions) == 0 {
		return nil, nil
	}
	source, err := r.source(ctx, l)
	if err != nil {
		return nil, err
	}

	columns := lists.Map(factors, func(f factor) string { return f.column + "::VARCHAR" })
	for _, condition := range conditions {
		columns = append(columns, queries.Text("inSlice", condition))
	}

	found := map[string][]evaluation{}
	for len(versions) > 0 {
		batch := versions[:batchSize(versions)]
		versions = versions[len(batch):]

		sealed := lists.Map(batch, func(v Version) string {
			return fmt.Sprintf("(%s, %d)", api.SQLText(v.Name), v.Sequence)
		})
		query := queries.Text("evaluations", realOutcomes(source, l, batch),
			strings.Join(sealed, ", "), strings.Join(columns, ", "), len(columns), maxLevels)
		rows, err := verdicts.Rows[evaluationRow](ctx, source, query)
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			found[row.Version] = append(found[row.Version], row.evaluation(factors, len(conditions)))
		}
	}
	return found, nil
}

func (r *Reader) source(ctx context.Context, l *Line) (*verdicts.Source, error) {
	schema, err := api.Schema(ctx, r.query, l.Space.Name, l.Sequence)
	return &verdicts.Source{Query: r.query, Space: l.Space, Schema: schema, Sequence: l.Sequence}, err
}

func realOutcomes(source *verdicts.Source, l *Line, versions []Version) string {
	names := lists.Map(versions, func(v Version) string { return api.SQLText(v.Name) })
	return queries.Text("realOutcomes", source.Schema, l.Name, strings.Join(names, ", "))
}

// batchSize returns the number of leading versions that one query reads.
func batchSize(versions []Version) (n int) {
	for rows := int64(0); n < len(versions) && rows < batchRows; n++ {
		rows += versions[n].rows
	}
	return n
}

func (row *evaluationRow) evaluation(factors []factor, conditions int) evaluation {
	e := evaluation{
		task:      row.Task,
		evalSet:   row.EvalSet,
		isLate:    row.IsLate,
		firstPost: row.FirstPost,
		night:     monitoring.Night{Count: row.Count, DesignEffect: row.DesignEffect},
		slices:    make([]monitoring.Count, conditions),
	}

	for _, c := range row.Cells {
		if c.Position >= len(factors) {
			e.slices[c.Position-len(factors)] = c.Count
			continue
		}

		// A level that the space has dropped, and an absent factor, count as unknown.
		f := &factors[c.Position]
		name := c.Value
		if f.names != nil {
			name = f.names[c.Value]
		}
		if name != "" {
			level := monitoring.Level{Factor: f.name, Name: name}
			e.night.Levels = append(e.night.Levels, monitoring.LevelCount{Level: level, Count: c.Count})
		}
	}
	return e
}
