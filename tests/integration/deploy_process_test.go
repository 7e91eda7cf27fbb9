//go:build linux

package integration

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hone/api"
	"hone/cmd/cli/datacmd"
	"hone/examples/shapes"
	"hone/tests/await"
	"hone/tests/long"
)

// site is a machine without any way out, on which a batch system places workers of the server that
// runs there, by a script of deploy/.
type site struct {
	*crew
	net *network
	env []string
}

// newSite has a server. The test is skipped where the batch system's programs are missing.
func newSite(t *testing.T, programs ...string) *site {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a batch system")
	}

	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			long.Missing(t, "%v", err)
		}
	}

	net, err := newNetwork(t)
	if err != nil {
		long.Missing(t, "it needs a network of its own: %v", err)
	}

	net.host("box")
	s := &site{crew: crewOf(t, patient(t), "http://127.0.0.1:7070"), net: net}
	bin := s.data("bin")
	if err := os.Mkdir(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(honeBinary(t), filepath.Join(bin, "hone")); err != nil {
		t.Fatal(err)
	}

	s.write("bin/nvidia-smi", 0o755, "#!/bin/sh\ncase \"$*\" in *query-gpu*) printf '0, GPU-a, NVIDIA L4, 23034, 550.54.15, 0\\n' ;; esac\n")
	s.write("space.yaml", 0o644, string(shapes.SpaceDocument))
	s.env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "HONE_SERVER="+s.server, "HOME="+s.dir)
	s.commands["server"] = func() *exec.Cmd { return s.on("hone", "serve", "--data", s.data("server")) }
	s.start("server")
	s.await("the server", func() error { return s.run("hone", "space", "put", s.data("space.yaml")) })
	return s
}

func (s *site) write(name string, mode os.FileMode, text string) {
	s.t.Helper()
	if err := os.WriteFile(s.data(name), []byte(text), mode); err != nil {
		s.t.Fatal(err)
	}
}

// on is a program of the site.
func (s *site) on(program string, args ...string) *exec.Cmd {
	path, err := exec.LookPath(program)
	if program == "hone" {
		path, err = s.data("bin/hone"), nil
	}
	if err != nil {
		s.t.Fatal(err)
	}
	cmd := exec.Command(path, args...)
	cmd.Env, cmd.Dir = s.env, s.dir
	return s.net.on("box", cmd)
}

func (s *site) run(program string, args ...string) error {
	if out, err := s.on(program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", program, strings.Join(args, " "), err, out)
	}
	return nil
}

// workers are those that are connected.
func (s *site) workers() (there []api.Worker) {
	out, err := s.on("hone", "worker", "list", "--output", "json").Output()
	if err == nil {
		err = json.Unmarshal(out, &there)
	}
	if err != nil {
		s.t.Logf("worker list: %v", err)
	}
	return there
}

// made has the workers make samples, and all of them must count.
func (s *site) made(n int) {
	s.t.Helper()
	out, err := s.on("hone", "make", "--space", "shapes", "-n", fmt.Sprint(n), "--unit-size", "10", "--generator", "shapes", "--to", s.data("out"), "--yes", "--output", "json").Output()
	var result datacmd.MakeResult
	if err == nil {
		err = json.Unmarshal(out, &result)
	}
	if err != nil || result.State != api.CampaignDone || result.Committed != uint64(n) || result.Abandoned != 0 {
		s.t.Errorf("%v: %s", err, out)
	}
}

// The script for Slurm starts arrays of workers, with a card each. They make what is asked for, and
// the signal that Slurm sends before the time limit ends them in good order.
func TestSlurmWorkers(t *testing.T) {
	s := newSite(t, "slurmctld", "slurmd", "sbatch", "scancel", "squeue")
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	host, _, _ = strings.Cut(host, ".")
	for _, name := range []string{"state", "spool"} {
		if err := os.Mkdir(s.data(name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.write("gpu0", 0o644, "")
	s.write("gpu1", 0o644, "")
	s.write("gres.conf", 0o644, fmt.Sprintf("NodeName=%s Name=gpu File=%s/gpu[0-1]\n", host, s.dir))
	s.write("slurm.conf", 0o644, strings.NewReplacer("HOST", host, "DIR", s.dir).Replace(`ClusterName=test
SlurmctldHost=HOST(127.0.0.1)
SlurmUser=root
SlurmdUser=root
AuthType=auth/none
CredType=cred/none
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SwitchType=switch/none
MpiDefault=none
StateSaveLocation=DIR/state
SlurmdSpoolDir=DIR/spool
SlurmctldPidFile=DIR/slurmctld.pid
SlurmdPidFile=DIR/slurmd.pid
SlurmdParameters=config_overrides
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
GresTypes=gpu
NodeName=HOST NodeAddr=127.0.0.1 CPUs=8 Gres=gpu:2 State=UNKNOWN
PartitionName=all Nodes=HOST Default=YES MaxTime=INFINITE State=UP
`))
	s.env = append(s.env, "SLURM_CONF="+s.data("slurm.conf"))
	s.commands["slurmctld"] = func() *exec.Cmd { return s.on("slurmctld", "-D") }
	s.commands["slurmd"] = func() *exec.Cmd { return s.on("slurmd", "-D") }
	s.start("slurmctld", "slurmd")
	t.Cleanup(func() { _ = s.run("scancel", "--signal=KILL", "--full", "--name=hone") }) // the daemons would leave them

	script, err := filepath.Abs("../../deploy/slurm/workers.sbatch")
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // both have a task 0
		s.await("Slurm to take an array", func() error { return s.run("sbatch", "--array=0", script, "--verbose") })
	}
	s.await("both workers", func() error {
		connected := s.workers()
		return await.That(len(connected) == 2, connected)
	})
	for _, w := range s.workers() {
		if w.Type != "L4" || w.Slots != 1 {
			t.Errorf("%s has %d slots on a card of type %s", w.Name, w.Slots, w.Type)
		}
	}
	s.made(200)
	if err := s.run("scancel", "--signal=TERM", "--batch", "--name=hone"); err != nil {
		t.Error(err)
	}
	s.await("the workers to go", func() error {
		jobs, err := s.on("squeue", "--noheader").Output()
		return await.That(err == nil && len(jobs) == 0 && len(s.workers()) == 0, err, jobs)
	})
	logs, _ := filepath.Glob(s.data("slurm-*.out"))
	for _, path := range logs {
		if text, err := os.ReadFile(path); err != nil || !strings.Contains(string(text), "msg=draining") {
			t.Errorf("%v: a worker has not drained: %s", err, text)
		}
	}
	if len(logs) != 2 {
		t.Errorf("%d logs", len(logs))
	}
}
