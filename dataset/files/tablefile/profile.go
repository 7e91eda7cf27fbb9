package tablefile

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"hone/dataset/files/findings"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/space"
)

// This file turns one column into a factor. A profile has the column's statistics, from which [LoadedTable.factor]
// decides whether the column is useful, and what its levels are: single values, numeric bins or calendar periods.
//
// The parameter relation is the SQL name of the table or view to read. The functions that build a factor return it, a
// reason and an error. If the reason is not empty, the column is left out, and the user is told why.

// LeftOut is a column that did not become a factor, with the reason.
type LeftOut = findings.LeftOut

// codedColumn is a column and the factor made from it.
type codedColumn struct {
	column Column
	factor loop.Factor
	// code is the SQL that gives the level's position, or NULL where it is unknown.
	code string
	// enum is the ENUM type that code needs, if any; code then has enumNameSlot for the type's name.
	enum string
	// condition is the SQL of a predicate on the factor, over the table's columns.
	condition func(space.Predicate) string
	// trueText and falseText describe the levels true and false of a derived factor; empty for others.
	trueText, falseText string
}

// enumNameSlot stands for the name of the ENUM type in codedColumn.code until buildFactors has created the type.
const enumNameSlot = "%s"

// profile has the summary statistics of a column.
type profile struct {
	Column
	family typeFamily
	// valueSQL is the SQL of a known value, or NULL.
	valueSQL string
	// classIDs is set if the column's integers are class IDs, quantity if the user declared them numeric.
	classIDs, quantity bool
	nonNull, distinct  int64   // counts of values; distinct is an estimate unless the column may be an identifier
	low, high          float64 // the range of numbers, or of timestamps in seconds since 1970
	length, spaces     float64 // the mean number of characters, and of spaces, in a text value
}

// typeFamily is the category of a column's type, which determines how its values become levels.
type typeFamily int

const (
	textFamily typeFamily = iota
	integerFamily
	floatFamily
	timestampFamily
	timeOfDayFamily
	unsupportedFamily
)

const (
	// fewLevels is the most distinct integers that become individual levels instead of bins.
	fewLevels = 12
	// manyLevels is about the most distinct strings that a factor may have.
	manyLevels = 5000
	// rareLevel is the minimum number of rows that a level needs to be searched.
	rareLevel = 12
	// fewFloatLevels is fewLevels for floats.
	fewFloatLevels = 6
	// Text that has, on average, more than proseLength characters or at least proseSpaces spaces is free text.
	proseLength, proseSpaces = 60, 5
	// maxLevelsOfGroupName is the most values with which a column that matches groupName still becomes a factor.
	maxLevelsOfGroupName = 30
)

// isDiscrete reports whether the column holds text or integers, and so could be an identifier.
func (p *profile) isDiscrete() bool { return p.family == textFamily || p.family == integerFamily }

// decimalScale captures the number of digits after the point in a DECIMAL type.
var decimalScale = regexp.MustCompile(`^DECIMAL\(\d+,(\d+)\)$`)

// familyOf returns the family of a DuckDB type.
func familyOf(kind string) typeFamily {
	switch {
	case kind == "VARCHAR", kind == "BOOLEAN", strings.HasPrefix(kind, "ENUM"), kind == "UUID":
		return textFamily
	case slices.Contains([]string{
		"TINYINT", "SMALLINT", "INTEGER", "BIGINT", "HUGEINT",
		"UTINYINT", "USMALLINT", "UINTEGER", "UBIGINT", "UHUGEINT",
	}, kind):
		return integerFamily
	case kind == "FLOAT", kind == "DOUBLE":
		return floatFamily
	case kind == "DATE", strings.HasPrefix(kind, "TIMESTAMP"):
		return timestampFamily
	case kind == "TIME":
		return timeOfDayFamily
	}

	if m := decimalScale.FindStringSubmatch(kind); m != nil {
		if m[1] == "0" {
			return integerFamily
		}
		return floatFamily
	}
	return unsupportedFamily
}

// valueOf returns SQL for a column's value, with NULL for blank strings and non-finite numbers.
func valueOf(c Column, family typeFamily) string {
	name := ident(c.Name)
	switch family {
	case textFamily:
		if c.Type == "BOOLEAN" {
			return name + "::VARCHAR"
		}
		return "nullif(trim(" + name + "::VARCHAR), '')"
	case floatFamily:
		return "CASE WHEN isfinite(" + name + "::DOUBLE) THEN " + name + "::DOUBLE END"
	case integerFamily:
		return name + "::DOUBLE"
	case timestampFamily:
		if c.Type == "DATE" {
			return "CASE WHEN isfinite(" + name + ") THEN " + name + "::TIMESTAMP END"
		}
		return "CASE WHEN isfinite(" + name + "::TIMESTAMP) THEN " + name + "::TIMESTAMP END"
	case timeOfDayFamily: // the hour; strftime needs a date, and any will do
		return "strftime(DATE '2000-01-01' + " + name + ", '%H:00')"
	case unsupportedFamily:
	}

	return "NULL"
}

// profiles computes the profiles of all columns in one pass.
func (t *LoadedTable) profiles(ctx context.Context, relation string, columns []Column) ([]profile, error) {
	// The query selects six aggregates per column, which are scanned into dest. It starts with a dummy 0, so that each
	// column can append its own after a comma.
	aggregates := "0"
	all := make([]profile, len(columns))
	dest := []any{new(int)}
	for i, c := range columns {
		p := &all[i]
		*p = profile{Column: c, family: familyOf(c.Type)}
		if fileColumn := t.File.Column(c.Name); fileColumn != nil && p.family == integerFamily {
			p.classIDs = fileColumn.classIDs
			p.quantity = fileColumn.quantity
			if p.classIDs {
				p.family = textFamily // so that each ID becomes a level, instead of falling into a bin
			}
		}

		// numbers has the aggregates for low, high, length and spaces, with NULL for those that do not apply.
		p.valueSQL = valueOf(c, p.family)
		numbers := "NULL::DOUBLE, NULL::DOUBLE, NULL::DOUBLE, NULL::DOUBLE"
		switch p.family {
		case textFamily:
			numbers = fmt.Sprintf(
				"NULL::DOUBLE, NULL::DOUBLE, avg(length(%s)), avg(length(%[1]s) - length(replace(%[1]s, ' ', '')))",
				p.valueSQL)
		case timestampFamily:
			numbers = fmt.Sprintf("epoch(min(%s)), epoch(max(%[1]s)), NULL::DOUBLE, NULL::DOUBLE", p.valueSQL)
		case integerFamily, floatFamily:
			numbers = fmt.Sprintf("min(%s), max(%[1]s), NULL::DOUBLE, NULL::DOUBLE", p.valueSQL)
		case timeOfDayFamily, unsupportedFamily:
		}

		if p.family == unsupportedFamily {
			aggregates += ", 0, 0, " + numbers
		} else {
			aggregates += fmt.Sprintf(", count(%s), approx_count_distinct(%[1]s), %s", p.valueSQL, numbers)
		}
		dest = append(dest, &p.nonNull, &p.distinct, orZero{&p.low},
			orZero{&p.high}, orZero{&p.length}, orZero{&p.spaces})
	}

	if err := t.scanRow(ctx, selectFrom(relation, aggregates), dest...); err != nil {
		return nil, fmt.Errorf("profile: %w", err)
	}

	for i := range all {
		p := &all[i]
		p.distinct = min(p.distinct, p.nonNull) // distinct is an estimate
		repeatsOften := p.distinct*4 < p.nonNull
		if !p.isDiscrete() || (repeatsOften && !p.looksLikeID()) {
			continue
		}

		// Detecting an identifier column needs the exact count.
		query := queries.Text("countDistinct", p.valueSQL, relation)
		if err := t.scanRow(ctx, query, &p.distinct); err != nil {
			return nil, fmt.Errorf("profile: %w", err)
		}
	}
	return all, nil
}

// orZero scans NULL as 0.
type orZero struct{ dest *float64 }

// Scan implements sql.Scanner.
func (z orZero) Scan(v any) error {
	var n sql.NullFloat64
	err := n.Scan(v)
	*z.dest = n.Float64
	return err
}

var (
	// idName matches the names of columns that usually identify a row.
	idName = regexp.MustCompile(`(?i)(^|[_ .-])(id|uuid|guid|index|idx|row|hash|digest|seed|file|path|name|url)s?$`)
	// groupName matches the names of columns that usually identify a group of correlated rows, such as a clip's frames.
	groupName = regexp.MustCompile(
		`(?i)^(clip|video|scene|sequence|track|patient|subject|session|recording|drive|run|user)([_ .-]?(id|name|uuid|no|number))?s?$`)
)

// factor turns a column into a factor, or returns the reason why it cannot. A column that the user requested by name is
// left out only if it is unusable.
func (t *LoadedTable) factor(
	ctx context.Context, relation string, p *profile, requested bool,
) (codedColumn, string, error) {
	// A column named subject matches groupName, as the participant of a study. If its values have no digits, it is
	// taken for the topic of an exam instead, which is a useful factor.
	isTopic := false
	if p.family == textFamily && strings.EqualFold(p.Name, "subject") {
		query := queries.Text("hasNoDigits", p.valueSQL, relation)
		if err := t.scanRow(ctx, query, &isTopic); err != nil {
			return codedColumn{}, "", err
		}
	}

	c := codedColumn{column: p.Column, factor: loop.Factor{Name: p.Name, Kind: space.Categorical}}

	// Integers are serial numbers if nearly all differ, and they are named like an ID or fill half of their range.
	distinctShare := float64(p.distinct) / float64(max(p.nonNull, 1))
	isSerial := p.family == integerFamily && distinctShare > .9 &&
		(idName.MatchString(p.Name) || p.high-p.low < 2*float64(p.nonNull))

	// Text is an identifier if there is a distinct value for every two rows. Fewer than 20 rows are too few to tell.
	isIdentifier := p.nonNull >= 20 && (isSerial || (p.family == textFamily && distinctShare >= .5))

	// Leave out what cannot be a useful factor: identifiers, free text and names of groups.
	switch {
	case p.family == unsupportedFamily:
		if strings.Contains(p.Type, "STRUCT(") {
			return c, "a factor has plain values, not lists of objects", nil
		}
		return c, fmt.Sprintf("a factor has plain values, not %s", strings.ToLower(p.Type)), nil
	case p.nonNull == 0:
		return c, "no value of it is known", nil
	case requested: // the heuristics below do not apply
	case isIdentifier:
		return c, fmt.Sprintf("nearly all of its values differ (%d of %d): an identifier", p.distinct, p.nonNull), nil
	case p.family == textFamily && (p.length > proseLength || p.spaces >= proseSpaces):
		return c, fmt.Sprintf("free text (%.0f letters on average)", p.length), nil
	case p.family != floatFamily && p.distinct > maxLevelsOfGroupName && groupName.MatchString(p.Name) && !isTopic:
		return c, fmt.Sprintf(
			"%d values in %d rows: what it names are groups; if rows of one are alike, add --group %s",
			p.distinct, p.nonNull, p.Name), nil
	}

	return t.chooseLevels(ctx, relation, c, p, requested)
}

// chooseLevels completes a factor with its levels, or returns the reason why it has no useful ones. Numbers get one
// level per value if there are few, and bins otherwise. Times get one per calendar period or hour. Text gets one per
// value, unless there are too many or most are rare.
func (t *LoadedTable) chooseLevels(
	ctx context.Context, relation string, c codedColumn, p *profile, requested bool,
) (codedColumn, string, error) {
	switch p.family {
	case integerFamily, floatFamily:
		// p.distinct may be an estimate, so this test has a wide margin; len(values) is exact.
		if p.distinct <= 3*fewLevels {
			values, err := t.distinct(ctx, relation, p.valueSQL, p.valueSQL)
			if err != nil {
				return c, "", err
			}

			maxValues := fewLevels
			if p.family == floatFamily {
				maxValues = fewFloatLevels
			}
			if len(values) <= maxValues {
				c.factor.Kind = space.Ordinal
				if p.looksLikeClassRange(len(values)) {
					c.factor.Kind = space.Categorical
				}
				return levelsFromValues(c, p, values)
			}
		}

		return t.levelsFromBins(ctx, relation, c, p)
	case timestampFamily, timeOfDayFamily:
		c.factor.Kind = space.Ordinal
		if p.family == timestampFamily {
			p.valueSQL = t.calendarSQL(p) // from here on, the column's value is its period
		}
		values, err := t.distinct(ctx, relation, p.valueSQL, p.valueSQL)
		if err != nil {
			return c, "", err
		}
		return levelsFromValues(c, p, values)
	default:
		if p.distinct > manyLevels+manyLevels/5 { // with a margin, because p.distinct may be an estimate
			return c, fmt.Sprintf("about %d different values", p.distinct), nil
		}

		// Levels are ordered by frequency, unless their type has an order of its own.
		order := "count(*) DESC, " + p.valueSQL
		if p.Type == "BOOLEAN" || strings.HasPrefix(p.Type, "ENUM") {
			order = "min(" + ident(p.Name) + ")"
		}
		values, err := t.distinct(ctx, relation, p.valueSQL, order)
		if err != nil {
			return c, "", err
		}

		// Among many levels, those that are frequent enough to be searched must cover a quarter of the rows.
		if !requested && len(values) > 100 {
			common := int64(0)
			for _, v := range values {
				if v.Rows >= rareLevel {
					common += v.Rows
				}
			}
			if common < p.nonNull/4 {
				return c, fmt.Sprintf("%d different values, and most of them rare", len(values)), nil
			}
		}
		return levelsFromValues(c, p, values)
	}
}

// quantityName matches columns whose small integers count or grade something.
var quantityName = regexp.MustCompile(
	`(?i)(^|[_ .-])(n|k|num|number|no|count|total|level|grade|age|size|length|len|depth|width|height|severity|difficulty|rating|score|stars|rank|` +
		`quality|priority|stage|step|epoch|turn|hop|shot|year|quarter|month|week|day|hour|floor|distance|speed|blur|noise|occlusion|people|person|object|word|token|item|retrie|attempt)s?($|[_ .-])`)

// looksLikeClassRange reports whether a column's few integers are class IDs: they are consecutive from 0 or 1,
// and nothing suggests a quantity. This is the safer mistake: single levels of a quantity are still found, whereas a
// range of classes is meaningless.
func (p *profile) looksLikeClassRange(values int) bool {
	return p.family == integerFamily && !p.quantity && values > 2 && (p.low == 0 || p.low == 1) &&
		int(p.high-p.low)+1 == values && !quantityName.MatchString(p.Name)
}

// distinct returns the distinct values of the SQL expression value with their row counts, sorted by the SQL order.
func (t *LoadedTable) distinct(ctx context.Context, relation, value, order string) ([]valueCount, error) {
	query := queries.Text("distinctValues", value, relation, order)
	values, err := sqlfile.Scan[valueCount](t.conn.QueryContext(ctx, query))
	if err != nil {
		return nil, fmt.Errorf("levels: %w", err)
	}
	return values, nil
}

// levelsFromValues makes each value a level.
func levelsFromValues(c codedColumn, p *profile, values []valueCount) (codedColumn, string, error) {
	levelName := func(value string) string {
		if p.family == integerFamily || p.family == floatFamily {
			return strings.TrimSuffix(value, ".0")
		}
		return value
	}
	if len(values) == 1 {
		return c, fmt.Sprintf("it is always %q", truncate(levelName(values[0].Text))), nil
	}
	if len(values) > space.MaxLevels {
		return c, fmt.Sprintf("%d different values", len(values)), nil
	}

	// The values become an ENUM type in the order of the levels, so that DuckDB's code for a value is its level's
	// position.
	quoted := make([]string, len(values))
	for i, v := range values {
		quoted[i] = literal(v.Text)
		c.factor.Levels = append(c.factor.Levels, loop.Level{Name: levelName(v.Text)})
	}
	c.condition = p.levelCondition(c.factor.Levels, values)
	c.enum = "ENUM (" + humanize.List(quoted) + ")"
	c.code = "enum_code(TRY_CAST((" + p.valueSQL + ")::VARCHAR AS " + enumNameSlot + "))"
	return c, "", nil
}

// truncate shortens a value for a message.
func truncate(s string) string {
	if runes := []rune(s); len(runes) > 40 {
		return string(runes[:40]) + "…"
	}
	return s
}

// calendarSQL returns SQL that truncates a time column to the finest calendar unit that yields a
// moderate number of levels.
func (t *LoadedTable) calendarSQL(p *profile) string {
	// Try hours, days, weeks and months, each with its length in seconds and its format. Then quarters, and else years.
	span := p.high - p.low
	for _, u := range []struct {
		seconds, maxLevels float64
		unit, text         string
	}{
		{3600, 24, "hour", "%Y-%m-%d %H:00"},
		{86400, 45, "day", "%Y-%m-%d"},
		{7 * 86400, 24, "week", "week of %Y-%m-%d"},
		{30.4 * 86400, 24, "month", "%Y-%m"},
	} {
		if span/u.seconds <= u.maxLevels {
			return fmt.Sprintf("strftime(date_trunc('%s', %s), '%s')", u.unit, p.valueSQL, u.text)
		}
	}

	if span/(91*86400) <= 24 {
		return fmt.Sprintf("strftime(%s, '%%Y') || ' Q' || quarter(%[1]s)", p.valueSQL)
	}
	return fmt.Sprintf("strftime(%s, '%%Y')", p.valueSQL)
}

// quantileSteps is the number of equal steps between the minimum and the maximum. Every number of bins divides it.
const quantileSteps = 32

// levelsFromBins bins a numeric column at its quantiles, with rounded edges.
//
// A value that many rows share gets its own bin. If 60% of 1,000 rows are 0, then 20 of the 33 quantiles are 0, which
// is more than the 4 of one bin in 8. The other rows' share, about 3/8, earns them 3 bins and one to spare: 8 is halved
// until it is at most 4. Their edges are the quartiles of the rows that are not 0.
func (t *LoadedTable) levelsFromBins(
	ctx context.Context, relation string, c codedColumn, p *profile,
) (codedColumn, string, error) {
	// quantiles returns quantileSteps+1 quantiles. It leaves out the rows with the value omitted, unless that is nil,
	// and returns nothing if no row remains.
	probabilities := lists.Tabulate(quantileSteps+1, func(i int) string {
		return fmt.Sprint(float64(i) / quantileSteps)
	})
	quantiles := func(omitted *float64) ([]float64, error) {
		query := queries.Text("quantiles", p.valueSQL, relation, humanize.List(probabilities), omitted)
		quantile, err := sqlfile.Scan[float64](t.conn.QueryContext(ctx, query))
		if err != nil {
			return nil, fmt.Errorf("quantiles of %s: %w", p.Name, err)
		}
		return quantile, nil
	}
	quantile, err := quantiles(nil)
	if err != nil {
		return c, "", err
	}

	// Use up to eight bins, with at least 40 rows in each if possible.
	bins := 8
	for bins > 2 && p.nonNull < int64(40*bins) {
		bins /= 2
	}

	// The mode is the value at the most consecutive quantiles. It has about modeRun/quantileSteps of the rows.
	mode, modeRun := longestEqualRun(quantile)

	var edges []float64

	// A mode that has more than one bin's share of the rows gets its own bin. The other values get fewer bins, roughly
	// in proportion to their share, at their own quantiles.
	if modeRun > quantileSteps/bins {
		// The mode's bin ends at a round number up to the next larger value, if there is one.
		var above sql.NullFloat64
		query := queries.Text("nextValue", p.valueSQL, relation, mode)
		if err := t.scanRow(ctx, query, &above); err != nil {
			return c, "", fmt.Errorf("bins of %s: %w", p.Name, err)
		}

		edges = append(edges, mode)
		if above.Valid {
			edges = append(edges, roundBetween(mode, above.Float64))
		}

		otherShare := 1 - float64(modeRun)/quantileSteps
		for bins > 1 && float64(bins) > 8*otherShare+1 {
			bins /= 2
		}
		quantile, err = quantiles(&mode)
		if err != nil {
			return c, "", err
		}
	}

	if rowsRemain := len(quantile) == quantileSteps+1; rowsRemain {
		edges = append(edges, quantileEdges(quantile, bins)...)
	}
	low, high := p.low, p.high

	// Drop the edges that repeat, or that have no value on one side.
	slices.Sort(edges)
	edges = slices.DeleteFunc(slices.Compact(edges), func(e float64) bool { return e <= low || e > high })
	if len(edges) == 0 {
		return c, "its values cannot be told apart", nil
	}

	// Add the outer edges, rounded outwards. Bins exclude their upper edge, so the last must be above the maximum.
	lowest := roundDown(low, min(edges[0]-low, high-low)/10)
	highest := roundAbove(high, (high-lowest)/10)
	edges = slices.Concat([]float64{lowest}, edges, []float64{highest})
	c.factor.Kind = space.Numeric

	// A value's code is the number of inner edges that it reaches.
	var code strings.Builder
	code.WriteString("CASE WHEN " + p.valueSQL + " IS NOT NULL THEN 0")
	for i := range len(edges) - 1 {
		c.factor.Levels = append(c.factor.Levels, loop.Level{
			Name: "[" + humanize.Edge(edges[i]) + "," + humanize.Edge(edges[i+1]) + ")",
			Low:  edges[i],
			High: edges[i+1],
		})
		if i > 0 {
			fmt.Fprintf(&code, " + (%s >= %s)::UTINYINT", p.valueSQL, double(edges[i]))
		}
	}

	c.code = code.String() + " END"
	c.condition = p.binCondition(edges)
	return c, "", nil
}

// quantileEdges returns the inner edges of equally full bins. It rounds each by up to a quarter of the distance to its
// nearer neighbour.
func quantileEdges(quantile []float64, bins int) (edges []float64) {
	for i := 1; i < bins; i++ {
		here := quantile[i*quantileSteps/bins]
		before := quantile[(i-1)*quantileSteps/bins]
		after := quantile[(i+1)*quantileSteps/bins]
		edges = append(edges, roundNear(here, min(positiveOrInf(here-before), positiveOrInf(after-here))/4))
	}
	return edges
}

// longestEqualRun returns the value and the length of the first longest run of equal consecutive values.
func longestEqualRun(values []float64) (value float64, length int) {
	for i := 0; i < len(values); {
		run := 1
		for i+run < len(values) && values[i+run] == values[i] {
			run++
		}
		if run > length {
			value = values[i]
			length = run
		}
		i += run
	}
	return value, length
}

// positiveOrInf returns x, or infinity if x is not positive, so that min ignores a distance of zero.
func positiveOrInf(x float64) float64 {
	if x > 0 {
		return x
	}
	return math.Inf(1)
}

func plural(n int, noun string) string { return fmt.Sprint(n, " ", humanize.Plural(n, noun)) }
