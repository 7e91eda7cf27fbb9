package gpu

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// driver puts a program on PATH that answers by its arguments as a driver's does.
func driver(t *testing.T, name, script string) {
	t.Helper()
	folder := t.TempDir()
	if err := os.WriteFile(filepath.Join(folder, name), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}

	t.Setenv("PATH", folder+":/bin:/usr/bin")
	for _, name := range []string{cudaVisible, hipVisible, rocrVisible, cudaOrder} {
		t.Setenv(name, "") // restores it after the test
		if err := os.Unsetenv(name); err != nil {
			t.Fatal(err)
		}
	}
}

// Two cards, the second of them split in two, as nvidia-smi tells of them.
const machine = `case "$*" in
-L) cat <<'END'
GPU 0: NVIDIA H100 80GB HBM3 (UUID: GPU-1aa0f3c2-8a58-4c2b-9e0c-0c9a1f0a8c11)
GPU 1: NVIDIA A100-SXM4-80GB (UUID: GPU-20bed2f5-819b-49ad-8d42-d3e1446080c1)
  MIG 3g.40gb     Device  0: (UUID: MIG-0929581a-2be6-5dec-bf34-0954c6c529a6)
  MIG 3g.40gb     Device  1: (UUID: MIG-3adbed3a-d03d-549f-a016-ba1fd7359f23)
END
;;
*memory.total*) cat <<'END'
0, GPU-1aa0f3c2-8a58-4c2b-9e0c-0c9a1f0a8c11, NVIDIA H100 80GB HBM3, 81559, 550.54.15, 00000000:18:00.0
1, GPU-20bed2f5-819b-49ad-8d42-d3e1446080c1, NVIDIA A100-SXM4-80GB, 81920, 550.54.15, 00000000:3B:00.0
END
;;
*clocks_event_reasons*) echo 'Field "clocks_event_reasons.active" is not a valid field to query.'; exit 2 ;;
*utilization.gpu*) cat <<'END'
GPU-1aa0f3c2-8a58-4c2b-9e0c-0c9a1f0a8c11, 97, 70211, 84, 688.21, 2, 0x0000000000000060
GPU-20bed2f5-819b-49ad-8d42-d3e1446080c1, [N/A], 25, 31, 61.02, 0, 0x0000000000000001
END
;;
esac
`

func TestNVIDIAGPUs(t *testing.T) {
	driver(t, "nvidia-smi", machine)
	cards, err := Find(t.Context())
	if err != nil || len(cards) != 3 {
		t.Fatalf("%v: %+v", err, cards)
	}
	if c := cards[0]; c.Name != "NVIDIA H100 80GB HBM3" || c.Memory != 81559 || c.Driver != "550.54.15" || c.Environment()[0] != "CUDA_VISIBLE_DEVICES=GPU-1aa0f3c2-8a58-4c2b-9e0c-0c9a1f0a8c11" {
		t.Errorf("%+v", c)
	}
	if c := cards[2]; c.Name != "NVIDIA A100-SXM4-80GB MIG 3g.40gb" || c.Index != 1 || c.Memory != -1 || c.Environment()[0] != "CUDA_VISIBLE_DEVICES=MIG-3adbed3a-d03d-549f-a016-ba1fd7359f23" {
		t.Errorf("%+v", c)
	}

	readings, err := Read(t.Context(), cards)
	if err != nil || len(readings) != 3 {
		t.Fatalf("%v: %+v", err, readings)
	}
	if want := (Reading{ID: cards[0].ID, Utilisation: 97, Used: 70211, Celsius: 84, Watts: 688, Throttled: "heat or power, by the hardware", Errors: 2}); readings[0] != want {
		t.Errorf("%+v, want %+v", readings[0], want)
	}
	if r := readings[1]; r.ID != cards[1].ID || r.Utilisation != -1 || r.Throttled != "" {
		t.Errorf("%+v", r)
	}
}

func TestChoose(t *testing.T) {
	driver(t, "nvidia-smi", machine)
	cards, err := Find(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for which, want := range map[string]string{
		"all": "0 1 1", "0": "0", "1": "1 1", "1,0": "1 1 0", "GPU-1aa": "0", "mig-3adb": "1", " 0 , MIG-09": "0 1",
		"2":        `--gpus: there is no GPU "2" (all, or some of 0 (NVIDIA H100`,
		"0,0":      `GPU "0" is named twice (name it once; --per-gpu 2`,
		"":         `there is no GPU ""`,
		"GPU-2222": `there is no GPU "GPU-2222"`,
	} {
		chosen, err := Choose(cards, which)
		got := ""
		for _, c := range chosen {
			got += string(rune('0'+c.Index)) + " "
		}

		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || err == nil && strings.TrimSpace(got) != want {
			t.Errorf("%q: %s, want %s", which, got, want)
		}
	}

	if _, err := Choose(nil, "all"); err == nil || !strings.Contains(err.Error(), "none is listed by nvidia-smi") {
		t.Errorf("%v", err)
	}
}

// A batch system says by CUDA_VISIBLE_DEVICES which cards a job may use.
func TestOnlyVisibleGPUsAreFound(t *testing.T) {
	driver(t, "nvidia-smi", machine)
	for visible, want := range map[string]int{
		"0": 1, "GPU-1aa0f3c2-8a58-4c2b-9e0c-0c9a1f0a8c11,1": 3, "-1": 0, "": 0, "0,1,": 3, "0,-1,1": 1, "0,1,2,3": 3, "-1,0": 0,
	} {
		t.Setenv("CUDA_VISIBLE_DEVICES", visible)
		if cards, err := Find(t.Context()); err != nil || len(cards) != want {
			t.Errorf("%q: %v, %+v", visible, err, cards)
		}
	}
}

// Without a GPU, the user learns whether the tool is missing or what it said.
func TestMachinesWithoutGPUs(t *testing.T) {
	driver(t, "none", "")
	cards, err := Find(t.Context())
	if _, why := Choose(cards, "all"); err != nil || why == nil || !strings.Contains(why.Error(), "neither nvidia-smi nor amd-smi is in PATH=") {
		t.Errorf("%v, %v", err, why)
	}

	for script, want := range map[string]string{
		"echo 'NVIDIA-SMI has failed because it could not communicate with the NVIDIA driver.'; exit 9": "could not communicate",
		"echo 'Failed to initialize NVML: Driver/library version mismatch' >&2; exit 18":                "version mismatch",
	} {
		driver(t, "nvidia-smi", script)
		if cards, err := Find(t.Context()); err == nil || !strings.Contains(err.Error(), want) || len(cards) > 0 {
			t.Errorf("%s: %v, %+v", want, err, cards)
		}
	}
}

// A call to a hung driver times out.
func TestDriversThatHang(t *testing.T) {
	driver(t, "nvidia-smi", "exec sleep 1000")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := Find(ctx); err == nil || !strings.Contains(err.Error(), "nvidia-smi does not answer: a card may have fallen off the bus") {
		t.Errorf("%v", err)
	}
}

// A fault that the driver reports to the kernel belongs to the GPU at that bus address, even if the GPU no longer
// responds. Faults that programs cause do not count.
func TestFaults(t *testing.T) {
	driver(t, "nvidia-smi", machine)
	cards, err := Find(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	kept := kernelLog
	t.Cleanup(func() { kernelLog = kept })
	kernelLog = filepath.Join(t.TempDir(), "kmsg")
	read := func(lines ...string) []Reading {
		log := "6,1019,56000000000,-;NVRM: loading NVIDIA UNIX x86_64 Kernel Module  550.54.15\n"
		for _, line := range lines {
			log += "4,1021,56772000000,-;NVRM: Xid " + line + "\n SUBSYSTEM=pci\n"
		}
		if err := os.WriteFile(kernelLog, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		readings, _ := Read(t.Context(), cards)
		return readings
	}

	var harmless []string
	for _, n := range []string{"31", "63", "68", "92", "109"} {
		harmless = append(harmless, "(PCI:0000:18:00): "+n+", pid=4711, name=python3, Ch 00000008")
	}

	if r := read(append(harmless, "(PCI:0000:3b:00 GPU-I:05): 94, pid=7194, Contained: CE User Channel (0x9)")...); r[0].Fault != "" || !strings.HasPrefix(r[1].Fault, "Xid 94") {
		t.Errorf("%+v", r)
	}

	driver(t, "nvidia-smi", "echo 'Failed to initialize NVML: Unknown Error'; exit 255")
	readings := read("(PCI:0000:3b:00): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus.",
		"(PCI:0000:3b:00): 154, GPU recovery action changed from 0x0 (None) to 0x2 (Node Reboot Required)")
	if len(readings) != 2 || readings[0].ID != cards[1].ID || readings[0].Fault != "Xid 79, 15h46m12s after the machine's start: GPU has fallen off the bus." || readings[0].Utilisation != -1 {
		t.Errorf("%+v", readings)
	}
	kernelLog = filepath.Join(t.TempDir(), "none")
	if readings, err := Read(t.Context(), cards); len(readings) > 0 || err == nil || !strings.Contains(err.Error(), "Unknown Error") {
		t.Errorf("without a log: %+v, %v", readings, err)
	}
}
