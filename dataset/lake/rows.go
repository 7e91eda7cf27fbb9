package lake

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/apache/arrow-go/v18/arrow"

	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/space"
)

// This file defines the columns of each kind of part (a Parquet file; see part.go), and writes their rows. For each
// kind, a function such as sampleFields lists the columns, and a Write method emits the values in exactly that order.
// Optional columns are present only if some row needs them. The state voids a row by its zero-based position in the
// part (C11), which is not stored as a column.

// Optional columns of samples.
const (
	exampleColumn     = "example"
	originColumn      = "origin"
	gatesColumn       = "_gates"
	contentColumn     = "_content"
	fingerprintColumn = "_fingerprint"
	labelColumn       = "_label"
)

// sampleFields returns the columns of generated or imported samples. With hasGatesOrContent, generated samples have a
// column for their gates, and imported ones for their content digest.
func sampleFields(space *loop.Space, imported, hasGatesOrContent, hasFingerprint bool) ([]field, error) {
	fields := []field{
		digest("digest"), text("campaign"), int32s("round"), int32s("component"),
		text("domain"), int64s("index"), int32s("attempt"),
		{name: "seed", kind: arrow.PrimitiveTypes.Uint64}, doubles("importance_weight"),
		text("worker"), text("generator"), doubles("millis"),
		text("pack"), int64s("offset"), int64s("length"), orNull(text("scores")),
	}
	if imported {
		fields = append(fields, digest(exampleColumn), text(originColumn))
	}

	if hasGatesOrContent && imported {
		fields = append(fields, orNull(digest(contentColumn)))
	} else if hasGatesOrContent {
		fields = append(fields, orNull(text(gatesColumn)))
	}

	if hasFingerprint {
		fields = append(fields, field{
			name:     fingerprintColumn,
			kind:     arrow.BinaryTypes.Binary,
			nullable: true,
			noStats:  true,
		})
	}

	if !imported && space.Assets != nil {
		fields = append(fields, orNull(digest(assetsColumn)))
	}
	return withFactors(fields, space)
}

// verdictFields returns the columns of rejected attempts. Only parts from older builds, which tests imitate, lack the
// duration. A part in which some attempt's bytes are kept also has digests, addresses and gates.
func verdictFields(space *loop.Space, hasMillis, hasKeptBytes bool) ([]field, error) {
	fields := []field{
		text("campaign"), int32s("round"), int32s("component"), text("domain"), int64s("index"), int32s("attempt"),
		text("worker"), text("generator"), text("gate"), text("reason"), orNull(text("scores")),
	}
	if hasMillis {
		fields = append(fields, orNull(doubles("millis")))
	}
	if hasKeptBytes {
		fields = append(fields, orNull(digest("digest")), orNull(text("pack")),
			orNull(int64s("offset")), orNull(int64s("length")), orNull(text(gatesColumn)))
	}
	return withFactors(fields, space)
}

// usedColumns returns the built-in columns of a kind of part, except for the optional ones that no row has. Most posts
// use few, and a column of nulls takes half as long to write and to load as a full one.
func usedColumns(kind loop.PartKind, posts []loop.PostRows) []loop.OutcomeColumn {
	return lists.Filter(loop.PostedColumns(kind), func(c loop.OutcomeColumn) bool {
		if !c.Optional || c.Get == nil {
			return true
		}
		for i := range posts {
			p := &posts[i]
			for row := range p.Rows {
				if p.Rows[row].Kind() != kind || c.Get(&p.Post, &p.Rows[row]).Known {
					return true
				}
			}
		}
		return false
	})
}

// postedFields returns the columns of outcomes, observations or scores: the rows that clients post. declared are the
// built-in ones.
func postedFields(space *loop.Space, kind loop.PartKind, declared []loop.OutcomeColumn) ([]field, error) {
	var fields, metrics []field
	for i := range declared {
		c := &declared[i]
		if inputOnly := c.Said; inputOnly {
			continue
		}

		// A column with many distinct values is stored plain, without a dictionary.
		f := field{name: c.PartName(), nullable: c.Optional, plain: c.Varied}
		switch c.Type {
		case loop.OutcomeText:
			f.kind = arrow.BinaryTypes.String
		case loop.OutcomeTruth:
			f.kind = arrow.FixedWidthTypes.Boolean
			f.nullable = true // an outcome may have only a reward, a loss or a metric
		case loop.OutcomeNumber:
			f.kind = arrow.PrimitiveTypes.Float64
		case loop.OutcomeExact, loop.OutcomeWhole, loop.OutcomeTime:
			f.kind = arrow.PrimitiveTypes.Int64
		case loop.OutcomeMoment:
			continue // taken from the change that adds the part
		}
		fields = append(fields, f)
	}

	if kind.HasResults() {
		for _, m := range space.Metrics() {
			metrics = append(metrics, orNull(doubles(m.Name)))
		}
	}
	return withFactors(fields, space, metrics...)
}

// posted writes the columns of postedFields, except factors and metrics.
func (c *columns) posted(declared []loop.OutcomeColumn, post *loop.Post, outcome *loop.Outcome) {
	for i := range declared {
		column := &declared[i]
		if column.Get == nil { // postedFields omits it too: it is input-only, or an OutcomeMoment
			continue
		}

		v := column.Get(post, outcome)
		switch {
		case !v.Known && (column.Optional || column.Type == loop.OutcomeTruth):
			c.null()
		case column.Type == loop.OutcomeText:
			c.text(v.Text)
		case column.Type == loop.OutcomeTruth:
			c.bool(v.Truth)
		case column.Type == loop.OutcomeExact: // fixed point, so that sums do not depend on their order
			c.int64(int64(math.RoundToEven(v.Number * evidence.MicroUnits)))
		case column.Type == loop.OutcomeWhole, column.Type == loop.OutcomeTime:
			c.int64(int64(v.Number))
		default:
			c.double(v.Number)
		}
	}
}

// WriteSamples stores a part of committed samples, in the order given. Columns: digest (text), campaign, round,
// component, domain, index, attempt, seed (unsigned), importance_weight, worker, generator, millis, pack, offset,
// length, scores (a JSON object, or null), example and origin for imported samples, _gates or _content and _fingerprint
// if any row has them, _assets if the space has any, then the factors, and _label and _judge if any row has them.
// Either all samples of a part are imported or none is.
func (l *Lake) WriteSamples(
	ctx context.Context, epoch uint64, space *loop.Space, rows []loop.SampleRow,
) (loop.Object, error) {
	// Choose the optional columns; see sampleFields.
	imported := len(rows) > 0 && rows[0].Example != ""
	hasGatesOrContent := slices.ContainsFunc(rows, func(r loop.SampleRow) bool {
		return r.Gates != "" || !r.Content.IsZero()
	})
	hasFingerprint := slices.ContainsFunc(rows, func(r loop.SampleRow) bool { return len(r.Fingerprint) > 0 })
	hasGatesOrContent = hasGatesOrContent || hasFingerprint // no layout has fingerprints without that column
	fields, err := sampleFields(space, imported, hasGatesOrContent, hasFingerprint)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write samples: %w", err)
	}

	object, err := l.writeWithTexts(ctx, epoch, fields, len(rows), []optionalText{
		{labelColumn, func(i int) string { return rows[i].Label }},
		{judgeColumn, func(i int) string { return rows[i].Judge }},
	}, func(i int, c *columns) error {
		r := &rows[i]
		if err := checkName(r.Name); err != nil {
			return err
		}
		if !(r.Weight >= 0) || math.IsInf(r.Weight, 0) { // 0 is unknown, and NaN fails
			return invalid.Errorf("importance_weight", "%v is not an importance weight", r.Weight)
		}
		if err := checkFractions(r.Scenario); err != nil {
			return err
		}
		if (r.Example != "") != imported {
			return invalid.Errorf("example", "imported samples and others in one part")
		}

		c.text(r.Digest.String())
		c.text(r.Campaign)
		c.name(r.Name)
		c.uint64(r.Seed)
		c.double(r.Weight)
		c.text(r.Worker)
		c.text(r.Generator)
		c.double(r.Millis)
		c.text(r.Address.Key)
		c.int64(r.Address.Offset)
		c.int64(r.Address.Length)
		if err := c.scores(r.Scores); err != nil {
			return err
		}

		if imported {
			c.text(r.Example)
			c.text(string(r.Origin))
		}

		// The column of gates or of content.
		switch {
		case imported && !r.Content.IsZero():
			c.text(r.Content.String())
		case !imported && r.Gates != "":
			c.text(r.Gates)
		case hasGatesOrContent:
			c.null()
		}

		if hasFingerprint {
			c.bytesOrNull(r.Fingerprint)
		}
		if !imported && space.Assets != nil {
			c.assets(space.AssetSlots(r.Scenario, r.Name.Attempt))
		}

		return c.factors(space, r.Scenario.Codes, func(f int) (float64, bool) {
			// A numeric factor's value is the row's own if it has one, and otherwise follows from its scenario.
			if f < len(r.Values) {
				return r.Values[f], true
			}
			return space.Value(f, r.Scenario)
		})
	})
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write samples: %w", err)
	}
	return object, nil
}

// checkFractions rejects a scenario unless each factor has a fraction: the position of its value within its level.
func checkFractions(s loop.Scenario) error {
	if len(s.Fractions) != len(s.Codes) {
		return invalid.Errorf("scenario", "%d fractions for %d codes", len(s.Fractions), len(s.Codes))
	}
	return nil
}

// assetsColumn holds a sample's slots in its space's list of assets, joined by commas (C37).
const assetsColumn = "_assets"

func (c *columns) assets(slots []space.AssetSlot) {
	if len(slots) == 0 {
		c.null()
		return
	}
	var b []byte
	for _, s := range slots {
		b = strconv.AppendInt(append(b, ','), int64(s.Slot), 10)
	}
	c.text(string(b[1:])) // without the leading comma
}

// judgeColumn names the gate machine of each sample or verdict. It is the last column, and only in parts that need it.
const judgeColumn = "_judge"

// optionalText is a column that a part has only if the value of some row is not empty.
type optionalText struct {
	name  string
	value func(row int) string
}

// writeWithTexts is writePart, but appends optional columns to those that row writes.
func (l *Lake) writeWithTexts(
	ctx context.Context, epoch uint64, fields []field, rows int, texts []optionalText, row func(int, *columns) error,
) (loop.Object, error) {
	texts = lists.Filter(texts, func(t optionalText) bool {
		return slices.ContainsFunc(lists.Indices(rows), func(i int) bool { return t.value(i) != "" })
	})
	for _, t := range texts {
		fields = append(fields, orNull(text(t.name)))
	}

	return l.writePart(ctx, epoch, fields, rows, func(i int, c *columns) error {
		if err := row(i, c); err != nil {
			return err
		}
		for _, t := range texts {
			if value := t.value(i); value != "" {
				c.text(value)
			} else {
				c.null()
			}
		}
		return nil
	})
}

// WriteVerdicts stores a part of attempts that a gate rejected, in the order given. Columns: campaign, round,
// component, domain, index, attempt, worker, generator, gate, reason, scores, millis (null if unknown), digest,
// pack, offset, length and _gates if any attempt's bytes are kept, then the factors.
func (l *Lake) WriteVerdicts(
	ctx context.Context, epoch uint64, space *loop.Space, rows []loop.VerdictRow,
) (loop.Object, error) {
	hasKeptBytes := slices.ContainsFunc(rows, func(r loop.VerdictRow) bool { return r.Address.Key != "" })
	fields, err := verdictFields(space, true /* hasMillis */, hasKeptBytes)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write verdicts: %w", err)
	}

	judges := []optionalText{{judgeColumn, func(i int) string { return rows[i].Judge }}}
	object, err := l.writeWithTexts(ctx, epoch, fields, len(rows), judges, func(i int, c *columns) error {
		r := &rows[i]
		if err := checkName(r.Name); err != nil {
			return err
		}
		if err := checkFractions(r.Scenario); err != nil {
			return err
		}

		c.text(r.Campaign)
		c.name(r.Name)
		c.text(r.Worker)
		c.text(r.Generator)
		c.text(r.Gate)
		c.text(r.Reason)
		if err := c.scores(r.Scores); err != nil {
			return err
		}

		if r.Millis > 0 {
			c.double(r.Millis)
		} else {
			c.null()
		}
		if hasKeptBytes {
			c.kept(r)
		}
		return c.factors(space, r.Scenario.Codes, func(f int) (float64, bool) { return space.Value(f, r.Scenario) })
	})
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write verdicts: %w", err)
	}
	return object, nil
}

// WriteOutcomes stores a part of outcomes, observations or scores: the posts in order, each with its rows in body
// order, so a post's first row index is the number of rows before it. Outcomes have loop.OutcomeColumns, the factors,
// and one column per metric of the space (null if not posted). Observations and scores have loop.ObservationColumns or
// loop.ScoreColumns, then the factors. An optional column is omitted if no row has a value.
func (l *Lake) WriteOutcomes(
	ctx context.Context, epoch uint64, space *loop.Space, posts []loop.PostRows,
) (loop.Object, error) {
	// All rows must be of one kind, which is checked below, so any post that has rows tells it.
	kind := loop.OutcomeParts
	total := 0
	for i := range posts {
		total += len(posts[i].Rows)
		if len(posts[i].Rows) > 0 {
			kind = posts[i].Kind()
		}
	}

	declared := usedColumns(kind, posts)
	fields, err := postedFields(space, kind, declared)
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write outcomes: %w", err)
	}

	metrics := space.Metrics()
	post := 0
	first := 0

	object, err := l.writePart(ctx, epoch, fields, total, func(i int, c *columns) error {
		// Rows are asked for in order. Advance to the post that has row i; first is the number of rows before that
		// post.
		for i-first == len(posts[post].Rows) {
			first += len(posts[post].Rows)
			post++
		}

		p := &posts[post].Post
		r := &posts[post].Rows[i-first]
		if r.Kind() != kind {
			return invalid.Errorf("posts", "rows of different kinds in one part")
		}

		c.posted(declared, p, r)
		err := c.factors(space, r.Scenario, func(f int) (float64, bool) {
			if f >= len(r.Values) {
				return 0, false // no values were posted
			}
			return r.Values[f], true
		})
		if err != nil {
			return err
		}
		if !kind.HasResults() {
			return nil
		}
		return c.metrics(metrics, r.Metrics)
	})
	if err != nil {
		return loop.Object{}, fmt.Errorf("lake: write %s: %w", kind, err)
	}
	return object, nil
}

// kept writes the columns of a rejected attempt whose bytes may be kept.
func (c *columns) kept(r *loop.VerdictRow) {
	if r.Address.Key == "" {
		for range keptColumns {
			c.null()
		}
		return
	}

	c.text(r.Digest.String())
	c.text(r.Address.Key)
	c.int64(r.Address.Offset)
	c.int64(r.Address.Length)
	c.text(r.Gates)
}

// keptColumns is the number of columns that kept writes.
const keptColumns = 5

// name writes the five columns of a sample's name.
func (c *columns) name(n loop.Name) {
	c.int32(n.Round)
	c.int32(n.Component)
	c.text(n.Domain.String())
	c.int64(int64(n.Index))
	c.int32(n.Attempt)
}

// scores writes {"gate.score":number,...} in the order given.
func (c *columns) scores(scores []loop.Score) error {
	if len(scores) == 0 {
		c.null()
		return nil
	}

	b := []byte{'{'}
	for i, s := range scores {
		if i > 0 {
			if s.Name <= scores[i-1].Name {
				return invalid.Errorf("scores", "%q is out of order after %q", s.Name, scores[i-1].Name).
					WithRemedy("scores ascend by name")
			}
			b = append(b, ',')
		}

		if math.IsNaN(s.Value) || math.IsInf(s.Value, 0) {
			return invalid.Errorf("scores", "%q is %v, not a number", s.Name, s.Value)
		}
		name, err := json.Marshal(s.Name)
		if err != nil {
			return err
		}

		b = append(append(b, name...), ':')
		b = strconv.AppendFloat(b, s.Value, 'g', -1, 64)
	}

	c.text(string(append(b, '}')))
	return nil
}
