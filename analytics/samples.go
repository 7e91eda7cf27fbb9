//go:build duckdb_arrow && cgo

package analytics

import (
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/loop"
)

// Committed yields the committed samples of a selection in the order of a
// manifest (round, component, index), all of one snapshot, which has seen
// s.AtLeast. A name that is there twice ends it with an error (I2). An error is
// yielded last. The loop's body must not read from the view again.
func (v *View) Committed(ctx context.Context, s loop.Selection) iter.Seq2[loop.CommittedSample, error] {
	return func(yield func(loop.CommittedSample, error) bool) {
		_, err := v.read(ctx, s.AtLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
			l := spaces[s.Space]
			if l == nil {
				return loop.NotFound("space", "%q is not a space", s.Space)
			}
			pages, err := committedPages(ctx, conn, l, &s, v.page)
			if err != nil {
				return err
			}
			last := loop.Name{Round: -1}
			for _, page := range pages {
				err := readArrow(ctx, conn, `SELECT round::BIGINT, component::BIGINT, "index"::UBIGINT, attempt::BIGINT, digest, importance_weight, pack, "offset", length
				FROM `+l.table("samples")+` WHERE campaign = ? AND split = ? AND `+page+` ORDER BY round, component, "index"`, []any{s.Campaign, s.Domain.String()}, func(b arrow.RecordBatch) error {
					return committedBatch(b, s.Domain, func(c loop.CommittedSample) error {
						name := c.Row.Name
						if name.Round == last.Round && name.Component == last.Component && name.Index == last.Index {
							return fmt.Errorf("%s of campaign %q is committed twice, as attempts %d and %d", name.Key(), s.Campaign, last.Attempt, name.Attempt)
						}
						last = name
						if !yield(c, nil) {
							return errEnough
						}
						return nil
					})
				})
				if err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil && !errors.Is(err, errEnough) {
			yield(loop.CommittedSample{}, fmt.Errorf("committed: %w", err))
		}
	}
}

// committedPages are conditions that divide a selection, in its order, into pages of at most
// so many samples.
func committedPages(ctx context.Context, conn *sql.Conn, l *layout, s *loop.Selection, size int) (pages []string, err error) {
	rows, err := conn.QueryContext(ctx, `SELECT round::BIGINT, component::BIGINT, ("index" // ?)::BIGINT, count(*) FROM `+l.table("samples")+`
		WHERE campaign = ? AND split = ? AND round BETWEEN ? AND ? GROUP BY ALL ORDER BY ALL`, size, s.Campaign, s.Domain.String(), s.FirstRound, s.LastRound)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	from, first, count := "", s.FirstRound, 0
	end := func(last int, before string) {
		page := fmt.Sprintf("round BETWEEN %d AND %d", first, last) // of which DuckDB knows where they lie
		if from != "" {
			page += " AND NOT " + from
		}
		if before != "" {
			page += " AND " + before
		}
		pages = append(pages, page)
	}
	for rows.Next() {
		var round, component, indices, n int
		if err := rows.Scan(&round, &component, &indices, &n); err != nil {
			return nil, err
		}
		if count > 0 && count+n > size {
			before := fmt.Sprintf(`(round < %[1]d OR round = %[1]d AND (component < %[2]d OR component = %[2]d AND "index" < %[3]d))`, round, component, indices*size)
			end(round, before)
			from, first, count = before, round, 0
		}
		count += n
	}
	end(s.LastRound, "")
	return pages, errors.Join(rows.Err(), rows.Close())
}

// errEnough ends a read whose reader has left the loop.
var errEnough = errors.New("enough")

func committedBatch(b arrow.RecordBatch, domain loop.Domain, each func(loop.CommittedSample) error) error {
	round, ok0 := b.Column(0).(*array.Int64)
	component, ok1 := b.Column(1).(*array.Int64)
	index, ok2 := b.Column(2).(*array.Uint64)
	attempt, ok3 := b.Column(3).(*array.Int64)
	digest, ok4 := b.Column(4).(*array.String)
	weight, ok5 := b.Column(5).(*array.Float64)
	pack, ok6 := b.Column(6).(*array.String)
	offset, ok7 := b.Column(7).(*array.Int64)
	length, ok8 := b.Column(8).(*array.Int64)
	if !(ok0 && ok1 && ok2 && ok3 && ok4 && ok5 && ok6 && ok7 && ok8) {
		return fmt.Errorf("columns of unexpected types: %s", b.Schema())
	}
	for i := range int(b.NumRows()) {
		d, err := loop.ParseDigest(digest.Value(i))
		if err != nil {
			return err
		}
		// Arrow's strings lie in memory that the next batch takes.
		if err := each(loop.CommittedSample{
			Row: loop.ManifestRow{Digest: d, Weight: weight.Value(i), Split: domain.String(), Name: loop.Name{
				Domain: domain, Round: int(round.Value(i)), Component: int(component.Value(i)), Index: index.Value(i), Attempt: int(attempt.Value(i))}},
			Address: loop.Address{Key: strings.Clone(pack.Value(i)), Offset: offset.Value(i), Length: length.Value(i)},
		}); err != nil {
			return err
		}
	}
	return nil
}

// Resolve looks up committed samples of a space by digest, thousands at a time.
// Digests that are not there are not in the answer. Where several samples have
// the same bytes (campaigns of one seed make the same pictures of scenarios that
// differ in what cannot be seen) that of the eval set's version answers, then one of its
// campaign, then the first by name: which of them was committed first is chance, and
// no evidence may rest on it (I4). Resolve sees what the view has come to: to be
// sure of a digest, Wait for the catalogue's sequence first.
func (v *View) Resolve(ctx context.Context, space, evalSet string, digests []loop.Digest) (map[loop.Digest]loop.Resolved, error) {
	resolved := make(map[loop.Digest]loop.Resolved, len(digests))
	set, version, _ := strings.Cut(evalSet, "@")
	// The set may be a campaign's evaluation samples, or its training samples.
	campaign := loop.EvaluatedCampaign(evalSet)
	const order = `s.campaign = ? DESC, s.split = 'train' AND (s.campaign = ? AND s.example IS NULL OR ?) DESC, `
	look := func(among string, args ...any) error {
		left := slices.DeleteFunc(slices.Clone(digests), func(d loop.Digest) bool { _, ok := resolved[d]; return ok })
		if len(left) == 0 {
			return nil
		}
		found := make(map[loop.Digest]loop.Resolved, len(left))
		err := v.resolve(ctx, space, `FROM (SELECT DISTINCT unnest(?::VARCHAR[]) AS digest) q JOIN (SELECT * FROM %s`+among+`) s ON s.digest = q.digest`,
			order, slices.Concat([]any{texts(left)}, args, []any{campaign, set, evalSet == loop.AnyTrainingSet}), func(one *loop.Resolved) {
				if _, ok := found[one.Digest]; !ok {
					found[one.Digest] = *one
				}
			}, func() { clear(found) })
		maps.Copy(resolved, found)
		return err
	}
	// Among the samples of one round a thousand are found in 0.06 s, whatever else there is;
	// among ten million, in a second.
	if round, err := strconv.Atoi(version); err == nil {
		if err := look(` WHERE round = ? AND (campaign = ? AND (example IS NOT NULL OR split = 'train') OR campaign = ? AND split = 'evaluation')`, round, set, campaign); err != nil {
			return nil, fmt.Errorf("resolve: %w", err)
		}
	}
	if err := look(""); err != nil {
		return nil, fmt.Errorf("resolve: %w", err)
	}
	return resolved, nil
}

// Examples looks up samples of an imported version by what their importer calls
// them, like Resolve.
func (v *View) Examples(ctx context.Context, space, set string, version int, examples []string) (map[string]loop.Resolved, error) {
	resolved := make(map[string]loop.Resolved, len(examples))
	if len(examples) == 0 {
		return resolved, nil
	}
	err := v.resolve(ctx, space, `FROM %s s JOIN (SELECT DISTINCT unnest(?::VARCHAR[]) AS example) q
		ON s.example = q.example AND s.campaign = ? AND s.round = ?`, "", []any{examples, set, version},
		func(one *loop.Resolved) { resolved[one.Example] = *one }, func() { clear(resolved) })
	if err != nil {
		return nil, fmt.Errorf("examples: %w", err)
	}
	return resolved, nil
}

// resolve reads samples s that from yields, in the order that order and then their
// names say; begin is called first, and again where the view begins anew.
func (v *View) resolve(ctx context.Context, space, from, order string, args []any, each func(*loop.Resolved), begin func()) error {
	_, err := v.read(ctx, 0, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		l := spaces[space]
		if l == nil {
			return loop.NotFound("space", "%q is not a space", space)
		}
		r := newResolver(l)
		rows, err := conn.QueryContext(ctx, r.query(fmt.Sprintf(from, l.table("samples")), order), args...)
		if err != nil {
			return err
		}
		defer rows.Close()
		begin()
		for rows.Next() {
			one, err := r.scan(rows)
			if err != nil {
				return err
			}
			each(&one)
		}
		return errors.Join(rows.Err(), rows.Close())
	})
	return err
}

// Imported reads samples of an imported version, from an index on and at most limit
// of them, in their order, with the space by whose codes they are told. It has seen
// the sequence.
func (v *View) Imported(ctx context.Context, space, set string, version int, from uint64, limit int, atLeast uint64) (of *loop.Space, samples []loop.ImportedSample, err error) {
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		l := spaces[space]
		if l == nil {
			return loop.NotFound("space", "%q is not a space", space)
		}
		of, samples = l.current, nil
		r := newResolver(l)
		rows, err := conn.QueryContext(ctx, r.query(`FROM (SELECT * FROM `+l.table("samples")+` WHERE campaign = ? AND round = ? AND "index" >= ?
			ORDER BY "index" LIMIT ?) s`, ""), set, version, from, limit)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			one, err := r.scan(rows)
			if err != nil {
				return err
			}
			samples = append(samples, loop.ImportedSample{Index: r.index, Digest: one.Digest, Example: one.Example, Scenario: one.Scenario, Values: one.Values})
		}
		return errors.Join(rows.Err(), rows.Close())
	})
	if err != nil {
		return nil, nil, fmt.Errorf("imported: %w", err)
	}
	return of, samples, nil
}

// resolver reads samples back into scenarios.
type resolver struct {
	l      *layout
	codes  [][]loop.Code
	into   []any
	levels []sql.NullInt64
	reals  []sql.NullFloat64
	index  uint64 // of the last sample
}

func newResolver(l *layout) *resolver {
	n := len(l.current.Factors)
	r := &resolver{l: l, codes: make([][]loop.Code, n), levels: make([]sql.NullInt64, n), reals: make([]sql.NullFloat64, n)}
	for f := range n {
		r.codes[f] = l.codes(l.current, f)
	}
	return r
}

// query reads samples s.
func (r *resolver) query(from, order string) string {
	columns := ""
	for f := range r.l.current.Factors {
		c := r.l.column(r.l.current.Factors[f].Name)
		columns += ", enum_code(s." + ident(c.labels()) + ")::BIGINT"
		if c.numeric {
			columns += ", s." + ident(c.values())
		}
	}
	return `SELECT s.digest, s.split, s.index, coalesce(s.importance_weight, 0), coalesce(s.example, ''), coalesce(s.origin, 'synthetic'),
		coalesce(c.source, CASE WHEN s.example IS NOT NULL AND s.split = 'evaluation' THEN 'target' END, '')` + columns + ` ` + from + `
		LEFT JOIN main.components c ON c.campaign = s.campaign AND c.round = s.round AND c.split = s.split AND c.component = s.component
		ORDER BY ` + order + `s.campaign, s.round, s.split, s.component, s.index`
}

func (r *resolver) scan(rows *sql.Rows) (loop.Resolved, error) {
	var digest, split, example, origin, source string
	var weight float64
	into := append(r.into[:0], &digest, &split, &r.index, &weight, &example, &origin, &source)
	for f := range r.l.current.Factors {
		into = append(into, &r.levels[f])
		if r.l.column(r.l.current.Factors[f].Name).numeric {
			into = append(into, &r.reals[f])
		}
	}
	r.into = into
	if err := rows.Scan(into...); err != nil {
		return loop.Resolved{}, err
	}
	d, err := loop.ParseDigest(digest)
	if err != nil {
		return loop.Resolved{}, err
	}
	domain, ok := loop.ParseDomain(split)
	if !ok {
		return loop.Resolved{}, fmt.Errorf("%q is not a domain", split)
	}
	one := loop.Resolved{SpaceVersion: r.l.current.Version, Domain: domain, Source: loop.Source(source), Weight: weight, Digest: d, Example: example, Origin: loop.Origin(origin), Scenario: loop.Scenario{
		Codes: make([]loop.Code, len(r.codes)), Fractions: make([]uint32, len(r.codes))}}
	for f := range r.codes {
		one.Scenario.Codes[f] = loop.Unknown
		if r.levels[f].Valid {
			one.Scenario.Codes[f] = r.codes[f][r.levels[f].Int64]
		}
		if factor := &r.l.current.Factors[f]; r.reals[f].Valid {
			if code, ok := factor.Code(r.reals[f].Float64); ok { // its bins may have other edges by now
				one.Scenario.Codes[f], one.Scenario.Fractions[f] = code, factor.Fraction(code, factor.Wrap(r.reals[f].Float64))
			} else {
				one.Scenario.Codes[f] = loop.Unknown
			}
		}
		if example != "" {
			one.Values = append(one.Values, math.NaN())
			if r.reals[f].Valid {
				one.Values[f] = r.reals[f].Float64
			}
		}
	}
	return one, nil
}

// Locate finds the bytes of committed samples, of whatever space. Digests that
// are not there are not in the answer. Like Resolve it sees what the view has
// come to.
func (v *View) Locate(ctx context.Context, digests []loop.Digest) (map[loop.Digest]loop.Address, error) {
	located := make(map[loop.Digest]loop.Address, len(digests))
	if len(digests) == 0 {
		return located, nil
	}
	_, err := v.read(ctx, 0, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		clear(located)
		for _, l := range sorted(spaces) {
			rows, err := conn.QueryContext(ctx, `SELECT s.digest, s.pack, s."offset", s.length
				FROM (SELECT DISTINCT unnest(?::VARCHAR[]) AS digest) q JOIN `+l.table("samples")+` s ON s.digest = q.digest
				WHERE s._digest IN (`+heads(digests)+`)
				ORDER BY s._sequence, s._row`, texts(digests))
			if err != nil {
				return err
			}
			if err := scanAddresses(rows, located); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("locate: %w", err)
	}
	return located, nil
}

// Kept finds the rows of committed samples, of whatever space, at a sequence or later.
func (v *View) Kept(ctx context.Context, digests []loop.Digest, atLeast uint64) (kept []loop.KeptSample, err error) {
	_, err = v.read(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, spaces map[string]*layout) error {
		kept = nil
		for _, l := range sorted(spaces) {
			rows, err := conn.QueryContext(ctx, `SELECT digest, campaign, split, round, component, "index", attempt, _reference, _row, origin IS NOT NULL
				FROM `+l.table("samples")+` WHERE _digest IN (`+heads(digests)+`) AND digest IN (SELECT unnest(?::VARCHAR[])) ORDER BY _sequence, _row`, texts(digests))
			if err != nil {
				return err
			}
			if kept, err = scanKept(rows, kept); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("find samples: %w", err)
	}
	return kept, nil
}

// heads are the digests as the column _digest has them.
func heads(digests []loop.Digest) string {
	all := make([]string, len(digests))
	for i, d := range digests {
		all[i] = strconv.FormatUint(binary.BigEndian.Uint64(d[:]), 10)
	}
	return strings.Join(all, ", ")
}

func scanKept(rows *sql.Rows, kept []loop.KeptSample) ([]loop.KeptSample, error) {
	defer rows.Close()
	for rows.Next() {
		var k loop.KeptSample
		var digest, split string
		err := rows.Scan(&digest, &k.Campaign, &split, &k.Name.Round, &k.Name.Component, &k.Name.Index, &k.Name.Attempt, &k.Reference, &k.Row, &k.Imported)
		if err != nil {
			return nil, err
		}
		if k.Digest, err = loop.ParseDigest(digest); err != nil {
			return nil, err
		}
		k.Name.Domain, _ = loop.ParseDomain(split)
		kept = append(kept, k)
	}
	return kept, errors.Join(rows.Err(), rows.Close())
}

func scanAddresses(rows *sql.Rows, into map[loop.Digest]loop.Address) error {
	defer rows.Close()
	for rows.Next() {
		var digest string
		var a loop.Address
		if err := rows.Scan(&digest, &a.Key, &a.Offset, &a.Length); err != nil {
			return err
		}
		d, err := loop.ParseDigest(digest)
		if err != nil {
			return err
		}
		if _, ok := into[d]; !ok {
			into[d] = a
		}
	}
	return errors.Join(rows.Err(), rows.Close())
}

func sorted(spaces map[string]*layout) []*layout {
	all := make([]*layout, 0, len(spaces))
	for _, l := range spaces {
		all = append(all, l)
	}
	slices.SortFunc(all, func(a, b *layout) int { return strings.Compare(a.space, b.space) })
	return all
}

func texts(digests []loop.Digest) []string {
	all := make([]string, len(digests))
	for i, d := range digests {
		all[i] = d.String()
	}
	return all
}
