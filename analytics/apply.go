package analytics

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"hone/api"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	spaces "hone/loop/space"
)

// This file applies changes of the catalogue to a store's tables. store.apply opens one transaction for a run of
// changes, and batch.applyChange dispatches on the kind of each. A change adds a space's version, a round, a part or
// assets; or it voids rows, replaces parts by a merged part, or deletes data. doc.go defines these terms.

// ErrBehind is returned by a Catalogue that no longer retains the requested changes. The view then rebuilds itself
// from the first change.
var ErrBehind = errors.New("behind the retained catalogue")

// apply applies consecutive changes and stores the last one's sequence, in one transaction (C20).
func (s *store) apply(ctx context.Context, parts Parts, scope *Scope, changes []loop.Change) error {
	s.writing.Lock()
	defer s.writing.Unlock()

	// Work on copies of the store's state, so that a failed transaction leaves it unchanged.
	spaces := maps.Clone(s.spaces)
	sequence := s.sequence
	completeAt := s.completeAt
	voidedVectors := s.voidedVectors
	if err := s.setVacuum(ctx, rowsIn(changes) >= rowGroup); err != nil {
		return fmt.Errorf("apply: %w", err)
	}

	err := s.transact(ctx, func(conn *sql.Conn) error {
		b := batch{conn: conn, parts: parts, scope: scope, spaces: spaces}
		defer b.release()

		for i := range changes {
			// A gap means that the catalogue no longer retains some changes. The file is then incomplete until it has
			// applied the changes that replace them, up to the sequence Whole.
			if changes[i].Sequence != sequence+1 {
				completeAt = max(completeAt, changes[i].Whole)
			}

			b.completeAt = completeAt
			if err := b.applyChange(ctx, &changes[i]); err != nil {
				return fmt.Errorf("change %d: %w", changes[i].Sequence, err)
			}
			sequence = changes[i].Sequence
		}

		if err := b.flush(ctx); err != nil {
			return err
		}
		voidedVectors += b.voidedVectors

		// Purged is the catalogue's last purge when the changes were read, and not a property of the first change.
		return b.exec(ctx, `UPDATE _view SET sequence = ?, whole = ?, purged = ?, tainted = ?, voided = ?`,
			sequence, completeAt, changes[0].Purged, s.tainted.Load(), voidedVectors)
	})
	if err != nil {
		return fmt.Errorf("apply: %w", err)
	}

	s.sequence = sequence
	s.completeAt = completeAt
	s.purged = changes[0].Purged
	s.voidedVectors = voidedVectors

	// Readers use the map of layouts without a lock of its own. follower.apply excludes them, by follower.mu, only
	// while a space changes, so the map must not be replaced at any other time.
	if !maps.Equal(spaces, s.spaces) {
		s.spaces = spaces
	}
	return nil
}

// batch is the state of one transaction that applies changes.
type batch struct {
	conn   *sql.Conn
	parts  Parts
	scope  *Scope // selects the spaces that the file has; nil for all
	spaces map[string]*layout
	// completeAt is the sequence from which the file is complete, with no missing and no extra rows.
	completeAt uint64
	// pending are the parts whose rows are not inserted yet. releases has one function per part, which releases its
	// file.
	pending  []pendingPart
	releases []func()
	// voids are not applied yet either, and voidRows counts their rows.
	voids    []*loop.Void
	voidRows int
	// voidedVectors counts the vectors that the applied voids have touched.
	voidedVectors int64
}

// release releases the files of the fetched parts.
func (b *batch) release() {
	for _, done := range b.releases {
		done()
	}
	b.releases = nil
}

func (b *batch) exec(ctx context.Context, statement string, args ...any) error {
	_, err := b.conn.ExecContext(ctx, statement, args...)
	return err
}

// applyChange applies one change, unless it is outside the file's scope. Parts and voids stay pending until flush.
func (b *batch) applyChange(ctx context.Context, c *loop.Change) error {
	switch {
	case b.skips(c):
		return nil
	case c.Part != nil:
		return b.addPart(ctx, c, c.Part, c.Sequence)
	case c.Void != nil:
		return b.addVoid(ctx, c.Void)
	case c.Replace != nil:
		return b.applyReplace(ctx, c)
	}

	// Any other change may read or delete rows.
	if err := b.flush(ctx); err != nil {
		return err
	}

	switch {
	case c.Space != nil:
		return b.applySpace(ctx, c)
	case c.Round != nil:
		return b.applyRound(ctx, c)
	case c.Assets != nil:
		return b.applyAssets(ctx, c)
	case c.Trial != nil:
		return b.applyTrial(ctx, c.Trial)
	case c.Withdrawn != nil:
		return b.applyWithdrawn(ctx, c)
	case c.Deleted != nil:
		return b.applyDeletion(ctx, c.Deleted)
	default:
		return errors.New("unknown kind of change")
	}
}

// flush inserts the pending parts, and then applies the pending voids, which may refer to them.
func (b *batch) flush(ctx context.Context) error {
	if err := b.insertPending(ctx); err != nil {
		return err
	}
	return b.applyVoids(ctx)
}

func (b *batch) layout(space string) (*layout, error) {
	l := b.spaces[space]
	if l == nil {
		return nil, fmt.Errorf("space %q has not been added", space)
	}
	return l, nil
}

// applySpace adds a version of a space, and migrates the space's tables to it.
func (b *batch) applySpace(ctx context.Context, c *loop.Change) error {
	document, err := json.Marshal(c.Space)
	if err != nil {
		return err
	}

	name := c.Space.Name
	old := b.spaces[name]
	if old == nil {
		old = &layout{space: name, schema: schemaName(name, b.spaces)}
		if err := b.exec(ctx, "CREATE SCHEMA "+ident(old.schema)); err != nil {
			return err
		}
	}

	next := old.withVersion(c.Space)
	if err := execAll(ctx, b.conn, migrationSQL(old, next)); err != nil {
		return fmt.Errorf("space %q: %w", name, err)
	}

	b.spaces[name] = next
	if err := b.backfillVersion(ctx, old, next); err != nil {
		return fmt.Errorf("space %q: %w", name, err)
	}
	if err := b.insertSpaceAssets(ctx, c.Space); err != nil {
		return fmt.Errorf("space %q: %w", name, err)
	}
	if err := b.insertTargets(ctx, c.Space); err != nil {
		return fmt.Errorf("space %q: %w", name, err)
	}
	return b.exec(ctx, `INSERT INTO spaces VALUES (?, ?, ?, ?, ?)`,
		name, c.Space.Version, next.schema, string(document), c.Sequence)
}

// migrationSQL returns the statements that create the tables of the next layout and copy the rows of the old layout
// into them. For a new space, the old layout has no versions and no tables.
func migrationSQL(old, next *layout) (statements []string) {
	isNewSpace := len(old.versions) == 0

	// If the space has tables already, keep them when their columns are unchanged. Otherwise drop the macro and the
	// views that read them; they are created again at the end.
	if !isNewSpace {
		if old.sameShape(next) && old.observationsDDL() == next.observationsDDL() { // the latter has the bins
			if old.gapsDDL() == next.gapsDDL() {
				return nil
			}

			// Only the risk weights changed, which the view gaps contains.
			return []string{"DROP VIEW " + old.table(gapsView.name), next.gapsDDL()}
		}

		statements = append(statements, "DROP MACRO TABLE "+old.table("lineage_of"))

		// These must be all the views that viewsDDL creates.
		views := []string{
			"epochs", "class_metrics", "gaps", "drift", "_uses", "_things", "_periods", "_observations", "observed",
			"lineage", "sample_assets", "judged", "examined", "current_outcomes",
		}
		for _, view := range views {
			statements = append(statements, "DROP VIEW "+old.table(view))
		}
	}

	// Create each table. An existing one is copied into _next, which then takes its name.
	for _, kind := range partKinds {
		table := string(kind)
		if isNewSpace {
			statements = append(statements, next.createSQL(kind, table))
			continue
		}

		statements = append(statements,
			next.createSQL(kind, "_next"),
			old.migrateSQL(kind, next, "_next"),
			"DROP TABLE "+old.table(table),
			"ALTER TABLE "+next.table("_next")+" RENAME TO "+ident(table))
	}

	return append(statements, next.viewsDDL()...)
}

// roundTables have rows for each round of a campaign.
var roundTables = []string{"rounds", "components", "requested", "tilts", "evidence_models"}

// applyRound stores a round in the roundTables, replacing any earlier rows of the same round.
func (b *batch) applyRound(ctx context.Context, c *loop.Change) error {
	round := &c.Round.Round
	l, err := b.layout(c.Round.Space)
	if err != nil {
		return err
	}

	space := l.versions[round.SpaceVersion]
	if space == nil {
		return fmt.Errorf("round %d of %q: version %d of space %q has not been added",
			round.Number, round.Campaign, round.SpaceVersion, l.space)
	}

	for _, table := range roundTables {
		if err := b.exec(ctx,
			"DELETE FROM "+table+" WHERE campaign = ? AND round = ?", round.Campaign, round.Number); err != nil {
			return err
		}
	}

	// The digest of the evidence is NULL for a round without any.
	var evidence any
	if !round.Evidence.IsZero() {
		evidence = round.Evidence.String()
	}
	settings, err := json.Marshal(c.Round.Settings)
	if err != nil {
		return err
	}

	rules, err := settingsRules(c.Round.SettingsFor, space)
	if err != nil {
		return err
	}

	// The failure rate is NULL if the round had no evidence, if it follows the policy's objective (Focus), or if its
	// strategy does not learn from evidence.
	var failureRate any = round.FailureRate
	ignoresEvidence := !decide.UsesEvidence(round.Strategy)
	followsObjective := round.Focus != nil && round.FailureRate == 0
	if round.EvidenceRows == 0 || followsObjective || ignoresEvidence {
		failureRate = nil
	}

	err = b.exec(ctx, queries.Text("insert_round", settingsRulesType),
		round.Campaign, round.Number, c.Round.Space, round.SpaceVersion,
		c.Round.Policy, round.PolicyVersion, round.Strategy, string(settings), string(rules),
		evidence, c.Round.EvidenceKey, c.Round.Sequence, round.EvidenceRows,
		strconv.FormatUint(round.Seed, 10), round.Step, round.KL, failureRate, c.At)
	if err != nil {
		return err
	}
	if err := b.insertComponents(ctx, round, space); err != nil {
		return fmt.Errorf("components: %w", err)
	}
	if err := b.insertRequested(ctx, round, space); err != nil {
		return fmt.Errorf("requested samples of round %d of %q: %w", round.Number, round.Campaign, err)
	}

	if err := b.insertTilts(ctx, round, space); err != nil {
		return fmt.Errorf("the tilt of round %d of %q: %w", round.Number, round.Campaign, err)
	}
	if err := b.storeLearnFrom(ctx, round.Campaign, space, c.Learn); err != nil {
		return fmt.Errorf("learn_from of campaign %q: %w", round.Campaign, err)
	}

	for _, m := range c.Round.Models {
		if err := b.exec(ctx, `INSERT INTO evidence_models VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
			round.Campaign, round.Number, m.ModelLine, m.Version, m.Age, m.EvalSet, m.Task, m.Metric); err != nil {
			return err
		}
	}
	return nil
}

// insertTilts stores how the tilt of a round moves the share of each level.
func (b *batch) insertTilts(ctx context.Context, r *loop.Round, space *loop.Space) error {
	if r.Tilt == nil {
		return nil
	}

	var factors, levels, strata []string
	var from, to []float64
	for _, l := range r.Tilt.Levels(space, r.Base) {
		f := &space.Factors[l.Factor]
		stratum := loop.Slice(nil)
		if l.Stratum >= 0 {
			stratum = loop.Slice{{Factor: *r.Tilt.By, Level: l.Stratum}}
		}
		factors = append(factors, f.Name)
		levels = append(levels, f.Levels[l.Level].Name)
		strata = append(strata, space.Describe(stratum))
		from = append(from, l.From)
		to = append(to, l.To)
	}

	return b.exec(ctx, queries.Text("insert_tilts"),
		r.Campaign, r.Number, r.Tilt.Models, strata, factors, levels, from, to)
}

// componentRow is a row of the table components. A component is one part of a round's mixture, with a quota of samples.
// The columns from rows to sentence give the reason why its slice is boosted. They are NULL for a component without a
// reason, such as the base, which draws from the whole space.
type componentRow struct {
	Split     string   `json:"split"`
	Component int      `json:"component"`
	Slice     string   `json:"slice"`
	Share     float64  `json:"share"`
	Quota     uint64   `json:"quota"`
	Source    string   `json:"source"`
	Rows      *int64   `json:"rows"`
	Failures  *int64   `json:"failures"`
	Rate      *float64 `json:"rate"`
	Lift      *float64 `json:"lift"`
	Q         *float64 `json:"q"`
	Sentence  *string  `json:"sentence"`
	// Factors, Fixed and Levels describe the component's slice, in the order of the space: the factors, their
	// conditions as text, and their allowed levels.
	Factors []string   `json:"factors"`
	Fixed   []string   `json:"fixed"`
	Levels  [][]string `json:"levels"`
	Block   int        `json:"block"`
	// Signal and WeakClass are NULL if they are empty.
	Signal    string `json:"signal,omitempty"`
	WeakClass string `json:"weak_class,omitempty"`
	// PolicyVersion and Strategy are the canary's for a component of its arm.
	PolicyVersion int    `json:"policy_version"`
	Strategy      string `json:"strategy"`
}

// insertComponents inserts all components of a round in one statement. A campaign that lists its scenarios has
// thousands, and each statement would cost the transaction several hundred kilobytes.
func (b *batch) insertComponents(ctx context.Context, r *loop.Round, space *loop.Space) error {
	rows := make([]componentRow, len(r.Components))
	for i, c := range r.Components {
		fixed := c.Fixed()
		rows[i] = componentRow{
			Split:     c.Domain.String(),
			Component: c.Number,
			Slice:     spaces.DescribeComponent(space, &c),
			Share:     float64(c.Share) / (1 << 32), // from 32-bit fixed point
			Quota:     c.Quota,
			Source:    string(c.Source),
			Factors:   make([]string, len(fixed)),
			Fixed:     make([]string, len(fixed)),
			Levels:    make([][]string, len(fixed)),
			Block:     spaces.BlockOf(r, &c),
			Signal:    decide.SignalOf(r, &c),
		}
		rows[i].PolicyVersion, rows[i].Strategy = api.DecidedBy(r, &c)
		if c.Replay {
			rows[i].Slice = api.ReplayName
		}

		for k, predicate := range fixed {
			factor := &space.Factors[predicate.Factor]
			rows[i].Fixed[k] = factor.Spell(predicate)
			rows[i].Factors[k] = factor.Name
			// A predicate allows one level, or a range of adjacent ones.
			for _, level := range factor.Levels[predicate.Level : predicate.Last()+1] {
				rows[i].Levels[k] = append(rows[i].Levels[k], level.Name)
			}
		}

		if reason := c.Reason; reason != nil {
			figures := api.FiguresOf(reason)
			rows[i].Rows = figures.Rows
			rows[i].Failures = figures.Failures
			rows[i].Rate = figures.Rate
			rows[i].Lift = figures.Lift
			rows[i].Q = figures.Q
			rows[i].Sentence = &reason.Sentence
			rows[i].WeakClass = reason.Class
		}
	}

	text, err := json.Marshal(rows)
	if err != nil {
		return err
	}
	return b.exec(ctx, queries.Text("insert_components"), r.Campaign, r.Number, string(text))
}

// deleteParts deletes a table's parts whose rows were first added in a range of sequences.
const deleteParts = "DELETE FROM parts WHERE kind = ? AND space = ? AND _first BETWEEN ? AND ?"

// applyReplace substitutes the rows of a merged (compacted) part for the rows of the parts that it replaces.
func (b *batch) applyReplace(ctx context.Context, c *loop.Change) error {
	r := c.Replace
	l, err := b.layout(r.Part.Space)
	if err != nil {
		return err
	}
	if partTables[r.Part.Kind] == nil {
		return fmt.Errorf("unknown kind of part %q", r.Part.Kind)
	}

	// A file that is being built usually has none of the replaced parts. The merged part is then added like any other.
	wasComplete := c.Sequence > b.completeAt // before c: the change at completeAt is itself needed to complete the file
	if !wasComplete {
		hasReplaced, err := b.hasReplacedParts(ctx, r)
		if err != nil {
			return err
		}
		if !hasReplaced {
			return b.addPart(ctx, c, &r.Part, r.First)
		}
	}

	if err := b.flush(ctx); err != nil {
		return err
	}
	if err := b.exec(ctx, deleteParts, string(r.Part.Kind), r.Part.Space, r.First, r.Last); err != nil {
		return err
	}

	// A complete file has exactly the rows of the replaced parts, so only their references change.
	if wasComplete {
		return b.renumber(ctx, l.table(string(r.Part.Kind)), c)
	}

	// The file may have some or all of the rows, so delete them by the sequence that first added them. For
	// example, a file that was at 5 when the parts 4 to 9 were merged has the rows of parts 4 and 5 only.
	if err := b.removeAdded(ctx, l, r.Part.Kind, r.First, r.Last); err != nil {
		return err
	}
	return b.addPart(ctx, c, &r.Part, r.First)
}

// hasReplacedParts reports whether any part that a merged one replaces is pending or in the file.
func (b *batch) hasReplacedParts(ctx context.Context, r *loop.Replace) (found bool, err error) {
	for _, p := range b.pending {
		isSameTable := p.part.Kind == r.Part.Kind && p.part.Space == r.Part.Space
		if isSameTable && r.First <= p.firstSequence && p.firstSequence <= r.Last {
			return true, nil
		}
	}

	query := queries.Text("has_parts", string(r.Part.Kind), r.Part.Space, r.First, r.Last)
	err = b.conn.QueryRowContext(ctx, query).Scan(&found)
	return found, err
}

// renumber points existing rows to their positions in a merged part. All rows are present, and reinserting them would
// take as long as the original inserts.
func (b *batch) renumber(ctx context.Context, table string, c *loop.Change) error {
	r := c.Replace
	result, err := b.conn.ExecContext(ctx, queries.Text("renumber", table, c.Sequence, r.First, r.Last))
	if err != nil {
		return err
	}
	if n, err := result.RowsAffected(); err != nil || n != r.Part.Object.Rows {
		return fmt.Errorf("part %s: it has %d rows, but the parts that it replaces have %d: %w",
			r.Part.Object.Key, r.Part.Object.Rows, n, errors.Join(errPart, err))
	}
	return b.exec(ctx, "INSERT INTO parts VALUES "+partsTableValues(c, &r.Part, r.First))
}

// The signs for batch.tally.
const addRows, subtractRows = 1, -1

// applyDeletion removes the rows that a deletion has taken out of the catalogue, if they are present (C35).
func (b *batch) applyDeletion(ctx context.Context, d *loop.Deleted) (err error) {
	// exec does nothing after the first error.
	exec := func(statement string, args ...any) {
		if err == nil {
			err = b.exec(ctx, statement, args...)
		}
	}

	// The fields of a deletion are independent. It may remove a campaign's rounds, a range of one table's parts, and
	// the evaluations that have no outcomes left.
	if d.Campaign != "" {
		for _, table := range append([]string{"learned_from", trialsTable.name, withdrawnSamplesTable.name}, roundTables...) {
			exec("DELETE FROM "+table+" WHERE campaign = ?", d.Campaign)
		}
	}

	for _, l := range lists.SortedValues(b.spaces) {
		if d.Space == l.space && err == nil {
			err = b.removeAdded(ctx, l, d.Kind, d.First, d.Last)
			exec(deleteParts, string(d.Kind), d.Space, d.First, d.Last)
		}
		if d.Outcomes {
			exec(queries.Text("delete_unused_evaluations", l.schema), l.space)
		}
	}
	return err
}
