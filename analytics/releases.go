package analytics

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	duckdb "github.com/duckdb/duckdb-go/v2"

	"hone/internal/lists"
	"hone/internal/sqlfile"
	"hone/loop"
	"hone/loop/evidence"
	"hone/loop/release"
	loopsample "hone/loop/sample"
	"hone/loop/space"
)

// This file reads samples and outcomes by the version of their generator, which is NAME@VERSION (C54).

// maxReleaseOutcomes bounds the groups of outcomes by which one entry compares two versions.
const maxReleaseOutcomes = 20_000

// GeneratorVersions returns the versions of which a campaign has committed samples, earliest first.
func (v *View) GeneratorVersions(ctx context.Context, c *loop.Campaign, atLeast uint64) (versions []string, err error) {
	_, err = v.readSpace(ctx, c.Space, atLeast, func(ctx context.Context, conn *sql.Conn, _ *layout) error {
		versions, err = sqlfile.Scan[string](conn.QueryContext(ctx, queries.Text("generator_versions"), c.Name))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the generator versions of %s: %w", c.Name, err)
	}
	return versions, nil
}

// SamplesOfGenerator returns up to limit samples that a version has made for some campaigns, up to the sequence through.
func (v *View) SamplesOfGenerator(
	ctx context.Context, generator string, campaigns []string, through uint64, limit int, atLeast uint64,
) (samples []loop.KeptSample, err error) {
	err = v.readEachSpace(ctx, atLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		return appendKept(ctx, conn, &samples, queries.Text("samples_of_generator", l.keptQuery()),
			generator, campaigns, min(through, atLeast), loopsample.MaxAttempt, limit-len(samples))
	})
	if err != nil {
		return nil, fmt.Errorf("find the samples of %s: %w", generator, err)
	}
	return samples, nil
}

// ReleaseOutcomes returns, for each entry of a query, its models' outcomes on the samples of a release's two versions.
// These include the campaign's fixed evaluation set.
func (v *View) ReleaseOutcomes(ctx context.Context, q loop.EvidenceQuery, of *space.Release) (all [][]*release.Outcomes, err error) {
	_, err = v.readSpace(ctx, q.Space, q.AtLeast, func(ctx context.Context, conn *sql.Conn, l *layout) error {
		r := evidenceReader{conn: conn, layout: l, space: cmp.Or(l.versions[q.SpaceVersion], l.current)}
		for i := range q.Learn {
			entry, err := r.newEntry(&q.Learn[i])
			if err != nil {
				return err
			}
			for _, m := range q.Models {
				m.EvalSet = ""
				if int(m.From) == i {
					entry.models = lists.AppendUnique(entry.models, m)
				}
			}
			if len(entry.models) == 0 {
				continue
			}

			outcomes, err := r.readReleaseOutcomes(ctx, &entry, q.Campaign, of)
			if err != nil {
				return err
			}
			all = append(all, outcomes)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the outcomes on %s: %w", of.Generator, err)
	}
	return all, nil
}

func (r *evidenceReader) readReleaseOutcomes(
	ctx context.Context, entry *evidenceEntry, campaign string, of *space.Release,
) ([]*release.Outcomes, error) {
	if err := entry.findMetricRange(ctx, r); err != nil {
		return nil, err
	}

	var enumCodes []string
	var codes [][]loop.Code // by factor and ENUM index; the last stands for NULL
	for f := range r.space.Factors {
		codes = append(codes, append(r.layout.codes(r.space, f), space.Unknown))
		enumCodes = append(enumCodes, fmt.Sprintf("coalesce(%s::INTEGER, %d)", r.enumCodeSQL(f), len(codes[f])-1))
	}

	outcomes, args := entry.gradedQuery(r, queries.Text("release_columns", sqlList(enumCodes))+", "+
		queries.Text("evidence_columns", indexMapSQL(evidenceOrigins), evidence.MicroUnits))
	campaigns := literals([]string{campaign, loop.FixedCampaign(campaign)})
	probe := slices.Index(evidenceSources, space.SourceProbe)
	query := queries.Text("release_outcomes",
		outcomes, r.layout.schema, campaigns, of.Generator, of.Previous, probe, maxReleaseOutcomes)

	type outcomesRow struct {
		release.Outcomes
		EnumCodes duckdb.Composite[[]int]
	}
	rows, err := sqlfile.Scan[outcomesRow](r.conn.QueryContext(ctx, query, args...))
	return lists.Map(rows, func(row outcomesRow) *release.Outcomes {
		for f, index := range row.EnumCodes.Get() {
			row.Codes = append(row.Codes, codes[f][index])
		}
		return &row.Outcomes
	}), err
}

func (r *evidenceReader) enumCodeSQL(factor int) string {
	return "enum_code(" + r.layout.levelSQL(&r.space.Factors[factor]) + ")"
}

// withoutFaultsSQL returns the conditions that exclude the outcomes on faulty samples. Each begins with AND.
func (r *evidenceReader) withoutFaultsSQL(q *loop.EvidenceQuery) string {
	var conditions strings.Builder
	for _, of := range q.Releases {
		for _, fault := range of.Faults() {
			inSlice := []string{"true"}
			for _, p := range fault.SliceIn(r.space) {
				codes := r.layout.codes(r.space, p.Factor)
				indices := lists.Filter(lists.Indices(len(codes)), func(i int) bool { return p.Holds(codes[i]) })
				list := sqlList(lists.Map(indices, strconv.Itoa))
				inSlice = append(inSlice, r.enumCodeSQL(p.Factor)+" IN ("+list+")")
			}
			conditions.WriteString(" AND " +
				queries.Text("is_not_faulty", r.layout.schema, q.Campaign, of.Generator, strings.Join(inSlice, " AND ")))
		}
	}
	return conditions.String()
}
