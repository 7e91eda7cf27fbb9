package tablefile

import (
	"context"
	"fmt"
	"math"
	"regexp"
	"slices"

	"hone/internal/humanize"
	"hone/internal/sqlfile"
	"hone/loop/space"
)

// This file detects rows that are not independent, such as the frames of one video. Slice discovery must count each
// such group of rows as one observation, or else it overstates the significance of its findings.

// exampleName matches the names of columns that identify or contain the evaluated example.
var exampleName = regexp.MustCompile(
	`(?i)(^|[_ .-])(example|sample|question|qid|doc|document|image|img|filename|prompt|input|query|problem|item|instance|key|utterance)$`)

// looksLikeID reports whether the column's name and type suggest an identifier.
func (p *profile) looksLikeID() bool {
	return p.isDiscrete() &&
		(idName.MatchString(p.Name) || groupName.MatchString(p.Name) || exampleName.MatchString(p.Name))
}

// minGroups is the minimum number of distinct values of a grouping column.
const minGroups = 30

// groupStats describes the groups of rows that share a value in a column.
type groupStats struct {
	column                    string
	Groups, Smallest, Largest float64
	// With a group's size n and a row's error e, these are: Rows = Σn, SquaredSizes = Σn², Sum = Σe, Squares = Σe², and
	// GroupSquares, the sum over the groups of (the group's Σe)²/n. The query groupSums fills the exported fields.
	Rows, SquaredSizes, Sum, Squares, GroupSquares float64
	// designEffect is the factor by which the groups multiply the variance of a mean error. It is 1 unless errors
	// within a group correlate significantly.
	designEffect float64
}

// measureGroups runs a one-way analysis of variance of the errors by a column. If the F ratio of the mean squares is
// about three standard deviations above 1, it sets the design effect to 1 + (m - 1) × ICC, where m is the size-weighted
// mean group size and ICC the intraclass correlation.
func (c *Encoded) measureGroups(ctx context.Context, p *profile) (stats groupStats, err error) {
	rows, err := sqlfile.Scan[groupStats](
		c.table.conn.QueryContext(ctx, queries.Text("groupSums", p.valueSQL, c.errorSQL)))
	if len(rows) > 0 {
		stats = rows[0]
	}
	stats.column = p.Name
	stats.designEffect = 1
	n := stats.Rows
	if err != nil || stats.Groups < minGroups || n <= stats.Groups {
		return stats, err
	}

	// The mean squares between and within the groups. Their ratio F is about 1 if the groups do not matter, with a
	// standard deviation of about fDeviation.
	msBetween := (stats.GroupSquares - stats.Sum*stats.Sum/n) / (stats.Groups - 1)
	msWithin := max(0, stats.Squares-stats.GroupSquares) / (n - stats.Groups)
	fDeviation := math.Sqrt(2/(stats.Groups-1) + 2/(n-stats.Groups))
	if msBetween > msWithin*(1+3*fDeviation) {
		// ICC = (msBetween - msWithin) / (msBetween + (meanSize - 1) × msWithin).
		meanSize := n / stats.Groups
		weightedMeanSize := stats.SquaredSizes / n
		stats.designEffect += (weightedMeanSize - 1) * (msBetween - msWithin) / (msBetween + (meanSize-1)*msWithin)
	}
	return stats, nil
}

// groupByRepeats looks for a column whose values repeat in rows with correlated errors, as a question does in a log
// with one row per model or filter. Counting such rows as independent gives false findings. If the column is clearly an
// identifier, it is returned as the column to group by. If it is searched as a factor, or its meaning is unclear, a
// note suggests --group. requested lists the columns that the user named as factors.
func (c *Encoded) groupByRepeats(ctx context.Context, profiles []profile, requested []string) (string, error) {
	// Groups that raise the variance by less than 15% are ignored.
	const minEffect = 1.15

	// best is the column to group by, and suspect the one to warn of. Each has the largest design effect of its kind.
	var best, suspect groupStats
	for _, p := range profiles {
		if !p.isDiscrete() || p.distinct < minGroups || p.distinct == p.nonNull {
			continue
		}

		stats, err := c.measureGroups(ctx, &p)
		if err != nil {
			return "", err
		}

		factorIndex := slices.IndexFunc(c.factors, func(f codedColumn) bool { return f.column.Name == p.Name })
		// The column is searched if its values are levels of a factor (rather than binned), or the user asked for it.
		searched := (factorIndex >= 0 && c.factors[factorIndex].factor.Kind != space.Numeric) ||
			slices.Contains(requested, p.Name)
		balanced := stats.Smallest == stats.Largest

		switch {
		case stats.designEffect < minEffect || stats.Largest*10 > float64(p.nonNull):
		// The groups barely matter, or one group has over a tenth of the rows.
		case !searched && (p.looksLikeID() || (balanced && factorIndex < 0)):
			// The column is clearly an identifier: by its name, or because it is not a factor and all of its groups
			// have the same size.
			if stats.designEffect > best.designEffect {
				best = stats
			}
		case (p.looksLikeID() || balanced || factorIndex < 0) &&
			stats.Groups >= 100 && stats.designEffect > suspect.designEffect:
			// Given many groups, any one of these signs is enough for a warning.
			suspect = stats
		}
	}

	switch {
	case best.column != "":
		// The column stops being a factor. Its entry in LeftOut is replaced, and marked as redundant: it hides nothing.
		c.factors = slices.DeleteFunc(c.factors, func(f codedColumn) bool { return f.column.Name == best.column })
		c.LeftOut = append(slices.DeleteFunc(c.LeftOut, func(l LeftOut) bool { return l.Column == best.column }),
			LeftOut{Column: best.column, Reason: "the rows are grouped by it", Redundant: true})
		c.Notes = append(c.Notes,
			fmt.Sprintf("%s: %.0f values repeat in %d rows, and rows with the same value fail together, so they are grouped as by --group %s; --ignore %[4]s counts them as independent",
				best.column, best.Groups, c.table.Rows, humanize.ShellQuote(best.column)))
	case suspect.column != "":
		c.Notes = append(c.Notes,
			fmt.Sprintf("Warning: rows with the same %s fail together (%.0f values). If it identifies an example, findings may be chance: add --group %s",
				suspect.column, suspect.Groups, humanize.ShellQuote(suspect.column)))
	}
	return best.column, nil
}
