package gpu

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// threeGPUs is nvidia-smi on a machine with three L40S. $STATE says how GPU 1 is.
const threeGPUs = `
gpus="0 1 2" fields=
for a; do
	case $a in --id=*) gpus=${a##*[=-]} ;; --query-gpu=*) fields=$(echo "${a#*=}" | tr , ' ') ;; esac
done
case "$STATE $*" in old*gpu_recovery_action*) echo 'Field "gpu_recovery_action" is not a valid field to query.'; exit 2 ;; esac
status=0
for n in $gpus; do
	case $n$STATE in
	1lost) echo 'Unable to determine the device handle for GPU0000:19:00.0: Unknown Error'; [ "$1" = -L ] || exit 255; status=255; continue ;;
	1skipped) echo 'Unable to determine the device handle for GPU1: 0000:19:00.0: Unknown Error'; continue ;;
	esac
	case "$*" in
	-L) echo "GPU $n: NVIDIA L40S (UUID: GPU-$n)"; continue ;;
	*-x*) echo "<?xml version=\"1.0\" ?><!DOCTYPE nvidia_smi_log SYSTEM \"nvsmi_device_v13.dtd\"><nvidia_smi_log><gpu><uuid>GPU-$n</uuid>
		<mig_mode><current_mig>$([ $n$STATE = 1mig ] && echo Enabled || echo N/A)</current_mig></mig_mode><mig_devices>None</mig_devices>
		<fb_memory_usage><total>46068 MiB</total><reserved>609 MiB</reserved></fb_memory_usage>
		<processes><process_info><pid>7$n</pid><type>G</type><process_name>render a&b</process_name><used_memory>349 MiB</used_memory></process_info></processes>
		</gpu></nvidia_smi_log>"; continue ;;
	esac
	row=
	for f in $fields; do
		case $n$STATE:$f in
		1reset:temperature.gpu) v='[GPU requires reset]' ;;
		1value:power.draw) v='[GPU is lost]' ;;
		1action:gpu_recovery_action) v=${ACTION:-Drain and Reset} ;;
		1brake:clocks_*) v=0x0000000000000088 ;;
		1mixed:name) v='NVIDIA T4' ;;
		*:index) v=$n ;; *:uuid) v=GPU-$n ;; *:name) v='NVIDIA L40S' ;; *:pci.bus_id) v=00000000:$((18 + n)):00.0 ;;
		*:memory.total) v=46068 ;; *:temperature.gpu) v=4$n ;; *:gpu_recovery_action) v=None ;; *) v=0 ;;
		esac
		row="$row${row:+, }$v"
	done
	echo "$row"
done
exit $status
`

func find(t *testing.T) []Device {
	t.Helper()
	cards, err := Find(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cards
}

// However nvidia-smi shows that one GPU is bad, that one has a fault and the others go on working,
// whether it fails before the start or after.
func TestOneBadGPU(t *testing.T) {
	driver(t, "nvidia-smi", threeGPUs)
	before := find(t)
	for state, fault := range map[string]string{
		"lost": "Unable to determine the device handle", "skipped": "Unable to determine the device handle",
		"reset": "GPU requires reset", "value": "GPU is lost", "action": "Drain and Reset", "old": "",
	} {
		t.Setenv("STATE", state)
		cards := find(t)
		if len(cards) != 3 || cards[0] != before[0] || cards[2] != before[2] || cards[1].Index != 1 || !says(cards[1].Fault, fault) {
			t.Fatalf("%s: found %+v", state, cards)
		}

		for _, which := range []string{"0,1", "GPU-0,GPU-1"} {
			if chosen, err := Choose(cards, which); err != nil || !slices.Equal(chosen, cards[:2]) {
				t.Errorf("%s: %s chooses %+v, %v", state, which, chosen, err)
			}
		}

		r, _ := Read(t.Context(), before)
		if len(r) != 3 || r[0].Celsius != 40 || r[2].Celsius != 42 || r[0].Fault+r[2].Fault != "" || !says(r[1].Fault, fault) {
			t.Errorf("%s: read %+v", state, r)
		}
		if bad, good := CheckUsable(t.Context(), &before[1]), CheckUsable(t.Context(), &before[2]); (bad == nil) != (fault == "") || good != nil {
			t.Errorf("%s: gone: %v, and %v", state, bad, good)
		}

		// These use only graphics, so --query-compute-apps would not list them.
		if got, err := Processes(t.Context(), before); err != nil || !slices.Contains(got, Process{PID: 72, DeviceID: "GPU-2", Memory: 349}) {
			t.Errorf("%s: processes %+v, %v", state, got, err)
		}
	}
}

// says reports whether text contains want, or both are empty.
func says(text, want string) bool {
	return strings.Contains(text, want) && (text == "") == (want == "")
}

func TestDetailsOfNVIDIA(t *testing.T) {
	driver(t, "nvidia-smi", threeGPUs)
	cards := find(t)
	want := []string{"CUDA_VISIBLE_DEVICES=GPU-2", "CUDA_DEVICE_ORDER=PCI_BUS_ID", "HONE_GPU_INDEX=2", "HONE_GPU_BUS_ID=0000:20:00.0"}
	if c := cards[2]; c.Memory != 46068-609 || !slices.Equal(c.Environment(), want) {
		t.Errorf("%d MiB, %q", c.Memory, c.Environment())
	}

	t.Setenv("STATE", "brake")
	if r, err := Read(t.Context(), cards); err != nil || r[1].Throttled != "its power supply" {
		t.Errorf("%+v, %v", r, err)
	}

	t.Setenv("STATE", "mig")
	if cards := find(t); !says(cards[1].Fault, "no instance") || cards[0].Fault != "" {
		t.Errorf("%+v", cards)
	}

	t.Setenv("STATE", "mixed")
	t.Setenv(cudaVisible, "0")
	if cards, err := Find(t.Context()); len(cards) != 1 || err == nil || !strings.Contains(err.Error(), cudaOrder) {
		t.Errorf("different models: %+v, %v", cards, err)
	}
	t.Setenv(cudaOrder, byBus)
	find(t)
}

// The memory of a MIG instance is the driver's figure, and a process belongs to its instance.
func TestMIG(t *testing.T) {
	const ids = "<gpu_instance_id>%d</gpu_instance_id><compute_instance_id>%d</compute_instance_id>"
	device := func(index, gi, ci, total, used int) string {
		return fmt.Sprintf("<mig_device><index>%d</index>"+ids+"<fb_memory_usage><total>%d MiB</total><reserved>0 MiB</reserved><used>%d MiB</used></fb_memory_usage>"+
			"<bar1_memory_usage><total>65535 MiB</total></bar1_memory_usage></mig_device>", index, gi, ci, total, used)
	}
	process := func(pid, gi, ci, used int) string {
		return fmt.Sprintf("<process_info>"+ids+"<pid>%d</pid><type>C</type><used_memory>%d MiB</used_memory></process_info>", gi, ci, pid, used)
	}
	driver(t, "nvidia-smi", `case "$*" in
-L) echo 'GPU 0: NVIDIA H200 (UUID: GPU-a)
  MIG 1c.3g.71gb  Device  0: (UUID: MIG-0)
  MIG 2c.3g.71gb  Device  1: (UUID: MIG-1)
  MIG 2g.35gb     Device  2: (UUID: MIG-2)
  MIG 1g.18gb     Device  3: (UUID: MIG-3)' ;;
*memory.total*) echo '0, GPU-a, NVIDIA H200, 143771, 590.48.01, 00000000:83:00.0' ;;
*utilization*) echo 'GPU-a, [N/A], 16959, 36, 295.01, 0, 0x0000000000000000' ;;
*-x*) echo '<nvidia_smi_log><gpu><mig_mode><current_mig>Enabled</current_mig></mig_mode><mig_devices>`+
		device(0, 2, 0, 71424, 13600)+device(1, 2, 1, 71424, 13600)+device(2, 3, 0, 33280, 2230)+device(3, 9, 0, 16384, 15)+
		`</mig_devices><uuid>GPU-a</uuid><processes>`+process(11, 2, 1, 13526)+process(12, 3, 0, 2194)+`</processes></gpu></nvidia_smi_log>' ;;
esac`)

	cards := find(t)
	readings, err := Read(t.Context(), cards)
	if err != nil || len(readings) != 4 {
		t.Fatalf("%+v, %v", readings, err)
	}

	for i, want := range [][2]int64{{35712, -1}, {35712, -1}, {33280, 2230}, {16384, 15}} {
		if got := [2]int64{cards[i].Memory, readings[i].Used}; got != want || cards[i].Fault != "" {
			t.Errorf("%+v: size and use %v, want %v", cards[i], got, want)
		}
	}
	if got, err := Processes(t.Context(), cards); err != nil || !slices.Equal(got, []Process{{11, "MIG-1", 13526}, {12, "MIG-2", 2194}}) {
		t.Errorf("%+v, %v", got, err)
	}
}

// A Jetson module has no UUID that CUDA accepts, and no PCI address.
func TestJetson(t *testing.T) {
	host, _ := os.Hostname()
	for _, uuid := range []string{"[N/A]", "1f2e3d4c-558d-5a59-9c65-0123456789ab"} {
		driver(t, "nvidia-smi", strings.ReplaceAll(`case "$*" in
-L) echo 'GPU 0: Orin (nvgpu) (UUID: THE_ID)' ;;
*memory.total*) echo '0, THE_ID, Orin (nvgpu), [N/A], 540.4.0, [N/A]' ;;
*utilization*) echo 'THE_ID, [N/A], [N/A], 51, [N/A], [N/A], [N/A]' ;;
esac`, "THE_ID", uuid))

		cards := find(t)
		if len(cards) != 1 || cards[0].Fault != "" || !strings.HasPrefix(cards[0].ID, host) || cards[0].Environment()[0] != "CUDA_VISIBLE_DEVICES=0" {
			t.Fatalf("%s: %+v", uuid, cards)
		}
		if r, err := Read(t.Context(), cards); err != nil || len(r) != 1 || r[0].Celsius != 51 {
			t.Errorf("%s: %+v, %v", uuid, r, err)
		}
	}
}

func FuzzOutputOfNVIDIA(f *testing.F) {
	f.Add("  MIG 1g.18gb Device 0: (UUID: MIG-0)\nGPU 0: H200 (UUID: GPU-a)\nUnable to determine the device handle for gpu 0000:19:00.0: GPU is lost")
	f.Add("<gpu><mig_devices><mig_device><index>0</index><fb_memory_usage><total>9984 MiB</total></fb_memory_usage></mig_device></mig_devices></gpu><gpu>")
	f.Fuzz(func(t *testing.T, out string) {
		parseList(out)
		for _, g := range parseReport(out) {
			if size, used := g.instanceMemory(0); size < -1 || used < -1 {
				t.Errorf("%d of %d MiB", used, size)
			}
		}
	})
}

func TestEveryRecoveryActionIsAFault(t *testing.T) {
	driver(t, "nvidia-smi", threeGPUs)
	t.Setenv("STATE", "action")
	for action, isFault := range map[string]bool{
		"Reset": true, "Reboot": true, "Drain P2P": true, "Drain and Reset": true,
		"System Reboot": true, "Bus Reset": true, "An Action Of A Later Driver": true, "[GPU requires reset]": true,
		"None": false, "N/A": false, "[N/A]": false, "[Not Supported]": false, "[Insufficient Permissions]": false,
	} {
		t.Setenv("ACTION", action)
		if gpus := find(t); (gpus[1].Fault != "") != isFault || gpus[0].Fault != "" {
			t.Errorf("%s: found %+v", action, gpus)
		}
	}
}
