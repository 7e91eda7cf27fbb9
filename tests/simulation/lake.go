package simulation

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hone/coordinator/state"
	"hone/loop"
)

// lake is a simulated object store with a staging area.
type lake struct {
	objects map[string]content
	keys    []string // in order of first write
	staged  map[string]staging
	marks   map[string]mark // the leaders' marks, by tenure; see copy.go
}

// content is an object's content: text, sample rows or post rows.
type content struct {
	text  string
	rows  []row
	posts []string
}

// row is one sample in a part or manifest.
type row struct {
	sample      sample
	worker      string
	pack        string
	fingerprint string
	// judge is the gate machine that passed the sample, and judgedAt the state's time when its row was written.
	judge    string
	judgedAt int64
}

// staging is a unit's staging area.
type staging struct {
	corrupt  bool // the bytes do not match the worker's description
	invented bool // the unit was never leased
	blank    bool // the gates reject every sample
}

func newLake() lake {
	return lake{objects: make(map[string]content), staged: make(map[string]staging), marks: make(map[string]mark)}
}

func stagingKey(worker string, u loop.Unit) string { return worker + "/" + u.ID() }

func (c *content) digest() loop.Digest {
	var b strings.Builder
	b.WriteString(c.text)
	for i := range c.rows {
		r := &c.rows[i]
		fmt.Fprintf(&b, "%s %+v %s %s%x\n", r.sample.campaign, r.sample.name, r.worker, r.pack, r.fingerprint)
		if r.judge != "" {
			fmt.Fprintln(&b, r.judge, r.judgedAt)
		}
	}

	for _, p := range c.posts {
		b.WriteString(p)
		b.WriteByte('\n')
	}
	return sha256.Sum256([]byte(b.String()))
}

var errLakeUnavailable = errors.New("the lake is unavailable")

// put stores an object under the epoch that the node believes to be open. That epoch may close before the write
// completes (C18). An epoch is a generation of objects: garbage collection deletes only those of closed epochs.
func (t *term) put(kind string, c content, rows int64, then func(loop.Object, error)) {
	t.n.put(kind, c, rows, func(o loop.Object, err error) {
		if t.n.term == t { // the node still leads in the same term
			then(o, err)
		}
	})
}

// put is like [term.put], but calls then even if the node's term has ended. Keys have the form KIND/EPOCH/...
func (n *node) put(kind string, c content, rows int64, then func(loop.Object, error)) {
	w := n.w
	epoch := n.state.Epoch()
	digest := c.digest()
	digits := hex.EncodeToString(digest[:])
	o := loop.Object{
		Key:    fmt.Sprintf("%s/%d/%s/%s.bin", kind, epoch, digits[:2], digits),
		Digest: digest,
		Bytes:  1,
		Rows:   rows,
	}
	if n.state.References(o.Key) && w.lake.has(o.Key) {
		then(o, nil)
		return
	}

	w.after(w.between(0, 3*time.Millisecond), &n.actor, "puts an object", func() {
		if w.injectFault(w.rates.failWrite) {
			then(loop.Object{}, errLakeUnavailable)
			return
		}
		if !w.lake.has(o.Key) {
			w.lake.keys = append(w.lake.keys, o.Key)
		}
		w.lake.objects[o.Key] = c
		then(o, nil)
	})
}

func (l *lake) has(key string) bool {
	_, ok := l.objects[key]
	return ok
}

// stage stores a worker's output for a unit.
func (w *world) stage(worker string, u loop.Unit, s staging) {
	w.lake.staged[stagingKey(worker, u)] = s
}

// sweep removes a staging area after its last verdict, and not before (C9).
func (w *world) sweep(worker string, u loop.Unit) {
	// A fresh sample is one whose index is still open. It may lose its bytes only if they are faulty.
	standing := w.reference.ClassifyUnit(u)
	isFaultless := w.lake.staged[stagingKey(worker, u)] == staging{}
	if standing.Fresh > 0 && isFaultless {
		violation("C9: the staging of %s is swept, but it stands %+v", u.ID(), standing)
	}
	delete(w.lake.staged, stagingKey(worker, u))
}

// collectGarbage deletes the objects of closed epochs that one node's state does not reference. The deletions may be
// long delayed (C18).
func (w *world) collectGarbage(n *node) {
	if n.down {
		return
	}

	var garbage []string
	packs, complete := packsOf(n.state, &w.lake)
	if !complete {
		// The node is behind: a part is gone, and its replacement references the same packs.
		w.cover("a collector is behind", true)
		return
	}

	for _, key := range w.lake.keys {
		if epochOf(key) < n.state.Epoch() && !n.state.References(key) && !packs[key] && w.lake.has(key) {
			garbage = append(garbage, key)
		}
	}

	for keys := range slices.Chunk(garbage, 4) {
		w.after(w.between(0, 20*time.Second), nil, "garbage is deleted", func() {
			for _, key := range keys {
				w.ledger.checkDeletion(key)
				w.cover("garbage is deleted", true)
				delete(w.lake.objects, key)
			}
		})
	}
}

// packsOf returns the packs that referenced parts point to, which state does not list. all reports whether every such
// part still exists.
func packsOf(s *state.State, l *lake) (packs map[string]bool, all bool) {
	packs = make(map[string]bool)
	for _, key := range s.PackLists() {
		if !l.has(key) {
			return nil, false
		}
		for _, r := range l.objects[key].rows {
			packs[r.pack] = true
		}
	}
	return packs, true
}

// epochOf returns the epoch in an object's key.
func epochOf(key string) (epoch uint64) {
	for _, digit := range strings.Split(key, "/")[1] {
		epoch = 10*epoch + uint64(digit-'0')
	}
	return epoch
}
