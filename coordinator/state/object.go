package state

import (
	"encoding/hex"
	"iter"
	"math"
	"regexp"
	"slices"
	"strconv"

	"hone/internal/fault"
	"hone/loop"
)

// This file decides which objects in the lake (the object store) are in use, so that garbage collection can delete the
// others (C18). The state counts its references to each key.
//
// A writer puts an object before a command references it, and garbage collection must not delete it in between. So
// every key contains the epoch in which it was put. Garbage collection first closes the epoch, and then deletes
// unreferenced objects of closed epochs only. A command that would newly reference such an object is rejected, and its
// proposer puts the object again.

// keyPattern is the form of a final key (C16), as opposed to a staging one: KIND/EPOCH/HH/DIGEST.EXTENSION, where HH
// repeats the digest's first two digits.
var keyPattern = regexp.MustCompile(`^([a-z]+)/([1-9][0-9]{0,17})/([0-9a-f]{2})/([0-9a-f]{64})\.[a-z0-9][a-z0-9.]*$`)

// Epoch returns the lake's open epoch, under which new objects are put (C18).
func (s *State) Epoch() uint64 { return s.epoch }

// References reports whether the state references an object key. Such an object need not be put again, whatever its
// epoch.
func (s *State) References(key string) bool {
	_, ok := s.referenced[key]
	return ok && !s.retention.awaitsRemoval(key)
}

// Referenced returns the object keys that the state references directly, in no particular order. Most packs are
// referenced indirectly, through PackLists.
func (s *State) Referenced() iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range s.referenced {
			// Unlike References, this includes a pack that awaits removal: its other samples are still in use. So
			// it is kept until it is rewritten, and is then named by its new key.
			if !s.retention.releasedEvidence[key] && !yield(s.Forwarded(key)) {
				return
			}
		}
	}
}

// PackLists returns the keys of the objects that reference packs (archives of samples) on the state's behalf. Garbage
// collection reads them to learn which whole objects to keep. A version's address object says where its samples' bytes
// are, and may be a delta: the difference from that of a base version. The objects are:
//
//   - the catalogue's sample parts, whose rows of [State.ExpiredRounds] do not count;
//   - the address objects of the versions that keep samples of such rounds;
//   - the address objects of dataset versions with revoked samples, whose rows in the sample parts are void;
//   - the deltas whose base version is deleted or of another dataset, which reference that version's objects.
//
// A listed pack may have been rewritten: see [State.Forwarded].
func (s *State) PackLists() []string {
	var keys []string
	for chunk := range s.changes.slicesFrom(0) {
		for i := range chunk {
			if part := partOf(&chunk[i]); part != nil && part.Kind == loop.SampleParts {
				keys = append(keys, part.Object.Key)
			}
		}
	}

	for _, versions := range s.datasets {
		for i, v := range versions {
			lacksLiveRows := v.Revoked() > 0 || s.hasExpiredRounds(v)
			switch {
			case v.Expired:
			case v.hasBaseElsewhere(versions[:i]):
				keys = append(keys, v.Manifest.Key, v.Addresses.Key)
			case lacksLiveRows && len(v.Packs) == 0: // a version with Packs references them directly
				keys = append(keys, v.Addresses.Key)
			}
		}
	}
	return keys
}

// ExpiredDeltas returns the keys of the deltas that PackLists omits because their versions have expired. Garbage
// collection keeps their bases, but not their packs.
func (s *State) ExpiredDeltas() (keys []string) {
	for _, versions := range s.datasets {
		for i, v := range versions {
			if v.Expired && v.hasBaseElsewhere(versions[:i]) {
				keys = append(keys, v.Manifest.Key, v.Addresses.Key)
			}
		}
	}
	return keys
}

// hasBaseElsewhere reports whether a version is a delta of a deleted version, or of another dataset's (BaseRevised).
func (v *DatasetVersion) hasBaseElsewhere(earlier []*DatasetVersion) bool {
	return v.Base != 0 && !slices.ContainsFunc(earlier, func(e *DatasetVersion) bool { return e.Version == v.Base })
}

// SampleLists returns the objects that give the address of every sample in use: the catalogue's sample parts, with
// their void rows, and the address objects of the dataset versions that have samples without a live row. A revoked
// sample's row is void, and a protected version never has rows (C31).
//
// Unlike [State.PackLists], it serves to find the unused byte ranges inside packs, which a purge overwrites.
func (s *State) SampleLists() (lists []loop.Part) {
	for space := range s.spaces {
		for _, added := range s.Parts(loop.SampleParts, space) {
			lists = append(lists, added.Part)
		}
	}

	for _, versions := range s.datasets {
		for _, v := range versions {
			if v.Protected() || v.Revoked() > 0 {
				lists = append(lists, loop.Part{Object: v.Addresses})
			}
		}
	}
	return lists
}

// retainKey increments the reference count of a key and returns the interned key.
func (s *State) retainKey(key string) string {
	r, ok := s.referenced[key]
	if !ok {
		r.key = key
	}
	r.count++
	s.referenced[key] = r
	return r.key
}

// refCount is an interned key and its reference count.
type refCount struct {
	key   string
	count int
}

// releaseKey decrements the reference count of a key.
func (s *State) releaseKey(key string) {
	r := s.referenced[key]
	invariant(r.count > 0, "%s was not referenced", key)
	r.count--
	if r.count == 0 {
		delete(s.referenced, key)
		return
	}
	s.referenced[key] = r
}

// raiseEpoch closes an epoch. Closing it again is a duplicate, not an error: the proposer may have missed the first
// result.
func (s *State) raiseEpoch(c *RaiseEpoch) Event {
	switch {
	case c.Closes == s.epoch:
		s.epoch++
		return EpochRaised{Epoch: s.epoch}
	case c.Closes >= 1 && c.Closes+1 == s.epoch:
		return EpochRaised{Epoch: s.epoch, Duplicate: true}
	}
	return *refused(Stale, "closes", "epoch %d is not the open one, %d is", c.Closes, s.epoch)
}

// admitKey rejects a key that is not final. It also rejects an unreferenced key of a closed epoch, because that object
// may be garbage-collected at any time (C18).
func (s *State) admitKey(field, key string) *Refused {
	epoch, r := s.finalKey(field, key)
	if r == nil && epoch < s.epoch && !s.References(key) && !fault.Planted("admit a key of a closed epoch") {
		return refused(EpochClosed, field, "%q is of epoch %d, which is closed", key, epoch).
			remedy("put the object again under epoch " + strconv.FormatUint(s.epoch, 10))
	}
	return r
}

// finalKey returns the epoch of a final key, and rejects any other key.
func (s *State) finalKey(field, key string) (epoch uint64, r *Refused) {
	// m[1] is the kind, m[2] the epoch, m[3] the digest's first two digits, and m[4] the digest.
	m := keyPattern.FindStringSubmatch(key)
	if m == nil || m[1] == "staging" || m[3] != m[4][:2] {
		return 0, refused(Invalid, field, "%q is not the key of a final object", key).remedy("kind/epoch/hh/digest.ext")
	}
	epoch, _ = strconv.ParseUint(m[2], 10, 64) // cannot fail: at most 18 digits
	if epoch > s.epoch {
		return 0, refused(Invalid, field, "%q is of epoch %d, which is not open yet", key, epoch)
	}
	return epoch, nil
}

// admitObject is admitKey for an object; it also validates the digest and the sizes.
func (s *State) admitObject(field string, o *loop.Object) *Refused {
	if r := s.admitKey(field+".key", o.Key); r != nil {
		return r
	}
	digestInKey := keyPattern.FindStringSubmatch(o.Key)[4] // admitKey has checked that the key matches
	if digestInKey != hex.EncodeToString(o.Digest[:]) {
		return refused(Invalid, field+".digest", "%s is not the digest in the key %q", o.Digest, o.Key)
	}
	if o.Bytes < 0 || o.Rows < 0 || o.Rows > math.MaxUint32 {
		return refused(Invalid, field, "%d bytes and %d rows are out of bounds", o.Bytes, o.Rows)
	}
	return nil
}
