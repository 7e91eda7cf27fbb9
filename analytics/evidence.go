package analytics

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"

	"hone/internal/duck"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/evidence"
	loopspace "hone/loop/space"
)

// This file reads evidence: the outcomes from which a campaign decides its next round, counted by scenario. A query has
// one entry for each model line that the campaign learns from (see entry.go, which builds the SQL). For speed with
// millions of outcomes, DuckDB packs each row's scenario into a few 64-bit words (packedCodes), the result is copied
// column by column into evidence.EvidenceRows, and Go does the aggregation.

// Evidence aggregates the outcomes of the query's models, in canonical order. It also returns the sequence at which
// they were read, which is at least q.AtLeast (C15). Codes are those of the space version that the query names. A query
// without models returns no outcomes, but still the generation statistics of its rounds.
//
// An outcome's source is the distribution that its example was drawn from. Only target (deployment), mixture (training)
// and probe (a suspected slice) count. An outcome that matches several entries of the query counts for each of them; if
// it matches several models of one entry, it counts for the first.
//
// A group is outcomes that are not independent, such as the frames of a clip. Groups with several rows in an entry are
// numbered in the order of their names. A row that is alone in its group has number 0.
func (v *View) Evidence(ctx context.Context, q loop.EvidenceQuery) (loop.Evidence, uint64, error) {
	var evidence loop.Evidence
	sequence, err := v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		space := l.current
		if q.SpaceVersion != 0 {
			space = l.versions[q.SpaceVersion]
			if space == nil {
				return loop.NotFound("space", "there is no version %d of space %q", q.SpaceVersion, q.Space)
			}
		}

		// Change the thread count through the pool, because conn can run no statement after an error.
		restoreThreads := v.follower.threads.useAll(ctx, v.follower.store.db)
		defer restoreThreads()

		r := evidenceReader{
			conn:              conn,
			layout:            l,
			space:             space,
			preaggregateRatio: v.preaggregateRatio,
			executor:          lists.ParallelFor(v.o.Threads),
		}

		read := r.readEntries
		if len(q.Models) == 0 {
			read = r.readGenerationStats
		}

		err := read(ctx, &q)
		// TiltBy names a gate whose scores steer generation. The likeness gate stores none.
		if err == nil && q.Scores && q.TiltBy != "" && q.TiltBy != loop.LikenessGate {
			err = r.readGateScores(ctx, &q)
		}
		// A policy with an objective also needs the rewards or losses that the first entry's models have measured.
		if err == nil && q.Objective != "" && len(r.first.models) > 0 {
			err = r.readMeasured(ctx, q.Objective, r.first)
		}

		evidence = r.evidence
		return err
	})
	if err != nil {
		return loop.Evidence{}, 0, fmt.Errorf("evidence: %w", err)
	}
	return evidence, sequence, nil
}

// evidenceReader reads the entries of an evidence query in turn.
type evidenceReader struct {
	conn              *sql.Conn
	layout            *layout
	space             *loop.Space
	preaggregateRatio float64 // see View.preaggregateRatio
	executor          evidence.Executor
	codes             packedCodes
	hasWithdrawn      bool   // the space has withdrawn samples
	withoutFaults     string // the result of withoutFaultsSQL
	graded            bool   // some entry measures how severe a failure is, so all rows have a severity
	rows              evidence.EvidenceRows
	evidence          loop.Evidence
	first             evidenceEntry // an objective reads only the first entry
}

// levelColumn returns the quoted name of a factor's level column.
func (r *evidenceReader) levelColumn(factor int) string {
	return ident(r.layout.storageColumn(r.space.Factors[factor].Name).levelColumn())
}

// readEntries fills r.evidence with the query's outcomes, its scores if requested, and the generation statistics.
func (r *evidenceReader) readEntries(ctx context.Context, q *loop.EvidenceQuery) error {
	// Make an entry for each learn_from, or a default one if there is none, and give each its models.
	learn := q.Learn
	if len(learn) == 0 {
		learn = make([]loop.LearnFrom, 1)
	}

	entries := make([]evidenceEntry, len(learn))
	for i := range learn {
		var err error
		entries[i], err = r.newEntry(&learn[i])
		if err != nil {
			return err
		}
	}

	for _, m := range q.Models {
		if int(m.From) >= len(entries) {
			return fmt.Errorf("model %s@%s is of entry %d of %d", m.ModelLine, m.Version, m.From, len(entries))
		}
		entries[m.From].models = append(entries[m.From].models, m)
	}

	r.first = entries[0]
	r.withoutFaults = r.withoutFaultsSQL(q)
	if err := r.conn.QueryRowContext(ctx, queries.Text("has_withdrawn", q.Space)).Scan(&r.hasWithdrawn); err != nil {
		return err
	}

	// Find the metrics' ranges before any rows are read: one graded entry adds the severity columns to all.
	var learned []loopspace.Learned
	for i := range entries {
		if err := entries[i].findMetricRange(ctx, r); err != nil {
			return err
		}
		r.graded = r.graded || entries[i].learned.Graded()
		learned = append(learned, entries[i].learned)
	}

	// Collect the rows of all entries, then aggregate them.
	r.codes = planPacking(r.layout, r.space)
	r.rows = evidence.EvidenceRows{
		Codes:   make([][]uint64, r.codes.numWords),
		Places:  r.codes.places,
		Sources: evidenceSources,
		Origins: evidenceOrigins,
	}
	if r.graded { // these columns are nil unless the evidence is graded
		r.rows.Severity = []int64{}
		r.rows.Squares = []int64{}
	}

	for i := range entries {
		if len(entries[i].models) == 0 {
			continue
		}
		if err := r.readOutcomes(ctx, uint8(i), &entries[i]); err != nil {
			return err
		}
	}

	r.codes.recode(r.rows.Codes)
	levels := lists.Map(r.space.Factors, func(f loop.Factor) int { return len(f.Levels) })

	r.evidence = r.rows.Evidence(levels, r.executor)
	if len(q.Learn) > 0 {
		r.evidence.Learned = learned
	}

	if q.FollowFailures {
		for i, entry := range entries {
			if err := r.readClasses(ctx, uint8(i), entry, q.QuotaBy); err != nil {
				return err
			}
		}
	}
	if q.Scores {
		if err := r.readLatestScores(ctx, q); err != nil {
			return err
		}
	}
	if q.FollowFailures && q.Objective == "" {
		if err := r.readUnseenFailures(ctx, entries); err != nil {
			return err
		}
	}
	return r.readGenerationStats(ctx, q)
}

// readOutcomes appends the outcomes of one entry to r.rows. from is the entry's index. If the entry has many outcomes
// per scenario, DuckDB preaggregates them, and a row then stands for several outcomes.
func (r *evidenceReader) readOutcomes(ctx context.Context, from uint8, entry *evidenceEntry) error {
	if err := entry.loadStats(ctx, r); err != nil || entry.rows == 0 {
		return err
	}

	// Most columns of the query go straight into r.rows. The last four are buffered for one batch, and then combined
	// into each row's kind: one word with the entry, the model version's age, the source, the origin and the weight.
	var ages, sources, origins []uint8
	var weights []int64
	var groupHashes []uint64 // the hashes of the groups' names
	columns := append(r.appenders(entry, &groupHashes),
		columnAppender(&ages, 0, (*array.Uint8).Uint8Values),
		columnAppender(&sources, 0, (*array.Uint8).Uint8Values),
		columnAppender(&origins, 0, (*array.Uint8).Uint8Values),
		columnAppender(&weights, 0, (*array.Int64).Int64Values))

	query, args := entry.rowsQuery(r)
	err := duck.ReadArrow(ctx, r.conn, query, args, func(b arrow.RecordBatch) error {
		ages = ages[:0]
		sources = sources[:0]
		origins = origins[:0]
		weights = weights[:0]
		for i, appendColumn := range columns {
			if !appendColumn(b.Column(i)) {
				return fmt.Errorf("column %d is %s", i, b.Column(i).DataType())
			}
		}

		for i, weight := range weights {
			r.rows.Kinds = append(r.rows.Kinds, evidence.KindOf(from, ages[i], sources[i], origins[i], weight))
		}
		return nil
	})
	if err != nil || entry.preaggregate {
		return err
	}

	// Preaggregated rows came with group numbers. These rows have only hashes so far.
	groups, err := entry.groupNumbers(ctx, r, groupHashes)
	if groups != nil {
		// Earlier entries may have had no groups: pad their rows with 0.
		out := &r.rows
		earlierRows := len(out.Kinds) - len(groupHashes)
		out.Group = padTo(out.Group, earlierRows, 0)
		out.Group = append(out.Group, groups...)
	}
	return err
}

// appenders returns an appender for each column of evidenceEntry.rowsQuery except the last four. It preallocates for
// all rows unless DuckDB preaggregates them. The columns Group, Loss and Rows are optional, so it first pads them for
// the existing rows of earlier entries: no group, no loss, and one outcome per row.
func (r *evidenceReader) appenders(entry *evidenceEntry, groupHashes *[]uint64) (all []func(arrow.Array) bool) {
	out := &r.rows
	existing := len(r.rows.Kinds)
	reserve := entry.rows
	if entry.preaggregate {
		reserve = 0
	}

	out.Kinds = slices.Grow(out.Kinds, reserve)
	for i := range out.Codes {
		all = append(all, columnAppender(&out.Codes[i], reserve, (*array.Uint64).Uint64Values))
	}

	if entry.preaggregate {
		out.Group = padTo(out.Group, existing, 0)
		all = append(all, columnAppender(&out.Group, reserve, (*array.Uint32).Uint32Values))
	} else {
		all = append(all, columnAppender(groupHashes, reserve, (*array.Uint64).Uint64Values))
	}

	numbers := []*[]int64{&out.Failures}
	if !entry.omitLossColumn {
		out.Loss = padTo(out.Loss, existing, 0)
		numbers = append(numbers, &out.Loss)
	}
	if r.graded {
		numbers = append(numbers, &out.Severity, &out.Squares)
	}

	if entry.preaggregate {
		out.Rows = padTo(out.Rows, existing, 1)
		numbers = append(numbers, &out.Rows)
	}
	for _, column := range numbers {
		all = append(all, columnAppender(column, reserve, (*array.Int64).Int64Values))
	}
	return all
}

// padTo extends an optional column to length with its default value. A column that ends early has that value in the
// remaining rows, so it is padded only before more is appended.
func padTo[T any](column []T, length int, value T) []T {
	return append(column, slices.Repeat([]T{value}, length-len(column))...)
}

// columnAppender reserves capacity for extra more values in *to, and returns a function that appends a column's values
// to it. The function reports whether the column has type A.
func columnAppender[T any, A arrow.Array](to *[]T, extra int, values func(A) []T) func(arrow.Array) bool {
	*to = slices.Grow(*to, extra)
	return func(column arrow.Array) bool {
		a, ok := column.(A)
		if ok {
			*to = append(*to, values(a)...)
		}
		return ok
	}
}

// readGenerationStats adds the generation statistics of the query's rounds, as of the snapshot: committed samples,
// attempts that gates rejected, and indices that have only rejected attempts. All rounds before the one being decided
// are terminal, so those indices were abandoned.
func (r *evidenceReader) readGenerationStats(ctx context.Context, q *loop.EvidenceQuery) error {
	if q.Campaign == "" {
		return nil
	}

	type componentKey struct {
		Split            string
		Round, Component int
	}
	sliceOf := make(map[componentKey]loop.Slice, len(q.Sliced))
	for _, s := range q.Sliced {
		sliceOf[componentKey{s.Domain.String(), s.Round, s.Component}] = s.Slice
	}

	type statsRow struct {
		componentKey
		evidence.Made
	}
	query := queries.Text("generation_stats", r.layout.schema)
	rows, err := sqlfile.Scan[statsRow](r.conn.QueryContext(ctx, query,
		q.Campaign, q.FirstRound, q.LastRound, r.layout.space))
	for _, row := range rows {
		row.Slice = sliceOf[row.componentKey]
		if !q.Timed {
			row.Millis = 0
		}
		r.evidence.AddMade(row.Made)
	}

	// Millis has held microseconds so far, so that the sums are rounded only once.
	for i := range r.evidence.Made {
		m := &r.evidence.Made[i]
		m.Millis = (m.Millis + 500) / 1000
	}
	return err
}

// packedCodes describes how DuckDB bit-packs the codes of a space's factors into 64-bit words. A query returns one word
// much faster than twenty columns.
type packedCodes struct {
	places   []evidence.CodePlace
	numWords int // words per row; places has each factor's word and bit field
	// nulls has, per factor, the number that encodes NULL. It follows the ENUM's values.
	nulls []int
	// numberByEnumIndex maps, per factor, ENUM indices to the numbers of the space's codes; nil if they are equal.
	numberByEnumIndex [][]uint64
}

// planPacking plans the packing. The numbers of a factor's codes are its levels' indices, followed by one for absent
// and one for unknown. A factor's bit field must fit both these numbers and the ENUM indices that it holds before
// recode. For a version with the levels a and c, whose ENUM also has the dropped level b:
//
//	stored      a  c  b        absent  NULL
//	ENUM index  0  1  2        3       4
//	code        0  1  Unknown  Absent  Unknown
//	number      0  1  3        2       3
func planPacking(l *layout, space *loop.Space) packedCodes {
	var p packedCodes
	valueCounts := make([]int, len(space.Factors))
	for f, factor := range space.Factors {
		// The ENUM has the levels of all versions of the space, so its indices may differ from this version's codes.
		codes := append(l.codes(space, f), loopspace.Unknown) // by ENUM index; the last stands for NULL
		levels := len(factor.Levels)
		recoded := make([]uint64, len(codes))
		same := true
		for i, code := range codes {
			number := int(code)
			if !code.IsLevel() {
				number = levels + int(code-loopspace.Absent)
			}
			recoded[i] = uint64(number)
			same = same && number == i
		}

		if same {
			recoded = nil
		}
		valueCounts[f] = max(len(codes), levels+2)
		p.nulls = append(p.nulls, len(codes)-1)
		p.numberByEnumIndex = append(p.numberByEnumIndex, recoded)
	}

	p.places, p.numWords = evidence.PlaceCodes(valueCounts)
	return p
}

// selectWords returns the select expressions of the words, each followed by a comma. name returns a factor's column
// name.
func (p *packedCodes) selectWords(name func(factor int) string) string {
	var s strings.Builder
	for word := range p.numWords {
		var withoutNulls, withNulls []string
		for f, place := range p.places {
			if place.Word == word {
				code := "enum_code(" + name(f) + ")"
				withoutNulls = append(withoutNulls, fmt.Sprintf("(%s::UBIGINT << %d)", code, place.Shift))
				withNulls = append(withNulls,
					fmt.Sprintf("(coalesce(%s, %d)::UBIGINT << %d)", code, p.nulls[f], place.Shift))
			}
		}
		// Any NULL makes the first expression NULL, so only rows with a NULL evaluate the slower second one.
		s.WriteString("coalesce(" + strings.Join(withoutNulls, " | ") + ", " + strings.Join(withNulls, " | ") + "), ")
	}
	return s.String()
}

// recode replaces the ENUM indices in packed words with the numbers of the space's codes.
func (p *packedCodes) recode(words [][]uint64) {
	for f, recoded := range p.numberByEnumIndex {
		if recoded == nil {
			continue
		}
		place := p.places[f]
		mask := uint64(1)<<place.Bits - 1
		word := words[place.Word]
		for i, codes := range word {
			// Clear the factor's bit field, and fill it with the translation of its old value.
			enumIndex := (codes >> place.Shift) & mask
			otherFactors := codes &^ (mask << place.Shift)
			word[i] = otherFactors | (recoded[enumIndex] << place.Shift)
		}
	}
}
