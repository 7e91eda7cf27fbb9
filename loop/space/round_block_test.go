package space_test

import (
	"reflect"
	"slices"
	"testing"

	"hone/loop/sample"
	"hone/loop/space"
)

// C5: densities and weights therefore stay the same.
func TestABlockHasTheScenarioThatItsNumberHasWithoutBlocks(t *testing.T) {
	s := cube(3)
	for name, round := range map[string]*space.Round{
		"separate draws": roundFrom(s, 0),
		"joint draws":    roundFrom(s, 1),
		"a focus":        focusOnFirstFactor(roundFrom(s, 1), 1<<31, 255, 30),
	} {
		single := firstScenarios(t, s, round, sample.Train, 10)
		round.Block = 4

		for index, got := range firstScenarios(t, s, round, sample.Train, 40) {
			if want := single[index/4]; !reflect.DeepEqual(got, want) {
				t.Errorf("%s: sample %d has %v, want %v", name, index, got, want)
			}
		}
	}
}

func TestTheCameraVariesWithinABlockUnlessAConstraintTiesItToTheScene(t *testing.T) {
	for _, isTied := range []bool{false, true} {
		s := cube(2)
		s.Factors[1].Camera = "blur"
		if isTied {
			s.Constraints = []space.Constraint{{
				When: []space.LevelSet{{Factor: 0, Levels: []int{0}}},
				Then: []space.LevelSet{{Factor: 1, Levels: []int{0}}},
			}}
		}
		round := roundFrom(s, 1)
		round.Block = 8

		var scenes, cameras []uint32
		for _, scenario := range firstScenarios(t, s, round, sample.Train, 8) {
			scenes = append(scenes, scenario.Fractions[0])
			cameras = append(cameras, scenario.Fractions[1])
		}

		wantCameras := 8
		if isTied {
			wantCameras = 1
		}
		if len(slices.Compact(scenes)) != 1 || len(slices.Compact(cameras)) != wantCameras {
			t.Errorf("tied %v: the block has the scenes %v and the cameras %v", isTied, scenes, cameras)
		}
	}
}

func TestAnAutomaticBlockLeavesARoundEnoughScenarios(t *testing.T) {
	for _, c := range []struct {
		factors int
		samples uint64
		want    int
	}{
		{factors: 3, samples: 10, want: 0},
		{factors: 3, samples: 120, want: 10},
		{factors: 20, samples: 120, want: 3},
		{factors: 3, samples: 2500, want: 100},
		{factors: 3, samples: 1e6, want: sample.MaxUnit},
	} {
		budget := space.Budget{Train: c.samples, Block: space.BlockAuto}
		if got := space.BlockSize(cube(c.factors), &budget); got != c.want {
			t.Errorf("%d factors and %d samples get blocks of %d, want %d", c.factors, c.samples, got, c.want)
		}
	}
}
