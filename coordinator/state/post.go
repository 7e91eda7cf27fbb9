package state

import (
	"strconv"

	"hone/loop"
)

// appendPart adds a part of outcomes, observations or scores. Posts are checked in order, and by idempotency key first,
// so that a retry is recognised even after its model version was sealed.
func (s *State) appendPart(c *Append) Event {
	if r := s.checkAppend(c); r != nil {
		return *r
	}
	space := c.Posts[0].Post.Space
	answers := make([]PostAnswer, len(c.Posts))
	sequence := s.Sequence() + 1 // of the part's change, if one is added
	fresh := false
	var void []uint32
	for i := range c.Posts {
		p := &c.Posts[i]
		answer := s.judgePost(p)
		if answer.Refused == nil && answer.DuplicateOf == 0 {
			s.accept()
			fresh = true
			answer.Accepted, answer.Sequence = uint64(p.Rows), sequence
			use := keyUse{key: keyOf(&p.Post), sequence: sequence}
			copy(use.body[:], p.Post.Body[:])
			if p.Claim != nil {
				s.assignOwner(p.Claim)
			}
			s.keys.remember(use)
			if !c.Observed {
				*s.ownVersion(p.Post.ModelLine, p.Post.Version).count(c.Scored) += uint64(p.Rows)
			}
		} else {
			void = appendRows(void, p.FirstRow, p.Rows)
		}
		answers[i] = answer
	}
	if fresh {
		kind := modelParts(c.Scored)
		if c.Observed {
			kind = loop.ObservationParts
		}
		s.add(loop.Change{Part: newPart(kind, space, c.Part, void)})
	}
	return Appended{Posts: answers}
}

// modelParts returns the part kind for scores or for outcomes.
func modelParts(scores bool) loop.PartKind {
	if scores {
		return loop.ScoreParts
	}
	return loop.OutcomeParts
}

// count returns the version's counter for scores or for outcomes.
func (v *ModelVersion) count(scores bool) *uint64 {
	if scores {
		return &v.Scores
	}
	return &v.Rows
}

func (s *State) judgePost(posted *Posted) PostAnswer {
	p := &posted.Post
	if use, ok := s.keys.find(keyOf(p)); ok {
		if use.body != [keyBytes]byte(p.Body[:keyBytes]) {
			return PostAnswer{Refused: refused(Invalid, "Idempotency-Key",
				"the key %q was used for another body", p.Key).remedy("send every body under a key of its own")}
		}
		return PostAnswer{DuplicateOf: use.sequence}
	}
	if v, ok := s.Model(p.ModelLine, p.Version); ok && v.Sealed {
		return PostAnswer{Refused: refused(Conflict, "model",
			"%s@%s is sealed", p.ModelLine, p.Version).remedy("post outcomes of another version")}
	}
	return PostAnswer{Refused: s.checkClaim(posted.Claim)}
}

func (s *State) checkAppend(c *Append) *Refused {
	if len(c.Posts) == 0 {
		return refused(Invalid, "posts", "there is no post")
	}
	if c.Observed && c.Scored {
		return refused(Invalid, "posts", "the rows are both observations and scores")
	}
	if r := s.admit("part", &c.Part); r != nil {
		return r
	}
	rows := make([]run, len(c.Posts))
	for i := range c.Posts {
		p := &c.Posts[i]
		field := "posts[" + strconv.Itoa(i) + "]"
		switch {
		case p.Post.Space != c.Posts[0].Post.Space:
			return refused(Invalid, field+".space", "%q, but the part is of space %q", p.Post.Space, c.Posts[0].Post.Space)
		case p.Rows == 0:
			return refused(Invalid, field+".rows", "an empty post")
		case p.Post.Key == "":
			return refused(Invalid, field+".key", "a post without a key").remedy("ingest assigns one on receipt")
		case c.Observed && (p.Post.ModelLine != "" || p.Post.Version != ""):
			return refused(Invalid, field+".model", "observations of model %s@%s", p.Post.ModelLine, p.Post.Version)
		case c.Observed:
		case !loop.ValidName(p.Post.ModelLine):
			return refused(Invalid, field+".model", "%q is not a name", p.Post.ModelLine)
		case p.Post.Version == "" || len(p.Post.Version) > maxVersionLength:
			return refused(Invalid, field+".version", "%d bytes; 1 to %d are allowed", len(p.Post.Version), maxVersionLength)
		}
		rows[i] = run{p.FirstRow, p.Rows}
	}
	if _, ok := s.Space(c.Posts[0].Post.Space, 0); !ok {
		return refused(NotFound, "space", "there is no space %q", c.Posts[0].Post.Space)
	}
	return covers("part", rows, c.Part.Rows)
}
