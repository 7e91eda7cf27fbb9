package space_test

import (
	"fmt"
	"testing"

	"hone/loop/internal/looptest"
	"hone/loop/sample"
	"hone/loop/space"
)

func BenchmarkDensity(b *testing.B) {
	for _, cells := range []int{100, 1000, space.MaxClasses} {
		b.Run(fmt.Sprintf("cells=%d", cells), func(b *testing.B) {
			s := looptest.Joint(cells)
			sampler, err := space.NewSampler(s, vectorRound(s, .2, space.Component{Share: space.Whole}))
			if err != nil {
				b.Fatal(err)
			}

			x, err := sampler.Scenario(sample.Train, 0, 1)
			if err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				sampler.Density(x.Codes)
			}
		})
	}
}
