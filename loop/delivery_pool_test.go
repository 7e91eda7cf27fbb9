package loop

import (
	"math"
	"testing"
)

func TestPoolRefuses(t *testing.T) {
	for _, c := range []struct {
		PoolStrata Pool
		field      string // refused, or nothing
	}{
		{Pool{}, ""},
		{Pool{Name: "own"}, ""},
		{Pool{Name: "spot", Price: 1.2, Preemptions: .05}, ""},
		{Pool{Price: 1.2}, "pool"},
		{Pool{Name: "../spot"}, "pool"},
		{Pool{Name: "spot", Price: -1}, "price"},
		{Pool{Name: "spot", Price: math.NaN()}, "price"},
		{Pool{Name: "spot", Price: math.Inf(1)}, "price"},
		{Pool{Name: "spot", Preemptions: -.1}, "preemptions"},
		{Pool{Name: "spot", Preemptions: 61}, "preemptions"},
	} {
		field := ""
		if refused, ok := c.PoolStrata.Validate().(*Error); ok {
			field = refused.Field
		}
		if field != c.field {
			t.Errorf("%+v: refuses %q, want %q", c.PoolStrata, field, c.field)
		}
	}
}
