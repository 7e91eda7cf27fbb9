package gpuworker

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Both ends of a connection forget the same rounds: a hub that decides by its
// own memory never leases a round that the worker has forgotten.
func TestBothEndsRememberTheSame(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var hub roundCache[struct{}]
		var agent roundCache[int]
		var order []roundKey
		for range rapid.IntRange(1, 300).Draw(t, "leases") {
			key := roundKey{rapid.SampledFrom([]string{"c", "d"}).Draw(t, "campaign"), rapid.IntRange(1, 100).Draw(t, "round")}
			if _, ok := hub.get(key); !ok {
				hub.put(key, struct{}{})
				agent.put(key, key.round)
				order = append(order, key)
			}

			if got, ok := agent.get(key); !ok || got != key.round {
				t.Fatalf("the worker does not know %v", key)
			}
			last := order[max(0, len(order)-maxCachedRounds):]
			if len(hub.values) != len(last) || !slices.Equal(hub.order, last) || !slices.Equal(agent.order, last) {
				t.Fatalf("known %v, want %v", hub.order, last)
			}
		}
	})
}
