package analytics

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"hone/loop"
)

// Bringing a copy up to date costs as much as ten small queries. A busy server's changes are mostly posts, and a post
// changes only its space's schema and a few shared tables. So a query that names neither can use an older copy: its
// result is the same.

// recentChanges has the sequences of the last changes that a follower has read.
type recentChanges struct {
	mu sync.Mutex
	// posts has the last change to posted rows, by space in lower case. other is the last change of any other kind.
	posts map[string]uint64
	other uint64
}

func (r *recentChanges) note(c *loop.Change) {
	part := c.Part
	if c.Replace != nil {
		part = &c.Replace.Part
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if part == nil || part.Kind == loop.SampleParts || part.Kind == loop.VerdictParts {
		r.other = max(r.other, c.Sequence)
		return
	}
	if r.posts == nil {
		r.posts = map[string]uint64{}
	}
	space := strings.ToLower(part.Space)
	r.posts[space] = max(r.posts[space], c.Sequence)
}

// lastReadBy returns the sequence of the last change that may affect a statement's result.
func (r *recentChanges) lastReadBy(s *statement) uint64 {
	text := strings.ToLower(s.text)
	readsAll := s.mayReadAllPosts()

	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.other
	for space, sequence := range r.posts {
		if readsAll || strings.Contains(text, space) { // a schema's name begins with that of its space
			last = max(last, sequence)
		}
	}
	return cmp.Or(last, 1) // 0 would mean that it is unknown
}

// tablesOfAllPosts begin the names of the tables that any post changes, and of the functions that can read a table
// without naming it.
var tablesOfAllPosts = []string{
	"parts", "evaluated_on", "campaign_models", campaignTrialsView, "model_history", "_epoch_means", "_repeats", "_view",
	"query", "json_execute", "duckdb_", "pragma", "information_schema", "pg_", "sqlite_",
}

func (s *statement) mayReadAllPosts() bool {
	tokens := tokenize(s.text)
	for i := range tokens {
		word := strings.Trim(tokens.at(i), `"'`)
		isSchema := word == "parts" && tokens.at(i+1) == "."
		if !isSchema && slices.ContainsFunc(tablesOfAllPosts, func(name string) bool { return strings.HasPrefix(word, name) }) {
			return true
		}
	}
	return false
}
