package state

import (
	"crypto/sha256"
	"encoding/binary"

	"hone/loop"
	"hone/loop/sample"
)

// A post is one client request with rows of outcomes, observations or scores. The server writes the rows of several
// posts into one part in the lake, and proposes them as one Append. Clients retry, so every post has an idempotency
// key. The rows of a repeated or rejected post stay in the part, and are marked void (C22).

// appendPart adds a part of outcomes, observations or scores. Posts are checked in order, and by idempotency key first,
// so that a retry is recognised even after its model version was sealed.
func (s *State) appendPart(c *Append) Event {
	if r := s.checkAppend(c); r != nil {
		return *r
	}

	space := c.Posts[0].Post.Space
	results := make([]PostResult, len(c.Posts))
	sequence := s.Sequence() + 1 // of the part's change, if one is added
	var anyAccepted, fillsModel bool
	var void []uint32
	for i := range c.Posts {
		p := &c.Posts[i]
		results[i] = s.judgePost(p, c.OfEpochs)
		if results[i].Refused != nil || results[i].DuplicateOf != 0 {
			void = appendRows(void, p.FirstRow, p.Rows)
			continue
		}

		s.beginWrite()
		anyAccepted = true
		results[i] = PostResult{Accepted: uint64(p.Rows), Sequence: sequence}
		if p.Claim != nil {
			s.assignOwner(p.Claim) // judgePost has checked the claim
		}

		use := keyUse{key: keyOf(&p.Post), sequence: sequence}
		copy(use.body[:], p.Post.Body[:]) // Body is the digest of the request's body
		s.keys.add(use)

		if c.Corrected {
			s.mutableVersion(p.Post.ModelLine, p.Post.Version).LateSequence = sequence
		} else if c.OfEpochs {
			s.hearEpochs(&p.Post)
		} else if !c.Observed {
			before, _ := s.Model(p.Post.ModelLine, p.Post.Version)
			fillsModel = fillsModel || (before.Sealed && before.IsEmpty())
			s.countRows(ModelName{p.Post.ModelLine, p.Post.Version}, space, c.Scored, int64(p.Rows))
			s.countLateRows(ModelName{p.Post.ModelLine, p.Post.Version}, int64(p.Rows), sequence)
		}
	}

	if anyAccepted {
		s.addChange(loop.Change{Part: newPart(c.Kind(), space, c.Part, void)})
	}
	return Appended{Posts: results, FillsModel: fillsModel}
}

// Kind returns the kind of the command's part.
func (c *Append) Kind() loop.PartKind {
	switch {
	case c.Corrected:
		return loop.CorrectionParts
	case c.Observed:
		return loop.ObservationParts
	case c.OfEpochs:
		return loop.EpochParts
	}
	return modelParts(c.Scored)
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

// judgePost returns the result of a post that is repeated or must be rejected, and the zero value for any other. A seal
// does not close a version's epochs, so that a restarted job can post them again.
func (s *State) judgePost(posted *Posted, isOfEpochs bool) PostResult {
	p := &posted.Post
	if use, ok := s.keys.find(keyOf(p)); ok {
		if use.body != [keyBytes]byte(p.Body[:keyBytes]) {
			return PostResult{Refused: refused(Invalid, "Idempotency-Key",
				"the key %q was used for another body", p.Key).remedy("send every body under a key of its own")}
		}
		return PostResult{DuplicateOf: use.sequence}
	}

	v, _ := s.Model(p.ModelLine, p.Version)
	isLate := posted.AfterSeal != nil && *posted.AfterSeal == v.Sequence
	if v.Sealed && !isLate && !isOfEpochs {
		return PostResult{Refused: refused(Conflict, "model",
			"%s@%s is sealed", p.ModelLine, p.Version).
			remedy("post outcomes of another version; late results of this model need an evaluation set with a new name, or captured_at")}
	}
	return PostResult{Refused: s.checkClaim(posted.Claim)}
}

// checkAppend rejects a malformed command as a whole. The posts must be of one space, and their rows cover the part.
func (s *State) checkAppend(c *Append) *Refused {
	if len(c.Posts) == 0 {
		return refused(Invalid, "posts", "there is no post")
	}
	if c.Observed && c.Scored {
		return refused(Invalid, "posts", "the rows are both observations and scores")
	}
	if c.Corrected && (c.Observed || c.Scored) {
		return refused(Invalid, "posts", "only outcomes have corrections")
	}
	if c.OfEpochs && (c.Observed || c.Scored || c.Corrected) {
		return refused(Invalid, "posts", "only outcomes have epochs")
	}
	if r := s.admitObject("part", &c.Part); r != nil {
		return r
	}

	rows := make([]rowRange, len(c.Posts))
	for i := range c.Posts {
		p := &c.Posts[i]
		field := element("posts", i)
		switch {
		case p.Post.Space != c.Posts[0].Post.Space:
			return refused(Invalid, field+".space", "%q, but the part is of space %q",
				p.Post.Space, c.Posts[0].Post.Space)
		case p.Rows == 0:
			return refused(Invalid, field+".rows", "an empty post")
		case p.Post.Key == "":
			return refused(Invalid, field+".key", "a post without a key").remedy("ingest assigns one on receipt")
		case c.Observed && (p.Post.ModelLine != "" || p.Post.Version != ""):
			return refused(Invalid, field+".model", "observations of model %s@%s", p.Post.ModelLine, p.Post.Version)
		case c.Observed: // observations have no model to check
		case !sample.ValidName(p.Post.ModelLine):
			return refuseName(field+".model", p.Post.ModelLine)
		case p.Post.Version == "" || len(p.Post.Version) > maxVersionLength:
			return refuseLength(field+".version", p.Post.Version, maxVersionLength)
		}
		rows[i] = rowRange{p.FirstRow, p.Rows}
	}

	if _, ok := s.Space(c.Posts[0].Post.Space, 0); !ok {
		return notFound("space", c.Posts[0].Post.Space)
	}
	return checkCoverage("part", rows, c.Part.Rows)
}

// idempotencyKeys stores idempotency keys in two generations that rotate by count, never by time. A key is kept until
// at least `size` newer keys have been added (C21). These generations are unrelated to those of copy-on-write.
type idempotencyKeys struct {
	size              int
	current, previous keyGeneration
}

// keyGeneration is append-only, so that a snapshot may share its uses.
type keyGeneration struct {
	uses list[keyUse]
	// positions maps a key to its position in uses. It is derived.
	positions map[[keyBytes]byte]int
}

func newKeyGeneration() keyGeneration { return keyGeneration{positions: map[[keyBytes]byte]int{}} }

// put appends the use of a key that is not present yet.
func (g *keyGeneration) put(u keyUse) {
	g.positions[u.key] = g.uses.len()
	g.uses.append(u)
}

// keyUse is the first use of an idempotency key. key and body are SHA-256 digests truncated to 128 bits, which halves
// their memory. A chance collision among 2^21 keys is negligible, and a deliberate one takes 2^64 trials.
type keyUse struct {
	key  [keyBytes]byte
	body [keyBytes]byte
	// sequence identifies the change that added the post's rows.
	sequence uint64
}

const keyBytes = 16

func newKeys(size int) idempotencyKeys {
	return idempotencyKeys{size: size, current: newKeyGeneration(), previous: newKeyGeneration()}
}

// keyOf hashes the identity of a post: (space, model, run, Idempotency-Key) (C22). Each field is length-prefixed, so
// that the encoding is unambiguous.
func keyOf(p *loop.Post) (key [keyBytes]byte) {
	h := sha256.New()
	h.Write([]byte("hone/post/1"))

	var n [8]byte
	for _, part := range [...]string{p.Space, p.ModelLine, p.Version, p.Run, p.Key} {
		binary.BigEndian.PutUint64(n[:], uint64(len(part)))
		h.Write(n[:])
		h.Write([]byte(part))
	}
	var sum [sha256.Size]byte
	copy(key[:], h.Sum(sum[:0]))
	return key
}

// find returns the first use of a key, unless it has been rotated out.
func (k *idempotencyKeys) find(key [keyBytes]byte) (keyUse, bool) {
	for _, g := range [...]*keyGeneration{&k.current, &k.previous} {
		if i, ok := g.positions[key]; ok {
			return *g.uses.at(i), true
		}
	}
	return keyUse{}, false
}

// add records the first use of a new key.
func (k *idempotencyKeys) add(u keyUse) {
	if k.current.uses.len() >= k.size {
		k.previous = k.current
		k.current = newKeyGeneration()
	}
	k.current.put(u)
}
