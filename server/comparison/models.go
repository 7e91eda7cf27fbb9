package comparison

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"hone/api"
	"hone/loop"
	"hone/spec"
)

// Source is the tables of a space, as of a sequence.
type Source struct {
	// Query runs SQL, as [api.Client.SQL] does.
	Query    func(ctx context.Context, query string, atLeast uint64) (api.Table, error)
	Space    *loop.Space
	Schema   string
	Sequence uint64
}

// Model is a model version.
type Model struct {
	Line, Version string
	// Campaign and Entry name the learn_from entry whose task and metric define a failure. Without a campaign, the
	// posted column correct does.
	Campaign string
	Entry    int
	Metric   string
	// Round is the campaign's round when the version's first outcome was posted.
	Round  int
	Sealed bool
}

func (m Model) String() string { return m.Line + "@" + m.Version }

// Newest returns the newest version with outcomes of a campaign's learn_from entry: a sealed one, if there is one.
func (s *Source) Newest(ctx context.Context, campaign string, entry int) (Model, error) {
	table, err := s.Query(ctx, fmt.Sprintf(`SELECT model_line, model_version, metric, (SELECT count(*) FROM main.rounds WHERE campaign = %[1]s AND decided_at <= began), sealed::INTEGER FROM (
	SELECT model_line, model_version, metric, sealed, sequence, min(first_post) AS began FROM main.campaign_models JOIN main.models USING (model_line, model_version)
	WHERE campaign = %[1]s AND entry = %[2]d GROUP BY ALL) ORDER BY sealed DESC, began DESC, sequence DESC LIMIT 1`, api.SQLText(campaign), entry), s.Sequence)
	if err != nil {
		return Model{}, err
	}
	if len(table.Rows) == 0 {
		return Model{}, noSealedModelError(campaign)
	}
	row := table.Rows[0]
	return Model{Line: fmt.Sprint(row[0]), Version: fmt.Sprint(row[1]), Campaign: campaign, Entry: entry, Metric: fmt.Sprint(row[2]), Round: int(number(row[3])), Sealed: number(row[4]) == 1}, nil
}

func noSealedModelError(campaign string) error {
	return &loop.Error{Field: "campaign", Problem: campaign + " has no sealed model version with outcomes",
		Remedy: "post outcomes for the model line in its learn_from, and seal the version: hone outcomes push, hone model seal"}
}

// Pair names two campaigns. Each is represented by the newest sealed version of its first learn_from line.
type Pair struct{ Campaign, Control string }

// Campaigns compares campaigns with their controls, one pair per training seed. If evalSet is "", it chooses the set.
func Campaigns(ctx context.Context, client *api.Client, pairs []Pair, evalSet string) (Result, error) {
	s := Source{Query: client.OwnSQL}
	for _, p := range pairs {
		for _, name := range []string{p.Campaign, p.Control} {
			campaign, err := client.Campaign(ctx, name)
			if err != nil {
				return Result{}, err
			}
			s.Sequence = max(s.Sequence, campaign.Sequence)
			if spaceName, _, _ := strings.Cut(campaign.Space, "@"); s.Space == nil {
				if err := s.open(ctx, client, spaceName); err != nil {
					return Result{}, err
				}
			} else if spaceName != s.Space.Name {
				return Result{}, &loop.Error{Field: "control", Problem: fmt.Sprintf("%s uses space %s, but %s uses %s", name, spaceName, pairs[0].Campaign, s.Space.Name), Remedy: "compare campaigns of one space"}
			}
		}
	}
	return s.Campaigns(ctx, pairs, evalSet)
}

func (s *Source) open(ctx context.Context, client *api.Client, name string) error {
	response, err := client.ShowSpace(ctx, name, 0)
	if err != nil {
		return err
	}
	space, err := spec.ParseSpace([]byte(response.Document))
	if err != nil {
		return fmt.Errorf("space %s: %w", name, err)
	}
	s.Space = &space
	s.Schema, err = api.Schema(ctx, s.Query, name, s.Sequence)
	return err
}

// Campaigns is like the function [Campaigns], for campaigns of the source's space.
func (s *Source) Campaigns(ctx context.Context, pairs []Pair, evalSet string) (Result, error) {
	r := Request{Source: *s, BySeed: true, EvalSet: evalSet}
	for _, p := range pairs {
		for side, name := range []string{p.Control, p.Campaign} {
			m, err := s.Newest(ctx, name, 0)
			if err != nil {
				return Result{}, err
			}
			if !m.Sealed {
				return Result{}, noSealedModelError(name)
			}
			r.Sides[side] = append(r.Sides[side], m)
		}
	}
	return r.Compare(ctx)
}

// number returns the value of a numeric cell, whose type depends on the transport.
func number(cell any) float64 {
	x, _ := strconv.ParseFloat(fmt.Sprint(cell), 64)
	return x
}
