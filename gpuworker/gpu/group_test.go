package gpu

import (
	"slices"
	"testing"
)

func TestAGroupHasWholeGPUsOfOneModel(t *testing.T) {
	devices := []Device{
		{Index: 0, ID: "GPU-a", Name: "H100"},
		{Index: 1, ID: "GPU-b", Name: "L40S"},
		{Index: 2, ID: "MIG-c", Name: "H100 1g"},
		{Index: 2, ID: "MIG-d", Name: "H100 1g"},
		{Index: 3, ID: "GPU-e", Name: "H100"},
	}
	groups, left := Groups(devices, 2)
	if len(groups) != 1 || len(left) != 3 {
		t.Fatalf("groups %v, and %v left", groups, left)
	}
	env := Placement(groups).Environment(0)
	if !slices.Contains(env, "CUDA_VISIBLE_DEVICES=GPU-a,GPU-e") || !slices.Contains(env, "HONE_GPU_INDEX=0,3") {
		t.Errorf("environment %v", env)
	}

	if groups, left := Groups(devices, 1); len(groups) != len(devices) || len(left) != 0 {
		t.Errorf("single GPUs: groups %v, and %v left", groups, left)
	}
}
