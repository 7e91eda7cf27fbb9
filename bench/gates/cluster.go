package gates

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"hone/api"
	"hone/bench/testbed"
)

//go:embed programs.py
var programs []byte

// cluster is a server with its workers and gate machines, each a process of the hone binary.
type cluster struct {
	hone, python, dir, lake string
	// credentials are the environment of the processes that open the lake. Workers do not get them.
	credentials []string
	address     string
	client      *api.Client
	leader      *process
	processes   []*process
}

// process is a child process whose output goes to a log file.
type process struct {
	*exec.Cmd
	log    string
	exited chan struct{}
}

// timeout bounds every wait for a process or a campaign.
const timeout = 5 * time.Minute

// binary returns the program of --hone, or builds one.
func (o *options) binary(ctx context.Context) (string, error) {
	hone, err := testbed.Build(ctx, o.flags.String("hone"), o.dir)
	if err != nil {
		return "", err
	}
	return filepath.Abs(hone)
}

// withCluster calls use with an empty cluster, and then stops its processes and removes its files.
func (o *options) withCluster(ctx context.Context, hone string, use func(c *cluster) error) (err error) {
	// python3 may be a wrapper, such as pyenv's, that takes much longer to start than the interpreter.
	python, err := exec.CommandContext(ctx, "python3", "-c", "import sys; print(sys.executable, end='')").Output()
	if err != nil {
		return fmt.Errorf("the generator and the gate need python3: %w", err)
	}

	dir, err := os.MkdirTemp(o.dir, "cluster-")
	if err != nil {
		return err
	}

	c := &cluster{hone: hone, python: string(python), dir: dir, lake: filepath.Join(dir, "lake")}
	defer func() {
		for _, p := range slices.Backward(c.processes) {
			if err != nil {
				text, _ := os.ReadFile(p.log) // only for diagnosis
				fmt.Fprintf(o.log, "%s:\n%s\n", filepath.Base(p.log), text[max(0, len(text)-2000):])
			}
			_ = p.Process.Kill() // it may have ended; its programs end with it
			<-p.exited
		}
		err = errors.Join(err, os.RemoveAll(dir))
	}()

	if err := os.WriteFile(filepath.Join(dir, "programs.py"), programs, 0o600); err != nil {
		return err
	}
	return use(c)
}

// program returns the command of a program in programs.py, as --generator-cmd and --gate-cmd take it:
// NAME='python' -S 'programs.py' NAME ARGS. Sprintln is used because it puts spaces between all arguments.
func (c *cluster) program(name string, args ...any) string {
	return fmt.Sprintf("%s='%s' -S '%s' %[1]s %[4]s",
		name, c.python, filepath.Join(c.dir, "programs.py"), strings.TrimSpace(fmt.Sprintln(args...)))
}

// start starts a process without the caller's settings for AWS and Hone.
func (c *cluster) start(name string, environment []string, command ...string) (*process, error) {
	p := &process{
		Cmd:    exec.Command(command[0], command[1:]...),
		log:    filepath.Join(c.dir, name+".log"),
		exited: make(chan struct{}),
	}
	log, err := os.Create(p.log)
	if err != nil {
		return nil, err
	}
	defer log.Close()

	p.Env = slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "AWS_") || strings.HasPrefix(v, "HONE_")
	})
	p.Env = append(p.Env, environment...)
	p.Stdout = log
	p.Stderr = log
	if err := p.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", name, err)
	}

	go func() {
		_ = p.Wait() // the log says why
		close(p.exited)
	}()
	c.processes = append(c.processes, p)
	return p, nil
}

// waitUntil polls a condition. It fails if a process of the cluster ends.
func (c *cluster) waitUntil(
	ctx context.Context, description string, interval time.Duration, condition func() bool,
) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	for !condition() {
		for _, p := range c.processes {
			// Signal 0 only tests whether the process exists.
			if errors.Is(p.Process.Signal(syscall.Signal(0)), os.ErrProcessDone) {
				return fmt.Errorf("wait for %s: the process of %s has ended", description, filepath.Base(p.log))
			}
		}
		select {
		case <-time.After(interval):
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w", description, ctx.Err())
		}
	}
	return nil
}

func freeAddress() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// s3Tool is the script that runs the tests' S3 server.
const s3Tool = ".ci/tool"

// hasS3 reports whether the S3 server is installed.
func hasS3(ctx context.Context) bool {
	version := exec.CommandContext(ctx, s3Tool, "versitygw", "--version")
	version.Env = append(os.Environ(), "HONE_INSTALLED_ONLY=1")
	return version.Run() == nil
}

// useBucket starts an S3 server, and puts the cluster's lake there.
func (c *cluster) useBucket(ctx context.Context) error {
	address, err := freeAddress()
	if err != nil {
		return err
	}

	files := filepath.Join(c.dir, "s3")
	if err := os.MkdirAll(filepath.Join(files, "hone"), 0o750); err != nil {
		return err
	}
	if _, err := c.start("s3", nil, s3Tool, "versitygw", "--port", address, "--access",
		"hone", "--secret", "hone-secret", "--quiet", "posix", files); err != nil {
		return err
	}

	c.lake = "s3://hone"
	c.credentials = []string{
		"AWS_ENDPOINT_URL=http://" + address,
		"AWS_ACCESS_KEY_ID=hone",
		"AWS_SECRET_ACCESS_KEY=hone-secret",
		"AWS_EC2_METADATA_DISABLED=true",
		"AWS_CONFIG_FILE=" + os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull,
	}

	return c.waitUntil(ctx, "the S3 server", 50*time.Millisecond, func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
}

// serve starts the server, and defines a space and a policy.
func (c *cluster) serve(ctx context.Context, flags ...string) (err error) {
	c.address, err = freeAddress()
	if err != nil {
		return err
	}

	command := []string{
		c.hone, "serve", "--listen", c.address, "--data", filepath.Join(c.dir, "server"), "--lake", c.lake,
	}
	c.leader, err = c.start("server", c.credentials, append(command, flags...)...)
	if err != nil {
		return err
	}

	c.client = api.New(c.address)
	c.client.Patience = 0 // no retries while polling
	err = c.waitUntil(ctx, "the server", 50*time.Millisecond, func() bool {
		node, err := c.client.Node(ctx)
		return err == nil && node.Role == "leader"
	})
	if err != nil {
		return err
	}

	c.client = api.New(c.address) // with the default retries again
	_, err = c.client.PutSpace(ctx,
		[]byte("{name: lab, factors: [{name: light, kind: categorical, levels: {low: 0.5, high: 0.5}}]}"))
	if err == nil {
		_, err = c.client.PutPolicy(ctx, []byte("{name: plain, strategy: uniform}"), api.Because{})
	}
	return err
}

// startWorker starts a worker whose generator makes images of side x side pixels.
func (c *cluster) startWorker(name string, side int) error {
	_, err := c.start(name, nil, c.hone, "work", "--server", c.address, "--name", name,
		"--data", filepath.Join(c.dir, name), "--generator-cmd", c.program("noise", side))
	return err
}

// gateMachines is the size of a cluster's pool. Two machines can check each other, as in production.
const gateMachines = 2

// startPool starts the gate machines, and waits until they have connected.
func (c *cluster) startPool(ctx context.Context, slotsEach int, flags ...string) error {
	for i := range gateMachines {
		name := fmt.Sprint("gates-", i)
		command := []string{
			c.hone, "gate", "work", "--server", c.address, "--name", name,
			"--data", filepath.Join(c.dir, name), "--lake", c.lake, "--slots", strconv.Itoa(slotsEach),
		}
		if _, err := c.start(name, c.credentials, append(command, flags...)...); err != nil {
			return err
		}
	}

	return c.waitUntil(ctx, "the gate machines", 50*time.Millisecond, func() bool {
		list, err := c.client.GateList(ctx)
		return err == nil && len(list.Pool.Machines) == gateMachines
	})
}

// create creates a campaign. gates is a comma-separated list of names.
func (c *cluster) create(ctx context.Context, name string, samples, unit int, gates string) error {
	_, err := c.client.CreateCampaign(ctx, fmt.Appendf(nil,
		"{name: %s, space: lab, policy: plain, generator: noise, samples: %d, unit_size: %d, gates: [%s]}",
		name, samples, unit, gates))
	return err
}

// usage is what a process has consumed.
type usage struct {
	cpu time.Duration
	// read counts the bytes that it has read from sockets, pipes and files.
	read int64
}

// cpu returns the CPU time of all processes, without their generator and gate programs.
func (c *cluster) cpu() (sum time.Duration, err error) {
	for _, p := range c.processes {
		u, err := p.usage()
		if err != nil {
			return 0, err
		}
		sum += u.cpu
	}
	return sum, nil
}

// usage reads a process's usage from /proc.
func (p *process) usage() (u usage, err error) {
	proc := "/proc/" + strconv.Itoa(p.Process.Pid)
	stat, err := os.ReadFile(proc + "/stat")
	if err != nil {
		return u, fmt.Errorf("this part needs Linux: %w", err)
	}

	// The program's name, in parentheses, may contain spaces. Of the fields after it, 11 and 12 are the user and system
	// time, in ticks of 10 ms; see proc(5).
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	var user, system time.Duration
	if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err != nil {
		return u, err
	}

	u.cpu = (user + system) * time.Second / 100
	counters, err := os.ReadFile(proc + "/io")
	if err == nil {
		_, err = fmt.Sscanf(string(counters), "rchar: %d", &u.read)
	}
	return u, err
}
