package state

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/RoaringBitmap/roaring/v2"
	"pgregory.net/rapid"

	"hone/tests/long"
)

// C23.
func TestASetAgreesWithAMapAndLeavesItsCopiesUnchanged(t *testing.T) {
	long.Medium(t)
	rapid.Check(t, func(t *rapid.T) {
		m := &setMachine{modelledSet: modelledSet{model: map[uint64]bool{}}}

		t.Repeat(actionSet{
			"add":     m.add,
			"remove":  m.remove,
			"range":   m.addRange,
			"share":   m.copyOnWrite,
			"clone":   m.clone,
			"decode":  m.roundTrip,
			"combine": m.combine,
			"":        m.compare,
		})
	})
}

// boundaryIndex draws indices at the boundaries of words and leaves.
var boundaryIndex = rapid.Custom(func(t *rapid.T) uint64 {
	leaf := drawOne[uint64](t, "leaf", 0, 0, 1, 7)
	return leaf*leafBits + drawOne[uint64](t, "bit", 0, 1, 63, 64, leafBits-1)
})

// modelledSet is a set with its reference model.
type modelledSet struct {
	set   set
	model map[uint64]bool
}

// check compares the set with its model, and returns the sorted members.
func (m *modelledSet) check(t *rapid.T, what string) []uint64 {
	want := slices.Sorted(maps.Keys(m.model))
	wantSlice(t, "members of "+what, slices.Collect(m.set.all()), want)
	wantEqual(t, "count of "+what, m.set.count, uint64(len(want)))

	end := uint64(0)
	if len(want) > 0 {
		end = want[len(want)-1] + 1
	}
	wantEqual(t, "end of "+what, m.set.end(), end)
	return want
}

// setMachine modifies a set, and keeps its latest copies.
type setMachine struct {
	modelledSet
	copies []modelledSet
}

func (m *setMachine) add(t *rapid.T) {
	i := boundaryIndex.Draw(t, "index")
	wantEqual(t, "add reports a change", m.set.add(i), !m.model[i])
	m.model[i] = true
}

func (m *setMachine) remove(t *rapid.T) {
	i := boundaryIndex.Draw(t, "index")
	wantEqual(t, "remove reports a change", m.set.remove(i), m.model[i])
	delete(m.model, i)
}

func (m *setMachine) addRange(t *rapid.T) {
	from := boundaryIndex.Draw(t, "from")
	to := from + drawOne[uint64](t, "length", 0, 1, 64, 65, 500, leafBits, leafBits+1)

	m.set.addRange(from, to)
	for i := from; i < to; i++ {
		m.model[i] = true
	}
}

func (m *setMachine) copyOnWrite(*rapid.T) {
	m.copies = append(m.copies, modelledSet{m.set, maps.Clone(m.model)})
	m.set = m.set.cowCopy(m.set.generation + 1)
}

func (m *setMachine) clone(*rapid.T) {
	m.copies = append(m.copies, modelledSet{m.set.clone(), maps.Clone(m.model)})
}

func (m *setMachine) roundTrip(t *rapid.T) {
	bitmap, err := readBitmap(must(m.set.bitmap().ToBytes()))
	wantNoError(t, err)

	decoded := modelledSet{setOf(bitmap), m.model}
	decoded.check(t, "the decoded set")
}

// combine compares the set with a copy, and then merges or subtracts that copy.
func (m *setMachine) combine(t *rapid.T) {
	if len(m.copies) == 0 {
		return
	}
	other := m.copies[drawInt(t, "other", 0, len(m.copies)-1)]

	common := maps.Clone(other.model)
	maps.DeleteFunc(common, func(i uint64, _ bool) bool { return !m.model[i] })
	wantEqual(t, "common members", m.set.intersectionCount(&other.set), uint64(len(common)))
	wantEqual(t, "the sets are equal", m.set.equal(&other.set), maps.Equal(m.model, other.model))

	merges := drawBool(t, "merge")
	if merges {
		m.set.merge(&other.set)
		maps.Copy(m.model, other.model)
	} else {
		m.set.subtract(&other.set)
		maps.DeleteFunc(m.model, func(i uint64, _ bool) bool { return other.model[i] })
	}
}

func (m *setMachine) compare(t *rapid.T) {
	members := m.check(t, "the set")
	m.copies = m.copies[max(0, len(m.copies)-3):]
	for i := range m.copies {
		m.copies[i].check(t, "a copy")
	}

	i := boundaryIndex.Draw(t, "index")
	wantEqual(t, "the set contains an index", m.set.contains(i), m.model[i])

	next, found := m.set.next(i)
	position, _ := slices.BinarySearch(members, i)
	wantEqual(t, "there is a next member", found, position < len(members))
	if found {
		wantEqual(t, "next member", next, members[position])
	}
}

// I6.
func TestEqualIndicesHaveEqualEncodingsHoweverTheyWereBuilt(t *testing.T) {
	indexRange := rapid.Custom(func(t *rapid.T) [2]uint64 {
		first := drawUpTo(t, "first", 1<<18)
		return [2]uint64{first, first + drawOne[uint64](t, "length", 1, 2, 3, 5000, 70000)}
	})

	rapid.Check(t, func(t *rapid.T) {
		bitmap := roaring.New()
		for _, r := range rapid.SliceOfN(indexRange, 0, 40).Draw(t, "runs") {
			bitmap.AddRange(r[0], r[1])
		}
		bitmap.RunOptimize()
		original := Indices{setOf(bitmap)}
		want, err := original.MarshalCBOR()
		wantNoError(t, err)

		var decoded Indices
		wantNoError(t, decoded.UnmarshalCBOR(want))
		wantEqual(t, "the decoded indices equal the original", decoded.Equal(original), true)

		for name, indices := range map[string]Indices{
			"built one by one":     {setOf(builtOneByOne(bitmap))},
			"built by subtraction": {setOf(builtBySubtraction(bitmap))},
			"decoded":              decoded,
		} {
			got, err := indices.MarshalCBOR()
			wantNoError(t, err)
			if !bytes.Equal(got, want) {
				t.Fatalf("%s: got an encoding of %d bytes, want the original's of %d", name, len(got), len(want))
			}
		}
	})
}

// builtOneByOne copies a bitmap in random order, and adds and removes each member's neighbour on the way.
func builtOneByOne(bitmap *roaring.Bitmap) *roaring.Bitmap {
	values := bitmap.ToArray()
	r := rand.New(rand.NewPCG(1, 2))
	r.Shuffle(len(values), func(i, j int) { values[i], values[j] = values[j], values[i] })

	built := roaring.New()
	for _, value := range values {
		neighbour := value ^ 1
		built.Add(value)
		built.Add(neighbour)
		if !bitmap.Contains(neighbour) {
			built.Remove(neighbour)
		}
	}
	return built
}

// builtBySubtraction copies a bitmap by removing its complement from a full range.
func builtBySubtraction(bitmap *roaring.Bitmap) *roaring.Bitmap {
	built := roaring.New()
	built.AddRange(0, 1<<19)
	built.AndNot(roaring.AndNot(built, bitmap))
	return built
}
