package state

import "testing"

var (
	nodeOne = Node{Name: "n1", Instance: "a", URL: "http://one", Address: "one:1", Version: 1}
	nodeTwo = Node{Name: "n2", Instance: "b", Address: "two:1", Version: 2}
)

func registerNode(n Node) Command { return Command{RegisterNode: &RegisterNode{n}} }

func forgetNode(name, instance string) Command {
	return Command{ForgetNode: &ForgetNode{Name: name, Instance: instance}}
}

func withNodes(t *testing.T, nodes ...Node) *State {
	t.Helper()
	s := New("cluster")
	for _, n := range nodes {
		mustApply[NodeRegistered](t, s, registerNode(n))
	}
	return s
}

func TestARegistrationReportsWhetherTheNodeChanged(t *testing.T) {
	s := New("cluster")
	moved := nodeOne
	moved.Address = "one:2"
	register := func(n Node) NodeRegistered { return mustApply[NodeRegistered](t, s, registerNode(n)) }

	wantEqual(t, "a new node", register(nodeOne), NodeRegistered{Node: nodeOne, Changed: true})
	wantEqual(t, "a retry", register(nodeOne), NodeRegistered{Node: nodeOne})
	wantEqual(t, "another address", register(moved), NodeRegistered{Node: moved, Changed: true})
	wantSlice(t, "nodes", s.Nodes(), []Node{moved})
}

func TestAnInvalidOrConflictingNodeIsRejected(t *testing.T) {
	wantAllRefused(t, withNodes(t, nodeOne), []badCommand{
		{"a name in use", Conflict, registerNode(Node{Name: "n1", Instance: "b", Address: "two:1", Version: 1})},
		{"an address in use", Conflict, registerNode(Node{Name: "n2", Instance: "b", Address: "one:1", Version: 1})},
		{"an empty node", Invalid, registerNode(Node{})},
		{"an invalid name", Invalid, registerNode(Node{Name: "a b", Instance: "x", Version: 1})},
		{"no instance", Invalid, registerNode(Node{Name: "n2", Version: 1})},
		{"no version", Invalid, registerNode(Node{Name: "n2", Instance: "x"})},
	})
}

func TestForgettingAnotherInstanceOfANodeHasNoEffect(t *testing.T) {
	s := withNodes(t, nodeOne, nodeTwo)

	got := mustApply[NodeForgotten](t, s, forgetNode("n2", "other"))

	wantEqual(t, "forgotten", got.Forgotten, false)
	for _, s := range andRestored(t, s) {
		wantSlice(t, "nodes", s.Nodes(), []Node{nodeOne, nodeTwo})
	}
}

func TestAForgottenNodesNameIsFreeOnlyForAnotherInstance(t *testing.T) {
	s := withNodes(t, nodeOne, nodeTwo)
	successor := nodeTwo
	successor.Instance = "c"

	got := mustApply[NodeForgotten](t, s, forgetNode("n2", "b"))

	wantEqual(t, "forgotten", got.Forgotten, true)
	for _, s := range andRestored(t, s) {
		_, registered := s.Node("n2")
		wantEqual(t, "registered", registered, false)
		wantRefused(t, s, Conflict, registerNode(nodeTwo))
		mustApply[NodeRegistered](t, s, registerNode(successor))
	}
}
