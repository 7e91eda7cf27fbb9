package leader

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"hone/api/spec"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
	"hone/tests/long"
)

// spaceOfDocuments has n documents, which alternate between two topics. rest completes their factor and the space.
func spaceOfDocuments(t *testing.T, n int, rest string) *loop.Space {
	t.Helper()
	doc := "name: s\nfactors:\n- {name: topic, levels: [a, b]}\n- {name: tone, levels: [dry, warm]}\n" +
		"- name: document\n  assets:\n    where: 'true'\n" + rest
	frozen, err := spec.FreezeAssets([]byte(doc), "", func(string) (lines []byte, _ error) {
		for i := range n {
			name := fmt.Sprint("d", i)
			row := struct {
				loop.Asset
				Levels []string `json:"levels"`
			}{Asset: loop.Asset{Name: name, Digest: sha256.Sum256([]byte(name)), Bytes: 1, Kind: "text", File: "a.txt", Files: 1}}
			if strings.Contains(rest, "match") {
				row.Levels = []string{"ab"[i%2:][:1]}
			}
			line, err := json.Marshal(row)
			if err != nil {
				return nil, err
			}
			lines = fmt.Appendf(lines, "%s\n", line)
		}
		return lines, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return &frozen.Space
}

// drawnSlots returns the assets of a campaign's training set. Each round is read from its encoding, as after a failover.
func drawnSlots(t *testing.T, s *loop.Space, c loop.Campaign) (slots []int) {
	t.Helper()
	policy := decide.DefaultPolicy()
	policy.Name = "p"
	planner := NewPlanner(&c, s, time.Now())
	var previous *loop.Round
	for range c.Rounds {
		budget := planner.Next()
		round, err := decide.Decide(s, &policy, previous, nil, budget, 1)
		if err != nil {
			t.Fatal(err)
		}
		previous = &loop.Round{}
		if err := json.Unmarshal(round.Canonical(), previous); err != nil {
			t.Fatal(err)
		}
		sampler, err := space.NewSampler(s, previous)
		if err != nil {
			t.Fatal(err)
		}

		for _, component := range round.Components {
			for index := range component.Quota {
				x, _ := sampler.Scenario(component.Domain, component.Number, index)
				if drawn := s.AssetSlots(x, 0); len(drawn) > 0 && round.Number > c.SearchRounds {
					slots = append(slots, drawn[0].Slot)
				}
			}
		}
		planner = planner.After(previous, budget)
	}
	return slots
}

func TestACampaignUsesEveryAssetEquallyOftenC37(t *testing.T) {
	long.Medium(t)
	const match = "    match: [topic]\n"
	const constraint = "constraints:\n- forbid: {topic: a, tone: dry}\n"
	for name, test := range map[string]struct {
		documents int
		space     string
		campaign  loop.Campaign
		uses      int
	}{
		"one cell":                {400, "", loop.Campaign{Samples: 400, QuotaBy: "topic"}, 1},
		"three passes":            {400, "", loop.Campaign{Samples: 1200}, 3},
		"too many to enumerate":   {4100, "", loop.Campaign{Samples: 410_000}, 100},
		"a level for each":        {200, "", loop.Campaign{Samples: 200, QuotaBy: "topic"}, 1},
		"levels and a constraint": {200, constraint, loop.Campaign{Samples: 400}, 2},
		"matched by quota":        {400, match, loop.Campaign{Samples: 400, QuotaBy: "topic"}, 1},
		"matched by chance":       {400, match, loop.Campaign{Samples: 400}, 1},
		"conditional":             {400, "  when: {topic: a}\n", loop.Campaign{Samples: 800}, 1},
		"sticky":                  {400, "  sticky: 4\n", loop.Campaign{Samples: 1600}, 4},
		"blocks":                  {400, match, loop.Campaign{Samples: 2000, Block: 5}, 5},
		"after a search":          {300, "", loop.Campaign{Samples: 350, SearchRounds: 1, SearchSamples: 50}, 1},
	} {
		test.campaign.Rounds = 4
		uses := map[int]int{}
		for _, slot := range drawnSlots(t, spaceOfDocuments(t, test.documents, test.space), test.campaign) {
			uses[slot]++
		}

		if most := slices.Max(slices.Collect(maps.Values(uses))); len(uses) != test.documents || most != test.uses {
			t.Errorf("%s: %d of %d documents are used, up to %d times", name, len(uses), test.documents, most)
		}
	}
}

// Lineage computes the assets of stored samples again, so these orders must never change.
func TestAssetOrderVectorsC37(t *testing.T) {
	for documents, want := range map[int]string{
		4:   "[0 2 1 3 3 0 1 2 0 1 3 2]",
		400: "[132 6 256 22 341 145 182 136 65 261 398 250]",
	} {
		slots := drawnSlots(t, spaceOfDocuments(t, documents, ""), loop.Campaign{Samples: 12, Rounds: 2})
		if got := fmt.Sprint(slots); got != want {
			t.Errorf("%d documents: %s, want %s", documents, got, want)
		}
	}
}

func TestABegunCampaignKeepsItsIndependentAssetsC25(t *testing.T) {
	planner := NewPlanner(&loop.Campaign{Samples: 8, Rounds: 2}, spaceOfDocuments(t, 4, ""), time.Now())
	if planner.After(&loop.Round{Number: 1}, space.Budget{}).Next().EvenAssets {
		t.Error("the second round changes the rule")
	}
}

// I4, C25.
func TestACampaignOfAnEarlyReleaseAdoptsTheCurrentRules(t *testing.T) {
	planner := NewPlanner(&loop.Campaign{Samples: 8, Rounds: 2}, spaceOfDocuments(t, 4, ""), time.Now())

	b := planner.After(&loop.Round{Number: 1}, space.Budget{}).Next()

	if b.Revision != space.CurrentRevision || b.KroneckerStart != 0 {
		t.Errorf("got %+v, want the current rules and the first round's separate draws", b)
	}
}
