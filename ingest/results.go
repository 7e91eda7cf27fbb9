package ingest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/correction"
)

// This file commits outcomes whose examples may already have results (C22).

// Results looks up what is stored for the model version of a post.
type Results interface {
	// SealOf returns the sequence of the version's seal, or 0.
	SealOf(post *loop.PostRows) uint64
	// Matches compares each row with the current result of its example.
	Matches(ctx context.Context, space *loop.Space, post *loop.PostRows) ([]correction.Match, error)
}

// commitOutcomes commits a post of outcomes. If its key makes it a duplicate, although other results have superseded it
// since, it is either stored again or gets a warning.
func (s *submission) commitOutcomes(ctx context.Context, post loop.PostRows) (api.Posted, error) {
	posted, err := s.commitToVersion(ctx, post)
	if err != nil || posted.DuplicateOf == 0 || posted.Sealed {
		return posted, err
	}

	// A client's own key counts once, and so does a post whose rows a job may yet count for the seal.
	seal := s.Results.SealOf(&post)
	isWatched := seal != 0 || correction.AreDated(post.Rows)
	if !isWatched || !strings.HasPrefix(post.Post.Key, reservedKeyPrefix) {
		posted.Warning = s.supersededWarning(ctx, &post)
		return posted, nil
	}

	matches, err := s.Results.Matches(ctx, s.space, &post)
	if err != nil || !slices.ContainsFunc(matches, correction.Match.Changes) {
		return posted, err
	}
	post.Post.Key = reservedKeyPrefix + "post:" + rand.Text()
	s.randomKey = true
	return s.commitToVersion(ctx, post)
}

// supersededWarning returns the warning for a duplicate, or "". A retry succeeds even while the view is unavailable.
func (s *submission) supersededWarning(ctx context.Context, post *loop.PostRows) string {
	ctx, cancel := context.WithTimeout(ctx, time.Second+time.Duration(len(post.Rows))*timeoutPerRow)
	defer cancel()

	matches, err := s.Results.Matches(ctx, s.space, post)
	superseded := lists.Count(matches, func(m correction.Match) bool { return m.Differs })
	if err != nil || superseded == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d rows were superseded by later results, and are not stored again. "+
		"To restore them, post them under another key or run.", superseded, len(post.Rows))
}

// commitToVersion commits outcomes to a version that may be sealed, even while they wait.
func (s *submission) commitToVersion(ctx context.Context, post loop.PostRows) (api.Posted, error) {
	seal := s.Results.SealOf(&post)
	if seal == 0 {
		posted, err := s.commit(ctx, post)
		seal = s.Results.SealOf(&post)
		if seal == 0 || !errors.Is(err, loop.ErrConflict) {
			return posted, err
		}
	}

	matches, err := s.Results.Matches(ctx, s.space, &post)
	if err != nil {
		return api.Posted{}, err
	}
	plan := correction.NewPlan(&post, matches, seal)
	if len(plan.Late.Rows)+len(plan.Corrections.Rows) > 0 {
		return s.commitPlan(ctx, &plan, len(post.Rows))
	}

	// All rows equal their sealed outcomes. The log still checks the key, and that this node leads.
	posted, err := s.commit(ctx, post)
	if errors.Is(err, loop.ErrConflict) {
		return api.Posted{DuplicateOf: seal, Sealed: true}, nil
	}
	return posted, err
}

// commitPlan commits the late results of a post with that many rows, and then its corrections. So a post whose new
// examples are rejected corrects nothing. If it fails between the two, a retry completes it.
func (s *submission) commitPlan(ctx context.Context, plan *correction.Plan, rows int) (posted api.Posted, err error) {
	if len(plan.Late.Rows) > 0 {
		posted, err = s.commit(ctx, plan.Late)
		if err != nil {
			return posted, err
		}
		plan.Corrections.Post.Key = reservedKeyPrefix + "corrections:" + plan.Late.Post.Key
	}

	if len(plan.Corrections.Rows) > 0 {
		posted, err = s.commit(ctx, plan.Corrections)
		posted.Late = true // so that the client does not try to seal
	}
	if err != nil || posted.DuplicateOf != 0 {
		return posted, err
	}

	if plan.IsRepeat {
		return api.Posted{Sequence: posted.Sequence, DuplicateOf: plan.Corrections.AfterSeal, Sealed: true}, nil
	}

	posted.Accepted = int64(rows)
	posted.Corrected = plan.Changed
	if plan.Changed > 0 {
		post := &plan.Corrections.Post
		posted.Warning = fmt.Sprintf("%d of %d rows differ from the stored results, and correct them for alerts, "+
			"history and comparisons. %s@%s was already sealed, so rounds and verdicts do not change. "+
			"A retrained model needs another version.", plan.Changed, rows, post.ModelLine, post.Version)
	}
	if plan.Reduced > 0 {
		posted.Warning = strings.TrimSpace(fmt.Sprintf("%s\n%d of the examples had further objects. "+
			"A new result replaces all objects of its example, so post each that should count.", posted.Warning, plan.Reduced))
	}
	return posted, nil
}
