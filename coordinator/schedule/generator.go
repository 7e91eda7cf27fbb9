package schedule

import "hone/loop"

// generator is the state of a generator that a worker has or a campaign uses. It holds everything that a scheduling
// decision needs, to avoid lookups by name.
type generator struct {
	name   string
	number int // its bit in a generatorSet
	// eligible counts the workers that may be leased its units, and eligibleSlots their slots.
	eligible, eligibleSlots int
	// assignments has an entry for each hardware type that has the generator.
	assignments []*assignment
	// backlog is its pending work; nil if there is none.
	backlog *backlog
	// delivered counts the delivered units; poisoned holds the samples given up since the last delivery.
	delivered uint64
	poisoned  *poisoned
	// bisecting is the small unit that is being searched for a poison sample; zero if there is none.
	bisecting loop.Unit
}

// generator returns the named generator, creating it if needed; nil for an empty name.
func (s *Schedule) generator(name string) *generator {
	if name == "" {
		return nil
	}
	g := s.generators[name]
	if g == nil {
		g = &generator{name: name, number: len(s.generators)}
		s.generators[name] = g
	}
	return g
}

// nameOrEmpty returns the generator's name, or "" for nil.
func (g *generator) nameOrEmpty() string {
	if g == nil {
		return ""
	}
	return g.name
}

// generatorSet is a bit set of generators, indexed by number.
type generatorSet []uint64

func (s generatorSet) has(g *generator) bool {
	word := g.number >> 6
	return word < len(s) && s[word]>>(g.number&63)&1 != 0
}

func (s *generatorSet) put(g *generator, member bool) {
	word := g.number >> 6
	for member && word >= len(*s) {
		*s = append(*s, 0)
	}
	if word < len(*s) {
		(*s)[word] &^= 1 << (g.number & 63)
		if member {
			(*s)[word] |= 1 << (g.number & 63)
		}
	}
}
