package gpu

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// amdSMI installs an amd-smi whose GPUs have the given KFD nodes; 0 stands for a lost one. uuid may
// have "#" for the GPU's number, and layout has "%s" for the entries.
func amdSMI(t *testing.T, layout, uuid string, nodes ...int) {
	t.Helper()
	var list, static, metric []string
	for at, node := range nodes {
		if node == 0 {
			continue
		}
		n := len(list)
		list = append(list, fmt.Sprintf(`{"gpu": %d, "bdf": "0000:%d5:00.0", "uuid": %q, "node_id": %d, "hip_uuid": "GPU-5ab3%d"}`, n, at, strings.ReplaceAll(uuid, "#", fmt.Sprint(at)), node, at))
		static = append(static, fmt.Sprintf(`{"gpu": %d, "asic": {"market_name": "AMD Instinct MI300X"}, "vram": {"size": {"value": 196592, "unit": "MB"}}, "driver": {"version": "6.10.5"}}`, n))
		metric = append(metric, fmt.Sprintf(`{"gpu": %d, "usage": {"gfx_activity": {"value": 88, "unit": "%%"}}, "power": {"socket_power": {"value": 501, "unit": "W"}},
			"temperature": {"hotspot": {"value": %d, "unit": "C"}}, "mem_usage": {"used_vram": "N/A"}, "ecc": {"total_uncorrectable_count": 0}}`, n, 60+at))
	}

	script := `case "$OLD$*" in 1*" -e "*) echo '{"error": "Parameter -e is invalid.", "code": -2}'; exit ;; esac; case $1 in` + "\n"
	for command, entries := range map[string][]string{"list": list, "static": static, "metric": metric} {
		script += command + ") echo '" + fmt.Sprintf(layout, strings.Join(entries, ",\n")) + "' ;;\n"
	}
	driver(t, "amd-smi", script+"esac")
}

const amdUUID = "#cff74a1-0000-1000-80e9-ddefa2d60f55"

func TestOutputsOfAMD(t *testing.T) {
	for _, layout := range []string{
		"[%s]", `{"gpu_data": [%s]}`, "%s",
		"WARNING: User is missing the following required groups: render, video.\n[%s]",
		"[Errno 13] Permission denied\n\n[%s]\ndone",
		`[{"cpu": 0, "smu": {"fw_version": "85:90:0"}}]` + "\n[%s]",
	} {
		amdSMI(t, layout, amdUUID, 2)
		cards := find(t)
		if len(cards) != 1 || cards[0].Name != "AMD Instinct MI300X" || cards[0].Memory != 196592 || cards[0].Environment()[0] != "HIP_VISIBLE_DEVICES=0" {
			t.Fatalf("%s: %+v", layout, cards)
		}
		readings, err := Read(t.Context(), cards)
		if want := []Reading{{ID: cards[0].ID, Utilisation: 88, Used: -1, Celsius: 60, Watts: 501}}; err != nil || !slices.Equal(readings, want) {
			t.Errorf("%s: %+v, %v", layout, readings, err)
		}
	}

	t.Setenv("OLD", "1")
	if cards := find(t); len(cards) != 1 {
		t.Errorf("without -e: %+v", cards)
	}
}

// The scheduler's variables and the one that a process gets count as the runtime does, by KFD node.
func TestVisibleAMD(t *testing.T) {
	for environment, want := range map[string]string{ // amd-smi's number:HIP's
		"":                         "0:3 1:1 2:0 3:2",
		"HIP_VISIBLE_DEVICES=2":    "3:2",
		"CUDA_VISIBLE_DEVICES=3,0": "0:3 2:0",
		"HIP_VISIBLE_DEVICES=1 CUDA_VISIBLE_DEVICES=0":      "1:1",
		"ROCR_VISIBLE_DEVICES=2":                            "3:0",
		"ROCR_VISIBLE_DEVICES=2,3 CUDA_VISIBLE_DEVICES=2,3": "0:1 3:0",
		"ROCR_VISIBLE_DEVICES=3,1 HIP_VISIBLE_DEVICES=1":    "1:1",
		"ROCR_VISIBLE_DEVICES=GPU-5ab31,0":                  "1:0 2:1",
		"HIP_VISIBLE_DEVICES=0,7,1":                         "2:0",
		"HIP_VISIBLE_DEVICES=-1":                            "",
		"ROCR_VISIBLE_DEVICES=":                             "",
	} {
		amdSMI(t, "[%s]", amdUUID, 11, 4, 2, 9)
		for pair := range strings.FieldsSeq(environment) {
			name, value, _ := strings.Cut(pair, "=")
			t.Setenv(name, value)
		}

		var got []string
		for _, c := range find(t) {
			env := c.Environment()
			hip := strings.TrimPrefix(env[0], "HIP_VISIBLE_DEVICES=")
			if got = append(got, fmt.Sprint(c.Index, ":", hip)); env[1] != "CUDA_VISIBLE_DEVICES="+hip {
				t.Errorf("%s: %q", environment, env)
			}
		}

		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %s", environment, got, want)
		}
	}
}

// Each GPU has its own ID and readings whatever its UUID, also after another one is lost.
func TestIdentityOfAMD(t *testing.T) {
	for _, uuid := range []string{amdUUID, "N/A", "fcff74a1-0000-1000-80e9-ddefa2d60f55"} {
		amdSMI(t, "[%s]", uuid, 2, 3, 4)
		cards, err := Choose(find(t), "0,1,2")
		if err != nil {
			t.Fatalf("%s: %v", uuid, err)
		}

		amdSMI(t, "[%s]", uuid, 2, 0, 4)
		r, err := Read(t.Context(), cards)
		if err != nil || len(r) != 3 || r[0].Celsius != 60 || r[1].Fault == "" || r[2].Celsius != 62 {
			t.Errorf("%s: %+v, %v", uuid, r, err)
		}
		if lost, good := CheckUsable(t.Context(), &cards[1]), CheckUsable(t.Context(), &cards[2]); lost == nil || good != nil {
			t.Errorf("%s: gone: %v, and %v", uuid, lost, good)
		}
	}
}
