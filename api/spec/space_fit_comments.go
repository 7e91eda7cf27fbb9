package spec

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/ranges"
	"hone/loop/roundnote"
	"hone/loop/space"
)

// This file writes the comments of a document that FitSpace returns: a header, and notes above each changed factor.
// The tilt that they mention is the reweighting of levels that a campaign has learned from its sample scores.

// fitPrefix starts each comment that FitSpace writes.
const fitPrefix = "# fitted: "

var (
	fitCommentLine = regexp.MustCompile(`(?m)^ *` + fitPrefix + `.*\n`)
	listItemStart  = regexp.MustCompile(`^( *)- +$`)
)

func fitComment(text string) string { return fitPrefix + humanize.Printable(text) }

// fitHeader returns the comments at the top of the document.
func fitHeader(s *loop.Space, r *loop.Round) []string {
	header := []string{
		fmt.Sprintf("Space %s@%d, with the tilt of round %d of campaign %s.",
			s.Name, r.SpaceVersion, r.Number, r.Campaign),
		"Factors without such a comment are unchanged. The new shares follow the sample scores,",
		"not measured frequencies: give the space another name if its target must stay.",
		"To use it, run hone space put FILE or replace a project's space.yaml, and start a new campaign.",
	}
	return lists.Map(append(header, roundnote.Protections(r.Notes, r.CodedNotes)...), fitComment)
}

// rangeNotes describes what the tilt says about a factor's range. rebinned says whether the fitted document has new
// bins for the factor.
func (x *fitting) rangeNotes(f *ranges.Factor, rebinned bool) (notes []string) {
	if low, high, narrowed := f.Range(); narrowed {
		formerLow, formerHigh := space.Extent(f.Factor)
		former := humanize.Edge(formerLow) + " to " + humanize.Edge(formerHigh)
		reason := fmt.Sprintf("the tilt puts %.0f%% of its values between %s and %s.",
			100*f.Tilted.Mass(low.Position, high.Position),
			humanize.Edge(low.Value), humanize.Edge(space.Inclusive(f.Factor, high.Value)))
		if rebinned {
			notes = append(notes, "was "+former+", but "+reason)
		} else {
			notes = append(notes, "keeps the bins that this document refers to, but "+reason)
		}
	}

	if advice := lists.Find(x.extensions, func(n *decide.NarrowRange) bool { return n.Factor == f.Name }); advice != nil {
		notes = append(notes, fmt.Sprintf("piles up at an end: use %s to %s, if the generator supports such values.",
			humanize.Edge(advice.Low), humanize.Edge(advice.High)))
	}
	return notes
}

// formerShares returns a clause that gives a factor's shares, or "" if they are conditional or too many.
func formerShares(f *loop.Factor) string {
	const maxListed = 12
	shares := targetShares(f.Levels)
	switch {
	case f.Given != nil:
		return ""
	case slices.Min(shares) == slices.Max(shares):
		return "; they were equal"
	case len(shares) > maxListed:
		return ""
	}
	return "; they were " + shareList(roundedShares(shares))
}

// withoutFitComments removes the comments of an earlier fit, which a new one outdates. It changes nothing if such a
// line turns out to be part of a value.
func withoutFitComments(doc []byte) []byte {
	if stripped := fitCommentLine.ReplaceAll(doc, nil); sameSpace(doc, stripped) {
		return stripped
	}
	return doc
}

// lostComments returns the comments that an edit has removed together with the entries that held them.
func lostComments(before, after []byte) (lost []string) {
	kept := map[string]int{}
	for _, comment := range commentsOf(after) {
		kept[comment]++
	}

	for _, comment := range commentsOf(before) {
		kept[comment]--
		if kept[comment] < 0 {
			lost = append(lost, comment)
		}
	}
	return lost
}

func commentsOf(doc []byte) (comments []string) {
	for _, t := range lexer.Tokenize(string(doc)) {
		if t.Type == token.CommentType {
			comments = append(comments, strings.TrimSpace("#"+t.Value))
		}
	}
	return comments
}

// withComments adds a header, and puts each factor's comments above it. They follow the header instead if the factor
// does not start an item of a block-style list.
func withComments(doc []byte, header []string, byFactor [][]string) ([]byte, error) {
	e, err := newEditor(doc)
	if err != nil {
		return nil, err
	}
	lines := func(indent string, comments []string) string {
		return strings.Join(lists.Map(comments, func(c string) string { return indent + c + e.newline() }), "")
	}

	var changes []textEdit
	for i, factor := range items(e.root, "factors") {
		// The text before the factor on its line must be an indented dash. match[1] is the indentation.
		start := e.lines[factor.line-1]
		if match := listItemStart.FindSubmatch(doc[start:e.offset(factor)]); match != nil {
			changes = append(changes, textEdit{from: start, to: start, text: lines(string(match[1]), byFactor[i])})
		} else {
			header = append(header, byFactor[i]...)
		}
	}

	commented := append([]byte(lines("", header)), applyEdits(doc, changes)...)
	if !sameSpace(doc, commented) {
		return nil, invalid.Errorf("space", "the document's size or layout does not allow comments").
			WithRemedy("edit it by hand, following hone round explain")
	}
	return commented, nil
}

// sameSpace reports whether two documents are valid, and define the same space.
func sameSpace(a, b []byte) bool {
	first, errA := ParseSpace(a)
	second, errB := ParseSpace(b)
	return errA == nil && errB == nil && reflect.DeepEqual(first, second)
}
