package gate

import (
	"context"
	"strings"

	"hone/dataset/media/mediareader"
	"hone/internal/lists"
	"hone/loop"
)

// Gate is a quality check on single samples. It must be safe for concurrent use, must not modify the sample, and must
// be deterministic, because a delivery may be judged twice.
type Gate interface {
	// Name is the name by which campaigns refer to the gate.
	Name() string
	// Judge reports whether the sample may count and, if not, gives a human-readable reason. Scores must be finite and
	// uniquely named; they are stored as "gate.score" whatever the verdict. An error means that the gate could not
	// decide: the sample is neither accepted nor rejected, and is judged again later.
	Judge(ctx context.Context, s *Sample) (ok bool, reason string, scores []loop.Score, err error)
}

// builtInVersion is the version of the gates format and blank. Raise it when one of them would give
// another verdict on the same sample.
const builtInVersion = "2"

// versionsOf lists gates as NAME@VERSION. A gate declares its version with a method Version() string; a custom gate
// without that method is listed by name only.
func versionsOf(gates []Gate) string {
	names := make([]string, len(gates))
	for i, g := range gates {
		names[i] = g.Name()
		switch g := g.(type) {
		case Format, Blank:
			names[i] += "@" + builtInVersion
		case interface{ Version() string }:
			names[i] += "@" + g.Version()
		}
	}
	return strings.Join(names, ",")
}

// BuiltIn returns the gates that every stage has.
func BuiltIn() []Gate {
	return []Gate{Format{}, Blank{}, Labels{}, Artifacts{}, Alignment{}, Privacy{}, Duplicates{}, likeness{}, mediaGate{}}
}

// Sample is one sample as gates see it. Its bytes have been hashed and its scenario derived from its name. Members are
// sorted by extension.
type Sample struct {
	Space    *loop.Space
	Name     loop.Name
	Scenario loop.Scenario
	Members  []loop.Member
	Digest   loop.Digest

	// decoded caches the main image and mask.png, which several gates read. It needs no lock, because a sample's gates
	// run sequentially. Other images are not cached: a sample may have 64.
	decoded map[string]decodedImage
	// readings has what the gate media has read through Python, by member; nil without that gate.
	readings map[string]*mediareader.Reading
	// fingerprint is set by the gate duplicates, and stored in the sample's row.
	fingerprint []byte
	// judge belongs to the sample's delivery; nil for a sample of a reference.
	judge *deliveryJudge
}

// Use charges the sample's campaign with a gate's usage of an outside service, whatever the verdict. The usage must be
// valid.
func (s *Sample) Use(gate string, used loop.Usage) {
	judge := s.judge
	if judge == nil {
		return
	}

	named := make(loop.Usage, len(used))
	for name, amount := range used {
		named[gate+"."+name] = amount
	}
	judge.mu.Lock()
	defer judge.mu.Unlock()
	judge.usage = judge.usage.Plus(named)
}

// Member returns the bytes of the member with that extension.
func (s *Sample) Member(ext string) ([]byte, bool) {
	m, ok := lists.First(s.Members, func(m loop.Member) bool { return m.Ext == ext })
	return m.Bytes, ok
}
