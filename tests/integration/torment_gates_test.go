package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/gate"
	"hone/coordinator/gate/gatepool"
	"hone/examples/shapes"
	"hone/loop"
	"hone/server"
	"hone/tests/await"
)

// gateMachines are those of a tortured cluster.
var gateMachines = []string{"g1", "g2", "g3"}

// hireGateMachines adds the gate machines, on the workers' hosts. They are not started yet.
func (r *rack) hireGateMachines() {
	for i, name := range gateMachines {
		r.commands[name] = func() *exec.Cmd {
			return r.program(name, workHosts[i%len(workHosts)], "gate", "work", "--server", r.server, "--lake", r.lakeLocation(), "--name", name, "--data", r.data(name), "--verbose")
		}
	}
}

func (m *tormentor) killGateMachines() {
	names := slices.Clone(gateMachines)
	m.random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	names = names[:1+m.random.IntN(len(names))]
	m.say("%v", names)
	m.kill(names...)
	m.pause(m.between(0, 3*time.Second))
	m.start(names...)
}

// misjudge adds a machine that rejects everything, until it is held. The history checks that none of its verdicts
// entered the log (C29).
func (m *tormentor) misjudge() {
	count := func(is func(api.GateMachine) bool) int {
		list, _ := m.client.GateList(m.ctx) // it is retried
		return len(slices.DeleteFunc(list.Pool.Machines, func(g api.GateMachine) bool { return !is(g) }))
	}
	m.await("the gate machines", func() error {
		got := count(func(g api.GateMachine) bool { return g.Standing == "" })
		return await.That(got == len(gateMachines), got)
	})
	name := fmt.Sprint("harsh", m.random.Uint32())
	m.mu.Lock()
	m.commands[name] = func() *exec.Cmd {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), harshMachineEnv+"="+strings.Join([]string{name, m.server, m.lakeLocation(), m.data(name)}, "\n"))
		return m.on(labHost, cmd)
	}
	m.mu.Unlock()

	m.start(name)
	m.await(name, func() error {
		got := count(func(g api.GateMachine) bool { return g.Name == name })
		return await.That(got > 0, got)
	})

	// The other campaigns may have ended.
	m.put(shapes.SpaceDocument, nil, []string{fmt.Sprintf("{name: %s, space: shapes, policy: eager, generator: shapes, samples: 50, gates: [format, blank]}", name)})
	m.await(name+" to be held", func() error {
		got := count(func(g api.GateMachine) bool { return g.Name == name && g.Standing == "held" })
		return await.That(got > 0, got)
	})
	m.awaitDataset(name, 1)
	m.kill(name)
	m.say("%s", name)
}

// harshMachineEnv makes the test binary a gate machine that rejects everything. Its lines are the name, the servers,
// the lake and its own folder.
const harshMachineEnv = "HONE_TEST_HARSH_MACHINE"

// harshGate has the name and version of the gate blank.
type harshGate struct{}

const harshReason = "the gate is broken"

func (harshGate) Name() string    { return "blank" }
func (harshGate) Version() string { return gate.New(gate.Options{}).Declarations()["blank"].Version }

func (harshGate) Judge(context.Context, *gate.Sample) (bool, string, []loop.Score, error) {
	return false, harshReason, nil, nil
}

func harshMachineMain(text string) (code int) {
	lines := strings.Split(text, "\n")
	store, err := server.OpenLake(lines[2], lines[3], 0)

	// A machine gets only the campaigns whose gates it has, including those that the server adds.
	gates := slices.DeleteFunc(gate.BuiltIn(), func(g gate.Gate) bool { return g.Name() == harshGate{}.Name() })
	gates = append(gates, harshGate{})

	var machine *gatepool.Machine
	if err == nil {
		machine, err = gatepool.NewMachine(gatepool.MachineOptions{Client: api.New(lines[1]), Name: lines[0], Slots: 16, CheckLake: store.CheckOwner,
			Stage: gate.New(gate.Options{Lake: store, Gates: gates})})
	}
	if err == nil {
		err = machine.Run(context.Background())
	}

	fmt.Fprintln(os.Stderr, err)
	return 1
}
